//! The `Broker` actor (in [`role`]) and its children. If a child dies, the broker stops: a broker that cannot trust its log must
//! not respond.

pub(crate) mod delayed;
pub(crate) mod deliveries;
pub(crate) mod failover_agent;
mod flushed_progress;
mod following;
pub(crate) mod handle;
pub(crate) mod log_repair;
pub(crate) mod members;
pub(crate) mod reach;
pub(crate) mod roster;
pub(crate) mod route_lookup;
pub(crate) mod metadata_flusher;
pub(crate) mod other_starts;
pub(crate) mod pinned;
pub(crate) mod pop_journal;
pub(crate) mod promotion_record;
pub(crate) mod rate_exchange;
pub(crate) mod registration;
mod restore;
mod parked;
pub(crate) mod role;
pub(crate) mod slave_sync;
pub(crate) mod tier;
pub(crate) mod timed;
pub(crate) mod transaction_checker;
