//! Changes to attributes of topics and groups: `+key=value` adds or replaces, `-key` removes.

use super::groups::start::{self, StartPolicy};
use std::collections::BTreeMap;

use super::{lite, throttle};
use crate::access::User;
use crate::maps::CollectMap;
pub(crate) use crate::proto::body::topic::ATTRIBUTE_CREATOR as CREATOR;
use crate::proto::key_pause::{self, Pause};
use crate::proto::key_queues;
use crate::proto::message::names;
use crate::proto::remoting::beginning;
use crate::store::deduplication::WINDOW_MS_MAX;

/// Why a change is refused. The texts are RocketMQ's where it has one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AttributeError {
    /// The key has neither `+` nor `-` before it.
    #[error("add/alter attribute format is wrong: {key}")]
    Format { key: String },
    /// No such attribute.
    #[error("unsupported key: {key}")]
    Unsupported { key: String },
    /// The request has the same key twice.
    #[error("key duplication: {key}")]
    Twice { key: String },
    /// The attribute can only be set when the topic is created.
    #[error("attempt to update an unchangeable attribute. key: {key}")]
    Immutable { key: String },
    /// The value is not valid for the attribute.
    #[error("value is not in set or range. key: {key} value: {value}")]
    Value { key: String, value: String },
    /// A request that creates a topic or group tries to remove an attribute.
    #[error("only add attribute is supported while creating topic. key: {key}")]
    RemoveOnCreate { key: String },
    /// The attribute to remove is not set.
    #[error("attempt to delete a nonexistent key: {key}")]
    Absent { key: String },
    /// The broker would store the value without acting on it.
    #[error("{key}={value} is not supported: {why}")]
    Unserved {
        key: String,
        value: String,
        /// Why the value is unsupported, and what the broker does instead.
        why: &'static str,
    },
}

#[cfg(feature = "operations")]
impl AttributeError {
    /// An error text for a user who has typed the key: what is wrong, and what would be valid.
    pub(crate) fn explained(&self, known: &[Attribute]) -> String {
        match self {
            AttributeError::Unsupported { .. } => {
                let keys: Vec<&str> = known.iter().map(|attribute| attribute.key).collect();
                format!("there is no such attribute; the attributes are {}", keys.join(", "))
            }
            AttributeError::Immutable { .. } => "it cannot be changed once the topic exists".to_owned(),
            AttributeError::Unserved { value, why, .. } => format!("`{value}` is not supported: {why}"),
            AttributeError::Value { key, value } => {
                let expected = match key.as_str() {
                    RESERVE_TIME => "a whole number of hours, or -1 for the default".to_owned(),
                    DEDUPLICATION_WINDOW => "a whole number of milliseconds".to_owned(),
                    PRIORITY_FACTOR => "a percentage from 0 to 100".to_owned(),
                    lite::EXPIRATION => format!("-1, or up to {} minutes", lite::EXPIRATION_MINUTES_MAX),
                    start::ATTRIBUTE => "`begin`, `end`, or a time in milliseconds since 1970".to_owned(),
                    throttle::RATE => format!("a whole number of messages a second, from 1 to {}", throttle::RATE_MAX),
                    lite::BIND_TOPIC => "the name of a topic".to_owned(),
                    lite::CLIENT_QUOTA => "a whole number from 1".to_owned(),
                    "lite.sub.client.max.event.cnt" => "a whole number".to_owned(),
                    _ => {
                        let attribute = known.iter().find(|attribute| attribute.key == key);
                        format!("one of {}", attribute.map_or(&[][..], |attribute| attribute.values).join(", "))
                    }
                };
                format!("`{value}` is not {expected}")
            }
            _ => self.to_string(),
        }
    }
}

/// The definition of a topic or group attribute: its key and its allowed values.
#[derive(Clone, Copy, Debug)]
pub struct Attribute {
    pub key: &'static str,
    /// Whether the attribute may be changed after creation.
    pub changeable: bool,
    /// The allowed values. If empty, the format depends on the key: usually an integer from 0, for `reserve.time` from
    /// -1, for `priority.factor` up to 100.
    pub values: &'static [&'static str],
}

/// The attributes that any topic can have.
pub const TOPIC_ATTRIBUTES: [Attribute; 5] = [
    Attribute { key: "queue.type", changeable: false, values: &["SimpleCQ", "BatchCQ"] },
    Attribute { key: "cleanup.policy", changeable: false, values: &["DELETE", "COMPACTION"] },
    Attribute {
        key: "message.type",
        changeable: true,
        values: &["UNSPECIFIED", "NORMAL", "FIFO", "DELAY", "TRANSACTION", "PRIORITY", "LITE", "MIXED"],
    },
    Attribute { key: RESERVE_TIME, changeable: true, values: &[] },
    Attribute { key: DEDUPLICATION_WINDOW, changeable: true, values: &[] },
];

