//! Queue handles that a session or an actor keeps between requests.

use std::collections::HashMap;
use std::sync::Arc;

use super::Log;
use crate::broker::admin::statistics::{Statistics, TopicCounters};
use crate::store::{ConsumeQueue, StoreError};

/// Queue handles of one connection, so that a send does not look its queue up in the store.
#[derive(Default)]
pub struct QueueCache {
    topics: HashMap<Arc<str>, TopicHandles>,
    /// The topic used last. Most connections keep sending to one topic, and so skip the map lookup.
    recent: Option<(Arc<str>, TopicHandles)>,
}

/// A connection's cached handles for one topic.
struct TopicHandles {
    counters: Arc<TopicCounters>,
    /// The topic's queues that this connection has used.
    queues: Vec<Arc<ConsumeQueue>>,
}

/// A consume queue, with the statistics counters of its topic.
pub struct QueueHandles {
    pub queue: Arc<ConsumeQueue>,
    /// The statistics counters of the queue's topic.
    pub counters: Arc<TopicCounters>,
}

/// The most topics whose queues one connection caches. The cache is cleared when it is full.
const CACHED_TOPICS_MAX: usize = 1024;
/// The most queues of one topic that a connection caches. They are searched linearly.
const CACHED_QUEUES_MAX: usize = 32;

impl QueueCache {
    /// Returns the queue and its topic's counters, and creates the queue if it does not exist.
    ///
    /// # Errors
    /// If the store cannot create the queue.
    pub(crate) fn handles(&mut self, log: &Log, topic: &str, queue_id: u32) -> Result<QueueHandles, StoreError> {
        if self.recent.as_ref().is_none_or(|(recent, _)| **recent != *topic) {
            self.turn_to(&log.node.statistics, topic);
        }
        let Some((_, TopicHandles { counters, queues })) = &mut self.recent else { return Err(StoreError::Malformed) };
        let counters = Arc::clone(counters);
        if let Some(queue) = queues.iter().find(|queue| queue.id() == queue_id && !queue.is_deleted()) {
            return Ok(QueueHandles { queue: Arc::clone(queue), counters });
        }
        let queue = log.store.queue_or_create(topic, queue_id)?;
        queues.retain(|queue| !queue.is_deleted());
        if queues.len() < CACHED_QUEUES_MAX {
            queues.push(Arc::clone(&queue));
        }
        Ok(QueueHandles { queue, counters })
    }

    /// The number of topics for which the cache has allocated memory.
    pub(crate) fn capacity(&self) -> usize {
        self.topics.capacity()
    }

    /// Makes `topic` the most recently used one, and moves the previous one into the map.
    fn turn_to(&mut self, statistics: &Statistics, topic: &str) {
        if let Some((topic, handles)) = self.recent.take() {
            if self.topics.len() >= CACHED_TOPICS_MAX {
                self.topics.clear();
            }
            self.topics.insert(topic, handles);
        }
        self.recent =
            Some(self.topics.remove_entry(topic).unwrap_or_else(|| {
                (topic.into(), TopicHandles { counters: statistics.topic(topic), queues: Vec::new() })
            }));
    }
}
