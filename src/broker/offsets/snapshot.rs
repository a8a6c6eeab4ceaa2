//! Converts the offset table to and from the format of `consumerOffset.json` and GET_ALL_CONSUMER_OFFSET.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::ConsumerOffsetSerializeWrapper as Wrapper;
use crate::proto::body::accounts::{AccountTable, StoredAccounts, StoredOffsets};
use crate::proto::pages::{Paged, json_len};

use super::misses::Misses;
use super::reuse::Reuse;
use super::{OffsetTable, Position};

/// The approximate JSON size of a queue id and its offset.
const QUEUE_BYTES: usize = 16;

/// Pairs of group and topic after which [`OffsetTable::add_groups`] stops.
const ENTRIES_IN_A_STEP: usize = 128;

/// A group, a topic, and the group's positions in the topic's queues.
pub(super) type Entry<'a> = (&'a Arc<str>, &'a Arc<str>, &'a BTreeMap<i32, Position>);

/// A committed offset that was above the end of its queue, and was lowered to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lowered {
    /// `topic@group`.
    pub key: String,
    pub queue_id: i32,
    /// The offset before it was lowered.
    pub was: i64,
    /// The new offset: the queue's end.
    pub is: i64,
}

/// Lowers each offset above its queue's end (`end_of`) to that end. After a power cut under ASYNC_FLUSH, a queue may
/// have lost messages that a group has consumed, and the group would skip the new messages that reuse those offsets.
pub fn lower_to_ends(file: &mut Wrapper, end_of: impl Fn(&str, i32) -> i64) -> Vec<Lowered> {
    let mut lowered = Vec::new();
    for (key, queues) in &mut file.offset_table {
        let Some((topic, _)) = Wrapper::split_key(key) else { continue };
        for (queue_id, offset) in queues {
            let end = end_of(topic, *queue_id);
            if *offset > end {
                lowered.push(Lowered { key: key.clone(), queue_id: *queue_id, was: *offset, is: end });
                *offset = end;
            }
        }
    }
    for (key, queues) in &mut file.reset_table {
        let Some((topic, _)) = Wrapper::split_key(key) else { continue };
        queues.iter_mut().for_each(|(queue_id, target)| *target = end_of(topic, *queue_id).min(*target));
    }
    lowered
}

impl OffsetTable {
    /// Builds the table from `consumerOffset.json`. Keys without a group are ignored.
    pub fn load(wrapper: Wrapper, version_step: u64, limit: usize) -> OffsetTable {
        let mut table = OffsetTable::new(version_step, limit);
        table.version = wrapper.data_version.unwrap_or_default();
        for (key, queues) in wrapper.offset_table {
            let Some((topic, group)) = Wrapper::split_key(&key) else { continue };
            let topics = table.groups.entry(group.into()).or_default();
            let positions = queues.into_iter().map(|(queue_id, offset)| (queue_id, Position::at(offset)));
            topics.entry(topic.into()).or_default().extend(positions);
        }
        for (key, queues) in wrapper.reset_table {
            let Some((topic, group)) = Wrapper::split_key(&key) else { continue };
            let positions = table.groups.entry(group.into()).or_default().entry(topic.into()).or_default();
            for (queue_id, target) in queues {
                positions.entry(queue_id).or_default().reset(target);
            }
        }
        table.recount();
        table.dirty = false;
        table.updates = 0;
        table
    }

    /// Adds the accounts of `consumerOffset.json` to a table that was [loaded](OffsetTable::load) from it.
    pub(crate) fn with_accounts(mut self, accounts: AccountTable) -> OffsetTable {
        self.put_accounts(accounts);
        self
    }

    /// At a slave, replaces the accounts with the master's. Call it after the master's offsets were applied.
    pub(crate) fn follow_accounts(&mut self, master: AccountTable, now: Millis) {
        let own = self
            .entries_after(None)
            .filter_map(|(group, topic, queues)| Some((Wrapper::key(topic, group), stored_accounts(queues)?)));
        if own.collect_map() == master {
            return;
        }
        let positions = self.groups.values_mut().flat_map(BTreeMap::values_mut).flat_map(BTreeMap::values_mut);
        positions.for_each(|position| position.account = None);
        self.may_have_missed.clear();
        self.put_accounts(master);
        // An offset that was committed at this slave is not provisional.
        let positions = self.groups.values_mut().flat_map(BTreeMap::values_mut).flat_map(BTreeMap::values_mut);
        positions.filter(|it| it.is_kept(now) && !it.is_kept_copy(now)).for_each(|it| _ = it.end_provisional());
        self.updated();
    }

