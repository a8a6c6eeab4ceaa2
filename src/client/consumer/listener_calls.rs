//! Tracks a consumer's running listener calls, so that a shutdown can wait for them or cancel them.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::Poll;

use tokio::sync::{Notify, Semaphore, SemaphorePermit};

use crate::client::unpacking::UnpackBudget;

/// Bounds the calls of the listener that run at one time, and ends them when the consumer stops.
pub(super) struct ListenerCalls {
    permits: Semaphore,
    /// The memory budget for the decompressed bodies that calls hold.
    pub unpacked: UnpackBudget,
    /// Set at shutdown: no new call starts, but running calls may finish.
    stopping: AtomicBool,
    /// Set when the running calls are cancelled.
    ended: AtomicBool,
    end: Notify,
    running: AtomicUsize,
    idle: Notify,
}

impl ListenerCalls {
    /// Lets `concurrency` calls run at a time.
    pub fn new(concurrency: usize) -> ListenerCalls {
        ListenerCalls {
            permits: Semaphore::new(concurrency.clamp(1, Semaphore::MAX_PERMITS)),
            unpacked: UnpackBudget::default(),
            stopping: AtomicBool::new(false),
            ended: AtomicBool::new(false),
            end: Notify::new(),
            running: AtomicUsize::new(0),
            idle: Notify::new(),
        }
    }

    /// Waits for a concurrency permit. Returns `None` once the consumer is stopping.
    pub async fn acquire_permit(&self) -> Option<SemaphorePermit<'_>> {
        self.permits.acquire().await.ok()
    }

    /// Counts a call as running until the guard is dropped. Check [`ListenerCalls::is_stopping`] afterwards: then a
    /// shutdown either waits for the call or is seen by it.
    pub fn begin(&self) -> Running<'_> {
        self.running.fetch_add(1, Ordering::AcqRel);
        Running(self)
    }

    pub fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }

    /// Prevents new calls from starting.
    pub fn stop(&self) {
        self.stopping.store(true, Ordering::Release);
        self.permits.close();
    }

    /// Waits until no call runs. Only one task may wait here.
    pub async fn idle(&self) {
        while self.running.load(Ordering::Acquire) > 0 {
            self.idle.notified().await;
        }
    }

    /// Cancels all running calls at their next await.
    pub fn end_calls(&self) {
        self.ended.store(true, Ordering::Release);
        self.end.notify_waiters();
    }

    /// Whether [`ListenerCalls::end_calls`] has been called.
    pub fn has_ended(&self) -> bool {
        self.ended.load(Ordering::Acquire)
    }

    /// Runs `call`. Returns `None` if [`ListenerCalls::end_calls`] cancels it.
    pub async fn unless_ended<T>(&self, call: impl Future<Output = T>) -> Option<T> {
        // Subscribe before checking the flag, so that no notification is missed.
        let mut end = pin!(self.end.notified());
        let mut call = pin!(call);
        poll_fn(|cx| {
            if self.has_ended() {
                return Poll::Ready(None);
            }
            if let Poll::Ready(output) = call.as_mut().poll(cx) {
                return Poll::Ready(Some(output));
            }
            end.as_mut().poll(cx).map(|()| None)
        })
        .await
    }
}

/// The guard of a running call, from [`ListenerCalls::begin`].
pub(super) struct Running<'a>(&'a ListenerCalls);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        if self.0.running.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.idle.notify_one();
        }
    }
}
