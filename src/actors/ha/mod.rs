//! Replication of the commit log: a master streams it on the HA port, and a slave appends it at the same positions.
//!
//! | actor | side | runs |
//! | --- | --- | --- |
//! | [`HaMaster`] | master | a task for each slave, which sends the log and receives acknowledgements |
//! | [`Replica`] | slave | one task, which appends the master's log and acknowledges it |
//!
//! [`Quorum`] holds the slaves' acknowledged positions, for which the log writer waits. [`HaState`] holds the epochs
//! and the status that operators see. Topics, groups and offsets are copied separately, by `MetadataSync`.

mod alarm;
mod damage;
mod lost;
mod master;
mod master_link;
mod reconcile;
mod member;
mod authentication;
mod replica;
mod session;
mod standby;
mod state;

pub use super::log_writer::{LogSignal, Quorum};
pub(crate) use authentication::SlaveAuthentication;
pub use master::{HaMasterHandle, HaOptions};
pub(crate) use member::{Followed, SettingsCopy};
pub use replica::{Leader, ReplicaArguments, ReplicaHandle};
pub(crate) use standby::StandbyCopy;
pub use state::{FollowState, HaState, HaStatus};
#[cfg(feature = "internals")]
pub use {super::log_writer::QuorumLimits, replica::Replica};
