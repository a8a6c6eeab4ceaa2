//! The store's errors. Each message includes its cause, so that it can stand alone in a log line or a response. No
//! error also returns that cause as its `source`, or an error chain would print it twice.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::index::IndexError;
use crate::proto::{PhysicalOffset, QueueOffset};

/// Whether an error says that there is no space: on the disk, or within a quota.
pub(crate) fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Whether an error says that too many files are open, for which there is no kind.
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

/// For `map_err`: names `path` in an error, and keeps its kind. An error that has a path keeps that one, since a step may
/// fail on another disk than the one it is about. A read that would only have to wait is no failure.
pub(super) fn at_path(path: &Path) -> impl FnOnce(io::Error) -> io::Error + '_ {
    move |error| {
        let has_path = error.get_ref().is_some_and(|inner| inner.is::<AtPath>() || inner.is::<Unreadable>());
        if has_path || error.kind() == io::ErrorKind::WouldBlock {
            return error;
        }
        io::Error::new(error.kind(), AtPath { path: path.to_owned(), error })
    }
}

/// Takes the path out of an error. `otherwise` stands for it if the error has none.
fn split_path(error: io::Error, otherwise: &Path) -> AtPath {
    error.downcast().unwrap_or_else(|error| AtPath { path: otherwise.to_owned(), error })
}

/// Why a store cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// Another process, perhaps a Java broker, has it open.
    #[error("store {} is in use by another process", .root.display())]
    Locked {
        /// The store's root.
        root: PathBuf,
    },
    /// Another broker writes a folder of this store, such as that of the commit log.
    #[error("{} is in use by another broker", .directory.display())]
    FolderLocked {
        /// The folder.
        directory: PathBuf,
    },
    /// The folder holds data of Apache RocketMQ that metaq cannot serve.
    #[error("{} holds {what}, which metaq does not support", .path.display())]
    Unserved {
        /// Where the data is.
        path: PathBuf,
        /// What it is.
        what: String,
        /// What an operator can do.
        way_out: &'static str,
    },
    /// An option that no store can be opened with.
    #[error("{what}")]
    Options {
        /// What is wrong with which option.
        what: String,
    },
    /// A file that does not belong where it lies.
    #[error("{} {what}", .path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        what: String,
    },
    /// A segment in the middle of the log is missing.
    #[error("the commit log has a gap: no file begins at {expected}, the next begins at {found}")]
    Gap {
        /// Where the missing segment begins.
        expected: u64,
        /// Where the next one does.
        found: u64,
    },
    /// The store had a log, and has none. To begin a new one would set back the offsets of all groups, for good.
    #[error("this store had messages, but {} holds no commit log segment", .directory.display())]
    LogMissing {
        /// Where it was looked for.
        directory: PathBuf,
    },
    /// The store was closed with a longer log than its files hold.
    #[error("the commit log reached position {needed}, but the files in {} end at {limit}", .directory.display())]
    LogIncomplete {
        /// Where the files are.
        directory: PathBuf,
        /// Where the last one ends.
        limit: u64,
        /// Where the last record ended.
        needed: u64,
    },
    /// The device cannot give back what was written.
    #[error("cannot read {} at byte {at}: {error}", .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Where the read began, in the file.
        at: u64,
        /// What the disk said.
        error: io::Error,
    },
    /// The disk refused.
    #[error("cannot {action} {}: {error}", .path.display())]
    Io {
        /// What was tried.
        action: &'static str,
        /// On which file or directory.
        path: PathBuf,
        /// What the disk said.
        error: io::Error,
    },
}

impl OpenError {
    /// For `map_err`: the disk refused to `action` the file at `path`, unless the error names another.
    pub(crate) fn io<'a>(action: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> OpenError + 'a {
        move |error| match error.downcast() {
            Ok(Unreadable { path, at, error }) => OpenError::Unreadable { path, at, error },
            Err(error) => {
                let AtPath { path, error } = split_path(error, path);
                OpenError::Io { action, path, error }
            }
        }
    }

