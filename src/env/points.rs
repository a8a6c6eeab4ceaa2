//! Injection points at which the simulator can pause a task to widen a race, or make an append fail. The shipped build
//! does neither.

/// An injection point: a window between a check and its use, or an append to the commit log that the broker itself
/// starts.
#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "sim", derive(Debug, serde::Serialize, serde::Deserialize), serde(rename_all = "snake_case"))]
#[cfg_attr(not(feature = "sim"), allow(dead_code, reason = "only a simulation has pauses"))]
#[non_exhaustive]
pub enum Point {
    /// A receive has chosen its messages, and has not read them.
    ReceiveChosen,
    /// A receive has read its messages, and has not leased them.
    ReceiveRead,
    /// An offset reset has computed its targets, and has not applied them.
    Reset,
    /// The broker knows that it is still the master, and has not granted the lock.
    Lock,
    /// With failover, a topic has left the table, and its queues are still there.
    TopicDeletion,
    /// A slave has fetched its master's tables, and has not applied them.
    TableCopy,
    /// A truncation has lowered the checkpoint, and has not truncated the consume queues.
    Truncation,
    /// A POP message has been copied for its dead letter.
    DeadLetter,
    /// The append of a message that a consumer has sent back.
    SendBack,
    /// The append of a recall's marker.
    Recall,
    /// The append of a reply.
    Reply,
    /// The append of a send that creates its topic.
    FirstSend,
    /// The append of retries that are moved because their group switched between pulling and POP.
    RetryMove,
    /// The append of delayed or timed messages that are due.
    Delivery,
    /// The append of a transaction's op record, its committed message, or its copy after the last back-check.
    Transaction,
    /// The append to the POP journal.
    PopJournal,
    /// The append of a change of the bucket's catalog.
    Catalog,
    /// The append to the record of changes.
    Change,
    /// A slave's timer is about to scan more of the log. Only a scenario's own code pauses here.
    TimerScan,
    /// A slave without failover is fetching its master's tables. Only a scenario's own code pauses here.
    TableFetch,
}

#[cfg(feature = "sim")]
impl Point {
    /// The points at which a task can be paused.
    pub const PAUSES: &[Point] = &[
        Point::ReceiveChosen,
        Point::ReceiveRead,
        Point::Reset,
        Point::Lock,
        Point::TopicDeletion,
        Point::TableCopy,
        Point::Truncation,
        Point::DeadLetter,
        Point::SendBack,
        Point::Recall,
        Point::RetryMove,
        Point::Delivery,
        Point::Transaction,
        Point::PopJournal,
        Point::Catalog,
    ];

    /// The points whose append can be made to fail.
    pub const APPENDS: &[Point] = &[
        Point::SendBack,
        Point::Recall,
        Point::Reply,
        Point::FirstSend,
        Point::RetryMove,
        Point::Delivery,
        Point::Transaction,
        Point::PopJournal,
        Point::Catalog,
        Point::Change,
    ];
}

/// Lets a simulation hold this task up: `pause_point!(env, Reset)`. Use it only where the task may wait for the disk or
/// lose its CPU anyway, and never under a lock.
macro_rules! pause_point {
    ($env:expr, $point:ident) => {
        #[cfg(feature = "sim")]
        $env.pause_at($crate::env::Point::$point).await;
        #[cfg(not(feature = "sim"))]
        let _ = &$env;
    };
}
pub(crate) use pause_point;
