//! Truncates the log's tail: records that diverge from the master's, or that were never confirmed.
//!
//! While the store serves, confirmed records are never truncated, so nothing that consumers or the index have seen
//! changes. The removed bytes are [quarantined](crate::store::parked).

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::pages::Pages;
use super::{LogWriter, Unconfirmed};
use crate::env::{Canary, Millis, pause_point};
use crate::proto::PhysicalOffset;
use crate::proto::message::record::BodyCrc;
use crate::store::consume_queue::{ConsumeQueue, EntryBlock};
use crate::store::error::{StoreError, at_path};
use crate::store::paths;
use crate::store::recovery::{self, Scanner};

/// Zeros written at once.
const ZEROS_LEN: u64 = 64 << 10;

impl LogWriter {
    /// At start-up, before any reader: lowers the confirmed position to the checkpoint's. Later records become visible
    /// once [`LogWriter::set_confirm_limit`] allows it.
    ///
    /// # Errors
    /// If queue files cannot be read.
    pub fn hold_back(&mut self) -> Result<(), StoreError> {
        let limit = self.upkeep.confirmed_before();
        // Only confirmed records are indexed, so the index's position is confirmed too.
        let indexed = self.store.index.as_ref().map_or(0, |_| self.store.dispatched().0);
        self.unconfirm(PhysicalOffset(limit.0.max(indexed).max(self.store.log.min())))
    }

    /// At start-up, before any reader: lowers the confirmed position to `limit`, the end of a record. If the log is
    /// then truncated below the indexed position, the store must be reopened.
    ///
    /// # Errors
    /// If queue files cannot be read.
    pub fn unconfirm(&mut self, limit: PhysicalOffset) -> Result<(), StoreError> {
        let limit = limit.0;
        self.confirm_limit = Some(limit);
        if limit >= self.position {
            return Ok(());
        }
        self.store.log.lower_confirmed(limit);
        let mut held = Vec::new();
        for queue in self.store.queues.all() {
            let first = self.first_above(&queue, limit)?;
            let mut end = limit;
            let mut number = first;
            self.each_entry(&queue, first, |entry| {
                end = end.max(entry.end().0);
                number += 1;
                held.push(Unconfirmed { end, queue: Arc::clone(&queue), max: number });
            })?;
            queue.lower_max(first);
        }
        held.sort_by_key(|unconfirmed| unconfirmed.end);
        self.unconfirmed = held.into();
        Ok(())
    }

