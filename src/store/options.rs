//! The options of a store, such as its folders, file sizes and flush mode.

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use super::handle::Store;
use crate::proto::message::DelayLevels;

/// When a send counts as stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlushMode {
    /// `SYNC_FLUSH`: a send is stored once an fsync covers it, so it survives a power cut. Consumers see it only then.
    Sync,
    /// `ASYNC_FLUSH`: a send is stored once it is written. It survives a process crash at once, and a power cut after
    /// the next fsync.
    Async,
}

/// The options for a store's layout on disk and its durability. Sizes are in bytes.
#[derive(Clone, Debug)]
pub struct StoreOptions {
    /// `storePathRootDir`.
    pub root: PathBuf,
    /// `storePathCommitLog`, by default `commitlog` below the root.
    pub commit_log_dir: PathBuf,
    /// `mappedFileSizeCommitLog`, by default 1 GiB. It must match an existing log.
    pub segment_size: u64,
    /// `mappedFileSizeConsumeQueue`, a multiple of 20, by default 6,000,000. It must match an existing store.
    pub queue_file_size: u64,
    /// `maxHashSlotNum`, by default 5,000,000.
    pub index_slots: u32,
    /// `maxIndexNum`, by default 20,000,000.
    pub index_entries: u32,
    /// `messageIndexEnable`.
    pub index_enabled: bool,
    /// `flushDiskType`, by default [`FlushMode::Sync`].
    pub flush: FlushMode,
    /// `maxMessageSize`: the largest body; a record may have 64 KiB more.
    pub max_message_size: u32,
    /// `messageDelayLevel`: entries of the delay topic hold the time of delivery.
    pub delay_levels: DelayLevels,
    /// Records this close to the end of the log are read through the mapping and count as "in memory" for the limits
    /// of a read; older ones are read from the file. RocketMQ takes 40 % of the machine's memory.
    pub memory_window: u64,
    /// Consume-queue files kept open at once.
    pub open_queue_files_max: usize,
    /// The most consume queues that the store may have.
    pub queues_max: usize,
}

impl StoreOptions {
    /// A broker's defaults for a store below `root`.
    pub fn new(root: impl Into<PathBuf>) -> StoreOptions {
        let root = root.into();
        StoreOptions {
            commit_log_dir: root.join("commitlog"),
            root,
            segment_size: super::segment_size::DEFAULT,
            queue_file_size: 6_000_000,
            index_slots: 5_000_000,
            index_entries: 20_000_000,
            index_enabled: true,
            flush: FlushMode::Sync,
            max_message_size: 4 << 20,
            delay_levels: DelayLevels::default(),
            memory_window: 4 << 30,
            open_queue_files_max: 1024,
            queues_max: 1_000_000,
        }
    }

    /// The largest record: body, properties and fixed fields.
    pub fn max_record_size(&self) -> u64 {
        record_size_max(self.max_message_size)
    }
}

fn record_size_max(body_bytes_max: u32) -> u64 {
    u64::from(body_bytes_max) + 65_536
}

impl Store {
    /// The largest record that is appended.
    pub(crate) fn record_size_max(&self) -> u64 {
        self.record_size_max.load(Ordering::Relaxed)
    }

    /// Raises the limit on record size after a change of `maxMessageSize`. The limit never falls, because a message
    /// that was accepted earlier must still fit when it is appended again, as a retry or after its delay.
    pub(crate) fn allow_bodies_of(&self, bytes: u32) {
        self.record_size_max.fetch_max(record_size_max(bytes), Ordering::Relaxed);
    }
}
