//! Builds the catalog from the log, at masters and slaves alike, and tells retention what the bucket has.
//!
//! A slave applies what is confirmed. A master applies all that it has written, so that it need not wait for an fsync between
//! two ranges. Segments are released only by changes that are confirmed and fsynced.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::atomic::Ordering;

use super::journal::{self, Part};
use super::Flaw;
use crate::env::{debug_invariant, Canary, Millis};
use crate::proto::message::{parse, system, BodyCrc, Parsed};
use crate::proto::tier::{Catalog, Change};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::damage::is_whole;
use crate::store::{ConsumeQueue, Store, StoreError};

#[derive(Default)]
pub(crate) struct Follower {
    /// The offset of the next record.
    next: u64,
    /// The truncations of the log that it knows of.
    cuts: u64,
    /// The parts of the change that is being read, how many they are, and where the first lies.
    parts: Vec<u8>,
    part_count: u32,
    parts_at: u64,
    standing: Standing,
    /// By the last record that could be read.
    id: Option<u64>,
    /// `is_read_only` and `paused_until` by the last change that could be read and has them.
    restored: (bool, Millis),
    /// The last row of the catalog's records with nothing between them.
    own_row: Range<u64>,
    /// What retention may delete, and what it may once the log is safe up to each position.
    hold: u64,
    holds: VecDeque<(u64, u64)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Standing {
    /// No record yet, or the last one has given the bucket up.
    #[default]
    Empty,
    /// Changes whose State is not in this log. A later State follows, unless the log is incomplete.
    BeforeState,
    Current {
        state_at: u64,
    },
    Broken(String),
}

impl Follower {
    /// Reads the new records. It waits for the device.
    pub(crate) fn follow(&mut self, store: &Store, is_master: bool) -> Result<(), StoreError> {
        let Some(queue) = store.queue(system::TIER_TOPIC, 0) else { return Ok(()) };
        let cuts = store.tier.cuts.load(Ordering::Acquire);
        if cuts != self.cuts || !(queue.min().0..=queue.stored_end().0).contains(&self.next) {
            // A slave's log was truncated, or has begun anew.
            *self = Follower { next: queue.min().0, cuts, ..Follower::default() };
            store.tier.change(|view| *view = Default::default());
        }
        let end = if is_master { queue.stored_end() } else { queue.max() };
        let mut bytes = Vec::new();
        while self.next < end.0 {
            let read = read(store, &queue, self.next, &mut bytes)?;
            if let Err(flaw) = read.and_then(|at| self.on_record(store, at, &bytes)) {
                self.standing = Standing::Broken(format!("record {} of the catalog cannot be used: {flaw}", self.next));
                self.part_count = 0;
                self.hold = 0;
                self.holds.clear();
            }
            self.next += 1;
        }
        if is_master && self.standing == Standing::BeforeState {
            self.standing = Standing::Broken("the commit log lacks a snapshot of the catalog".to_owned());
        }
        Ok(())
    }

    /// Tells readers and retention. A master that `creates` a catalog keeps its whole log for it.
    pub(crate) fn publish(&mut self, store: &Store, is_master: bool, creates: bool) {
        let safe = store.confirmed().min(store.flushed()).0;
        let is_early = store.env.canary(Canary::CatalogReleasesEarly);
        while let Some(&(at, hold)) = self.holds.front().filter(|(at, _)| *at <= safe || is_early) {
            debug_invariant!(
                at.max(hold) <= safe,
                "INV-TIER-1: a change of the catalog releases log before it is safe"
            );
            self.hold = hold;
            self.holds.pop_front();
        }
        let is_read = self.next == store.stored_end(system::TIER_TOPIC, 0) as u64;
        let has_none = self.standing == Standing::Empty && is_read;
        let hold = match has_none && self.holds.is_empty() {
            true if creates => 0,
            true => u64::MAX,
            false => self.hold,
        };
        store.tier.hold.store(hold, Ordering::Release);
        // A slave may not have copied that far.
        store.tier.change(|view| view.has_none = has_none && is_master);
    }

    /// Whether a change waits for the log to be safe.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.holds.is_empty()
    }

    /// Whether the log has no catalog, as far as it was read.
    pub(crate) fn is_empty(&self) -> bool {
        self.standing == Standing::Empty
    }

    /// Why the catalog is not known. Only a later State or a repair of the log ends that.
    pub(crate) fn flaw(&self) -> Option<&str> {
        match &self.standing {
            Standing::Broken(why) => Some(why),
            _ => None,
        }
    }

    pub(crate) fn id(&self) -> Option<u64> {
        self.id
    }

