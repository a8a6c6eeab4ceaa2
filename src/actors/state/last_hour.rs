//! Takes a master's samples for the console's charts. It reads no file, and locks a table for one group at a time.

use std::sync::Arc;

use parking_lot::MutexGuard;

use super::Tables;
use crate::broker::QueueKey;
use crate::broker::admin::last_hour::{LastHour, Reading};
use crate::env::Millis;
use crate::proto::body::MessageModel;
use crate::proto::message::names::is_retry_topic;
use crate::store::Store;

impl Tables {
    /// Locks the last hour's samples for the console's charts. No other table may be locked while this one is held.
    pub(crate) fn last_hour(&self) -> MutexGuard<'_, LastHour> {
        self.last_hour.lock()
    }

    /// Records the throughput and the consumer groups' lag for the minute that contains `wall`.
    pub(crate) fn sample_minute(&self, store: &Store, wall: Millis) {
        let (messages_in, messages_out) = self.node.statistics.last_minute();
        let mut reading = Reading { messages_in, messages_out, ..Reading::default() };
        let groups = Vec::from_iter(self.offsets().groups().cloned());
        for group in groups {
            let topics = self.consumed_topics(&group);
            let lag = topics.iter().map(|topic| self.lag_by_offsets(store, &group, topic)).sum::<u64>();
            reading.lags.insert(group, lag);
        }
        self.last_hour().on_reading(wall, reading);
    }

    /// The topics in which `group` has offsets, except those that its members have unsubscribed from. Empty for a
    /// broadcasting group, which has no lag here.
    fn consumed_topics(&self, group: &str) -> Vec<Arc<str>> {
        let mut topics = Vec::from_iter(self.offsets().topics_of(group).cloned());
        let clients = self.clients();
        let Some(info) = clients.consumers.info(group) else { return topics };
        if info.message_model == MessageModel::Broadcasting {
            return Vec::new();
        }
        let is_subscribed =
            |topic: &str| info.subscriptions.is_empty() || info.subscriptions.iter().any(|known| known.topic == topic);
        topics.retain(|topic| is_retry_topic(topic) || is_subscribed(topic));
        topics
    }

    /// The group's lag in `topic`, from offsets alone. Unlike a report's lag it includes messages that the filter will
    /// skip, since finding those needs disk reads.
    fn lag_by_offsets(&self, store: &Store, group: &str, topic: &Arc<str>) -> u64 {
        let Some(view) = self.topic_directory.get(topic) else { return 0 };
        let mut lag = 0;
        for id in 0..view.read_queues() {
            let Some(queue) = store.queue(topic, id as u32) else { continue };
            let done = self.done_by_pop(group, topic, id).unwrap_or_else(|| {
                let committed = self.offsets().committed_offset(group, topic, id);
                committed.unwrap_or(0).max(0) as u64
            });
            lag += queue.max().0.saturating_sub(done.max(store.oldest(&queue).0));
        }
        lag
    }

    /// If the group consumes the queue by POP, the equivalent of its committed offset: the next offset to deliver,
    /// minus the number of unfinished messages below it.
    fn done_by_pop(&self, group: &str, topic: &Arc<str>, queue_id: i32) -> Option<u64> {
        if !self.ledgers.has_any() {
            return None;
        }
        let key = QueueKey::new(Arc::clone(topic), queue_id);
        let done = self.ledgers.read(|book| {
            let ledger = book.get(group, &key)?;
            Some(ledger.next().saturating_sub(ledger.open() as u64))
        });
        done.flatten()
    }
}
