//! Carrying out what the retention rules decide: deleting the oldest segments and what points into them.

use std::io;
use std::sync::atomic::Ordering;

use super::consume_queue::search::first_unexpired;
use super::consume_queue::{CQ_UNIT_SIZE, ConsumeQueue};
use super::error::{Refusal, StoreError};
use super::handle::Store;
use super::retention::{DiskGuard, DiskRefusal, Observation, RetentionEffect, Segment, local_hour};
use crate::env::{Canary, Millis, invariant};
use crate::proto::PhysicalOffset;
use crate::proto::body::ExpiredQueues;
use crate::proto::message::system::is_internal_topic;

impl Store {
    /// Runs one pass of retention: reports the disk usage to `guard`, and carries out its decisions. Call it every 10
    /// s, from one task. It blocks its thread while it reads queues and frees files.
    pub async fn clean(&self, guard: &mut DiskGuard) -> Result<(), StoreError> {
        let mut now = self.env.expiry_time();
        if self.env.canary(Canary::DeleteYoungFiles) {
            now = now.plus(i64::from(u32::MAX));
        }
        let segments = self.segment_facts()?;
        let (log, queues) = self.spaces();
        let local_hour = local_hour(now, self.env.clock.local_offset_seconds());
        let no_space = self.no_space.swap(false, Ordering::AcqRel);
        let seen = Observation { now, local_hour, log, queues, no_space, segments: &segments };
        let mut effects = Vec::new();
        let mut deleted = Ok(());
        self.holds.on_pass();
        self.note_delay_progress();
        self.note_rollable();
        guard.set_successor(self.successor());
        guard.on_pass(&seen, &mut effects);
        let reason = match effects.last() {
            Some(&RetentionEffect::DeleteSegments { reason, .. }) => Some(reason),
            _ => None,
        };
        let count = self.deletable_count(guard, &seen, reason).unwrap_or_else(|error| {
            deleted = Err(error);
            0
        });
        if let Some(reason) = reason.filter(|_| count > 0) {
            guard.check_deletion(&seen, count);
            deleted = self.delete_oldest_segments(count).await.map(drop);
            if self.min() > segments[0].base {
                tracing::info!(
                    min = self.min().0,
                    ?reason,
                    kept_from = self.pinned().map(|at| at.0),
                    "deleted segments"
                );
                self.holds.on_deleted(self);
            }
            let (log, queues) = self.spaces();
            guard.decide_writes(&Observation { log, queues, ..seen }, &mut effects);
        }
        // Retention decides whether to accept writes both before and after it deletes segments. Apply only the last
        // decision, so that sends do not fail briefly when the deletion has freed enough space.
        if let Some(refusal) = guard.refusal() {
            self.set_disk_full(Some(self.explain_full_disk(refusal, guard)));
        } else if effects.contains(&RetentionEffect::ResumeWrites) && !self.env.canary(Canary::FullForEver) {
            self.set_disk_full(None);
        }
        deleted?;
        let Some(space) = queues else { return Ok(()) };
        self.keep_ballast(space).await.map_err(StoreError::io_at("create the ballast file", &self.options.root))
    }

    /// The remark for a refused send, with what keeps retention from making room.
    fn explain_full_disk(&self, refusal: &DiskRefusal, guard: &DiskGuard) -> String {
        let or_enough = |bytes| format!(", or with {bytes} bytes free (diskSpaceEnoughBytes)");
        let or_enough = guard.policy().enough_bytes.map(or_enough).unwrap_or_default();
        let waits = match &self.holds.blockers()[..] {
            [_, ..] if !guard.policy().names_holders => {
                "; retention keeps messages that somebody waits for, see `metaq cluster health`".to_owned()
            }
            [hold] => format!("; {hold}"),
            [hold, ..] => format!("; {hold}; others hold the same segment, see `metaq cluster health`"),
            [] if self.waits_for_bucket() => {
                "; no segment is deleted before the bucket has it, see `metaq tier status`".to_owned()
            }
            [] => String::new(),
        };
        format!("{refusal}{or_enough}{waits}")
    }

