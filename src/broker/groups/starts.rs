//! The table's [starts](super::start), one for each consumer group and topic. They are kept beside the groups' rows, so
//! that a new start costs one entry in the journal and at a slave, however many topics its group has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::GroupTable;
use super::size::TOPICS_MAX;
use super::start::merged;
use crate::broker::Effect;
use crate::env::Millis;
use crate::proto::body::group_history::{GroupStart, Readers, StartChange, TopicDeletion};

/// How long a start is kept for a topic that does not exist.
const AWAITED_MS: u64 = 86_400_000;

#[derive(Debug, Default)]
pub(super) struct Starts {
    /// By group and topic.
    all: BTreeMap<Arc<str>, BTreeMap<String, GroupStart>>,
    /// By topic: the groups whose start waits for its creation.
    awaiting: BTreeMap<String, BTreeSet<Arc<str>>>,
    count: usize,
}

impl Starts {
    pub(super) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn of(&self, group: &str) -> Option<&BTreeMap<String, GroupStart>> {
        self.all.get(group)
    }

    /// Replaces all starts of a group.
    pub(super) fn replace(&mut self, group: &Arc<str>, starts: BTreeMap<String, GroupStart>) {
        let topics = Vec::from_iter(self.of(group).into_iter().flat_map(BTreeMap::keys).cloned());
        topics.iter().for_each(|topic| self.set(group, topic, None));
        starts.into_iter().for_each(|(topic, start)| self.set(group, &topic, Some(start)));
    }

    fn set(&mut self, group: &Arc<str>, topic: &str, start: Option<GroupStart>) {
        let topics = self.all.entry(Arc::clone(group)).or_default();
        let before = match start {
            Some(start) => topics.insert(topic.to_owned(), start),
            None => topics.remove(topic),
        };
        if topics.is_empty() {
            self.all.remove(group);
        }
        self.count = self.count + usize::from(start.is_some()) - usize::from(before.is_some());
        if start.is_some_and(|start| start.deletion.is_some()) {
            self.awaiting.entry(topic.to_owned()).or_default().insert(Arc::clone(group));
        } else if self.awaiting.get_mut(topic).is_some_and(|groups| groups.remove(group) && groups.is_empty()) {
            self.awaiting.remove(topic);
        }
    }
}

impl GroupTable {
    pub(crate) fn start_of(&self, group: &str, topic: &str) -> Option<GroupStart> {
        self.starts.of(group)?.get(topic).copied()
    }

    /// All starts, each with its group and topic.
    pub(crate) fn starts(&self) -> impl Iterator<Item = (&Arc<str>, &str, &GroupStart)> {
        let of_groups = self.starts.all.iter();
        of_groups.flat_map(|(group, topics)| topics.iter().map(move |(topic, start)| (group, topic.as_str(), start)))
    }

    /// The topics whose creation a start waits for.
    pub(crate) fn awaited_topics(&self) -> impl Iterator<Item = &str> {
        self.starts.awaiting.keys().map(String::as_str)
    }

