//! Brings a batch of entries into an index file.
//!
//! Entries are written one after the other, but each also changes a slot, and slots lie scattered over 20 MB. Changing
//! them one by one costs two calls per key. So entries wait in memory; a merge sorts them by slot, reads, changes and
//! writes each stretch of slots once, then writes the entries in one piece, then the header. It runs in small steps,
//! so that whoever runs it can let others have the thread in between.

use std::io;
use std::ops::Range;

use super::layout::{ENTRY_PREVIOUS_AT, ENTRY_SIZE, IndexGeometry, IndexHeader, SLOT_SIZE, i32_at};
use crate::env::File;

/// Slots further apart than this are read and written on their own.
const GAP_SLOTS: u32 = 512;
/// Most slots read and written at once.
const STRETCH_SLOTS: u32 = 4096;
/// How many ranges of slots are read, changed and written in one step.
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

/// The state of an incremental write of a batch of entries into an index file.
pub(super) struct Merge {
    /// Number of the first entry of the batch.
    first: u32,
    /// The number of entries in the batch.
    count: usize,
    /// The entries of the batch, sorted by slot.
    order: Vec<Place>,
    /// How many of the batch's entries are already linked into their hash chains.
    linked: usize,
    /// Bytes of the entries already written.
    written: usize,
    /// The header once the batch is in the file.
    header: IndexHeader,
    /// A failed earlier attempt may have linked entries below this number into their hash chains.
    linked_until: u32,
    slots: Vec<u8>,
}

impl Merge {
    /// Prepares to write `entries` into a file whose `header` already counts them. `linked_until` is
    /// [`Merge::may_have_linked_until`] of a failed earlier attempt, or 0.
    pub(super) fn new(geometry: IndexGeometry, header: IndexHeader, entries: &[u8], linked_until: u32) -> Merge {
        let count = entries.len() / ENTRY_SIZE;
        let mut order: Vec<Place> = (0..count as u32).map(|place| Place::of(geometry, entries, place)).collect();
        order.sort_unstable();
        let first = header.index_count - count as u32;
        Merge { first, count, order, linked: 0, written: 0, header, linked_until, slots: Vec::new() }
    }

    /// Bytes of the batch.
    pub(super) fn len(&self) -> usize {
        self.count * ENTRY_SIZE
    }

    /// The header on disk once the merge is done.
    pub(super) fn header(&self) -> &IndexHeader {
        &self.header
    }

    /// After an error: slots in the file may already point to entries below this number. The retry needs it to
    /// recognize them.
    pub(super) fn may_have_linked_until(&self) -> u32 {
        self.header.index_count
    }

    /// Runs the next step of the write: slots first, then entries, then the header. `entries` starts with the batch,
    /// and newer entries may follow.
    pub(super) fn step(
        &mut self,
        file: &dyn File,
        geometry: IndexGeometry,
        entries: &mut [u8],
    ) -> io::Result<Progress> {
        if self.linked < self.count {
            let mut stretches = 0;
            while self.linked < self.count && stretches < STEP_STRETCHES {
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

    /// The next range of `order`: entries whose hash slots lie close enough together for one read and one write.
    fn next_stretch(&self) -> Range<usize> {
        let rest = &self.order[self.linked..];
        let near = |pair: &&[Place]| {
            pair[1].slot() - pair[0].slot() <= GAP_SLOTS && pair[1].slot() - rest[0].slot() < STRETCH_SLOTS
        };
        self.linked..self.linked + 1 + rest.windows(2).take_while(near).count()
    }

    /// Reads the next range of slots, links its entries into their hash chains, and writes it back.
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
            let previous = valid_number(i32_at(&self.slots, slot_at), number.max(self.linked_until));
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
        self.linked += places.len();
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
