//! What keeps a segment that retention would delete: [unread messages](super::retention::Hold), a topic's `reserve.time`,
//! messages that wait in a delay level, and open transactions.
//!
//! A delayed message keeps its segment until the broker has moved the message to the timer, which protects its own
//! records with [`Store::pin`]. A half message keeps its segment until the broker has copied it to the log's end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::error::StoreError;
use super::handle::Store;
use super::retention::{DeleteReason, DiskGuard, Hold, Observation, Segment, Waiter, first_kept};
use super::time_search::Boundary;
use super::{ConsumeQueue, QueueEntry};
use crate::env::{Canary, Millis, debug_invariant};
use crate::maps::CollectMap;
use crate::proto::message::system::{SCHEDULE_TOPIC, TRANS_HALF_TOPIC, is_internal_topic};
use crate::proto::{PhysicalOffset, QueueOffset};

/// The most holds on the oldest segment that health names.
const BLOCKERS_MAX: usize = 8;

/// For each queue of the delay topic, the first message that is not delivered.
pub(crate) type DelayProgress = BTreeMap<u32, QueueOffset>;

/// The offset from which somebody waits for the messages of a queue.
pub(crate) struct Unread {
    pub queue: Arc<ConsumeQueue>,
    pub from: QueueOffset,
    pub waiter: Waiter,
}

/// The broker's view of which messages must outlive `fileReservedTime`. Retention queries it once per pass.
pub(crate) trait Promises: Send + Sync {
    /// The delivery progress of each delay level. `None` if this broker delivers no delayed messages.
    fn delay_progress(&self) -> Option<DelayProgress>;

    /// The offset of the first half message whose transaction may still be open, according to the transaction checker's
    /// committed offset. `None` at a slave, which decides no transactions.
    fn half_progress(&self) -> Option<QueueOffset>;

    /// The topics that set their own retention time (`reserve.time`), with that time in milliseconds.
    fn reserve_times(&self) -> Vec<(Arc<str>, i64)>;

    /// Who waits for which messages. Empty at a slave, which keeps the segments that its master keeps.
    fn unread(&self, store: &Store) -> Vec<Unread>;

    /// Called at the start of each pass of retention.
    fn on_pass(&self);

    /// Called after retention has deleted segments.
    fn on_deleted(&self, store: &Store);
}

/// Tracks what keeps segments beyond `fileReservedTime`: topics with a longer `reserve.time`, undelivered delayed
/// messages, and open transactions.
#[derive(Default)]
pub(crate) struct Holds {
    promises: OnceLock<Box<dyn Promises>>,
    delays: Mutex<Option<Delays>>,
    /// Delayed and half messages below this position block retention, and are to be copied to the log's end.
    copy_below: AtomicU64,
    /// Whether the last attempt failed to copy undelivered messages out of the segments that retention wants to delete.
    moving_fails: AtomicBool,
    blockers: Mutex<Vec<Hold>>,
    /// A callback that requests new copies of the open half messages that block retention.
    roll_halves: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

/// The delivery progress of the delay levels, as retention sees it. Delivering a delayed message appends a copy to its
/// real topic. The original's segment is kept until that copy is fsynced and confirmed: otherwise a power cut or an
/// election could lose both.
struct Delays {
    synced: DelayProgress,
    /// Newer delivery progress, which takes effect once the log is fsynced and confirmed up to the given position.
    unsynced: Option<(DelayProgress, PhysicalOffset)>,
}

impl Delays {
    fn on_flushed(&mut self, flushed: PhysicalOffset) {
        if let Some((progress, _)) = self.unsynced.take_if(|(_, end)| *end <= flushed) {
            self.synced = progress;
        }
    }
}

impl Holds {
    /// Registers the object that tells retention which messages to keep. Only the first call has an effect.
    pub(crate) fn set_promises(&self, promises: Box<dyn Promises>) {
        let _ = self.promises.set(promises);
    }

    /// Registers the callback that runs when open half messages block retention, and must be written again. Only the
    /// first call has an effect.
    pub(crate) fn on_blocking_halves(&self, roll: Box<dyn Fn() + Send + Sync>) {
        let _ = self.roll_halves.set(roll);
    }

    pub(super) fn on_pass(&self) {
        self.promises.get().inspect(|promises| promises.on_pass());
    }

    pub(super) fn on_deleted(&self, store: &Store) {
        self.promises.get().inspect(|promises| promises.on_deleted(store));
    }

    /// The position below which delayed and half messages block retention, and are to be copied to the log's end.
    pub(crate) fn copy_below(&self) -> PhysicalOffset {
        PhysicalOffset(self.copy_below.load(Ordering::Acquire))
    }

