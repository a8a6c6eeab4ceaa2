//! The outcomes of recently ended transactions, for the response to a repeated or conflicting commit or rollback.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::RangeInclusive;

use super::ledger::TransactionId;
use crate::proto::{PhysicalOffset, QueueOffset};

/// How many outcomes are remembered. An older transaction is only known to have ended.
const REMEMBERED_MAX: usize = 10_000;

/// How a transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Decision {
    /// The message is delivered to consumers.
    Commit,
    /// The message is never delivered.
    Rollback,
    /// The producer did not decide in time, so the broker copied the message to `TRANS_CHECK_MAX_TIME_TOPIC`.
    GivenUp,
}

impl fmt::Display for Decision {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Decision::Commit => "committed",
            Decision::Rollback => "rolled back",
            Decision::GivenUp => "given up (its message is in TRANS_CHECK_MAX_TIME_TOPIC)",
        })
    }
}

/// The outcomes of the last [`REMEMBERED_MAX`] transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ended {
    decisions: BTreeMap<TransactionId, End>,
    order: VecDeque<TransactionId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct End {
    decision: Decision,
    /// The offsets from the transaction's first half message to its last, which distinguish it from others with the
    /// same id.
    halves: RangeInclusive<QueueOffset>,
    /// The log position of the record that ended the transaction.
    position: PhysicalOffset,
}

impl Ended {
    /// Remembers the outcome of a transaction that the record at `position` has ended, and evicts the oldest if full.
    pub(super) fn remember(
        &mut self,
        id: TransactionId,
        decision: Decision,
        halves: RangeInclusive<QueueOffset>,
        position: PhysicalOffset,
    ) {
        if self.decisions.insert(id.clone(), End { decision, halves, position }).is_some() {
            // The id was reused, so its entry moves to the back.
            self.order.retain(|known| *known != id);
        }
        self.order.push_back(id);
        if self.order.len() > REMEMBERED_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.decisions.remove(&oldest);
        }
    }

    /// The outcome of the transaction that the half message at `offset` belongs to, if it is remembered.
    pub(super) fn decision(&self, id: &TransactionId, offset: QueueOffset) -> Option<Decision> {
        self.decisions.get(id).filter(|end| end.halves.contains(&offset)).map(|end| end.decision)
    }

    /// The log position of the record that ended the transaction, if it is remembered.
    pub(super) fn position(&self, id: &TransactionId) -> Option<PhysicalOffset> {
        self.decisions.get(id).map(|end| end.position)
    }

    /// If the transaction `id` was ended by a record after the log position `position`, returns the queue offset of its
    /// last half message. Returns `None` otherwise, or if the transaction is not remembered. A rollback reaches only the
    /// half messages that its op record lists.
    pub(super) fn reaches(&self, id: &TransactionId, position: PhysicalOffset) -> Option<QueueOffset> {
        let end = self.decisions.get(id)?;
        (position < end.position && end.decision != Decision::Rollback).then(|| *end.halves.end())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_outcomes_take_memory() {
        let id = |key: usize| TransactionId { group: "pg".into(), key: key.to_string().into(), topic: "T".into() };
        let mut ended = Ended::default();
        for key in 0..=REMEMBERED_MAX {
            ended.remember(id(key), Decision::Commit, QueueOffset(0)..=QueueOffset(0), PhysicalOffset(0));
        }
        assert_eq!([0, 1].map(|key| ended.decision(&id(key), QueueOffset(0))), [None, Some(Decision::Commit)]);
    }
}
