//! The store's errors. Each message includes its cause, so that it can stand alone in a log line or a response. No
//! error also returns that cause as its `source`, or an error chain would print it twice.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::index::IndexError;
use crate::proto::{PhysicalOffset, QueueOffset};

/// Whether an error says that too many files are open. `io::ErrorKind` has no variant for that.
pub(crate) fn is_out_of_descriptors(error: &io::Error) -> bool {
    const ENFILE: i32 = 23;
    const EMFILE: i32 = 24;
    let named = error.get_ref().and_then(|inner| inner.downcast_ref::<AtPath>());
    matches!(named.map_or(error, |named| &named.error).raw_os_error(), Some(ENFILE | EMFILE))
}

/// Carried in an [`io::Error`]: the file or folder on which it happened.
#[derive(Debug, thiserror::Error)]
#[error("{}: {error}", .path.display())]
struct AtPath {
    path: PathBuf,
    error: io::Error,
}

/// For `map_err`: adds `path` to an error, and keeps its kind. An error that already has a path keeps it, since the
/// failure may be on another disk. `WouldBlock` passes unchanged, because it is no failure.
pub(super) fn at_path(path: &Path) -> impl FnOnce(io::Error) -> io::Error + '_ {
    move |error| {
        let has_path = error.get_ref().is_some_and(|inner| inner.is::<AtPath>() || inner.is::<Unreadable>());
        if has_path || error.kind() == io::ErrorKind::WouldBlock {
            return error;
        }
        io::Error::new(error.kind(), AtPath { path: path.to_owned(), error })
    }
}

/// Splits an error into its path and its cause. Uses the path `otherwise` if the error has none.
fn split_path(error: io::Error, otherwise: &Path) -> AtPath {
    error.downcast().unwrap_or_else(|error| AtPath { path: otherwise.to_owned(), error })
}

/// Why a store cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// Another process, perhaps a Java broker, has the store open.
    #[error("store {} is in use by another process", .root.display())]
    Locked { root: PathBuf },
    /// Another broker writes a folder of this store, such as that of the commit log.
    #[error("{} is in use by another broker", .directory.display())]
    FolderLocked { directory: PathBuf },
    /// The folder holds data of Apache RocketMQ that metaq cannot serve.
    #[error("{} holds {what}, which metaq does not support", .path.display())]
    Unserved {
        path: PathBuf,
        /// A description of the unsupported data.
        what: String,
        /// Advice for the operator, which is shown as a hint.
        way_out: &'static str,
    },
    /// A later release has written the store.
    #[error(
        "the store in {} has format {format}, and this release of metaq reads formats up to {}",
        .root.display(),
        super::format::CURRENT
    )]
    LaterFormat { root: PathBuf, format: u32 },
    /// An option has an invalid value.
    #[error("{what}")]
    Options { what: String },
    /// A file in the commit log's directory has an unexpected name or size.
    #[error("{} {what}", .path.display())]
    Foreign {
        path: PathBuf,
        /// What is wrong with the file.
        what: String,
    },
    /// A segment in the middle of the log is missing.
    #[error("the commit log has a gap: no file begins at {expected}, the next begins at {found}")]
    Gap {
        /// Where the missing segment begins.
        expected: u64,
        /// Where the next existing segment begins.
        found: u64,
    },
    /// The store once had a commit log, but no segment is left. Starting a new log would permanently reset the offsets
    /// of all consumer groups.
    #[error("this store had messages, but {} holds no commit log segment", .directory.display())]
    LogMissing { directory: PathBuf },
    /// The store was closed with a longer log than its files hold.
    #[error("the commit log reached position {needed}, but the files in {} end at {limit}", .directory.display())]
    LogIncomplete {
        directory: PathBuf,
        /// The log position at which the last segment file ends.
        limit: u64,
        /// The log position at which the last record ended when the store was closed.
        needed: u64,
    },
    /// Reading a file failed, for example on a bad sector.
    #[error("cannot read {} at byte {at}: {error}", .path.display())]
    Unreadable {
        path: PathBuf,
        /// Where the read began, in the file.
        at: u64,
        error: io::Error,
    },
    /// A file operation failed.
    #[error("cannot {action} {}: {error}", .path.display())]
    Io {
        /// The operation that failed, as words for the message.
        action: &'static str,
        path: PathBuf,
        error: io::Error,
    },
}

