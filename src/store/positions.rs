//! Publishes the commit log's end, flushed and confirmed positions to other threads. A reader that sees a position also
//! sees the bytes below it.

use crate::env::invariant;
use crate::sync::{AtomicU64, Ordering};

/// The three positions of INV-LOG-1.
pub(crate) struct Positions {
    end: AtomicU64,
    flushed: AtomicU64,
    confirmed: AtomicU64,
}

impl Positions {
    /// All three at `end`.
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

    /// The writer has appended up to here.
    pub(crate) fn publish_end(&self, end: u64) {
        self.end.store(end, Ordering::Release);
    }

    /// A sync has covered everything up to here.
    pub(crate) fn publish_flushed(&self, flushed: u64) {
        invariant!(flushed <= self.end(), "INV-LOG-1: flushed passed the end");
        self.flushed.fetch_max(flushed, Ordering::AcqRel);
    }

    /// Readers may see everything up to here.
    pub(crate) fn publish_confirmed(&self, confirmed: u64) {
        invariant!(confirmed <= self.end(), "INV-LOG-1: confirmed passed the end");
        self.confirmed.fetch_max(confirmed, Ordering::AcqRel);
    }

    /// Before anybody reads: less is confirmed than recovery found.
    pub(crate) fn lower_confirmed(&self, confirmed: u64) {
        invariant!(confirmed <= self.end(), "INV-LOG-1: confirmed passed the end");
        self.confirmed.store(confirmed, Ordering::Release);
    }

    /// The writer takes back what lies above `end`. Nothing confirmed does.
    pub(crate) fn lower_end(&self, end: u64) {
        invariant!(self.confirmed() <= end, "INV-HA-3: a running log is truncated below its confirmed position");
        self.flushed.fetch_min(end, Ordering::AcqRel);
        self.end.store(end, Ordering::Release);
    }
}
