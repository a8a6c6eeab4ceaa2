//! The rights that each request code requires, at a broker and at a NameServer.
//!
//! Requests are decoded here with the same types as in their handlers, so that both see the same resource names.

use std::collections::BTreeSet;

use smallvec::SmallVec;

use super::{Actions, Kind, Need};
use crate::proto::body::acks::BatchAckBody;
use crate::proto::body::lists::DeletedGroups;
use crate::proto::body::lite::LiteSubscriptionBody;
use crate::proto::body::misses::EndMisses;
use crate::proto::body::{
    CheckClientRequestBody, HeartbeatData, JsonError, LockBatchRequestBody, QueryAssignmentRequestBody,
    SetMessageRequestModeRequestBody, SubscriptionGroupConfig, SubscriptionGroupList, TopicConfigList, TopicList,
    from_slice,
};
use crate::proto::marks::{Edit, MissedChange, Row};
use crate::proto::message::receipt::Origin;
use crate::proto::message::{ids, names, properties, system};
use crate::proto::remoting::{
    ExtFields, FieldError, Head, Response, own_request::*, request::*, requests as header, response,
};

/// The conditions of one request, all of which must hold. If there are none, a broker serves any authenticated user,
/// and a NameServer serves any client.
pub(crate) type Needs<'a> = SmallVec<Need<'a>, 2>;

const AS_SERVER: &str = "act as a server of the cluster";

/// Why the required rights of a request cannot be determined. Such a request is not served.
#[derive(Debug)]
pub(crate) enum Unfit {
    /// The request code is not listed in `needs`.
    Unlisted,
    /// Only clients handle this request code, or metaq does not implement it.
    NotServed,
    Malformed(String),
}

impl Unfit {
    pub(crate) fn response(self, code: i32) -> Response {
        match self {
            Unfit::Unlisted | Unfit::NotServed => Response::not_supported(code),
            Unfit::Malformed(reason) => Response::error(response::SYSTEM_ERROR, reason),
        }
    }
}

impl From<FieldError> for Unfit {
    fn from(error: FieldError) -> Unfit {
        Unfit::Malformed(error.to_string())
    }
}

impl From<JsonError> for Unfit {
    fn from(error: JsonError) -> Unfit {
        Unfit::Malformed(format!("the body cannot be read: {error}"))
    }
}

