//! Compares the consume queues on disk with the log during recovery, and repairs them.

mod fillers;
mod on_disk;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use super::plan::Exit;
use super::report::{QueueName, Repair};
use crate::proto::message::record::OVERHEAD_V1;
use crate::store::consume_queue::{ConsumeQueue, QueueEntry, QueueExtent, QueueFiles, CQ_UNIT_SIZE};
use crate::store::error::is_out_of_space;

/// Entries are compared and written in pieces of this many.
const PIECE: usize = 256;
const UNIT: u64 = CQ_UNIT_SIZE as u64;

/// A queue put in order.
pub(super) struct Finished {
    pub repairs: Vec<Repair>,
    /// The queue, if it has entries that found no place on a full disk.
    pub unwritten: Option<Arc<ConsumeQueue>>,
}

/// One queue while the log is read.
pub(super) struct QueueReplay {
    pub queue: Arc<ConsumeQueue>,
    /// First bytes of its files.
    bases: Vec<u64>,
    /// What is trusted, and grows as records are read.
    pub extent: QueueExtent,
    /// Entries that were right before anything was read.
    pub(super) was: u64,
    /// Whether `extent.next` is known: from the table, from entries on disk or from a record.
    known: bool,
    /// The number that the table says comes next: it is not given out twice, whatever is lost.
    floor: u64,
    /// Records below this position have their entries.
    skip_below: u64,
    /// Records below this position are of a topic that was deleted.
    born_at: u64,
    /// A record whose number the queue had before, or lies far ahead. The next record tells whether that number is corrupt.
    held: Option<(u64, QueueEntry)>,
    /// How the store was left.
    exit: Exit,
    /// Entries that wait to be compared and written, from number `piece_at` on.
    piece: Vec<u8>,
    piece_at: u64,
    replaced: u64,
    /// The disk is full: what is still to be written waits in memory.
    disk_full: bool,
    /// The disk had no room for the fillers before the first entry. The log writer makes the first file, with those.
    lacks_first_file: bool,
    /// Whether files may hold something behind the end.
    touched: bool,
    repairs: Vec<Repair>,
}

impl QueueReplay {
    /// A queue as it lies on disk. Nothing of it is trusted yet. Records below `born_at` are of a deleted topic.
    pub(super) fn find(
        queue: Arc<ConsumeQueue>,
        files: &QueueFiles,
        exit: Exit,
        born_at: u64,
    ) -> io::Result<QueueReplay> {
        let bases = files.bases(&queue)?;
        files.check_sizes(&queue, &bases)?;
        Ok(QueueReplay {
            queue,
            bases,
            extent: QueueExtent::default(),
            was: 0,
            known: false,
            floor: 0,
            skip_below: 0,
            born_at,
            held: None,
            exit,
            piece: Vec::new(),
            piece_at: 0,
            replaced: 0,
            disk_full: false,
            lacks_first_file: false,
            touched: false,
            repairs: Vec::new(),
        })
    }

    /// Trusts what the queue table says, that all records in `log` have their entries, if the files are there to back it. `false`
    /// if the queue is shorter.
    pub(super) fn trust_table(
        &mut self,
        files: &QueueFiles,
        mut extent: QueueExtent,
        log: Range<u64>,
    ) -> io::Result<bool> {
        // Retention may have taken files since the table was written.
        if let Some(first) =
            self.bases.first().map(|base| base / UNIT).filter(|first| (extent.min + 1..extent.next).contains(first))
        {
            if self.on_disk(files, first)?.is_some_and(|entry| !entry.is_filler() && entry.end().0 <= log.start) {
                extent.min = first;
            }
        }
        self.extent = extent;
        self.was = extent.next;
        self.known = true;
        self.floor = extent.next;
        self.skip_below = log.end;
        let Some(newest) = extent.next.checked_sub(1) else { return Ok(true) };
        if extent.min == extent.next && extent.last_end == 0 && self.bases.is_empty() {
            // A slave's queue that never had its files. Its first record says where it begins; without one the table does.
            self.extent = QueueExtent::default();
            self.known = false;
            return Ok(true);
        }
        let wanted = files.base(extent.min.min(newest) * UNIT)..=files.base(newest * UNIT);
        let mut there = 0;
        for base in self.bases.iter().filter(|base| wanted.contains(base)) {
            // The newest one may be shorter, as long as it has the last entry.
            there += u64::from(base == wanted.end() || self.is_filled(files, *base)?);
        }
        let complete = there == (wanted.end() - wanted.start()) / files.file_size() + 1;
        if complete {
            // Perhaps nothing is ever written there again, and RocketMQ does not start with a short file.
            files.complete(&self.queue, *wanted.end())?;
        }
        Ok(complete && self.on_disk(files, newest)?.is_some_and(|last| last.end().0 == extent.last_end))
    }

