//! Chooses the list of key queues that a route shows: the topic's own, or its entry in `ORDER_TOPIC_CONFIG`.

use std::collections::BTreeSet;

use super::NameServer;
use super::kv::ORDER_TOPIC_CONFIG;
use crate::proto::key_queues::parse;
use crate::proto::roster::KNOWN_NAMES;

impl NameServer {
    /// The key queues to show in a topic's route. On a conflict the topic's own list wins, because brokers register it
    /// again, while nothing repairs a KV entry that missed a change.
    pub(super) fn key_queues(&self, topic: &str) -> Option<&str> {
        let own = self.routes.key_queues(topic);
        let entry = if self.settings().order_message_enable { self.kv.get(ORDER_TOPIC_CONFIG, topic) } else { None };
        let Some((own, entry)) = own.zip(entry) else { return own.or(entry) };
        let own_queues = parse(own);
        let entry_queues = parse(entry);
        // Apache's tool does not sort the brokers, and their order decides a key's queue.
        let has_same_queues = own_queues == entry_queues;
        // If the topic spans several clusters, a command for one of them changes only the KV entry.
        let brokers = own_queues.keys().chain(entry_queues.keys());
        let clusters: BTreeSet<&str> = brokers.filter_map(|broker| self.cluster_of(broker)).collect();
        Some(if has_same_queues || clusters.len() > 1 { entry } else { own })
    }

    fn cluster_of(&self, broker: &str) -> Option<&str> {
        match self.routes.brokers.get(broker) {
            Some(group) => Some(group.cluster()),
            None => self.kv.get(KNOWN_NAMES, broker),
        }
    }
}
