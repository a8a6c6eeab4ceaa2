//! The queues among which the keys of an ordered topic are spread. Each broker of the topic stores the whole list as an
//! attribute, and routes give it as `orderTopicConf`. So a key keeps its queue while a replica group is down.

use std::collections::BTreeMap;

use super::body::topic::ATTRIBUTE_MESSAGE_TYPE;
use super::body::{TopicConfig, TopicRouteData, permission};
use crate::maps::CollectMap;

/// The topic attribute that lists the key queues, with a value such as `broker-a:8;broker-b:8`. RocketMQ's brokers
/// refuse it.
pub(crate) const ATTRIBUTE: &str = "key.queues";

const TEXT_BYTES_MAX: usize = 8 << 10;
const QUEUES_MAX: i32 = 16_384;

/// The number of queues at each broker name.
pub(crate) type KeyQueues = BTreeMap<String, i32>;

/// Parses a list of key queues. As in clients, entries that are not `NAME:NUMBER` are skipped.
pub(crate) fn parse(text: &str) -> KeyQueues {
    let entries = text.split(';').filter_map(|entry| entry.split_once(':'));
    entries.filter_map(|(broker, count)| Some((broker.trim().to_owned(), count.trim().parse().ok()?))).collect_map()
}

pub(crate) fn print(queues: &KeyQueues) -> String {
    queues.iter().map(|(broker, count)| format!("{broker}:{count}")).collect::<Vec<_>>().join(";")
}

/// Whether every client reads this value in the same way.
pub(crate) fn is_valid(text: &str) -> bool {
    let fits = |entry: &str| {
        let (broker, count) = entry.split_once(':').unwrap_or_default();
        !broker.is_empty() && count.parse().is_ok_and(|count| (1..=QUEUES_MAX).contains(&count))
    };
    text.len() <= TEXT_BYTES_MAX && text.split(';').all(fits)
}

/// The key queues in the topic's attributes, if any.
pub(crate) fn of(topic: &TopicConfig) -> Option<KeyQueues> {
    topic.attributes.get(ATTRIBUTE).map(|text| parse(text))
}

/// Whether the topic's type promises an order by key: by message group, or by lite topic.
pub(crate) fn has_ordered_type(topic: &TopicConfig) -> bool {
    let kind = topic.attributes.get(ATTRIBUTE_MESSAGE_TYPE);
    kind.is_some_and(|kind| kind.eq_ignore_ascii_case("FIFO") || kind == "LITE")
}

/// The key queues in a route's `orderTopicConf`, or else the route's writable queues.
pub(crate) fn in_route(route: &TopicRouteData) -> KeyQueues {
    if let Some(list) = route.order_topic_conf.as_deref().filter(|list| !list.is_empty()) {
        return parse(list);
    }
    let writable = route.queue_datas.iter().filter(|it| permission::is_writable(it.perm) && it.write_queue_nums > 0);
    writable.map(|queues| (queues.broker_name.clone(), queues.write_queue_nums)).collect_map()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_with_numbers_of_queues_are_valid() {
        assert!(is_valid("a:1") && is_valid("broker-a:8;broker-b:16384"));
        for wrong in ["", "a", "a:0", ":1", "a:1;", "a:-1", "a:16385", "a:1:2", "a: 1"] {
            assert!(!is_valid(wrong), "{wrong}");
        }
        assert_eq!(print(&parse("b:2;a:1")), "a:1;b:2");
    }
}
