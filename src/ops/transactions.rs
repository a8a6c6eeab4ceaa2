//! Passes commits, rollbacks and operators' resumes of transactions to the `TransactionChecker`.

use crate::actors::broker::transaction_checker::{HalfMessages, TransactionHandle, TransactionRequest};
use crate::actors::state::Node;
use crate::broker::BrokerError;
use crate::broker::transaction::{Decision, Place};
use crate::proto::{PhysicalOffset, QueueOffset};

/// A producer's request to commit or roll back a transaction (END_TRANSACTION).
pub(crate) struct End {
    pub producer_group: String,
    /// The transaction's id, if the producer names it.
    pub id: Option<String>,
    /// The half message's offset in its queue.
    pub queue_offset: i64,
    pub commit_log_offset: i64,
    /// Commit or rollback; `None` if the producer does not know yet. The producer then gets a back-check later.
    pub decision: Option<Decision>,
    /// Whether the request is the producer's response to a back-check.
    pub from_check: bool,
}

impl End {
    fn half(&self) -> Result<Place, BrokerError> {
        let offset = u64::try_from(self.queue_offset).map_err(|_| BrokerError::HalfOffset)?;
        let position = u64::try_from(self.commit_log_offset).map_err(|_| BrokerError::NoHalfMessage)?;
        Ok(Place { offset: QueueOffset(offset), position: PhysicalOffset(position) })
    }
}

/// Succeeds if the transaction that `end` names is open, and no earlier one with its order key is. If one is, and
/// `end` is a rollback, the transaction is rolled back instead.
pub(crate) async fn ask_turn(node: &Node, checker: &TransactionHandle, end: End) -> Result<(), BrokerError> {
    if node.role.is_slave() {
        return Err(BrokerError::TransactionOnSlave);
    }
    let half = end.half()?;
    let gives_up = end.decision == Some(Decision::Rollback);
    checker.request(TransactionRequest::Turn { half, group: end.producer_group, id: end.id, gives_up }).await
}

/// Commits or rolls back a transaction. The first decision that is stored is final.
pub(crate) async fn end(
    node: &Node,
    checker: &TransactionHandle,
    half_messages: &HalfMessages,
    end: End,
) -> Result<(), BrokerError> {
    if node.role.is_slave() {
        return Err(BrokerError::TransactionOnSlave);
    }
    let Some(decision) = end.decision else {
        if let (true, Ok(half)) = (end.from_check, u64::try_from(end.queue_offset)) {
            half_messages.on_answered(QueueOffset(half));
        }
        return Ok(());
    };
    let half = end.half()?;
    let group = end.producer_group;
    let id = end.id;
    let from_check = end.from_check;
    checker.request(TransactionRequest::End { half, group, id, decision, from_check }).await
}

/// Resumes back-checks for a transaction that the broker gave up on, by making the message at `position` a half message
/// again. Each such message can be resumed once.
pub(crate) async fn resume(
    node: &Node,
    checker: &TransactionHandle,
    position: PhysicalOffset,
) -> Result<(), BrokerError> {
    if node.role.is_slave() {
        return Err(BrokerError::TransactionOnSlave);
    }
    checker.request(TransactionRequest::Resume { position }).await
}
