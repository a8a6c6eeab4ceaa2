//! Statistics handles that a connection keeps between pulls.

use std::collections::HashMap;
use std::sync::Arc;

use crate::broker::admin::statistics::{GroupCounters, Statistics};

/// The maximum number of counters that one connection caches. At the limit, the cache is cleared.
const CACHED_COUNTERS_MAX: usize = 1024;

/// Counters of the groups that pull over one connection, by topic and group.
#[derive(Default)]
pub struct ConsumedCache {
    topics: HashMap<Arc<str>, HashMap<Arc<str>, Arc<GroupCounters>>>,
    /// The number of cached counters, over all topics.
    len: usize,
}

impl ConsumedCache {
    /// Returns the number of cached counters.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The counters of a group in a topic.
    pub fn get(&mut self, statistics: &Statistics, topic: &Arc<str>, group: &Arc<str>) -> Arc<GroupCounters> {
        if let Some(counters) = self.topics.get(topic).and_then(|groups| groups.get(group)) {
            return Arc::clone(counters);
        }
        if self.len >= CACHED_COUNTERS_MAX {
            *self = ConsumedCache::default();
        }
        self.len += 1;
        let counters = statistics.group(topic, group);
        self.topics.entry(Arc::clone(topic)).or_default().insert(Arc::clone(group), Arc::clone(&counters));
        counters
    }
}