    /// A queue that the table does not know: all its records lie behind the table's log end, and whatever its files
    /// hold without one is left over from a deleted topic.
    pub(super) fn trust_nothing(&mut self) {
        self.touched = true;
    }

    /// Trusts the entries on disk up to the first that is missing, if `is_right` knows the record of the last one and they
    /// begin no later than the queue did when the table was written, at `min`.
    /// Returns the position up to which the queue has entries of all records; `u64::MAX` if it never had any.
    pub(super) fn trust_disk(
        &mut self,
        files: &QueueFiles,
        min: Option<u64>,
        is_right: &mut dyn FnMut(u64, &QueueEntry) -> io::Result<bool>,
    ) -> io::Result<u64> {
        self.extent = QueueExtent::default();
        self.known = false;
        self.skip_below = 0;
        self.was = 0;
        if min.is_none() && self.bases.is_empty() {
            // A crash took all records of a new queue, and left its directory. The table is right not to know it.
            return Ok(u64::MAX);
        }
        let Some((first, end)) = self.valid_range(files, true)? else { return Ok(0) };
        let Some(last) = self.last_record(files, first, end)? else { return Ok(0) };
        // The names of the first files are gone: what they held lies in the log.
        if min.is_some_and(|min| first > min) {
            return Ok(0);
        }
        if !is_right(end - 1, &last)? {
            return Ok(0);
        }
        self.extent = QueueExtent { min: first, next: end, last_end: last.end().0 };
        self.was = end;
        self.known = true;
        self.skip_below = last.end().0;
        if self.exit == Exit::Unclean {
            // The table is of a deleted topic, perhaps, and a killed process has left the new one's entries unsynced.
            self.bases.iter().for_each(|base| files.note_unknown(&self.queue, *base));
        }
        Ok(self.skip_below)
    }

    /// Takes the entries on disk for what they are, to be compared with a log that begins at `log_min`: those of
    /// records before stay.
    pub(super) fn compare_all(&mut self, files: &QueueFiles, log_min: u64) -> io::Result<()> {
        if let Some((first, end)) = self.valid_range(files, false)? {
            self.extent = QueueExtent { min: first, next: end, last_end: 0 };
            self.was = end;
        }
        self.skip_below = log_min;
        self.touched = true;
        Ok(())
    }

    /// A record of this queue lies in the log, which begins at `log_min`.
    pub(super) fn on_record(
        &mut self,
        files: &QueueFiles,
        log_min: u64,
        number: u64,
        entry: &QueueEntry,
    ) -> io::Result<()> {
        if entry.physical.0 < self.skip_below.max(self.born_at) {
            return Ok(());
        }
        self.touched = true;
        if let Some((held, held_entry)) = self.held.take() {
            if number == held + 1 {
                self.go_to(files, log_min, held, &held_entry)?;
            } else {
                self.leave_out(held, &held_entry);
            }
        }
        if !self.is_possible(number, entry) {
            self.leave_out(number, entry);
        } else if !self.known {
            self.begin(files, number)?;
            self.add(files, number, entry)?;
        } else if self.needs_successor(files, log_min, number) {
            self.held = Some((number, *entry));
        } else {
            self.go_to(files, log_min, number, entry)?;
        }
        Ok(())
    }

    /// Whether a number counts only if the next record continues from it. Were it corrupt, a step back would drop
    /// entries, and a leap over living messages could fill the disk with fillers.
    fn needs_successor(&self, files: &QueueFiles, log_min: u64, number: u64) -> bool {
        let is_far = number > self.extent.next + files.file_size() / UNIT;
        let is_leap = is_far && !self.bases.contains(&files.base(number * UNIT));
        number < self.extent.next || is_leap && self.extent.last_end > log_min
    }

    /// Adds an entry whose number may lie before or beyond the queue's end.
    fn go_to(&mut self, files: &QueueFiles, log_min: u64, number: u64, entry: &QueueEntry) -> io::Result<()> {
        match number.cmp(&self.extent.next) {
            Ordering::Less => self.start_again(number),
            Ordering::Equal => {}
            Ordering::Greater => self.fill_gap(files, log_min, number, entry.physical.0)?,
        }
        self.add(files, number, entry)
    }

    /// Whether the queue can have come to this number. Numbers are dense, and every message takes its bytes of the log:
    /// a higher number is damage to the one field that no checksum covers, and following it would lose the queue.
    fn is_possible(&self, number: u64, entry: &QueueEntry) -> bool {
        let (next, from) = if self.known { (self.extent.next, self.extent.last_end) } else { (0, 0) };
        number.saturating_sub(next) <= entry.physical.0.saturating_sub(from) / OVERHEAD_V1 as u64
    }

