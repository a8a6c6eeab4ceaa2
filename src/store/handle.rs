//! [`Store`]: the shared handle through which any thread reads, without waiting for the log writer.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::Mutex;

use super::batch::TagsCode;
use super::commit_log::CommitLog;
use super::consume_queue::{ConsumeQueue, QueueFiles};
use super::damage::CorruptRecords;
use super::deleted_topics::DeletedTopics;
use super::error::{Refusal, StoreError};
use super::holds::Holds;
use super::index::IndexService;
use super::lite::Lite;
use super::old_ends::OldEndsFile;
use super::options::{FlushMode, StoreOptions};
use super::preload::Preload;
use super::queues::Queues;
use super::seldom::LogRateLimit;
use super::state::WriteState;
use super::tier::Tiering;
use super::{derive, paths};
use crate::env::{Env, FileLock, Millis};
use crate::proto::PhysicalOffset;
use crate::proto::controller::Fitness;

/// An open store. Appending is [`super::LogWriter`]'s; everything here may be called from any thread at any time.
pub struct Store {
    pub(crate) env: Env,
    pub(crate) options: StoreOptions,
    /// Whether the previous process closed the store cleanly.
    pub(crate) was_closed: bool,
    pub(crate) log: CommitLog,
    pub(crate) queues: Queues,
    pub(crate) files: QueueFiles,
    pub(crate) index: Option<IndexService>,
    /// The value for the checkpoint's `indexMsgTimestamp`: the store time up to which the full files of the key index
    /// are fsynced.
    pub(crate) index_synced: AtomicI64,
    /// The store time of the log's last record. No later record gets an earlier one.
    pub(crate) last_store_time: AtomicI64,
    /// The log position up to which records are in the key index.
    pub(crate) dispatched: AtomicU64,
    /// Records below this have their queue entries in synced files.
    pub(crate) queues_synced: AtomicU64,
    /// The log position that the saved table of queue lengths covers. On a full disk it lags behind `queues_synced`.
    pub(crate) queue_table_end: AtomicU64,
    /// Whether queues were deleted or renumbered since the table of queue lengths was saved. The log does not record
    /// such changes.
    pub(crate) queues_changed: AtomicBool,
    /// The tombstones of deleted topics. The lock is held while their file is saved, and no other lock is taken
    /// meanwhile.
    pub(crate) deleted_topics: futures::lock::Mutex<DeletedTopics>,
    pub(super) old_ends_file: futures::lock::Mutex<OldEndsFile>,
    /// Retention keeps the records from this position on, because some still wait for delivery. See [`Store::pin`].
    pub(crate) pinned: AtomicU64,
    /// Retention keeps the log from this position on, because the journal that stores the state of POP consumers still
    /// needs those records.
    pub(crate) journal_pinned: AtomicU64,
    /// The end of the newest segment that retention has tried to delete, whether or not it could.
    pub(crate) unwanted: AtomicU64,
    /// What keeps segments beyond `fileReservedTime`: topics with a longer `reserve.time`, undelivered delayed
    /// messages, and open transactions.
    pub(crate) holds: Holds,
    pub(crate) tier: Tiering,
    pub(crate) lite: Lite,
    /// Whether allocating a segment has failed for lack of space since the last pass of retention.
    pub(crate) no_space: AtomicBool,
    /// The size of each segment. An empty slave may replace it with its master's.
    pub(super) segment_size: AtomicU64,
    /// Whether no setting fixes the segment size, so that an empty slave may adopt its master's.
    pub(super) is_segment_size_open: AtomicBool,
    /// The largest record that may be appended. It grows when `maxMessageSize` is raised.
    pub(super) record_size_max: AtomicU64,
    /// How suitable the replica that could replace this master is for that role, by its disk and clock. See
    /// [`Store::await_successor`].
    pub(crate) successor: Mutex<Option<Fitness>>,
    /// Whether this process has allocated the [`ballast`](super::ballast) file (reserved disk space).
    pub(crate) has_ballast: AtomicBool,
    /// The corrupt records that have been found.
    pub(crate) corrupt_records: CorruptRecords,
    /// The position from which this process has written the log, so that recent records need no checksum verification.
    /// A failed fsync sets it to `u64::MAX`.
    pub(crate) trusted_from: AtomicU64,
    /// The rate limit for log lines about corrupt messages.
    pub(crate) corruption_log_limit: LogRateLimit,
    pub(crate) preload: Mutex<Preload>,
    pub(crate) state: WriteState,
    pub(crate) counters: Counters,
    pub(crate) lock: Mutex<Option<Box<dyn FileLock>>>,
}

/// Counts since the store was opened.
#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) messages_appended: AtomicU64,
    pub(crate) bytes_appended: AtomicU64,
    pub(crate) messages_read: AtomicU64,
    pub(crate) bytes_read: AtomicU64,
    pub(crate) syncs: AtomicU64,
}

/// A copy of the store's counters and sizes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// Messages stored since the start.
    pub messages_appended: u64,
    /// The total size of the records stored since the start.
    pub bytes_appended: u64,
    /// Messages read by [`Store::read`].
    pub messages_read: u64,
    /// The total size of the records read by [`Store::read`].
    pub bytes_read: u64,
    /// Successful syncs of the log.
    pub syncs: u64,
    pub queues: usize,
    pub segments: usize,
}

impl Store {
    pub(crate) fn last_store_time(&self) -> Millis {
        Millis(self.last_store_time.load(Ordering::Relaxed))
    }

    /// What the store was opened with.
    pub fn options(&self) -> &StoreOptions {
        &self.options
    }

    pub fn flush_mode(&self) -> FlushMode {
        self.options.flush
    }

