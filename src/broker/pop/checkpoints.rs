//! Tracks where the POP journal has each ledger's snapshot, its *State*, and decides when to write a new one.
//!
//! A replay starts at the oldest State. Rewriting that one keeps a replay as short as the unacknowledged messages allow
//! (INV-POP-10), and lets retention delete its segment.

use std::collections::{BTreeMap, BTreeSet};

use super::attempts::Attempt;
use super::{Number, Op};
use crate::proto::PhysicalOffset;

/// A ledger's snapshot is rewritten once the journal after it exceeds both this size (or a quarter of a segment, if
/// less) and twice the size of all snapshots.
const REPLAYED_BYTES_MIN: u64 = 4 << 20;
/// One journal write stops adding rewritten ledger snapshots once they reach this size.
const REWRITTEN_BYTES_MAX: u64 = 256 << 10;

/// The location of a POP journal record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    /// The record's offset in the journal's queue.
    pub offset: u64,
    pub position: PhysicalOffset,
    /// The bytes of the journal before the record, counted from the start of the replay.
    pub bytes: u64,
}

/// The contents of one write to the POP journal.
#[derive(Debug, Default)]
pub(crate) struct Turn {
    pub ops: Vec<Op>,
    pub attempts: Vec<Attempt>,
    /// The journal offsets at which a replay starts before and after this write.
    pub replay_from: (u64, u64),
    /// The ledgers whose snapshots are in `ops`.
    pub(super) states: BTreeSet<Number>,
}

#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    places: BTreeMap<Number, Place>,
    by_age: BTreeSet<(Place, Number)>,
    /// The ledgers whose current state a replay of the journal would not rebuild, such as new ones. The next write
    /// stores their snapshots instead of their operations.
    pub unsaved: BTreeSet<Number>,
    /// The journal offset at which a replay starts, according to the last stored record.
    pub replay_from: Option<u64>,
    /// The total size of the journal's records so far, counted like [`Place::bytes`] from where the replay started.
    pub bytes: u64,
    /// The size of the log's segments, once it is known.
    pub segment_bytes: Option<u64>,
}

/// The approximate size of the snapshots of `ledgers` ledgers with `open` unacknowledged messages in all.
pub(super) fn state_bytes(ledgers: usize, open: usize) -> u64 {
    (ledgers * 64 + open * 20) as u64
}

impl Checkpoints {
    pub(super) fn set(&mut self, number: Number, place: Place) {
        if let Some(before) = self.places.insert(number, place) {
            self.by_age.remove(&(before, number));
        }
        self.by_age.insert((place, number));
    }

    pub(super) fn place(&self, number: Number) -> Option<Place> {
        self.places.get(&number).copied()
    }

    pub(super) fn forget(&mut self, number: Number) {
        self.unsaved.remove(&number);
        if let Some(place) = self.places.remove(&number) {
            self.by_age.remove(&(place, number));
        }
    }

    /// The location of the oldest snapshot of a ledger that is not among `rewritten`.
    pub(super) fn oldest_but(&self, rewritten: &BTreeSet<Number>) -> Option<Place> {
        self.by_age.iter().find(|(_, number)| !rewritten.contains(number)).map(|(place, _)| *place)
    }

    /// Returns the ledgers (a group's POP state for one queue) that need a new snapshot: those without one, those whose
    /// last snapshot is old, and those whose last snapshot lies before `unwanted`, in the part of the log that
    /// retention wants to delete.
    pub(super) fn take_due(
        &mut self,
        unwanted: PhysicalOffset,
        all_bytes: u64,
        bytes_of: impl Fn(Number) -> u64,
    ) -> BTreeSet<Number> {
        let mut due = std::mem::take(&mut self.unsaved);
        let mut bytes = 0;
        let replayed_max = REPLAYED_BYTES_MIN.min(self.segment_bytes.unwrap_or(u64::MAX) / 4).max(2 * all_bytes);
        for (place, number) in &self.by_age {
            let is_old = place.position < unwanted || self.bytes - place.bytes > replayed_max;
            if !is_old || bytes >= REWRITTEN_BYTES_MAX {
                break;
            }
            bytes += bytes_of(*number);
            due.insert(*number);
        }
        due
    }
}
