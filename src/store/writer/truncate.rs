//! Truncates the log's tail: records that diverge from the master's, or that were never confirmed.
//!
//! While the store serves, confirmed records are never truncated, so nothing that consumers or the index have seen
//! changes. The removed bytes are [quarantined](crate::store::parked).

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::Arc;

use super::pages::Pages;
use super::{LogWriter, Unconfirmed};
use crate::env::{pause_point, Canary, Millis};
use crate::proto::message::record::BodyCrc;
use crate::proto::PhysicalOffset;
use crate::store::consume_queue::{ConsumeQueue, EntryBlock};
use crate::store::error::{at_path, StoreError};
use crate::store::paths;
use crate::store::recovery::{self, Scanner};

/// Zeros written at once.
const ZEROS_LEN: u64 = 64 << 10;

impl LogWriter {
    /// For the start, before anybody reads: nothing is confirmed above what was before. What lies above shows once
    /// [`LogWriter::set_confirm_limit`] lets it.
    ///
    /// # Errors
    /// If queue files cannot be read.
    pub fn hold_back(&mut self) -> Result<(), StoreError> {
        let limit = self.upkeep.confirmed_before();
        // The index holds only what was confirmed.
        let indexed = self.store.index.as_ref().map_or(0, |_| self.store.dispatched().0);
        self.unconfirm(PhysicalOffset(limit.0.max(indexed).max(self.store.log.min())))
    }

    /// For the start, before anybody reads: nothing is confirmed above `limit`, the end of a record. If the log is then cut
    /// below what the index holds, the store has to be opened anew.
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

    /// Has the log begin anew at `base`, where its master's oldest file does: there is nothing here, or it lies before that
    /// file and has expired on the master. Queues keep their numbers. Bring running syncs and jobs back first.
    ///
    /// # Errors
    /// If the disk refuses; what is left then is the newer part of what was there.
    pub async fn begin_anew(&mut self, base: PhysicalOffset) -> Result<(), StoreError> {
        assert!(!self.syncing, "a running sync covers what is to go");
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
        // Oldest first, as they expire: a crash in between leaves no gap.
        while let Some(oldest) = self.store.log.segments().first().cloned() {
            // Readers finish in the open file. One that cannot be opened is removed all the same.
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

    /// Cuts the log at `end`, the end of a record. Bring running syncs and jobs back first.
    ///
    /// # Errors
    /// [`StoreError::Confirmed`] if something confirmed lies above. If the disk refuses: the next start recovers whatever is
    /// left, so the log ends at or behind `end` then.
    pub async fn truncate(&mut self, end: PhysicalOffset) -> Result<(), StoreError> {
        self.cut(end, true).await
    }

    /// [`LogWriter::truncate`]. Without `park`, the caller knows that nothing above `end` was ever acknowledged.
    pub(crate) async fn cut(&mut self, end: PhysicalOffset, park: bool) -> Result<(), StoreError> {
        let end = end.0;
        assert!(!self.syncing, "a running sync covers what is to go");
        if end >= self.position {
            return Ok(());
        }
        if self.store.env.canary(Canary::ConfirmedTruncated) {
            self.unconfirm(PhysicalOffset(end))?;
        }
        // What the master said is confirmed counts, whether it has been synced here or not.
        let told = self.confirm_limit.map_or(self.position, |limit| limit.min(self.position));
        let confirmed = self.store.log.confirmed().max(told);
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
        self.store.tier.on_log_cut();
        self.cut_log(end)
            .await
            .map_err(StoreError::io_at("truncate the commit log", &self.store.options.commit_log_dir))?;
        if let Some(index) = &self.store.index {
            index.feed.cut(end);
        }
        self.lite_changes.retain(|(record_end, _)| *record_end <= end);
        let deletions = self.store.end_deletions_at(PhysicalOffset(end)).await;
        self.fit_lite_to_log().await.and(deletions)
    }

    /// A table that is only partly made would give offsets out twice, so a failure poisons the store.
    async fn fit_lite_to_log(&mut self) -> Result<(), StoreError> {
        let fitted = self.store.fit_lite_to_log().await.map_err(at_path(&paths::lite_dir(self.store.root())));
        fitted.map_err(|error| self.poison("rebuild the index of lite topics", error))
    }

    /// What says how long queues are, and up to where the log is synced, says so no more: it would be believed.
    async fn forget_lengths(&mut self, end: u64) -> Result<(), StoreError> {
        let (last, stored) = self.last_before(end).map_err(StoreError::io("read the commit log"))?;
        let store = Arc::clone(&self.store);
        let table = recovery::forget_queue_table(&store.env, &store.options.root).await;
        let table =
            table.map_err(|error| StoreError::io("discard the saved queue lengths")(io::Error::other(error)))?;
        self.store.queue_table_end.store(0, Ordering::Release);
        self.store.queues_synced.store(0, Ordering::Release);
        self.last_record = last;
        self.last_store_time = stored;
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
            // What several entries waited for together may have been cut in the middle.
            let mut waiting = self.unconfirmed.iter().filter(|other| Arc::ptr_eq(&other.queue, &queue));
            let known = waiting.next_back().map_or(queue.max().0, |last| last.max);
            if known < next {
                self.unconfirmed.push_back(Unconfirmed { end, queue, max: next });
            }
        }
        Ok(())
    }

    /// Number of the first unconfirmed entry of `queue` whose record ends above `limit`; what comes next if there is none.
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

    /// Newest first, and each for good before the next: a crash in between leaves no gap.
    async fn cut_log(&mut self, end: u64) -> io::Result<()> {
        let disk = Arc::clone(&self.store.env.disk);
        let directory = self.store.options.commit_log_dir.clone();
        self.remove_segment_ahead().await.map_err(io::Error::other)?;
        // Readers stay below the confirmed position, so nobody is in what goes.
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

    /// A segment made ahead of time holds nothing.
    pub(super) async fn remove_segment_ahead(&mut self) -> Result<(), StoreError> {
        let Some(unused) = self.upkeep.take_unused().await else { return Ok(()) };
        let disk = &self.store.env.disk;
        disk.remove_file(unused.path()).map_err(StoreError::io_at("remove a preallocated segment", unused.path()))?;
        let directory = &self.store.options.commit_log_dir;
        disk.sync_dir(directory).await.map_err(StoreError::io_at("fsync the commit log's directory", directory))
    }
}
