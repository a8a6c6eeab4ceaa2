//! Replication: a master serves its log on the HA port, a slave follows it.
//!
//! | actor | is told | carries |
//! | --- | --- | --- |
//! | [`HaMaster`](master::HaMaster) | connections, their ends | a task per slave, which sends the log as it grows |
//! | [`Replica`](replica::Replica) | whom to follow | a task that appends the master's log to this one |
//!
//! What both know of each other stands in [`Quorum`] and [`HaState`], for the log writer and for people to look at.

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
mod state;

pub use super::log_writer::{LogSignal, Quorum, QuorumLimits};
pub(crate) use authentication::SlaveAuthentication;
pub use master::{HaMaster, HaMasterHandle, HaOptions};
pub(crate) use member::Followed;
pub use replica::{Leader, Replica, ReplicaArguments, ReplicaHandle};
pub use state::{FollowState, HaState, HaStatus};
