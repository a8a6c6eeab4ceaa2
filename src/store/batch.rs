//! [`AppendBatch`]: the encoded records that a session passes to the log writer.

use std::sync::Arc;

use super::consume_queue::ConsumeQueue;
use super::deduplication::{Repeated, UniqueSend};
use super::error::StoreError;
use super::index::KeyHashes;
use crate::env::Millis;
use crate::proto::message::seal;
use crate::proto::{PhysicalOffset, QueueOffset};

/// Encoded records back to back, with the metadata that the log writer needs for each. Reusable: `clear` keeps the
/// memory.
#[derive(Default)]
pub struct AppendBatch {
    /// The records from `encode_record`, back to back.
    pub bytes: Vec<u8>,
    /// One item for each record, in order of `start`.
    pub items: Vec<AppendItem>,
    /// Whether the batch lets retention delete old segments, for example by copying timed messages that are not due yet
    /// out of them. Such a batch is accepted even when a full disk blocks sends.
    pub makes_room: bool,
    /// Whether the batch waits for an fsync under ASYNC_FLUSH too. A retry or a dead letter does, because a consumer
    /// offset then passes its original, and a power cut may spare that offset (INV-ACC-5).
    pub needs_sync: bool,
}

/// One record of an [`AppendBatch`].
#[derive(Clone)]
pub struct AppendItem {
    /// Where the record begins in the batch's bytes.
    pub start: usize,
    /// The record's length in bytes.
    pub len: usize,
    /// The consume queue that gets the record's entry.
    pub queue: Arc<ConsumeQueue>,
    /// The tags code for the record's consume queue entry.
    pub tags_code: TagsCode,
    /// Adjacent items with the same id are stored atomically.
    pub group: GroupId,
    /// The key for deduplication. Without one, a retried send is stored again. A rollback has that of its half message.
    pub unique: Option<UniqueSend>,
    /// The message's [`key_hashes`](super::key_hashes) for the index. With `None`, the index reads the keys from the
    /// log.
    pub keys: Option<KeyHashes>,
}

/// Adjacent items with the same id are stored together: all or none, in one segment, with consecutive queue offsets.
/// The messages of a client batch share an id, and each single message has a different one. A crash can leave the
/// first records of a group, unless they are [linked](AppendBatch::link).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupId(pub u32);

/// The third field of a consume-queue entry, as far as it is known before the message is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagsCode {
    /// The hash of the tag, 0 without one.
    Fixed(i64),
    /// The delivery time, in milliseconds after the store time. For entries of the delay topic.
    DeliverAfter(i64),
}

impl TagsCode {
    /// The value for a message stored at `stored`.
    pub fn at(self, stored: Millis) -> i64 {
        match self {
            TagsCode::Fixed(code) => code,
            TagsCode::DeliverAfter(millis) => stored.plus(millis).0,
        }
    }
}

/// The position and offset of a stored message. It is readable at once under ASYNC_FLUSH, and after the next fsync
/// under SYNC_FLUSH.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Where the record begins in the commit log. This is part of the message id.
    pub physical: PhysicalOffset,
    /// Where the record ends: it survives a power cut once the log is flushed up to here.
    pub end: PhysicalOffset,
    pub queue_offset: QueueOffset,
    pub store_time: Millis,
    /// Set if the send was a duplicate, and nothing was stored. The other fields then describe the original message.
    pub repeated: Option<Repeated>,
}

/// The result of appending one [`AppendItem`].
pub type AppendResult = Result<Stored, StoreError>;

impl AppendBatch {
    /// Adds an item for the record from `start` to the end of `bytes`, with a new [`GroupId`].
    pub fn push(&mut self, start: usize, queue: Arc<ConsumeQueue>, tags_code: TagsCode) -> &mut AppendItem {
        let group = self.next_group();
        self.push_to_group(start, queue, tags_code, group)
    }

    /// Adds an item for the record from `start` to the end of `bytes` to `group`, an id from
    /// [`AppendBatch::next_group`]. Only the newest group can grow. The record grows by its blank [`seal`].
    pub fn push_to_group(
        &mut self,
        start: usize,
        queue: Arc<ConsumeQueue>,
        tags_code: TagsCode,
        group: GroupId,
    ) -> &mut AppendItem {
        seal::reserve(&mut self.bytes, start);
        let len = self.bytes.len().saturating_sub(start);
        let at = self.items.len();
        self.items.push(AppendItem { start, len, queue, tags_code, group, unique: None, keys: None });
        &mut self.items[at]
    }

    /// Links the records of `group`, the newest one, so that they also survive a power cut or a failover all or not at
    /// all: recovery truncates a part of them, and a slave appends them together.
    pub fn link(&mut self, group: GroupId) {
        for item in self.items.iter().rev().take_while(|item| item.group == group).skip(1) {
            seal::link_to_next(&mut self.bytes[item.start..item.start + item.len]);
        }
    }

    /// An id for the messages of a client batch that are added next.
    pub fn next_group(&self) -> GroupId {
        GroupId(self.items.last().map_or(0, |item| item.group.0.wrapping_add(1)))
    }

    /// Empties the batch, and keeps its memory.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.items.clear();
        self.makes_room = false;
        self.needs_sync = false;
    }
}