    /// What a rebuilt catalog takes over from a corrupt one: whether it is read-only, and until when nothing expires.
    pub(crate) fn restored(&self) -> (bool, Millis) {
        self.restored
    }

    /// The id in the last record that can be read. It changes no catalog.
    pub(crate) fn last_id(store: &Store) -> Result<Option<u64>, StoreError> {
        let (Some(queue), mut bytes) = (store.queue(system::TIER_TOPIC, 0), Vec::new()) else { return Ok(None) };
        for offset in (queue.min().0..queue.stored_end().0).rev() {
            if let (Ok(_), Ok(Parsed::Record(record))) =
                (read(store, &queue, offset, &mut bytes)?, parse(&bytes, BodyCrc::Trust))
            {
                return Ok(Part::decode(record.body()).ok().map(|part| part.id));
            }
        }
        Ok(None)
    }

    /// Where the newest State begins.
    pub(crate) fn state_at(&self) -> Option<u64> {
        match self.standing {
            Standing::Current { state_at } => Some(state_at),
            _ => None,
        }
    }

    /// Behind this, a log that ends at `end` has only records of the catalog.
    pub(crate) fn payload_end(&self, end: u64) -> u64 {
        if self.own_row.end == end {
            self.own_row.start
        } else {
            end
        }
    }

    fn on_record(&mut self, store: &Store, at: u64, bytes: &[u8]) -> Result<(), Flaw> {
        let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::Trust) else { return Ok(()) };
        let part = Part::decode(record.body())?;
        let end = at + bytes.len() as u64;
        self.id = Some(part.id);
        if !self.follows_own(store, at) {
            self.own_row.start = at;
        }
        self.own_row.end = end;
        if part.number == 0 {
            // What was begun before was never finished.
            self.parts = Vec::new();
            self.part_count = 0;
            self.parts_at = at;
        } else if part.number != self.part_count {
            // Its first parts have expired.
            return Ok(());
        }
        self.parts.extend_from_slice(part.bytes);
        self.part_count += 1;
        if self.part_count == part.count {
            let change = journal::decode(&std::mem::take(&mut self.parts))?;
            self.on_change(store, change, end);
        }
        Ok(())
    }

    /// Whether at most a segment's filler lies between the last record of the catalog and `at`.
    fn follows_own(&self, store: &Store, at: u64) -> bool {
        let last = self.own_row.end;
        let is_filler = || store.stored_record_at(PhysicalOffset(last), &mut Vec::new()).is_err();
        last == at || last.next_multiple_of(store.segment_size()) == at && is_filler()
    }

    fn on_change(&mut self, store: &Store, change: Change, end: u64) {
        match &change {
            Change::State(state) => self.restored = (state.is_read_only, state.paused_until),
            Change::Restored { is_read_only, paused_until } => self.restored = (*is_read_only, *paused_until),
            _ => {}
        }
        self.standing = match (&change, std::mem::take(&mut self.standing)) {
            (Change::State(_), _) => Standing::Current { state_at: self.parts_at },
            (Change::Forget, _) => Standing::Empty,
            (_, Standing::Empty) => Standing::BeforeState,
            (_, standing) => standing,
        };
        match self.standing {
            Standing::Current { state_at } => store.tier.change(|view| {
                let catalog = view.catalog.get_or_insert_with(Catalog::default);
                catalog.apply(change, end);
                self.holds.push_back((end, catalog.to.min(state_at)));
            }),
            Standing::Empty => {
                store.tier.change(|view| view.catalog = None);
                self.holds.push_back((end, 0));
            }
            _ => {}
        }
    }
}

/// Reads a record into `bytes`, and returns its position.
fn read(
    store: &Store,
    queue: &ConsumeQueue,
    offset: u64,
    bytes: &mut Vec<u8>,
) -> Result<Result<u64, Flaw>, StoreError> {
    const UNREADABLE: Flaw = Flaw::Corrupt("it cannot be read from the commit log");
    let mut entries = Vec::new();
    store.entries_unconfirmed_too(queue, QueueOffset(offset), 1, &mut entries)?;
    let Some((_, entry)) = entries.pop() else { return Ok(Err(UNREADABLE)) };
    bytes.clear();
    match store.stored_record_at(entry.physical, bytes) {
        Ok(()) if is_whole(bytes, queue, offset) => Ok(Ok(entry.physical.0)),
        Ok(()) | Err(StoreError::NoRecord { .. }) => {
            store.note_damage(entry.physical);
            Ok(Err(UNREADABLE))
        }
        Err(error) => Err(error),
    }
}
