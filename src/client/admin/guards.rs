//! What [`Admin`]'s public calls check before they change something. They refuse what their commands refuse, and what a
//! command does only with a flag or in several steps. The commands have their own checks, and send the changes directly.

use std::collections::BTreeSet;

use super::{Admin, Wanted};
use crate::client::error::Error;
use crate::proto::body::group_history::Readers;
use crate::proto::body::topic::{ATTRIBUTE_CREATOR, ATTRIBUTE_MESSAGE_TYPE};
use crate::proto::body::{BrokerData, MessageModel, TopicConfig};
use crate::proto::key_pause;
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::lite::BIND_TOPIC;
use crate::proto::message::system::is_system_group;
use crate::proto::remoting::response;

const REMOVES_QUEUES: &str = "the removed queues may hold unread messages; `metaq topic update` drains them first";
const MOVES_KEYS: &str = "its keys would move to other queues; `metaq topic update --ordered` can keep their order";

impl Admin {
    /// The addresses of all masters. Fails if a replica group is down or has no master, because it would miss the change.
    pub(super) async fn masters(&self) -> Result<Vec<String>, Error> {
        let masters = self.brokers().await?.iter().map(|broker| self.master(broker)).collect::<Result<_, _>>()?;
        match self.known_groups().await?.down().next() {
            Some(broker) => Err(Error::NoBroker { broker: broker.clone() }),
            None => Ok(masters),
        }
    }

    /// Fails if a replica group is down that may have queues of `topic`, and so is missing from its route.
    pub(super) async fn require_all_queues(&self, topic: &str) -> Result<(), Error> {
        let down = BTreeSet::from_iter(self.known_groups().await?.down().cloned());
        match down.first() {
            Some(broker) if !self.left_without(&down, topic).await => Err(Error::NoBroker { broker: broker.clone() }),
            _ => Ok(()),
        }
    }

    /// A topic's settings at one broker. It needs no right to list other topics.
    pub(super) async fn topic_on(&self, broker: &BrokerData, topic: &str) -> Result<Option<TopicConfig>, Error> {
        match self.topic_reports(broker, Some(topic), Wanted::default()).await {
            Err(error) if error.code() == Some(response::TOPIC_NOT_EXIST) => Ok(None),
            reports => Ok(reports?.rows.pop().map(|report| report.config)),
        }
    }

    /// Whether the topic has no message yet, and is as `desired` at all its brokers: an interrupted creation left it so.
    pub(super) async fn is_half_made(&self, desired: &TopicConfig) -> Result<bool, Error> {
        let topic = &desired.topic_name;
        for broker in self.brokers_of(topic).await? {
            let Some(mut found) = self.topic_on(&broker, topic).await? else { continue };
            found.attributes.remove(ATTRIBUTE_CREATOR);
            if found != *desired {
                return Ok(false);
            }
        }
        Ok(!self.has_messages(topic).await?)
    }

    /// Fails if giving `new` to every broker could hide messages from consumers, or break the order of a key.
    pub(super) async fn check_topic_change(&self, new: &TopicConfig) -> Result<(), Error> {
        let topic = &new.topic_name;
        if new.write_queue_nums > new.read_queue_nums {
            return Err(unchanged(topic, "consumers would not read all queues that producers write"));
        }
        let mut all = Vec::new();
        for broker in self.brokers().await? {
            all.push(self.topic_on(&broker, topic).await?);
        }
        if all.iter().flatten().any(|old| old.attributes.contains_key(key_pause::ATTRIBUTE)) {
            return Err(unchanged(topic, "a command has paused it; `metaq cluster health` shows which"));
        }
        let adds_broker = all.contains(&None);
        match all.iter().flatten().find_map(|old| harm(old, new, adds_broker)) {
            Some(harm) if self.has_messages(topic).await? => Err(unchanged(topic, harm)),
            _ => Ok(()),
        }
    }

