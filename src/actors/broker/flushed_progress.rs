//! Holds back the saving of an actor's progress until the log records that it depends on are fsynced.
//!
//! Under ASYNC_FLUSH a power cut loses the end of the log. Progress that was saved too early would then skip a delayed
//! message whose delivered copy is lost, or a half message whose op record is lost.

use std::time::Duration;

use crate::actors::state::{Log, Node};
use crate::env::Retry;
use crate::proto::PhysicalOffset;

/// How long a stop waits for the last records to be fsynced.
const STOP_LIMIT: Duration = Duration::from_secs(2);

/// The log position up to which saved progress may rely on records: fsynced and, with automatic failover, also
/// confirmed. A deposed master loses its unconfirmed records.
pub(super) fn safe_end(node: &Node, log: &Log) -> PhysicalOffset {
    match node.member() {
        Some(_) => log.store.flushed().min(log.store.confirmed()),
        None => log.store.flushed(),
    }
}

/// One snapshot of progress at a time, and the log position that it depends on.
pub(super) struct FlushedProgress<T> {
    /// The end of the last record that the owning actor has appended.
    written_to: PhysicalOffset,
    staged: Option<(T, PhysicalOffset)>,
}

impl<T> FlushedProgress<T> {
    pub(super) fn new() -> Self {
        FlushedProgress { written_to: PhysicalOffset(0), staged: None }
    }

    /// Notes that the owning actor has appended a record that ends at `end`.
    pub(super) fn on_written(&mut self, end: PhysicalOffset) {
        self.written_to = self.written_to.max(end);
    }

    /// Takes a snapshot of the progress, unless an earlier one still waits for its fsync. If newer snapshots replaced
    /// it, none might ever be saved under steady writes.
    pub(super) fn stage(&mut self, snapshot: impl FnOnce() -> Option<T>) {
        if self.staged.is_none() {
            self.staged = snapshot().zip(Some(self.written_to));
        }
    }

    /// Whether a snapshot waits to be saved.
    pub(super) fn is_staged(&self) -> bool {
        self.staged.is_some()
    }

    /// The snapshot, if it may be saved now that the log is fsynced up to `flushed`.
    pub(super) fn ready(&self, flushed: PhysicalOffset) -> Option<&T> {
        self.staged.as_ref().filter(|(_, end)| *end <= flushed).map(|(progress, _)| progress)
    }

    pub(super) fn on_saved(&mut self) {
        self.staged = None;
    }

    /// Waits until all records of the owning actor are fsynced, for at most [`STOP_LIMIT`]. Called before the last
    /// save.
    pub(super) async fn wait_for_flush(&self, node: &Node, log: &Log) {
        let is_flushed = || log.store.flushed() >= self.written_to;
        Retry::every(&node.env.clock, Duration::from_millis(10)).within(STOP_LIMIT).until(is_flushed).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_waits_for_its_own_records_and_not_for_later_ones() {
        let mut progress = FlushedProgress::new();
        progress.on_written(PhysicalOffset(100));
        progress.stage(|| Some("first"));
        progress.on_written(PhysicalOffset(200));
        progress.stage(|| Some("second"));
        assert_eq!(progress.ready(PhysicalOffset(99)), None);
        assert_eq!(progress.ready(PhysicalOffset(100)), Some(&"first"));
        progress.on_saved();
        progress.stage(|| Some("second"));
        assert_eq!(progress.ready(PhysicalOffset(199)), None);
        assert_eq!(progress.ready(PhysicalOffset(200)), Some(&"second"));
    }
}
