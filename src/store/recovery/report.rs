//! The report of what recovery did, for logging and for tests.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use super::plan::Exit;
use crate::proto::PhysicalOffset;

/// What opening a store found and changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryReport {
    pub exit: Exit,
    /// False if the store is new, or its format was an earlier one.
    pub had_format: bool,
    /// The position at which recovery began to read the log.
    pub read_from: PhysicalOffset,
    /// The log's end after recovery.
    pub log_end: PhysicalOffset,
    pub records_read: u64,
    /// The repairs that recovery made, and the losses that it found.
    pub repairs: Vec<Repair>,
}

impl RecoveryReport {
    /// The corrupt ranges of the log: where each begins, and where valid records resume.
    pub fn damage(&self) -> impl Iterator<Item = (PhysicalOffset, PhysicalOffset)> + '_ {
        self.repairs.iter().filter_map(|repair| match repair {
            Repair::Damage { at, resumed, .. } => Some((*at, *resumed)),
            _ => None,
        })
    }
}

/// One repair that recovery made, or one loss that it found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Repair {
    /// An empty segment file was removed. A crash had come between creating and sizing it.
    EmptySegmentRemoved { path: PathBuf },
    /// The last segment file was too short, and was extended to the segment size.
    SegmentSized {
        path: PathBuf,
        /// The file's length before the repair.
        was: u64,
        /// The file's length after the repair.
        is: u64,
    },
    /// A segment file after the log's end was removed.
    SegmentRemoved { path: PathBuf },
    /// The log ended with an incomplete record or batch, which was truncated.
    TailCut {
        /// The log's end after the truncation.
        at: PhysicalOffset,
        /// Why the truncated bytes were not a valid record.
        what: String,
    },
    /// Fsynced records in the middle of the log are corrupt. The records after them are kept.
    Damage {
        /// The position of the first corrupt record.
        at: PhysicalOffset,
        /// The position at which valid records resume.
        resumed: PhysicalOffset,
        /// Why the record is invalid.
        what: String,
    },
    /// A queue got entries that its files lacked.
    QueueExtended {
        queue: QueueName,
        /// The queue's next offset before the repair.
        was: u64,
        /// The queue's next offset after the repair.
        is: u64,
    },
    /// A queue was truncated, because its last entries pointed to records that are not in the log.
    QueueCut {
        queue: QueueName,
        /// The queue's next offset before the repair.
        was: u64,
        /// The queue's next offset after the repair.
        is: u64,
    },
    /// Entries of a queue did not match their records, and were rewritten.
    EntriesReplaced { queue: QueueName, count: u64 },
    /// The log lacks records of a queue. Their offsets got placeholder entries.
    EntriesMissing {
        queue: QueueName,
        /// The first missing offset.
        from: u64,
        /// The offset after the last missing one.
        to: u64,
    },
    /// A record has a queue offset that its queue cannot have reached. It gets no entry.
    ImpossibleOffset {
        queue: QueueName,
        /// Where the record begins.
        at: PhysicalOffset,
        /// The queue offset that was expected.
        next: u64,
        /// The queue offset in the record.
        found: u64,
    },
    /// The log holds two records with the same offset in one queue, because a broker reused it or the topic was
    /// recreated. The newer record wins.
    OffsetReused {
        queue: QueueName,
        /// The queue's next offset according to the older records.
        was: u64,
        /// The queue offset in the newer record.
        is: u64,
    },
}

/// Identifies a queue by topic and queue id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueueName {
    pub topic: Arc<str>,
    pub id: u32,
}

impl fmt::Display for QueueName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "queue {} of topic {}", self.id, self.topic)
    }
}

impl fmt::Display for Repair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Repair::EmptySegmentRemoved { path } => write!(f, "removed the empty segment {}", path.display()),
            Repair::SegmentSized { path, was, is } => {
                write!(f, "resized the segment {} from {was} to {is} bytes", path.display())
            }
            Repair::SegmentRemoved { path } => {
                write!(f, "removed {}, which was past the end of the log", path.display())
            }
            Repair::TailCut { at, what } => write!(f, "truncated the log at {}: {what}", at.0),
            Repair::Damage { at, resumed, what } => {
                write!(f, "the log is corrupt at {}: {what}; resumed at {}", at.0, resumed.0)
            }
            Repair::QueueExtended { queue, was, is } => write!(f, "extended {queue} from {was} to {is} entries"),
            Repair::QueueCut { queue, was, is } => write!(f, "truncated {queue} from {was} to {is} entries"),
            Repair::EntriesReplaced { queue, count } => write!(f, "replaced {count} wrong entries of {queue}"),
            Repair::EntriesMissing { queue, from, to } => {
                write!(f, "{queue} is missing messages {from} to {}", to.saturating_sub(1))
            }
            Repair::ImpossibleOffset { queue, at, next, found } => {
                write!(f, "{queue} has the impossible offset {found} at log position {}, expected {next}", at.0)
            }
            Repair::OffsetReused { queue, was, is } => {
                write!(f, "{queue} goes back from offset {was} to {is}: the log holds that offset twice")
            }
        }
    }
}
