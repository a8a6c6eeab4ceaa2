//! Sizes that only a large load passes. A simulation makes them small, so that a short run takes the path beyond them.

use super::Faults;

/// A size at which the product splits its work, or changes its method. No promise but speed depends on its value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "sim", derive(Debug, serde::Serialize, serde::Deserialize), serde(rename_all = "snake_case"))]
#[non_exhaustive]
pub enum Threshold {
    /// Entries from which on a table's changes go to a journal.
    JournalEntries,
    /// Bytes of that journal at which the table's file is rewritten.
    JournalBytes,
    /// Bytes in a page of a table.
    PageBytes,
    /// Topics or groups in one request of an admin.
    ListEntries,
    /// Timed messages that one round takes in or delivers.
    TimerRound,
    /// Timed messages of one second that are loaded at a time.
    TimerLoad,
    /// Bytes of due or committed messages in one append.
    AppendBytes,
    /// Transactions in one step of a round of back-checks.
    BackCheckStep,
    /// Half messages behind an open one, from which on it is stored again.
    HalfDistance,
    /// Queue entries in one read, when the state of POP or of transactions is rebuilt.
    ReplayEntries,
    /// Bytes of the commit log in one read of the index's dispatcher or of the timer's recovery.
    ScanBytes,
    /// Dirty queues that one pass writes.
    QueuesPerPass,
    /// Idle lite topics that one pass ends.
    LiteEndsPerPass,
    /// Bytes in one record of a change of the bucket's catalog.
    CatalogPartBytes,
    /// Bytes in one part of the response to a gRPC receive.
    ReceivePartBytes,
    /// Entries between two snapshots of a controller.
    SnapshotEntries,
}

#[inline]
#[cfg_attr(not(feature = "sim"), allow(unused_variables, reason = "only a simulation has other values"))]
pub(super) fn value(faults: Option<&dyn Faults>, threshold: Threshold, real: usize) -> usize {
    #[cfg(feature = "sim")]
    if let Some(small) = faults.and_then(|faults| faults.threshold(threshold)) {
        return small.get().min(real);
    }
    real
}
