//! What keeps a segment that retention would delete: [unread messages](super::retention::Hold), a topic's `reserve.time`,
//! messages that wait in a delay level, open transactions, and [parked messages](Parked).
//!
//! A delayed message keeps its segment until the broker has moved the message to the timer, which protects its own
//! records with [`Store::pin`]. A half or parked message keeps its segment until the broker has copied it to the
//! log's end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, MutexGuard};

use super::error::StoreError;
use super::handle::Store;
use super::retention::{DeleteReason, DiskGuard, Hold, Observation, Parked, Segment, Waiter, blockers, first_kept};
use super::time_search::Boundary;
use super::{ConsumeQueue, QueueEntry};
use crate::env::{Canary, Millis, debug_invariant};
use crate::maps::CollectMap;
use crate::proto::message::names::is_dlq_topic;
use crate::proto::message::system::{
    SCHEDULE_TOPIC, TIMER_TOPIC, TRANS_CHECK_MAX_TIME_TOPIC, TRANS_HALF_TOPIC, is_internal_topic,
};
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

    /// For each lite group, an unfinished message below `below`, in the oldest segment that has one. The result may
    /// stem from an earlier pass, unless a deletion depends on it (`is_decisive`). Empty at a slave.
    fn unread_lite(&self, store: &Store, below: PhysicalOffset, is_decisive: bool) -> Vec<Hold>;

    /// The parked messages that have no durable copy. None at a slave.
    fn parked(&self) -> Result<Parked, StoreError>;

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
    /// Only with `keepUnreadMessages=false` does a full disk then delete them.
    moving_fails: AtomicBool,
    blockers: Mutex<Vec<Hold>>,
    /// The log positions of the unread messages of the last pass, by their queue's serial number and their offset. With
    /// more queues than open files, each read of an entry would open a file.
    positions: Mutex<BTreeMap<(u32, QueueOffset), PhysicalOffset>>,
    /// The warnings about abandoned groups that hold their topics in the bucket.
    bucket_warnings: Mutex<Vec<String>>,
    /// Parked messages below this position are to be copied to the log's end.
    roll_below: AtomicU64,
    /// Whether the log had messages at the last pass that may have to be copied before their segment is deleted.
    may_roll: AtomicBool,
    /// The callbacks that request new copies of the half and parked messages that block retention.
    rollers: Mutex<Vec<Box<dyn Fn() + Send + Sync>>>,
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

    /// Adds a callback that runs when half or parked messages block retention, and must be written again.
    pub(crate) fn on_blocking(&self, roll: Box<dyn Fn() + Send + Sync>) {
        self.rollers.lock().push(roll);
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

    /// The position below which parked messages are to be copied to the log's end.
    pub(crate) fn roll_below(&self) -> PhysicalOffset {
        PhysicalOffset(self.roll_below.load(Ordering::Acquire))
    }

    pub(super) fn may_roll(&self) -> bool {
        self.may_roll.load(Ordering::Acquire)
    }

    /// Records whether the last attempt failed to copy undelivered messages out of the segments that retention wants to
    /// delete.
    pub(crate) fn set_moving_fails(&self, fails: bool) {
        self.moving_fails.store(fails, Ordering::Release);
    }

    /// What keeps the oldest segment, while the disk is above `diskMaxUsedSpaceRatio`.
    pub(crate) fn blockers(&self) -> Vec<Hold> {
        self.blockers.lock().clone()
    }

    /// The warnings of a master's health.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let of_bucket = self.bucket_warnings.lock().clone();
        self.blockers().iter().map(|hold| format!("the disk is filling, and {hold}")).chain(of_bucket).collect()
    }

    pub(crate) fn set_bucket_warnings(&self, warnings: Vec<String>) {
        *self.bucket_warnings.lock() = warnings;
    }

    fn set_blockers(&self, blockers: Vec<Hold>) {
        *self.blockers.lock() = blockers;
    }

    /// Whether consumer groups hold a filling disk. They free it only by passing their failed messages, so a full disk then
    /// takes every group's retries and dead letters: the blockers name only the group that is furthest behind.
    pub(crate) fn waits_for_groups(&self) -> bool {
        self.blockers.lock().iter().any(|hold| hold.waiter.group().is_some())
    }

    fn delays(&self) -> MutexGuard<'_, Option<Delays>> {
        self.delays.lock()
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

    /// Notes whether the end of the last segment has to be kept free for copies.
    pub(super) fn note_rollable(&self) {
        let is_rolled = |topic: &str| {
            is_dlq_topic(topic) || [SCHEDULE_TOPIC, TRANS_HALF_TOPIC, TRANS_CHECK_MAX_TIME_TOPIC].contains(&topic)
        };
        let may_roll = self.queues.all().iter().any(|it| is_rolled(it.topic()) && it.min() < it.stored_end());
        self.holds.may_roll.store(may_roll, Ordering::Release);
    }

    /// Returns how many of the oldest segments can be deleted for `reason`, requests copies of the messages that keep the
    /// next ones, and updates [`Holds::blockers`]. It looks for holds only if a deletion is due or the disk is tight.
    pub(super) fn deletable_count(
        &self,
        guard: &DiskGuard,
        seen: &Observation<'_>,
        reason: Option<DeleteReason>,
    ) -> Result<usize, StoreError> {
        let due = reason.map_or(0, |reason| self.due_count(guard, seen, reason));
        let is_tight = guard.is_tight(seen);
        let finished = &seen.segments[..seen.segments.len().saturating_sub(1)];
        let promises = self.holds.promises.get().filter(|_| due > 0 || is_tight);
        let (Some(promises), Some(oldest)) = (promises, finished.first()) else {
            self.holds.set_blockers(Vec::new());
            return Ok(due);
        };
        let expired_by = seen.now.plus(-guard.reserved_ms());
        let free =
            |holds: &[Hold]| first_kept(holds, finished, expired_by, guard.needed(seen)).unwrap_or(finished.len());

        let keeps_unread = guard.policy().keeps_unread && !self.env.canary(Canary::UnreadDeleted);
        let mut owed = Vec::new();
        let mut parked = Parked::default();
        let mut waiting = self.waiting_holds();
        if keeps_unread {
            owed = self.holds_of_readers(seen.now, guard.reserved_ms())?;
            parked = promises.parked()?;
        } else if due > 0
            && (reason == Some(DeleteReason::Forced) || seen.no_space)
            && self.holds.moving_fails.swap(false, Ordering::AcqRel)
        {
            // The operator prefers a loss to a disk that stays full.
            crate::sometimes!("retention gave up waiting messages that a full disk could not move");
            waiting.clear();
        }
        let unrolled = free(&waiting).min(free(&parked.holds));
        let mut unowed = free(&owed);
        let mut is_pinned = false;
        if keeps_unread && unowed > 0 && self.lite.is_used() {
            is_pinned = self.kept_from() < oldest.end().0 || self.waits_for_bucket();
            let below = finished[due.clamp(1, unowed) - 1].end();
            owed.extend(promises.unread_lite(self, below, due > 0 && unrolled > 0 && !is_pinned));
            unowed = free(&owed);
        }
        let wanted = due.min(unowed);
        let copy_below = finished[..wanted].last().map_or(PhysicalOffset(0), Segment::end);
        self.request_copies(&waiting, copy_below, parked.roll_below(finished, wanted));

        // Messages that are about to be copied are named only once the disk is full in spite of that.
        let is_stuck = wanted > 0 && (guard.refusal().is_some() || seen.no_space);
        if is_stuck {
            owed.extend(waiting.into_iter().chain(self.timer_hold()));
        }
        if is_stuck || parked.fill(finished) {
            owed.extend(parked.holds);
        }
        let blockers = if is_tight { blockers(&owed, oldest, expired_by, BLOCKERS_MAX) } else { Vec::new() };
        crate::sometimes!(!blockers.is_empty(), "an unread message held the oldest segment of a filling disk");
        self.holds.set_blockers(blockers);
        let count = wanted.min(unrolled);
        if is_pinned && let Some(last) = finished[..count].last() {
            // The search of the lite topics may be outdated, and the pin may move before the deletion.
            self.unwanted.fetch_max(last.end().0, Ordering::AcqRel);
            return Ok(0);
        }
        Ok(count)
    }

    fn holds_of_readers(&self, now: Millis, reserved_ms: i64) -> Result<Vec<Hold>, StoreError> {
        let Some(promises) = self.holds.promises.get() else { return Ok(Vec::new()) };
        let mut holds = Vec::from_iter(self.reserved_from(now, reserved_ms));
        // No segment is deleted before the bucket has it, but some topics are read only from the local log.
        let is_local = |topic: &str| !self.tier.has_bucket() || is_internal_topic(topic) || self.lite.is_parent(topic);
        let mut positions = self.holds.positions.lock();
        let known = std::mem::take(&mut *positions);
        for Unread { queue, from, waiter } in promises.unread(self).into_iter().filter(|it| is_local(it.queue.topic()))
        {
            let key = (queue.serial(), from.max(queue.min()));
            let position = match known.get(&key) {
                Some(position) => Some(*position),
                None => self.entry_from(&queue, from)?.map(|entry| entry.physical),
            };
            positions.extend(position.map(|position| (key, position)));
            holds.extend(position.map(|position| Hold::new(position, Arc::clone(queue.topic()), waiter)));
        }
        Ok(holds)
    }

    /// Returns how many of the segments that `guard` would delete have no message that their topic's `reserve.time` keeps
    /// from expiring.
    fn due_count(&self, guard: &DiskGuard, seen: &Observation<'_>, reason: DeleteReason) -> usize {
        let mut segments = seen.segments.to_vec();
        let reserved_from = self.reserved_from(seen.now, guard.reserved_ms()).map(|hold| hold.position);
        if let Some(from) = reserved_from {
            let young = segments.iter_mut().filter(|segment| segment.end() > from);
            young.for_each(|segment| segment.modified = Millis(i64::MAX));
        }
        let count = guard.deletable(&Observation { segments: &segments, ..*seen }, reason);
        debug_invariant!(
            reason == DeleteReason::Forced
                || reserved_from.is_none_or(|from| segments[..count].iter().all(|it| it.end() <= from)),
            "INV-RET-2: a segment expires with a message within its topic's reserve.time"
        );
        count
    }

    /// Has the `waiting` messages below `copy_below` written again, and the parked ones below `roll_below`.
    fn request_copies(&self, waiting: &[Hold], copy_below: PhysicalOffset, roll_below: Option<PhysicalOffset>) {
        let blocks = |topic: &str| waiting.iter().any(|hold| hold.position < copy_below && *hold.topic == *topic);
        crate::sometimes!(blocks(SCHEDULE_TOPIC), "a message in a delay level held its segment");
        crate::sometimes!(blocks(TRANS_HALF_TOPIC), "an open half message held its segment");
        if blocks(SCHEDULE_TOPIC) || blocks(TRANS_HALF_TOPIC) {
            self.holds.copy_below.fetch_max(copy_below.0, Ordering::AcqRel);
        }
        self.holds.roll_below.store(roll_below.unwrap_or_default().0, Ordering::Release);
        if blocks(TRANS_HALF_TOPIC) || roll_below.is_some() {
            self.holds.rollers.lock().iter().for_each(|roll| roll());
        }
    }

    /// The oldest message that waits in each delay level, and the oldest open half message. A queue that cannot be read
    /// holds the whole log.
    fn waiting_holds(&self) -> Vec<Hold> {
        let delayed = self.holds.delays().as_ref().map(|delays| delays.synced.clone()).unwrap_or_default();
        let delayed = delayed.into_iter().map(|(id, offset)| (SCHEDULE_TOPIC, id, offset));
        let half = self.holds.promises.get().and_then(|promises| promises.half_progress());
        let hold = |(topic, id, offset)| {
            let queue = self.queue(topic, id)?;
            let position = match self.entry_from(&queue, offset) {
                Ok(entry) => entry?.physical,
                Err(error) => {
                    tracing::warn!(topic, %error, "retention cannot determine which messages are pending");
                    self.holds.set_moving_fails(true);
                    self.min()
                }
            };
            Some(Hold::new(position, Arc::clone(queue.topic()), Waiter::Broker))
        };
        delayed.chain(half.map(|offset| (TRANS_HALF_TOPIC, 0, offset))).filter_map(hold).collect()
    }

    /// At a master, the [pin](Store::pin) is that of the timer. At a slave it is the start of the master's log.
    fn timer_hold(&self) -> Option<Hold> {
        self.holds.delays().as_ref()?;
        let queue = self.queue(TIMER_TOPIC, 0).filter(|queue| queue.min() < queue.stored_end())?;
        Some(Hold::new(self.pinned()?, Arc::clone(queue.topic()), Waiter::Broker))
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
            let hold = |position| Hold::new(position, Arc::clone(&topic), Waiter::ReserveTime);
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

#[cfg(test)]
mod tests;
