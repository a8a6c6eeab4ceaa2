//! A message or batch, encoded for sending. It is encoded once, and reused by retries.

use std::collections::BTreeSet;
use std::sync::Arc;

use smallvec::SmallVec;

use super::Message;
use super::options::Settings;
use crate::client::compression::pack;
use crate::client::error::Error;
use crate::client::instance::Shared;
use crate::env::Millis;
use crate::proto::message::{batch, names, properties};

/// The body and header fields of one send request.
#[derive(Clone)]
pub(super) struct Packet {
    pub topic: String,
    /// The encoded body, which all attempts share.
    pub body: Arc<Vec<u8>>,
    pub properties: String,
    pub sys_flag: i32,
    pub flag: i32,
    pub born_at: Millis,
    /// The id (`UNIQ_KEY`) of each message in the packet.
    pub ids: SmallVec<String, 1>,
    /// Whether the application has chosen the first id, so that other sends may have it too.
    pub has_chosen_id: bool,
    pub is_batch: bool,
    /// Whether this is the reply of a request-reply call, which the broker pushes to the requesting client.
    pub is_reply: bool,
}

/// Whether a message may be batched. RocketMQ supports neither delays nor retry topics for batches.
pub(super) fn fits_a_batch(message: &Message) -> bool {
    !message.properties.contains_key(properties::DELAY) && !is_timed(message) && !names::is_retry_topic(&message.topic)
}

fn is_timed(message: &Message) -> bool {
    message.properties.keys().any(|name| name.starts_with("TIMER_") || name == "__STARTDELIVERTIME")
}

impl Packet {
    pub fn of_message(message: Message, client: &Shared, settings: &Settings) -> Packet {
        let born_at = client.env.clock.now();
        let id = message.id.as_deref().map_or_else(|| client.keys.next(born_at), str::to_owned);
        let has_chosen_id = message.id.is_some();
        let mut properties = String::with_capacity(64);
        message.encode_properties(&id, &mut properties);
        if has_chosen_id && is_timed(&message) {
            properties::append(&mut properties, properties::CHOSEN_ID, "true");
        }
        let compresses = settings.compress_above.is_some_and(|above| message.body.len() >= above);
        let packed = if compresses { pack(settings.compress_with, &message.body) } else { None };
        crate::sometimes!(packed.is_some(), "a producer compressed a body");
        let (body, sys_flag) = packed.unwrap_or_else(|| (message.body.into(), 0));
        let is_reply =
            message.properties.get(properties::MESSAGE_TYPE).is_some_and(|kind| kind == super::request::REPLY);
        let Message { topic, flag, .. } = message;
        let body = Arc::new(body);
        Packet {
            topic,
            body,
            properties,
            sys_flag,
            flag,
            born_at,
            ids: SmallVec::from([id]),
            has_chosen_id,
            is_batch: false,
            is_reply,
        }
    }

    pub fn of_batch(messages: &[Message], client: &Shared, settings: &Settings) -> Result<Packet, Error> {
        let invalid = |what: &str| Err(Error::Invalid(what.to_owned()));
        let Some(first) = messages.first() else { return invalid("the batch is empty") };
        let wait = first.properties.get(properties::WAIT);
        let born_at = client.env.clock.now();
        let mut ids = SmallVec::with_capacity(messages.len());
        let mut chosen_ids = BTreeSet::new();
        let mut body = Vec::new();
        let mut item_properties = String::new();
        for message in messages {
            message.check(settings.body_max)?;
            if message.topic != first.topic {
                return invalid("the messages of a batch have different topics");
            }
            if message.properties.get(properties::WAIT) != wait {
                return invalid("the messages of a batch have different `wait_stored` settings");
            }
            if !fits_a_batch(message) {
                return invalid("a batch cannot hold delayed messages or messages for a retry topic");
            }
            if message.id.as_deref().is_some_and(|id| !chosen_ids.insert(id)) {
                return invalid("two messages of a batch have the same id");
            }
            let id = message.id.as_deref().map_or_else(|| client.keys.next(born_at), str::to_owned);
            item_properties.clear();
            message.encode_properties(&id, &mut item_properties);
            let item = batch::Item { flag: message.flag, body: &message.body, properties: &item_properties };
            batch::push_item(&mut body, &item).map_err(|error| Error::Invalid(error.to_string()))?;
            ids.push(id);
        }
        if body.len() > settings.body_max {
            return Err(Error::Invalid(format!("the batch has {} bytes, more than {}", body.len(), settings.body_max)));
        }
        let mut properties = String::new();
        if let Some(wait) = wait {
            properties::append(&mut properties, properties::WAIT, wait);
        }
        let topic = first.topic.clone();
        let body = Arc::new(body);
        Ok(Packet {
            topic,
            body,
            properties,
            sys_flag: 0,
            flag: 0,
            born_at,
            ids,
            has_chosen_id: first.id.is_some(),
            is_batch: true,
            is_reply: false,
        })
    }
}
