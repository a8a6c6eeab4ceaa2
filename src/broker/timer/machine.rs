//! The timer's state machine. It reads the records of the timer topic, hands out those that are due, and records
//! deliveries in the timer log. A delivery is a *copy* of the record in its real queue.
//!
//! The timer log's entries are called *units*. INV-TMR-1: at every prefix of the timer log, a record is delivered later
//! if and only if it has neither a unit that is done nor a copy in the commit log at or above `scan_from`. So a crash
//! may leave any prefix.
//!
//! A delivery enters the timer log only once the commit log is fsynced past its copy. So if a power cut loses the copy,
//! the record is still waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::sync::Arc;

use super::accept::DueSecond;
use super::drain::{Drain, Item, ItemState, LOAD_MAX};
use super::trim::Trim;
use super::wheel::Wheel;
use crate::broker::delay::Now;
use crate::env::{Canaries, Canary, Millis, Threshold, debug_invariant};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::{Pending, PendingKind, TimerCheckpoint, Unit, UnitLog, UnitPosition};

/// The most timer log entries in memory, over all seconds.
const LOADED_MAX: usize = 4 * LOAD_MAX;
/// The most distinct due times (whole seconds) whose messages are being delivered at the same time.
const DRAINS_MAX: usize = 4096;
/// The shortest sleep of the timer, used while due messages wait for earlier work.
const BLOCKED_MS: i64 = 10;
/// The longest the timer sleeps: the wall clock may be corrected forwards meanwhile.
const SLEEP_MS_MAX: i64 = 1000;
/// How far the commit log may grow before the timer writes a checkpoint. This bounds how much of the commit log
/// recovery must search for timed messages that were already delivered.
const SCAN_BYTES_MAX: u64 = 64 << 20;

/// A record to deliver or to put into the timer topic again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimerDue {
    /// The position of the record's entry in the timer log.
    pub at: UnitPosition,
    /// The contents of that timer log entry.
    pub pending: Pending,
}

/// Decides when each timed message is delivered, and records that in the timer log `L`.
#[derive(Clone, Debug)]
pub struct Timer<L> {
    pub(super) log: L,
    pub(super) wheel: Wheel,
    /// The number of unfinished entries in each timer log file, by the file's start position.
    live: BTreeMap<u64, u64>,
    pub(super) draining: BTreeMap<i64, Drain>,
    /// The offsets of timer topic records that recovery found delivered in the commit log, but that the timer log does
    /// not record as done.
    pub(super) copied: BTreeSet<u64>,
    /// The commit log range that holds the delivered copies of the records in `copied`.
    pub(super) copied_in: Range<PhysicalOffset>,
    /// The waiting records that are being rewritten so that retention can delete their segment.
    pub(super) trim: Option<Trim>,
    /// The earliest time at which a failed delivery is retried.
    pub(super) retry_at: Option<Millis>,
    pending: u64,
    canaries: Canaries,
}

impl<L: UnitLog> Timer<L> {
    /// Rebuilds the state by replaying the timer log. Call [`Timer::adopt_copies`] next.
    ///
    /// # Errors
    /// If the timer log cannot be read.
    pub fn open(mut log: L, canaries: Canaries) -> io::Result<Timer<L>> {
        let mut wheel = Wheel { floor: log.begin(), ..Wheel::default() };
        log.walk(&mut |at, unit| {
            wheel.apply(at, unit);
            Ok(true)
        })?;
        wheel.floor = wheel.floor.max(log.begin());
        Ok(Timer {
            log,
            wheel,
            live: BTreeMap::new(),
            draining: BTreeMap::new(),
            copied: BTreeSet::new(),
            copied_in: PhysicalOffset(0)..PhysicalOffset(0),
            trim: None,
            retry_at: None,
            pending: 0,
            canaries,
        })
    }

    /// The commit log position from which recovery must search for delivered copies of timed messages.
    pub fn scan_from(&self) -> PhysicalOffset {
        self.wheel.mark.scan_from
    }

    /// Completes recovery. `found` holds the offsets of the timer topic's records that have a copy in the commit log
    /// between [`Timer::scan_from`] and `end`.
    ///
    /// # Errors
    /// If the timer log cannot be read.
    pub fn adopt_copies(&mut self, found: &BTreeSet<u64>, end: PhysicalOffset) -> io::Result<()> {
        let wheel = &self.wheel;
        let mut pending_count = 0;
        let mut copied = BTreeSet::new();
        let mut live: BTreeMap<u64, u64> = BTreeMap::new();
        let file_size = self.log.file_size();
        self.log.walk(&mut |at, unit| {
            if let Unit::Pending(pending) = unit
                && wheel.is_live(at, pending)
            {
                *live.entry(at.0 - at.0 % file_size).or_default() += 1;
                pending_count += u64::from(pending.kind != PendingKind::Recall);
                if found.contains(&pending.number.0) {
                    copied.insert(pending.number.0);
                }
            }
            Ok(true)
        })?;
        copied.extend(found.range(self.wheel.mark.next.0..));
        self.live = live;
        self.pending = pending_count;
        self.copied = copied;
        self.copied_in = self.wheel.mark.scan_from..end;
        Ok(())
    }

