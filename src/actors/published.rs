//! A value that one side changes and others wait for, as with tokio's `watch`.
//!
//! tokio's `watch` wakes its receivers in a random order that the simulator does not control, so a seed would not
//! replay.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use tokio::sync::Notify;

struct Inner<T> {
    value: RwLock<T>,
    /// Raised under the value's write lock.
    version: AtomicU64,
    publishers: AtomicUsize,
    changed: Notify,
}

/// The side that changes the value.
pub(crate) struct Published<T>(Arc<Inner<T>>);

/// The side that waits.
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
    pub(crate) fn new(value: T) -> Published<T> {
        let value = RwLock::new(value);
        let version = AtomicU64::new(0);
        let publishers = AtomicUsize::new(1);
        Published(Arc::new(Inner { value, version, publishers, changed: Notify::new() }))
    }

    pub(crate) fn has_subscribers(&self) -> bool {
        Arc::strong_count(&self.0) > self.0.publishers.load(Ordering::Acquire)
    }

    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.0.read()
    }

    /// It has seen the present value.
    pub(crate) fn subscribe(&self) -> Subscriber<T> {
        Subscriber { inner: Arc::clone(&self.0), seen: self.0.version.load(Ordering::Acquire) }
    }

    /// Subscribers are told if `modify` returns `true`, and so is the caller.
    pub(crate) fn send_if_modified(&self, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let mut value = self.0.value.write().unwrap_or_else(PoisonError::into_inner);
        let is_modified = modify(&mut value);
        if is_modified {
            self.0.version.fetch_add(1, Ordering::AcqRel);
            drop(value);
            self.0.changed.notify_waiters();
        }
        is_modified
    }

    pub(crate) fn send_modify(&self, modify: impl FnOnce(&mut T)) {
        self.send_if_modified(|value| {
            modify(value);
            true
        });
    }
}

impl<T: Default> Default for Published<T> {
    fn default() -> Self {
        Published::new(T::default())
    }
}

impl<T> Clone for Published<T> {
    fn clone(&self) -> Self {
        let inner = Arc::clone(&self.0);
        inner.publishers.fetch_add(1, Ordering::AcqRel);
        Published(inner)
    }
}

impl<T> Drop for Published<T> {
    fn drop(&mut self) {
        if self.0.publishers.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.changed.notify_waiters();
        }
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

    /// `true` once there is a value that it has not seen, which then counts as seen. `false` if no publisher is left.
    pub(crate) async fn changed_or_ended(&mut self) -> bool {
        loop {
            // It gets every `notify_waiters` from here on, polled or not.
            let notified = self.inner.changed.notified();
            let has_ended = self.inner.publishers.load(Ordering::Acquire) == 0;
            let version = self.inner.version.load(Ordering::Acquire);
            let has_changed = std::mem::replace(&mut self.seen, version) != version;
            if has_changed || has_ended {
                return has_changed;
            }
            notified.await;
        }
    }

    /// The same, but it waits for ever if no publisher is left.
    pub(crate) async fn changed(&mut self) {
        if !self.changed_or_ended().await {
            std::future::pending().await
        }
    }

    /// The first result that `inspect` gives for the present value or a later one.
    pub(crate) async fn wait_for<R>(&mut self, mut inspect: impl FnMut(&T) -> Option<R>) -> R {
        loop {
            let found = inspect(&self.borrow_and_update());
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
