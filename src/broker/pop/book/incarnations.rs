//! The POP ledgers of lite topics. An *incarnation* is a lite topic from its first message until it ends. It has a
//! ledger while a group consumes it. An idle ledger shrinks to one number, its *compact offset*.

use std::sync::Arc;

use super::Book;
use crate::broker::offsets::Pace;
use crate::broker::pop::ledger::{Moment, Scope};
use crate::broker::pop::{Incarnation, Ledger, Number, Op};
use crate::env::Millis;

/// The most idle lite topics whose next offsets are stored together, as one table in the POP journal.
const COMPACT_TABLE_LEN_MAX: usize = 256;

/// A lite topic in which a message may have become available to a group.
#[derive(Debug)]
pub(crate) struct WokenIncarnation {
    pub group: Arc<str>,
    pub parent: Arc<str>,
    pub name: Arc<str>,
}

impl WokenIncarnation {
    pub(super) fn of(ledger: &Ledger) -> Option<WokenIncarnation> {
        let name = Arc::clone(&ledger.incarnation()?.name);
        Some(WokenIncarnation { group: Arc::clone(&ledger.group), parent: Arc::clone(&ledger.queue.topic), name })
    }
}

impl Book {
    pub(crate) fn of_incarnation(&self, group: &str, incarnation: u64) -> Option<&Ledger> {
        self.numbered(*self.groups.get(group)?.incarnations.get(&incarnation)?)
    }

    /// The first offset of a lite topic that was never delivered to the group; `None` if the group has never read it.
    pub(crate) fn next_in(&self, group: &str, incarnation: u64) -> Option<u64> {
        self.of_incarnation(group, incarnation)
            .map(Ledger::next)
            .or_else(|| Some(self.compact_offset(group, incarnation)?.1))
    }

    /// The first offset of a lite topic that the group has not finished; `None` if the group has never read it.
    pub(crate) fn oldest_in(&self, group: &str, incarnation: u64) -> Option<u64> {
        self.of_incarnation(group, incarnation).map(Ledger::oldest).or_else(|| self.next_in(group, incarnation))
    }

    /// The rate at which the group finishes messages, over all its lite topics.
    pub(crate) fn lite_pace(&self, group: &str) -> Option<Pace> {
        self.groups.get(group)?.lite_pace
    }

    pub(super) fn note_finished_in_incarnation(&mut self, number: Number, now: Millis) {
        let ledger = self.ledgers.get(&number).filter(|ledger| ledger.incarnation().is_some());
        if let Some(group) = ledger.and_then(|ledger| self.groups.get_mut(&ledger.group)) {
            group.lite_pace.get_or_insert(Pace::new(0, now)).note_one_more(now);
        }
    }

    /// Resets the group to offset `next` in a lite topic. Its outstanding receipt handles become stale.
    pub(crate) fn move_in_incarnation(
        &mut self,
        group: &Arc<str>,
        parent: &Arc<str>,
        incarnation: Incarnation,
        next: u64,
    ) {
        if [self.oldest_in(group, incarnation.id), self.next_in(group, incarnation.id)].map(Option::unwrap_or_default)
            == [next; 2]
        {
            return;
        }
        // Drop the old ledger explicitly. The new one may be compacted before its snapshot is stored, and would then
        // never replace the old one in the journal.
        if let Some(old) = self.of_incarnation(group, incarnation.id).map(|ledger| ledger.number) {
            self.drop_ledger(old);
        }
        let number = self.start_incarnation(group, parent, incarnation, next);
        self.wake(number);
    }

    /// Returns the group's ledger for a lite topic, creating it if needed. A new one continues at the group's saved
    /// offset, or at the first message.
    pub(crate) fn open_incarnation(&mut self, group: &Arc<str>, parent: &Arc<str>, incarnation: Incarnation) -> Number {
        if let Some(ledger) = self.of_incarnation(group, incarnation.id) {
            return ledger.number;
        }
        let next = self.next_in(group, incarnation.id).unwrap_or(0);
        self.start_incarnation(group, parent, incarnation, next)
    }

    fn start_incarnation(
        &mut self,
        group: &Arc<str>,
        parent: &Arc<str>,
        incarnation: Incarnation,
        next: u64,
    ) -> Number {
        let number = self.next_number;
        self.insert(Ledger::of_lite(
            number,
            Arc::clone(group),
            Arc::clone(parent),
            Scope::Incarnation(incarnation),
            next,
        ));
        self.checkpoints.unsaved.insert(number);
        number
    }

    /// Reduces each lite topic's ledger without unacknowledged messages to a single offset. Call it every second,
    /// between two writes of the journal.
    ///
    /// A lite topic without a subscriber never gets its messages acknowledged. If the consumer group is at its limit of
    /// unacknowledged messages, and none of that lite topic's messages is leased, they are treated as never delivered,
    /// so that other lite topics can proceed (INV-LITE-5).
    ///
    /// One call journals the offset, and a later call journals the removal of the ledger. So a crash between the two
    /// records leaves the ledger or the offset.
    pub(crate) fn compact_idle(
        &mut self,
        open_max: usize,
        is_subscribed: impl Fn(&Ledger, &Incarnation) -> bool,
        now: Millis,
    ) {
        let is_abandoned = |ledger: &Ledger| {
            self.room(&ledger.group, open_max) == 0
                && !ledger.offer(true, u32::MAX, now).due.is_empty()
                && ledger.incarnation().is_some_and(|incarnation| !is_subscribed(ledger, incarnation))
        };
        let ledgers =
            self.groups.values().flat_map(|group| group.incarnations.values()).filter_map(|it| self.numbered(*it));
        let idle = ledgers.filter(|ledger| ledger.open() == 0 || is_abandoned(ledger));
        let idle = Vec::from_iter(idle.filter_map(|ledger| {
            let incarnation = ledger.incarnation()?.id;
            let is_saved = |(table, next)| next == ledger.oldest() && !self.checkpoints.unsaved.contains(&table);
            Some((ledger.number, incarnation, self.compact_offset(&ledger.group, incarnation).is_some_and(is_saved)))
        }));
        for (number, incarnation, is_compacted) in idle {
            match is_compacted {
                true => self.drop_ledger(number),
                false => self.compact(number, incarnation, now),
            }
        }
    }

