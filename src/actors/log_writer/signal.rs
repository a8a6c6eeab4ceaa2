//! The signals with which the log writer wakes the replication tasks and the indexer. They take no lock if no task
//! waits.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use crate::sync::{AtomicBool, AtomicU64, Mutex, Ordering, fence};

/// Wakes the tasks that wait for the log to grow. Cheap to clone.
#[derive(Clone, Default)]
pub struct LogSignal(Arc<Inner>);

#[derive(Default)]
struct Inner {
    changes: AtomicU64,
    any: AtomicBool,
    waiting: Mutex<Vec<Waker>>,
}

impl LogSignal {
    /// Wakes all waiting tasks, for example because the log's end, fsynced position or confirmed position has moved.
    pub fn notify(&self) {
        self.0.changes.fetch_add(1, Ordering::Release);
        // Pairs with the fence in `poll_changed`. Each side writes before it reads, so no wake-up is lost.
        fence(Ordering::SeqCst);
        if self.0.any.load(Ordering::Relaxed) && self.0.any.swap(false, Ordering::AcqRel) {
            let waiting = std::mem::take(&mut *self.0.waiting.lock());
            waiting.into_iter().for_each(Waker::wake);
        }
    }

    /// Ready if the signal was notified since `seen`, which it updates. Otherwise the next notification wakes the task.
    pub fn poll_changed(&self, seen: &mut u64, cx: &mut Context<'_>) -> Poll<()> {
        if self.take_change(seen) {
            return Poll::Ready(());
        }
        let mut waiting = self.0.waiting.lock();
        if !waiting.iter().any(|waker| waker.will_wake(cx.waker())) {
            waiting.push(cx.waker().clone());
        }
        drop(waiting);
        self.0.any.store(true, Ordering::Release);
        fence(Ordering::SeqCst);
        match self.take_change(seen) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        }
    }

    fn take_change(&self, seen: &mut u64) -> bool {
        let changes = self.0.changes.load(Ordering::Acquire);
        std::mem::replace(seen, changes) != changes
    }
}

/// Tells `LogMaintenance` that there are new records to index. Cheap to call after every batch.
#[derive(Clone)]
pub struct DispatchSignal {
    queued: Arc<AtomicBool>,
    wake: Arc<dyn Fn() + Send + Sync>,
}

impl DispatchSignal {
    /// Creates a signal whose `notify` sets `queued` and calls `wake`, unless `queued` is set. The indexer clears it.
    pub(crate) fn new(queued: Arc<AtomicBool>, wake: impl Fn() + Send + Sync + 'static) -> DispatchSignal {
        DispatchSignal { queued, wake: Arc::new(wake) }
    }

    /// Wakes the indexer unless that has been done already.
    pub fn notify(&self) {
        if !self.queued.swap(true, Ordering::AcqRel) {
            (self.wake)();
        }
    }
}
