//! The long polls that wait for a queue's next message.

use crate::proto::QueueOffset;
use crate::sync::{AtomicU32, Mutex, MutexGuard, Ordering, fence};

/// A long poll's callback, called once with the queue's new maximum. It runs in the log writer, so it should only send
/// a notification.
pub type Waiter = Box<dyn FnOnce(QueueOffset) + Send>;

/// Identifies a long poll that waits on one queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WaiterId(u64);

#[derive(Default)]
pub(super) struct Waiters {
    /// The number of waiting long polls, readable without the lock.
    count: AtomicU32,
    parked: Mutex<Parked>,
}

#[derive(Default)]
struct Parked {
    next_id: u64,
    readers: Vec<(WaiterId, QueueOffset, Waiter)>,
}

impl Waiters {
    /// Registers a long poll. Returns `waiter` instead if `has_come` shows that its message has already arrived.
    pub(super) fn park(
        &self,
        from: QueueOffset,
        waiter: Waiter,
        has_come: impl FnOnce() -> bool,
    ) -> Result<WaiterId, Waiter> {
        let id = self.add(from, waiter);
        // No wake-up is lost: the writer publishes, fences, and checks for waiters, while this adds a waiter, fences,
        // and checks the queue's length. At least one side sees the other.
        fence(Ordering::SeqCst);
        has_come().then(|| self.remove(id)).flatten().map_or(Ok(id), Err)
    }

    /// Wakes the long polls for offsets below `max`, which the writer has just published.
    #[inline]
    pub(super) fn on_published(&self, max: QueueOffset) {
        fence(Ordering::SeqCst);
        if self.count.load(Ordering::Relaxed) > 0 {
            self.wake(max);
        }
    }

    fn add(&self, from: QueueOffset, waiter: Waiter) -> WaiterId {
        let mut parked = self.parked();
        let id = WaiterId(parked.next_id);
        parked.next_id += 1;
        parked.readers.push((id, from, waiter));
        self.count.store(parked.readers.len() as u32, Ordering::SeqCst);
        id
    }

    pub(super) fn remove(&self, id: WaiterId) -> Option<Waiter> {
        let mut parked = self.parked();
        let at = parked.readers.iter().position(|(parked, ..)| *parked == id)?;
        let (.., waiter) = parked.readers.remove(at);
        self.settle(&mut parked);
        Some(waiter)
    }

    pub(super) fn take_all(&self) -> Vec<Waiter> {
        let mut parked = self.parked();
        let taken = parked.readers.drain(..).map(|(.., waiter)| waiter).collect();
        self.settle(&mut parked);
        taken
    }

    #[cfg(feature = "internals")]
    pub(super) fn len(&self) -> usize {
        self.count.load(Ordering::Relaxed) as usize
    }

    /// Calls the waiters for offsets below `max`, in order of registration, and without holding the lock.
    fn wake(&self, max: QueueOffset) {
        let woken: Vec<_> = {
            let mut parked = self.parked();
            let woken = parked.readers.extract_if(.., |(_, from, _)| *from < max).collect();
            self.settle(&mut parked);
            woken
        };
        for (_, _, waiter) in woken {
            waiter(max);
        }
    }

    /// Updates the count after a removal, and frees the list's memory if no waiter is left.
    fn settle(&self, parked: &mut Parked) {
        if parked.readers.is_empty() {
            parked.readers = Vec::new();
        }
        self.count.store(parked.readers.len() as u32, Ordering::SeqCst);
    }

    fn parked(&self) -> MutexGuard<'_, Parked> {
        self.parked.lock()
    }
}
