//! A budget of bytes in flight, shared between threads.

use std::sync::Arc;

use crate::sync::{AtomicUsize, Ordering};

/// A limit on the bytes in flight. Clones are cheap and share one counter.
#[derive(Clone, Debug)]
pub struct ByteBudget {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    used: AtomicUsize,
    limit: usize,
    refused: AtomicUsize,
}

impl ByteBudget {
    pub fn new(limit: usize) -> ByteBudget {
        ByteBudget { shared: Arc::new(Shared { used: AtomicUsize::new(0), limit, refused: AtomicUsize::new(0) }) }
    }

    /// Bytes in flight.
    pub fn used(&self) -> usize {
        self.shared.used.load(Ordering::Relaxed)
    }

    /// How often a permit was refused.
    pub fn refused(&self) -> usize {
        self.shared.refused.load(Ordering::Relaxed)
    }

    /// Reserves `bytes`, or returns false if they do not fit. A request larger than the whole budget is admitted when
    /// nothing else is in flight, so a small budget slows large messages down but does not block them.
    pub(super) fn take(&self, bytes: usize) -> bool {
        let fits = |used: usize| (used == 0 || used.saturating_add(bytes) <= self.shared.limit).then(|| used + bytes);
        let taken = self.shared.used.try_update(Ordering::Relaxed, Ordering::Relaxed, fits).is_ok();
        if !taken {
            self.shared.refused.fetch_add(1, Ordering::Relaxed);
        }
        taken
    }

    /// Counts `bytes` whether or not they fit.
    pub(super) fn overdraw(&self, bytes: usize) {
        self.shared.used.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn give_back(&self, bytes: usize) {
        self.shared.used.fetch_sub(bytes, Ordering::Relaxed);
    }
}
