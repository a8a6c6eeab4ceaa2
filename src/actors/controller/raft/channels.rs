//! openraft's channels and lock. They are tokio's, which need no runtime, except for the watch channel, which is
//! [`Published`].

use std::future::Future;

use openraft_rt::watch::{RecvError, SendError as WatchSendError};
use openraft_rt::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, Oneshot, OneshotSender, SendError, TryRecvError, Watch,
    WatchReceiver, WatchSender,
};
use parking_lot::RwLockReadGuard;
use tokio::sync::{mpsc, oneshot};

use crate::env::{Published, Subscriber};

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

impl Watch for Channels {
    type Sender<T: Send + Sync> = Published<T>;
    type Receiver<T: Send + Sync> = Subscriber<T>;
    type Ref<'a, T: Send + 'a> = RwLockReadGuard<'a, T>;

    fn channel<T: Send + Sync>(value: T) -> (Published<T>, Subscriber<T>) {
        let published = Published::new(value);
        let subscriber = published.subscribe();
        (published, subscriber)
    }
}

impl<T: Send + Sync> WatchSender<Channels, T> for Published<T> {
    fn send(&self, value: T) -> Result<(), WatchSendError<T>> {
        if !self.has_subscribers() {
            return Err(WatchSendError(value));
        }
        self.set(value);
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        Published::send_if_modified(self, modify)
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.borrow()
    }

    fn subscribe(&self) -> Subscriber<T> {
        Published::subscribe(self)
    }
}

impl<T: Send + Sync> WatchReceiver<Channels, T> for Subscriber<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        self.changed_or_ended().await.then_some(()).ok_or(RecvError(()))
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.borrow()
    }

    fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        Subscriber::borrow_and_update(self)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_watcher_sees_each_change_once_and_then_the_end() {
        let (publisher, mut watcher) = <Channels as Watch>::channel(0);
        assert!(WatchReceiver::changed(&mut watcher).now_or_never().is_none());
        assert!(!publisher.send_if_different(0));
        assert!(publisher.clone().send(1).is_ok());
        assert!(WatchReceiver::changed(&mut publisher.subscribe()).now_or_never().is_none());
        drop(publisher);
        assert!(matches!(WatchReceiver::changed(&mut watcher).now_or_never(), Some(Ok(()))));
        assert!(matches!(WatchReceiver::changed(&mut watcher).now_or_never(), Some(Err(_))));
        assert_eq!(*watcher.borrow_watched(), 1);
        let (publisher, watcher) = <Channels as Watch>::channel(0);
        drop(watcher);
        assert!(publisher.send(1).is_err(), "nobody watches");
    }
}