impl OpenError {
    /// For `map_err`: builds the error for a failed `action` on `path`. If the I/O error already names a path, that one
    /// is used.
    pub(crate) fn io<'a>(action: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> OpenError + 'a {
        move |error| match error.downcast() {
            Ok(Unreadable { path, at, error }) => OpenError::Unreadable { path, at, error },
            Err(error) => {
                let AtPath { path, error } = split_path(error, path);
                OpenError::Io { action, path, error }
            }
        }
    }

    /// Advice for the operator on how to fix this error, if there is any.
    pub fn hint(&self) -> Option<&'static str> {
        let queue = |path: &Path| path.components().any(|part| part.as_os_str() == "consumequeue");
        match self {
            OpenError::Locked { .. } => Some("stop that broker, or choose another directory with --data DIR"),
            OpenError::FolderLocked { .. } => {
                Some("stop that broker, or give each broker its own storePathRootDir and storePathCommitLog")
            }
            OpenError::Unserved { way_out, .. } => Some(way_out),
            OpenError::LaterFormat { .. } => {
                Some("use the release that last ran on this store, or a later one; the store is unchanged")
            }
            OpenError::LogMissing { .. } => Some(
                "check that storePathCommitLog is right and its disk is mounted; to continue without the messages, \
                 start on a new directory with copies of only config/topics.json and config/subscriptionGroup.json",
            ),
            OpenError::LogIncomplete { .. } => Some(
                "put all commit log segments into this directory; if they are lost, create an empty file `abort` in \
                 the store's directory: the next start recovers what is left and lowers the consumer offsets",
            ),
            OpenError::Unreadable { path, .. } if queue(path) => {
                Some("move the file's directory away and restart: the queue is rebuilt from the log")
            }
            OpenError::Unreadable { .. } => Some(
                "check the kernel log for a device error; replace the file with a copy of its readable parts (`dd \
                 conv=noerror,sync bs=4096` fills the rest with zeros) and restart: only the messages in the \
                 unreadable parts are lost, and those behind them that the checkpoint does not cover yet",
            ),
            OpenError::Io { action: "open the index", .. } => {
                Some("move the directory away and restart: the index is rebuilt from the log")
            }
            _ => None,
        }
    }
}

/// Carried in an [`io::Error`]: which file could not be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {} at byte {at}: {error}", .path.display())]
pub(crate) struct Unreadable {
    path: PathBuf,
    at: u64,
    error: io::Error,
}

impl Unreadable {
    /// For `map_err`: reading the file at `path` from byte `at` on failed.
    pub(crate) fn at(path: &Path, at: u64) -> impl FnOnce(io::Error) -> io::Error + '_ {
        move |error| {
            let AtPath { path, error } = split_path(error, path);
            io::Error::new(error.kind(), Unreadable { path, at, error })
        }
    }
}

