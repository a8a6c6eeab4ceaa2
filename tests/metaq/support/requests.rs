//! Requests that many tests send. Those without a topic or a queue id are about queue 0 of `Orders`.

use std::time::Duration;

use metaq::proto::body::{ConsumerData, HeartbeatData, ProducerData, to_vec};
use metaq::proto::filter::SubscriptionData;
use metaq::proto::message::properties;
use metaq::proto::remoting::requests::{
    PullHeader, QueryConsumerOffset, QueryMessage, SendHeader, SendNames, UpdateAndCreateTopic, UpdateConsumerOffset,
};
use metaq::proto::remoting::{Command, Text, request};

/// The heartbeat of a member that subscribes to `tags` of one topic.
pub fn heartbeat(client: &str, group: &str, topic: &str, (tags, sub_version): (&str, i64)) -> Command {
    let subscription =
        SubscriptionData { topic: topic.into(), sub_string: tags.into(), sub_version, ..SubscriptionData::default() };
    let subscription_data_set = vec![subscription];
    heartbeat_of(client, ConsumerData { group_name: group.into(), subscription_data_set, ..ConsumerData::default() })
}

/// The heartbeat of a client that is a member of one group.
pub fn heartbeat_of(client: &str, member: ConsumerData) -> Command {
    let data = HeartbeatData { client_id: client.into(), consumer_data_set: vec![member], ..HeartbeatData::default() };
    Command::request(request::HEART_BEAT).with_body(to_vec(&data))
}

/// A send to queue 0, in the form of current clients.
pub fn send_command(topic: &str, body: &str, pairs: &[(&str, &str)]) -> Command {
    let mut text = String::new();
    pairs.iter().for_each(|(name, value)| properties::append(&mut text, name, value));
    let header = SendHeader {
        producer_group: "pg".into(),
        topic: topic.into(),
        default_topic: "TBW102".into(),
        default_topic_queue_nums: 1,
        born_timestamp: 1,
        properties: Text::plain(&text),
        ..SendHeader::default()
    };
    let code = request::SEND_MESSAGE_V2;
    Command::request(code).with_ext(&(SendNames::of(code), &header)).with_body(body)
}

/// A pull of queue 0 from `offset` on that waits for messages up to `hold`.
pub fn pull_command(group: &str, topic: &str, offset: i64, hold: Duration) -> Command {
    let header = PullHeader {
        consumer_group: group.into(),
        topic: topic.into(),
        queue_id: 0,
        queue_offset: offset,
        max_msg_nums: 32,
        sys_flag: 2 + 4,
        commit_offset: 0,
        suspend_timeout_millis: hold.as_millis() as i64,
        subscription: Some("*".into()),
        sub_version: 0,
        expression_type: None,
        max_msg_bytes: None,
        request_source: None,
        proxy_forward_client_id: None,
    };
    Command::request(request::PULL_MESSAGE).with_ext(&header)
}

pub fn producer_heartbeat(client: &str, group: &str) -> Command {
    let producer_data_set = vec![ProducerData { group_name: group.into() }];
    let data = HeartbeatData { client_id: client.into(), producer_data_set, ..HeartbeatData::default() };
    Command::request(request::HEART_BEAT).with_body(to_vec(&data))
}

pub fn commit_offset(group: &str, offset: i64) -> Command {
    Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&UpdateConsumerOffset {
        consumer_group: group.into(),
        topic: "Orders".into(),
        queue_id: Some(0),
        commit_offset: Some(offset),
    })
}

pub fn query_offset(group: &str, set_zero_if_not_found: bool) -> Command {
    Command::request(request::QUERY_CONSUMER_OFFSET).with_ext(&QueryConsumerOffset {
        consumer_group: group.into(),
        topic: "Orders".into(),
        queue_id: 0,
        set_zero_if_not_found,
    })
}

/// Asks for up to ten messages of any time.
pub fn query_by_key(topic: &str, key: &str, unique_key_query: bool) -> Command {
    Command::request(request::QUERY_MESSAGE).with_ext(&QueryMessage {
        topic: topic.into(),
        key: key.into(),
        max_num: 10,
        begin_timestamp: 0,
        end_timestamp: i64::MAX,
        unique_key_query,
    })
}

/// Creates or updates a readable and writable topic. `attributes` are changes such as `+message.type=FIFO`.
pub fn create_topic(topic: &str, queues: i32, attributes: &str) -> Command {
    Command::request(request::UPDATE_AND_CREATE_TOPIC).with_ext(&UpdateAndCreateTopic {
        topic: topic.into(),
        default_topic: None,
        read_queue_nums: queues,
        write_queue_nums: queues,
        perm: 6,
        topic_filter_type: Some("SINGLE_TAG".into()),
        topic_sys_flag: 0,
        order: false,
        attributes: Some(attributes.into()),
        force: false,
    })
}

pub fn delete_topic(topic: &str) -> Command {
    Command::request(request::DELETE_TOPIC_IN_BROKER).with("topic", topic)
}

/// Creates or updates a consumer group; `config` is JSON.
pub fn create_group(config: impl Into<Vec<u8>>) -> Command {
    Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP).with_body(config)
}

/// Changes a broker's settings, `key=value` a line.
pub fn update_settings(lines: &str) -> Command {
    Command::request(request::UPDATE_BROKER_CONFIG).with_body(lines)
}

/// For a NameServer.
pub fn query_route(topic: &str) -> Command {
    Command::request(request::GET_ROUTEINFO_BY_TOPIC).with("topic", topic)
}
