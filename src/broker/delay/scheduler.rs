//! Decides which delayed messages are due, and tracks their delivery.
//!
//! Each delay level is a queue whose entries hold their due times. For each level, the scheduler hands out the due
//! entries and collects the results. Its offset passes an entry only once that is delivered or undeliverable. A failed
//! entry is retried, and later deliveries are remembered meanwhile. So nothing is skipped. After a crash or an
//! election, the deliveries that the saved progress lacks are [found in the log](super::copies).
//!
//! RocketMQ delivers at once when an entry's time is further away than its level's delay (the clock was set back). That
//! is early by up to the whole delay. Here such an entry waits for its level's full delay, measured by the monotonic
//! clock from the moment it was first seen: never early, late by less than twice the delay.

use std::collections::{BTreeMap, BTreeSet};

use crate::broker::{Effect, Report};
use crate::env::{Millis, invariant};
use crate::maps::CollectMap;
use crate::proto::body::DataVersion;
use crate::proto::message::DelayLevels;
use crate::proto::message::delay_levels::LEVELS_MAX;
use crate::proto::{PhysicalOffset, QueueOffset};

/// The most entries of one level handed out at a time.
pub const BATCH_MAX: usize = 256;

/// How often a delay level's queue is polled for new entries.
const POLL_MS: i64 = 100;
/// The longest a level sleeps: the wall clock may be corrected forwards meanwhile.
const SLEEP_MS_MAX: i64 = 1000;
/// The backoff after failed deliveries doubles from this value up to `PAUSE_MS_MAX`.
const PAUSE_MS_MIN: i64 = 100;
const PAUSE_MS_MAX: i64 = 10_000;

/// A delayed message is moved to the timer topic if retention needs to delete its segment, and the timer delivers in
/// whole seconds. Later messages of that delay level wait up to this much longer, so as not to overtake it.
const BEHIND_TIMER_MS: i64 = 2000;

/// Both clocks at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    /// Wall-clock time, which is compared with the entries' due times.
    pub wall: Millis,
    /// Monotonic time, for backoff and polling.
    pub monotonic: Millis,
}

/// One entry of a level's queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DelayEntry {
    /// The entry's offset in the queue.
    pub offset: QueueOffset,
    /// When the message is due.
    pub deliver_at: Millis,
    /// The record's position in the commit log.
    pub position: PhysicalOffset,
    /// The record's size in bytes.
    pub size: u32,
}

/// The range of offsets in a delay level's queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueRange {
    /// The first offset that has not been deleted.
    pub min: QueueOffset,
    /// The end offset (exclusive).
    pub max: QueueOffset,
}

/// An entry to deliver now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Due {
    pub level: i32,
    pub entry: DelayEntry,
}

/// The progress of all levels.
#[derive(Debug)]
pub struct DelayScheduler {
    pub(super) levels: Vec<Level>,
    /// The saved offsets of levels that are not configured at present, kept in case they are configured again.
    pub(super) unknown: BTreeMap<i32, QueueOffset>,
    pub(super) version: DataVersion,
    pub(super) version_step: u64,
    pub(super) updates: u64,
    /// The total number of progress updates. `updates` counts only those since the data version last advanced.
    pub(super) moves: u64,
    pub(super) dirty: bool,
    /// The progress counts the deliveries below this position of the log, and no others. `None` if that is not known,
    /// as for progress that RocketMQ has saved.
    pub(super) counted_to: Option<PhysicalOffset>,
}

#[derive(Debug, Default)]
pub(super) struct Level {
    delay_ms: i64,
    /// All entries below this offset are delivered or undeliverable.
    pub(super) progress: QueueOffset,
    /// The finished entries at or above `progress`.
    done: BTreeSet<QueueOffset>,
    in_flight: BTreeSet<QueueOffset>,
    failures: u32,
    /// Whether a delivery of the current batch has already failed.
    failed: bool,
    not_before: Millis,
    guard: Option<Guard>,
    /// The due time of the last message that was moved from this level to the timer topic, so that retention could
    /// delete its segment.
    moved_until: Option<Millis>,
    pub(super) ever_used: bool,
}

