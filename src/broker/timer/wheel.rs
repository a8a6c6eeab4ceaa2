//! The timer wheel: one slot for each second in which messages are due. Replaying the timer log rebuilds it.
//!
//! A second's records form a chain in the timer log, and its slot holds both ends. So the wheel grows with the number
//! of distinct seconds, at most those of the roll window, and not with the number of messages.

use std::collections::BTreeMap;

use crate::store::timer::{Pending, PendingKind, TimerCheckpoint, Unit, UnitPosition};

/// The chain of timer log entries that are due in one second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    /// The position of the oldest entry.
    pub first: UnitPosition,
    /// The position of the newest entry.
    pub last: UnitPosition,
    /// The entries at or below this position are finished.
    pub done: Option<UnitPosition>,
    /// The number of entries that recall a message.
    pub recalls: u32,
    /// The number of entries whose record is rewritten to the timer topic instead of delivered.
    pub rolls: u64,
}

/// The timer wheel: a slot for each second in which messages are due.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Wheel {
    pub slots: BTreeMap<i64, Slot>,
    /// The timer log entries below this position are finished.
    pub floor: UnitPosition,
    pub mark: TimerCheckpoint,
}

impl Wheel {
    /// Applies the timer log's next entry, which is at position `at`.
    pub fn apply(&mut self, at: UnitPosition, unit: &Unit) {
        match unit {
            Unit::Pending(pending) => {
                let new = Slot { first: at, last: at, done: None, recalls: 0, rolls: 0 };
                let slot = self.slots.entry(pending.second).or_insert(new);
                slot.last = at;
                slot.recalls += u32::from(pending.kind == PendingKind::Recall);
                slot.rolls += u64::from(pending.kind == PendingKind::Roll);
                self.mark.next.0 = pending.number.0 + 1;
            }
            Unit::Done { second, through, mark } => {
                self.mark = *mark;
                match self.slots.get_mut(second) {
                    Some(slot) if slot.last > *through => slot.done = Some(*through),
                    _ => drop(self.slots.remove(second)),
                }
            }
            Unit::Trimmed { below, mark } => {
                self.mark = *mark;
                self.floor = *below;
                self.slots.retain(|_, slot| slot.last >= *below);
            }
            Unit::Mark(mark) => self.mark = *mark,
        }
    }

    /// Whether the timer log entry at `at` is unfinished: it still has to be delivered, or to recall a message.
    pub fn is_live(&self, at: UnitPosition, pending: &Pending) -> bool {
        let Some(slot) = self.slots.get(&pending.second) else { return false };
        let done = pending.kind != PendingKind::Recall && slot.done.is_some_and(|done| at <= done);
        at >= self.floor && at >= slot.first && !done
    }

    /// The newest timer log entry of this second, to which a new one links.
    pub fn previous(&self, second: i64) -> Option<UnitPosition> {
        self.slots.get(&second).map(|slot| slot.last)
    }
}
