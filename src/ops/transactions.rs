//! Passes commits, rollbacks and operators' resumes of transactions to the `TransactionChecker`.

use crate::actors::broker::transaction_checker::{TransactionHandle, TransactionRequest};
use crate::actors::state::Node;
use crate::broker::transaction::{Decision, Place};
use crate::broker::BrokerError;
use crate::proto::{PhysicalOffset, QueueOffset};

/// What a producer says about a transaction.
pub(crate) struct End {
    pub producer_group: String,
    /// The transaction's id, if the producer names it.
    pub id: Option<String>,
    /// The half message's offset in its queue, and in the commit log.
    pub queue_offset: i64,
    pub commit_log_offset: i64,
    /// `None` if the producer does not know yet. It gets a back-check later.
    pub decision: Option<Decision>,
    /// It responds to a back-check.
    pub from_check: bool,
}

/// Commits or rolls back. The first decision that is stored stands.
pub(crate) async fn end(node: &Node, checker: &TransactionHandle, end: End) -> Result<(), BrokerError> {
    if node.role.is_slave() {
        return Err(BrokerError::TransactionOnSlave);
    }
    let Some(decision) = end.decision else { return Ok(()) };
    let offset = u64::try_from(end.queue_offset).map_err(|_| BrokerError::HalfOffset)?;
    let position = u64::try_from(end.commit_log_offset).map_err(|_| BrokerError::NoHalfMessage)?;
    let half = Place { offset: QueueOffset(offset), position: PhysicalOffset(position) };
    let group = end.producer_group;
    let id = end.id;
    let from_check = end.from_check;
    checker.request(TransactionRequest::End { half, group, id, decision, from_check }).await
}

/// Makes the given-up message at `position` a half message again, once.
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