/// Returns the rights that a request requires, from its code, header fields and body.
pub(crate) fn needs<'a>(code: i32, ext: &ExtFields<'a>, body: &[u8]) -> Result<Needs<'a>, Unfit> {
    let publish = Actions::PUB;
    let subscribe = Actions::SUB;
    let update = Actions::UPDATE;
    let delete = Actions::DELETE;
    let read = subscribe | Actions::GET;
    let write = Actions::CREATE | update;
    let one = |need| Needs::from([need]);
    // Decodes a header, and requires `$actions` on the topic or group that each `$field` names.
    macro_rules! named {
        ($header:ident: $($kind:ident($field:ident, $actions:expr)),+) => {{
            let header = header::$header::decode(ext)?;
            Needs::from([$(Need::$kind(header.$field, $actions)),+])
        }};
    }
    Ok(match code {
        // Producers.
        SEND_MESSAGE | SEND_MESSAGE_V2 | SEND_BATCH_MESSAGE | SEND_REPLY_MESSAGE | SEND_REPLY_MESSAGE_V2 => {
            send(header::SendHeader::decode(code, ext)?)
        }
        END_TRANSACTION => {
            one(Need::Message { offset: header::EndTransaction::decode(ext)?.commit_log_offset, actions: publish })
        }
        RECALL_MESSAGE => named!(RecallMessage: topic(topic, publish)),

        // Consumers.
        PULL_MESSAGE | LITE_PULL_MESSAGE => match header::PullHeader::decode(ext)? {
            pull if pull.consumer_group == system::TOOLS_GROUP => one(Need::topic(pull.topic, subscribe)),
            pull => Needs::from([Need::topic(pull.topic, subscribe), Need::group(pull.consumer_group, subscribe)]),
        },
        HEART_BEAT => heartbeat(from_slice(body)?),
        // This request affects only the caller's own connection.
        UNREGISTER_CLIENT => Needs::new(),
        CHECK_CLIENT_CONFIG => {
            let CheckClientRequestBody { group, subscription_data, .. } = from_slice(body)?;
            with_topics(one(Need::group(group, subscribe)), [&*subscription_data.topic], subscribe)
        }
        GET_CONSUMER_LIST_BY_GROUP => named!(GetConsumerListByGroup: group(consumer_group, read)),
        QUERY_ASSIGNMENT => {
            let QueryAssignmentRequestBody { consumer_group, topic, .. } = from_slice(body)?;
            Needs::from([Need::topic(topic, subscribe), Need::group(consumer_group, subscribe)])
        }
        LOCK_BATCH_MQ | UNLOCK_BATCH_MQ => {
            let LockBatchRequestBody { consumer_group, mq_set, .. } = from_slice(body)?;
            let topics = mq_set.into_iter().map(|queue| Need::topic(queue.topic, subscribe));
            topics.chain([Need::group(consumer_group, subscribe)]).collect()
        }
        CONSUMER_SEND_MSG_BACK => {
            let header::ConsumerSendMsgBack { group, offset, .. } = header::ConsumerSendMsgBack::decode(ext)?;
            Needs::from([Need::group(group, subscribe), Need::Message { offset, actions: subscribe }])
        }
        POP_MESSAGE => named!(PopMessage: all_messages(topic, subscribe), group(consumer_group, subscribe)),
        POP_LITE_MESSAGE => named!(PopLiteMessage: all_messages(topic, subscribe), group(consumer_group, subscribe)),
        LITE_SUBSCRIPTION_CTL => {
            let changes = from_slice::<LiteSubscriptionBody>(body)?.subscription_set.into_iter();
            changes.flat_map(|it| [Need::topic(it.topic, subscribe), Need::group(it.group, subscribe)]).collect()
        }
        PEEK_MESSAGE | NOTIFICATION | POLLING_INFO => {
            named!(PopQueue: all_messages(topic, subscribe), group(consumer_group, subscribe))
        }
        ACK_MESSAGE | CHANGE_MESSAGE_INVISIBLETIME => {
            let header::AckMessage { consumer_group: group, topic, .. } = header::AckMessage::decode(ext)?;
            Needs::from([
                Need::topic(Origin::consumed(&group, &topic).to_owned(), subscribe),
                Need::group(group, subscribe),
            ])
        }
        BATCH_ACK_MESSAGE => {
            let acks = from_slice::<BatchAckBody>(body)?.acks.into_iter();
            acks.flat_map(|ack| [Need::topic(ack.topic, subscribe), Need::group(ack.group, subscribe)]).collect()
        }
        QUERY_CONSUMER_OFFSET if header::Subscribed::of(ext).at.is_some() => {
            named!(QueryConsumerOffset: topic(topic, subscribe), group(consumer_group, subscribe))
        }
        QUERY_CONSUMER_OFFSET => match header::QueryConsumerOffset::decode(ext)? {
            // Up to release 0.2.0, this offset recorded which dead letters were redriven.
            query if query.consumer_group == system::TOOLS_GROUP && names::is_dlq_topic(&query.topic) => {
                one(Need::topic(query.topic, Actions::WATCH))
            }
            query => Needs::from([Need::topic(query.topic, read), Need::group(query.consumer_group, read)]),
        },
        UPDATE_CONSUMER_OFFSET => {
            named!(UpdateConsumerOffset: topic(topic, subscribe | update), group(consumer_group, subscribe | update))
        }

        // Reading messages and queues.
        QUERY_MESSAGE => named!(QueryMessage: all_messages(topic, read)),
        GET_MESSAGE_STATES => named!(GetMessageStates: all_messages(topic, read)),
        GET_WAITING_MESSAGES => named!(GetWaitingMessages: all_messages(topic, read)),
        GET_LITE_TOPICS => named!(GetLiteTopics: topic(topic, read)),
        VIEW_MESSAGE_BY_ID => {
            one(Need::Message { offset: header::ViewMessageById::decode(ext)?.offset, actions: read })
        }
        SEARCH_OFFSET_BY_TIMESTAMP => named!(SearchOffsetByTimestamp: topic(topic, read)),
        GET_MAX_OFFSET => named!(GetMaxOffset: topic(topic, read)),
        GET_MIN_OFFSET => named!(GetMinOffset: topic(topic, read)),
        GET_EARLIEST_MSG_STORETIME => named!(GetEarliestMsgStoretime: topic(topic, read)),
        QUERY_CONSUME_QUEUE => {
            let header::QueryConsumeQueue { topic, consumer_group, .. } = header::QueryConsumeQueue::decode(ext)?;
            [Need::topic(topic, read)].into_iter().chain(consumer_group.map(|group| Need::group(group, read))).collect()
        }

        // Topics.
        UPDATE_AND_CREATE_TOPIC | UPDATE_AND_CREATE_STATIC_TOPIC => named!(UpdateAndCreateTopic: topic(topic, write)),
        UPDATE_AND_CREATE_TOPIC_LIST => {
            let topics = from_slice::<TopicConfigList>(body)?.topic_config_list;
            topics.into_iter().map(|topic| Need::topic(topic.topic_name, write)).collect()
        }
        DELETE_TOPIC_IN_BROKER => named!(DeleteTopicInBroker: topic(topic, delete)),
        DELETE_TOPIC_IN_BROKER_LIST => {
            from_slice::<TopicList>(body)?.topic_list.into_iter().map(|topic| Need::topic(topic, delete)).collect()
        }
        GET_TOPIC_CONFIG => named!(GetTopicConfig: topic(topic, publish | read | write)),
        GET_TOPIC_STATS_INFO => named!(GetTopicStatsInfo: topic(topic, read)),
        QUERY_TOPIC_CONSUME_BY_WHO => named!(QueryTopicConsumeByWho: topic(topic, read)),
        GET_ALL_TOPIC_CONFIG | GET_SYSTEM_TOPIC_LIST_FROM_BROKER => one(Need::every(Kind::Topic, Actions::LIST)),
        RESUME_CHECK_HALF_MESSAGE => one(message(&header::ResumeCheckHalfMessage::decode(ext)?.msg_id, update)?),

        // Groups.
        UPDATE_AND_CREATE_SUBSCRIPTIONGROUP => {
            one(Need::group(from_slice::<SubscriptionGroupConfig>(body)?.group_name, write))
        }
        UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST => {
            let groups = from_slice::<SubscriptionGroupList>(body)?.group_config_list;
            groups.into_iter().map(|group| Need::group(group.group_name, write)).collect()
        }
        DELETE_SUBSCRIPTIONGROUP => named!(DeleteSubscriptionGroup: group(group_name, delete)),
        DELETE_SUBSCRIPTION_GROUP_LIST => {
            let groups = from_slice::<DeletedGroups>(body)?.group_name_list;
            groups.into_iter().map(|group| Need::group(group, delete)).collect()
        }
        FORGET_OFFSETS => named!(ForgetOffsets: group(group, update), topic(topic, read | update)),
        GET_SUBSCRIPTIONGROUP_CONFIG => named!(GetSubscriptionGroupConfig: group(group, read | write)),
        UPDATE_AND_GET_GROUP_FORBIDDEN => {
            let header = header::UpdateAndGetGroupForbidden::decode(ext)?;
            let actions = if header.readable.is_some() { update } else { read };
            Needs::from([Need::group(header.group, actions), Need::topic(header.topic, read | actions)])
        }
        SET_MESSAGE_REQUEST_MODE => {
            let SetMessageRequestModeRequestBody { consumer_group, topic, .. } = from_slice(body)?;
            Needs::from([Need::group(consumer_group, update), Need::topic(topic, read | update)])
        }
        INVOKE_BROKER_TO_RESET_OFFSET => named!(ResetOffset: group(group, update), topic(topic, read | update)),
        END_MISSES => {
            let EndMisses { group, queues } = from_slice(body)?;
            let topics = BTreeSet::from_iter(queues.into_iter().map(|queue| queue.topic));
            let topics = topics.into_iter().map(|topic| Need::topic(topic, read | update));
            [Need::group(group, update)].into_iter().chain(topics).collect()
        }
        // `Sub` is enough, because a consumer can do the same with a send-back and a commit.
        SKIP_MESSAGE => {
            let header::SkipMessage { group, topic, .. } = header::SkipMessage::decode(ext)?;
            let topic = Need::topic(Origin::consumed(&group, &topic).to_owned(), subscribe);
            Needs::from([Need::group(group, subscribe | update), topic])
        }
        CLONE_GROUP_OFFSET => {
            let header::CloneGroupOffset { dest_group, src_group, topic, .. } = header::CloneGroupOffset::decode(ext)?;
            let groups = Needs::from([Need::group(dest_group, update), Need::group(src_group, read)]);
            with_topics(groups, topic.as_deref(), read | update)
        }
        CONSUME_MESSAGE_DIRECTLY => {
            let header = header::ConsumeMessageDirectly::decode(ext)?;
            let message = header.msg_id.map(|id| message(&id, subscribe)).transpose()?;
            [Need::group(header.consumer_group, subscribe)].into_iter().chain(message).collect()
        }
        GET_CONSUMER_CONNECTION_LIST => named!(GetConsumerConnectionList: group(consumer_group, read)),
        GET_CONSUMER_RUNNING_INFO => named!(GetConsumerRunningInfo: group(consumer_group, read)),
        INVOKE_BROKER_TO_GET_CONSUMER_STATUS => named!(GetConsumerStatus: group(group, read), topic(topic, read)),
        GET_CONSUME_STATS => {
            let header::GetConsumeStats { consumer_group, topic, topic_list } = header::GetConsumeStats::decode(ext)?;
            let listed = topic_list.iter().flat_map(|list| list.split(';')).map(str::trim);
            with_topics(one(Need::group(consumer_group, read)), topic.as_deref().into_iter().chain(listed), read)
        }
        QUERY_CONSUME_TIME_SPAN => named!(QueryConsumeTimeSpan: group(group, read), topic(topic, read)),
        QUERY_CORRECTION_OFFSET => named!(QueryCorrectionOffset: group(compare_group, read), topic(topic, read)),
        QUERY_TOPICS_BY_CONSUMER => named!(QueryTopicsByConsumer: group(group, read)),
        QUERY_SUBSCRIPTION_BY_CONSUMER => {
            let header = header::QuerySubscriptionByConsumer::decode(ext)?;
            with_topics(one(Need::group(header.group, read)), header.topic.as_deref(), read)
        }
        GET_ALL_SUBSCRIPTIONGROUP_CONFIG | GET_ALL_MESSAGE_REQUEST_MODE => one(Need::every(Kind::Group, Actions::LIST)),

        GET_GROUP_REPORT => match header::GetGroupReport::decode(ext)? {
            report if report.settings_only == Some(true) => {
                one(Need::group(report.group, Actions::WATCH | write | delete))
            }
            report => one(Need::group(report.group, Actions::WATCH)),
        },
        // The handlers of these requests omit what the caller may not see.
        GET_GROUP_SUMMARIES | GET_CHANGES | GET_USAGE => Needs::new(),
        GET_TOPIC_REPORTS => {
            let topic = header::GetTopicReports::decode(ext)?.topic;
            topic.map(|topic| Need::topic(topic, Actions::WATCH | publish | write)).into_iter().collect()
        }

        // The broker as a whole, and its users.
        GET_BROKER_CONFIG
        | GET_BROKER_RUNTIME_INFO
        | GET_BROKER_HA_STATUS
        | GET_BROKER_EPOCH_CACHE
        | GET_BROKER_CONSUME_STATS
        | VIEW_BROKER_STATS_DATA
        | GET_PRODUCER_CONNECTION_LIST
        | GET_ALL_PRODUCER_INFO
        | GET_ALL_CONSUMER_OFFSET
        | GET_ALL_DELAY_OFFSET
        | GET_TIMER_CHECK_POINT
        | GET_TIMER_METRICS
        | GET_RESUMED_TRANSACTIONS
        | GET_STANDING
        | GET_TIER_STATUS
        | PROBE_PEERS
        | AUTH_GET_USER
        | AUTH_LIST_USER
        | AUTH_GET_ACL
        | AUTH_LIST_ACL => one(Need::cluster(Actions::GET)),
        UPDATE_BROKER_CONFIG
        | REPORT_CHANGE
        | CLEAN_EXPIRED_CONSUMEQUEUE
        | DELETE_EXPIRED_COMMITLOG
        | CLEAN_UNUSED_TOPIC
        | ORDER_TIER
        | PROMOTE_BROKER
        | CHANGE_CONTROLLERS
        | ORDER_GROUP
        | AUTH_CREATE_USER
        | AUTH_UPDATE_USER
        | AUTH_DELETE_USER
        | ROTATE_SECRET
        | AUTH_CREATE_ACL
        | AUTH_UPDATE_ACL
        | AUTH_DELETE_ACL => one(Need::cluster(update)),

        COPY_USERS => one(Need::Super("copy users")),

        // Between servers.
        WAIT_METADATA_CHANGE
        | WAIT_ACCESS_CHANGE
        | REPEAT_ACCESS_CHANGE
        | WAIT_TABLE_CHANGE
        | GET_QUEUE_LOCKS
        | CHECK_MASTER
        | SHARE_RATES
        | GET_KEPT_OFFSETS
        | GET_DELETED_TOPICS
        | GET_EXPIRED_QUEUES
        | LEAVE_MASTER
        | SUPERSEDE
        | EXCHANGE_BROKER_HA_INFO
        | CHECK_ACCESS
        | CONTROLLER_RAFT
        | CONTROLLER_HEARTBEAT
        | STANDBY_HEARTBEAT
        | CHANGE_GROUP
        | RELAY_OPEN
        | REGISTER_BROKER
        | UNREGISTER_BROKER
        | BROKER_HEARTBEAT
        | QUERY_DATA_VERSION
        | REGISTER_TOPIC_IN_NAMESRV
        | REPORT_FENCED => one(Need::Super(AS_SERVER)),

        // NameServers.
        GET_ROUTEINFO_BY_TOPIC
        | GET_BROKER_CLUSTER_INFO
        | GET_BROKER_MEMBER_GROUP
        | GET_UNROUTED_BROKERS
        | GET_CONTROLLERS
        | GET_STANDBY
        | GET_SYSTEM_TOPIC_LIST_FROM_NS
        | GET_KV_CONFIG
        | GET_KVLIST_BY_NAMESPACE
        | GET_NAMESRV_CONFIG => Needs::new(),
        GET_ALL_TOPIC_LIST_FROM_NAMESERVER
        | GET_TOPICS_BY_CLUSTER
        | GET_UNIT_TOPIC_LIST
        | GET_HAS_UNIT_SUB_TOPIC_LIST
        | GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST => one(Need::every(Kind::Topic, Actions::LIST)),
        DELETE_TOPIC_IN_NAMESRV => named!(DeleteTopicInNamesrv: topic(topic, delete)),
        PUT_KV_CONFIG | DELETE_KV_CONFIG => match header::KvKey::of(ext) {
            header::KvKey { namespace: Some(namespace), key: Some(topic) }
                if namespace == system::ORDER_TOPIC_CONFIG =>
            {
                one(Need::topic(topic, if code == PUT_KV_CONFIG { write } else { write | delete }))
            }
            _ => one(Need::cluster(update)),
        },
        // Use the controller's JSON parser, so that both see the same rows.
        MARK_CHANGE => {
            missed_change(serde_json::from_slice(body).map_err(|error| Unfit::Malformed(error.to_string()))?)
        }
        CONTROLLER_GET_METADATA_INFO | CONTROLLER_GET_SYNC_STATE_DATA => Needs::new(),
        CONTROLLER_ELECT_MASTER | CLEAN_BROKER_DATA => one(Need::cluster(update)),
        WIPE_WRITE_PERM_OF_BROKER | ADD_WRITE_PERM_OF_BROKER | UPDATE_NAMESRV_CONFIG => one(Need::cluster(update)),

        CHECK_TRANSACTION_STATE
        | NOTIFY_CONSUMER_IDS_CHANGED
        | RESET_CONSUMER_CLIENT_OFFSET
        | GET_CONSUMER_STATUS_FROM_CLIENT
        | PUSH_REPLY_MESSAGE_TO_CLIENT
        | NOTIFY_MIN_BROKER_ID_CHANGE
        | NOTIFY_UNSUBSCRIBE_LITE
        | RELAY_LEAVE
        | RELAY_RETURN
        | RESET_MASTER_FLUSH_OFFSET
        | UPDATE_AND_CREATE_ACL_CONFIG..=GET_BROKER_CLUSTER_ACL_CONFIG
        | POP_ROLLBACK => return Err(Unfit::NotServed),
        _ => return Err(Unfit::Unlisted),
    })
}