    /// Whether the oldest segment must stay because object storage's catalog does not yet list it as safely uploaded.
    pub(super) fn waits_for_bucket(&self) -> bool {
        self.tier.has_bucket() && self.tier.hold() < self.log.min() + self.segment_size()
    }

    /// The segments, oldest first, up to the one that is being written.
    pub fn segment_facts(&self) -> Result<Vec<Segment>, StoreError> {
        let segments = self.log.segments();
        let facts = segments.iter().map(|segment| {
            let modified = match self.env.disk.metadata(segment.path()) {
                // An operator has removed the file. Treat it as expired, since its space is freed only when the store
                // closes it.
                Err(error) if error.kind() == io::ErrorKind::NotFound => Millis(0),
                metadata => metadata?.modified,
            };
            let base = PhysicalOffset(segment.base());
            let len = segment.end() - segment.base();
            Ok(Segment { base, len, modified })
        });
        facts
            .collect::<io::Result<_>>()
            .map_err(StoreError::io_at("inspect the commit log's files", &self.options.commit_log_dir))
    }

    /// The next offsets of the queues whose messages have all expired. A slave cannot derive them from the replicated
    /// log.
    pub fn expired_queues(&self) -> ExpiredQueues {
        self.queues_below(self.log.min())
    }

    /// [`Store::expired_queues`] for a log that begins at `log_min`.
    pub(crate) fn queues_below(&self, log_min: u64) -> ExpiredQueues {
        let mut expired = ExpiredQueues::default();
        for queue in self.queues.all() {
            let extent = queue.extent();
            // An empty queue may continue a deleted one, whose records are still to be copied.
            let old_end = || self.old_end_position(queue.topic(), queue.id());
            if extent.next > 0 && extent.last_end <= log_min && old_end() <= log_min {
                expired.next.entry(queue.topic().to_string()).or_default().insert(queue.id(), extent.next);
            }
        }
        self.add_expired_ends(&mut expired, log_min);
        expired
    }

    /// Rejects sends with this reason because a disk is too full. `None` accepts them again.
    pub fn set_disk_full(&self, reason: Option<String>) {
        match reason {
            Some(reason) => self.state.refuse_anew(Refusal::DiskFull, reason),
            None => self.state.allow(Refusal::DiskFull),
        }
    }

    /// Deletes up to `count` of the oldest segments, but never the last one. Then raises the queues' minimum offsets,
    /// and deletes expired queue and index files. A queue without any message left keeps its offsets. Returns the log's
    /// new minimum.
    ///
    /// Deletion stops at a [pinned](Store::pin) segment, and at a file that cannot be deleted, so the log never gets a
    /// gap.
    ///
    /// Readers that are in a deleted segment finish undisturbed.
    pub async fn delete_oldest_segments(&self, count: usize) -> Result<PhysicalOffset, StoreError> {
        let mut result = Ok(());
        if let Some(last) = count.checked_sub(1).and_then(|last| self.log.segments().iter().nth(last).cloned()) {
            self.unwanted.fetch_max(last.end(), Ordering::AcqRel);
        }
        for _ in 0..count {
            result = self.delete_oldest_segment().await;
            if result.is_err() {
                break;
            }
        }
        self.correct_queues().map_err(StoreError::io("delete expired queue files"))?;
        if let Some(index) = &self.index {
            index.expire(self.min()).map_err(StoreError::index)?;
        }
        result.map(|()| self.min())
    }

