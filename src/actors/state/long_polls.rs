//! Long polling: pulls that wait for a new message in their queue.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use super::Log;
use crate::store::{ConsumeQueue, WaiterId};

/// Counts long polls, and the offset resets that have to wake them. Cheap to clone.
#[derive(Clone, Default)]
pub struct LongPolls {
    pub count: Arc<AtomicUsize>,
    pub resets: Arc<AtomicU64>,
}

/// A waiter in a queue. Dropping it removes the waiter, however the wait ends.
pub(crate) struct Waiting<'a> {
    queue: Arc<ConsumeQueue>,
    id: WaiterId,
    polls: &'a LongPolls,
}

/// Keeps a request that waits for something other than one queue in the count of long polls, however the wait ends.
pub(crate) struct Parked<'a>(&'a LongPolls);

impl LongPolls {
    /// How many pulls wait.
    pub fn waiting(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// The number of offset resets so far. A long poll compares it to notice a reset.
    pub(crate) fn resets_so_far(&self) -> u64 {
        self.resets.load(Ordering::SeqCst)
    }

    /// Counts a waiter that was just added to `queue`.
    pub(crate) fn track(&self, queue: Arc<ConsumeQueue>, id: WaiterId) -> Waiting<'_> {
        self.count.fetch_add(1, Ordering::Relaxed);
        Waiting { queue, id, polls: self }
    }

    pub(crate) fn park(&self) -> Parked<'_> {
        self.count.fetch_add(1, Ordering::Relaxed);
        Parked(self)
    }

    /// Wakes the long polls on these queues, so that each checks whether its group was reset.
    pub(crate) fn wake_for_reset(&self, log: &Log, topic: &str, queue_ids: impl Iterator<Item = i32>) {
        self.resets.fetch_add(1, Ordering::SeqCst);
        for queue in queue_ids.filter_map(|id| log.queue(topic, id)) {
            for waiter in queue.take_waiters() {
                waiter(queue.max());
            }
        }
    }
}

impl Drop for Parked<'_> {
    fn drop(&mut self) {
        self.0.count.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.queue.remove_waiter(self.id);
        self.polls.count.fetch_sub(1, Ordering::Relaxed);
    }
}