/// A monotonic deadline for use after the wall clock was set back. The entries below offset `up_to` were already stored
/// when this deadline was computed, so their delay is over at `due` at the latest.
#[derive(Clone, Copy, Debug)]
struct Guard {
    up_to: QueueOffset,
    due: Millis,
}

impl DelayScheduler {
    /// Starts at `saved`, the per-level offsets from the file, clamped to each queue's range. `ranges` returns
    /// the range of a level's queue.
    pub fn new(
        table: &DelayLevels,
        version_step: u64,
        (version, saved): (DataVersion, BTreeMap<i32, QueueOffset>),
        ranges: impl Fn(i32) -> Option<QueueRange>,
        out: &mut Vec<Effect>,
    ) -> DelayScheduler {
        // If `messageDelayLevel` was shortened, the queues of the removed levels may still hold messages. They keep
        // their due times.
        let mut beyond = (table.max() + 1..=LEVELS_MAX as i32).rev();
        let level_max =
            beyond.find(|level| ranges(*level).is_some_and(|range| range.min < range.max)).unwrap_or(table.max());
        crate::sometimes!(level_max > table.max(), "messages waited in a delay level that was removed");
        let mut scheduler = DelayScheduler {
            levels: Vec::new(),
            unknown: saved
                .iter()
                .filter(|(level, _)| !(1..=level_max).contains(*level))
                .map(|(l, o)| (*l, *o))
                .collect_map(),
            version,
            version_step: version_step.max(1),
            updates: 0,
            moves: 0,
            dirty: false,
            counted_to: None,
        };
        for level in 1..=level_max {
            let saved_progress = saved.get(&level).copied().unwrap_or_default();
            let range = ranges(level);
            let bounds = range.unwrap_or(QueueRange { min: QueueOffset(0), max: QueueOffset(0) });
            let progress = saved_progress.clamp(bounds.min, bounds.max.max(bounds.min));
            if progress != saved_progress && saved.contains_key(&level) {
                out.push(Effect::Report(Report::DelayProgressCorrected {
                    level,
                    saved: saved_progress,
                    corrected: progress,
                }));
                scheduler.dirty = true;
            }
            let delay_ms = table.delay_ms(level).filter(|_| level <= table.max()).unwrap_or(i64::MAX);
            let ever_used = saved.contains_key(&level) || range.is_some();
            scheduler.levels.push(Level { delay_ms, progress, ever_used, ..Level::default() });
        }
        scheduler
    }

    /// The highest level.
    pub fn level_max(&self) -> i32 {
        self.levels.len() as i32
    }

    /// Returns the offset from which a level's queue should be read now, if it should. Pass up to [`BATCH_MAX`] entries
    /// to [`DelayScheduler::on_entries`].
    pub fn wants(&self, level: i32, now: Now) -> Option<QueueOffset> {
        let level = self.level(level)?;
        let ready = level.in_flight.is_empty() && now.monotonic >= level.not_before;
        ready.then_some(level.progress)
    }

    /// The monotonic time at which a level should be polled next; `None` while its deliveries are in flight. The caller
    /// may skip the poll if it knows that the queue has no new entries.
    pub fn wake_of(&self, level: i32) -> Option<Millis> {
        self.level(level).filter(|level| level.in_flight.is_empty()).map(|level| level.not_before)
    }

