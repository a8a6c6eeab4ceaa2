//! Counts the topics that each user has created, to enforce its limit. An attribute of a topic names its creator, if
//! that is an ordinary user.

use std::collections::BTreeMap;

use super::TopicTable;
use crate::access::User;
use crate::broker::BrokerError;
use crate::broker::attributes::CREATOR;
use crate::proto::body::TopicConfig;
use crate::proto::message::names;

/// A cache of how many topics each user has created, with the table's change count at which it was computed.
#[derive(Debug, Default)]
pub(super) struct Creators(Option<(u64, BTreeMap<String, usize>)>);

/// Whether the broker creates this topic for a consumer group, such as its retry or dead-letter topic. Such topics may
/// exceed the broker's `topicsMax`, and count towards no user's limit.
pub(super) fn is_of_group(topic: &str) -> bool {
    names::is_retry_topic(topic) || names::is_dlq_topic(topic) || names::group_of_marks_topic(topic).is_some()
}

impl TopicTable {
    /// The number of topics that each user has created, by user name.
    pub(crate) fn created(&mut self) -> &BTreeMap<String, usize> {
        let changes = self.changes.count();
        self.creators.0.take_if(|(counted_at, _)| *counted_at != changes);
        let count = || {
            let mut counts = BTreeMap::<String, usize>::new();
            for user in self.topics.values().filter_map(|topic| topic.config().attributes.get(CREATOR)) {
                *counts.entry(user.clone()).or_default() += 1;
            }
            (changes, counts)
        };
        &self.creators.0.get_or_insert_with(count).1
    }

    pub(super) fn check_limit(&mut self, user: &User, added: usize) -> Result<(), BrokerError> {
        let Some(limit) = user.limits.topics.filter(|_| added > 0) else { return Ok(()) };
        let created = self.created().get(&user.name).copied().unwrap_or(0);
        match (created + added) as i64 <= limit {
            true => Ok(()),
            false => {
                crate::sometimes!("a user was refused a topic beyond its limit");
                Err(BrokerError::TopicLimit { user: user.name.clone(), limit, created })
            }
        }
    }

    /// Marks `user` as the creator of the new topics in a request, and checks its limit. Call it before
    /// [`TopicTable::update`].
    pub(crate) fn claim(&mut self, user: &User, requested: &mut [TopicConfig]) -> Result<(), BrokerError> {
        let mut added = 0;
        for config in requested.iter_mut().filter(|config| !self.topics.contains_key(config.topic_name.as_str())) {
            config.attributes.insert(format!("+{CREATOR}"), user.name.clone());
            added += 1;
        }
        self.check_limit(user, added)
    }
}
