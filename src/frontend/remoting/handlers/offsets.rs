//! Handlers that query and commit consumer offsets, and look up a queue's offsets.

use super::{Call, Refused};
use crate::broker::QueueKey;
use crate::broker::offsets::Commit;
use crate::broker::send_back::Keeps;
use crate::env::Millis;
use crate::frontend::Backend;
use crate::ops::offsets::{self, GroupQueue};
use crate::ops::pop::lite::{self, LiteSearch};
use crate::proto::QueueOffset;
use crate::proto::remoting::Response;
use crate::proto::remoting::requests::{
    BoundaryType, GetEarliestMsgStoretime, GetMaxOffset, GetMinOffset, LiteTopicName, OffsetResponse,
    QueryConsumerOffset, SearchOffsetByTimestamp, StoretimeResponse, Subscribed, UpdateConsumerOffset,
};
use crate::store::Boundary;

/// QUERY_CONSUMER_OFFSET (14): returns the offset from which a consumer group continues in a queue.
pub async fn query(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryConsumerOffset::decode(&ext)?;
    let group = &*header.consumer_group;
    let starts = call.backend.starts();
    if let Subscribed { at: Some(time), ms_ago } = Subscribed::of(&ext) {
        let time: i64 = time.parse().map_err(|_| "the field subscribedAt must be a time in milliseconds".to_owned())?;
        // Take the earlier of two estimates of when the client subscribed. `time` is too late if the sender's clock is
        // ahead, and `age_ms` is too small if the request was held up.
        let age_ms = ms_ago.and_then(|age| u32::try_from(age).ok()).unwrap_or(0);
        let version = time.min(call.backend.node.wall().plus(-i64::from(age_ms)).0);
        Box::pin(starts.subscribe(&call.lane, group, &header.topic, version)).await?;
    }
    let queue = QueueKey::new(&*header.topic, header.queue_id);
    let offset = starts.query(&call.lane, group, &queue, call.connection.id(), header.set_zero_if_not_found).await?;
    Ok(Response::success().with_ext(&OffsetResponse { offset }))
}

/// UPDATE_CONSUMER_OFFSET (15): commits a consumer group's offset in a queue.
pub async fn update(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = UpdateConsumerOffset::decode(&ext)?;
    let Backend { node, log, tables, .. } = &*call.backend;
    let group = &*header.consumer_group;
    let topic = &*header.topic;
    let (Some(queue_id), Some(offset)) = (header.queue_id, header.commit_offset) else {
        return Err(offsets::incomplete_commit(tables, group, topic).into());
    };
    let sender = offsets::Committer {
        connection: call.connection.id(),
        is_one_way: call.command.is_oneway(),
        keeps: Keeps::of(call.command.language),
    };
    let commit = offsets::commit(node, log, tables, GroupQueue { group, topic, queue_id }, offset, sender).await?;
    let remark = matches!(commit, Commit::Resetting).then(|| "Offset has been previously reset".to_owned());
    Ok(Response { remark, ..Response::success() })
}

/// GET_MAX_OFFSET (30): returns the end offset of a queue.
pub fn max(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetMaxOffset::decode(&ext)?;
    let max = offsets::max(&call.backend.log, &header.topic, header.queue_id);
    Ok(remember_and_respond(call, (&header.topic, header.queue_id), max))
}

/// GET_MIN_OFFSET (31): returns the oldest offset of a queue.
pub fn min(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetMinOffset::decode(&ext)?;
    Ok(offset(offsets::min(&call.backend.log, &header.topic, header.queue_id)))
}

/// SEARCH_OFFSET_BY_TIMESTAMP (29): finds the offset for a timestamp, in a queue or a lite topic.
pub async fn search(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = SearchOffsetByTimestamp::decode(&ext)?;
    let boundary = match header.boundary_type {
        BoundaryType::Lower => Boundary::Lower,
        BoundaryType::Upper => Boundary::Upper,
    };
    if let Some(name) = LiteTopicName::given(&call.command).as_deref() {
        let search =
            LiteSearch { parent: &header.topic, name, queue_id: header.queue_id, time: header.timestamp, boundary };
        return Ok(offset(QueueOffset(lite::at_time(call.backend.pop_context(), &call.lane, &search).await?)));
    }
    let log = &call.backend.log;
    let time = Millis(header.timestamp);
    let found = offsets::at_time(log, &call.lane, &header.topic, header.queue_id, time, boundary).await?;
    Ok(remember_and_respond(call, (&header.topic, header.queue_id), found))
}

/// GET_EARLIEST_MSG_STORETIME (32): returns the store time of a queue's oldest message, or -1.
pub async fn earliest_store_time(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetEarliestMsgStoretime::decode(&ext)?;
    let earliest = offsets::earliest_store_time(&call.backend.log, &call.lane, &header.topic, header.queue_id).await?;
    Ok(Response::success().with_ext(&StoretimeResponse { timestamp: earliest.map_or(-1, |time| time.0) }))
}

/// Responds with an offset, and records that this connection may pull from it even if the queue's offsets were reused.
fn remember_and_respond(call: &Call, queue: (&str, i32), found: QueueOffset) -> Response {
    call.backend.tables.offsets().on_told(call.connection.id(), queue, found.0 as i64);
    offset(found)
}

fn offset(offset: QueueOffset) -> Response {
    Response::success().with_ext(&OffsetResponse { offset: offset.0 as i64 })
}
