//! The log writer: the single writer that assigns offsets, and appends to or truncates the commit log.

mod append;
mod close;
mod lengths;
mod pages;
mod replicated;
mod sync;
mod truncate;
mod upkeep;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

pub use append::Progress;
pub use replicated::{ReplicateError, Split};
pub use sync::SyncDone;
pub use upkeep::JobDone;
pub(crate) use upkeep::StateFiles;

use super::checkpoint::Checkpoint;
use super::consume_queue::ConsumeQueue;
use super::deduplication::Deduplication;
use super::handle::Store;
use super::lite::Change;
use super::options::FlushMode;
use super::queue_table::QueueTable;
use super::segment::Segment;
use crate::env::{Canary, Millis, invariant};
use crate::proto::PhysicalOffset;
use pages::Pages;
use upkeep::Upkeep;

/// Appends to the log. There is exactly one per store, owned by one actor.
///
/// Records are read through the segment's mapping. Under ASYNC_FLUSH small ones are written through it as well, and all can
/// be read at once. Under SYNC_FLUSH they are written with positioned writes (a dirty mapped page can cost up to 1 MiB of
/// write-back per sync) and can be read once [`LogWriter::finish_sync`] has confirmed them.
///
/// After a failed write or sync the store is poisoned: nothing is appended or confirmed until it is opened again.
pub struct LogWriter {
    store: Arc<Store>,
    /// Where the next record goes.
    position: u64,
    /// The segment that holds `position`; `None` before the first record and if the log ends with a full segment.
    active: Option<Arc<Segment>>,
    pages: Pages,
    /// Where the last record before `position` begins.
    last_record: u64,
    /// The store time of the last record. Store times never decrease, even if the clock goes back.
    last_store_time: Millis,
    /// Queue lengths that become visible once the log is confirmed up to `end`, in log order.
    unconfirmed: VecDeque<Unconfirmed>,
    /// The index of the first item in `unconfirmed` that belongs to the current batch. New records of a queue may be
    /// merged into an item from there on. Earlier items must not be extended, since a running fsync may cover them but
    /// not the new records.
    joinable: usize,
    /// The changes that unconfirmed records have made to lite topics, each with its record's end, in log order.
    lite_changes: VecDeque<(u64, Change)>,
    /// The position that the newest fsync covers, until that fsync has finished.
    syncing_to: Option<u64>,
    /// The limit that replication sets on the confirmed position. Records above it are not yet on the slaves, or not
    /// yet confirmed by the master.
    confirm_limit: Option<u64>,
    /// Whether the broker is a slave, so that only replicated records are appended.
    following: bool,
    /// The recent sends to topics that have a deduplication window.
    deduplication: Deduplication,
    /// The queues whose newest entries are only in memory, oldest first. A queue may be listed twice.
    dirty: VecDeque<Arc<ConsumeQueue>>,
    upkeep: Upkeep,
}

struct Unconfirmed {
    end: u64,
    queue: Arc<ConsumeQueue>,
    max: u64,
}

impl LogWriter {
    /// The writer of a store that was just opened.
    pub(crate) fn new(
        store: Arc<Store>,
        files: StateFiles,
        checkpoint: Checkpoint,
        (last_record, last_store_time): (u64, Millis),
        unwritten: Vec<Arc<ConsumeQueue>>,
    ) -> LogWriter {
        store.last_store_time.store(last_store_time.0, Ordering::Relaxed);
        let position = store.log.end();
        let active = store.log.segments().find(position).cloned();
        let upkeep = Upkeep::new(files, checkpoint, &store.env);
        LogWriter {
            store,
            position,
            active,
            pages: Pages::default(),
            last_record,
            last_store_time,
            unconfirmed: VecDeque::new(),
            joinable: 0,
            lite_changes: VecDeque::new(),
            syncing_to: None,
            confirm_limit: None,
            following: false,
            deduplication: Deduplication::default(),
            dirty: unwritten.into(),
            upkeep,
        }
    }

