//! One constructor for each remoting request. A request with many options is a struct: set the fields that differ from
//! `new`, and call `command`.

use std::time::Duration;

use metaq::proto::body::{
    ConsumerData, HeartbeatData, LockBatchRequestBody, MessageQueue, ProducerData, SubscriptionGroupConfig, to_vec,
};
use metaq::proto::filter::SubscriptionData;
use metaq::proto::message::properties;
use metaq::proto::remoting::requests::{
    ConsumerSendMsgBack, DeleteSubscriptionGroup, EndTransaction, GetMaxOffset, GetMinOffset, PromoteBroker,
    PullHeader, QueryConsumerOffset, RecallMessage, ResetOffset, SendHeader, SendNames, UnregisterClient,
    UpdateAndCreateTopic, UpdateConsumerOffset,
};
use metaq::proto::remoting::{Command, Text, own_request, request};

const PRODUCER_GROUP: &str = "producers";

/// A send of one message or of a batch.
#[derive(Clone, Debug)]
pub struct SendMessage<'a> {
    /// The producer group.
    pub group: &'a str,
    pub topic: &'a str,
    /// The queue id. A negative number lets the broker choose.
    pub queue: i32,
    /// The template topic (`defaultTopic`) from which the broker creates `topic` if that is missing.
    pub template: &'a str,
    /// The number of queues of a topic that this send creates.
    pub template_queues: i32,
    /// Encoded properties. `TRAN_MSG` among them makes this a half message.
    pub properties: String,
    /// The application's flag.
    pub flag: i32,
    /// The born timestamp, from the producer's wall clock.
    pub born_ms: i64,
    /// The number of earlier deliveries of the message.
    pub reconsume_times: i32,
    /// Whether the body is a batch.
    pub is_batch: bool,
}

impl<'a> SendMessage<'a> {
    /// A plain message, which creates its topic if the broker allows that.
    pub fn new(topic: &'a str, queue: i32) -> Self {
        SendMessage {
            group: PRODUCER_GROUP,
            topic,
            queue,
            template: "TBW102",
            template_queues: 4,
            properties: String::new(),
            flag: 0,
            born_ms: 0,
            reconsume_times: 0,
            is_batch: false,
        }
    }

    /// Adds a property.
    pub fn with(mut self, name: &str, value: &str) -> Self {
        properties::append(&mut self.properties, name, value);
        self
    }

    /// Builds the request with this body.
    pub fn command(&self, body: impl Into<Vec<u8>>) -> Command {
        const PREPARED: i32 = 4;
        let is_half = properties::find(&self.properties, properties::TRANSACTION_PREPARED).is_some();
        let header = SendHeader {
            producer_group: self.group.into(),
            topic: self.topic.into(),
            default_topic: self.template.into(),
            default_topic_queue_nums: self.template_queues,
            queue_id: self.queue,
            sys_flag: if is_half { PREPARED } else { 0 },
            born_timestamp: self.born_ms,
            flag: self.flag,
            properties: Text::plain(&self.properties),
            reconsume_times: self.reconsume_times,
            batch: self.is_batch,
            ..SendHeader::default()
        };
        let code = if self.is_batch { request::SEND_BATCH_MESSAGE } else { request::SEND_MESSAGE_V2 };
        Command::request(code).with_ext(&(SendNames::V2, &header)).with_body(body)
    }
}

/// The parameters of a pull request.
#[derive(Clone, Copy, Debug)]
pub struct Pull<'a> {
    /// The consumer group.
    pub group: &'a str,
    pub topic: &'a str,
    /// The queue's id.
    pub queue: u32,
    /// The first queue offset wanted.
    pub from: u64,
    /// The most messages wanted.
    pub most: u32,
    /// The tag expression. With `None`, the broker uses the subscription from the consumer's heartbeat.
    pub tags: Option<&'a str>,
    /// The filter's expression type. With `None`, the broker filters by tag.
    pub expression_type: Option<&'a str>,
    /// The version of the subscription.
    pub sub_version: i64,
    /// An offset to commit.
    pub commit: Option<u64>,
    /// How long the broker may hold the request for long polling.
    pub hold: Option<Duration>,
}

impl<'a> Pull<'a> {
    /// A pull of up to 32 messages of any tag, without long polling or a commit.
    pub fn new(group: &'a str, topic: &'a str, queue: u32, from: u64) -> Self {
        let tags = Some("*");
        let expression_type = None;
        Pull { group, topic, queue, from, most: 32, tags, expression_type, sub_version: 0, commit: None, hold: None }
    }

