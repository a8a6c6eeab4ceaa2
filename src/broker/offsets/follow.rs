//! Merges a master's consumer offsets with those that were committed at its slave.
//!
//! Consumers commit at the slave while the master is down, so a returning master has older offsets. RocketMQ's slave
//! overwrites its own with those, and messages are consumed again. Here the higher offset stays until the master has it
//! too, or for [`KEEP_MS`] after the master's return. After that, a lower offset counts as deliberate, as after a
//! reset. An offset beyond the end of the slave's own queue is never kept.
//!
//! A restarted master may have lost its latest offsets, so the slave keeps its replicated copies of them in the same
//! way. Such a copy is older than any commit at the restarted master. So it is never sent back to the master, and it is
//! replaced if the offset is reset or lowered there.

use std::collections::BTreeMap;

use crate::env::{Canary, Millis, debug_invariant};
use crate::proto::body::ConsumerOffsetSerializeWrapper as Wrapper;
use crate::proto::message::system::TRANS_CONSUMER_GROUP;

use super::{Effect, Lowered, OffsetTable, Position};

/// How long an offset that is higher than the master's stays at least, in ms.
pub const KEEP_MS: i64 = 60_000;

/// The approximate size limit of the reset or lowered offsets that a master reports in one response.
const REWINDS_BYTES_MAX: usize = 1 << 20;

/// Which master a slave gets offsets from, compared with the last synchronization.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Teller {
    /// The same master process.
    Same,
    /// The same master after a restart, in which it may have lost its latest offsets.
    Restarted,
    /// A newly promoted master, or the first one since this slave started. Its offsets win: a higher local offset may
    /// be from before a reset, or refer to messages lost in a promotion, and would make a group skip messages.
    Unknown,
}

/// The state of a slave's replication of its master's offsets.
#[derive(Debug, Default)]
pub(super) struct Following {
    /// Whether the master's offsets are currently arriving.
    is_connected: bool,
    /// Whether the master's offsets have arrived at least once since this slave started.
    has_synced: bool,
}

impl OffsetTable {
    /// At a slave, merges in the master's offsets. The progress of transactions is applied separately, because it waits
    /// for the log ([`log_progress`](crate::broker::log_progress)). `now` is monotonic time.
    pub fn follow(&mut self, master: Wrapper, teller: Teller, now: Millis, out: &mut Vec<Effect>) {
        let until = now.plus(KEEP_MS);
        let was_away = !std::mem::replace(&mut self.following.is_connected, true);
        self.following.has_synced = true;
        if teller != Teller::Same || was_away {
            for (group, topics) in &mut self.groups {
                for (topic, queues) in topics {
                    let keeps = match teller {
                        Teller::Same => false,
                        Teller::Restarted => true,
                        // Keep offsets that the new master lacks entirely: it may have lost its disk.
                        Teller::Unknown => !master.offset_table.contains_key(&Wrapper::key(topic, group)),
                    };
                    // The transaction checker's offsets are valid for one commit log only, so the slave never prefers
                    // its own to the master's.
                    let keeps = keeps && **group != *TRANS_CONSUMER_GROUP;
                    for position in queues.values_mut() {
                        if !position.take_beyond_log() && keeps {
                            position.keep_over_restart(now, until);
                        }
                        position.keep_at_most(until);
                    }
                }
            }
        }
        self.version = master.data_version.unwrap_or(self.version);
        self.follow_some(&master, now, out);
        if teller == Teller::Same && self.forget_missing(&master, now) {
            self.updated();
        }
    }

    /// At a master: all offsets that were reset or lowered since its start. `None` if no offset was reset or lowered
    /// after [change](Self::changes) number `changes`, so that the slave already knows them all.
    pub(crate) fn rewinds_after(&self, changes: u64) -> Option<Wrapper> {
        let is_new = self.last_rewind > changes && !self.canaries.has(Canary::RewindUndone);
        is_new.then(|| self.collect(self.entries_after(None), REWINDS_BYTES_MAX, Position::is_rewound).0)
    }

