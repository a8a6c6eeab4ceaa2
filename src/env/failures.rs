//! Tracks which background jobs of a node are failing now, for its health reports.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// A list of failures, shared by all clones. A failure is listed until its owner drops it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failures(Arc<Mutex<Vec<Listed>>>);

#[derive(Debug)]
struct Listed {
    what: Weak<str>,
    blocks_writes: bool,
}

impl Failures {
    /// Lists `what` for as long as the returned value lives.
    #[must_use]
    pub(crate) fn add(&self, what: String, blocks_writes: bool) -> Arc<str> {
        let what = Arc::from(what);
        let mut listed = self.0.lock();
        listed.retain(|failure| failure.what.strong_count() > 0);
        listed.push(Listed { what: Arc::downgrade(&what), blocks_writes });
        what
    }

    /// The descriptions of the current failures, oldest first.
    pub(crate) fn current(&self) -> Vec<String> {
        let listed = self.0.lock();
        listed.iter().filter_map(|failure| failure.what.upgrade()).map(|what| what.to_string()).collect()
    }

    /// Whether any current failure makes writes fail.
    pub(crate) fn block_writes(&self) -> bool {
        let listed = self.0.lock();
        listed.iter().any(|failure| failure.blocks_writes && failure.what.strong_count() > 0)
    }
}
