//! Reads a message from the JSON that `tail`, `dlq export` and `message show` write.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;

use super::resend::is_broker_property;
use crate::client::Message;
use crate::proto::message::properties;

/// JSON keys that say where and when the original was stored. They are ignored, since a copy gets its own values.
const OF_THE_ORIGINAL: [&str; 15] = [
    "topic", "storedIn", "broker", "queue", "offset", "stored", "id", "offsetId", "born", "producer", "retries",
    "size", "state", "cursor", "due",
];

/// The per-message part of a send. The rest comes from the sender's options.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Content {
    pub body: Vec<u8>,
    pub tag: Option<String>,
    pub keys: Vec<String>,
    pub properties: Vec<(String, String)>,
    pub flag: i32,
    /// Whether the input line specified a delay. The copy is sent without it.
    pub had_delay: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", expecting = "an object with a `body`")]
struct Saved {
    body: SavedBody,
    tag: Option<Value>,
    key: Option<Value>,
    keys: Option<Value>,
    properties: Option<SavedProperties>,
    flag: Option<Value>,
    body_truncated: Option<Value>,
    #[serde(flatten)]
    others: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = r#"`body` is a string, or {"base64": "…"}"#)]
enum SavedBody {
    Text(String),
    Bytes { base64: String },
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "`properties` is an object of strings")]
enum SavedProperties {
    Object(BTreeMap<String, String>),
    List(Vec<Property>),
}

#[derive(Deserialize)]
struct Property {
    name: String,
    value: String,
}

impl SavedProperties {
    fn has_delay(&self) -> bool {
        let is_delay = |name: &str| name == properties::DELAY || name.starts_with("TIMER_DEL");
        match self {
            SavedProperties::Object(all) => all.keys().any(|name| is_delay(name)),
            SavedProperties::List(all) => all.iter().any(|it| is_delay(&it.name)),
        }
    }

    /// The user properties, without those that clients and brokers added to the original.
    fn users(self) -> Vec<(String, String)> {
        let all: Vec<_> = match self {
            SavedProperties::Object(all) => all.into_iter().collect(),
            SavedProperties::List(all) => all.into_iter().map(|it| (it.name, it.value)).collect(),
        };
        all.into_iter().filter(|(name, _)| !is_broker_property(name)).collect()
    }
}

/// Parses user properties from JSON. Here and below, an error is the reason as text.
pub fn properties_of(json: &str) -> Result<Vec<(String, String)>, String> {
    serde_json::from_str(json).map(SavedProperties::users).map_err(|error| error.to_string())
}

/// Deserializes an optional value. `form` is the error message for a value of another type.
fn typed<T: DeserializeOwned>(value: Option<Value>, form: &str) -> Result<Option<T>, String> {
    value.map(|value| serde_json::from_value(value).map_err(|_| form.to_owned())).transpose()
}

pub fn decode_body(base64: &str) -> Result<Vec<u8>, String> {
    BASE64_STANDARD.decode(base64).map_err(|error| format!("the body is not base64: {error}"))
}

impl Content {
    pub fn of_body(body: Vec<u8>) -> Content {
        Content { body, ..Content::default() }
    }

    pub fn parse(json: &[u8]) -> Result<Content, String> {
        // Drop serde's line number: the caller knows the real line of the input.
        let reason = |error: serde_json::Error| {
            if error.is_eof() {
                "it ends inside the object; each object needs one line, as `jq -c` writes it".to_owned()
            } else {
                error.to_string().replace(" at line 1 column ", " at column ")
            }
        };
        let saved: Saved = serde_json::from_slice(json).map_err(reason)?;
        if let Some(key) = saved.others.keys().find(|key| !OF_THE_ORIGINAL.contains(&key.as_str())) {
            return Err(format!("unknown key `{key}`; the keys are body, tag, keys, properties and flag"));
        }
        if typed(saved.body_truncated, "`bodyTruncated` is true or false")? == Some(true) {
            return Err("its body was cut by `--body-max`".to_owned());
        }
        let body = match saved.body {
            SavedBody::Text(text) => text.into_bytes(),
            SavedBody::Bytes { base64 } => decode_body(&base64)?,
        };
        if body.is_empty() {
            return Err("its body is empty".to_owned());
        }
        // A message with an `offset` was read from a topic, so its delay has already passed.
        let had_delay =
            !saved.others.contains_key("offset") && saved.properties.as_ref().is_some_and(SavedProperties::has_delay);
        let mut own = saved.properties.map(SavedProperties::users).unwrap_or_default();
        let mut take =
            |property_name: &str| own.extract_if(.., |(name, _)| name == property_name).last().map(|(_, value)| value);
        let tag = take(properties::TAGS);
        let joined_keys = take(properties::KEYS);
        let split = |joined: String| joined.split(' ').filter(|key| !key.is_empty()).map(str::to_owned).collect();
        let keys = match saved.keys {
            Some(Value::String(key)) => Some(vec![key]),
            keys => typed(keys, "`keys` is a string, or a list of strings")?,
        };
        let key = typed(saved.key, "`key` is a string")?;
        let keys = keys.or(key.map(|key| vec![key])).or(joined_keys.map(split)).unwrap_or_default();
        let tag = typed(saved.tag, "`tag` is a string")?.or(tag);
        let flag = typed(saved.flag, "`flag` is a whole number of 32 bits, without quotes")?.unwrap_or(0);
        Ok(Content { body, tag, keys, properties: own, flag, had_delay })
    }

    pub fn message_group(&self) -> Option<&str> {
        self.property(properties::SHARDING_KEY)
    }

    pub(super) fn property(&self, property_name: &str) -> Option<&str> {
        self.properties.iter().find(|(name, _)| name == property_name).map(|(_, value)| &**value)
    }

    /// `template` with this content added.
    pub(crate) fn fill(self, template: &Message) -> Message {
        let message = template.clone().with_body(self.body).flag(self.flag);
        let message = self.properties.into_iter().fold(message, |message, (name, value)| message.property(name, value));
        self.keys
            .iter()
            .flat_map(|key| key.split(' '))
            .fold(self.tag.into_iter().fold(message, Message::tag), Message::key)
    }
}