    fn compact(&mut self, number: Number, incarnation: u64, now: Millis) {
        let Some(ledger) = self.numbered(number) else { return };
        let next = ledger.oldest();
        let group = Arc::clone(&ledger.group);
        let parent = Arc::clone(&ledger.queue.topic);
        let has_room = |table: &&Ledger| table.queue.topic == parent && table.listed() < COMPACT_TABLE_LEN_MAX;
        let newest =
            self.groups.get(&group).and_then(|group| self.numbered(*group.compact_tables.last()?)).filter(has_room);
        let table =
            match self.compact_offset(&group, incarnation).map(|(table, _)| table).or(newest.map(|table| table.number))
            {
                Some(table) => table,
                None => {
                    let table = self.next_number;
                    self.insert(Ledger::of_lite(table, group, parent, Scope::CompactOffsets(Default::default()), 0));
                    self.checkpoints.unsaved.insert(table);
                    table
                }
            };
        self.note_compacted(table, incarnation);
        self.record(Op::SetCompactOffset { number: table, incarnation, next }, Moment::Live { now, holder: None });
    }

    /// Records which table of offsets holds the next offset of an idle lite topic (one without unacknowledged
    /// messages). Call it with each [`Op::SetCompactOffset`].
    pub(in crate::broker::pop) fn note_compacted(&mut self, table: Number, incarnation: u64) {
        let group = self.ledgers.get(&table).and_then(|table| self.groups.get_mut(&table.group));
        if group.is_some_and(|group| group.compacted.insert(incarnation, table).is_none()) {
            self.compacted += 1;
        }
    }

    /// The saved offset of an idle lite topic, with the number of the table that holds it.
    pub(super) fn compact_offset(&self, group: &str, incarnation: u64) -> Option<(Number, u64)> {
        let table = *self.groups.get(group)?.compacted.get(&incarnation)?;
        Some((table, *self.numbered(table)?.compact_offsets()?.get(&incarnation)?))
    }

    /// Forgets lite topics that have ended. Their removal from the tables of offsets is not journaled, because
    /// [`Book::fit_incarnations`] repeats it after a replay.
    pub(crate) fn end_incarnations(&mut self, incarnations: &[u64]) {
        let mut dropped = Vec::new();
        for group in
            self.groups.values_mut().filter(|group| !group.incarnations.is_empty() || !group.compacted.is_empty())
        {
            for incarnation in incarnations {
                dropped.extend(group.incarnations.get(incarnation));
                let Some(table) = group.compacted.remove(incarnation).and_then(|it| self.ledgers.get_mut(&it)) else {
                    continue;
                };
                if let Scope::CompactOffsets(offsets) = &mut table.scope {
                    self.compacted -= usize::from(offsets.remove(incarnation).is_some());
                    dropped.extend(offsets.is_empty().then_some(table.number));
                }
            }
        }
        dropped.into_iter().for_each(|number| self.drop_ledger(number));
    }

    /// After a replay, drops the state of lite topics that have ended, and lowers offsets beyond a lite topic's end.
    /// `end_of` gives the end offset of one that has not ended.
    pub(crate) fn fit_incarnations(&mut self, end_of: impl Fn(u64) -> Option<u64>, now: Millis) {
        let all = self.groups.iter().flat_map(|(name, group)| {
            group.incarnations.keys().chain(group.compacted.keys()).map(move |incarnation| (name, *incarnation))
        });
        let unfit = all.filter(|(group, incarnation)| self.next_in(group, *incarnation) > end_of(*incarnation));
        let mut ended = Vec::new();
        for (group, incarnation) in Vec::from_iter(unfit.map(|(group, incarnation)| (Arc::clone(group), incarnation))) {
            let Some(end) = end_of(incarnation) else {
                ended.push(incarnation);
                continue;
            };
            // The group's offset is beyond the lite topic's end because its last records were corrupt. New messages
            // will reuse their offsets, so move the group back to the end.
            if let Some((number, _)) = self.compact_offset(&group, incarnation).filter(|(_, next)| *next > end) {
                self.record(
                    Op::SetCompactOffset { number, incarnation, next: end },
                    Moment::Live { now, holder: None },
                );
            }
            if let Some(number) = self.of_incarnation(&group, incarnation).map(|ledger| ledger.number) {
                self.with(number, |ledger| ledger.cut(end));
                self.checkpoints.unsaved.insert(number);
            }
        }
        self.end_incarnations(&ended);
    }

    /// The lite topics in which a message may have become available since the last call.
    pub(crate) fn take_woken_incarnations(&mut self) -> Vec<WokenIncarnation> {
        std::mem::take(&mut self.woken_incarnations)
    }
}
