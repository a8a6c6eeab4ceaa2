//! The broker's rules: topics, consumer groups, clients, offsets, queue locks, delayed messages, transactions, POP, and
//! the validation of sends and pulls. The `Broker` actor is in `actors/broker/role/`.
//!
//! The rules are state machines without I/O: time comes in as `Millis`, and work goes out as an [`Effect`]. A parameter
//! named `now` is monotonic time, used for leases and timeouts, so that setting the clock expires nothing. One named
//! `wall` is wall-clock time, used only where a format requires it.

pub mod admin;
pub(crate) mod assignment;
pub mod attributes;
pub(crate) mod changes;
pub mod clients;
pub mod delay;
pub mod directory;
mod effect;
pub mod errors;
pub mod flow;
pub mod groups;
pub(crate) mod history;
pub(crate) mod lite;
pub mod locks;
pub mod log_progress;
pub mod metadata_sync;
pub(crate) mod migration;
pub(crate) mod modes;
pub mod modules;
pub(crate) mod neighbours;
pub mod offsets;
pub(crate) mod pop;
pub mod pull;
pub mod role;
pub mod send;
pub mod send_back;
pub(crate) mod throttle;
pub(crate) mod tier;
pub mod timer;
pub(crate) mod table_copy;
pub mod topics;
pub mod transaction;

use std::sync::Arc;

#[cfg(feature = "internals")]
pub use crate::env::ConnectionId;
#[cfg(not(feature = "internals"))]
pub(crate) use crate::env::ConnectionId;
pub use effect::{Effect, Report};
pub use errors::BrokerError;
#[cfg(feature = "internals")]
pub use pop::PopSnapshot;

/// One queue of one topic on this broker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueKey {
    pub topic: Arc<str>,
    pub queue_id: i32,
}

impl QueueKey {
    pub fn new(topic: impl Into<Arc<str>>, queue_id: i32) -> QueueKey {
        QueueKey { topic: topic.into(), queue_id }
    }
}
