//! Counts bytes that connections hold, against a bound that they share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Waker};

use crate::sync::{AtomicUsize, Mutex, MutexGuard, Ordering};

/// A byte counter with a soft limit. Bytes are counted once they are in memory, so the count can exceed the limit;
/// callers then accept no more work until it drops.
pub(crate) struct Gauge {
    used: AtomicUsize,
    max: usize,
    waiting: Mutex<Waiting>,
}

/// Tasks to wake when the gauge is no longer full, in the order in which they came.
#[derive(Default)]
struct Waiting {
    last_ticket: u64,
    wakers: BTreeMap<u64, Waker>,
}

/// One holder's bytes. Dropping it gives them back.
pub(crate) struct Charge {
    gauge: Arc<Gauge>,
    bytes: usize,
    ticket: Option<u64>,
}

impl Gauge {
    pub(crate) fn new(max: usize) -> Arc<Gauge> {
        Arc::new(Gauge { used: AtomicUsize::new(0), max, waiting: Mutex::default() })
    }

    pub(crate) fn charge(self: &Arc<Self>, bytes: usize) -> Charge {
        let mut charge = Charge { gauge: Arc::clone(self), bytes: 0, ticket: None };
        charge.set(bytes);
        charge
    }

    pub(crate) fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.used() > self.max
    }

    pub(crate) fn is_half_full(&self) -> bool {
        self.used() > self.max / 2
    }

    fn give_back(&self, bytes: usize) {
        let before = self.used.fetch_sub(bytes, Ordering::Relaxed);
        if before > self.max && before - bytes <= self.max {
            let wakers = std::mem::take(&mut self.waiting().wakers);
            for waker in wakers.into_values() {
                waker.wake();
            }
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock()
    }
}

impl Charge {
    pub(crate) fn gauge(&self) -> &Gauge {
        &self.gauge
    }

    /// Sets the number of bytes held.
    pub(crate) fn set(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.bytes, bytes);
        if bytes > before {
            self.gauge.used.fetch_add(bytes - before, Ordering::Relaxed);
        } else if bytes < before {
            self.gauge.give_back(before - bytes);
        }
    }

    /// Whether the gauge is full. If so, the task is woken once it no longer is.
    pub(crate) fn poll_full(&mut self, cx: &mut Context<'_>) -> bool {
        if !self.gauge.is_full() {
            return false;
        }
        let mut waiting = self.gauge.waiting();
        let ticket = self.ticket.filter(|ticket| waiting.wakers.contains_key(ticket)).unwrap_or_else(|| {
            waiting.last_ticket += 1;
            waiting.last_ticket
        });
        waiting.wakers.insert(ticket, cx.waker().clone());
        self.ticket = Some(ticket);
        // Check again: bytes released before the lock was taken woke no task.
        self.gauge.is_full()
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        if let Some(ticket) = self.ticket {
            self.gauge.waiting().wakers.remove(&ticket);
        }
        self.set(0);
    }
}