    /// Takes the entries read from a level's queue, in order, from the offset that [`DelayScheduler::wants`] returned.
    /// Appends the due ones to `due`. Each needs exactly one result: [`DelayScheduler::on_delivered`],
    /// [`DelayScheduler::on_failed`] or [`DelayScheduler::on_undeliverable`].
    pub fn on_entries(
        &mut self,
        number: i32,
        now: Now,
        range: QueueRange,
        entries: &[DelayEntry],
        due: &mut Vec<Due>,
        out: &mut Vec<Effect>,
    ) {
        let Some(level) = index(number).and_then(|index| self.levels.get_mut(index)) else { return };
        level.ever_used |= range.max.0 > 0;
        level.failed = false;
        let before = level.progress;
        level.correct(number, range, out);
        level.skip_hole(number, entries, out);
        if level.progress != before {
            self.updates += 1;
            self.moves += 1;
            self.dirty = true;
        }
        // After a full batch, more entries are probably waiting, so poll again at once.
        let pause_ms = if entries.len() < BATCH_MAX { POLL_MS } else { 0 };
        level.not_before = now.monotonic.plus(pause_ms);
        for entry in entries.iter().take(BATCH_MAX) {
            if entry.offset < level.progress || level.done.contains(&entry.offset) {
                continue;
            }
            let wait_ms = level.wait_ms(entry, now, range.max);
            if wait_ms > 0 {
                level.not_before = now.monotonic.plus(wait_ms.min(SLEEP_MS_MAX));
                break;
            }
            invariant!(
                entry.deliver_at <= now.wall || level.guard.is_some_and(|guard| guard.due <= now.monotonic),
                "INV-DLY-1: a delayed message is early by both clocks"
            );
            level.in_flight.insert(entry.offset);
            due.push(Due { level: number, entry: *entry });
        }
    }

    /// Call it after [`DelayScheduler::on_entries`] with the same entries. If none of them was due, appends to `moving`
    /// those whose records are below the log position `wanted`: they move to the timer so that retention can delete
    /// their segment. Each needs a result, like a due entry.
    pub(crate) fn take_for_retention(
        &mut self,
        number: i32,
        now: Now,
        entries: &[DelayEntry],
        wanted: PhysicalOffset,
        moving: &mut Vec<Due>,
    ) {
        let level = index(number).and_then(|index| self.levels.get_mut(index));
        let Some(level) = level.filter(|level| level.in_flight.is_empty()) else { return };
        for entry in entries.iter().take(BATCH_MAX).take_while(|entry| entry.position < wanted) {
            if entry.offset >= level.progress && !level.done.contains(&entry.offset) {
                crate::sometimes!("a message of a delay level was moved ahead of retention");
                level.in_flight.insert(entry.offset);
                level.moved_until = Some(entry.deliver_at);
                level.not_before = now.monotonic;
                moving.push(Due { level: number, entry: *entry });
            }
        }
    }

    /// Each level with the offset below which all its entries are finished.
    pub(crate) fn progress(&self) -> impl Iterator<Item = (i32, QueueOffset)> + use<'_> {
        (1..).zip(self.levels.iter().map(|level| level.progress))
    }

    /// Records that an entry's message is stored in its real topic. It must not be stored again, even if it is not yet
    /// fsynced or replicated.
    pub fn on_delivered(&mut self, number: i32, offset: QueueOffset) {
        let Some(level) = index(number).and_then(|index| self.levels.get_mut(index)) else { return };
        if !level.in_flight.remove(&offset) {
            return;
        }
        level.failures = 0;
        level.done.insert(offset);
        level.advance();
        self.updates += 1;
        self.moves += 1;
        self.dirty = true;
    }

    /// Records that the log has a delivered copy of an entry's message, which an earlier master or process has written.
    pub(crate) fn on_found(&mut self, number: i32, offset: QueueOffset) {
        if let Some(level) = index(number).and_then(|index| self.levels.get_mut(index)) {
            level.in_flight.insert(offset);
            self.on_delivered(number, offset);
        }
    }

    /// The message of an entry could not be stored now. It is tried again after a pause that doubles up to 10 s.
    pub fn on_failed(&mut self, number: i32, offset: QueueOffset, now: Now) {
        let Some(level) = index(number).and_then(|index| self.levels.get_mut(index)) else { return };
        if !level.in_flight.remove(&offset) {
            return;
        }
        // All failures of one batch share one backoff.
        if !std::mem::replace(&mut level.failed, true) {
            level.pause(now);
        }
    }

    /// Records that a level's queue could not be read. The read is retried with the same backoff as a failed delivery.
    pub fn on_unreadable(&mut self, number: i32, now: Now) {
        if let Some(level) = index(number).and_then(|index| self.levels.get_mut(index)) {
            level.pause(now);
        }
    }

    /// Skips and reports an entry that can never be delivered, for example because its record is gone or is not a
    /// delayed message.
    pub fn on_undeliverable(&mut self, number: i32, offset: QueueOffset, why: &'static str, out: &mut Vec<Effect>) {
        let to = QueueOffset(offset.0 + 1);
        out.push(Effect::Report(Report::DelayedLost { level: number, from: offset, to, why }));
        self.on_delivered(number, offset);
    }

    /// The number of messages waiting in a level whose queue has this `range`.
    #[cfg(test)]
    pub fn waiting(&self, number: i32, range: QueueRange) -> u64 {
        self.level(number).map_or(0, |level| range.max.0.saturating_sub(level.progress.0))
    }

    fn level(&self, number: i32) -> Option<&Level> {
        self.levels.get(index(number)?)
    }
}

