//! Finds the records of messages in the commit log on one simulated disk.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use metaq::proto::message::parse;
use metaq::proto::message::record::{BodyCrc, Parsed};

use crate::disk::Drive;
use crate::history::Message;
use crate::well_known::LOG;

/// One record of a log.
#[derive(Clone, Debug)]
pub(crate) struct Stored {
    /// The record's physical offset.
    pub at: u64,
    /// The record's queue id and queue offset.
    pub place: (u32, u64),
    segment: PathBuf,
    in_segment: u64,
    bytes: Vec<u8>,
}

impl Stored {
    /// Whether this disk's page cache has the same bytes at the same offset.
    pub(crate) fn is_cached_on(&self, disk: &Drive) -> bool {
        disk.peek_cached(&self.segment, self.in_segment, self.bytes.len()).as_ref() == Some(&self.bytes)
    }

    /// Whether this disk has the record's bytes at the same offset, and they would survive a power cut.
    pub(crate) fn is_durable_on(&self, disk: &Drive) -> bool {
        disk.peek_durable(&self.segment, self.in_segment, self.bytes.len()).as_ref() == Some(&self.bytes)
    }
}

/// An index of one commit log by message number. Each record is read only once, so after a truncation the index is
/// stale and must be replaced.
#[derive(Default)]
pub(crate) struct LogIndex {
    end: u64,
    records: BTreeMap<Message, Vec<Stored>>,
}

impl LogIndex {
    /// Reads the records that were appended since the last call.
    pub(crate) fn update(&mut self, disk: &Drive) -> &LogIndex {
        let segments = segments(disk);
        let current = segments.partition_point(|base| *base <= self.end).saturating_sub(1);
        for (index, base) in segments.iter().enumerate().skip(current) {
            if index > current && self.end != *base {
                break;
            }
            self.end = self.end.max(*base);
            let segment = Path::new(LOG).join(format!("{base:020}"));
            while self.read_record(disk, &segment, self.end - base).is_some() {}
        }
        self
    }

    /// The physical offset at which the last complete record ends.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// The records whose body begins with this message's number.
    pub(crate) fn of(&self, message: Message) -> &[Stored] {
        self.records.get(&message).map_or(&[], Vec::as_slice)
    }

    /// The record at this queue id and queue offset of a topic.
    pub(crate) fn at(&self, topic: &str, place: (u32, u64)) -> Option<&Stored> {
        let is_of_topic = |stored: &Stored| matches!(parse(&stored.bytes, BodyCrc::Trust), Ok(Parsed::Record(record)) if record.topic() == topic);
        self.records.values().flatten().find(|stored| stored.place == place && is_of_topic(stored))
    }

    /// The indexed record with the highest physical offset.
    pub(crate) fn last(&self) -> Option<&Stored> {
        self.records.values().flatten().max_by_key(|stored| stored.at)
    }

    fn read_record(&mut self, disk: &Drive, segment: &Path, in_segment: u64) -> Option<()> {
        let size = u32::from_be_bytes(*disk.peek_cached(segment, in_segment, 4)?.first_chunk()?);
        let bytes = disk.peek_cached(segment, in_segment, size as usize)?;
        if let Parsed::Record(record) = parse(&bytes, BodyCrc::Trust).ok()? {
            let place = (record.queue_id() as u32, record.queue_offset().0);
            if let Some(message) = record.body().first_chunk().map(|number| u64::from_be_bytes(*number)) {
                let stored = Stored { at: self.end, place, segment: segment.to_owned(), in_segment, bytes };
                self.records.entry(message).or_default().push(stored);
            }
        }
        self.end += u64::from(size);
        Some(())
    }
}

/// The physical offsets at which a disk's segments begin, in order.
pub(crate) fn segments(disk: &Drive) -> Vec<u64> {
    disk.peek_names(Path::new(LOG)).iter().filter_map(|name| name.parse().ok()).collect()
}