/// Adds a need for each topic in a request's optional fields. Blank names are ignored, as in the handlers.
fn with_topics<'a, 't>(mut needs: Needs<'a>, topics: impl IntoIterator<Item = &'t str>, actions: Actions) -> Needs<'a> {
    let named: BTreeSet<&str> = topics.into_iter().filter(|topic| !topic.trim().is_empty()).collect();
    needs.extend(named.into_iter().map(|topic| Need::topic(topic.to_owned(), actions)));
    needs
}

/// Describes the resources that a request changes, for the audit log. `None` if the request is not an administrative
/// change, or if its handler logs the details.
#[inline]
pub(crate) fn describe_change(code: i32, needs: &[Need<'_>]) -> Option<String> {
    /// The most resources that one description lists.
    const NAMED_MAX: usize = 10;
    if !needs.first()?.is_change() || is_recorded(code) {
        return None;
    }
    let resource = |need: &Need<'_>| match need {
        Need::Right(right) => right.resource(),
        Need::Message { offset, .. } => format!("the message at {offset}"),
        Need::Retries { group, .. } => format!("the retries of {}", super::shown(group)),
        Need::Super(_) => "an internal topic".to_owned(),
    };
    let more = if needs.len() > NAMED_MAX { format!(" and {} more", needs.len() - NAMED_MAX) } else { String::new() };
    Some(needs.iter().take(NAMED_MAX).map(resource).collect::<Vec<_>>().join(", ") + &more)
}