impl Level {
    /// Clamps the progress to the queue's range. At run time, retention can delete the queue's head, and a role change
    /// can truncate its tail.
    fn correct(&mut self, number: i32, range: QueueRange, out: &mut Vec<Effect>) {
        let QueueRange { min, max } = range;
        if self.progress < min {
            let why = "their queue entries were deleted before they were due";
            out.push(Effect::Report(Report::DelayedLost { level: number, from: self.progress, to: min, why }));
            self.progress = min;
        } else if self.progress > max {
            let report = Report::DelayProgressCorrected { level: number, saved: self.progress, corrected: max };
            out.push(Effect::Report(report));
            self.progress = max;
            self.guard = None;
        }
        self.done.retain(|offset| (self.progress..max).contains(offset));
        self.advance();
    }

    /// Starts a backoff, twice as long as the last one if nothing was delivered since.
    fn pause(&mut self, now: Now) {
        let pause_ms = (PAUSE_MS_MIN << self.failures.min(16)).min(PAUSE_MS_MAX);
        self.failures = self.failures.saturating_add(1);
        self.not_before = self.not_before.max(now.monotonic.plus(pause_ms));
    }

    /// Advances `progress` past the finished entries.
    fn advance(&mut self) {
        while self.done.remove(&self.progress) {
            self.progress = QueueOffset(self.progress.0 + 1);
        }
    }

    /// Skips and reports the gap that a missing consume queue file leaves before the first of `entries`.
    fn skip_hole(&mut self, number: i32, entries: &[DelayEntry], out: &mut Vec<Effect>) {
        let Some(first) = entries.first().filter(|first| first.offset > self.progress) else { return };
        let why = "a consume queue file is missing";
        out.push(Effect::Report(Report::DelayedLost { level: number, from: self.progress, to: first.offset, why }));
        self.progress = first.offset;
        self.done = self.done.split_off(&first.offset);
        self.advance();
    }

    /// Milliseconds until an entry is due; 0 or less if it is.
    fn wait_ms(&mut self, entry: &DelayEntry, now: Now, end: QueueOffset) -> i64 {
        let wait_ms = entry.deliver_at.0.saturating_sub(now.wall.0);
        if wait_ms <= self.delay_ms {
            let behind_ms = |moved: Millis| moved.plus(BEHIND_TIMER_MS).0.saturating_sub(entry.deliver_at.0);
            return wait_ms.saturating_add(self.moved_until.map_or(0, behind_ms).clamp(0, BEHIND_TIMER_MS));
        }
        crate::sometimes!(self.guard.is_none(), "a delayed message met a clock that was set back");
        crate::sometimes!(
            self.guard.is_some_and(|guard| entry.offset >= guard.up_to),
            "a delayed message met a clock that was set back again"
        );
        let guard = match self.guard {
            Some(guard) if entry.offset < guard.up_to => guard,
            _ => *self.guard.insert(Guard { up_to: end, due: now.monotonic.plus(self.delay_ms) }),
        };
        guard.due.0.saturating_sub(now.monotonic.0)
    }
}

fn index(level: i32) -> Option<usize> {
    usize::try_from(level.checked_sub(1)?).ok()
}