    /// At a slave: applies the master's [reset or lowered offsets](Self::rewinds_after), replacing higher copies that
    /// it kept over the master's restart.
    pub(crate) fn follow_rewinds(&mut self, rewinds: &Wrapper, now: Millis) {
        let mut changed = false;
        for (key, offsets) in &rewinds.offset_table {
            let Some((topic, group)) = Wrapper::split_key(key) else { continue };
            let Some(queues) = self.groups.get_mut(group).and_then(|topics| topics.get_mut(topic)) else { continue };
            for (queue_id, offset) in offsets {
                if let Some(position) = queues.get_mut(queue_id).filter(|position| position.is_kept_copy(now)) {
                    position.keep_nothing();
                    changed |= position.follow(*offset, now);
                }
            }
        }
        if changed {
            self.updated();
        }
    }

    /// Under automatic failover: replaces this slave's offsets with the master's, except for the progress of
    /// transactions.
    pub(crate) fn mirror(&mut self, master: &Wrapper, now: Millis, out: &mut Vec<Effect>) {
        self.following = Following { is_connected: true, has_synced: true };
        let before = self.count;
        self.groups.retain(|group, topics| {
            topics.retain(|topic, queues| {
                let at_master = master.offset_table.get(&Wrapper::key(topic, group));
                queues.retain(|queue_id, position| {
                    position.keep_nothing();
                    **group == *TRANS_CONSUMER_GROUP
                        || at_master.is_some_and(|at_master| at_master.contains_key(queue_id))
                });
                !queues.is_empty()
            });
            !topics.is_empty()
        });
        if self.groups.values().flat_map(BTreeMap::values).map(BTreeMap::len).sum::<usize>() != before {
            self.recount();
        }
        self.version = master.data_version.unwrap_or(self.version);
        self.take_offsets(master, true, now, out);
    }

    /// At a slave, merges in a part of the master's offsets, and leaves all others unchanged.
    pub fn follow_some(&mut self, master: &Wrapper, now: Millis, out: &mut Vec<Effect>) {
        self.take_offsets(master, false, now, out);
    }

    pub(super) fn take_offsets(&mut self, master: &Wrapper, is_exact: bool, now: Millis, out: &mut Vec<Effect>) {
        let mut changed = false;
        for (key, queues) in &master.offset_table {
            let Some((topic, group)) = Wrapper::split_key(key) else { continue };
            for (queue_id, offset) in queues {
                if let Some(position) = self.position(group, (topic, *queue_id), out) {
                    let target = master.reset_table.get(key).and_then(|queues| queues.get(queue_id));
                    let kept = position.committed().filter(|_| position.is_kept(now));
                    let was_reset = position.follow_reset(target.copied());
                    // An operator's offset reset is pending until a consumer takes it up. If this copy has just changed
                    // the pending reset, the master's offset normally waits for the next synchronization. But an
                    // elected master sends an offset only once after it has changed, so apply the offset now if the
                    // master has no pending reset any more.
                    let follows = !was_reset || is_exact && target.is_none();
                    changed |= was_reset | (follows && position.follow(*offset, now));
                    debug_invariant!(
                        was_reset || position.committed() >= kept,
                        "INV-OFF-2: the master lowers an offset that this slave keeps"
                    );
                }
            }
        }
        if changed {
            self.updated();
        }
    }

    /// When a slave becomes the master, lowers each offset above its queue's end (`end_of`) to that end; see
    /// [`lower_to_ends`](super::lower_to_ends).
    pub fn lower_to_ends(&mut self, end_of: impl Fn(&str, i32) -> i64) -> Vec<Lowered> {
        let mut lowered = Vec::new();
        for (group, topics) in &mut self.groups {
            for (topic, queues) in topics {
                for (queue_id, position) in queues {
                    let Some(was) = position.committed() else { continue };
                    let is = end_of(topic, *queue_id);
                    if was > is {
                        position.lower(is);
                        lowered.push(Lowered { key: Wrapper::key(topic, group), queue_id: *queue_id, was, is });
                    }
                }
            }
        }
        if !lowered.is_empty() {
            self.updated();
        }
        lowered
    }

