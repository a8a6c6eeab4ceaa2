//! The rules of a controller, which elects each replica group's master and keeps its in-sync set.
//!
//! [`Groups`] is the state machine that Raft replicates, and a [`Change`] is one entry of its log. The [`Judge`] knows what is
//! not replicated, the brokers' heartbeats, and at the leader proposes changes. A change names the version of the group that
//! it was made for, so one that comes late or twice does no harm.

mod adoption;
mod contacts;
mod election;
mod groups;
mod judge;
mod marks;
mod spread;
#[cfg(test)]
mod tests;

pub(crate) use adoption::OTHER_HISTORY;
pub use groups::{Change, Groups, Refusal, Step};
pub(crate) use judge::{Judge, Ordered, TICK_MS};
pub(crate) use marks::check_size;
