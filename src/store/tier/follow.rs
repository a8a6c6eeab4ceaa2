//! Builds the *catalog*, the list of what is in object storage, by replaying its changes from the commit log, at
//! masters and slaves alike. Tells retention up to where the log is uploaded and may be deleted.
//!
//! A slave applies only confirmed changes. A master applies all that it has written, so that it need not wait for an
//! fsync between two uploads. At both, only a change that is confirmed and fsynced lets retention delete segments.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::atomic::Ordering;

use super::Flaw;
use super::journal::{self, Part};
use crate::env::{Canary, Millis, debug_invariant};
use crate::proto::message::{BodyCrc, Parsed, parse, system};
use crate::proto::tier::{Catalog, Change};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::damage::is_whole;
use crate::store::{ConsumeQueue, Store, StoreError};

#[derive(Default)]
pub(crate) struct Follower {
    /// The queue offset of the next record to read from the catalog's topic.
    next: u64,
    /// The number of log truncations as of the last read of the catalog. If the store counts more, the catalog is read
    /// again from its start.
    cuts: u64,
    /// The bytes read so far of a catalog change that spans several records. `parts_at` is the position of its first
    /// record.
    parts: Vec<u8>,
    part_count: u32,
    parts_at: u64,
    state: CatalogState,
    /// The catalog's id, from the last record that could be read.
    id: Option<u64>,
    /// From the last readable catalog change that has them: whether this store is a restored copy that may only read
    /// the bucket, and the time before which nothing in the bucket expires after a restore.
    restored: (bool, Millis),
    /// The log range of the newest unbroken sequence of catalog records, with no record of another topic between them.
    own_records: Range<u64>,
    /// The position up to which retention may delete the log. `holds` queues its future values, as pairs of a catalog
    /// change's end position and the new value. Each takes effect once that change is confirmed and fsynced.
    hold: u64,
    holds: VecDeque<(u64, u64)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum CatalogState {
    /// The log has no record of the object storage catalog, or the last one says that the broker has stopped using the
    /// bucket (`tieredStoreUrl=forget`).
    #[default]
    Empty,
    /// The log has changes to the catalog, but no full snapshot ([`Change::State`]) before them. A snapshot follows,
    /// unless the log is incomplete.
    BeforeState,
    Current {
        state_at: u64,
    },
    Broken(String),
}

impl Follower {
    /// Reads the catalog's new records from the log, and applies them. It blocks on disk reads.
    pub(crate) fn follow(&mut self, store: &Store, is_master: bool) -> Result<(), StoreError> {
        let Some(queue) = store.queue(system::TIER_TOPIC, 0) else { return Ok(()) };
        let cuts = store.tier.cuts.load(Ordering::Acquire);
        if cuts != self.cuts || !(queue.min().0..=queue.stored_end().0).contains(&self.next) {
            // A slave's log was truncated or discarded, so read the catalog from the start.
            *self = Follower { next: queue.min().0, cuts, ..Follower::default() };
            store.tier.change(|view| *view = Default::default());
        }
        let end = if is_master { queue.stored_end() } else { queue.max() };
        let mut bytes = Vec::new();
        while self.next < end.0 {
            let read = read(store, &queue, self.next, &mut bytes)?;
            if let Err(flaw) = read.and_then(|at| self.on_record(store, at, &bytes)) {
                self.state =
                    CatalogState::Broken(format!("record {} of the catalog cannot be used: {flaw}", self.next));
                self.part_count = 0;
                self.hold = 0;
                self.holds.clear();
            }
            self.next += 1;
        }
        if is_master && self.state == CatalogState::BeforeState {
            self.state = CatalogState::Broken("the commit log lacks a snapshot of the catalog".to_owned());
        }
        Ok(())
    }