    /// Builds the request.
    pub fn command(&self) -> Command {
        let flags = [self.commit.is_some(), self.hold.is_some(), self.tags.is_some()];
        self.command_with_flags(flags.iter().enumerate().map(|(bit, is_set)| i32::from(*is_set) << bit).sum())
    }

    /// Builds the request as the Java client does: every field is filled in, and `sys_flag` says which of them apply.
    pub fn command_with_flags(&self, sys_flag: i32) -> Command {
        Command::request(request::PULL_MESSAGE).with_ext(&PullHeader {
            consumer_group: self.group.into(),
            topic: self.topic.into(),
            queue_id: self.queue as i32,
            queue_offset: self.from as i64,
            max_msg_nums: self.most as i32,
            sys_flag,
            commit_offset: self.commit.unwrap_or(0) as i64,
            suspend_timeout_millis: self.hold.map_or(0, |hold| hold.as_millis() as i64),
            subscription: self.tags.map(Into::into),
            sub_version: self.sub_version,
            expression_type: self.expression_type.map(Into::into),
            max_msg_bytes: None,
            request_source: None,
            proxy_forward_client_id: None,
        })
    }
}

/// The header of [`make_topic`], to be changed and passed to [`put_topic`].
pub fn topic_header(topic: &str, queues: u32) -> UpdateAndCreateTopic<'_> {
    UpdateAndCreateTopic {
        topic: topic.into(),
        default_topic: None,
        read_queue_nums: queues as i32,
        write_queue_nums: queues as i32,
        perm: 6,
        topic_filter_type: None,
        topic_sys_flag: 0,
        order: false,
        attributes: None,
        force: false,
    }
}

/// Creates or changes a topic.
pub fn put_topic(header: &UpdateAndCreateTopic<'_>) -> Command {
    Command::request(request::UPDATE_AND_CREATE_TOPIC).with_ext(header)
}

/// Creates a readable and writable topic, or changes its number of queues.
pub fn make_topic(topic: &str, queues: u32) -> Command {
    put_topic(&topic_header(topic, queues))
}

/// [`make_topic`] with the optional fields that mqadmin fills in.
pub fn make_topic_as_mqadmin(topic: &str, queues: u32) -> Command {
    let default_topic = Some("TBW102".into());
    let topic_filter_type = Some("SINGLE_TAG".into());
    put_topic(&UpdateAndCreateTopic { default_topic, topic_filter_type, ..topic_header(topic, queues) })
}

/// Deletes a topic on a broker.
pub fn delete_topic(topic: &str) -> Command {
    Command::request(request::DELETE_TOPIC_IN_BROKER).with("topic", topic)
}

/// Creates or changes a consumer group.
pub fn put_group(config: &SubscriptionGroupConfig) -> Command {
    Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP).with_body(to_vec(config))
}

/// Creates a consumer group with the default settings.
pub fn make_group(group: &str) -> Command {
    put_group(&SubscriptionGroupConfig::new(group))
}

/// Deletes a consumer group, and with `clean_offset` its offsets.
pub fn delete_group(group: &str, clean_offset: bool) -> Command {
    let header = DeleteSubscriptionGroup { group_name: group.into(), clean_offset };
    Command::request(request::DELETE_SUBSCRIPTIONGROUP).with_ext(&header)
}

/// Commits a group's offset.
pub fn commit(group: &str, topic: &str, queue: u32, offset: u64) -> Command {
    Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&UpdateConsumerOffset {
        consumer_group: group.into(),
        topic: topic.into(),
        queue_id: Some(queue as i32),
        commit_offset: Some(offset as i64),
    })
}

/// Queries a group's committed offset. With `or_zero`, a group without one may get 0 instead of QUERY_NOT_FOUND.
pub fn query_offset(group: &str, topic: &str, queue: u32, or_zero: bool) -> Command {
    Command::request(request::QUERY_CONSUMER_OFFSET).with_ext(&QueryConsumerOffset {
        consumer_group: group.into(),
        topic: topic.into(),
        queue_id: queue as i32,
        set_zero_if_not_found: or_zero,
    })
}

/// Queries a queue's minimum offset.
pub fn min_offset(topic: &str, queue: u32) -> Command {
    Command::request(request::GET_MIN_OFFSET).with_ext(&GetMinOffset { topic: topic.into(), queue_id: queue as i32 })
}