    /// Records that the master is unreachable. Offsets committed here from now on are kept until it returns, and so are
    /// those kept already, which it may not have fetched yet. An offset above its queue's end (`end_of`) is not kept.
    pub fn master_is_away(&mut self, now: Millis, end_of: impl Fn(&str, i32) -> i64) {
        let was_here = std::mem::replace(&mut self.following.is_connected, false);
        for (topic, queues) in self.groups.values_mut().flatten() {
            for (queue_id, position) in queues {
                if was_here {
                    position.keep_indefinitely(now);
                }
                position.unprotect_beyond(end_of(topic, *queue_id));
            }
        }
    }

    /// Drops the copied offsets in topics that the master has `deleted` at some time, when replication from it begins.
    /// They may belong to the old topics of these names, and the master sends its current ones again. Offsets committed
    /// at this slave stay.
    pub fn forget_told(&mut self, deleted: impl Fn(&str) -> bool, now: Millis) {
        self.groups.retain(|_, topics| {
            topics.retain(|topic, queues| !deleted(topic) || queues.values().any(|position| position.is_kept(now)));
            !topics.is_empty()
        });
        self.recount();
    }

    /// Whether a missing offset really means that the group is new. A slave cannot know that until it has offsets from
    /// its master or from its file.
    pub fn knows_who_is_new(&self) -> bool {
        self.role.takes_writes() || self.following.has_synced || self.count > 0
    }

    /// Until when a slave keeps an offset committed now, even if the master's is lower; `None` on a master.
    pub(super) fn keeps_until(&self, now: Millis) -> Option<Millis> {
        match (self.role.takes_writes(), self.following.is_connected) {
            (true, _) => None,
            (false, true) => Some(now.plus(KEEP_MS)),
            (false, false) => Some(Millis(i64::MAX)),
        }
    }

    /// A page of the offsets that groups committed at this slave while the master was down, and that the master lacks.
    /// A returning master fetches them before it serves. See [`OffsetTable::page`].
    pub fn kept(&self, after: Option<&str>, bytes: usize, now: Millis) -> (Wrapper, Option<String>) {
        let with_copies = self.canaries.has(Canary::RewindUndone);
        let is_wanted = |position: &Position| position.is_kept(now) && (with_copies || !position.is_kept_copy(now));
        let (mut page, next) = self.collect(self.entries_after(after), bytes, is_wanted);
        page.reset_table.clear();
        (page, next)
    }

    /// At a returning master, applies the offsets that groups committed at a slave meanwhile: forwards only, and never
    /// above a queue's end (`end_of`). Returns how many offsets moved.
    pub fn catch_up(&mut self, kept: &Wrapper, end_of: impl Fn(&str, i32) -> i64, out: &mut Vec<Effect>) -> usize {
        let mut moved = 0;
        for (key, queues) in &kept.offset_table {
            let Some((topic, group)) = Wrapper::split_key(key) else { continue };
            for (queue_id, offset) in queues.iter().filter(|_| group != TRANS_CONSUMER_GROUP) {
                let offset = (*offset).min(end_of(topic, *queue_id));
                let Some(position) = self.position(group, (topic, *queue_id), out) else { continue };
                // While a reset is pending, a commit at the slave is older than that reset, so ignore it.
                if position.pending_reset().is_none() && position.committed().is_none_or(|own| own < offset) {
                    position.follow(offset, Millis(i64::MAX));
                    position.end_provisional();
                    moved += 1;
                }
            }
        }
        if moved > 0 {
            self.updated();
        }
        moved
    }

    /// Drops the offsets that the master lacks, such as those of deleted groups, unless this slave still protects them
    /// against the master's (see [`KEEP_MS`]). Returns whether any were dropped.
    fn forget_missing(&mut self, master: &Wrapper, now: Millis) -> bool {
        let before = self.count;
        self.groups.retain(|group, topics| {
            topics.retain(|topic, queues| {
                let at_master =
                    **group == *TRANS_CONSUMER_GROUP || master.offset_table.contains_key(&Wrapper::key(topic, group));
                at_master || queues.values().any(|position| position.committed().is_none() || position.is_kept(now))
            });
            !topics.is_empty()
        });
        self.count = self.groups.values().flat_map(BTreeMap::values).map(BTreeMap::len).sum();
        self.count != before
    }
}

