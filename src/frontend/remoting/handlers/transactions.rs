//! Handlers that commit or roll back a transaction, or resume one that has used up its back-checks.

use super::{Call, Refused, json};
use crate::actors::broker::transaction_checker::resumed::resumed;
use crate::actors::state::store_failure;
use crate::broker::transaction::Decision;
use crate::ops::transactions::{self, End};
use crate::proto::message::{ids, sys_flag};
use crate::proto::remoting::requests::{AskTurn, EndTransaction, ResumeCheckHalfMessage};
use crate::proto::remoting::{Response, response};

/// END_TRANSACTION (37): commits or rolls back a transaction. Clients usually send it one-way; otherwise it gets a
/// response. With [`AskTurn`], it asks for the transaction's turn, or stops waiting for it.
pub async fn end(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = EndTransaction::decode(&ext)?;
    let end = End {
        producer_group: header.producer_group.into_owned(),
        id: header.transaction_id.map(Into::into),
        queue_offset: header.tran_state_table_offset,
        commit_log_offset: header.commit_log_offset,
        decision: match header.commit_or_rollback {
            sys_flag::TRANSACTION_COMMIT => Some(Decision::Commit),
            sys_flag::TRANSACTION_ROLLBACK => Some(Decision::Rollback),
            _ => None,
        },
        from_check: header.from_transaction_check,
    };
    let backend = &call.backend;
    if end.decision != Some(Decision::Commit) && AskTurn::decode(&ext)?.asks_turn {
        transactions::ask_turn(&backend.node, &backend.transactions, end).await?;
    } else {
        transactions::end(&backend.node, &backend.transactions, &backend.half_messages, end).await?;
    }
    Ok(Response::success())
}

/// RESUME_CHECK_HALF_MESSAGE (323): resumes the back-checks of a transaction that was given up. The message id names
/// its position in the topic of given-up transactions.
pub async fn resume(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ResumeCheckHalfMessage::decode(&ext)?;
    let (_, position) = ids::parse_offset_message_id(&header.msg_id)
        .map_err(|error| Refused(Response::error(response::SYSTEM_ERROR, error.to_string())))?;
    transactions::resume(&call.backend.node, &call.backend.transactions, position).await?;
    Ok(Response::success())
}

/// GET_RESUMED_TRANSACTIONS (70008): lists the log positions of the given-up transactions that were resumed.
pub fn all_resumed(call: &Call) -> Result<Response, Refused> {
    let positions = resumed(&call.backend.log).map_err(|error| store_failure(&error))?;
    Ok(json(&positions))
}