    /// Returns a consume queue, or `None` if it has not been created.
    pub fn queue(&self, topic: &str, queue_id: u32) -> Option<Arc<ConsumeQueue>> {
        self.queues.get(topic, queue_id)
    }

    /// The offset that a queue's next message gets, counting unconfirmed messages, or 0 if there is no such queue.
    /// Consumer offsets are compared with this, because messages that a group consumed at another replica may still be
    /// unconfirmed here.
    pub fn stored_end(&self, topic: &str, queue_id: i32) -> i64 {
        let queue = u32::try_from(queue_id).ok().and_then(|id| self.queue(topic, id));
        queue.map_or(0, |queue| i64::try_from(queue.stored_end().0).unwrap_or(i64::MAX))
    }

    /// Returns a consume queue, and creates it if it is missing. It takes no disk space before its first message. Keep
    /// the handle: looking it up costs more than storing a message.
    pub fn queue_or_create(&self, topic: &str, queue_id: u32) -> Result<Arc<ConsumeQueue>, StoreError> {
        if !paths::is_directory_name(topic) || i32::try_from(queue_id).is_err() {
            return Err(StoreError::NoSuchQueue { topic: topic.into(), queue_id });
        }
        self.queues.get_or_create(topic, queue_id)
    }

    /// The queues of a topic in order.
    pub fn queues_of(&self, topic: &str) -> Vec<Arc<ConsumeQueue>> {
        self.queues.of_topic(topic)
    }

    /// Every topic that has a queue, in order.
    pub fn topics(&self) -> Vec<Arc<str>> {
        self.queues.topics()
    }

    /// The tags code of a message about to be stored, for [`super::AppendItem`].
    pub fn tags_code(&self, topic: &str, properties: &str) -> TagsCode {
        derive::tags_code(topic, properties, &self.options.delay_levels)
    }

    /// Start of the oldest record that is still there.
    pub fn min(&self) -> PhysicalOffset {
        PhysicalOffset(self.log.min())
    }

    /// The confirmed position: consumers see the records that end at or below it. It advances once records are as
    /// durable as the flush mode and replication require.
    pub fn confirmed(&self) -> PhysicalOffset {
        PhysicalOffset(self.log.confirmed())
    }

    /// The position up to which the log is fsynced.
    pub fn flushed(&self) -> PhysicalOffset {
        PhysicalOffset(self.log.flushed())
    }

    /// The log's end: where the next record or end-of-segment marker is written.
    pub fn end(&self) -> PhysicalOffset {
        PhysicalOffset(self.log.end())
    }

    /// The log position up to which records are in the key index.
    pub fn dispatched(&self) -> PhysicalOffset {
        PhysicalOffset(self.dispatched.load(Ordering::Acquire))
    }

    /// The error that every write gets at present, with the reason in words; `None` if writes are taken.
    pub fn refusal(&self) -> Option<StoreError> {
        self.state.refusal()
    }

    /// Whether a write or fsync has failed, so that the store rejects writes until it is reopened.
    pub(crate) fn has_failed(&self) -> bool {
        self.state.poisoned().is_some()
    }

    /// Refuses or takes writes because the broker is about to stop.
    pub fn set_closing(&self, closing: bool) {
        if closing {
            self.state.refuse(Refusal::Closing, || "the broker is shutting down".to_owned());
        } else {
            self.state.allow(Refusal::Closing);
        }
    }

    /// Keeps retention from deleting any segment that reaches above `from`, however full the disk is. `None` removes
    /// the pin.
    pub fn pin(&self, from: Option<PhysicalOffset>) {
        self.pinned.store(from.map_or(u64::MAX, |from| from.0), Ordering::Release);
    }

    /// The position from which retention keeps the log, as set by [`Store::pin`].
    pub fn pinned(&self) -> Option<PhysicalOffset> {
        let pinned = self.pinned.load(Ordering::Acquire);
        (pinned != u64::MAX).then_some(PhysicalOffset(pinned))
    }

    /// Like [`Store::pin`], keeps retention from deleting the log from `from` on. This separate limit is for the
    /// journal that stores the state of POP consumers.
    pub(crate) fn pin_journal(&self, from: Option<PhysicalOffset>) {
        self.journal_pinned.store(from.map_or(u64::MAX, |from| from.0), Ordering::Release);
    }

    /// The position from which retention must keep the log: the lower of [`Store::pin`] and [`Store::pin_journal`], or
    /// `u64::MAX` without either.
    pub(super) fn kept_from(&self) -> u64 {
        self.pinned.load(Ordering::Acquire).min(self.journal_pinned.load(Ordering::Acquire))
    }

    /// The end of the newest segment that retention has tried to delete. A component that keeps records below it with
    /// [`Store::pin`] should copy them to the log's end and raise its pin, so that the deletion can succeed.
    pub fn unwanted(&self) -> PhysicalOffset {
        PhysicalOffset(self.unwanted.load(Ordering::Acquire))
    }

    /// Counters and sizes.
    pub fn statistics(&self) -> Statistics {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Statistics {
            messages_appended: load(&self.counters.messages_appended),
            bytes_appended: load(&self.counters.bytes_appended),
            messages_read: load(&self.counters.messages_read),
            bytes_read: load(&self.counters.bytes_read),
            syncs: load(&self.counters.syncs),
            queues: self.queues.len(),
            segments: self.log.segments().len(),
        }
    }

    /// The store's root directory.
    pub fn root(&self) -> &Path {
        &self.options.root
    }

    /// Lets another process open the store.
    pub(crate) fn unlock(&self) {
        self.lock.lock().take();
    }
}
