//! Opens a broker's files, wires its parts up, starts it and stops it.

mod broker;
mod children;
#[cfg(feature = "embedded")]
pub(crate) mod colocated;
#[cfg(feature = "embedded")]
mod embedded;
mod front;
mod identity;
mod membership;
mod modules;
#[cfg(feature = "operations")]
pub mod node;
mod opening;
#[cfg(feature = "sim")]
mod probe;
#[cfg(feature = "operations")]
pub mod recovery;
pub(crate) mod replication;
#[cfg(feature = "operations")]
pub mod restore;
mod run;
mod runs;
mod security;
mod settings;
#[cfg(feature = "operations")]
pub mod standby;
pub(crate) mod store_name;
mod tier;

pub use broker::BrokerHandle;
#[cfg(feature = "embedded")]
pub use embedded::Embedded;
#[cfg(feature = "tokio")]
pub(crate) use identity::OwnHosts;
#[cfg(feature = "tokio")]
pub(crate) use membership::check_history;
#[cfg(feature = "sim")]
pub use probe::{HealthProbe, PopProbe};
#[cfg(feature = "tokio")]
pub(crate) use runs::Watched;
#[cfg(feature = "operations")]
pub(crate) use security::new_secret;
#[cfg(feature = "tokio")]
pub(crate) use security::{new_inner_credentials, share_with_nameserver};
#[cfg(feature = "tokio")]
pub(crate) use settings::preview_settings;

#[cfg(test)]
pub(crate) mod for_tests;
#[cfg(all(test, feature = "tokio"))]
pub(crate) mod faults_for_tests;
#[cfg(test)]
pub(crate) mod members_for_tests;
#[cfg(all(test, feature = "tokio"))]
mod panic_tests;
#[cfg(all(test, feature = "tokio"))]
mod tests;