#[cfg(test)]
mod tests {
    use super::Teller::{Restarted, Same, Unknown};
    use super::*;
    use crate::broker::offsets::{Commit, Who};
    use crate::broker::role::Role;

    const NOW: Millis = Millis(1_000);

    fn table(offsets: &[(&str, i64)]) -> Wrapper {
        let table = offsets.iter().map(|(group, offset)| (Wrapper::key("t", group), BTreeMap::from([(0, *offset)])));
        Wrapper { offset_table: table.collect(), ..Wrapper::default() }
    }

    fn slave(offsets: &[(&str, i64)]) -> OffsetTable {
        OffsetTable::load(table(offsets), 500, 1000).with_role(Role::slave(1))
    }

    fn follow(slave: &mut OffsetTable, offsets: &[(&str, i64)], teller: Teller, now: Millis) {
        slave.follow(table(offsets), teller, now, &mut Vec::new());
    }

    fn commit(slave: &mut OffsetTable, group: &str, offset: i64, now: Millis) {
        let committed = slave.commit(group, ("t", 0), offset, (Who::Other, None), now, &mut Vec::new());
        assert_eq!(committed, Commit::Stored);
    }

    fn at(slave: &OffsetTable, group: &str) -> Option<i64> {
        slave.committed_offset(group, "t", 0)
    }

    #[test]
    fn a_slave_has_its_masters_offsets_also_when_they_are_reset() {
        let mut slave = slave(&[]);
        follow(&mut slave, &[("g", 5), ("h", 9)], Restarted, NOW);
        assert_eq!((at(&slave, "g"), at(&slave, "h")), (Some(5), Some(9)));
        assert!(slave.take_dirty());
        follow(&mut slave, &[("g", 5), ("h", 9)], Same, NOW);
        assert!(!slave.take_dirty(), "nothing to write");
        follow(&mut slave, &[("g", 2)], Same, NOW);
        assert_eq!((at(&slave, "g"), at(&slave, "h")), (Some(2), None), "a reset, and a deleted group");
    }

    /// Consumers committed at the slave while the master was down, and the master returns with older offsets.
    #[test]
    fn what_groups_committed_here_stays_until_the_master_knows() {
        let mut slave = slave(&[("g", 100)]);
        follow(&mut slave, &[("g", 100)], Restarted, NOW);
        slave.master_is_away(NOW, |_, _| 1_000);
        commit(&mut slave, "g", 200, NOW);
        let hour = NOW.plus(3_600_000);
        assert_eq!(slave.kept(None, 1_000, hour).0.offset_table, table(&[("g", 200)]).offset_table);
        follow(&mut slave, &[("g", 100)], Restarted, hour);
        assert_eq!(at(&slave, "g"), Some(200));
        follow(&mut slave, &[("g", 100)], Same, hour.plus(KEEP_MS - 1));
        assert_eq!(at(&slave, "g"), Some(200));
        follow(&mut slave, &[("g", 210)], Same, hour.plus(KEEP_MS - 1));
        assert_eq!(at(&slave, "g"), Some(210));
        follow(&mut slave, &[("g", 150)], Same, hour.plus(KEEP_MS - 1));
        assert_eq!(at(&slave, "g"), Some(150), "the master had it, and was reset");
    }

