//! Checks that slaves have their master's topics, consumer groups and offsets.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};

/// The topics, consumer groups and offsets that a broker reports.
#[derive(Clone, Debug, Default)]
pub struct Tables {
    /// Topics and the number of their queues.
    pub topics: BTreeMap<String, i32>,
    /// Consumer groups and their `retryMaxTimes`.
    pub groups: BTreeMap<String, i32>,
    /// Offsets of one group in one topic, by queue.
    pub offsets: BTreeMap<i32, i64>,
}

impl Tables {
    /// Checks that these tables equal the `master`'s.
    ///
    /// # Errors
    /// Describes the first difference.
    pub fn are_those_of(&self, master: &Tables) -> Result<(), String> {
        same("the queues of topic", &self.topics, &master.topics)?;
        same("the retries of group", &self.groups, &master.groups)?;
        same("the offset in queue", &self.offsets, &master.offsets)
    }

    /// Checks that a slave has all topics, groups and offsets of its `master`, but allows it further topics and groups.
    /// A master loses those that it could not save when it restarts, while the slave keeps its copies.
    pub(crate) fn include_those_of(&self, master: &Tables) -> Result<(), String> {
        let mut shared = self.clone();
        shared.topics.retain(|name, _| master.topics.contains_key(name));
        shared.groups.retain(|name, _| master.groups.contains_key(name));
        shared.are_those_of(master)
    }

    /// A slave's topics, groups and offsets, without the consumer groups that are listed in `automatic` and that its
    /// master lacks. A slave creates such a group by itself when a consumer uses it there.
    pub(crate) fn without_own_groups(&self, master: &Tables, automatic: &[String]) -> Tables {
        let mut copied = self.clone();
        copied.groups.retain(|name, _| master.groups.contains_key(name) || !automatic.contains(name));
        copied
    }
}

fn same<K, V>(what: &str, copy: &BTreeMap<K, V>, master: &BTreeMap<K, V>) -> Result<(), String>
where
    K: Ord + Display,
    V: PartialEq + Debug,
{
    match master.keys().chain(copy.keys()).find(|key| copy.get(key) != master.get(key)) {
        Some(key) => Err(format!("has {:?} for {what} {key}, and should have {:?}", copy.get(key), master.get(key))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    type Change = fn(&mut Tables);

    /// A master's tables and a slave's copy of them, each after its given change.
    fn changed((at_master, at_slave): &(Change, Change)) -> (Tables, Tables) {
        let mut master = Tables {
            topics: [("a".into(), 4), ("b".into(), 1)].into(),
            groups: [("g".into(), 16)].into(),
            offsets: [(0, 7), (1, 0)].into(),
        };
        let mut slave = master.clone();
        at_master(&mut master);
        at_slave(&mut slave);
        (master, slave)
    }

    fn check(changes: &(Change, Change)) -> Result<(), String> {
        let (master, slave) = changed(changes);
        slave.are_those_of(&master)
    }

    fn check_with_extras(changes: &(Change, Change)) -> Result<(), String> {
        let (master, slave) = changed(changes);
        slave.include_those_of(&master)
    }

    #[test]
    fn a_slave_with_further_entries_still_has_all_of_its_master() {
        let nothing: Change = |_| {};
        let new_topic: Change = |tables| tables.topics.extend([("c".into(), 8)]);
        let more_queues: Change = |tables| tables.topics.extend([("a".into(), 8)]);
        let no_group: Change = |tables| tables.groups.clear();
        let commit: Change = |tables| tables.offsets.extend([(0, 8)]);
        judges(
            check_with_extras,
            &[
                ((new_topic, nothing), "a topic is missing"),
                ((more_queues, nothing), "a topic is as it was"),
                ((nothing, no_group), "a group is missing"),
                ((commit, nothing), "an offset is behind"),
                ((nothing, commit), "an offset is ahead"),
            ],
            &[
                ((nothing, new_topic), "the master has lost a topic"),
                ((no_group, nothing), "it has lost a group"),
                ((no_group, new_topic), "it has lost both"),
                ((nothing, nothing), "nothing has changed"),
                ((more_queues, more_queues), "a change is copied"),
            ],
        );
    }

    #[test]
    fn only_a_group_that_its_consumer_creates_may_be_at_a_slave_alone() {
        let is_accepted = |changes: (Change, Change), automatic: &str| {
            let (master, slave) = changed(&changes);
            slave.without_own_groups(&master, &[automatic.to_owned()]).are_those_of(&master).is_ok()
        };
        let no_group: Change = |tables| tables.groups.clear();
        assert!(is_accepted((no_group, |_| {}), "g"));
        assert!(!is_accepted((no_group, |_| {}), "another"), "a deleted group is still there");
        assert!(!is_accepted((|_| {}, no_group), "g"), "the slave lacks it");
        assert!(!is_accepted((|_| {}, |tables| tables.groups.extend([("g".into(), 3)])), "g"), "it differs");
    }

    #[test]
    fn slaves_have_their_masters_tables() {
        let nothing: Change = |_| {};
        let new_topic: Change = |tables| tables.topics.extend([("c".into(), 8)]);
        let more_queues: Change = |tables| tables.topics.extend([("a".into(), 8)]);
        let no_group: Change = |tables| tables.groups.clear();
        let commit: Change = |tables| tables.offsets.extend([(0, 8)]);
        let no_zero: Change = |tables| tables.offsets.retain(|_, offset| *offset > 0);
        judges(
            check,
            &[
                ((new_topic, nothing), "a topic is missing"),
                ((more_queues, nothing), "a topic is as it was"),
                ((no_group, nothing), "a deleted group is still there"),
                ((commit, nothing), "an offset is behind"),
                ((nothing, commit), "an offset is ahead"),
                ((nothing, no_zero), "an offset of 0 is none"),
                ((more_queues, new_topic), "both have changed, each in its own way"),
            ],
            &[
                ((nothing, nothing), "nothing has changed"),
                ((new_topic, new_topic), "a new topic is copied"),
                ((more_queues, more_queues), "a change is copied"),
                ((no_group, no_group), "a deletion is copied"),
                ((commit, commit), "an offset is copied"),
            ],
        );
    }
}