    /// Discards a slave's whole log, and restarts it at `base`, the start of the master's oldest segment. This log must
    /// be empty or end at or before `base`. Queues keep their offsets. Finish all running fsyncs and background jobs
    /// first.
    ///
    /// # Errors
    /// I/O errors. The newer part of the old log then remains.
    pub async fn begin_anew(&mut self, base: PhysicalOffset) -> Result<(), StoreError> {
        assert!(!self.is_syncing(), "a running sync covers what is to go");
        assert!(base.0 >= self.position, "only what has expired on the master is given up");
        crate::sometimes!("a slave's log began anew");
        if base.0 > 0 {
            tracing::warn!(
                from = self.position,
                to = base.0,
                "the master's oldest segment starts past the end of this log; discarding the log and replicating from \
                 there"
            );
        }
        self.forget_lengths(self.position).await?;
        self.unconfirmed.clear();
        self.dirty.clear();
        for queue in self.store.queues.all() {
            queue.forget_all(&self.store.files).await.map_err(StoreError::io("remove an expired consume queue"))?;
        }
        let disk = Arc::clone(&self.store.env.disk);
        let directory = self.store.options.commit_log_dir.clone();
        // Remove the oldest segment first, so that a crash leaves no gap.
        while let Some(oldest) = self.store.log.segments().first().cloned() {
            // Keep the file open, so that running reads can finish. If it cannot be opened, it is removed anyway.
            let _ = oldest.pin();
            match disk.remove_file(oldest.path()) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed.map_err(StoreError::io_at("remove an expired segment", oldest.path()))?,
            }
            disk.sync_dir(&directory)
                .await
                .map_err(StoreError::io_at("fsync the commit log's directory", &directory))?;
            self.store.log.change_segments(|segments| segments.remove_oldest(&oldest));
        }
        self.active = None;
        self.pages = Pages::default();
        self.remove_segment_ahead().await?;
        self.position = base.0;
        self.store.log.publish_end(base.0);
        self.store.log.publish_flushed(base.0);
        self.store.log.publish_confirmed(base.0);
        self.lite_changes.clear();
        self.fit_lite_to_log().await
    }

    /// Truncates the log at `end`, the end of a record, and quarantines the removed bytes. Finish all running fsyncs
    /// and background jobs first.
    ///
    /// # Errors
    /// [`StoreError::Confirmed`] if a confirmed record lies above `end`. After an I/O error, the next start recovers
    /// what is left, and the log then ends at or after `end`.
    pub async fn truncate(&mut self, end: PhysicalOffset) -> Result<(), StoreError> {
        self.cut(end, true).await
    }

    /// Like [`LogWriter::truncate`], but quarantines the removed bytes only with `park`. Omit that only if nothing
    /// above `end` was ever acknowledged.
    pub(crate) async fn cut(&mut self, end: PhysicalOffset, park: bool) -> Result<(), StoreError> {
        let end = end.0;
        assert!(!self.is_syncing(), "a running sync covers what is to go");
        if end >= self.position {
            return Ok(());
        }
        if self.store.env.canary(Canary::ConfirmedTruncated) {
            self.unconfirm(PhysicalOffset(end))?;
        }
        // Records that the master has confirmed must stay, even if they are not yet fsynced here.
        let limit_from_master = self.confirm_limit.map_or(self.position, |limit| limit.min(self.position));
        let confirmed = self.store.log.confirmed().max(limit_from_master);
        if end < confirmed {
            return Err(StoreError::Confirmed { confirmed: PhysicalOffset(confirmed) });
        }
        crate::sometimes!("the end of a log was taken back");
        if park {
            if !self.store.env.canary(Canary::SurplusDropped) {
                self.store
                    .park(end..self.position)
                    .await
                    .map_err(StoreError::io_at("quarantine the tail of the log", self.store.root()))?;
            }
            tracing::warn!(
                from = end,
                to = self.position,
                "truncating the tail of the log, which the master does not have; `metaq store parked {}` shows the \
             quarantined messages",
                self.store.options.root.display()
            );
        } else {
            tracing::info!(
                from = end,
                to = self.position,
                "truncating the tail of the log, which was never acknowledged"
            );
        }
        self.forget_lengths(end).await?;
        self.store
            .forget_lite_beyond(end)
            .await
            .map_err(StoreError::io_at("discard the index of lite topics", &paths::lite_dir(self.store.root())))?;
        pause_point!(self.store.env, Truncation);
        self.confirm_limit = Some(confirmed);
        self.cut_queues(end)?;
        for queue in self.store.forget_ends_beyond(end) {
            // The queue continued a deleted one, whose last messages go too.
            self.unconfirmed.retain(|unconfirmed| !Arc::ptr_eq(&unconfirmed.queue, &queue));
            queue.forget_all(&self.store.files).await.map_err(StoreError::io("truncate a consume queue"))?;
            queue.begin_at(0);
        }
        self.store.tier.on_log_cut();
        self.cut_log(end)
            .await
            .map_err(StoreError::io_at("truncate the commit log", &self.store.options.commit_log_dir))?;
        if let Some(index) = &self.store.index {
            index.feed.cut(end);
        }
        self.lite_changes.retain(|(record_end, _)| *record_end <= end);
        let deletions = self.store.end_deletions_at(PhysicalOffset(end)).await;
        let ends = self.store.save_old_ends().await.map_err(StoreError::io("save the ends of deleted queues"));
        self.fit_lite_to_log().await.and(deletions).and(ends)
    }

    /// Reloads the index of lite topics after a truncation. A failure stops all writes, because a partly built index
    /// would assign offsets twice.
    async fn fit_lite_to_log(&mut self) -> Result<(), StoreError> {
        let fitted = self.store.fit_lite_to_log().await.map_err(at_path(&paths::lite_dir(self.store.root())));
        fitted.map_err(|error| self.poison("rebuild the index of lite topics", error))
    }

    /// Removes the saved table of queue lengths, and lowers the checkpoint to `end`. Recovery would otherwise trust
    /// them after the truncation.
    async fn forget_lengths(&mut self, end: u64) -> Result<(), StoreError> {
        let (last, stored) = self.last_before(end).map_err(StoreError::io("read the commit log"))?;
        let store = Arc::clone(&self.store);
        let table = recovery::forget_queue_table(&store.env, &store.options.root).await;
        let table =
            table.map_err(|error| StoreError::io("discard the saved queue lengths")(io::Error::other(error)))?;
        self.store.queue_table_end.store(0, Ordering::Release);
        self.store.queues_synced.store(0, Ordering::Release);
        self.last_record = last;
        self.set_last_store_time(stored);
        self.upkeep.begin_again(table, end, stored).await.map_err(StoreError::io("save the checkpoint"))
    }

    /// Where the last record before `end` begins and when it was stored.
    fn last_before(&self, end: u64) -> io::Result<(u64, Millis)> {
        let segments = self.store.log.segments();
        let mut last = (0, Millis(0));
        let Some(segment) = end.checked_sub(1).and_then(|at| segments.find(at)) else { return Ok(last) };
        let mut scanner = Scanner::new(&segments);
        let mut at = segment.base();
        while at < end {
            let Some(record) = scanner.record_at(at, BodyCrc::Trust)? else { break };
            last = (at, record.store_timestamp());
            at += u64::from(record.total_size());
        }
        Ok(last)
    }

    fn cut_queues(&mut self, end: u64) -> Result<(), StoreError> {
        let mut cut: BTreeMap<u32, Arc<ConsumeQueue>> = BTreeMap::new();
        for unconfirmed in self.unconfirmed.iter().filter(|unconfirmed| unconfirmed.end > end) {
            cut.insert(unconfirmed.queue.serial(), Arc::clone(&unconfirmed.queue));
        }
        self.unconfirmed.retain(|unconfirmed| unconfirmed.end <= end);
        // A topic can be deleted at any await. Its queues are gone, and their folder may be a newer topic's.
        for queue in cut.into_values().filter(|queue| !queue.is_deleted()) {
            let next = self.first_above(&queue, end)?;
            queue.cut(&self.store.files, next).map_err(StoreError::io("truncate a consume queue"))?;
            // One item of `unconfirmed` can cover several entries. If the truncation split one, add an item for the
            // surviving entries.
            let mut waiting = self.unconfirmed.iter().filter(|other| Arc::ptr_eq(&other.queue, &queue));
            let known = waiting.next_back().map_or(queue.max().0, |last| last.max);
            if known < next {
                self.unconfirmed.push_back(Unconfirmed { end, queue, max: next });
            }
        }
        Ok(())
    }

    /// The offset of the first entry of `queue` whose record ends above `limit`, or the queue's next offset if there is
    /// none.
    fn first_above(&self, queue: &ConsumeQueue, limit: u64) -> Result<u64, StoreError> {
        let failed = StoreError::io("read a consume queue");
        let min = queue.min().0;
        let mut above = queue.next();
        while above > min {
            match queue.entry(&self.store.files, above - 1) {
                Ok(Some(entry)) if entry.end().0 <= limit && !entry.is_filler() => break,
                Ok(_) => above -= 1,
                Err(error) => return Err(failed(error)),
            }
        }
        Ok(above)
    }

    fn each_entry(
        &self,
        queue: &ConsumeQueue,
        from: u64,
        mut visit: impl FnMut(&crate::store::QueueEntry),
    ) -> Result<(), StoreError> {
        let mut at = from;
        let end = queue.next();
        let mut block = EntryBlock::default();
        while at < end {
            queue.entries(&self.store.files, at, end, &mut block).map_err(StoreError::io("read a consume queue"))?;
            let before = at;
            for entry in block.iter() {
                visit(&entry);
                at += 1;
            }
            if at == before {
                break;
            }
        }
        Ok(())
    }

    /// Truncates the log's files at `end`. Segments are removed newest first, each with an fsync, so that a crash
    /// leaves no gap.
    async fn cut_log(&mut self, end: u64) -> io::Result<()> {
        let disk = Arc::clone(&self.store.env.disk);
        let directory = self.store.options.commit_log_dir.clone();
        self.remove_segment_ahead().await.map_err(io::Error::other)?;
        // Readers stay below the confirmed position, so none is reading the truncated part.
        self.store.log.lower_end(end);
        let was = std::mem::replace(&mut self.position, end);
        self.pages = Pages::default();
        loop {
            let segments = self.store.log.segments();
            let Some(last) = segments.last().filter(|last| last.base() >= end && segments.len() > 1) else { break };
            disk.remove_file(last.path())?;
            disk.sync_dir(&directory).await?;
            self.store.log.change_segments(|segments| drop(segments.pop_last()));
        }
        let segments = self.store.log.segments();
        self.active = segments.last().filter(|last| last.base() <= end && end < last.end()).cloned();
        if let Some(active) = &self.active {
            active.pin()?;
            let mut at = end;
            while at < was.min(active.end()) {
                let len = (was.min(active.end()) - at).min(ZEROS_LEN);
                active.file()?.write_at(at - active.base(), &vec![0; len as usize])?;
                at += len;
            }
            active.file()?.sync().await?;
        }
        Ok(())
    }

    /// Removes the preallocated next segment, if there is one. It holds no records.
    pub(super) async fn remove_segment_ahead(&mut self) -> Result<(), StoreError> {
        let Some(unused) = self.upkeep.take_unused().await else { return Ok(()) };
        let disk = &self.store.env.disk;
        disk.remove_file(unused.path()).map_err(StoreError::io_at("remove a preallocated segment", unused.path()))?;
        let directory = &self.store.options.commit_log_dir;
        disk.sync_dir(directory).await.map_err(StoreError::io_at("fsync the commit log's directory", directory))
    }
}