    /// The groups that are owed all of `topic` from its creation on.
    pub(crate) fn awaiting(&self, topic: &str) -> impl Iterator<Item = (&Arc<str>, GroupStart)> + use<'_> {
        let groups = self.starts.awaiting.get_key_value(topic).into_iter();
        groups
            .flat_map(move |(topic, groups)| groups.iter().filter_map(move |it| Some((it, self.start_of(it, topic)?))))
    }

    /// [Merges](merged) a start into the group's. No new one is added once the table has `limit` of them, or the group
    /// has [`TOPICS_MAX`].
    pub(crate) fn begin(&mut self, group: &str, topic: &str, new: GroupStart, limit: usize, out: &mut Vec<Effect>) {
        let own = self.start_of(group, topic);
        let has_room = self.starts.len() < limit && self.starts.of(group).is_none_or(|all| all.len() < TOPICS_MAX);
        if own.is_some() || has_room {
            self.change_start(group, topic, Some(merged(own, new)), out);
        }
    }

    /// Removes a group's start in a topic, so that its next subscription is treated as the first.
    pub(crate) fn forget_start(&mut self, group: &str, topic: &str, out: &mut Vec<Effect>) {
        self.change_start(group, topic, None, out);
    }

    /// Makes a group's start wait for a deleted topic to be created again. `commits` says that the group had committed
    /// in it, so that its members need not choose again.
    pub(crate) fn on_topic_deleted(
        &mut self,
        (group, topic): (&str, &str),
        commits: bool,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) {
        let Some(start) = self.start_of(group, topic) else { return };
        let deletion = Some(TopicDeletion { time: wall, is_outlived: true });
        let readers = if commits && start.readers == Readers::Choosing { Readers::Told } else { start.readers };
        self.change_start(group, topic, Some(GroupStart { deletion, readers, is_first: false, ..start }), out);
    }

    /// Ends the wait of the starts in a topic that was created. Call it once the groups' positions there are saved.
    pub(crate) fn on_topic_begun(&mut self, topic: &str, out: &mut Vec<Effect>) {
        for (group, start) in Vec::from_iter(self.awaiting(topic).map(|(group, start)| (Arc::clone(group), start))) {
            self.change_start(&group, topic, Some(GroupStart { deletion: None, ..start }), out);
        }
    }

    /// Removes the starts that have waited a day for a topic which still does not exist.
    pub(crate) fn expire_starts(&mut self, wall: Millis, exists: impl Fn(&str) -> bool, out: &mut Vec<Effect>) {
        let mut expired = Vec::new();
        for topic in self.awaited_topics().filter(|topic| !exists(topic)) {
            for (group, start) in self.awaiting(topic) {
                if start.deletion.is_some_and(|deletion| wall.since(deletion.time) >= AWAITED_MS) {
                    expired.push((Arc::clone(group), topic.to_owned()));
                }
            }
        }
        expired.iter().for_each(|(group, topic)| self.forget_start(group, topic, out));
    }

    /// The present value of the start that the recent change `name` is about. `None` if it is about a group's row.
    pub(crate) fn start_change(&self, name: &str) -> Option<StartChange> {
        let (topic, group) = name.split_once(StartChange::SEPARATOR)?;
        Some(StartChange { group: group.to_owned(), topic: topic.to_owned(), start: self.start_of(group, topic) })
    }

    /// Sets or removes a start in any role, without asking for a save.
    pub(crate) fn replace_start(&mut self, group: &str, topic: &str, start: Option<GroupStart>) {
        self.changes += u64::from(self.put_start(group, topic, start));
    }

    /// Sets or removes one start, and returns whether that has changed it.
    pub(super) fn put_start(&mut self, group: &str, topic: &str, start: Option<GroupStart>) -> bool {
        let Some(name) = self.groups.get(group).map(|view| Arc::clone(&view.name)) else { return false };
        if self.start_of(group, topic) == start {
            return false;
        }
        self.starts.set(&name, topic, start);
        self.recent.add(format!("{topic}{}{group}", StartChange::SEPARATOR).into(), self.count());
        true
    }

    /// At a master, changes a start. The data version stays, because it covers only the settings.
    fn change_start(&mut self, group: &str, topic: &str, start: Option<GroupStart>, out: &mut Vec<Effect>) {
        if self.role.takes_writes() && self.put_start(group, topic, start) {
            self.changes += 1;
            if out.last() != Some(&Effect::PersistGroups) {
                out.push(Effect::PersistGroups);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::groups::GroupRules;
    use crate::broker::role::Role;

    const WALL: Millis = Millis(1_800_000_000_000);

    fn start() -> GroupStart {
        GroupStart { time: WALL, log_end: 700, readers: Readers::Choosing, ..GroupStart::default() }
    }

    fn table_with(topics: &[&str], limit: usize) -> GroupTable {
        let rules = GroupRules { auto_create: true, groups_max: 100 };
        let mut table = GroupTable::new(rules, Default::default(), WALL, &mut Vec::new());
        table.find_or_create("g", WALL, &mut Vec::new());
        topics.iter().for_each(|topic| table.begin("g", topic, start(), limit, &mut Vec::new()));
        table
    }

    fn topics(table: &GroupTable) -> Vec<&str> {
        table.starts().map(|(_, topic, _)| topic).collect()
    }

    #[test]
    fn a_full_table_takes_no_new_start_but_still_merges() {
        let mut table = table_with(&["a", "b", "c"], 2);
        assert_eq!(topics(&table), ["a", "b"]);
        let earlier = GroupStart { time: WALL.plus(-1), ..start() };
        table.begin("g", "a", earlier, 2, &mut Vec::new());
        assert_eq!(table.start_of("g", "a"), Some(earlier));
    }

    #[test]
    fn the_day_bounds_the_creation_of_a_deleted_topic_and_not_the_return_of_its_group() {
        let out = &mut Vec::new();
        let mut table = table_with(&["back", "gone", "kept"], 9);
        ["back", "gone"].iter().for_each(|topic| table.on_topic_deleted(("g", topic), true, WALL, out));
        table.expire_starts(WALL.plus(AWAITED_MS as i64 - 1), |_| false, out);
        assert_eq!(Vec::from_iter(table.awaited_topics()), ["back", "gone"]);

        table.expire_starts(WALL.plus(AWAITED_MS as i64), |topic| topic == "back", out);
        table.on_topic_begun("back", out);
        assert_eq!((topics(&table), table.awaited_topics().count()), (vec!["back", "kept"], 0));
        assert_eq!(table.start_of("g", "back"), Some(GroupStart { readers: Readers::Told, ..start() }));
    }

    #[test]
    fn a_new_start_reaches_a_slave_without_its_groups_row() {
        let out = &mut Vec::new();
        let mut master = table_with(&["a", "b"], 9);
        let seen = master.recent_changes().count();
        let before = master.changes();
        master.forget_start("g", "a", out);
        master.begin("g", "c", start(), 9, out);
        assert!(master.changes() > before, "slaves are told of it");

        let (delta, changes) = master.delta(seen).unwrap();
        assert_eq!((delta.put.len(), changes.len()), (0, 2));
        let mut slave = table_with(&["a", "b"], 9).with_role(Role::slave(1));
        slave.mirror(delta, changes, out);
        slave.forget_start("g", "b", out);
        assert_eq!(slave.stored(), master.stored());
    }

    #[test]
    fn a_group_keeps_its_starts_until_it_is_deleted() {
        let out = &mut Vec::new();
        let mut table = table_with(&["a"], 9);
        table.set_readable("g", "a", Some(false), WALL, out).unwrap();
        let mut slave = table_with(&["old"], 9).with_role(Role::slave(1));
        slave.follow(table.stored(), true, out);
        assert_eq!([topics(&table), topics(&slave)], [["a"], ["a"]]);

        table.delete("g", false, WALL, out);
        table.find_or_create("g", WALL, out);
        assert_eq!(table.starts().count(), 0);
        assert!(table.starts.all.is_empty(), "a deleted group takes no room");
    }

    #[test]
    fn a_start_is_saved_when_it_changes_and_only_then() {
        let mut table = table_with(&[], 9);
        for (time, is_saved) in [(WALL, true), (WALL, false), (WALL.plus(-1), true)] {
            let mut out = Vec::new();
            table.begin("g", "a", GroupStart { time, ..start() }, 9, &mut out);
            assert_eq!(out.contains(&Effect::PersistGroups), is_saved, "{time:?}");
        }
    }

    #[test]
    fn a_slave_saves_the_changes_that_leave_the_data_version_alone() {
        type Change = fn(&mut GroupTable, &mut GroupTable);
        let changes: [Change; 3] = [
            |master, _| master.begin("g", "b", start(), 9, &mut Vec::new()),
            |master, _| master.change_history("g", &mut Vec::new(), |history| history.idle_since = Some(WALL)),
            |_, slave| drop(slave.find_or_create("own", WALL, &mut Vec::new())),
        ];
        for change in changes {
            let mut master = table_with(&["a"], 9);
            let mut slave = table_with(&[], 9).with_role(Role::slave(1));
            slave.follow(master.stored(), true, &mut Vec::new());
            change(&mut master, &mut slave);

            let seen = slave.recent_changes().count();
            let mut out = Vec::new();
            slave.follow(master.stored(), true, &mut out);
            assert_eq!(slave.stored(), master.stored());
            assert_eq!(out, [Effect::PersistGroups]);
            assert!(slave.recent_changes().count() > seen, "an incremental save includes the change");
        }
    }

    #[test]
    fn each_group_waits_for_a_topic_by_itself() {
        let out = &mut Vec::new();
        let mut table = table_with(&["a"], 9);
        table.find_or_create("h", WALL, out);
        table.begin("h", "a", start(), 9, out);
        ["g", "h"].into_iter().for_each(|group| table.on_topic_deleted((group, "a"), true, WALL, out));
        table.forget_start("g", "a", out);
        assert_eq!(Vec::from_iter(table.awaiting("a").map(|(group, _)| group.to_string())), ["h"]);
        table.forget_start("h", "a", out);
        assert_eq!(table.awaited_topics().count(), 0);
    }

    #[test]
    fn a_deletion_takes_the_choice_only_from_members_that_have_chosen_and_committed() {
        for (readers, commits, expected) in [
            (Readers::Choosing, true, Readers::Told),
            (Readers::Choosing, false, Readers::Choosing),
            (Readers::Broadcasting, true, Readers::Broadcasting),
        ] {
            let mut table = table_with(&[], 9);
            table.begin("g", "a", GroupStart { readers, ..start() }, 9, &mut Vec::new());
            table.on_topic_deleted(("g", "a"), commits, WALL, &mut Vec::new());
            assert_eq!(table.start_of("g", "a").unwrap().readers, expected);
        }
    }
}