    /// The offset of the first record of the timer topic that is not in the timer log yet.
    pub fn next(&self) -> QueueOffset {
        self.wheel.mark.next
    }

    /// Adds a record of the timer topic to the timer log, filling in `previous`. It takes effect at once, and is
    /// persisted by the next successful [`Timer::write`].
    pub fn take_in(&mut self, pending: Pending) {
        let end = self.log.end();
        if self.file_of(end) == end.0 {
            // Start each file with a checkpoint, because it becomes the log's first file once the earlier ones are
            // deleted.
            let mark = Unit::Mark(self.wheel.mark);
            self.add(&mark);
        }
        let previous = self.wheel.previous(pending.second);
        let at = self.add(&Unit::Pending(Pending { previous, ..pending }));
        let file = self.file_of(at);
        *self.live.entry(file).or_default() += 1;
        self.pending += u64::from(pending.kind != PendingKind::Recall);
    }

    /// Skips the timer topic's records up to offset `to`, because they are deleted or undeliverable.
    pub fn leave_out(&mut self, to: QueueOffset) {
        self.wheel.mark.next = self.wheel.mark.next.max(to);
    }

    /// Writes the buffered entries of the timer log.
    ///
    /// # Errors
    /// If the write fails; the next call tries again.
    pub fn write(&mut self) -> io::Result<()> {
        self.log.write()
    }

    /// The timer log, so that the caller can fsync it.
    pub fn log(&mut self) -> &mut L {
        &mut self.log
    }

    /// The number of timed messages that wait to be delivered.
    pub fn pending(&self) -> u64 {
        self.pending
    }

    /// The earliest second in which a waiting message is due.
    pub fn first(&self) -> Option<i64> {
        self.wheel.slots.keys().next().copied()
    }

    /// The latest second in which a waiting message is due.
    pub(crate) fn last(&self) -> Option<i64> {
        self.wheel.slots.keys().next_back().copied()
    }

    /// The number of messages that are being delivered.
    pub fn under_way(&self) -> u64 {
        self.draining.values().map(Drain::under_way).sum()
    }

