//! Chooses the offset at which a consumer starts in a newly assigned queue.

use std::time::SystemTime;

use crate::env::Millis;
use crate::proto::body::ConsumeFromWhere;

/// Where a group starts in a queue for which it has no committed offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConsumeFrom {
    /// At the end: only new messages. If the queue is so new that its first message is still stored, the broker starts
    /// the group there instead, so that it does not miss a new topic's first messages.
    #[default]
    Last,
    /// At the oldest stored message.
    First,
    /// At the first message stored at this time or later.
    Time(SystemTime),
}

impl ConsumeFrom {
    /// The value of `consumeFromWhere` in heartbeats.
    pub(crate) fn in_heartbeat(self) -> ConsumeFromWhere {
        match self {
            ConsumeFrom::Last => ConsumeFromWhere::ConsumeFromLastOffset,
            ConsumeFrom::First => ConsumeFromWhere::ConsumeFromFirstOffset,
            ConsumeFrom::Time(_) => ConsumeFromWhere::ConsumeFromTimestamp,
        }
    }
}

/// A start position. The broker resolves `End` and `Search` to an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// This offset. One below the queue's first is corrected by the broker.
    At(i64),
    /// The queue's end.
    End,
    /// The first message stored at this time or later.
    Search(Millis),
}

/// Chooses the start position. A committed offset always wins. Without one, a retry queue starts at its beginning under
/// any policy, so that messages which failed before the group knew the queue are redelivered.
pub fn start(policy: ConsumeFrom, committed: Option<i64>, is_retry_queue: bool) -> Start {
    match (committed, policy) {
        (Some(offset), _) if offset >= 0 => Start::At(offset),
        _ if is_retry_queue => Start::At(0),
        (_, ConsumeFrom::First) => Start::At(0),
        (_, ConsumeFrom::Last) => Start::End,
        (_, ConsumeFrom::Time(time)) => Start::Search(time.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_row_of_the_table() {
        let time = ConsumeFrom::Time(Millis(7).into());
        for policy in [ConsumeFrom::Last, ConsumeFrom::First, time] {
            assert_eq!(start(policy, Some(5), false), Start::At(5));
            assert_eq!(start(policy, Some(5), true), Start::At(5));
            assert_eq!(start(policy, None, true), Start::At(0));
        }
        assert_eq!(start(ConsumeFrom::Last, None, false), Start::End);
        assert_eq!(start(ConsumeFrom::First, None, false), Start::At(0));
        assert_eq!(start(time, None, false), Start::Search(Millis(7)));
        assert_eq!(start(ConsumeFrom::Last, Some(-1), false), Start::End, "-1 counts as never committed");
    }
}
