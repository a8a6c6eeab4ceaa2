//! Tracks the delivery of the timed messages that are due in one second, and retries failures.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use super::wheel::Slot;
use crate::env::Millis;
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::{Pending, PendingKind, Unit, UnitLog, UnitPosition};

/// The most timer log entries of one second that are loaded into memory at a time, oldest first.
pub(super) const LOAD_MAX: usize = 32_768;
/// The backoff after failures doubles from this value up to `PAUSE_MS_MAX`.
const PAUSE_MS_MIN: i64 = 100;
const PAUSE_MS_MAX: i64 = 10_000;

/// The timed messages of one second, while they are being delivered.
#[derive(Clone, Debug)]
pub(super) struct Drain {
    /// The loaded timer log entries, in log order. Finished ones stay until the timer log records them as done.
    pub units: VecDeque<Item>,
    /// The number of finished entries at the front of `units`.
    done_prefix: usize,
    /// The position of the last timer log entry that was loaded.
    loaded_to: Option<UnitPosition>,
    /// The timer log entries of this second that recall messages.
    pub recalls: Vec<(UnitPosition, Pending)>,
    unread_recalls: usize,
    recalled: Arc<BTreeMap<String, QueueOffset>>,
    /// A delivery stores a copy of the timed message in its real queue. This is the commit log position from which
    /// recovery must search for such copies, to find deliveries that the timer log does not record yet.
    pub scan_from: PhysicalOffset,
    /// The commit log position at which the last delivered message (its copy in the real queue) ends.
    copies_end: PhysicalOffset,
    /// The finished entries that are to be recorded as done in the timer log, once the messages that they delivered are
    /// fsynced in the commit log.
    settling: Option<Settling>,
}

#[derive(Clone, Copy, Debug)]
struct Settling {
    through: UnitPosition,
    copies_end: PhysicalOffset,
    scan_from: PhysicalOffset,
}

/// A timer log entry that is loaded for delivery.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub at: UnitPosition,
    pub pending: Pending,
    pub state: ItemState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ItemState {
    /// Waiting for delivery, which must not be tried before the monotonic time `not_before`.
    Waiting { not_before: Millis, failures: u32 },
    /// Handed to the caller for delivery, after `failures` failed attempts.
    InFlight { failures: u32 },
    /// Delivered, or in no need of delivery.
    Done,
}

impl Item {
    /// Creates an item that may be delivered at once.
    pub fn new(at: UnitPosition, pending: Pending) -> Item {
        Item { at, pending, state: ItemState::Waiting { not_before: Millis(i64::MIN), failures: 0 } }
    }

    /// Schedules a retry with a backoff that doubles up to 10 s, and returns its time.
    pub fn on_failed(&mut self, now: Millis) -> Option<Millis> {
        let ItemState::InFlight { failures } = self.state else { return None };
        crate::sometimes!("the delivery of a timed message was put off after a failure");
        let not_before = now.plus((PAUSE_MS_MIN << failures.min(10)).min(PAUSE_MS_MAX));
        self.state = ItemState::Waiting { not_before, failures: failures.saturating_add(1) };
        Some(not_before)
    }
}

impl Drain {
    pub fn new(slot: &Slot, log_end: PhysicalOffset) -> Drain {
        Drain {
            units: VecDeque::new(),
            done_prefix: 0,
            loaded_to: slot.done,
            recalls: Vec::new(),
            unread_recalls: 0,
            recalled: Arc::default(),
            scan_from: log_end,
            copies_end: PhysicalOffset(0),
            settling: None,
        }
    }

    /// Whether all loaded entries are finished, and this second has more in the timer log.
    pub fn wants_load(&self, slot: &Slot) -> bool {
        self.done_prefix == self.units.len() && self.loaded_to.is_none_or(|loaded| loaded < slot.last)
    }

    /// Loads this second's `max` oldest timer log entries that are not in memory yet, and all its recalls.
    pub fn load(&mut self, log: &mut impl UnitLog, slot: &Slot, floor: UnitPosition, max: usize) -> io::Result<()> {
        let floor = floor.max(log.begin());
        let known = self.recalls.last().map(|(at, _)| *at);
        let mut oldest: VecDeque<Item> = VecDeque::new();
        let mut recalls = Vec::new();
        let mut next = Some(slot.last);
        while let Some(at) = next.filter(|at| *at >= floor && *at >= slot.first) {
            let needs_load = self.loaded_to.is_none_or(|loaded| at > loaded);
            let needs_recalls = slot.recalls > 0 && known.is_none_or(|known| at > known);
            if !needs_load && !needs_recalls {
                break;
            }
            let Some(Unit::Pending(pending)) = log.read(at)? else {
                let what = format!("the timer log has no pending entry at {}", at.0);
                return Err(io::Error::new(io::ErrorKind::InvalidData, what));
            };
            if needs_recalls && pending.kind == PendingKind::Recall {
                recalls.push((at, pending));
            }
            if needs_load {
                oldest.push_front(Item::new(at, pending));
                if oldest.len() > max {
                    crate::sometimes!("a second had more timed messages than are loaded at once");
                    oldest.pop_back();
                }
            }
            next = pending.previous;
        }
        self.loaded_to = oldest.back().map(|item| item.at).or(self.loaded_to);
        self.units.append(&mut oldest);
        recalls.reverse();
        self.recalls.append(&mut recalls);
        Ok(())
    }

