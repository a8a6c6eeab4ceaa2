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
use crate::files::ballast::is_out_of_space;
use crate::proto::message::record::OVERHEAD_V1;
use crate::store::consume_queue::{CQ_UNIT_SIZE, ConsumeQueue, QueueEntry, QueueExtent, QueueFiles};

/// Entries are compared and written in pieces of this many.
const PIECE: usize = 256;
const UNIT: u64 = CQ_UNIT_SIZE as u64;

/// The result of recovering one consume queue.
pub(super) struct Finished {
    pub repairs: Vec<Repair>,
    /// The queue, if some of its entries are only in memory because the disk is full.
    pub unwritten: Option<Arc<ConsumeQueue>>,
}

/// The state of one consume queue while recovery replays the log into it.
pub(super) struct QueueReplay {
    pub queue: Arc<ConsumeQueue>,
    /// The byte positions at which the queue's files begin.
    bases: Vec<u64>,
    /// The range of offsets whose entries are trusted. It grows as records are replayed.
    pub extent: QueueExtent,
    /// The queue's next offset before the replay, for the report.
    pub(super) was: u64,
    /// Whether the queue's next offset (`extent.next`) is known yet: from the saved queue table, from entries on disk,
    /// or from a replayed record.
    known: bool,
    /// The next offset according to the saved queue table. Lower offsets are not reused, even if the queue's files and
    /// records are lost.
    floor: u64,
    /// Records below this log position already have entries in this queue, so the replay skips them.
    skip_below: u64,
    /// The queue offset and entry of a suspicious record, whose offset goes back or jumps far ahead. It is accepted if
    /// the queue's next record continues from that offset, and otherwise treated as corrupt.
    held: Option<(u64, QueueEntry)>,
    exit: Exit,
    /// Encoded entries, from offset `piece_at` on, that are still to be compared with the files and written.
    piece: Vec<u8>,
    piece_at: u64,
    /// The lowest offset whose entry the replay has written.
    written_from: u64,
    replaced: u64,
    /// Whether a write has failed for lack of space. The remaining entries then stay in memory.
    disk_full: bool,
    /// Whether the disk had no room for the placeholder entries that pad the queue's first file up to its first
    /// message. The log writer then creates that file later.
    lacks_first_file: bool,
    /// Whether the queue's files may hold stale entries after its end.
    touched: bool,
    repairs: Vec<Repair>,
}

