//! A value that one side changes and others wait for, as with tokio's `watch`.
//!
//! That one wakes several receivers in an order drawn from the process's own random numbers, so a seed would not replay.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use tokio::sync::Notify;

#[derive(Default)]
struct Inner<T> {
    value: RwLock<T>,
    /// Raised under the value's write lock.
    version: AtomicU64,
    changed: Notify,
}

/// The side that changes the value.
#[derive(Default)]
pub(crate) struct Published<T>(Arc<Inner<T>>);

/// The side that waits. It never learns that the other side is gone.
pub(crate) struct Subscriber<T> {
    inner: Arc<Inner<T>>,
    seen: u64,
}

impl<T> Inner<T> {
    fn read(&self) -> RwLockReadGuard<'_, T> {
        self.value.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> Published<T> {
    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.0.read()
    }

    /// It has seen the present value.
    pub(crate) fn subscribe(&self) -> Subscriber<T> {
        Subscriber { inner: Arc::clone(&self.0), seen: self.0.version.load(Ordering::Acquire) }
    }

    /// Subscribers are told if `modify` returns `true`.
    pub(crate) fn send_if_modified(&self, modify: impl FnOnce(&mut T) -> bool) {
        let mut value = self.0.value.write().unwrap_or_else(PoisonError::into_inner);
        if modify(&mut value) {
            self.0.version.fetch_add(1, Ordering::AcqRel);
            drop(value);
            self.0.changed.notify_waiters();
        }
    }

    pub(crate) fn send_modify(&self, modify: impl FnOnce(&mut T)) {
        self.send_if_modified(|value| {
            modify(value);
            true
        });
    }
}

impl<T> Subscriber<T> {
    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.inner.read()
    }

    pub(crate) fn mark_unchanged(&mut self) {
        self.seen = self.inner.version.load(Ordering::Acquire);
    }

    pub(crate) fn has_changed(&self) -> bool {
        self.inner.version.load(Ordering::Acquire) != self.seen
    }

    /// The value, which counts as seen.
    pub(crate) fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.inner.read();
        self.seen = self.inner.version.load(Ordering::Acquire);
        value
    }

    /// Completes once there is a value that it has not seen, which then counts as seen.
    pub(crate) async fn changed(&mut self) {
        let notified = self.inner.changed.notified();
        if !self.has_changed() {
            notified.await;
        }
        self.seen = self.inner.version.load(Ordering::Acquire);
    }

    /// The first result that `look` gives for the present value or a later one.
    pub(crate) async fn wait_for<R>(&mut self, mut look: impl FnMut(&T) -> Option<R>) -> R {
        loop {
            let found = look(&self.borrow_and_update());
            if let Some(result) = found {
                return result;
            }
            self.changed().await;
        }
    }
}

impl<T> Clone for Subscriber<T> {
    fn clone(&self) -> Self {
        Subscriber { inner: Arc::clone(&self.inner), seen: self.seen }
    }
}
