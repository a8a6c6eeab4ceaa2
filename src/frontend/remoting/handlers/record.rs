//! Adds administrative requests to the record of changes, and serves GET_CHANGES.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;

use super::{Call, Refused};
use crate::access::{Actions, Caller, Need, SMALL_BODY_BYTES, Source, subject_user};
use crate::actors::state::store_failure;
use crate::frontend::Backend;
use crate::maps::CollectMap;
use crate::ops::admin::record::{Recording, Subject};
use crate::proto::body::access::{AclInfo, UserCopy, UserInfo};
use crate::proto::body::changes::{self, ChangeList, ChangeQuery, RecordedChange, ReportedChange};
use crate::proto::body::lists::DeletedGroups;
use crate::proto::body::misses::EndMisses;
use crate::proto::body::{
    ResetOffsetBody, SetMessageRequestModeRequestBody, SubscriptionGroupConfig, SubscriptionGroupList, TopicConfigList,
    TopicList, from_slice,
};
use crate::proto::remoting::request::*;
use crate::proto::remoting::{Response, own_request, requests as header, response};

/// Runs `serve`, and adds the request with its outcome to the record of changes.
pub(super) async fn around(call: &Call, serve: impl Future<Output = Result<Response, Refused>>) -> Response {
    // The handler refuses a request that cannot be read.
    let subjects = subjects(call).unwrap_or_default();
    if subjects.is_empty() {
        return serve.await.unwrap_or_else(|refused| refused.0);
    }
    let Backend { node, log, tables, .. } = &*call.backend;
    let claimed = header::CallerAddress::of(&call.command).address.and_then(|address| address.parse().ok());
    let unknown = Caller::trusted_at(Source { peer: call.peer, claimed });
    let caller = call.ticket.as_ref().map_or(&unknown, |ticket| &ticket.caller);
    let request = name(call.command.code).or(own_request::name(call.command.code)).unwrap_or_default();
    let unstored = Box::pin(unstored_offsets(call, &subjects)).await;
    let mut recording = Recording::begin((node, log, tables), caller, request, subjects);
    recording.unstored = unstored;
    recording.command = header::OffsetsCommand::of(&call.command).id.map(String::from);

    let response = serve.await.unwrap_or_else(|refused| refused.0);
    let error = (response.code != response::SUCCESS).then(|| response.remark.clone().unwrap_or_default());
    if call.command.code == INVOKE_BROKER_TO_RESET_OFFSET && error.is_none() {
        let moved = from_slice::<ResetOffsetBody>(&response.body).unwrap_or_default().offset_table;
        recording.targets =
            Some(moved.iter().map(|(queue, to)| (queue.queue_id.to_string(), to.to_string())).collect_map());
    }
    if header::SkipMessageResponse::of(&response).is_skipped == Some(true)
        && let Ok(ext) = call.ext()
        && let Ok(header::SkipMessage { offset, topic, queue_id, .. }) = header::SkipMessage::decode(&ext)
    {
        recording.targets =
            Some([(changes::SKIPPED.to_owned(), format!("offset {offset} of {topic}, queue {queue_id}"))].into());
    }
    if call.command.code == own_request::REPORT_CHANGE {
        recording.targets = reported(call).ok().map(|change| change.new);
    }
    let is_recorded = recording.finish(error.as_deref()).await;
    if is_recorded || error.is_some() { response } else { response.with_ext(&header::Unrecorded { is_set: true }) }
}

/// The body of REPORT_CHANGE (70052). The request has no effect but its entry in the record.
pub(super) fn reported(call: &Call) -> Result<ReportedChange, Refused> {
    if call.command.body.len() > SMALL_BODY_BYTES {
        return Err("the change is too long".to_owned().into());
    }
    Ok(serde_json::from_slice(&call.command.body).map_err(|error| error.to_string())?)
}

/// The group's effective positions in queues without a stored offset. They are recorded before a reset or a clone, so
/// that an undo can restore them.
async fn unstored_offsets(call: &Call, subjects: &[Subject]) -> BTreeMap<String, Vec<(i32, i64)>> {
    let mut unstored = BTreeMap::new();
    if ![INVOKE_BROKER_TO_RESET_OFFSET, CLONE_GROUP_OFFSET].contains(&call.command.code) {
        return unstored;
    }
    let only = header::About::of(&call.command).queue_id.filter(|id| *id >= 0);
    for subject in subjects {
        if let Subject::Offsets { group, topic } = subject {
            let found = call.backend.starts().unstored(&call.lane, (group, topic), only).await;
            unstored.insert(topic.clone(), found.unwrap_or_default());
        }
    }
    unstored
}

