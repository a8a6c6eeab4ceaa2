//! Adding a broker, and replacing one. The old broker may be Apache's, in any mode.

mod copy;
pub mod init;
mod journal;
mod owed;
pub(super) mod pause;
pub mod remaining;
pub mod replace;
pub(super) mod rules;
mod side;
mod steps;

pub use self::journal::Ordered;
pub(super) use self::rules::named;
