//! The rules of a controller, which elects each replica group's master and keeps its in-sync set.
//!
//! [`Groups`] is the state machine that Raft replicates, and a [`Change`] is one entry of its log. The [`Judge`] keeps
//! the brokers' heartbeats, which are not replicated, and proposes changes at the Raft leader. A change names the group
//! version that it was made for, so a late or duplicate change is harmless.

mod adoption;
mod contacts;
mod election;
mod groups;
mod judge;
mod marks;
mod recovery;
mod spread;
mod standbys;
mod twins;
#[cfg(test)]
mod tests;

pub(crate) use adoption::OTHER_HISTORY;
pub use groups::{Change, Groups, Refusal, Step};
pub(crate) use judge::{Judge, Ordered, TICK_MS};
pub(crate) use marks::check_size;
