//! Rewrites waiting timed messages at the end of the commit log, so that retention can delete its oldest segments.
//!
//! Messages with a distant delivery time are rewritten every day or two anyway. If retention is shorter, or the disk
//! fills up, the oldest are rewritten before their segment is deleted. They are the first entries of the timer log,
//! which is in commit log order.

use std::io;

use super::drain::{Item, ItemState};
use super::machine::{Timer, TimerDue};
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::store::timer::{Pending, UNIT_SIZE, Unit, UnitLog, UnitPosition};

/// The most timer log entries that one batch of rewrites examines.
const TRIM_UNITS_MAX: usize = 4096;

/// One batch of waiting timed messages that are rewritten so that retention can delete their segment.
#[derive(Clone, Debug)]
pub(super) struct Trim {
    units: Vec<Item>,
    /// Once the batch is finished, so are all timer log entries below this position.
    below: UnitPosition,
    /// The commit log position from which recovery must search for the records that this batch has already rewritten.
    pub scan_from: PhysicalOffset,
    copies_end: PhysicalOffset,
}

impl Trim {
    fn item(&mut self, at: UnitPosition) -> Option<&mut Item> {
        let index = self.units.binary_search_by_key(&at, |item| item.at).ok()?;
        self.units.get_mut(index)
    }

    /// Marks the entry at `at` as rewritten. Returns `false` if it is not in this batch.
    pub fn on_done(&mut self, at: UnitPosition, copy_end: Option<PhysicalOffset>) -> bool {
        let Some(item) = self.item(at) else { return false };
        item.state = ItemState::Done;
        self.copies_end = self.copies_end.max(copy_end.unwrap_or_default());
        true
    }

    /// Schedules a retry of the entry at `at` and returns its time; `None` if it is not in this batch.
    pub fn on_failed(&mut self, at: UnitPosition, now: Millis) -> Option<Millis> {
        self.item(at)?.on_failed(now)
    }

    /// The timer log position below which all entries are finished, once the whole batch is rewritten and fsynced
    /// (`flushed`).
    pub fn settled(&self, flushed: PhysicalOffset) -> Option<UnitPosition> {
        let done = self.units.iter().all(|item| item.state == ItemState::Done) && self.copies_end <= flushed;
        done.then_some(self.below)
    }
}

impl<L: UnitLog> Timer<L> {
    /// The commit log position of the oldest record that the timer may still need; `None` if no message waits.
    ///
    /// # Errors
    /// If the timer log cannot be read.
    pub fn oldest_record(&mut self) -> io::Result<Option<PhysicalOffset>> {
        let Some(mut at) = self.first_live_file().map(|base| base.max(self.wheel.floor)) else { return Ok(None) };
        while let Some(unit) = self.log.read(at)? {
            if let Unit::Pending(pending) = unit {
                return Ok(Some(pending.record));
            }
            at.0 += UNIT_SIZE as u64;
        }
        Ok(None)
    }

    /// Begins to rewrite up to a few thousand waiting records below the commit log position `below`, unless that is
    /// already in progress. [`Timer::due_for_trim`] hands them out, and no further second's delivery starts until they
    /// are done.
    ///
    /// Records that are already finished need no rewrite. The batch passes over those up to the position `unwanted`,
    /// which is at least `below`, so that retention can delete them too.
    ///
    /// # Errors
    /// If the timer log cannot be read.
    pub fn start_trim(
        &mut self,
        below: PhysicalOffset,
        unwanted: PhysicalOffset,
        log_end: PhysicalOffset,
    ) -> io::Result<()> {
        if self.trim.is_some() {
            return Ok(());
        }
        let Some(start) = self.first_live_file().map(|base| base.max(self.wheel.floor)) else { return Ok(()) };
        let mut at = start;
        let mut units = Vec::new();
        let mut scan_from = log_end;
        let mut copies_end = PhysicalOffset(0);
        for _ in 0..TRIM_UNITS_MAX {
            match self.log.read(at)? {
                Some(Unit::Pending(pending)) if pending.record >= unwanted || self.stops_trim(at, &pending, below) => {
                    break;
                }
                Some(Unit::Pending(pending)) if self.wheel.is_live(at, &pending) => {
                    let mut item = Item::new(at, pending);
                    if self.copied.remove(&pending.number.0) {
                        // The record was already copied, but a crash came before the timer log recorded that.
                        item.state = ItemState::Done;
                        scan_from = scan_from.min(self.copied_in.start);
                        copies_end = copies_end.max(self.copied_in.end);
                    }
                    units.push(item);
                }
                Some(_) => {}
                None => break,
            }
            at.0 += UNIT_SIZE as u64;
        }
        if at > start {
            self.trim = Some(Trim { units, below: at, scan_from, copies_end });
        }
        Ok(())
    }

    /// Whether waiting records are being rewritten for retention.
    pub fn is_trimming(&self) -> bool {
        self.trim.is_some()
    }

    /// Appends up to `max` records to rewrite to the timer topic. Each needs a result, as with [`Timer::due`].
    pub fn due_for_trim(&mut self, now: Millis, max: usize, out: &mut Vec<TimerDue>) {
        let Some(trim) = &mut self.trim else { return };
        for item in &mut trim.units {
            let ItemState::Waiting { not_before, failures } = item.state else { continue };
            if out.len() >= max {
                break;
            }
            if not_before <= now {
                item.state = ItemState::InFlight { failures };
                out.push(TimerDue { at: item.at, pending: item.pending });
            } else {
                self.retry_at = Some(self.retry_at.map_or(not_before, |at| at.min(not_before)));
            }
        }
    }

    /// Records in the timer log that all entries below `below` are finished.
    pub(super) fn finish_trim(&mut self, below: UnitPosition) {
        let Some(trim) = self.trim.take() else { return };
        let mark = self.wheel.mark;
        self.add(&Unit::Trimmed { below, mark });
        trim.units.iter().for_each(|item| self.unit_is_gone(item.at, &item.pending));
    }

    fn stops_trim(&self, at: UnitPosition, pending: &Pending, below: PhysicalOffset) -> bool {
        let young = pending.record >= below;
        self.wheel.is_live(at, pending) && (young || self.is_draining(pending.second))
    }
}
