//! A consumer's state for one queue, from assignment to revocation. A queue that is assigned again gets a new
//! [`OwnedQueue`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, SemaphorePermit};

use super::health::LastFailure;
use crate::client::MessageQueue;
use crate::client::message::Received;
use crate::client::rules::process_queue::ProcessQueue;
use crate::client::unpacking::UnpackBudget;

/// A queue that is assigned to this consumer, with the messages that were pulled from it.
pub(super) struct OwnedQueue {
    pub queue: MessageQueue,
    process: Mutex<ProcessQueue>,
    /// Set when the queue is revoked. No pull or listener call starts afterwards, and only the release commits its
    /// offset.
    dropped: AtomicBool,
    /// Wakes the pull loop when buffer space is freed, the subscription changes, or the queue is resumed or revoked.
    pub room: Notify,
    /// Wakes the orderly worker when messages arrive or the queue is revoked.
    pub arrived: Notify,
    /// Wakes the orderly worker when the queue's lock is lost.
    pub lost: Notify,
    /// Held during an orderly or scheduled call, so that a release can wait for it.
    pub busy: tokio::sync::Mutex<()>,
    /// The last committed offset. The mutex is held during a commit, so that commits reach the broker in order.
    pub committed: tokio::sync::Mutex<Option<i64>>,
    /// Set when a failed pull suggests that the broker crashed and may have lost `committed`. The next commit is then
    /// sent even if the offset is unchanged.
    pub commit_in_doubt: AtomicBool,
    pub pull_failure: LastFailure,
    pub commit_failure: LastFailure,
    /// The end of the lease on the broker's queue lock, by this client's monotonic clock.
    locked_until: Mutex<Option<Duration>>,
}

impl OwnedQueue {
    /// Creates the state of a queue that is pulled from `start`. `committed` is the offset that is already stored.
    pub fn new(queue: MessageQueue, start: i64, committed: Option<i64>, locked_until: Option<Duration>) -> OwnedQueue {
        OwnedQueue {
            queue,
            process: Mutex::new(ProcessQueue::starting_at(start)),
            dropped: AtomicBool::new(false),
            room: Notify::new(),
            arrived: Notify::new(),
            lost: Notify::new(),
            busy: tokio::sync::Mutex::default(),
            committed: tokio::sync::Mutex::new(committed),
            commit_in_doubt: AtomicBool::new(false),
            pull_failure: LastFailure::default(),
            commit_failure: LastFailure::default(),
            locked_until: Mutex::new(locked_until),
        }
    }

    pub fn is_dropped(&self) -> bool {
        self.dropped.load(Ordering::Acquire)
    }

    /// Marks the queue as revoked, and wakes its tasks. Returns false if it was revoked before.
    pub fn revoke(&self) -> bool {
        let first = !self.dropped.swap(true, Ordering::AcqRel);
        self.room.notify_one();
        self.arrived.notify_one();
        first
    }

    pub fn process(&self) -> MutexGuard<'_, ProcessQueue> {
        self.process.lock()
    }

    /// Buffers pulled messages, and sets the offset of the next pull.
    pub fn put(&self, messages: Vec<Arc<Received>>, next: i64) {
        let any = !messages.is_empty();
        self.process().put(messages, next);
        if any {
            self.arrived.notify_one();
        }
    }

    /// Takes and decompresses up to `max` messages in order, as many as fit one batch of `budget`. Hold the permit for
    /// as long as the messages.
    pub async fn take_unpacked<'a>(
        &self,
        max: usize,
        budget: &'a UnpackBudget,
    ) -> (Vec<Arc<Received>>, Option<SemaphorePermit<'a>>) {
        let mut batch = self.process().take(max);
        let taken = batch.len();
        let room = budget.unpack(&mut batch).await;
        if batch.len() < taken {
            self.process().untake(taken - batch.len());
        }
        (batch, room)
    }

    /// Marks the messages at `offsets` as consumed, and wakes the pull loop.
    pub fn done(&self, offsets: impl IntoIterator<Item = i64>) {
        let mut process = self.process();
        for offset in offsets {
            process.done(offset);
        }
        drop(process);
        self.room.notify_one();
    }

    /// Marks all messages that the application has taken as consumed, and wakes the pull loop.
    pub fn taken_done(&self) {
        self.process().taken_done();
        self.room.notify_one();
    }

    /// Until when the lock may be relied on; `None` if it was lost, or there is none.
    pub fn locked_until(&self) -> Option<Duration> {
        *self.locked_until.lock()
    }

    /// Sets the lease's end after a renewal. `None` means that the lock is lost.
    pub fn set_locked(&self, until: Option<Duration>) {
        *self.locked_until.lock() = until;
        if until.is_none() {
            self.lost.notify_one();
        }
    }

    /// Whether this client may act as the lock's owner.
    pub fn is_locked(&self, now: Duration) -> bool {
        self.locked_until().is_some_and(|until| now < until)
    }
}