/// Queries a queue's maximum offset, as far as consumers may read.
pub fn max_offset(topic: &str, queue: u32) -> Command {
    let header = GetMaxOffset { topic: topic.into(), queue_id: queue as i32, committed: true };
    Command::request(request::GET_MAX_OFFSET).with_ext(&header)
}

/// Resets a group to `offset`, or else to `timestamp`. Queue -1 means all queues.
pub fn reset(group: &str, topic: &str, queue: i32, offset: Option<u64>, timestamp: i64) -> Command {
    let group = group.into();
    let topic = topic.into();
    let offset = offset.map(|offset| offset as i64);
    let header = ResetOffset { topic, group, timestamp, is_force: true, queue_id: queue, offset };
    Command::request(request::INVOKE_BROKER_TO_RESET_OFFSET).with_ext(&header)
}

/// A queue as [`lock`] and [`unlock`] name it.
pub fn queue(broker: &str, topic: &str, id: u32) -> MessageQueue {
    MessageQueue { broker_name: broker.to_owned(), queue_id: id as i32, topic: topic.to_owned() }
}

/// Takes or renews a client's locks.
pub fn lock(group: &str, client: &str, queues: impl IntoIterator<Item = MessageQueue>) -> Command {
    Command::request(request::LOCK_BATCH_MQ).with_body(to_vec(&LockBatchRequestBody {
        client_id: client.to_owned(),
        consumer_group: group.to_owned(),
        mq_set: queues.into_iter().collect(),
        only_this_broker: false,
    }))
}

/// Releases a client's locks.
pub fn unlock(group: &str, client: &str, queues: impl IntoIterator<Item = MessageQueue>) -> Command {
    Command { code: request::UNLOCK_BATCH_MQ, ..lock(group, client, queues) }
}

/// A heartbeat of `client` for the groups in `data`.
pub fn heartbeat(client: &str, data: HeartbeatData) -> Command {
    Command::request(request::HEART_BEAT).with_body(to_vec(&HeartbeatData { client_id: client.to_owned(), ..data }))
}

/// The heartbeat of a consumer that subscribes to all messages of these topics.
pub fn consumer_heartbeat(group: &str, client: &str, topics: &[&str]) -> Command {
    let subscribe = |topic: &&str| SubscriptionData {
        topic: (*topic).to_owned(),
        sub_string: "*".to_owned(),
        sub_version: 1,
        ..SubscriptionData::default()
    };
    let subscription_data_set = topics.iter().map(subscribe).collect();
    let consumer = ConsumerData { group_name: group.to_owned(), subscription_data_set, ..ConsumerData::default() };
    heartbeat(client, HeartbeatData { consumer_data_set: vec![consumer], ..HeartbeatData::default() })
}

/// The heartbeat of a producer. The broker sends back-checks over its connection.
pub fn producer_heartbeat(group: &str, client: &str) -> Command {
    let producer_data_set = vec![ProducerData { group_name: group.to_owned() }];
    heartbeat(client, HeartbeatData { producer_data_set, ..HeartbeatData::default() })
}

/// Takes a client out of a producer group, a consumer group, or both.
pub fn unregister(client: &str, producer_group: Option<&str>, consumer_group: Option<&str>) -> Command {
    Command::request(request::UNREGISTER_CLIENT).with_ext(&UnregisterClient {
        client_id: client.into(),
        producer_group: producer_group.map(Into::into),
        consumer_group: consumer_group.map(Into::into),
    })
}

/// Queries the client ids of a consumer group.
pub fn members(group: &str) -> Command {
    Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with("consumerGroup", group)
}

/// Sends the message at `position` of the commit log back for a retry. Without `retries_max`, the group's limit
/// applies.
pub fn send_back(group: &str, topic: &str, position: u64, delay_level: i32, retries_max: Option<u32>) -> Command {
    Command::request(request::CONSUMER_SEND_MSG_BACK).with_ext(&ConsumerSendMsgBack {
        offset: position as i64,
        group: group.into(),
        delay_level,
        origin_msg_id: None,
        origin_topic: Some(topic.into()),
        unit_mode: false,
        max_reconsume_times: retries_max.map(|retries| retries as i32),
    })
}

