//! Tells retention what the broker has promised to keep.

use std::sync::{Arc, Weak};

use crate::actors::broker::shared::Shared;
use crate::proto::message::DelayLevels;
use crate::store::holds::{DelayProgress, Promises};

/// Weak, because the broker's state owns the store.
struct BrokerPromises(Weak<Shared>);

/// Has to be called before the timer releases the pin that a start sets.
pub(super) fn register(shared: &Arc<Shared>) {
    shared.store.holds.set_promises(Box::new(BrokerPromises(Arc::downgrade(shared))));
}

impl Promises for BrokerPromises {
    fn delay_progress(&self) -> Option<DelayProgress> {
        // A slave keeps what its master keeps.
        let shared = self.0.upgrade().filter(|shared| !shared.role.is_slave())?;
        let delays = shared.delays();
        Some(delays.progress().map(|(level, offset)| (DelayLevels::queue_id(level) as u32, offset)).collect())
    }

    fn reserve_times(&self) -> Vec<(Arc<str>, i64)> {
        let Some(shared) = self.0.upgrade() else { return Vec::new() };
        let topics = shared.topics();
        topics.iter().filter_map(|topic| Some((Arc::clone(topic.name()), topic.reserve_ms()?))).collect()
    }
}