impl QueueReplay {
    /// Lists a queue's files, without trusting any entry yet.
    pub(super) fn find(queue: Arc<ConsumeQueue>, files: &QueueFiles, exit: Exit) -> io::Result<QueueReplay> {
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
            held: None,
            exit,
            piece: Vec::new(),
            piece_at: 0,
            written_from: u64::MAX,
            replaced: 0,
            disk_full: false,
            lacks_first_file: false,
            touched: false,
            repairs: Vec::new(),
        })
    }

    /// Takes the queue's range of offsets, `extent`, from the saved queue table, which covers the part `log` of the
    /// commit log. Returns `false` if the queue's files lack some of those entries.
    pub(super) fn trust_table(
        &mut self,
        files: &QueueFiles,
        mut extent: QueueExtent,
        log: Range<u64>,
    ) -> io::Result<bool> {
        // Retention may have deleted files since the table was saved.
        if let Some(first) =
            self.bases.first().map(|base| base / UNIT).filter(|first| (extent.min + 1..extent.next).contains(first))
            && self.on_disk(files, first)?.is_some_and(|entry| !entry.is_filler() && entry.end().0 <= log.start)
        {
            extent.min = first;
        }
        self.extent = extent;
        self.was = extent.next;
        self.known = true;
        self.floor = extent.next;
        self.skip_below = log.end;
        let Some(newest) = extent.next.checked_sub(1) else { return Ok(true) };
        if extent.min == extent.next && extent.last_end == 0 && self.bases.is_empty() {
            // This queue got its next offset from the master or from a deleted topic, and never had files. It begins at
            // its first record in the log, or else at the offset in the saved queue table.
            self.extent = QueueExtent::default();
            self.known = false;
            return Ok(true);
        }
        let needed = files.base(extent.min.min(newest) * UNIT)..=files.base(newest * UNIT);
        let mut there = 0;
        for base in self.bases.iter().filter(|base| needed.contains(base)) {
            // The newest file may be short, as long as it has the last entry.
            there += u64::from(base == needed.end() || self.is_filled(files, *base)?);
        }
        let complete = there == (needed.end() - needed.start()) / files.file_size() + 1;
        if complete {
            // Extend a short last file now. It may never be written again, and RocketMQ does not start with a short
            // file.
            files.complete(&self.queue, *needed.end())?;
        }
        Ok(complete && self.on_disk(files, newest)?.is_some_and(|last| last.end().0 == extent.last_end))
    }

    /// Distrusts the files of a queue that the saved queue table does not list. All its records come after the table's
    /// position, so any other entries are left over from a deleted topic.
    pub(super) fn trust_nothing(&mut self) {
        self.touched = true;
    }

    /// Trusts the entries on disk up to the first missing one, if `is_right` accepts the last of them, and they begin
    /// no later than `min`, the queue's minimum in the saved table. Returns the log position up to which the queue is
    /// complete, or `u64::MAX` if it never had an entry.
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
            // A crash lost all records of a new queue, and left only its directory. Nothing needs rebuilding.
            return Ok(u64::MAX);
        }
        let Some((first, end)) = self.valid_range(files, true)? else { return Ok(0) };
        let Some(last) = self.last_record(files, first, end)? else { return Ok(0) };
        // The queue's first files are lost, so it must be rebuilt from the log's start.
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
            // Schedule an fsync of these files. The saved queue table may describe a deleted topic of the same name,
            // and a killed process may have left the recreated topic's entries unsynced.
            self.bases.iter().for_each(|base| files.note_unknown(&self.queue, *base));
        }
        Ok(self.skip_below)
    }

    /// Prepares to compare all entries on disk with a log that begins at `log_min`. Entries of earlier records are kept
    /// as they are.
    pub(super) fn compare_all(&mut self, files: &QueueFiles, log_min: u64) -> io::Result<()> {
        if let Some((first, end)) = self.valid_range(files, false)? {
            self.extent = QueueExtent { min: first, next: end, last_end: 0 };
            self.was = end;
        }
        self.skip_below = log_min;
        self.touched = true;
        Ok(())
    }

    /// Replays one record with queue offset `number` into this queue. The log begins at `log_min`.
    pub(super) fn on_record(
        &mut self,
        files: &QueueFiles,
        log_min: u64,
        number: u64,
        entry: &QueueEntry,
    ) -> io::Result<()> {
        if entry.physical.0 < self.skip_below {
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

    /// Whether the queue offset `number` is suspicious, so that it is accepted only if the queue's next record
    /// continues from it. Following a corrupt offset backwards would drop entries, and following it far ahead could
    /// fill the disk with placeholder entries.
    fn needs_successor(&self, files: &QueueFiles, log_min: u64, number: u64) -> bool {
        let is_far = number > self.extent.next + files.file_size() / UNIT;
        let is_leap = is_far && !self.bases.contains(&files.base(number * UNIT));
        number < self.extent.next || is_leap && self.extent.last_end > log_min
    }

    /// Adds an entry at offset `number`, which may be before or beyond the queue's end.
    fn go_to(&mut self, files: &QueueFiles, log_min: u64, number: u64, entry: &QueueEntry) -> io::Result<()> {
        match number.cmp(&self.extent.next) {
            Ordering::Less => self.start_again(number),
            Ordering::Equal => {}
            Ordering::Greater => self.fill_gap(files, log_min, number, entry.physical.0)?,
        }
        self.add(files, number, entry)
    }

    /// Whether the queue can have reached offset `number`, given that each message takes a minimum of bytes in the log.
    /// A higher offset is corrupt, which no checksum detects, and following it would lose the queue.
    fn is_possible(&self, number: u64, entry: &QueueEntry) -> bool {
        let (next, from) = if self.known { (self.extent.next, self.extent.last_end) } else { (0, 0) };
        number.saturating_sub(next) <= entry.physical.0.saturating_sub(from) / OVERHEAD_V1 as u64
    }

    /// Reports a record with the impossible queue offset `found`. The record gets no entry.
    fn leave_out(&mut self, found: u64, entry: &QueueEntry) {
        let queue = self.name();
        let at = entry.physical;
        let next = self.extent.next;
        self.repairs.push(Repair::ImpossibleOffset { queue, at, next, found });
    }

    /// Rewinds the queue to an offset that the log has twice, because the topic was recreated or a broker reused the
    /// offset. The newer records win.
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

    /// If the log has no record of this queue, drops the queue's entries that still point into the log. Call it only
    /// after the whole log was read without corruption. Such entries remain if one crash lost their records, and a
    /// second one undid the queue's truncation.
    pub(super) fn drop_unvouched(&mut self, files: &QueueFiles, log_min: u64) -> io::Result<()> {
        if self.known || !self.repairs.is_empty() {
            return Ok(());
        }
        match self.last_record(files, self.extent.min, self.extent.next)? {
            Some(last) if last.end().0 > log_min => self.cut_to_log(files, log_min),
            _ => Ok(()),
        }
    }

    /// Finishes the replay of a log that spans `log_min..log_end`: writes and truncates the queue's files, and sets its
    /// offsets.
    pub(super) fn finish(mut self, files: &QueueFiles, log_min: u64, log_end: u64) -> io::Result<Finished> {
        match self.held.take() {
            // The queue's last record has a suspicious offset, and no later record confirms it. Accept the offset if it
            // is 0, as in a recreated topic, or if it repeats the previous record's.
            Some((held, entry)) if held == 0 || held + 1 == self.extent.next => {
                self.start_again(held);
                self.add(files, held, &entry)?;
            }
            Some((held, entry)) => self.leave_out(held, &entry),
            None => {}
        }
        self.write_piece(files)?;
        if !self.known {
            // The log has no record of this queue, so the entries on disk determine its next offset.
            let min = self.extent.min;
            let next = self.extent.next;
            self.extent.last_end = self.last_record(files, min, next)?.map_or(0, |last| last.end().0);
        }
        if self.extent.last_end > log_end {
            self.cut_to_log(files, log_end)?;
        }
        // Detect a next offset that is higher than the number of records the log could hold. It arises if a power cut
        // lost the queue's records and first files, and left a later file. It must be reset, or the next recovery would
        // treat a new record with that offset as corrupt.
        let is_baseless = self.extent.min == self.extent.next && self.extent.next > log_end / OVERHEAD_V1 as u64;
        if !self.known && (self.extent.next < self.floor || is_baseless) {
            // The queue's records and files are lost, so it restarts empty at the saved table's offset.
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
        // Always truncate the files of a queue that had records replayed or whose files are distrusted: that is cheaper
        // than checking for stale entries after its end.
        if self.touched || self.exit == Exit::Unclean && self.goes_on_behind(files, self.extent.next) {
            files.cut(&self.queue, self.extent.next * UNIT, &self.bases)?;
            self.bases.retain(|base| *base < self.extent.next * UNIT);
        }
        if self.exit == Exit::Unclean {
            self.rewrite_entries(files)?;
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

    /// Moves the replayed entries to new pages, since a failed fsync may have touched the ones that they were written to.
    fn rewrite_entries(&self, files: &QueueFiles) -> io::Result<()> {
        let written = self.written_from.saturating_mul(UNIT)..self.extent.next * UNIT;
        match self.bases.iter().try_for_each(|base| files.rewrite(&self.queue, *base, &written)) {
            // The store must open on a full disk. Only a copy-on-write one needs space here, and it keeps no failed pages.
            Err(error) if is_out_of_space(&error) => Ok(()),
            rewritten => rewritten,
        }
    }

    /// Removes expired queue files that a gap separates from the later ones. A power cut can undo the deletion of one
    /// file but not that of the next, and RocketMQ does not start with such a gap.
    fn remove_strays(&mut self, files: &QueueFiles) -> io::Result<()> {
        let first = files.base(self.extent.min * UNIT);
        let is_gap = |pair: &[u64]| pair[1] <= first && pair[0] + files.file_size() < pair[1];
        let strays = self.bases.windows(2).rposition(is_gap).map_or(0, |last| last + 1);
        self.bases.drain(..strays).try_for_each(|base| files.remove(&self.queue, base))
    }

    /// Whether the replay found offsets of this queue that have neither a record nor an entry.
    pub(super) fn lacks_entries(&self) -> bool {
        self.repairs.iter().any(|repair| matches!(repair, Repair::EntriesMissing { .. }))
    }

    fn name(&self) -> QueueName {
        QueueName { topic: Arc::clone(self.queue.topic()), id: self.queue.id() }
    }

    /// Starts the replay at `number`, the offset of the queue's first record in the log. Entries on disk stay if they
    /// lead up to it.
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

    /// Writes the buffered entries to the queue's files. After a clean exit, it skips the write if the files already
    /// match.
    fn write_piece(&mut self, files: &QueueFiles) -> io::Result<()> {
        if self.piece.is_empty() || self.lacks_first_file {
            return Ok(());
        }
        let at = self.piece_at * UNIT;
        let mut there = vec![0; self.piece.len()];
        let read = files.read(&self.queue, at, &mut there)?;
        // After a crash, write even matching entries. They may be only in the page cache, where a failed fsync leaves
        // them marked as clean.
        if self.exit == Exit::Unclean || there != self.piece || read < there.len() {
            let (old, _) = there.as_chunks::<CQ_UNIT_SIZE>();
            let (new, _) = self.piece.as_chunks::<CQ_UNIT_SIZE>();
            let wrong = old.iter().zip(new).filter(|(old, new)| old != new && QueueEntry::decode(old).is_some());
            self.replaced += wrong.count() as u64;
            match files.write(&self.queue, at, &self.piece) {
                Err(error) if is_out_of_space(&error) => {
                    // The store must open on a full disk, so that retention can make room.
                    self.disk_full = true;
                    return Ok(());
                }
                written => written?,
            }
            self.written_from = self.written_from.min(self.piece_at);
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

    /// Drops the queue's last entries as long as their records end after `log_end`.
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