    /// Tells readers whether object storage has a catalog, and tells retention up to where it may delete the log. If
    /// there is no catalog yet but one is going to be created (`creates`), retention must keep the whole log.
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
        let has_none = self.state == CatalogState::Empty && is_read;
        let hold = match has_none && self.holds.is_empty() {
            true if creates => 0,
            true => u64::MAX,
            false => self.hold,
        };
        store.tier.hold.store(hold, Ordering::Release);
        // Only a master can be sure that there is no catalog. A slave may not have replicated it yet.
        store.tier.change(|view| view.has_none = has_none && is_master);
    }

    /// Whether a change to the catalog is not yet confirmed and fsynced, so that retention cannot act on it.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.holds.is_empty()
    }

    /// Whether the log has no catalog, as far as it was read.
    pub(crate) fn is_empty(&self) -> bool {
        self.state == CatalogState::Empty
    }

    /// Why the catalog is unusable, if it is. Only a later snapshot of the catalog or a repair of the log ends that.
    pub(crate) fn flaw(&self) -> Option<&str> {
        match &self.state {
            CatalogState::Broken(why) => Some(why),
            _ => None,
        }
    }

    pub(crate) fn id(&self) -> Option<u64> {
        self.id
    }

    /// The settings from a restore that a rebuilt catalog inherits from the corrupt one: whether this store may only
    /// read the bucket, and the time before which nothing in the bucket expires.
    pub(crate) fn restored(&self) -> (bool, Millis) {
        self.restored
    }

    /// Reads the catalog's id from its last readable record, without applying any change.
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

    /// The log position of the catalog's newest full snapshot.
    pub(crate) fn state_at(&self) -> Option<u64> {
        match self.state {
            CatalogState::Current { state_at } => Some(state_at),
            _ => None,
        }
    }

    /// Given the log's `end`, returns where the log would end without the catalog records at its tail.
    pub(crate) fn payload_end(&self, end: u64) -> u64 {
        if self.own_records.end == end { self.own_records.start } else { end }
    }

    fn on_record(&mut self, store: &Store, at: u64, bytes: &[u8]) -> Result<(), Flaw> {
        let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::Trust) else { return Ok(()) };
        let part = Part::decode(record.body())?;
        let end = at + bytes.len() as u64;
        self.id = Some(part.id);
        if !self.follows_own(store, at) {
            self.own_records.start = at;
        }
        self.own_records.end = end;
        if part.number == 0 {
            // A new change begins, so drop the parts of any unfinished one.
            self.parts = Vec::new();
            self.part_count = 0;
            self.parts_at = at;
        } else if part.number != self.part_count {
            // The first parts of this change have expired, so skip it.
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

    /// Whether `at` directly follows the catalog's last record, with at most an end-of-segment marker between them.
    fn follows_own(&self, store: &Store, at: u64) -> bool {
        let last = self.own_records.end;
        let is_filler = || store.stored_record_at(PhysicalOffset(last), &mut Vec::new()).is_err();
        last == at || last.next_multiple_of(store.segment_size()) == at && is_filler()
    }

    fn on_change(&mut self, store: &Store, change: Change, end: u64) {
        match &change {
            Change::State(state) => self.restored = (state.is_read_only, state.paused_until),
            Change::Restored { is_read_only, paused_until } => self.restored = (*is_read_only, *paused_until),
            _ => {}
        }
        self.state = match (&change, std::mem::take(&mut self.state)) {
            (Change::State(_), _) => CatalogState::Current { state_at: self.parts_at },
            (Change::Forget, _) => CatalogState::Empty,
            (_, CatalogState::Empty) => CatalogState::BeforeState,
            (_, state) => state,
        };
        match self.state {
            CatalogState::Current { state_at } => store.tier.change(|view| {
                let catalog = view.catalog.get_or_insert_with(Catalog::default);
                catalog.apply(change, end);
                self.holds.push_back((end, catalog.to.min(state_at)));
            }),
            CatalogState::Empty => {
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
            store.report_corruption(entry.physical);
            Ok(Err(UNREADABLE))
        }
        Err(error) => Err(error),
    }
}