    /// Each second in which recalls (cancellations of timed messages) are due, with their number.
    pub fn recalls(&self) -> impl Iterator<Item = (i64, u32)> + '_ {
        self.wheel.slots.iter().filter(|(_, slot)| slot.recalls > 0).map(|(second, slot)| (*second, slot.recalls))
    }

    /// Appends up to `max` due records to `out`. Each needs exactly one result: [`Timer::on_done`] or
    /// [`Timer::on_failed`]. Everything that the timer topic held at `now` must have gone through [`Timer::take_in`]
    /// first, or a recalled message could be delivered.
    ///
    /// # Errors
    /// If the timer log cannot be read.
    pub fn due(&mut self, now: Now, log_end: PhysicalOffset, max: usize, out: &mut Vec<TimerDue>) -> io::Result<()> {
        let early = i64::from(self.canaries.has(Canary::TimerTooEarly));
        let last = DueSecond::last_begun(now.wall).0 + early;
        self.retry_at = None;
        let mut loaded: usize = self.draining.values().map(|drain| drain.units.len()).sum();
        for (second, slot) in self.wheel.slots.range(..=last) {
            if out.len() >= max {
                break;
            }
            if !self.draining.contains_key(second) {
                if self.draining.len() >= DRAINS_MAX || loaded + LOAD_MAX > LOADED_MAX || self.trim.is_some() {
                    break;
                }
                self.draining.insert(*second, Drain::new(slot, log_end));
            }
            let Some(drain) = self.draining.get_mut(second) else { continue };
            if drain.wants_load(slot) && loaded + LOAD_MAX <= LOADED_MAX {
                let before = drain.units.len();
                let load_max = self.canaries.threshold(Threshold::TimerLoad, LOAD_MAX);
                drain.load(&mut self.log, slot, self.wheel.floor, load_max)?;
                loaded += drain.units.len() - before;
            }
            if !drain.unread_recalls().is_empty() {
                break;
            }
            let mut done = Vec::new();
            let mut found = false;
            for item in drain.undone() {
                let ItemState::Waiting { not_before, failures } = item.state else { continue };
                let is_copied = self.copied.remove(&item.pending.number.0);
                found |= is_copied;
                if is_copied || item.pending.kind == PendingKind::Recall {
                    done.push(item.at);
                } else if not_before <= now.monotonic {
                    debug_invariant!(
                        slot.done < Some(item.at),
                        "INV-TMR-1: a record with a done unit is delivered again"
                    );
                    debug_invariant!(DueSecond(*second).begins() <= now.wall, "INV-DLY-1: a timed message is early");
                    item.state = ItemState::InFlight { failures };
                    out.push(TimerDue { at: item.at, pending: item.pending });
                    if out.len() >= max {
                        crate::sometimes!("a round of the timer was full");
                        break;
                    }
                } else {
                    self.retry_at = Some(self.retry_at.map_or(not_before, |at| at.min(not_before)));
                }
            }
            if found {
                crate::sometimes!("the timer found a copy that it had delivered before a crash");
                // Recovery found that these messages were delivered before a crash. Until the timer log records them as
                // done, the next recovery must search that part of the commit log again.
                drain.scan_from = drain.scan_from.min(self.copied_in.start);
            }
            let copies_end = found.then_some(self.copied_in.end);
            done.into_iter().for_each(|at| drain.on_done(at, copies_end));
            if slot.rolls > 0 && drain.has_rolls(slot) {
                // This second still has records that are rewritten to the timer topic instead of delivered. Do not go
                // on to later seconds, because such a rewritten message or recall may be due in the next one.
                break;
            }
        }
        Ok(())
    }

    /// A due second whose messages cannot be delivered until it is known which of them are recalled (cancelled), with
    /// the timer log entries of its recalls. Read their records, and pass the names of the recalled messages to
    /// [`Timer::on_recalls`].
    pub fn unread_recalls(&self) -> Option<(i64, Vec<Pending>)> {
        let (second, drain) = self.draining.iter().find(|(_, drain)| !drain.unread_recalls().is_empty())?;
        Some((*second, drain.unread_recalls().iter().map(|(_, pending)| *pending).collect()))
    }

    /// Records the messages that are recalled in a second, as `TIMER_DEL_UNIQKEY` names them, each with the offset at
    /// which its recall was first stored.
    pub fn on_recalls(&mut self, second: i64, names: Vec<(String, QueueOffset)>) {
        if let Some(drain) = self.draining.get_mut(&second) {
            drain.on_recalls(names);
        }
    }

    /// The names of the messages that are recalled in a second; `None` if there are none.
    pub fn recalled(&self, second: i64) -> Option<Arc<BTreeMap<String, QueueOffset>>> {
        self.draining.get(&second)?.recalled().cloned()
    }

    /// Marks a due record as finished. `copy_end` is where its copy ends in the commit log, if it needed one.
    pub fn on_done(&mut self, due: &TimerDue, copy_end: Option<PhysicalOffset>) {
        let of_trim = self.trim.as_mut().is_some_and(|trim| trim.on_done(due.at, copy_end));
        if let Some(drain) = self.draining.get_mut(&due.pending.second).filter(|_| !of_trim) {
            drain.on_done(due.at, copy_end);
        }
    }

    /// Schedules a retry for a due record whose copy could not be stored.
    pub fn on_failed(&mut self, due: &TimerDue, now: Now) {
        let of_trim = self.trim.as_mut().and_then(|trim| trim.on_failed(due.at, now.monotonic));
        let drain = self.draining.get_mut(&due.pending.second).filter(|_| of_trim.is_none());
        let retry_at = of_trim.or_else(|| drain?.on_failed(due.at, now.monotonic));
        self.retry_at = self.retry_at.into_iter().chain(retry_at).min();
    }

    /// Records in the timer log the deliveries that a power cut cannot undo, with the commit log fsynced up to
    /// `flushed`. Returns whether more are waiting for a further fsync.
    ///
    /// # Errors
    /// If the timer log cannot be written; the next call tries again.
    pub fn settle(&mut self, flushed: PhysicalOffset, log_end: PhysicalOffset) -> io::Result<bool> {
        let mut done = Vec::new();
        for (second, drain) in &mut self.draining {
            if let Some(through) = drain.settled(flushed, log_end) {
                done.push((*second, through));
            }
        }
        let mut something_done = !done.is_empty();
        for (second, through) in done {
            let mark = self.wheel.mark;
            self.add(&Unit::Done { second, through, mark });
            self.forget(second, through);
        }
        if let Some(below) = self.trim.as_mut().and_then(|trim| trim.settled(flushed)) {
            self.finish_trim(below);
            something_done = true;
        }
        self.mark(log_end, something_done);
        self.log.write()?;
        Ok(self.trim.is_some() || self.draining.values().any(Drain::is_unsettled))
    }

    /// Deletes the timer log's first files while they hold no unfinished entry. Fsync the log first, or a crash could
    /// bring finished entries back.
    ///
    /// # Errors
    /// If a file cannot be deleted.
    pub fn delete_files(&mut self) -> io::Result<()> {
        while self.first_file_is_dead() {
            let before = self.log.begin();
            self.log.delete_first_file()?;
            if self.log.begin() == before {
                break;
            }
            self.live.remove(&before.0);
            self.wheel.floor = self.wheel.floor.max(self.log.begin());
        }
        Ok(())
    }

    /// Whether [`Timer::delete_files`] has something to do.
    pub fn first_file_is_dead(&self) -> bool {
        let begin = self.log.begin();
        let live = self.live.get(&begin.0).is_some_and(|live| *live > 0);
        !live && self.file_of(self.log.end()) > begin.0
    }

    /// The monotonic time at which to call [`Timer::due`] again; `None` while nothing waits.
    pub fn wake_at(&self, now: Now) -> Option<Millis> {
        // Sleep at least `BLOCKED_MS` to avoid a busy loop: messages may be due already, but wait for those of earlier
        // seconds.
        let sleep = |wait: i64| now.monotonic.plus(wait.clamp(BLOCKED_MS, SLEEP_MS_MAX));
        let next = self.wheel.slots.keys().find(|second| !self.draining.contains_key(second));
        let next = next.map(|second| sleep(DueSecond(*second).begins().0.saturating_sub(now.wall.0)));
        let slots = self.draining.iter().filter_map(|(second, drain)| Some((drain, self.wheel.slots.get(second)?)));
        let more = slots.into_iter().any(|(drain, slot)| drain.wants_load(slot) || !drain.unread_recalls().is_empty());
        let more = more.then(|| sleep(0));
        self.retry_at.into_iter().chain(next).chain(more).min()
    }

    /// Whether the timer log has ever had an entry.
    pub fn is_used(&self) -> bool {
        self.log.end() > UnitPosition(0)
    }

    /// Whether any message is being delivered, or rewritten for retention.
    #[cfg(test)]
    pub fn is_busy(&self) -> bool {
        !self.draining.is_empty() || self.trim.is_some()
    }

    /// Whether the messages of `second` are being delivered.
    pub(super) fn is_draining(&self, second: i64) -> bool {
        self.draining.contains_key(&second)
    }

    /// The start of the first timer log file that holds an unfinished entry.
    pub(super) fn first_live_file(&self) -> Option<UnitPosition> {
        self.live.iter().find(|(_, live)| **live > 0).map(|(base, _)| UnitPosition(*base))
    }

    pub(super) fn add(&mut self, unit: &Unit) -> UnitPosition {
        let at = self.log.append(unit);
        self.wheel.apply(at, unit);
        at
    }

    pub(super) fn unit_is_gone(&mut self, at: UnitPosition, pending: &Pending) {
        let file = self.file_of(at);
        if let Some(live) = self.live.get_mut(&file) {
            *live = live.saturating_sub(1);
        }
        self.pending = self.pending.saturating_sub(u64::from(pending.kind != PendingKind::Recall));
    }

    fn file_of(&self, at: UnitPosition) -> u64 {
        at.0 - at.0 % self.log.file_size()
    }

    /// Drops a second's entries up to `through` from memory, after the timer log has recorded them as done.
    fn forget(&mut self, second: i64, through: UnitPosition) {
        let Some(mut drain) = self.draining.remove(&second) else { return };
        let mut gone: Vec<(UnitPosition, Pending)> = Vec::new();
        drain.forget(through, |Item { at, pending, .. }| {
            if pending.kind != PendingKind::Recall {
                gone.push((*at, *pending));
            }
        });
        if self.wheel.slots.contains_key(&second) {
            crate::sometimes!("a second of the timer was settled in part");
            self.draining.insert(second, drain);
        } else {
            gone.append(&mut drain.recalls);
        }
        gone.iter().for_each(|(at, pending)| self.unit_is_gone(*at, pending));
    }

    /// Writes a checkpoint to the timer log, so that recovery's search for already delivered messages can start later
    /// in the commit log. Does nothing if that would save too little.
    fn mark(&mut self, log_end: PhysicalOffset, something_done: bool) {
        let drains = self.draining.values().map(|drain| drain.scan_from);
        let trim = self.trim.as_ref().map(|trim| trim.scan_from);
        let found = (!self.copied.is_empty()).then_some(self.copied_in.start);
        let scan_from = drains.chain(trim).chain(found).fold(log_end, PhysicalOffset::min);
        crate::sometimes!(
            something_done && scan_from < log_end,
            "the timer's checkpoint stayed behind for unfinished deliveries"
        );
        let grown = scan_from.0.saturating_sub(self.wheel.mark.scan_from.0);
        if grown > 0 && something_done || self.is_used() && grown > SCAN_BYTES_MAX {
            self.add(&Unit::Mark(TimerCheckpoint { scan_from, next: self.wheel.mark.next }));
        }
    }
}