/// [`TOPIC_ATTRIBUTES`], plus the attribute that sets when a topic's lite topics (the named queues within it) expire.
pub(crate) const SETTABLE_TOPIC_ATTRIBUTES: [Attribute; 6] = {
    let [first, second, third, fourth, fifth] = TOPIC_ATTRIBUTES;
    [first, second, third, fourth, fifth, Attribute { key: lite::EXPIRATION, changeable: true, values: &[] }]
};

/// [`SETTABLE_TOPIC_ATTRIBUTES`], plus the attributes that metaq's commands and brokers maintain: the queues to which
/// ordering keys map, the record of a pause of sends, and the topic's creator.
pub(crate) const STORED_TOPIC_ATTRIBUTES: [Attribute; 9] = {
    let [first, second, third, fourth, fifth, sixth] = SETTABLE_TOPIC_ATTRIBUTES;
    let key_queues = Attribute { key: key_queues::ATTRIBUTE, changeable: true, values: &[] };
    let pause = Attribute { key: key_pause::ATTRIBUTE, changeable: true, values: &[] };
    let creator = Attribute { key: CREATOR, changeable: false, values: &[] };
    [first, second, third, fourth, fifth, sixth, key_queues, pause, creator]
};

/// For how many hours a topic's messages are kept, if that is longer than `fileReservedTime`; -1 is the default.
pub(crate) const RESERVE_TIME: &str = "reserve.time";

/// The topic attribute that sets for how many ms repeated sends with the same UNIQ_KEY are de-duplicated. 0 turns that
/// off, whatever the broker's setting is. RocketMQ's brokers refuse this attribute.
pub const DEDUPLICATION_WINDOW: &str = "deduplication.window";

/// The group attribute that sets the percentage of POP requests that read a PRIORITY topic's queues from the highest
/// priority down.
const PRIORITY_FACTOR: &str = "priority.factor";

/// The attributes that any group can have.
pub const GROUP_ATTRIBUTES: [Attribute; 1] = [Attribute { key: PRIORITY_FACTOR, changeable: true, values: &[] }];

/// [`GROUP_ATTRIBUTES`], plus the group's start position, its rate and the attributes of a lite group.
pub(crate) const SETTABLE_GROUP_ATTRIBUTES: [Attribute; 10] = [
    GROUP_ATTRIBUTES[0],
    Attribute { key: start::ATTRIBUTE, changeable: true, values: &[] },
    Attribute { key: throttle::RATE, changeable: true, values: &[] },
    Attribute { key: lite::BIND_TOPIC, changeable: true, values: &[] },
    Attribute { key: lite::WILDCARD, changeable: true, values: &[] },
    Attribute { key: lite::CLIENT_QUOTA, changeable: true, values: &[] },
    Attribute { key: lite::MODEL, changeable: true, values: &["Shared", lite::EXCLUSIVE] },
    Attribute { key: lite::RESET_AT_DISPLACEMENT, changeable: true, values: &["false", "true"] },
    Attribute { key: lite::RESET_AT_REMOVAL, changeable: true, values: &["false", "true"] },
    // Accepted but unused: this attribute sizes an event queue that metaq does not have.
    Attribute { key: "lite.sub.client.max.event.cnt", changeable: true, values: &[] },
];

/// [`SETTABLE_GROUP_ATTRIBUTES`], plus the attribute that `metaq group pause` sets.
pub(crate) const STORED_GROUP_ATTRIBUTES: [Attribute; SETTABLE_GROUP_ATTRIBUTES.len() + 1] = {
    let mut all = [Attribute { key: throttle::PAUSED, changeable: true, values: &["true"] }; _];
    all.split_at_mut(SETTABLE_GROUP_ATTRIBUTES.len()).0.copy_from_slice(&SETTABLE_GROUP_ATTRIBUTES);
    all
};

/// Why the broker does not support this attribute value; `None` if it does, or if the value is simply invalid.
fn why_unserved(key: &str, value: &str) -> Option<&'static str> {
    match (key, value) {
        ("cleanup.policy", "COMPACTION") => {
            Some("there is no compaction, retention deletes messages by age; reserve.time keeps them longer")
        }
        ("queue.type", "BatchCQ") => Some("every queue is a SimpleCQ, which also takes batches"),
        (DEDUPLICATION_WINDOW, _) if value.parse().is_ok_and(|ms: i64| ms > WINDOW_MS_MAX) => {
            Some("the longest window is 604800000 ms (one week)")
        }
        _ => None,
    }
}

