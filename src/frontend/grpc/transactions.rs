//! EndTransaction and RecallMessage.

use super::calls::Call;
use super::links::{WRITE_LIMIT_MS, unreadable};
use super::places::{self, Place};
use crate::access::{Actions, Need};
use crate::broker::transaction::Decision;
use crate::frontend::Backend;
use crate::ops::access::Invalid;
use crate::ops::recall::{self, Recall};
use crate::ops::transactions::{self, End};
use crate::proto::grpc::handles::TransactionHandle;
use crate::proto::grpc::kinds::{message_type, resolution, transaction_source};
use crate::proto::grpc::{
    EndTransactionRequest, RecallMessageRequest, RecallMessageResponse, Status, StatusResponse, code,
};
use crate::proto::message::{RecallHandle, sys_flag};
use crate::proto::remoting::requests::{self, EndTransaction, RecallMessage};
use crate::proto::remoting::{Command, request};

/// The longest handle that is passed on.
const HANDLE_BYTES_MAX: usize = 2048;

/// EndTransaction. It responds once the decision is as durable as a send.
pub(super) async fn end(mut call: Call, request: EndTransactionRequest) -> Result<StatusResponse, Status> {
    let topic = call.topic(&request.topic)?;
    let text = &request.transaction_id;
    let handle = if text.len() <= HANDLE_BYTES_MAX { TransactionHandle::parse(text) } else { None };
    let TransactionHandle { broker_name, queue_offset, position, id } = handle.ok_or_else(|| {
        Status::refusal(code::INVALID_TRANSACTION_ID, "the transaction id is not one from a send's response")
    })?;
    call.require([Need::topic(topic, Actions::PUB), Need::Message { offset: position, actions: Actions::PUB }])?;
    let (decision, commit_or_rollback) = match request.resolution {
        resolution::COMMIT => (Some(Decision::Commit), sys_flag::TRANSACTION_COMMIT),
        resolution::ROLLBACK => (Some(Decision::Rollback), sys_flag::TRANSACTION_ROLLBACK),
        _ => (None, sys_flag::TRANSACTION_NONE),
    };
    // Go's SDK names no source, also when it answers a back-check.
    let from_check = request.source != transaction_source::CLIENT;
    let Backend { node, log, transactions: checker, half_messages, .. } = call.backend();
    match places::place(call.backend(), topic, broker_name).await? {
        Place::Here => {
            if let Some(ticket) = &call.ticket {
                ticket.check_messages(node, log, &call.connection.lane).await.map_err(|invalid| match invalid {
                    Invalid::Denied(denied) => call.refuse(&denied),
                    Invalid::Message(error) => error.into(),
                })?;
            }
            let producer_group = topic.to_owned();
            let id = Some(id.to_owned());
            let end = End { producer_group, id, queue_offset, commit_log_offset: position, decision, from_check };
            transactions::end(node, checker, half_messages, end).await?;
        }
        Place::There(master) => {
            let header = EndTransaction {
                topic: Some(topic.into()),
                producer_group: topic.into(),
                tran_state_table_offset: queue_offset,
                commit_log_offset: position,
                commit_or_rollback,
                from_transaction_check: from_check,
                msg_id: Some(id.into()),
                transaction_id: Some(id.into()),
            };
            call.forwarder()
                .ask(&master, Command::request(request::END_TRANSACTION).with_ext(&header), WRITE_LIMIT_MS)
                .await?;
        }
    }
    Ok(StatusResponse { status: Some(Status::ok()) })
}

pub(super) async fn recall(mut call: Call, request: RecallMessageRequest) -> Result<RecallMessageResponse, Status> {
    let topic = call.topic(&request.topic)?;
    let handle = request.recall_handle.as_str();
    call.require([Need::topic(topic, Actions::PUB)])?;
    let route = places::route(call.backend(), topic).await?;
    if places::topic_type(&call, topic, &places::holders(&route)).await?.is_some_and(|only| only != message_type::DELAY)
    {
        let why = format!("topic `{topic}` takes no DELAY messages, so none can be recalled");
        return Err(Status::refusal(code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, why));
    }
    let decoded = Some(handle).filter(|handle| handle.len() <= HANDLE_BYTES_MAX).and_then(RecallHandle::decode);
    let decoded = decoded
        .ok_or_else(|| Status::refusal(code::BAD_REQUEST, "the recall handle is not one from a send's response"))?;
    let Backend { node, log, tables, timer, .. } = call.backend();
    let message_id = match places::place(call.backend(), topic, &decoded.broker).await? {
        Place::Here => {
            let request = Recall { topic, handle, producer_group: topic, peer: call.connection.peer };
            recall::recall(node, log, tables, timer, &request).await?
        }
        Place::There(master) => {
            let header =
                RecallMessage { producer_group: Some(topic.into()), topic: topic.into(), recall_handle: handle.into() };
            let command = Command::request(request::RECALL_MESSAGE).with_ext(&header);
            let response = call.forwarder().ask(&master, command, WRITE_LIMIT_MS).await?;
            let recalled = requests::RecallMessageResponse::decode(&response.ext_fields().map_err(unreadable)?);
            recalled.map_err(unreadable)?.msg_id.into_owned()
        }
    };
    Ok(RecallMessageResponse { status: Some(Status::ok()), message_id })
}
