//! An operator pauses an ordered topic to change which queues its ordering keys map to. This module keeps a paused
//! topic unwritable, and reports such changes that were left unfinished.

use std::collections::BTreeMap;

use super::TopicTable;
use crate::broker::BrokerError;
use crate::broker::admin::health::{KEY_BROKERS, PAUSED_TOPICS, TOPICS_WITH_UNREAD_QUEUES, TOPICS_WITH_UNUSED_QUEUES};
use crate::proto::body::TopicConfig;
use crate::proto::body::permission::is_writable;
use crate::proto::key_pause::{self, Pause};
use crate::proto::key_queues;

/// The most topics that one entry of GET_BROKER_RUNTIME_INFO lists.
const NAMED_MAX: usize = 100;

impl TopicTable {
    /// Refuses a request that makes a paused topic writable without ending its pause, because new messages could
    /// overtake unread ones.
    pub(super) fn refuse_opening_paused(&self, requested: &TopicConfig) -> Result<(), BrokerError> {
        let topic = requested.topic_name.as_str();
        let is_closed = self.topics.get(topic).is_some_and(|it| is_paused(it.config()) && !it.is_writable());
        if !is_closed || !is_writable(requested.perm) || requested.attributes.contains_key(&Pause::removal().0) {
            return Ok(());
        }
        crate::sometimes!("a request to open a paused topic was refused");
        let what = format!(
            "topic {topic} is paused while its keys move; finish with `metaq topic update {topic} --ordered pause`, \
             or go back with `--ordered cancel`"
        );
        Err(BrokerError::TopicConfig { what })
    }

    /// The entries of GET_BROKER_RUNTIME_INFO that list three kinds of topics: paused ones, those with write queues at
    /// `broker` to which no ordering key maps, and those with more write queues than read queues. Another entry lists the
    /// other brokers that have key queues.
    pub(crate) fn key_findings(&self, broker: &str) -> Vec<(String, String)> {
        let entry = |key: &str, applies: &dyn Fn(&TopicConfig) -> bool| {
            let topics = self.iter().map(|topic| topic.config()).filter(|topic| applies(topic));
            let names = Vec::from_iter(topics.take(NAMED_MAX).map(|topic| topic.topic_name.as_str()));
            (!names.is_empty()).then(|| (key.to_owned(), names.join(",")))
        };
        let paused = entry(PAUSED_TOPICS, &is_paused);
        let unused = entry(TOPICS_WITH_UNUSED_QUEUES, &|topic: &TopicConfig| has_unused_queues(topic, broker));
        let unread = entry(TOPICS_WITH_UNREAD_QUEUES, &has_unread_queues);
        paused.into_iter().chain(unused).chain(unread).chain(self.key_brokers(broker)).collect()
    }

    fn key_brokers(&self, own: &str) -> Option<(String, String)> {
        let mut brokers = BTreeMap::new();
        for topic in self.iter().map(|topic| topic.config()) {
            for broker in key_queues::of(topic).unwrap_or_default().into_keys() {
                if broker != own && brokers.len() < NAMED_MAX {
                    brokers.entry(broker).or_insert(&topic.topic_name);
                }
            }
        }
        let pairs = Vec::from_iter(brokers.iter().map(|(broker, topic)| format!("{broker}:{topic}")));
        (!pairs.is_empty()).then(|| (KEY_BROKERS.to_owned(), pairs.join(";")))
    }
}

fn is_paused(topic: &TopicConfig) -> bool {
    topic.attributes.contains_key(key_pause::ATTRIBUTE)
}

fn has_unread_queues(topic: &TopicConfig) -> bool {
    is_writable(topic.perm) && topic.write_queue_nums > topic.read_queue_nums
}

/// Whether an ordered topic has write queues at `broker` to which no ordering key maps. The topic's attribute
/// `key.queues` says how many queues of each broker the keys use. A broker that it does not list is not reported,
/// because keys are spread to an additional broker only at an operator's request.
fn has_unused_queues(topic: &TopicConfig, broker: &str) -> bool {
    let listed = key_queues::of(topic).and_then(|list| list.get(broker).copied());
    is_writable(topic.perm) && listed.is_some_and(|listed| listed < topic.write_queue_nums)
}
