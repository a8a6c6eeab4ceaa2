//! The remoting requests of lite topics, as a broker forwards them for a gRPC client.

use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::message::properties::{self, INNER_MULTI_QUEUE_OFFSET};
use metaq::proto::message::{BodyCrc, Parsed, parse};
use metaq::proto::remoting::requests::UpdateAndCreateTopic;
use metaq::proto::remoting::{Command, request};
use serde_json::{Value, json};

use crate::client::requests::{self, Pull, SendMessage};
use crate::payload::{body_of, message_of};

const LITE_TOPIC: &str = "__LITE_TOPIC";

/// A member of a lite group: a consumer group that consumes the lite topics of one parent topic.
#[derive(Clone, Copy)]
pub(crate) struct Member<'a> {
    pub group: &'a str,
    pub parent: &'a str,
    pub id: &'a str,
}

/// A message of a lite topic, from the response to a pull or a receive.
#[derive(Debug)]
pub(crate) struct Delivered {
    pub name: String,
    /// The message's offset within its lite topic.
    pub offset: u64,
    pub message: u64,
    pub attempts: i64,
    pub handle: String,
}

impl Delivered {
    pub(crate) fn ack(&self, group: &str, parent: &str) -> Command {
        requests::ack(group, parent, 0, self.offset, &self.handle).with("liteTopic", &self.name)
    }

    /// A request that hides the message for 1 ms, without counting its delivery as an attempt.
    pub(crate) fn suspend(&self, group: &str, parent: &str) -> Command {
        let change = requests::change_invisible_time(group, parent, 0, self.offset, &self.handle, 1);
        change.with("liteTopic", &self.name).with("suspend", "true")
    }
}

pub(crate) fn make_parent(topic: &str, idle_minutes: i64) -> Command {
    let attributes = Some(format!("+message.type=LITE,+lite.topic.expiration={idle_minutes}").into());
    requests::put_topic(&UpdateAndCreateTopic { attributes, ..requests::topic_header(topic, 2) })
}

pub(crate) fn group(group: &str, parent: &str) -> SubscriptionGroupConfig {
    let attributes = [("+lite.bind.topic".to_owned(), parent.to_owned())].into();
    SubscriptionGroupConfig { group_name: group.to_owned(), attributes, ..Default::default() }
}

pub(crate) fn send(parent: &str, name: &str, message: u64) -> Command {
    let queue = name.bytes().fold(0, |sum, byte| (sum + i32::from(byte)) % 2);
    SendMessage { template: "none", ..SendMessage::new(parent, queue) }
        .with(LITE_TOPIC, name)
        .command(body_of(message, 300))
}

pub(crate) fn pull(group: &str, parent: &str, name: &str, from: u64) -> Command {
    Pull::new(group, parent, 0, from).command().with("liteTopic", name)
}

impl Member<'_> {
    pub(crate) fn subscribe(self, action: &str, names: &[&str], offset_option: Option<Value>) -> Command {
        let change = json!({ "action": action, "clientId": self.id, "group": self.group, "topic": self.parent,
            "liteTopicSet": names, "offsetOption": offset_option });
        Command::request(request::LITE_SUBSCRIPTION_CTL)
            .with_body(json!({ "subscriptionSet": [change] }).to_string().into_bytes())
    }

    pub(crate) fn receive(self, most: u32, invisible_ms: u64, poll_ms: u64) -> Command {
        Command::request(request::POP_LITE_MESSAGE)
            .with("clientId", self.id)
            .with("consumerGroup", self.group)
            .with("topic", self.parent)
            .with("maxMsgNum", &most.to_string())
            .with("invisibleTime", &invisible_ms.to_string())
            .with("pollTime", &poll_ms.to_string())
    }
}

/// The messages of a response, or what is wrong with one of them.
pub(crate) fn delivered(answer: &Command) -> Result<Vec<Delivered>, String> {
    let [pop_time, invisible_ms, revive_queue] =
        ["popTime", "invisibleTime", "reviveQid"].map(|field| answer.ext(field).unwrap_or("0"));
    let mut all = Vec::new();
    let mut rest = &answer.body[..];
    while !rest.is_empty() {
        let Ok(Parsed::Record(record)) = parse(rest, BodyCrc::Verify) else { return Err("no record".to_owned()) };
        let text = record.properties();
        let property = |name| properties::find(&text, name).ok_or_else(|| format!("a record without {name}"));
        let offset = property(INNER_MULTI_QUEUE_OFFSET)?.parse().map_err(|_| "an offset that is no number")?;
        all.push(Delivered {
            name: property(LITE_TOPIC)?.to_owned(),
            offset,
            message: message_of(&record)?,
            attempts: i64::from(record.reconsume_times()) + 1,
            handle: format!("{offset} {pop_time} {invisible_ms} {revive_queue} 0 broker 0 {offset}"),
        });
        rest = &rest[record.total_size() as usize..];
    }
    Ok(all)
}