    /// The master returned only briefly, and did not fetch the slave's offsets.
    #[test]
    fn what_is_kept_is_kept_over_the_next_absence() {
        let mut slave = slave(&[("g", 100)]);
        follow(&mut slave, &[("g", 100)], Restarted, NOW);
        slave.master_is_away(NOW, |_, _| 1_000);
        commit(&mut slave, "g", 200, NOW);
        follow(&mut slave, &[("g", 100)], Restarted, NOW);
        let soon = NOW.plus(5_000);
        let hour = NOW.plus(3_600_000);
        slave.master_is_away(soon, |_, _| 1_000);
        slave.master_is_away(hour, |_, _| 1_000);
        assert_eq!(slave.kept(None, 1_000, hour).0.offset_table, table(&[("g", 200)]).offset_table);
        follow(&mut slave, &[("g", 100)], Restarted, hour);
        follow(&mut slave, &[("g", 100)], Same, hour.plus(KEEP_MS));
        slave.master_is_away(hour.plus(KEEP_MS), |_, _| 1_000);
        assert_eq!(at(&slave, "g"), Some(100), "but no longer than a master that is there wants it");
        assert!(slave.kept(None, 1_000, hour.plus(KEEP_MS)).0.offset_table.is_empty());
    }

    /// The master returns without its last messages, or another broker becomes master, and new messages reuse their
    /// offsets.
    #[test]
    fn nothing_is_kept_above_the_end_of_the_queue_here() {
        for teller in [Restarted, Unknown] {
            let mut slave = slave(&[]);
            follow(&mut slave, &[("told", 5), ("here", 0)], Restarted, NOW);
            commit(&mut slave, "here", 5, NOW);
            slave.master_is_away(NOW, |_, _| 1);
            follow(&mut slave, &[("told", 1), ("here", 1)], teller, NOW);
            assert_eq!((at(&slave, "told"), at(&slave, "here")), (Some(1), Some(1)));
        }
    }

    #[test]
    fn the_progress_of_transactions_never_goes_back_to_a_master() {
        let progress = [(TRANS_CONSUMER_GROUP, 7)];
        let mut slave = slave(&progress);
        follow(&mut slave, &[], Unknown, NOW);
        assert!(slave.kept(None, 1_000, NOW).0.offset_table.is_empty());
        let mut master = OffsetTable::load(table(&[]), 500, 1000);
        assert_eq!(master.catch_up(&table(&progress), |_, _| 400, &mut Vec::new()), 0);
    }

    #[test]
    fn offsets_of_a_topic_that_was_deleted_meanwhile_are_not_kept() {
        let mut slave = slave(&[("old", 5)]);
        commit(&mut slave, "here", 2, NOW);
        slave.forget_told(|topic| topic == "t", NOW);
        follow(&mut slave, &[], Unknown, NOW);
        assert_eq!(slave.kept(None, 1_000, NOW).0.offset_table, table(&[("here", 2)]).offset_table);
    }

    #[test]
    fn a_lower_offset_counts_in_the_end() {
        let mut slave = slave(&[("g", 100)]);
        follow(&mut slave, &[("g", 90)], Restarted, NOW);
        assert_eq!(at(&slave, "g"), Some(100), "a restarted master has lost its last commits");
        follow(&mut slave, &[("g", 90)], Same, NOW.plus(KEEP_MS));
        assert_eq!(at(&slave, "g"), Some(90), "or somebody wants it so");
    }

    #[test]
    fn a_slave_that_was_away_offers_no_offset_from_before_a_reset() {
        let mut slave = slave(&[("reset", 100), ("lost", 7)]);
        commit(&mut slave, "here", 50, NOW);
        follow(&mut slave, &[("reset", 1), ("here", 40)], Unknown, NOW);
        assert_eq!(slave.kept(None, 1_000, NOW).0.offset_table, table(&[("here", 50)]).offset_table);
        follow(&mut slave, &[("reset", 1), ("here", 40)], Same, NOW);
        assert_eq!((at(&slave, "reset"), at(&slave, "lost")), (Some(1), Some(7)));
    }

    #[test]
    fn a_copied_offset_never_goes_back_to_the_master() {
        let mut slave = slave(&[("lowered", 2), ("forgotten", 5)]);
        for _ in 0..2 {
            follow(&mut slave, &[("lowered", 0)], Restarted, NOW);
            slave.master_is_away(NOW, |_, _| 1_000);
            assert!(slave.kept(None, 1_000, NOW).0.offset_table.is_empty());
        }
        commit(&mut slave, "lowered", 3, NOW);
        assert_eq!(slave.kept(None, 1_000, NOW).0.offset_table, table(&[("lowered", 3)]).offset_table);
    }

