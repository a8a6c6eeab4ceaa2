//! Reads the messages of a lite topic. A read names an *incarnation*: the lite topic from its first message until it
//! expires. A name that is used again gets a new one.

use std::io;

use super::run::{Entry, Run};
use super::table::Table;
use crate::env::Canary;
use crate::proto::PhysicalOffset;
use crate::proto::message::{BodyCrc, Parsed, lite, parse};
use crate::store::error::{StoreError, is_out_of_descriptors};
use crate::store::{Store, Wait};

/// A request to read a range of offsets from a lite topic. It names the topic by its incarnation id, which changes when
/// the topic expires and is used again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LiteReadRequest {
    pub incarnation: u64,
    pub from: u64,
    /// The exclusive end of the range of offsets.
    pub to: u64,
    pub messages_max: usize,
    /// The limit on the total size of the records. The first record is read whatever its size.
    pub bytes_max: usize,
}

/// The result of reading a lite topic.
#[derive(Debug, Default)]
pub(crate) struct LiteRead {
    pub records: Vec<u8>,
    pub offsets: Vec<u64>,
    /// The offset for the next read. Messages below it that were not returned have expired or are corrupt.
    pub next: u64,
}

impl Store {
    /// Reads messages of a lite topic, up to the first unconfirmed one. A short result does not mean that the topic has
    /// ended.
    ///
    /// # Errors
    /// Only if nothing was read. With [`Wait::Never`], a read that would block on an index file fails with an error for
    /// which [`StoreError::is_cold`] is true.
    pub(crate) fn read_lite(&self, wait: Wait, request: LiteReadRequest) -> Result<LiteRead, StoreError> {
        let mut read = LiteRead { next: request.from, ..LiteRead::default() };
        let (entries, end) = self
            .lite_entries(wait, request)
            .map_err(|error| StoreError::io_at("read the index of lite topics", &self.lite_folder())(error))?;
        if entries.is_empty() {
            read.next = end.min(request.to).max(request.from);
        }
        for entry in entries {
            if entry.offset >= request.to {
                read.next = request.to;
                break;
            }
            let is_full = !read.records.is_empty() && read.records.len() + entry.size as usize > request.bytes_max;
            if is_full || entry.position + u64::from(entry.size) > self.log.confirmed() {
                break;
            }
            match self.read_lite_record(wait, &entry, &mut read.records) {
                Ok(true) => read.offsets.push(entry.offset),
                Ok(false) => {}
                Err(error) if read.offsets.is_empty() => return Err(error),
                Err(_) => break,
            }
            read.next = entry.offset + 1;
        }
        Ok(read)
    }

    /// A lite topic's first offset from `from` on that retention has not deleted. It may block on reading index files.
    pub(crate) fn first_lite_offset(&self, incarnation: u64, from: u64) -> io::Result<u64> {
        Ok(self.first_lite_message(incarnation, from)?.0)
    }

    /// Like [`Store::first_lite_offset`], with the position of the message if there is one.
    pub(crate) fn first_lite_message(&self, incarnation: u64, mut from: u64) -> io::Result<(u64, Option<u64>)> {
        loop {
            let request = LiteReadRequest { incarnation, from, to: u64::MAX, messages_max: 1, bytes_max: 0 };
            let (entries, end) = self.lite_entries(Wait::ForDevice, request)?;
            match entries.first() {
                Some(entry) if entry.position < self.log.min() => from = entry.offset + 1,
                Some(entry) => return Ok((entry.offset, Some(entry.position))),
                None => return Ok((end.max(from), None)),
            }
        }
    }

    /// The offset after a lite topic's last confirmed message.
    pub(crate) fn confirmed_lite_end(&self, incarnation: &super::IncarnationView) -> u64 {
        let confirmed = self.log.confirmed();
        let table = self.lite.table();
        let unconfirmed = table.in_memory(incarnation.id, 0).rev().take_while(|entry| entry.position >= confirmed);
        unconfirmed.last().map_or(incarnation.next, |first| first.offset.min(incarnation.next))
    }

    /// Returns a lite topic's oldest remaining index entries from the requested offset on, and the offset up to which
    /// its entries have been written to index files.
    fn lite_entries(&self, wait: Wait, request: LiteReadRequest) -> io::Result<(Vec<Entry>, u64)> {
        let LiteReadRequest { incarnation, from, messages_max, .. } = request;
        let (mut oldest, in_runs) = {
            let table = self.lite.table();
            if table.is_loading {
                return Err(io::Error::other("it is being rebuilt; try again"));
            }
            (Vec::from_iter(table.in_memory(incarnation, from).take(messages_max)), table.in_runs(incarnation))
        };
        let mut below = if from < in_runs.next { in_runs.below } else { 0 };
        while oldest.first().is_none_or(|first| first.offset > from) {
            let Some(run) = self.newest_run(&self.lite.table(), incarnation, below) else { break };
            wait.check()?;
            let found = self.find_in(run, request)?;
            below = found.first().map_or(run.start, |first| first.earlier_below.min(run.start));
            if !found.is_empty() {
                oldest = found;
            }
        }
        Ok((oldest, in_runs.next))
    }

    fn newest_run(&self, table: &Table, incarnation: u64, below: u64) -> Option<Run> {
        let (_, run) = table.runs.range(..below).next_back()?;
        Some(*run).filter(|run| run.end > incarnation && run.start >= self.log.min())
    }

    fn find_in(
        &self,
        run: Run,
        LiteReadRequest { incarnation, from, messages_max, .. }: LiteReadRequest,
    ) -> io::Result<Vec<Entry>> {
        let folder = self.lite_folder();
        match run.open(&*self.env.disk, &folder).and_then(|file| file.find(incarnation, from, messages_max)) {
            Err(_) if run.start < self.log.min() || self.env.canary(Canary::LiteCorruptRunSkipped) => Ok(Vec::new()),
            Err(error) if !is_out_of_descriptors(&error) => {
                if self.lite.table().corrupt_runs.insert(run.start) {
                    tracing::warn!(file = %run.path(&folder).display(), %error, "cannot read a run of the lite index");
                }
                Err(io::Error::other("a part of it is being rebuilt; try again"))
            }
            found => found,
        }
    }

    /// Appends the record of `entry` to `out`. Returns `false` if it has expired, or is corrupt and no repair is
    /// pending.
    fn read_lite_record(&self, wait: Wait, entry: &Entry, out: &mut Vec<u8>) -> Result<bool, StoreError> {
        let start = out.len();
        let read =
            self.log.read(wait, self.log.confirmed(), &self.log.segments(), entry.position, entry.size as usize, out);
        if !read.map_err(StoreError::io("read the commit log"))? {
            return Ok(false);
        }
        let place = match parse(&out[start..], BodyCrc::VerifyRecord) {
            Ok(Parsed::Record(record)) => lite::place_of(&record),
            _ => None,
        };
        if place.is_some_and(|place| (place.incarnation, place.offset) == (entry.incarnation, entry.offset)) {
            return Ok(true);
        }
        out.truncate(start);
        let at = PhysicalOffset(entry.position);
        if self.report_corruption(at) {
            return Err(StoreError::Damaged { at });
        }
        tracing::warn!(position = at.0, "skipped a corrupt message of a lite topic");
        Ok(false)
    }
}
