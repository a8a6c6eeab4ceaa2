//! Lite topics: subscriptions, receives, pulls of one name, and the report.

use std::borrow::Cow;
use std::sync::Arc;

use super::pop::{holder, named_holder, while_permitted};
use super::whereabouts::may_see_group;
use super::{Call, Refused, json};
use crate::broker::BrokerError;
use crate::broker::lite::Contact;
use crate::broker::pop::Hide;
use crate::broker::pull::{ReadStatus, flag};
use crate::ops::admin::lite::{LiteQuery, lite_report};
use crate::ops::pop::lite::{self, LitePull, Subscribe};
use crate::ops::pop::{Delivery, ReceiveRequest};
use crate::proto::body::from_slice;
use crate::proto::body::lite::LiteSubscriptionBody;
use crate::proto::filter::ExpressionType;
use crate::proto::remoting::requests::{
    GetLiteTopics, LiteSubscriptionResponse, LiteTopicName, PopLiteMessage, PullHeader, PullResponse,
};
use crate::proto::remoting::{Response, response};

/// LITE_SUBSCRIPTION_CTL (200071): changes a client's lite subscriptions. If one change is refused, the earlier ones
/// stay in effect.
pub(super) async fn subscribe(call: &Call) -> Result<Response, Refused> {
    let invalid = |error| BrokerError::LiteBody { what: format!("{error}") };
    let body: LiteSubscriptionBody = from_slice(&call.command.body).map_err(invalid)?;
    let mut had_sets = true;
    for change in body.subscription_set {
        let request = Subscribe {
            group: &change.group,
            parent: &change.topic,
            client: holder(call, &change.client_id),
            contact: Contact { client_id: change.client_id.into(), connection: call.connection.id() },
            action: change.action,
            names: &change.lite_topic_set.into_iter().map(Into::into).collect(),
            start: change.offset_option,
        };
        had_sets &= lite::subscribe(call.backend.pop_context(), (&call.backend.peers, &call.lane), &request).await?;
    }
    Ok(Response::success().with_ext(&LiteSubscriptionResponse { is_new_set: !had_sets }))
}

/// GET_LITE_TOPICS (70046): reports on the lite topics of a parent topic.
pub(super) async fn report(call: &Call) -> Result<Response, Refused> {
    let GetLiteTopics { topic, lite_topic, group } = GetLiteTopics::decode(&call.ext()?)?;
    let [name, group] = [lite_topic, group].map(|text| text.map(Cow::into_owned));
    let query = LiteQuery { parent: topic.into_owned(), name, group };
    let backend = Arc::clone(&call.backend);
    let may_see = may_see_group(call);
    let report = call.lane.run(move || lite_report(&backend.tables, &backend.log.store, &query, may_see)).await?;
    Ok(json(&report))
}

/// POP_LITE_MESSAGE (200070): leases messages of the lite topics to which the client subscribes.
pub(super) async fn delivery(call: &Call) -> Result<Delivery, Refused> {
    let header = PopLiteMessage::decode(&call.ext()?)?;
    let request = ReceiveRequest {
        group: &header.consumer_group,
        topic: &header.topic,
        queue_id: None,
        messages_max: header.max_msg_num,
        hide: named_holder(call).map_or(Hide::For(header.invisible_time.max(0) as u64), Hide::WhileAlive),
        wait_ms: header.poll_time.max(0) as u64,
        from_first: true,
        expression: (ExpressionType::Tag, ""),
        is_ordered: true,
        attempt_id: header.attempt_id.as_deref(),
        client_limit: None,
    };
    let client = holder(call, &header.client_id);
    while_permitted(call, lite::receive(call.backend.pop_context(), &call.lane, &request, client)).await
}

/// PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361) with the field `liteTopic`: pulls from one lite topic.
pub(super) async fn pull(call: &Call) -> Result<Response, Refused> {
    let header = PullHeader::decode(&call.ext()?)?;
    let name = LiteTopicName::given(&call.command).unwrap_or_default();
    let request = LitePull {
        group: &header.consumer_group,
        parent: &header.topic,
        name: &name,
        queue_id: header.queue_id,
        from: header.queue_offset,
        messages_max: header.max_msg_nums,
        bytes_max: header.max_msg_bytes,
        wait_ms: if header.sys_flag & flag::SUSPEND == 0 { 0 } else { header.suspend_timeout_millis.max(0) as u64 },
        expression: header.subscription.as_deref().unwrap_or_default(),
        commits: header.sys_flag & flag::COMMIT_OFFSET != 0,
    };
    let pulled = while_permitted(call, lite::pull(call.backend.pop_context(), &call.lane, &request)).await?;
    let code = match pulled.status {
        ReadStatus::Found => response::SUCCESS,
        ReadStatus::OffsetOverflowOne => response::PULL_NOT_FOUND,
        _ => response::PULL_OFFSET_MOVED,
    };
    let min = if pulled.status == ReadStatus::OffsetTooSmall { pulled.next } else { 0 };
    let offsets = PullResponse::new(0, pulled.next as i64, min as i64, pulled.max as i64);
    Ok(Response::error(code, pulled.status.name()).with_ext(&offsets).with_body(pulled.records))
}