/// What a request changes. The request is decoded with the types that its handler uses, so both see the same names.
fn subjects(call: &Call) -> Result<Vec<Subject>, Refused> {
    let ext = &call.ext()?;
    let body = &call.command.body;
    let offsets_like = |source: &str, group: &str, only: Option<&str>| {
        let offsets = call.backend.tables.offsets();
        let topics = offsets.topics_of(source).filter(|topic| only.is_none_or(|only| only == &***topic));
        Vec::from_iter(topics.map(|topic| Subject::Offsets { group: group.to_owned(), topic: topic.to_string() }))
    };
    let deleted_group = |group: &str, with_offsets: bool| {
        let offsets = if with_offsets { offsets_like(group, group, None) } else { Vec::new() };
        Vec::from_iter(offsets.into_iter().chain([Subject::Group(group.to_owned())]))
    };
    Ok(match call.command.code {
        UPDATE_AND_CREATE_TOPIC | UPDATE_AND_CREATE_STATIC_TOPIC => {
            vec![Subject::Topic(header::UpdateAndCreateTopic::decode(ext)?.topic.into())]
        }
        DELETE_TOPIC_IN_BROKER => vec![Subject::Topic(header::DeleteTopicInBroker::decode(ext)?.topic.into())],
        DELETE_TOPIC_IN_BROKER_LIST => {
            from_slice::<TopicList>(body)?.topic_list.into_iter().map(Subject::Topic).collect()
        }
        UPDATE_AND_CREATE_TOPIC_LIST => {
            let topics = from_slice::<TopicConfigList>(body)?.topic_config_list;
            topics.into_iter().map(|topic| Subject::Topic(topic.topic_name)).collect()
        }
        UPDATE_AND_CREATE_SUBSCRIPTIONGROUP => {
            vec![Subject::Group(from_slice::<SubscriptionGroupConfig>(body)?.group_name)]
        }
        UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST => {
            let groups = from_slice::<SubscriptionGroupList>(body)?.group_config_list;
            groups.into_iter().map(|group| Subject::Group(group.group_name)).collect()
        }
        DELETE_SUBSCRIPTIONGROUP => {
            let header::DeleteSubscriptionGroup { group_name: group, clean_offset } =
                header::DeleteSubscriptionGroup::decode(ext)?;
            deleted_group(&group, clean_offset)
        }
        DELETE_SUBSCRIPTION_GROUP_LIST => {
            let DeletedGroups { group_name_list, clean_offset } = from_slice(body)?;
            group_name_list.iter().flat_map(|group| deleted_group(group, clean_offset)).collect()
        }
        own_request::FORGET_OFFSETS => {
            let header = header::ForgetOffsets::decode(ext)?;
            vec![Subject::Offsets { group: header.group.into(), topic: header.topic.into() }]
        }
        own_request::END_MISSES => {
            let EndMisses { group, queues } = from_slice(body)?;
            // A request without ranges only tests the caller's rights.
            let topics = BTreeSet::from_iter(queues.into_iter().filter(|it| !it.misses.is_empty()).map(|it| it.topic));
            if topics.is_empty() { Vec::new() } else { vec![Subject::Misses { group, topics }] }
        }
        own_request::SKIP_MESSAGE => vec![Subject::Group(header::SkipMessage::decode(ext)?.group.into())],
        UPDATE_AND_GET_GROUP_FORBIDDEN => {
            let header = header::UpdateAndGetGroupForbidden::decode(ext)?;
            if header.readable.is_some() { vec![Subject::Group(header.group.into())] } else { Vec::new() }
        }
        SET_MESSAGE_REQUEST_MODE => {
            let SetMessageRequestModeRequestBody { consumer_group: group, topic, .. } = from_slice(body)?;
            vec![Subject::Mode { group, topic }]
        }
        INVOKE_BROKER_TO_RESET_OFFSET => {
            let header = header::ResetOffset::decode(ext)?;
            vec![Subject::Offsets { group: header.group.into(), topic: header.topic.into() }]
        }
        CLONE_GROUP_OFFSET => {
            let header = header::CloneGroupOffset::decode(ext)?;
            offsets_like(&header.src_group, &header.dest_group, header.topic.as_deref().filter(|it| !it.is_empty()))
        }
        UPDATE_BROKER_CONFIG => vec![Subject::Settings],
        own_request::REPORT_CHANGE => vec![reported(call).map(|it| Subject::Reported { kind: it.kind, old: it.old })?],
        own_request::COPY_USERS => from_slice::<UserCopy>(body)?.users.into_iter().map(Subject::User).collect(),
        AUTH_CREATE_ACL..=AUTH_DELETE_ACL => {
            let named = header::AclRequest::decode(ext)?.subject.map(String::from);
            let subject = named.or_else(|| from_slice::<AclInfo>(body).ok()?.subject).unwrap_or_default();
            vec![Subject::User(subject_user(&subject)?.to_owned())]
        }
        _ => {
            let named = header::UserRequest::decode(ext)?.username.map(String::from);
            named.or_else(|| from_slice::<UserInfo>(body).ok()?.username).map(Subject::User).into_iter().collect()
        }
    })
}

/// GET_CHANGES (70040): lists the recorded changes. Without `Get` on the cluster, a user sees only its own changes, and
/// those of topics and groups that it may update.
pub(super) fn list(call: &Call) -> Result<Response, Refused> {
    let query: ChangeQuery = serde_json::from_slice(&call.command.body).map_err(|error| error.to_string())?;
    let sees_all = call.may(&Need::cluster(Actions::GET));
    let own_name = call.ticket.as_ref().and_then(|ticket| ticket.caller.name());
    let may_see = |change: &RecordedChange| match &*change.kind {
        _ if sees_all || own_name.is_some() && change.user.as_deref() == own_name => true,
        changes::TOPIC => call.may(&Need::topic(&*change.name, Actions::UPDATE)),
        changes::GROUP | changes::OFFSETS => call.may(&Need::group(&*change.name, Actions::UPDATE)),
        _ => false,
    };
    let list = call.backend.log.recorded_changes(&query, may_see).map_err(|error| store_failure(&error))?;
    let body = serde_json::to_vec(&ChangeList { is_partial: !sees_all, ..list }).expect("its keys are texts");
    Ok(Response::success().with_body(body))
}