    /// Replaces the deduplication table. A duplicate of a send in it gets the original's result.
    pub fn set_deduplication(&mut self, table: Deduplication) {
        self.deduplication = table;
    }

    /// Forgets the deduplication keys of sends to deleted topics, so that a producer's retry is stored instead of being
    /// answered as a duplicate. Delayed, timed and half messages need this, because they are stored in system queues
    /// that outlive their topic.
    pub async fn forget_sends_to_deleted_topics(&mut self) {
        if !self.deduplication.is_empty() {
            self.deduplication.forget_deleted(&self.store.deletions().await);
        }
    }

    /// The log's end: where the next record or end-of-segment marker is written.
    pub fn end(&self) -> PhysicalOffset {
        PhysicalOffset(self.position)
    }

    pub fn store(&self) -> &Arc<Store> {
        &self.store
    }

    /// The lengths of all queues as they follow from the log up to its end.
    fn queue_table(&self) -> QueueTable {
        QueueTable { queues: QueueTable::of(&self.store.queues.all()).queues, ..self.table_position() }
    }

    /// A [`QueueTable`] for the log's current end, without any queue lengths.
    fn table_position(&self) -> QueueTable {
        QueueTable {
            log_end: self.position,
            last_record: self.last_record,
            last_store_time: self.last_store_time,
            ..QueueTable::default()
        }
    }

    /// Publishes the log's new end to readers. Under ASYNC_FLUSH it also confirms the new records, as far as
    /// replication allows.
    fn publish(&mut self) {
        self.store.log.publish_end(self.position);
        if self.store.options.flush == FlushMode::Async || self.store.env.canary(Canary::ShowUnsynced) {
            self.confirm_up_to(self.position);
        }
    }

    /// Confirms nothing above `limit` from now on, and at once what lies below it and is durable.
    pub fn set_confirm_limit(&mut self, limit: Option<PhysicalOffset>) {
        self.confirm_limit = limit.map(|limit| limit.0);
        self.confirm_up_to(match self.store.options.flush {
            FlushMode::Async => self.position,
            FlushMode::Sync => self.store.log.flushed(),
        });
    }

    /// Like [`LogWriter::set_confirm_limit`], but never lowers the limit.
    pub fn raise_confirm_limit(&mut self, limit: PhysicalOffset) {
        let limit = self.confirm_limit.map_or(limit, |before| limit.max(PhysicalOffset(before)));
        self.set_confirm_limit(Some(limit));
    }

    /// Advances the confirmed position to `durable`, or only as far as the limit from replication allows.
    fn confirm_up_to(&mut self, durable: u64) {
        let position = match self.confirm_limit {
            // The limit may fall within a record, so round it down to a known record's end.
            Some(limit) if limit < durable && !self.store.env.canary(Canary::ShowUnreplicated) => {
                let below = self.unconfirmed.iter().take_while(|next| next.end <= limit).last();
                below.map_or(0, |last| last.end)
            }
            _ => durable,
        };
        if position > self.store.log.confirmed() {
            self.confirm(position);
        }
    }

    /// Makes everything below `position` visible to consumers, and wakes their long polls.
    fn confirm(&mut self, position: u64) {
        self.store.log.publish_confirmed(position);
        invariant!(
            self.store.options.flush == FlushMode::Async || position <= self.store.log.flushed(),
            "INV-LOG-1: confirmed passed flushed under SYNC_FLUSH"
        );
        while self.unconfirmed.front().is_some_and(|next| next.end <= position) {
            let Some(next) = self.unconfirmed.pop_front() else { break };
            next.queue.publish(next.max);
        }
        while self.lite_changes.front().is_some_and(|(end, _)| *end <= position) {
            self.lite_changes.pop_front().inspect(|(_, change)| self.store.lite.notify(change));
        }
    }

    fn set_last_store_time(&mut self, time: Millis) {
        self.last_store_time = time;
        self.store.last_store_time.store(time.0, Ordering::Relaxed);
    }
}