    pub(super) fn put_accounts(&mut self, accounts: AccountTable) {
        for (key, StoredAccounts { provisional, reused, mut broadcast, mut missed }) in accounts {
            let Some((topic, group)) = Wrapper::split_key(&key) else { continue };
            if !missed.is_empty() {
                self.may_have_missed.insert(group.into());
            }
            let mut ids = Vec::from_iter(provisional.keys().chain(reused.keys()).copied());
            ids.extend(broadcast.keys().chain(missed.keys()));
            ids.sort_unstable();
            ids.dedup();
            for id in ids {
                let Some(position) = self.position(group, (topic, id), &mut Vec::new()) else { continue };
                let has_offset = position.committed().is_some();
                let account = position.account();
                account.provisional = provisional.get(&id).copied().filter(|_| has_offset);
                account.reuse = Reuse::load(reused.get(&id).copied(), broadcast.remove(&id));
                account.misses = Misses::load(missed.remove(&id).unwrap_or_default());
            }
        }
    }

    /// All committed offsets, with the data version. Positions without a committed offset are left out.
    pub fn snapshot(&mut self, wall: Millis) -> Wrapper {
        self.step_version(wall);
        let (mut table, _) = self.collect(self.entries_after(None), usize::MAX, |_| true);
        table.data_version = Some(self.version);
        table.derive_group_topic_map();
        table
    }

    /// A page of the snapshot, of about `bytes`, after the key `after`. Also returns the key to continue after, unless
    /// it is the last page; see [`pages`](crate::proto::pages). A page has no `group_topic_map`.
    ///
    /// Without the accounts, provisional positions are left out: Apache's slave would take them for commits.
    pub(crate) fn page(
        &mut self,
        after: Option<&str>,
        bytes: usize,
        wall: Millis,
        with_accounts: bool,
    ) -> (StoredOffsets, Option<String>) {
        self.step_version(wall);
        let is_listed = |position: &Position| with_accounts || position.provisional().is_none();
        let (mut page, next) = collect_with(self.entries_after(after), bytes, is_listed, with_accounts);
        page.offsets.data_version = Some(self.version);
        (page, next)
    }

    /// Adds the next few groups after `after` to a [snapshot](OffsetTable::snapshot) that is taken in steps, so that
    /// pulls can use the table in between. A group is never split. Returns the last group added, or `None` if none was
    /// left.
    pub(crate) fn add_groups(
        &mut self,
        table: &mut StoredOffsets,
        after: Option<Arc<str>>,
        wall: Millis,
    ) -> Option<Arc<str>> {
        self.step_version(wall);
        table.offsets.data_version = Some(self.version);
        let mut last = None;
        let mut added = 0;
        for (group, topics) in self.groups.range::<Arc<str>, _>((after.map_or(Unbounded, Excluded), Unbounded)) {
            let entries = topics.iter().map(|(topic, queues)| (group, topic, queues));
            table.append(collect_with(entries, usize::MAX, |_| true, true).0);
            last = Some(Arc::clone(group));
            added += topics.len();
            if added >= ENTRIES_IN_A_STEP {
                break;
            }
        }
        last
    }

    fn step_version(&mut self, wall: Millis) {
        for _ in 0..self.updates / self.version_step {
            self.version.next(wall);
        }
        self.updates %= self.version_step;
    }

    /// The entries, one per group and topic, that come after the key `after`.
    pub(super) fn entries_after<'a>(&'a self, after: Option<&str>) -> impl Iterator<Item = Entry<'a>> + use<'a> {
        let after = after.and_then(Wrapper::split_key).map(|(topic, group)| (Arc::from(topic), Arc::from(group)));
        let (topic, group): (Option<Arc<str>>, Option<Arc<str>>) = after.unzip();
        let from = group.clone().map_or(Unbounded, Included);
        self.groups.range::<Arc<str>, _>((from, Unbounded)).flat_map(move |(name, topics)| {
            // Within the group of the key `after`, start after the key's topic.
            let from = topic.clone().filter(|_| Some(name) == group.as_ref()).map_or(Unbounded, Excluded);
            topics.range::<Arc<str>, _>((from, Unbounded)).map(move |(topic, queues)| (name, topic, queues))
        })
    }

    /// Collects the committed offsets and pending resets of the selected positions, up to about `bytes`. Also returns
    /// the last key if more entries follow.
    pub(super) fn collect<'a>(
        &self,
        entries: impl Iterator<Item = Entry<'a>>,
        bytes: usize,
        is_selected: impl Fn(&Position) -> bool,
    ) -> (Wrapper, Option<String>) {
        let (table, next) = collect_with(entries, bytes, is_selected, false);
        (table.offsets, next)
    }
}

