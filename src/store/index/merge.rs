//! Brings a batch of entries into an index file.
//!
//! Entries are written one after the other, but each also changes a slot, and slots lie scattered over 20 MB. Changing
//! them one by one costs two calls per key. So entries wait in memory; a merge sorts them by slot, reads, changes and
//! writes each stretch of slots once, then writes the entries in one piece, then the header. It runs in small steps,
//! so that whoever runs it can let others have the thread in between.

use std::io;
use std::ops::Range;

use super::layout::{i32_at, IndexGeometry, IndexHeader, ENTRY_PREVIOUS_AT, ENTRY_SIZE, SLOT_SIZE};
use crate::env::File;

/// Slots further apart than this are read and written on their own.
const GAP_SLOTS: u32 = 512;
/// Most slots read and written at once.
const STRETCH_SLOTS: u32 = 4096;
/// Stretches of slots changed in one step.
const STEP_STRETCHES: u32 = 8;
/// Bytes of entries written in one step.
const STEP_BYTES: usize = 64 * 1024;

/// Whether a piece of work is finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Call again.
    More,
    /// Nothing is left to do.
    Done,
}

/// A batch on its way into the file.
pub(super) struct Merge {
    /// Number of the first entry of the batch.
    first: u32,
    /// Entries of the batch.
    count: usize,
    /// The entries of the batch, by slot.
    order: Vec<Place>,
    /// So many of them are in their chains.
    hooked: usize,
    /// Bytes of the entries already written.
    written: usize,
    /// The header once the batch is in the file.
    header: IndexHeader,
    /// Entries below this number may have been hooked in by an attempt that failed.
    hooked_until: u32,
    slots: Vec<u8>,
}

impl Merge {
    /// Prepares to bring `entries` into a file; `header` already counts them. `hooked_until` comes from the attempt
    /// before if that failed, and is 0 otherwise.
    pub(super) fn new(geometry: IndexGeometry, header: IndexHeader, entries: &[u8], hooked_until: u32) -> Merge {
        let count = entries.len() / ENTRY_SIZE;
        let mut order: Vec<Place> = (0..count as u32).map(|place| Place::of(geometry, entries, place)).collect();
        order.sort_unstable();
        let first = header.index_count - count as u32;
        Merge { first, count, order, hooked: 0, written: 0, header, hooked_until, slots: Vec::new() }
    }

    /// Bytes of the batch.
    pub(super) fn len(&self) -> usize {
        self.count * ENTRY_SIZE
    }

    /// The header on disk once the merge is done.
    pub(super) fn header(&self) -> &IndexHeader {
        &self.header
    }

    /// After an error: what a new merge has to be told, so that it recognises the slots that this one changed.
    pub(super) fn may_have_hooked_until(&self) -> u32 {
        self.header.index_count
    }

    /// Does the next piece. `entries` starts with the batch; entries added since may follow.
    pub(super) fn step(
        &mut self,
        file: &dyn File,
        geometry: IndexGeometry,
        entries: &mut [u8],
    ) -> io::Result<Progress> {
        if self.hooked < self.count {
            let mut stretches = 0;
            while self.hooked < self.count && stretches < STEP_STRETCHES {
                self.merge_stretch(file, geometry, entries)?;
                stretches += 1;
            }
            return Ok(Progress::More);
        }
        if self.written < self.len() {
            let end = self.len().min(self.written + STEP_BYTES);
            let at = geometry.entry_at(self.first) + self.written as u64;
            file.write_at(at, &entries[self.written..end])?;
            self.written = end;
            return Ok(Progress::More);
        }
        file.write_at(0, &self.header.encode())?;
        Ok(Progress::Done)
    }

    /// The next entries whose slots are read and written together.
    fn next_stretch(&self) -> Range<usize> {
        let rest = &self.order[self.hooked..];
        let near = |pair: &&[Place]| {
            pair[1].slot() - pair[0].slot() <= GAP_SLOTS && pair[1].slot() - rest[0].slot() < STRETCH_SLOTS
        };
        self.hooked..self.hooked + 1 + rest.windows(2).take_while(near).count()
    }

    /// Reads the next stretch of slots, hooks its entries in and writes it back.
    fn merge_stretch(&mut self, file: &dyn File, geometry: IndexGeometry, entries: &mut [u8]) -> io::Result<()> {
        let places = &self.order[self.next_stretch()];
        let start = places[0].slot();
        let end = places[places.len() - 1].slot();
        let at = geometry.slot_at(start);
        self.slots.resize((end - start + 1) as usize * SLOT_SIZE, 0);
        if file.read_at(at, &mut self.slots)? < self.slots.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut opened = 0;
        for place in places {
            let number = self.first + place.in_batch();
            let slot_at = (place.slot() - start) as usize * SLOT_SIZE;
            let previous = valid_number(i32_at(&self.slots, slot_at), number.max(self.hooked_until));
            if previous >= number {
                continue;
            }
            let entry_at = place.in_batch() as usize * ENTRY_SIZE + ENTRY_PREVIOUS_AT;
            entries[entry_at..entry_at + 4].copy_from_slice(&previous.to_be_bytes());
            self.slots[slot_at..slot_at + SLOT_SIZE].copy_from_slice(&number.to_be_bytes());
            opened += u32::from(previous == 0);
        }
        file.write_at(at, &self.slots)?;
        self.header.hash_slot_count += opened;
        self.hooked += places.len();
        Ok(())
    }
}

/// A slot's value as an entry number; 0 for none and for values that no entry has.
pub(super) fn valid_number(value: i32, index_count: u32) -> u32 {
    match value {
        1.. if (value as u32) < index_count => value as u32,
        _ => 0,
    }
}

/// An entry's slot and its place in the batch, as one number that sorts by slot, then by age.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place(u64);

impl Place {
    fn of(geometry: IndexGeometry, entries: &[u8], place: u32) -> Place {
        let slot = geometry.slot_of(i32_at(entries, place as usize * ENTRY_SIZE) as u32);
        Place(u64::from(slot) << 32 | u64::from(place))
    }

    fn slot(self) -> u32 {
        (self.0 >> 32) as u32
    }

    fn in_batch(self) -> u32 {
        self.0 as u32
    }
}