const _: () = assert!(WINDOW_MS_MAX == 604_800_000, "the text above names the limit");

/// The length of the longest `i64` with its sign. Only leading zeros could make one longer.
const NUMBER_BYTES_MAX: usize = 20;

impl Attribute {
    fn check(&self, value: &str) -> Result<(), AttributeError> {
        let (min, max) = match self.key {
            RESERVE_TIME => (-1, i64::MAX),
            PRIORITY_FACTOR => (0, 100),
            lite::EXPIRATION => (-1, lite::EXPIRATION_MINUTES_MAX),
            lite::CLIENT_QUOTA => (1, i32::MAX.into()),
            throttle::RATE => (1, throttle::RATE_MAX.into()),
            _ => (0, i64::MAX),
        };
        let fits = match self.values {
            [] if self.key == CREATOR => User::check_name(value).is_ok(),
            [] if self.key == lite::BIND_TOPIC => names::validate_topic(value).is_ok(),
            [] if self.key == lite::WILDCARD => true,
            [] if self.key == key_queues::ATTRIBUTE => key_queues::is_valid(value),
            [] if self.key == key_pause::ATTRIBUTE => {
                Pause::parse(value).is_some_and(|pause| pause.to_string() == value)
            }
            [] if value.len() > NUMBER_BYTES_MAX => false,
            [] if self.key == start::ATTRIBUTE => value.parse::<StartPolicy>().is_ok(),
            [] => value.parse::<i64>().is_ok_and(|number| (min..=max).contains(&number)),
            values => values.contains(&value),
        };
        match why_unserved(self.key, value) {
            Some(why) => Err(AttributeError::Unserved { key: self.key.to_owned(), value: beginning(value), why }),
            None if fits => Ok(()),
            None => Err(AttributeError::Value { key: self.key.to_owned(), value: beginning(value) }),
        }
    }
}

/// Returns an error for each stored topic attribute that a request could not set. Such attributes were stored by
/// another broker or an older release.
pub(crate) fn unserved(stored: &BTreeMap<String, String>) -> impl Iterator<Item = AttributeError> + use<'_> {
    stored.iter().filter_map(|(key, value)| {
        match STORED_TOPIC_ATTRIBUTES.iter().find(|attribute| attribute.key == key) {
            Some(attribute) => attribute.check(value).err(),
            None => Some(AttributeError::Unsupported { key: key.clone() }),
        }
    })
}

