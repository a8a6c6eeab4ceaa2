//! Publishes the commit log's end, flushed and confirmed positions to other threads. A reader that sees a position also
//! sees the bytes below it.

use crate::env::invariant;
use crate::sync::{AtomicU64, Ordering};

/// The commit log's end, flushed and confirmed positions (INV-LOG-1).
pub(crate) struct Positions {
    end: AtomicU64,
    flushed: AtomicU64,
    confirmed: AtomicU64,
}

impl Positions {
    /// Sets the end, flushed and confirmed positions to `end`.
    pub(crate) fn at(end: u64) -> Positions {
        Positions { end: AtomicU64::new(end), flushed: AtomicU64::new(end), confirmed: AtomicU64::new(end) }
    }

    pub(crate) fn end(&self) -> u64 {
        self.end.load(Ordering::Acquire)
    }

    pub(crate) fn flushed(&self) -> u64 {
        self.flushed.load(Ordering::Acquire)
    }

    pub(crate) fn confirmed(&self) -> u64 {
        self.confirmed.load(Ordering::Acquire)
    }

    /// Publishes the position up to which the writer has appended.
    pub(crate) fn publish_end(&self, end: u64) {
        self.end.store(end, Ordering::Release);
    }

    /// Publishes the position up to which the log is fsynced.
    pub(crate) fn publish_flushed(&self, flushed: u64) {
        invariant!(flushed <= self.end(), "INV-LOG-1: flushed passed the end");
        self.flushed.fetch_max(flushed, Ordering::AcqRel);
    }

    /// Publishes the position up to which readers may see the log.
    pub(crate) fn publish_confirmed(&self, confirmed: u64) {
        invariant!(confirmed <= self.end(), "INV-LOG-1: confirmed passed the end");
        self.confirmed.fetch_max(confirmed, Ordering::AcqRel);
    }

    /// Lowers the confirmed position after recovery. Call it only before any reader starts.
    pub(crate) fn lower_confirmed(&self, confirmed: u64) {
        invariant!(confirmed <= self.end(), "INV-LOG-1: confirmed passed the end");
        self.confirmed.store(confirmed, Ordering::Release);
    }

    /// Lowers the end and flushed positions for a truncation, which must not remove confirmed records.
    pub(crate) fn lower_end(&self, end: u64) {
        invariant!(self.confirmed() <= end, "INV-HA-3: a running log is truncated below its confirmed position");
        self.flushed.fetch_min(end, Ordering::AcqRel);
        self.end.store(end, Ordering::Release);
    }
}