    /// The recalls whose records have not been read yet, so that their target messages are unknown.
    pub fn unread_recalls(&self) -> &[(UnitPosition, Pending)] {
        &self.recalls[self.unread_recalls..]
    }

    /// Records the names of the messages that all of [`Drain::unread_recalls`] recall.
    pub fn on_recalls(&mut self, names: impl IntoIterator<Item = (String, QueueOffset)>) {
        self.unread_recalls = self.recalls.len();
        let recalled = Arc::make_mut(&mut self.recalled);
        for (name, first) in names {
            recalled.entry(name).and_modify(|latest| *latest = first.max(*latest)).or_insert(first);
        }
    }

    /// The names of this second's recalled messages, each with the offset of its latest recall; `None` if there are none.
    pub fn recalled(&self) -> Option<&Arc<BTreeMap<String, QueueOffset>>> {
        Some(&self.recalled).filter(|recalled| !recalled.is_empty())
    }

    fn item(&mut self, at: UnitPosition) -> Option<&mut Item> {
        let index = self.units.binary_search_by_key(&at, |item| item.at).ok()?;
        self.units.get_mut(index)
    }

    /// Marks the entry at `at` as finished. `copy_end` is where its delivered copy ends in the commit log, if it needed
    /// one.
    pub fn on_done(&mut self, at: UnitPosition, copy_end: Option<PhysicalOffset>) {
        if let Some(item) = self.item(at) {
            item.state = ItemState::Done;
        }
        self.copies_end = self.copies_end.max(copy_end.unwrap_or_default());
        while self.units.get(self.done_prefix).is_some_and(|item| item.state == ItemState::Done) {
            self.done_prefix += 1;
        }
    }

    /// Schedules a retry of the entry at `at`, and returns its time.
    pub fn on_failed(&mut self, at: UnitPosition, now: Millis) -> Option<Millis> {
        self.item(at)?.on_failed(now)
    }

    /// The number of loaded entries that are not finished.
    pub fn under_way(&self) -> u64 {
        self.units.range(self.done_prefix..).filter(|item| item.state != ItemState::Done).count() as u64
    }

    /// Whether an unfinished entry may be a roll: a message that is rewritten to the timer topic instead of delivered.
    pub fn has_rolls(&self, slot: &Slot) -> bool {
        let mut undone = self.units.range(self.done_prefix..).filter(|item| item.state != ItemState::Done);
        self.wants_load(slot) || undone.any(|item| item.pending.kind == PendingKind::Roll)
    }

    /// The loaded entries that are not finished, in order.
    pub fn undone(&mut self) -> impl Iterator<Item = &mut Item> {
        self.units.range_mut(self.done_prefix..).filter(|item| item.state != ItemState::Done)
    }

    /// The timer log position up to which this second's entries are finished, and their delivered messages would
    /// survive a power cut; `None` if that has not advanced. The commit log is fsynced up to `flushed`.
    pub fn settled(&mut self, flushed: PhysicalOffset, log_end: PhysicalOffset) -> Option<UnitPosition> {
        if self.settling.is_none() {
            let through = self.done_prefix.checked_sub(1).and_then(|last| self.units.get(last))?.at;
            let all = !self.units.range(self.done_prefix..).any(|item| item.state == ItemState::Done);
            // If an entry after an unfinished one is already delivered, recovery must still find its copy, so
            // `scan_from` stays.
            let scan_from = if all { log_end } else { self.scan_from };
            self.settling = Some(Settling { through, copies_end: self.copies_end, scan_from });
        }
        let settling = self.settling.filter(|settling| settling.copies_end <= flushed)?;
        self.settling = None;
        self.scan_from = settling.scan_from;
        Some(settling.through)
    }

    /// Drops the entries up to `through`, which the timer log has recorded as done, and calls `gone` for each.
    pub fn forget(&mut self, through: UnitPosition, mut gone: impl FnMut(&Item)) {
        while self.units.front().is_some_and(|item| item.at <= through) {
            self.done_prefix = self.done_prefix.saturating_sub(1);
            self.units.pop_front().iter().for_each(&mut gone);
        }
    }

    /// Whether some finished entries cannot be recorded as done yet, because the messages that they delivered are not
    /// fsynced in the commit log.
    pub fn is_unsettled(&self) -> bool {
        self.done_prefix > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A roll can put an older recall behind a newer one.
    #[test]
    fn the_latest_recall_of_a_name_counts_in_any_order() {
        let slot = Slot { first: UnitPosition(0), last: UnitPosition(0), done: None, recalls: 2, rolls: 0 };
        for firsts in [[3, 7], [7, 3]] {
            let mut drain = Drain::new(&slot, PhysicalOffset(0));
            drain.on_recalls(firsts.map(|first| ("T+K".to_owned(), QueueOffset(first))));
            assert_eq!(drain.recalled().unwrap().get("T+K"), Some(&QueueOffset(7)));
        }
    }
}
