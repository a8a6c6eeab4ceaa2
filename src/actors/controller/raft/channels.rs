//! openraft's channels and lock. They are tokio's, which need no runtime, except for the watch channel: tokio's wakes
//! its receivers in an order drawn from a generator that no seed controls.

use std::future::Future;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use openraft_rt::watch::{RecvError, SendError as WatchSendError};
use openraft_rt::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, Oneshot, OneshotSender, SendError, TryRecvError, Watch,
    WatchReceiver, WatchSender,
};
use tokio::sync::{mpsc, oneshot, Notify};

pub(super) struct Channels;

/// An end of one of tokio's channels, with openraft's traits.
#[derive(Clone)]
pub(super) struct End<T>(T);

impl Mpsc for Channels {
    type Sender<T: Send> = End<mpsc::Sender<T>>;
    type Receiver<T: Send> = End<mpsc::Receiver<T>>;
    type WeakSender<T: Send> = End<mpsc::WeakSender<T>>;

    fn channel<T: Send>(buffer: usize) -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = mpsc::channel(buffer);
        (End(sender), End(receiver))
    }
}

impl<T: Send> MpscSender<Channels, T> for End<mpsc::Sender<T>> {
    async fn send(&self, message: T) -> Result<(), SendError<T>> {
        self.0.send(message).await.map_err(|unsent| SendError(unsent.0))
    }

    fn downgrade(&self) -> End<mpsc::WeakSender<T>> {
        End(self.0.downgrade())
    }
}

impl<T: Send> MpscWeakSender<Channels, T> for End<mpsc::WeakSender<T>> {
    fn upgrade(&self) -> Option<End<mpsc::Sender<T>>> {
        self.0.upgrade().map(End)
    }
}

impl<T: Send> MpscReceiver<T> for End<mpsc::Receiver<T>> {
    fn recv(&mut self) -> impl Future<Output = Option<T>> + Send {
        self.0.recv()
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.0.try_recv().map_err(|error| match error {
            mpsc::error::TryRecvError::Empty => TryRecvError::Empty,
            mpsc::error::TryRecvError::Disconnected => TryRecvError::Disconnected,
        })
    }
}

impl Oneshot for Channels {
    type Sender<T: Send> = End<oneshot::Sender<T>>;
    type Receiver<T: Send> = oneshot::Receiver<T>;
    type ReceiverError = oneshot::error::RecvError;

    fn channel<T: Send>() -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (End(sender), receiver)
    }
}

impl<T: Send> OneshotSender<T> for End<oneshot::Sender<T>> {
    fn send(self, value: T) -> Result<(), T> {
        self.0.send(value)
    }
}

pub(super) struct Lock<T>(tokio::sync::Mutex<T>);

impl<T: Send + 'static> openraft_rt::Mutex<T> for Lock<T> {
    type Guard<'a> = tokio::sync::MutexGuard<'a, T>;

    fn new(value: T) -> Self {
        Lock(tokio::sync::Mutex::new(value))
    }

    fn lock(&self) -> impl Future<Output = Self::Guard<'_>> + Send {
        self.0.lock()
    }
}

struct Watched<T> {
    value: RwLock<T>,
    /// Raised under the value's write lock.
    version: AtomicU64,
    senders: AtomicUsize,
    changed: Notify,
}

impl<T> Watched<T> {
    fn read(&self) -> RwLockReadGuard<'_, T> {
        self.value.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn modify(&self, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let mut value = self.value.write().unwrap_or_else(PoisonError::into_inner);
        let is_modified = modify(&mut value);
        if is_modified {
            self.version.fetch_add(1, Ordering::SeqCst);
            drop(value);
            self.changed.notify_waiters();
        }
        is_modified
    }
}

pub(super) struct Publisher<T>(Arc<Watched<T>>);

pub(super) struct Watcher<T> {
    watched: Arc<Watched<T>>,
    seen: u64,
}

impl Watch for Channels {
    type Sender<T: Send + Sync> = Publisher<T>;
    type Receiver<T: Send + Sync> = Watcher<T>;
    type Ref<'a, T: Send + 'a> = RwLockReadGuard<'a, T>;

    fn channel<T: Send + Sync>(value: T) -> (Publisher<T>, Watcher<T>) {
        let (value, version, senders) = (RwLock::new(value), AtomicU64::new(0), AtomicUsize::new(1));
        let watched = Arc::new(Watched { value, version, senders, changed: Notify::new() });
        (Publisher(Arc::clone(&watched)), Watcher { watched, seen: 0 })
    }
}

impl<T: Send + Sync> WatchSender<Channels, T> for Publisher<T> {
    fn send(&self, value: T) -> Result<(), WatchSendError<T>> {
        if Arc::strong_count(&self.0) <= self.0.senders.load(Ordering::SeqCst) {
            return Err(WatchSendError(value));
        }
        self.0.modify(|old| {
            *old = value;
            true
        });
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        self.0.modify(modify)
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.0.read()
    }

    fn subscribe(&self) -> Watcher<T> {
        Watcher { watched: Arc::clone(&self.0), seen: self.0.version.load(Ordering::SeqCst) }
    }
}

impl<T> Clone for Publisher<T> {
    fn clone(&self) -> Self {
        let watched = Arc::clone(&self.0);
        watched.senders.fetch_add(1, Ordering::SeqCst);
        Publisher(watched)
    }
}

impl<T> Drop for Publisher<T> {
    fn drop(&mut self) {
        if self.0.senders.fetch_sub(1, Ordering::SeqCst) == 1 {
            self.0.changed.notify_waiters();
        }
    }
}

impl<T: Send + Sync> WatchReceiver<Channels, T> for Watcher<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        loop {
            // It gets every `notify_waiters` from here on, polled or not.
            let changed = self.watched.changed.notified();
            let is_closed = self.watched.senders.load(Ordering::SeqCst) == 0;
            let version = self.watched.version.load(Ordering::SeqCst);
            if std::mem::replace(&mut self.seen, version) != version {
                return Ok(());
            }
            if is_closed {
                return Err(RecvError(()));
            }
            changed.await;
        }
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.watched.read()
    }

    fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.watched.read();
        self.seen = self.watched.version.load(Ordering::SeqCst);
        value
    }
}

impl<T> Clone for Watcher<T> {
    fn clone(&self) -> Self {
        Watcher { watched: Arc::clone(&self.watched), seen: self.seen }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_watcher_sees_each_change_once_and_then_the_end() {
        let (publisher, mut watcher) = <Channels as Watch>::channel(0);
        assert!(watcher.changed().now_or_never().is_none());
        assert!(!publisher.send_if_different(0));
        assert!(publisher.clone().send(1).is_ok());
        assert!(publisher.subscribe().changed().now_or_never().is_none());
        drop(publisher);
        assert!(matches!(watcher.changed().now_or_never(), Some(Ok(()))));
        assert!(matches!(watcher.changed().now_or_never(), Some(Err(_))));
        assert_eq!(*watcher.borrow_watched(), 1);
        let (publisher, watcher) = <Channels as Watch>::channel(0);
        drop(watcher);
        assert!(publisher.send(1).is_err(), "nobody watches");
    }
}