    /// A record whose number cannot be right.
    fn leave_out(&mut self, found: u64, entry: &QueueEntry) {
        let queue = self.name();
        let at = entry.physical;
        let next = self.extent.next;
        self.repairs.push(Repair::ImpossibleOffset { queue, at, next, found });
    }

    /// The queue went back to a number it had before: its topic was deleted and made again, or a broker gave the number
    /// out twice. The newer records count.
    fn start_again(&mut self, number: u64) {
        self.piece.truncate(number.saturating_sub(self.piece_at) as usize * CQ_UNIT_SIZE);
        self.repairs.push(Repair::OffsetReused { queue: self.name(), was: self.extent.next, is: number });
        self.extent.min = self.extent.min.min(number);
        self.extent.next = number;
    }

    /// Adds the entry that comes next.
    fn add(&mut self, files: &QueueFiles, number: u64, entry: &QueueEntry) -> io::Result<()> {
        if self.piece.is_empty() {
            self.piece_at = number;
        }
        self.piece.extend_from_slice(&entry.encode());
        self.extent.next = number + 1;
        self.extent.last_end = entry.end().0;
        if self.piece.len() >= PIECE * CQ_UNIT_SIZE && !self.disk_full {
            self.write_piece(files)?;
        }
        Ok(())
    }

    /// The whole log was read without damage, from `log_min` on. If it has no record of this queue, entries that point into it
    /// are of records that a crash took: their places were written anew, and a second crash undid the cut of the queue.
    pub(super) fn drop_unvouched(&mut self, files: &QueueFiles, log_min: u64) -> io::Result<()> {
        if self.known || !self.repairs.is_empty() {
            return Ok(());
        }
        match self.last_record(files, self.extent.min, self.extent.next)? {
            Some(last) if last.end().0 > log_min => self.cut_to_log(files, log_min),
            _ => Ok(()),
        }
    }

    /// All records have been read; the log ends at `log_end` and begins at `log_min`. Puts the files in order and gives
    /// the queue its extent.
    pub(super) fn finish(mut self, files: &QueueFiles, log_min: u64, log_end: u64) -> io::Result<Finished> {
        match self.held.take() {
            // No other record tells whether it is damaged: these two numbers are what a new start or a repeat gives.
            Some((held, entry)) if held == 0 || held + 1 == self.extent.next => {
                self.start_again(held);
                self.add(files, held, &entry)?;
            }
            Some((held, entry)) => self.leave_out(held, &entry),
            None => {}
        }
        self.write_piece(files)?;
        if !self.known {
            // No record of it is left in the log; its entries keep the numbers going.
            let min = self.extent.min;
            let next = self.extent.next;
            self.extent.last_end = self.last_record(files, min, next)?.map_or(0, |last| last.end().0);
        }
        if self.extent.last_end > log_end {
            self.cut_to_log(files, log_end)?;
        }
        // A power cut took its records and the names of its first files, and a later file says where it begins. The next
        // recovery would take a record with that number for damaged.
        let is_baseless = self.extent.min == self.extent.next && self.extent.next > log_end / OVERHEAD_V1 as u64;
        if !self.known && (self.extent.next < self.floor || is_baseless) {
            // Neither its records nor the files that tell of them are there any more.
            for base in self.bases.drain(..) {
                files.remove(&self.queue, base)?;
            }
            self.extent = QueueExtent { min: self.floor, next: self.floor, last_end: 0 };
        }
        let next = self.extent.next;
        let waiting = std::mem::take(&mut self.piece);
        if !waiting.is_empty() {
            self.extent.next = self.piece_at;
        }
        // Whether there is anything behind the end of a queue that was written to would take longer to find out than to clear it.
        if self.touched || self.exit == Exit::Unclean && self.goes_on_behind(files, self.extent.next) {
            files.cut(&self.queue, self.extent.next * UNIT, &self.bases)?;
            self.bases.retain(|base| *base < self.extent.next * UNIT);
        }
        self.extent.min = self.first_at_or_above(files, log_min)?;
        self.remove_strays(files)?;
        let queue = self.name();
        let was = self.was;
        if self.replaced > 0 {
            self.repairs.push(Repair::EntriesReplaced { queue: queue.clone(), count: self.replaced });
        }
        match next {
            is if is > was => self.repairs.push(Repair::QueueExtended { queue, was, is }),
            is if is < was => self.repairs.push(Repair::QueueCut { queue, was, is }),
            _ => {}
        }
        self.queue.restore(self.extent, self.bases.first().copied());
        for (number, entry) in (self.extent.next..).zip(QueueEntry::decode_all(&waiting)) {
            self.queue.push([(number, entry)]);
        }
        self.queue.set_next(next);
        self.queue.publish(next);
        let unwritten = (!waiting.is_empty()).then_some(self.queue);
        Ok(Finished { repairs: self.repairs, unwritten })
    }