    /// What to do about it, where that is known.
    pub fn hint(&self) -> Option<&'static str> {
        let queue = |path: &Path| path.components().any(|part| part.as_os_str() == "consumequeue");
        match self {
            OpenError::Locked { .. } => Some("stop that broker, or choose another directory with --data DIR"),
            OpenError::FolderLocked { .. } => {
                Some("stop that broker, or give each broker its own storePathRootDir and storePathCommitLog")
            }
            OpenError::Unserved { way_out, .. } => Some(way_out),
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

/// Why a running store does not do what it was asked to.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// It takes no writes at present; the text names the reason, the limit and the directory.
    #[error("{reason}")]
    Refused {
        /// Whether and when writes may work again.
        refusal: Refusal,
        /// The reason in words.
        reason: Arc<str>,
    },
    /// The record, or the client batch it is part of, can never be stored here.
    #[error("a message of {bytes} bytes cannot be stored, the limit is {limit}")]
    TooLarge {
        /// Bytes of the record or of the whole batch.
        bytes: u64,
        /// The most that could be stored.
        limit: u64,
    },
    /// A record is not as it was written, and is being looked for elsewhere.
    #[error("the record at {} is corrupt; a repair from another replica is in progress", .at.0)]
    Damaged {
        /// Where it lies in the log.
        at: PhysicalOffset,
    },
    /// The bytes given for a record are not one.
    #[error("the bytes to append are not a record")]
    Malformed,
    /// The topic was deleted after the queue's handle was taken.
    #[error("queue {queue_id} of topic {topic} was deleted")]
    QueueDeleted {
        /// The topic.
        topic: Arc<str>,
        /// The queue.
        queue_id: u32,
    },
    /// The topic cannot be a directory's name, or the queue's number is above 2³¹ − 1.
    #[error("queue {queue_id} of topic `{topic}` is not a valid queue")]
    NoSuchQueue {
        /// The topic.
        topic: Arc<str>,
        /// The queue.
        queue_id: u32,
    },
    /// More queues than `queues_max`.
    #[error("the store is at its limit of {limit} queues")]
    TooManyQueues {
        /// The limit.
        limit: usize,
    },
    /// Consumers may have read what was to be taken back.
    #[error("the log is confirmed up to {} and cannot be truncated below that", .confirmed.0)]
    Confirmed {
        /// Up to where.
        confirmed: PhysicalOffset,
    },
    /// Nothing readable lies at this position.
    #[error("no message begins at position {} of the commit log", .at.0)]
    NoRecord {
        /// The position asked for.
        at: PhysicalOffset,
    },
    /// The message has left the local log, and has to be loaded from the bucket first.
    #[error("message {} of queue {queue_id} of topic {topic} is being loaded from the bucket; try again", .offset.0)]
    InBucket {
        /// The topic.
        topic: Arc<str>,
        /// The queue.
        queue_id: u32,
        /// The first offset that the read needs.
        offset: QueueOffset,
    },
    /// The message has left the local log, and the bucket does not give it at present.
    #[error("cannot read from the bucket: {what}")]
    Bucket {
        /// Why not.
        what: Arc<str>,
    },
    /// The disk refused to read or to write.
    #[error("cannot {action}: {error}")]
    Io {
        /// What was tried.
        action: &'static str,
        /// What the disk said.
        error: Arc<io::Error>,
    },
}

impl StoreError {
    pub(crate) fn io(action: &'static str) -> impl FnOnce(io::Error) -> StoreError {
        move |error| StoreError::Io { action, error: Arc::new(error) }
    }

    /// The same for an error that does not name its [path](at_path) yet.
    pub(super) fn io_at<'a>(action: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> StoreError + 'a {
        move |error| StoreError::io(action)(at_path(path)(error))
    }

    pub(crate) fn index(error: IndexError) -> StoreError {
        StoreError::Io { action: "use the index", error: Arc::new(io::Error::other(error)) }
    }

    /// Whether the same request may succeed later without anybody changing it.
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
    /// The next segment cannot be made; tried again with the next message.
    NoSegment,
    /// Consume-queue files cannot be written; ends when they can.
    QueueFiles,
    /// The store is closing.
    Closing,
    /// Too few slaves have what is there already.
    NotReplicated,
    /// The log is a copy of a master's: only what the master has is appended.
    Following,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn io_3_an_error_keeps_its_first_path_and_its_kind() {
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