/// Decides the half message with the unique key `id`, which lies at `offset` of its queue and `position` of the log.
/// `decision` is 8 to commit, 12 to roll back and 0 for unknown.
pub fn end_transaction(group: &str, id: &str, offset: i64, position: i64, decision: i32, is_checked: bool) -> Command {
    Command::request(request::END_TRANSACTION).with_ext(&EndTransaction {
        topic: None,
        producer_group: group.into(),
        tran_state_table_offset: offset,
        commit_log_offset: position,
        commit_or_rollback: decision,
        from_transaction_check: is_checked,
        msg_id: None,
        transaction_id: Some(id.into()),
    })
}

/// Recalls a timed message by the handle that its send returned.
pub fn recall(topic: &str, handle: &str) -> Command {
    let header = RecallMessage {
        producer_group: Some(PRODUCER_GROUP.into()),
        topic: topic.into(),
        recall_handle: handle.into(),
    };
    Command::request(request::RECALL_MESSAGE).with_ext(&header)
}

/// A POP request. A new group begins at the oldest message.
#[derive(Clone, Copy, Debug)]
pub struct Pop<'a> {
    /// The consumer group.
    pub group: &'a str,
    pub topic: &'a str,
    /// The queue id; -1 means all queues.
    pub queue: i32,
    /// The most messages wanted.
    pub most: u32,
    /// How long the messages stay invisible.
    pub invisible_ms: u64,
    /// How long the broker may wait for a message.
    pub poll_ms: u64,
    /// The tag expression.
    pub tags: &'a str,
    /// Whether the group consumes in order.
    pub is_ordered: bool,
    /// A repeated request with the same id gets the same messages.
    pub attempt_id: Option<&'a str>,
}

impl<'a> Pop<'a> {
    /// A POP of up to 32 messages of all queues, unordered and without long polling.
    pub fn new(group: &'a str, topic: &'a str, invisible_ms: u64) -> Self {
        Pop {
            group,
            topic,
            queue: -1,
            most: 32,
            invisible_ms,
            poll_ms: 0,
            tags: "*",
            is_ordered: false,
            attempt_id: None,
        }
    }

    /// Builds the request.
    pub fn command(&self) -> Command {
        let command = of_queue(request::POP_MESSAGE, self.group, self.topic, self.queue)
            .with("maxMsgNums", &self.most.to_string())
            .with("invisibleTime", &self.invisible_ms.to_string())
            .with("pollTime", &self.poll_ms.to_string())
            .with("bornTime", "0")
            .with("initMode", "0")
            .with("exp", self.tags)
            .with("order", &self.is_ordered.to_string());
        self.attempt_id.into_iter().fold(command, |command, id| command.with("attemptId", id))
    }
}

/// Acknowledges a popped message. `handle` is its receipt handle, the `extraInfo` of the protocol.
pub fn ack(group: &str, topic: &str, queue: u32, offset: u64, handle: &str) -> Command {
    let command = of_queue(request::ACK_MESSAGE, group, topic, queue as i32);
    command.with("extraInfo", handle).with("offset", &offset.to_string())
}

/// Hides a popped message for `for_ms` from now on.
pub fn change_invisible_time(group: &str, topic: &str, queue: u32, offset: u64, handle: &str, for_ms: u64) -> Command {
    let command = Command { code: request::CHANGE_MESSAGE_INVISIBLETIME, ..ack(group, topic, queue, offset, handle) };
    command.with("invisibleTime", &for_ms.to_string())
}

/// Queries a topic's route at a NameServer.
pub fn route(topic: &str) -> Command {
    Command::request(request::GET_ROUTEINFO_BY_TOPIC).with("topic", topic)
}

/// Changes a broker's settings by lines of `key=value`.
pub fn configure(lines: impl Into<Vec<u8>>) -> Command {
    Command::request(request::UPDATE_BROKER_CONFIG).with_body(lines)
}

/// [`configure`] for a whole replica group with failover, which a slave refuses.
pub fn configure_master(lines: impl Into<Vec<u8>>) -> Command {
    configure(lines).with("masterOnly", "true")
}

/// Makes a slave the master. `despite_master` forces that although the NameServers list a master, and `despite_others`
/// although other slaves are unreachable or have a longer log.
pub fn promote(despite_master: bool, despite_others: bool) -> Command {
    Command::request(own_request::PROMOTE_BROKER).with_ext(&PromoteBroker { despite_master, despite_others })
}

fn of_queue(code: i32, group: &str, topic: &str, queue: i32) -> Command {
    Command::request(code).with("consumerGroup", group).with("topic", topic).with("queueId", &queue.to_string())
}
