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
    /// The topic used last: most connections use one for long, and need not look it up each time.
    recent: Option<(Arc<str>, TopicHandles)>,
}

/// What a connection remembers of one topic.
struct TopicHandles {
    counters: Arc<TopicCounters>,
    /// Those that were used.
    queues: Vec<Arc<ConsumeQueue>>,
}

/// A queue and what is counted of its topic.
pub struct QueueHandles {
    /// The queue.
    pub queue: Arc<ConsumeQueue>,
    /// Its topic's counters.
    pub counters: Arc<TopicCounters>,
}

/// Topics whose queues one connection remembers; beyond, it begins anew.
const CACHED_TOPICS_MAX: usize = 1024;
/// Queues of a topic that one connection remembers; they are searched one after the other.
const CACHED_QUEUES_MAX: usize = 32;

impl QueueCache {
    /// The queue, made if it is not there.
    ///
    /// # Errors
    /// The store's, if it takes no more queues.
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

    /// Topics that it has memory for.
    pub(crate) fn capacity(&self) -> usize {
        self.topics.capacity()
    }

    /// Makes `topic` the one used last.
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
