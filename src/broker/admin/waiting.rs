//! Counts the delayed and timed messages of each topic by the second in which they are due.

use std::collections::{BTreeMap, BTreeSet};

use crate::env::Millis;
use crate::proto::PhysicalOffset;

/// The most due seconds and recalls that are kept, over all topics.
const ENTRIES_MAX: usize = 500_000;

#[derive(Debug, Default)]
pub(crate) struct DueCounts {
    topics: BTreeMap<String, Tally>,
    /// The due second and the hash of the name of each recalled message, so that a repeated recall counts once. A
    /// producer chooses the name, which can be long.
    recalls: BTreeSet<(Millis, u32)>,
    /// The number of due seconds in all tallies.
    seconds: usize,
}

#[derive(Debug)]
struct Tally {
    /// The log position of a counted record.
    position: PhysicalOffset,
    /// A count is negative if a recall was read before its message.
    by_second: BTreeMap<Millis, i64>,
}

impl DueCounts {
    pub(crate) fn is_full(&self) -> bool {
        self.seconds + self.recalls.len() >= ENTRIES_MAX
    }

    pub(crate) fn on_message(&mut self, topic: &str, due: Millis, position: PhysicalOffset) {
        self.add(topic, due, position, 1);
    }

    pub(crate) fn on_recall(&mut self, topic: &str, name: &str, due: Millis, position: PhysicalOffset) {
        if self.recalls.insert((due, crc32fast::hash(name.as_bytes()))) {
            self.add(topic, due, position, -1);
        }
    }

    fn add(&mut self, topic: &str, due: Millis, position: PhysicalOffset, messages: i64) {
        let tally = self.topics.entry(topic.to_owned()).or_insert(Tally { position, by_second: BTreeMap::new() });
        let count = tally.by_second.entry(Millis(due.0 - due.0.rem_euclid(1000))).or_insert_with(|| {
            self.seconds += 1;
            0
        });
        *count += messages;
    }

    /// Drops the messages that are due at `now`, and those of topics that were deleted after they had been counted.
    pub(crate) fn expire(&mut self, now: Millis, deleted_at: impl Fn(&str) -> PhysicalOffset) {
        self.recalls = self.recalls.split_off(&(now.plus(1), 0));
        self.topics.retain(|topic, tally| {
            tally.by_second = tally.by_second.split_off(&now.plus(1));
            !tally.by_second.is_empty() && tally.position >= deleted_at(topic)
        });
        self.seconds = self.topics.values().map(|tally| tally.by_second.len()).sum();
    }

    /// Each topic in which messages wait, with their number and the time at which the first is due.
    pub(crate) fn topics(&self) -> impl Iterator<Item = (&str, i64, Millis)> {
        self.topics.iter().filter_map(|(topic, tally)| {
            let waiting = || tally.by_second.iter().filter(|(_, count)| **count > 0);
            Some((&**topic, waiting().map(|(_, count)| count).sum(), *waiting().next()?.0))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_counts_until_it_is_recalled_or_due_or_its_topic_is_deleted() {
        let position = PhysicalOffset(100);
        let mut counts = DueCounts::default();
        for (topic, due) in [("a", 1_000), ("a", 2_000), ("a", 2_500), ("a", 3_000), ("b", 1_000)] {
            counts.on_message(topic, Millis(due), position);
        }
        // One recall is repeated, and one has no message.
        for (topic, name, due) in [("a", "a+key", 2_000), ("a", "a+key", 2_000), ("c", "c+key", 1_000)] {
            counts.on_recall(topic, name, Millis(due), position);
        }
        let entries = |counts: &DueCounts| (counts.topics.len(), counts.seconds, counts.recalls.len());
        assert_eq!(Vec::from_iter(counts.topics()), [("a", 3, Millis(1_000)), ("b", 1, Millis(1_000))]);
        assert_eq!(entries(&counts), (3, 5, 2));

        counts.expire(Millis(1_000), |_| position);
        assert_eq!(Vec::from_iter(counts.topics()), [("a", 2, Millis(2_000))]);
        assert_eq!(entries(&counts), (1, 2, 1), "expired entries take no room");

        counts.expire(Millis(1_000), |_| PhysicalOffset(101));
        assert_eq!(counts.topics().count(), 0);
    }
}
