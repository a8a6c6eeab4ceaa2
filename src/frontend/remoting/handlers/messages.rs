//! Requests about one stored message: queries, send-backs and recalls.

use super::{Call, Refused};
use crate::broker::BrokerError;
use crate::broker::send_back::{Keeps, SendBackRequest};
use crate::env::Millis;
use crate::frontend::Backend;
use crate::frontend::remoting::responses::refusal;
use crate::ops::recall::Recall;
use crate::ops::{self, messages};
use crate::proto::remoting::requests::{
    ConsumerSendMsgBack, QueryIndex, QueryMessage, QueryMessageResponse, RecallMessage, RecallMessageResponse,
    SendRefusal, ViewMessageById,
};
use crate::proto::remoting::{Response, response};
use crate::store::index::KeyQuery;

/// QUERY_MESSAGE (12): looks up messages in the key index.
pub fn query(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryMessage::decode(&ext)?;
    if QueryIndex::of(&ext).kind.is_some_and(|kind| kind == "T") {
        let remark = "a query by tag (indexType=T) is not supported: metaq indexes keys and unique keys only";
        return Ok(Response::error(response::REQUEST_CODE_NOT_SUPPORTED, remark));
    }
    let query = KeyQuery {
        topic: &header.topic,
        key: &header.key,
        max: usize::try_from(header.max_num).unwrap_or(0),
        begin: Millis(header.begin_timestamp),
        end: Millis(header.end_timestamp),
    };
    let mut records = Vec::new();
    let found = if header.unique_key_query {
        messages::by_unique_key(&call.backend.log, &query, &mut records)
    } else {
        messages::by_key(&call.backend.log, &query, &mut records)
    };
    let index = |index_last_update_timestamp, index_last_update_phyoffset| QueryMessageResponse {
        index_last_update_timestamp,
        index_last_update_phyoffset,
        is_cut: None,
        indexed_since: None,
    };
    match found {
        Ok(found) => {
            let indexed_since = messages::indexed_since(&call.backend.log).filter(|since| query.begin < *since);
            let header = QueryMessageResponse {
                is_cut: found.is_cut.then_some(true),
                indexed_since: indexed_since.map(|since| since.0),
                ..index(found.last_update_timestamp.0, found.last_update_offset.0 as i64)
            };
            Ok(Response::success().with_ext(&header).with_body(records))
        }
        // Clients read both fields from this response too.
        Err(error @ BrokerError::NoMessageByKey) => {
            let mut refused = refusal(&error).with_ext(&index(0, 0));
            if let (Some(remark), Some(reach)) = (&mut refused.remark, messages::reach_of_keys(&call.backend.log)) {
                *remark += &reach;
            }
            Err(Refused(refused))
        }
        Err(error) => Err(error.into()),
    }
}

/// VIEW_MESSAGE_BY_ID (33): returns the message at a commit log position.
pub async fn view(call: &Call) -> Result<Response, Refused> {
    let offset = ViewMessageById::decode(&call.ext()?)?.offset;
    let record =
        messages::record_at(&call.backend.log, &call.lane, offset, BrokerError::NoMessageAtOffset { offset }).await?;
    Ok(Response::success().with_body(record))
}

/// CONSUMER_SEND_MSG_BACK (36): schedules a retry of a message that a consumer has failed, or dead-letters it.
pub async fn send_back(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ConsumerSendMsgBack::decode(&ext)?;
    let request = SendBackRequest {
        offset: header.offset,
        group: &header.group,
        delay_level: header.delay_level,
        max_reconsume_times: header.max_reconsume_times,
        client_version: call.command.version,
    };
    let Backend { node, log, tables, .. } = &*call.backend;
    let keeps = Keeps::of(call.command.language);
    if call.is_first_send_back && keeps == Keeps::Never {
        ops::send_back::on_first(tables, request.group, call.connection.id());
    }
    ops::send_back::send_back(node, log, tables, &call.lane, (&request, keeps), header.unit_mode).await?;
    Ok(Response::success())
}

/// RECALL_MESSAGE (370): recalls a timed message before it is delivered.
pub async fn recall(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = RecallMessage::decode(&ext)?;
    let request = Recall {
        topic: &header.topic,
        handle: &header.recall_handle,
        producer_group: header.producer_group.as_deref().unwrap_or_default(),
        peer: call.peer,
    };
    let Backend { node, log, tables, timer, .. } = &*call.backend;
    let recalled = ops::recall::recall(node, log, tables, timer, &request).await;
    let settings = node.settings();
    let region = settings.send.region.as_str().into();
    Ok(match recalled {
        Ok(unique_key) => {
            Response::success().with_ext(&RecallMessageResponse { msg_id: unique_key.into(), region: Some(region) })
        }
        Err(error) => refusal(&error).with_ext(&SendRefusal { region, trace_on: None }),
    })
}
