//! [`Published`]: a value that some tasks change, and others read or wait for. [`Changes`] counts its versions.
//!
//! Waiting tasks are woken in the order in which they began to wait. tokio's `watch` draws that order from the process's
//! own random numbers, so a simulation that used it would not replay.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::Notify;

struct Inner<T> {
    value: RwLock<T>,
    /// Counted under the value's write lock.
    changes: Arc<Changes>,
    publishers: AtomicUsize,
}

/// A handle that reads and changes the value. Its clones share that value.
pub(crate) struct Published<T>(Arc<Inner<T>>);

/// A handle that reads the value, and waits for a version that it has not seen.
pub(crate) struct Subscriber<T> {
    inner: Arc<Inner<T>>,
    /// The counter of `inner`, one load nearer: with failover, each request asks [`Subscriber::has_changed`].
    changes: Arc<Changes>,
    seen: u64,
}

impl<T> Inner<T> {
    fn read(&self) -> RwLockReadGuard<'_, T> {
        self.value.read()
    }
}

impl<T> Published<T> {
    pub(crate) fn new(value: T) -> Published<T> {
        Published::counted_by(value, Arc::default())
    }

    /// A value that shares its counter with others, so that one atomic load tells whether any of them has changed.
    /// Its subscribers are woken by the changes of all of them.
    pub(crate) fn counted_by(value: T, changes: Arc<Changes>) -> Published<T> {
        Published(Arc::new(Inner { value: RwLock::new(value), changes, publishers: AtomicUsize::new(1) }))
    }

    /// Whether a clone or a subscriber exists.
    pub(crate) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }

    pub(crate) fn has_subscribers(&self) -> bool {
        Arc::strong_count(&self.0) > self.0.publishers.load(Ordering::Acquire)
    }

    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.0.read()
    }

    /// It has seen the present value.
    pub(crate) fn subscribe(&self) -> Subscriber<T> {
        Subscriber { inner: Arc::clone(&self.0), changes: Arc::clone(&self.0.changes), seen: self.0.changes.count() }
    }

    /// Subscribers are told if `modify` returns `true`, and so is the caller.
    pub(crate) fn send_if_modified(&self, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let mut value = self.0.value.write();
        let is_modified = modify(&mut value);
        if is_modified {
            self.0.changes.count.fetch_add(1, Ordering::AcqRel);
            drop(value);
            self.0.changes.notify.notify_waiters();
        }
        is_modified
    }

    pub(crate) fn send_modify(&self, modify: impl FnOnce(&mut T)) {
        self.send_if_modified(|value| {
            modify(value);
            true
        });
    }

    /// Replaces the value, and wakes the subscribers.
    pub(crate) fn set(&self, value: T) {
        self.send_modify(|old| *old = value);
    }
}

impl<T> Published<Arc<T>> {
    /// The current version. Unlike [`Published::borrow`], it holds no lock, so it may be kept across an await.
    pub(crate) fn get(&self) -> Arc<T> {
        Arc::clone(&self.0.read())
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
            self.0.changes.notify.notify_waiters();
        }
    }
}

impl<T> Subscriber<T> {
    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.inner.read()
    }

    pub(crate) fn mark_unchanged(&mut self) {
        self.seen = self.changes.count();
    }

    pub(crate) fn has_changed(&self) -> bool {
        self.changes.count() != self.seen
    }

    /// The value, which counts as seen.
    pub(crate) fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.inner.read();
        self.seen = self.changes.count();
        value
    }

    /// `true` once there is a value that it has not seen, which then counts as seen. `false` if no publisher is left.
    pub(crate) async fn changed_or_ended(&mut self) -> bool {
        loop {
            // It gets every `notify_waiters` from here on, polled or not.
            let notified = self.changes.notify.notified();
            let has_ended = self.inner.publishers.load(Ordering::Acquire) == 0;
            let version = self.changes.count();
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
        Subscriber { inner: Arc::clone(&self.inner), changes: Arc::clone(&self.changes), seen: self.seen }
    }
}

/// A counter that tasks can wait for. It counts the changes of [`Published`] values, or events that carry no value.
#[derive(Default)]
pub(crate) struct Changes {
    count: AtomicU64,
    notify: Notify,
}

impl Changes {
    /// Read it before the values.
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    /// Completes when the count is not `seen` any more.
    pub(crate) async fn since(&self, seen: u64) {
        // The drop of a value's last publisher notifies too, without a change.
        loop {
            // It gets every notification from here on, also before its first poll.
            let notified = self.notify.notified();
            if self.count() != seen {
                return;
            }
            notified.await;
        }
    }

    /// Completes when the count is at least `wanted`.
    pub(crate) async fn reached(&self, wanted: u64) {
        while let Some(seen) = Some(self.count()).filter(|seen| *seen < wanted) {
            self.since(seen).await;
        }
    }

    pub(crate) fn add(&self) {
        self.count.fetch_add(1, Ordering::Release);
        self.notify.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::sync::mpsc;
    use std::task::{Context, Wake, Waker};

    use futures::FutureExt;

    use super::*;

    struct Task {
        number: usize,
        woken: mpsc::Sender<usize>,
    }

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.woken.send(self.number).unwrap();
        }
    }

    #[test]
    fn subscribers_are_woken_in_the_order_in_which_they_began_to_wait() {
        let published = Published::new(0);
        let (woken, order) = mpsc::channel();
        let mut subscribers = vec![published.subscribe(); 100];
        let mut waits: Vec<_> = subscribers.iter_mut().map(|subscriber| Box::pin(subscriber.changed())).collect();
        for (number, wait) in waits.iter_mut().enumerate() {
            let waker = Waker::from(Arc::new(Task { number, woken: woken.clone() }));
            assert!(wait.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        }
        published.set(1);
        assert_eq!(Vec::from_iter(order.try_iter()), Vec::from_iter(0..100_usize));
    }

    #[test]
    fn a_change_between_a_read_and_the_wait_is_not_lost() {
        let published = Published::new(0);
        let mut subscriber = published.subscribe();
        assert_eq!(*subscriber.borrow_and_update(), 0);
        published.set(1);
        assert!(subscriber.changed().now_or_never().is_some());
        assert!(subscriber.changed().now_or_never().is_none());
    }

    #[test]
    fn a_shared_counter_counts_the_changes_of_each_value_but_not_its_drop() {
        let changes = Arc::<Changes>::default();
        let first = Published::counted_by(0, Arc::clone(&changes));
        let second = Published::counted_by(0, Arc::clone(&changes));
        first.set(1);
        let mut wait = pin!(changes.since(1));
        assert!(wait.as_mut().now_or_never().is_none());
        drop(first);
        assert!(wait.as_mut().now_or_never().is_none());
        second.set(1);
        assert!(wait.now_or_never().is_some());
    }
}