    async fn delete_oldest_segment(&self) -> Result<(), StoreError> {
        let segments = self.log.segments();
        // Keep a segment until its consume queue entries are fsynced. Recovery rebuilds lost entries from the log, so
        // if the segment were gone too, their queue offsets would be assigned a second time.
        let deletable = self.log.flushed().min(self.log.confirmed()).min(self.queues_synced.load(Ordering::Acquire));
        let pinned = match self.env.canary(Canary::RetentionTakesTimers) {
            true => u64::MAX,
            false => self.kept_from(),
        };
        let packed = if self.env.canary(Canary::UnpackedSegmentsDeleted) { u64::MAX } else { self.tier.hold() };
        let limit = deletable.min(pinned).min(packed);
        crate::sometimes!(
            segments.len() > 1
                && segments.first().is_some_and(|it| packed < it.end() && it.end() <= deletable.min(pinned)),
            "a segment stayed because the bucket lacked it"
        );
        let Some(oldest) = segments.first().filter(|oldest| segments.len() > 1 && oldest.end() <= limit) else {
            return Ok(());
        };
        if self.tier.has_bucket() {
            // Raise the queues' minimums before the deletion, so that a reader that misses a record looks in the
            // bucket.
            for queue in
                self.queues.all().iter().filter(|queue| !queue.is_deleted() && !is_internal_topic(queue.topic()))
            {
                queue.raise_min(
                    self.first_at_or_above(queue, oldest.end()).map_err(StoreError::io("read a consume queue"))?,
                );
            }
        }
        invariant!(oldest.end() <= self.log.confirmed(), "INV-LOG-1: min would pass confirmed");
        // Keep the file open, so that running reads can finish. If it cannot be opened, it is removed anyway.
        let _ = oldest.pin();
        match self.env.disk.remove_file(oldest.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => removed.map_err(StoreError::io_at("delete an expired segment", oldest.path()))?,
        }
        if self.env.canary(Canary::ExpiredSegmentsHeld) {
            std::mem::forget(oldest.clone());
        }
        self.log.change_segments(|segments| segments.remove_oldest(oldest));
        tracing::info!(segment = %oldest.path().display(), "deleted the oldest segment");
        // Fsync after each removal, so that a power cut cannot bring back a segment without its successor.
        let directory = &self.options.commit_log_dir;
        self.env
            .disk
            .sync_dir(directory)
            .await
            .map_err(StoreError::io_at("fsync the commit log's directory", directory))
    }

    /// Raises each queue's minimum past the entries of deleted segments, and deletes its expired files.
    fn correct_queues(&self) -> io::Result<()> {
        for queue in &self.queues.all() {
            if !queue.is_deleted() {
                let min = self.first_at_or_above(queue, self.log.min())?;
                let max = queue.max().0;
                let of_file = self.files.file_size() / CQ_UNIT_SIZE as u64;
                let expires_early = self.env.canary(Canary::QueueFileExpiresEarly);
                queue.raise_min(if expires_early { min.next_multiple_of(of_file).min(max) } else { min });
                self.delete_queue_files(queue)?;
            }
        }
        Ok(())
    }

    fn first_at_or_above(&self, queue: &ConsumeQueue, position: u64) -> io::Result<u64> {
        first_unexpired(queue.min().0, queue.max().0, position, |number| queue.entry(&self.files, number))
    }

    /// Deletes the queue files that end at or below the queue's minimum. The last file stays, because it preserves the
    /// next offset.
    fn delete_queue_files(&self, queue: &ConsumeQueue) -> io::Result<()> {
        let Some(first) = queue.first_file() else { return Ok(()) };
        // The last file may not exist yet if its entries are still in memory. That does not matter here.
        let last = self.files.base(queue.max().0.saturating_sub(1) * CQ_UNIT_SIZE as u64);
        let end = self.files.base(queue.min().0 * CQ_UNIT_SIZE as u64).min(last);
        let mut bases = (first..end).step_by(self.files.file_size() as usize);
        bases.try_for_each(|base| queue.remove_first_file(&self.files, base))
    }
}

#[cfg(test)]
mod tests {
    use crate::env::real;
    use crate::store::testing::SmallLog;

    /// A slave whose log begins earlier learns the end from the deleted topic's records.
    #[test]
    fn a_queue_that_continues_a_deleted_one_has_expired_for_a_log_without_the_old_records() {
        let log = SmallLog::of(&["T"]);
        let store = &log.store;
        real::block_on(store.delete_topics(&["T"])).unwrap();
        store.queue_or_create("T", 0).unwrap();
        assert!(store.queues_below(0).next.is_empty());
        assert_eq!(store.queues_below(store.end().0).next["T"][&0], 1);
    }
}