/// An error of an open store.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The store rejects writes at present. The text names the reason, and any limit and directory.
    #[error("{reason}")]
    Refused {
        /// Whether and when writes may work again.
        refusal: Refusal,
        reason: Arc<str>,
    },
    /// The record, or the client batch that it belongs to, exceeds the size limit.
    #[error("a message of {bytes} bytes cannot be stored, the limit is {limit}")]
    TooLarge {
        /// Bytes of the record or of the whole batch.
        bytes: u64,
        limit: u64,
    },
    /// A record is corrupt, and a copy is being fetched from another replica.
    #[error("the record at {} is corrupt; a repair from another replica is in progress", .at.0)]
    Damaged { at: PhysicalOffset },
    /// The bytes to append are not a valid record.
    #[error("the bytes to append are not a record")]
    Malformed,
    /// The topic was deleted after the queue's handle was taken.
    #[error("queue {queue_id} of topic {topic} was deleted")]
    QueueDeleted { topic: Arc<str>, queue_id: u32 },
    /// The topic is not a valid directory name, or the queue id is above 2³¹ − 1.
    #[error("queue {queue_id} of topic `{topic}` is not a valid queue")]
    NoSuchQueue { topic: Arc<str>, queue_id: u32 },
    /// Creating the queue would exceed `queues_max`.
    #[error("the store is at its limit of {limit} queues")]
    TooManyQueues { limit: usize },
    /// A truncation would remove confirmed records, which consumers may have read.
    #[error("the log is confirmed up to {} and cannot be truncated below that", .confirmed.0)]
    Confirmed { confirmed: PhysicalOffset },
    /// No readable record begins at this position.
    #[error("no message begins at position {} of the commit log", .at.0)]
    NoRecord { at: PhysicalOffset },
    /// The message has left the local log, and has to be loaded from the bucket first.
    #[error("message {} of queue {queue_id} of topic {topic} is being loaded from the bucket; try again", .offset.0)]
    InBucket {
        topic: Arc<str>,
        queue_id: u32,
        /// The first offset that the read needs.
        offset: QueueOffset,
    },
    /// The message has left the local log, and cannot be read from object storage at present.
    #[error("cannot read from the bucket: {what}")]
    Bucket { what: Arc<str> },
    /// A read or write on the disk failed.
    #[error("cannot {action}: {error}")]
    Io {
        /// The operation that failed, as words for the message.
        action: &'static str,
        error: Arc<io::Error>,
    },
}

impl StoreError {
    pub(crate) fn io(action: &'static str) -> impl FnOnce(io::Error) -> StoreError {
        move |error| StoreError::Io { action, error: Arc::new(error) }
    }

    /// Like [`StoreError::io`], and adds `path` if the I/O error [has none](at_path) yet.
    pub(super) fn io_at<'a>(action: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> StoreError + 'a {
        move |error| StoreError::io(action)(at_path(path)(error))
    }

    pub(crate) fn index(error: IndexError) -> StoreError {
        StoreError::Io { action: "use the index", error: Arc::new(io::Error::other(error)) }
    }

    /// Whether the same request may succeed later without anybody changing it.
    #[cfg(feature = "internals")]
    pub fn retryable(&self) -> bool {
        matches!(
            self,
            StoreError::Refused { refusal: Refusal::DiskFull | Refusal::NoSegment, .. }
                | StoreError::InBucket { .. }
                | StoreError::Bucket { .. }
        )
    }
}

/// Why a store takes no writes. Reads go on in every case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Refusal {
    /// A write or sync of the log failed: what is on disk is uncertain until the store is opened again.
    Poisoned,
    /// The partition is fuller than `diskSpaceWarningLevelRatio`; ends when there is space again.
    DiskFull,
    /// The next segment cannot be created. The next send tries again.
    NoSegment,
    /// Consume-queue files cannot be written; ends when they can.
    QueueFiles,
    /// The store is closing.
    Closing,
    /// Too few slaves have replicated the records that are already stored.
    NotReplicated,
    /// The broker is a slave: its log accepts only records that are replicated from the master.
    Following,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::ballast::is_out_of_space;

    #[test]
    fn an_error_keeps_its_first_path_and_its_kind() {
        let log = Path::new("/log/0");
        let root = Path::new("/root");
        let failed = || at_path(log)(io::Error::new(io::ErrorKind::StorageFull, "full"));
        assert!(is_out_of_space(&failed()));
        assert!(is_out_of_descriptors(&at_path(log)(io::Error::from_raw_os_error(24))));
        assert_eq!(StoreError::io_at("save", root)(failed()).to_string(), "cannot save: /log/0: full");
        assert_eq!(OpenError::io("load", root)(failed()).to_string(), "cannot load /log/0: full");
        assert_eq!(Unreadable::at(log, 7)(failed()).to_string(), "cannot read /log/0 at byte 7: full");
    }
}
