//! The result types in which admin operations return messages.

use anyhow::Result;

use super::bodies::{Excerpt, unpacked, warn_if_packed};
use crate::admin::record::{Body, Pairs};
use crate::admin::{Cluster, record};
use crate::client::Received;
use crate::env::Millis;
use crate::proto::message::properties;
use crate::proto::message::system::is_internal_topic;

record! {
    /// A stored message.
    Message, "";
    topic: String, "";
    broker: String, "BROKER";
    queue: i32, "QUEUE";
    offset: i64, "OFFSET";
    stored: Millis, "STORED";
    /// The unique id (msgId).
    id: String, "ID";
    tag: Option<String>, "TAG";
    /// The message's first key.
    key: Option<String>, "KEY";
    keys: Vec<String>, "";
    body: Body, "BODY";
    born: Millis, "";
    /// The address of its producer.
    producer: String, "";
    offset_id: String, "";
    retries: i32, "";
    /// The size of the stored record, in bytes.
    size: i64, "";
    flag: i32, "";
    properties: Pairs, "";
    /// Whether the body was cut. Present only with `bodyMax`.
    #[serde(skip_serializing_if = "Option::is_none")]
    body_truncated: Option<bool>, "";
    /// For a dead letter: `open`, `redriven` or `discarded`. For a message that is not in its topic yet: `waiting`,
    /// `due` or `openTransaction`; its queue and offset are then those in a system topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<&'static str>, "";
    /// Only in a list of dead letters: the value of `after` for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    cursor: Option<String>, "";
    /// The delivery time. Present only for a waiting message.
    #[serde(skip_serializing_if = "Option::is_none")]
    due: Option<Millis>, "DUE";
}

impl Message {
    pub fn of(Excerpt { mut message, is_truncated }: Excerpt) -> Message {
        let body = Body(std::mem::take(&mut message.body).into());
        Message {
            topic: message.topic.to_string(),
            broker: message.queue.broker_name.clone(),
            queue: message.queue.queue_id,
            offset: message.offset,
            stored: message.stored_at.into(),
            id: message.message_id(),
            tag: message.tag().map(str::to_owned),
            key: message.keys().next().map(str::to_owned),
            keys: message.keys().map(str::to_owned).collect(),
            body,
            born: message.born_at.into(),
            producer: message.born_host.to_string(),
            offset_id: message.offset_message_id(),
            retries: message.reconsume_times,
            size: message.size as i64,
            flag: message.flag,
            properties: Pairs(
                message.all_properties().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            ),
            body_truncated: is_truncated,
            state: None,
            cursor: None,
            due: None,
        }
    }
}

record! {
    /// One message with all its fields.
    MessageDetails, "";
    topic: String, "topic";
    /// The topic whose queue holds it, such as a retry topic.
    stored_in: String, "stored in";
    /// The queue, as `BROKER/NUMBER`.
    queue: String, "queue";
    offset: i64, "offset";
    id: String, "id";
    offset_id: String, "offset id";
    tag: Option<String>, "tag";
    keys: Vec<String>, "keys";
    born: Millis, "born";
    stored: Millis, "stored";
    producer: String, "producer";
    retries: i32, "retries";
    size: i64, "bytes";
    properties: Vec<Property>, "properties";
    body: Body, "body";
}

record! {
    Property, "none";
    name: String, "NAME";
    value: String, "VALUE";
}

impl MessageDetails {
    pub fn of(cluster: &Cluster, message: Received) -> Result<MessageDetails> {
        let stored_in = message.queue.topic.clone();
        let real_topic = if is_internal_topic(&stored_in) {
            message.property(properties::REAL_TOPIC).map(str::to_owned)
        } else {
            None
        };
        let message = unpacked(cluster, message)?;
        warn_if_packed(cluster, &message);
        let it = Message::of(Excerpt { message, is_truncated: None });
        Ok(MessageDetails {
            topic: real_topic.unwrap_or(it.topic),
            stored_in,
            queue: format!("{}/{}", it.broker, it.queue),
            offset: it.offset,
            id: it.id,
            offset_id: it.offset_id,
            tag: it.tag,
            keys: it.keys,
            born: it.born,
            stored: it.stored,
            producer: it.producer,
            retries: it.retries,
            size: it.size,
            properties: it.properties.0.into_iter().map(|(name, value)| Property { name, value }).collect(),
            body: it.body,
        })
    }
}
