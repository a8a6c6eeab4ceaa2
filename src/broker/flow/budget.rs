//! A budget of bytes in flight, shared between threads.

use std::sync::Arc;

use crate::sync::{AtomicUsize, Ordering};

/// Bytes that may be in flight. Cheap to clone; all clones share one account.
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
    /// A budget of `limit` bytes.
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

    /// Takes `bytes`. A request larger than the whole budget goes through alone, so that a small budget slows large
    /// messages down and does not lock them out.
    pub(super) fn take(&self, bytes: usize) -> bool {
        let fits = |used: usize| (used == 0 || used.saturating_add(bytes) <= self.shared.limit).then(|| used + bytes);
        let taken = self.shared.used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, fits).is_ok();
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