/// Whether only the servers of a cluster send such a request.
pub(crate) fn is_between_servers(head: &Head<'_>) -> bool {
    matches!(needs(head.code, &ExtFields::default(), b"{}").as_deref(), Ok([Need::Super(AS_SERVER)]))
}

/// Whether a broker records the change that this request makes. If so, the code that records the change also writes the
/// audit log's line, with the outcome.
pub(crate) fn is_recorded(code: i32) -> bool {
    changes_users(code)
        || matches!(
            code,
            UPDATE_AND_CREATE_TOPIC
                | UPDATE_AND_CREATE_TOPIC_LIST
                | UPDATE_AND_CREATE_STATIC_TOPIC
                | DELETE_TOPIC_IN_BROKER
                | DELETE_TOPIC_IN_BROKER_LIST
                | DELETE_SUBSCRIPTION_GROUP_LIST
                | FORGET_OFFSETS
                | END_MISSES
                | SKIP_MESSAGE
                | REPORT_CHANGE
                | UPDATE_AND_CREATE_SUBSCRIPTIONGROUP
                | UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST
                | DELETE_SUBSCRIPTIONGROUP
                | UPDATE_AND_GET_GROUP_FORBIDDEN
                | SET_MESSAGE_REQUEST_MODE
                | INVOKE_BROKER_TO_RESET_OFFSET
                | CLONE_GROUP_OFFSET
                | UPDATE_BROKER_CONFIG
                | COPY_USERS
        )
}