/// [`OffsetTable::collect`], optionally with the accounts.
fn collect_with<'a>(
    entries: impl Iterator<Item = Entry<'a>>,
    bytes: usize,
    is_selected: impl Fn(&Position) -> bool,
    with_accounts: bool,
) -> (StoredOffsets, Option<String>) {
    let mut table = StoredOffsets::default();
    let mut left = bytes;
    let mut last = None;
    for (group, topic, queues) in entries {
        let accounts = if with_accounts { stored_accounts(queues) } else { None };
        let queues = queues.iter().filter(|(_, position)| is_selected(position));
        let committed = queues.clone().filter_map(|(id, position)| Some((*id, position.committed()?)));
        let committed: BTreeMap<i32, i64> = committed.collect_map();
        let resets = queues.filter_map(|(id, position)| Some((*id, position.pending_reset()?)));
        let resets: BTreeMap<i32, i64> = resets.collect_map();
        if committed.is_empty() && resets.is_empty() && accounts.is_none() {
            continue;
        }
        if left == 0 && last.is_some() {
            return (table, last);
        }
        let key = Wrapper::key(topic, group);
        let tables = usize::from(!committed.is_empty()) + usize::from(!resets.is_empty());
        left = left.saturating_sub(tables * (key.len() + 6) + QUEUE_BYTES * (committed.len() + resets.len()));
        last = Some(key.clone());
        if let Some(accounts) = accounts {
            if bytes != usize::MAX {
                left = left.saturating_sub(key.len() + json_len(&accounts));
            }
            table.accounts.insert(key.clone(), accounts);
        }
        if !resets.is_empty() {
            table.offsets.reset_table.insert(key.clone(), resets);
        }
        if !committed.is_empty() {
            table.offsets.offset_table.insert(key, committed);
        }
    }
    (table, None)
}

/// The saved parts of the accounts of one group in one topic; `None` if there are none.
pub(super) fn stored_accounts(queues: &BTreeMap<i32, Position>) -> Option<StoredAccounts> {
    let mut stored = StoredAccounts::default();
    for (&id, position) in queues {
        let Some(account) = &position.account else { continue };
        let (reused, broadcast) = account.reuse.as_ref().map_or((None, None), Reuse::stored);
        stored.provisional.extend(account.provisional.map(|it| (id, it)));
        stored.reused.extend(reused.map(|from| (id, from)));
        stored.broadcast.extend(broadcast.map(|it| (id, it.clone())));
        if !account.misses.all().is_empty() {
            stored.missed.insert(id, account.misses.all().to_vec());
        }
    }
    (stored != StoredAccounts::default()).then_some(stored)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pages(table: &mut OffsetTable, bytes: usize) -> Vec<Wrapper> {
        let mut pages = Vec::new();
        let mut after = None;
        loop {
            let (page, next) = table.page(after.as_deref(), bytes, Millis(0), false);
            pages.push(page.offsets);
            after = next;
            if after.is_none() {
                return pages;
            }
        }
    }

    #[test]
    fn pages_hold_each_entry_once() {
        let mut table = OffsetTable::new(1, 1_000);
        let mut out = Vec::new();
        for (group, topic) in [("g", "a"), ("g", "b"), ("g", "c"), ("h", "a"), ("i", "b"), ("h@broadcast", "a")] {
            table.reset(group, (topic, 0), 7, &mut out);
            table.commit(group, (topic, 1), 5, (super::super::Who::Other, None), Millis(0), &mut out);
        }
        let whole = Wrapper { group_topic_map: None, ..table.snapshot(Millis(0)) };
        let in_pages: Vec<usize> = [1, 50, 150, usize::MAX]
            .map(|bytes| {
                let pages = pages(&mut table, bytes);
                let count = pages.len();
                let mut joined = pages.into_iter();
                let mut first = joined.next().unwrap();
                joined.for_each(|page| first.append(page));
                assert_eq!(first, whole, "in pages of {bytes} bytes");
                count
            })
            .into();
        assert_eq!(in_pages, [6, 6, 3, 1]);
    }

    #[test]
    fn a_page_goes_on_behind_a_key_that_is_gone() {
        let mut table = OffsetTable::new(1, 1_000);
        for group in ["g", "i"] {
            table.reset(group, ("t", 0), 7, &mut Vec::new());
        }
        let (page, next) = table.page(Some("t@h"), 1, Millis(0), false);
        assert_eq!((page.offsets.reset_table.keys().next().map(String::as_str), next), (Some("t@i"), None));
    }

    #[test]
    fn offsets_above_the_end_come_down_to_it() {
        let mut file = Wrapper::default();
        file.offset_table.insert(Wrapper::key("orders", "billing"), BTreeMap::from([(0, 103), (1, 100), (2, 7)]));
        let lowered = lower_to_ends(&mut file, |topic, id| if (topic, id) == ("orders", 2) { 0 } else { 100 });
        let key = Wrapper::key("orders", "billing");
        let expected = [(0, 103, 100), (2, 7, 0)];
        let expected = expected.map(|(queue_id, was, is)| Lowered { key: key.clone(), queue_id, was, is });
        assert_eq!(lowered, expected);
        assert_eq!(file.offset_table[&key], BTreeMap::from([(0, 100), (1, 100), (2, 0)]));
    }
}