    /// A power cut may bring back an expired file without the one behind it. RocketMQ does not start with such a gap.
    fn remove_strays(&mut self, files: &QueueFiles) -> io::Result<()> {
        let first = files.base(self.extent.min * UNIT);
        let is_gap = |pair: &[u64]| pair[1] <= first && pair[0] + files.file_size() < pair[1];
        let strays = self.bases.windows(2).rposition(is_gap).map_or(0, |last| last + 1);
        self.bases.drain(..strays).try_for_each(|base| files.remove(&self.queue, base))
    }

    /// Whether the log skipped numbers of this queue.
    pub(super) fn lacks_entries(&self) -> bool {
        self.repairs.iter().any(|repair| matches!(repair, Repair::EntriesMissing { .. }))
    }

    fn name(&self) -> QueueName {
        QueueName { topic: Arc::clone(self.queue.topic()), id: self.queue.id() }
    }

    /// The first record that is found has this number: entries on disk stay if they lead up to it.
    fn begin(&mut self, files: &QueueFiles, number: u64) -> io::Result<()> {
        self.known = true;
        let QueueExtent { min, next, .. } = self.extent;
        if next < number || min > number {
            self.extent.next = if min > number { 0 } else { next };
            self.start_at(files, number)?;
        }
        self.extent.min = number;
        self.extent.next = number;
        Ok(())
    }

    /// Writes the waiting entries where they differ from what is on disk.
    fn write_piece(&mut self, files: &QueueFiles) -> io::Result<()> {
        if self.piece.is_empty() || self.lacks_first_file {
            return Ok(());
        }
        let at = self.piece_at * UNIT;
        let mut there = vec![0; self.piece.len()];
        let read = files.read(&self.queue, at, &mut there)?;
        // What is right need not be on disk: a killed process leaves it in the page cache, and after a failed sync the
        // kernel takes it for clean there, so that only writing it again makes the next sync bring it.
        if self.exit == Exit::Unclean || there != self.piece || read < there.len() {
            let (old, _) = there.as_chunks::<CQ_UNIT_SIZE>();
            let (new, _) = self.piece.as_chunks::<CQ_UNIT_SIZE>();
            let wrong = old.iter().zip(new).filter(|(old, new)| old != new && QueueEntry::decode(old).is_some());
            self.replaced += wrong.count() as u64;
            match files.write(&self.queue, at, &self.piece) {
                Err(error) if is_out_of_space(&error) => {
                    // The store has to open for retention to make room.
                    self.disk_full = true;
                    return Ok(());
                }
                written => written?,
            }
        }
        let first = files.base(at);
        let last = files.base(at + self.piece.len() as u64 - 1);
        for base in (first..=last).step_by(files.file_size() as usize) {
            self.note_file(base);
            files.note_unknown(&self.queue, base);
        }
        self.piece.clear();
        Ok(())
    }

    fn note_file(&mut self, base: u64) {
        if let Err(place) = self.bases.binary_search(&base) {
            self.bases.insert(place, base);
        }
    }

    /// Steps back over entries of records that are not in the log any more.
    fn cut_to_log(&mut self, files: &QueueFiles, log_end: u64) -> io::Result<()> {
        self.touched = true;
        let mut last_end = 0;
        while self.extent.next > self.extent.min {
            match self.on_disk(files, self.extent.next - 1)? {
                Some(entry) if entry.is_filler() => self.extent.next -= 1,
                Some(entry) if entry.end().0 <= log_end => {
                    last_end = entry.end().0;
                    break;
                }
                _ => self.extent.next -= 1,
            }
        }
        self.extent.last_end = last_end;
        Ok(())
    }
}

/// All queues during recovery.
#[derive(Default)]
pub(super) struct Replays {
    topics: BTreeMap<Arc<str>, BTreeMap<u32, QueueReplay>>,
}

impl Replays {
    pub(super) fn insert(&mut self, replay: QueueReplay) -> &mut QueueReplay {
        let queues = self.topics.entry(Arc::clone(replay.queue.topic())).or_default();
        queues.entry(replay.queue.id()).or_insert(replay)
    }

    pub(super) fn get(&mut self, topic: &str, id: u32) -> Option<&mut QueueReplay> {
        self.topics.get_mut(topic)?.get_mut(&id)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut QueueReplay> {
        self.topics.values_mut().flat_map(BTreeMap::values_mut)
    }

    pub(super) fn into_iter(self) -> impl Iterator<Item = QueueReplay> {
        self.topics.into_values().flat_map(BTreeMap::into_values)
    }
}