    #[test]
    fn a_copied_offset_yields_to_a_rewind_at_the_restarted_master() {
        let groups = ["lowered", "reset", "lost", "here"];
        let mut master = OffsetTable::load(table(&groups.map(|group| (group, 8))), 500, 1000);
        let mut slave = slave(&groups.map(|group| (group, 9)));
        assert_eq!(master.rewinds_after(0), None);
        commit(&mut master, "lowered", 0, NOW);
        commit(&mut master, "here", 0, NOW);
        master.reset("reset", ("t", 0), 1, &mut Vec::new());
        commit(&mut slave, "here", 10, NOW);
        // The group `reset` has completed its reset at the master before the slave learns of it, so the slave sees only
        // a lower offset.
        follow(&mut slave, &[("lowered", 0), ("reset", 1), ("lost", 8), ("here", 0)], Restarted, NOW);
        slave.follow_rewinds(&master.rewinds_after(0).unwrap(), NOW);
        assert_eq!(groups.map(|group| at(&slave, group)), [0, 1, 9, 10].map(Some));
        assert_eq!(master.rewinds_after(master.changes()), None);
    }

    #[test]
    fn a_commit_beside_a_living_master_is_kept_for_a_while() {
        let mut slave = slave(&[("g", 100)]);
        follow(&mut slave, &[("g", 100)], Restarted, NOW);
        commit(&mut slave, "g", 120, NOW);
        follow(&mut slave, &[("g", 110)], Same, NOW.plus(KEEP_MS - 1));
        assert_eq!(at(&slave, "g"), Some(120));
        follow(&mut slave, &[("g", 110)], Same, NOW.plus(KEEP_MS));
        assert_eq!(at(&slave, "g"), Some(110));
    }

    #[test]
    fn a_master_that_comes_back_catches_up_forwards_only() {
        let mut master = OffsetTable::load(table(&[("behind", 100), ("ahead", 300), ("above", 0)]), 500, 1000);
        let kept = table(&[("behind", 200), ("ahead", 250), ("above", 900), ("new", 7)]);
        assert_eq!(master.catch_up(&kept, |_, _| 400, &mut Vec::new()), 3);
        let found = ["behind", "ahead", "above", "new"].map(|group| at(&master, group));
        assert_eq!(found, [Some(200), Some(300), Some(400), Some(7)]);
        assert!(master.take_dirty());
    }

    #[test]
    fn a_new_masters_groups_have_consumed_no_more_than_it_has() {
        let mut slave = slave(&[("g", 103), ("h", 100)]);
        let lowered = slave.lower_to_ends(|_, _| 100);
        assert_eq!(lowered, [Lowered { key: Wrapper::key("t", "g"), queue_id: 0, was: 103, is: 100 }]);
        assert_eq!((at(&slave, "g"), at(&slave, "h"), slave.take_dirty()), (Some(100), Some(100), true));
    }

    #[test]
    fn nothing_is_kept_against_an_elected_master() {
        let mut slave = slave(&[("gone", 5), ("reset", 9), (TRANS_CONSUMER_GROUP, 7)]);
        commit(&mut slave, "here", 50, NOW);
        slave.reset("reset", ("t", 0), 8, &mut Vec::new());
        slave.mirror(&table(&[("here", 40), ("reset", 2)]), NOW, &mut Vec::new());
        let found = ["gone", "here", "reset", TRANS_CONSUMER_GROUP].map(|group| at(&slave, group));
        assert_eq!((found, slave.is_resetting("reset", ("t", 0))), ([None, Some(40), Some(2), Some(7)], false));
    }

    #[test]
    fn an_empty_slave_does_not_say_that_a_group_is_new() {
        let mut slave = slave(&[]);
        assert!(!slave.knows_who_is_new());
        follow(&mut slave, &[], Restarted, NOW);
        assert!(slave.knows_who_is_new());
    }
}