/// Whether requests with this code change users or policies.
pub(crate) fn changes_users(code: i32) -> bool {
    matches!(code, AUTH_CREATE_USER..=AUTH_DELETE_USER | AUTH_CREATE_ACL..=AUTH_DELETE_ACL | ROTATE_SECRET)
}

/// The needs of a send: `Pub` on its topic, and on each topic in a property `TIMER_DEL_UNIQKEY=topic+key`. With that
/// property, a timed message can recall a message of any topic.
fn send(header: header::SendHeader<'_>) -> Needs<'_> {
    let mut needs = Needs::from([Need::topic(header.topic, Actions::PUB)]);
    if header.properties.may_contain(properties::TIMER_DEL_UNIQKEY) {
        let text = header.properties.str();
        let recalled = properties::iterate(&text).filter(|(property, _)| *property == properties::TIMER_DEL_UNIQKEY);
        let topics = recalled.filter_map(|(_, value)| value.split_once('+'));
        needs.extend(topics.map(|(topic, _)| Need::topic(topic.to_owned(), Actions::PUB)));
    }
    needs
}

/// The needs of MARK_CHANGE. Storing a pending change requires the same rights as making it.
fn missed_change<'a>(change: MissedChange) -> Needs<'a> {
    let need = |(row, edit): (Row, Edit)| {
        let actions = if edit.deletes() { Actions::DELETE } else { Actions::CREATE | Actions::UPDATE };
        match row {
            Row::Topic(topic) => Need::topic(topic, actions),
            Row::Group(group) => Need::group(group, actions),
            Row::User(_) | Row::AllUsers => Need::cluster(Actions::UPDATE),
        }
    };
    // Never return an empty list: a NameServer also calls this without the body, and would then serve any client.
    if change.edits.is_empty() {
        Needs::from([Need::cluster(Actions::UPDATE)])
    } else {
        change.edits.into_iter().map(need).collect()
    }
}

/// The needs of a heartbeat: `Sub` on each consumer group and subscribed topic. Producer groups are not ACL resources;
/// a back-check requires `Pub` on its message's topic instead.
fn heartbeat<'a>(data: HeartbeatData) -> Needs<'a> {
    let mut needs = Needs::new();
    for consumer in data.consumer_data_set {
        needs.push(Need::group(consumer.group_name, Actions::SUB));
        needs.extend(
            consumer
                .subscription_data_set
                .into_iter()
                .map(|subscription| Need::topic(subscription.topic, Actions::SUB)),
        );
    }
    needs
}

fn message<'a>(id: &str, actions: Actions) -> Result<Need<'a>, Unfit> {
    let (_, position) = ids::parse_offset_message_id(id).map_err(|error| Unfit::Malformed(error.to_string()))?;
    Ok(Need::Message { offset: position.0 as i64, actions })
}

#[cfg(test)]
mod tests {
    use super::{Actions, Need, Unfit, needs};
    use crate::proto::remoting::{Command, ExtFields, own_request, request};

    #[test]
    fn every_request_code_has_a_row() {
        let named = (0..300_000).filter_map(|code| Some((code, request::name(code).or(own_request::name(code))?)));
        let unlisted =
            |(code, _): &(i32, &str)| matches!(needs(*code, &ExtFields::default(), b"{}"), Err(Unfit::Unlisted));
        assert_eq!(named.filter(unlisted).collect::<Vec<_>>(), []);
        assert!(unlisted(&(13, "")));
    }

    #[test]
    fn the_needs_of_a_request_follow_from_what_it_reads_or_changes() {
        let read = Actions::SUB | Actions::GET;
        let update = Actions::UPDATE;
        let forbidden = Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with("group", "g").with("topic", "T");
        let stats = Command::request(request::GET_CONSUME_STATS).with("consumerGroup", "g");
        let mark = |body: &str| Command::request(own_request::MARK_CHANGE).with_body(body);
        let offset = Command::request(request::QUERY_CONSUMER_OFFSET).with("consumerGroup", "g").with("topic", "T");
        let offset = offset.with("queueId", "0");
        let put = |namespace| Command::request(request::PUT_KV_CONFIG).with("namespace", namespace).with("key", "T");
        for (command, expected) in [
            (offset.clone(), vec![Need::topic("T", read), Need::group("g", read)]),
            (offset.with("subscribedAt", "1"), vec![Need::topic("T", Actions::SUB), Need::group("g", Actions::SUB)]),
            (put("ORDER_TOPIC_CONFIG"), vec![Need::topic("T", Actions::CREATE | update)]),
            (put("other"), vec![Need::cluster(update)]),
            (forbidden.clone(), vec![Need::group("g", read), Need::topic("T", read)]),
            (forbidden.with("readable", "true"), vec![Need::group("g", update), Need::topic("T", read | update)]),
            (stats.with("topicList", "T; ;"), vec![Need::group("g", read), Need::topic("T", read)]),
            (mark(r#"{"edits":[[{"topic":"T"},"delete"]]}"#), vec![Need::topic("T", Actions::DELETE)]),
            (mark("{}"), vec![Need::cluster(update)]),
        ] {
            let ext = command.ext_fields().unwrap();
            let found = needs(command.code, &ext, &command.body).unwrap().to_vec();
            assert_eq!(found, expected, "{command:?}");
        }
    }
}
