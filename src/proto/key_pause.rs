//! The record of a pause, during which a topic refuses sends so that its keys can move. Each broker of the topic stores
//! it as an attribute, in the same request that closes the topic, and removes it in the request that opens it.

use std::fmt;

use super::body::TopicConfig;
use super::key_queues::{self, KeyQueues};

/// The topic attribute that records a pause, with a value such as `from a:2 to a:3;b:3 queues 2/2 perm 6/6`. RocketMQ's
/// brokers refuse it.
pub(crate) const ATTRIBUTE: &str = "key.pause";

/// The record of a pause. `from` and `to` are the same at all brokers of the topic. The other fields are about one
/// broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pause {
    /// The key queues before the pause. Empty if the topic was closed already, and had no key queues.
    pub from: KeyQueues,
    pub to: KeyQueues,
    pub read_queues_before: i32,
    pub write_queues_before: i32,
    pub perm_before: i32,
    pub perm_after: i32,
}

impl Pause {
    /// Creates the record for a broker whose current settings are `topic`.
    pub(crate) fn new(topic: &TopicConfig, from: KeyQueues, to: KeyQueues, perm_after: i32) -> Pause {
        Pause {
            from,
            to,
            read_queues_before: topic.read_queue_nums,
            write_queues_before: topic.write_queue_nums,
            perm_before: topic.perm,
            perm_after,
        }
    }

    /// The pause that is recorded in the topic's attributes, if any.
    pub(crate) fn of(topic: &TopicConfig) -> Option<Pause> {
        Pause::parse(topic.attributes.get(ATTRIBUTE)?)
    }

    pub(crate) fn parse(text: &str) -> Option<Pause> {
        let list = |text: &str| (text.is_empty() || key_queues::is_valid(text)).then(|| key_queues::parse(text));
        let pair = |text: &str| {
            let (first, second) = text.split_once('/')?;
            Some((i32::from(first.parse::<u16>().ok()?), i32::from(second.parse::<u16>().ok()?)))
        };
        let (from, rest) = text.strip_prefix("from ")?.split_once(" to ")?;
        let (to, rest) = rest.split_once(" queues ")?;
        let (queues, perms) = rest.split_once(" perm ")?;
        let (read_queues_before, write_queues_before) = pair(queues)?;
        let (perm_before, perm_after) = pair(perms)?;
        Some(Pause {
            from: list(from)?,
            to: list(to)?,
            read_queues_before,
            write_queues_before,
            perm_before,
            perm_after,
        })
    }

    /// Gives `topic` the queues and the permission that it had before the pause.
    pub(crate) fn restore(&self, topic: &mut TopicConfig) {
        topic.read_queue_nums = self.read_queues_before;
        topic.write_queue_nums = self.write_queues_before;
        topic.perm = self.perm_before;
    }

    /// The entry among a request's attributes that stores the record.
    pub(crate) fn addition(&self) -> (String, String) {
        (format!("+{ATTRIBUTE}"), self.to_string())
    }

    /// The entry among a request's attributes that removes the record.
    pub(crate) fn removal() -> (String, String) {
        (format!("-{ATTRIBUTE}"), String::new())
    }
}

impl fmt::Display for Pause {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "from {} to {}", key_queues::print(&self.from), key_queues::print(&self.to))?;
        write!(out, " queues {}/{}", self.read_queues_before, self.write_queues_before)?;
        write!(out, " perm {}/{}", self.perm_before, self.perm_after)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_record_is_read() {
        for text in ["from a:2 to a:3;b:3 queues 4/2 perm 4/6", "from  to a:1 queues 1/1 perm 4/6"] {
            assert_eq!(Pause::parse(text).unwrap().to_string(), text);
        }
        for wrong in
            ["", "from a:2 to a:3", "from a to a:3 queues 2/2 perm 6/6", "from a:2 to a:3 queues -1/2 perm 6/6"]
        {
            assert_eq!(Pause::parse(wrong), None, "{wrong}");
        }
    }
}
