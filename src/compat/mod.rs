//! Released paths of items that have moved or changed, so that programs written against a release keep working.
//!
//! Nothing here decides anything, and no product code uses it: other modules only re-export it, and
//! `BrokerHandle::shared` hands out the [`Shared`] facade.

mod adapters;
pub(crate) mod admin;
pub(crate) mod broker;
mod promotion;
mod settings;
mod shared;
mod supervisor;

pub use shared::Shared;

/// Below `metaq::actors`.
pub(crate) mod actors {
    /// Moved to the crate's root.
    pub mod embedded {
        pub use crate::server::Embedded;
    }

    /// Connections.
    pub mod net {
        pub use crate::net::*;
    }
}

#[cfg(test)]
mod error_tests;