    /// Records whether the last attempt failed to copy undelivered messages out of the segments that retention wants to
    /// delete.
    pub(crate) fn set_moving_fails(&self, fails: bool) {
        self.moving_fails.store(fails, Ordering::Release);
    }

    /// What keeps the oldest segment, while the disk is above `diskMaxUsedSpaceRatio`.
    pub(crate) fn blockers(&self) -> Vec<Hold> {
        self.blockers.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn delays(&self) -> MutexGuard<'_, Option<Delays>> {
        self.delays.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Store {
    /// Samples the delivery progress of the delay levels, at the start of a pass of retention.
    pub(super) fn note_delay_progress(&self) {
        let progress = self.holds.promises.get().and_then(|promises| promises.delay_progress());
        let mut delays = self.holds.delays();
        let Some(progress) = progress.filter(|_| !self.env.canary(Canary::RetentionTakesDelayed)) else {
            *delays = None;
            return;
        };
        let delays = delays.get_or_insert_with(|| Delays {
            synced: progress.keys().map(|id| (*id, QueueOffset(0))).collect_map(),
            unsynced: None,
        });
        let safe = self.flushed().min(self.confirmed());
        delays.on_flushed(safe);
        delays.unsynced.get_or_insert((progress, self.end()));
        delays.on_flushed(safe);
    }

    /// Returns how many of the oldest segments nobody waits for, and updates [`Holds::blockers`]. It reads one entry of each
    /// queue with unread messages, and only if a deletion `is_due` or the disk is tight.
    pub(super) fn unowed_count(
        &self,
        guard: &DiskGuard,
        seen: &Observation<'_>,
        is_due: bool,
    ) -> Result<usize, StoreError> {
        let is_tight = guard.is_tight(seen);
        let looks = guard.policy().keeps_unread && (is_due || is_tight) && !self.env.canary(Canary::UnreadDeleted);
        let holds = if looks { self.holds_of_readers(seen.now, guard.reserved_ms())? } else { Vec::new() };
        let finished = &seen.segments[..seen.segments.len().saturating_sub(1)];
        let expired_by = seen.now.plus(-guard.reserved_ms());
        let kept = |needed| first_kept(&holds, finished, expired_by, needed);
        // A hold that yields at the disk's limit stops no send.
        let blockers = kept(1).filter(|(index, _)| *index == 0 && is_tight).map(|(_, holds)| holds).unwrap_or_default();
        crate::sometimes!(!blockers.is_empty(), "an unread message held the oldest segment of a filling disk");
        *self.holds.blockers.lock().unwrap_or_else(PoisonError::into_inner) =
            blockers.into_iter().take(BLOCKERS_MAX).cloned().collect();
        Ok(kept(guard.needed(seen)).map_or(finished.len(), |(index, _)| index))
    }

    fn holds_of_readers(&self, now: Millis, reserved_ms: i64) -> Result<Vec<Hold>, StoreError> {
        let Some(promises) = self.holds.promises.get() else { return Ok(Vec::new()) };
        let mut holds = Vec::from_iter(self.reserved_from(now, reserved_ms));
        // No segment is deleted before the bucket has it, but some topics are read only from the local log.
        let is_local = |topic: &str| !self.tier.has_bucket() || is_internal_topic(topic) || self.lite.is_parent(topic);
        for Unread { queue, from, waiter } in promises.unread(self).into_iter().filter(|it| is_local(it.queue.topic()))
        {
            let hold = |entry: QueueEntry| Hold { position: entry.physical, topic: Arc::clone(queue.topic()), waiter };
            holds.extend(self.entry_from(&queue, from)?.map(hold));
        }
        Ok(holds)
    }

    /// Returns how many of the segments that `guard` would delete, but at most `unowed`, are not held by a reserve time, a
    /// delayed message or an open transaction. Requests new copies of the messages that hold the others.
    pub(super) fn deletable_count(
        &self,
        guard: &DiskGuard,
        seen: &Observation<'_>,
        reason: DeleteReason,
        unowed: usize,
    ) -> usize {
        let end = |segment: &Segment| PhysicalOffset(segment.base.0 + segment.len);
        let mut segments = seen.segments.to_vec();
        let reserved_from = self.reserved_from(seen.now, guard.reserved_ms()).map(|hold| hold.position);
        if let Some(from) = reserved_from {
            let young = segments.iter_mut().filter(|segment| end(segment) > from);
            young.for_each(|segment| segment.modified = Millis(i64::MAX));
        }
        let count = guard.deletable(&Observation { segments: &segments, ..*seen }, reason).min(unowed);

        let is_forced = reason == DeleteReason::Forced;
        debug_invariant!(
            is_forced || reserved_from.is_none_or(|from| segments[..count].iter().all(|it| end(it) <= from)),
            "INV-RET-2: a segment expires with a message within its topic's reserve.time"
        );
        // If a full disk has no room to copy the pending delayed and half messages out of these segments, delete the
        // segments anyway. Otherwise the disk would stay full forever.
        if (is_forced || seen.no_space) && self.holds.moving_fails.swap(false, Ordering::AcqRel) {
            crate::sometimes!("retention gave up waiting messages that a full disk could not move");
            return count;
        }
        let (delayed, half) = match self.oldest_delayed().and_then(|delayed| Ok((delayed, self.oldest_half()?))) {
            Ok(waiting) => waiting,
            Err(error) => {
                tracing::warn!(%error, "retention cannot determine which delayed messages are pending");
                return if is_forced { count } else { 0 };
            }
        };
        let oldest = delayed.iter().chain(&half).map(|entry| entry.physical).min();
        let expired = &seen.segments[..count];
        let held = expired.iter().position(|segment| oldest.is_some_and(|oldest| oldest < end(segment)));
        let Some((held, last)) = held.zip(expired.last()) else { return count };
        crate::sometimes!(
            delayed.iter().any(|entry| entry.physical < end(last)),
            "a message in a delay level held its segment"
        );
        self.holds.copy_below.fetch_max(end(last).0, Ordering::AcqRel);
        if let Some(roll) = self.holds.roll_halves.get().filter(|_| half.is_some_and(|it| it.physical < end(last))) {
            crate::sometimes!("an open half message held its segment");
            roll();
        }
        held
    }

    fn oldest_half(&self) -> Result<Option<QueueEntry>, StoreError> {
        let progress = self.holds.promises.get().and_then(|promises| promises.half_progress());
        let Some((queue, offset)) = self.queue(TRANS_HALF_TOPIC, 0).zip(progress) else { return Ok(None) };
        self.entry_from(&queue, offset)
    }

    /// The oldest message that waits in each delay level.
    fn oldest_delayed(&self) -> Result<Vec<QueueEntry>, StoreError> {
        let progress = self.holds.delays().as_ref().map(|delays| delays.synced.clone()).unwrap_or_default();
        let mut oldest = Vec::new();
        for (queue_id, offset) in progress {
            let Some(queue) = self.queue(SCHEDULE_TOPIC, queue_id) else { continue };
            oldest.extend(self.entry_from(&queue, offset)?);
        }
        Ok(oldest)
    }

    /// The oldest message that is still within its topic's `reserve.time`. Only topics whose
    /// `reserve.time` exceeds `usual_ms`, the broker's `fileReservedTime`, are considered.
    fn reserved_from(&self, now: Millis, usual_ms: i64) -> Option<Hold> {
        // With object storage, the bucket keeps messages for their `reserve.time`, so the local log need not. The
        // exception is the parent topics of lite topics, since those are read only from the local log.
        let has_catalog = self.tier.catalog(|_| ()).is_some();
        let mut topics = self.holds.promises.get().filter(|_| !has_catalog || self.lite.is_used())?.reserve_times();
        topics.retain(|(topic, _)| !has_catalog || self.lite.is_parent(topic));
        let mut oldest: Option<Hold> = None;
        for (topic, reserve_ms) in topics.into_iter().filter(|(_, reserve_ms)| *reserve_ms > usual_ms) {
            let hold = |position| Hold { position, topic: Arc::clone(&topic), waiter: Waiter::ReserveTime };
            for queue in self.queues_of(&topic) {
                let first = self.offset_by_time(&queue, now.plus(-reserve_ms), Boundary::Lower);
                let position = match first.and_then(|first| self.entry_from(&queue, first)) {
                    Ok(entry) => entry.map(|entry| entry.physical),
                    Err(error) => {
                        tracing::warn!(
                            topic = &*topic,
                            %error,
                            "retention cannot determine which messages are within reserve.time"
                        );
                        return Some(hold(self.min()));
                    }
                };
                crate::sometimes!(
                    position.is_some() && position < oldest.as_ref().map(|it| it.position),
                    "a further queue had an older message within reserve.time"
                );
                oldest = oldest.into_iter().chain(position.map(hold)).min_by_key(|it| it.position);
            }
        }
        oldest
    }

    /// The entry at `offset`, or the queue's first if that has expired; `None` at the queue's end.
    fn entry_from(&self, queue: &ConsumeQueue, offset: QueueOffset) -> Result<Option<QueueEntry>, StoreError> {
        let mut entries = Vec::new();
        self.entries_unconfirmed_too(queue, offset.max(queue.min()), 1, &mut entries)?;
        Ok(entries.pop().map(|(_, entry)| entry))
    }
}