    /// Fails if the topic has messages, and the key queues `new` would move its keys. `None` stands for no key queues.
    pub(super) async fn check_key_queues(&self, topic: &str, new: Option<&KeyQueues>) -> Result<(), Error> {
        self.require_all_queues(topic).await?;
        let mut route = match self.route(topic).await {
            Err(Error::NoRoute { .. }) => return Ok(()),
            route => route?,
        };
        let before = key_queues::in_route(&route);
        route.order_topic_conf = new.map(key_queues::print);
        if key_queues::in_route(&route) != before && self.has_messages(topic).await? {
            return Err(unchanged(topic, MOVES_KEYS));
        }
        Ok(())
    }

    /// Fails if the brokers' offsets of `group` do not say where its members are in `topics`.
    pub(super) async fn require_shared_offsets(&self, group: &str, topics: &BTreeSet<String>) -> Result<(), Error> {
        let refusal =
            |why: &str| Err(Error::Invalid(format!("the offsets of group `{group}` cannot be cloned: {why}")));
        for broker in self.brokers().await? {
            let config = self.group_settings(&broker, group).await?.config;
            if config.is_some_and(|config| config.attributes.contains_key(BIND_TOPIC)) {
                return refusal("it is a lite group");
            }
            let model = self.members_on(&broker, group).await?.map(|members| members.message_model);
            let mut broadcasts = model == Some(MessageModel::Broadcasting);
            if model.is_none() {
                for topic in topics {
                    let start = self.group_start(&broker, group, topic).await?;
                    broadcasts |= start.is_some_and(|start| start.readers == Readers::Broadcasting);
                }
            }
            if broadcasts {
                return refusal("it broadcasts, so no broker knows where its members are");
            }
        }
        Ok(())
    }

    async fn has_messages(&self, topic: &str) -> Result<bool, Error> {
        Ok(self.topic_stats(topic).await?.offset_table.values().any(|queue| queue.min_offset < queue.max_offset))
    }
}

pub(super) fn refuse_system_group(group: &str) -> Result<(), Error> {
    if is_system_group(group) {
        return Err(Error::Invalid(format!("`{group}` is a system group")));
    }
    Ok(())
}

/// What changing a topic from `old` to `new` does to the messages that it has. `adds_broker` says that another broker
/// gets the topic too. An attribute that `new` omits keeps its value.
fn harm(old: &TopicConfig, new: &TopicConfig, adds_broker: bool) -> Option<&'static str> {
    if new.read_queue_nums < old.read_queue_nums {
        return Some(REMOVES_QUEUES);
    }
    let changes = |name: &str| new.attributes.get(name).is_some_and(|value| old.attributes.get(name) != Some(value));
    let has_key_queues = key_queues::of(old).is_some();
    let is_ordered = old.order || has_key_queues || key_queues::has_ordered_type(old);
    let has_other_queues = new.write_queue_nums != old.write_queue_nums || adds_broker && !has_key_queues;
    let may_end_order = old.order && !new.order || changes(ATTRIBUTE_MESSAGE_TYPE);
    (is_ordered && (has_other_queues || may_end_order) || changes(key_queues::ATTRIBUTE)).then_some(MOVES_KEYS)
}

fn unchanged(topic: &str, why: &str) -> Error {
    Error::Invalid(format!("topic `{topic}` was not changed: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_harmful_if_it_removes_queues_or_moves_keys() {
        let plain = |queues| TopicConfig::new("T", queues, 6);
        let ordered = |queues| TopicConfig { order: true, ..plain(queues) };
        assert_eq!(harm(&plain(4), &plain(8), true), None);
        assert_eq!(harm(&plain(4), &plain(2), false), Some(REMOVES_QUEUES));
        assert_eq!(harm(&ordered(4), &TopicConfig { perm: 4, ..ordered(4) }, false), None);

        let listed = TopicConfig { attributes: [(key_queues::ATTRIBUTE.into(), "a:1".into())].into(), ..ordered(4) };
        for (new, adds_broker) in [(ordered(8), false), (plain(4), false), (ordered(4), true), (listed.clone(), false)]
        {
            assert_eq!(harm(&ordered(4), &new, adds_broker), Some(MOVES_KEYS), "{new:?}");
        }
        assert_eq!(harm(&listed, &ordered(4), true), None, "a new broker gets no keys");
    }
}