/// Returns the attributes `current` with `changes` applied; `current` is `None` for a new topic or group. A request may
/// repeat a stored value that is unsupported, because tools send all attributes with every update.
pub fn alter(
    known: &[Attribute],
    current: Option<&BTreeMap<String, String>>,
    changes: &BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>, AttributeError> {
    let mut altered = current.cloned().unwrap_or_default();
    let mut seen: Vec<&str> = Vec::new();
    for (signed, value) in changes {
        let (add, name) = match (signed.strip_prefix('+'), signed.strip_prefix('-')) {
            (Some(name), _) => (true, name),
            (_, Some(name)) => (false, name),
            // A tool that has read the attributes sends them back as they are.
            _ if current.and_then(|current| current.get(signed)) == Some(value) => continue,
            _ => return Err(AttributeError::Format { key: beginning(signed) }),
        };
        let key = beginning(name);
        if seen.contains(&name) {
            return Err(AttributeError::Twice { key });
        }
        seen.push(name);
        if add && altered.get(name) == Some(value) {
            continue;
        }
        let Some(attribute) = known.iter().find(|attribute| attribute.key == name) else {
            if !add && altered.remove(name).is_some() {
                continue;
            }
            return Err(AttributeError::Unsupported { key });
        };
        if current.is_some() && !attribute.changeable && altered.get(name) != Some(value) {
            return Err(AttributeError::Immutable { key });
        }
        if add {
            attribute.check(value)?;
            altered.insert(name.to_owned(), value.clone());
        } else if current.is_none() {
            return Err(AttributeError::RemoveOnCreate { key });
        } else if altered.remove(name).is_none() {
            return Err(AttributeError::Absent { key });
        }
    }
    Ok(altered)
}

/// Drops a request for `queue.type=BatchCQ` from `changes`, so that the topic gets a SimpleCQ, which serves the same
/// clients. A topic that is already stored as BatchCQ, as by an Apache broker, keeps that attribute.
pub(crate) fn simplify_queue_type(stored: Option<&BTreeMap<String, String>>, changes: &mut BTreeMap<String, String>) {
    let is_batch = |kind: &String| kind == "BatchCQ";
    if changes.get("+queue.type").is_some_and(is_batch)
        && !stored.and_then(|it| it.get("queue.type")).is_some_and(is_batch)
    {
        changes.remove("+queue.type");
    }
}

/// The changes that turn the attributes `old` into `new`.
pub(crate) fn changes(
    old: Option<&BTreeMap<String, String>>,
    new: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let added = new.iter().filter(|(key, value)| old.and_then(|old| old.get(*key)) != Some(value));
    let added = added.map(|(key, value)| (format!("+{key}"), value.clone()));
    let removed = old.into_iter().flat_map(BTreeMap::keys).filter(|key| !new.contains_key(*key));
    added.chain(removed.map(|key| (format!("-{key}"), String::new()))).collect_map()
}

/// Reads the ext field `attributes`: `+key=value,+key2=value2,-key3`.
pub fn parse(text: &str) -> BTreeMap<String, String> {
    let pair = |part: &str| match part.split_once('=') {
        Some((key, value)) => (key.trim().to_owned(), value.trim().to_owned()),
        None => (part.trim().to_owned(), String::new()),
    };
    text.split(',').filter(|part| !part.trim().is_empty()).map(pair).collect_map()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(current: Option<&str>, changes: &str) -> Result<String, String> {
        let current = current.map(parse);
        alter(&TOPIC_ATTRIBUTES, current.as_ref(), &parse(changes))
            .map(|map| map.into_iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(","))
            .map_err(|error| error.to_string())
    }

    #[test]
    fn attributes_are_added_changed_and_removed() {
        assert_eq!(topic(None, "+message.type=FIFO"), Ok("message.type=FIFO".to_owned()));
        assert_eq!(topic(Some("message.type=FIFO"), "+message.type=NORMAL"), Ok("message.type=NORMAL".to_owned()));
        assert_eq!(topic(Some("message.type=FIFO"), "-message.type"), Ok(String::new()));
        assert_eq!(topic(Some("queue.type=SimpleCQ"), "+queue.type=SimpleCQ"), Ok("queue.type=SimpleCQ".to_owned()));
        assert_eq!(topic(None, ""), Ok(String::new()));
    }

    #[test]
    fn attributes_that_come_back_unchanged_stay() {
        let stored = parse("paused=true,rate=100,start=end");
        assert_eq!(alter(&STORED_GROUP_ATTRIBUTES, Some(&stored), &stored), Ok(stored.clone()));
        let changed = alter(&STORED_GROUP_ATTRIBUTES, Some(&stored), &parse("start=end,rate=100,+rate=5,-paused"));
        assert_eq!(changed, Ok(parse("rate=5,start=end")));
        let unsigned = alter(&STORED_GROUP_ATTRIBUTES, Some(&stored), &parse("start=begin"));
        assert_eq!(unsigned, Err(AttributeError::Format { key: "start".to_owned() }));
    }

    #[test]
    fn a_long_key_or_value_is_refused_in_one_short_line() {
        let zeros = "0".repeat(30_000);
        for change in ["+start=#1", "+rate=#1", "+lite.sub.model=#", "+#=1", "#=1", "-#", "+#=1,-#"] {
            let changes = parse(&change.replace('#', &zeros));
            let error = alter(&STORED_GROUP_ATTRIBUTES, None, &changes).unwrap_err().to_string();
            assert!(error.len() < 200, "{change}: {} bytes", error.len());
        }
    }

    #[test]
    fn wrong_changes_are_refused() {
        for (current, changes, error) in [
            (None, "+foo=1", "unsupported key: foo"),
            (None, "message.type=FIFO", "add/alter attribute format is wrong: message.type"),
            (None, "-message.type", "only add attribute is supported while creating topic. key: message.type"),
            (None, "+message.type=X", "value is not in set or range. key: message.type value: X"),
            (None, "+reserve.time=-2", "value is not in set or range. key: reserve.time value: -2"),
            (Some(""), "-message.type", "attempt to delete a nonexistent key: message.type"),
            (
                Some("queue.type=SimpleCQ"),
                "+queue.type=BatchCQ",
                "attempt to update an unchangeable attribute. key: queue.type",
            ),
            (Some("message.type=FIFO"), "+message.type=FIFO,-message.type", "key duplication: message.type"),
        ] {
            assert_eq!(topic(current, changes), Err(error.to_owned()));
        }
    }
}
