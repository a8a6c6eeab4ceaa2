//! The topic and consumer group entries of a definition file. Their keys follow the flags of `topic create` and
//! `group create`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::checks::{check_attributes, check_range, refusal, stored_value, wrong};
use super::inventory::Group;
use crate::admin::groups::change::{RETRY_QUEUES_MAX, refuse_system_group};
use crate::admin::messages::place::From;
use crate::admin::text::{When, Zone, zoned_text};
use crate::admin::topics::change::Permission;
use crate::admin::topics::message_type;
use crate::broker::attributes::{SETTABLE_GROUP_ATTRIBUTES, SETTABLE_TOPIC_ATTRIBUTES};
use crate::broker::groups::start::{self, StartPolicy};
use crate::broker::throttle::{Limit, PAUSED, RATE, RATE_MAX};
use crate::broker::topics::QUEUES_MAX;
use crate::maps::CollectMap;
use crate::proto::body::group::{
    CustomizedRetryPolicy, ExponentialRetryPolicy, GroupRetryPolicy, GroupRetryPolicyType,
};
use crate::proto::body::topic::ATTRIBUTE_MESSAGE_TYPE;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
use crate::proto::key_queues;
use crate::proto::message::names::{validate_group, validate_topic};

pub type Attributes = BTreeMap<String, String>;

pub trait Entry: Clone + PartialEq + Serialize {
    /// The form in which a broker stores this kind of entry.
    type Stored: Clone;
    const NOUN: &str;

    fn of(name: &str, stored: &Self::Stored) -> Self;

    /// The entry that has each key's default.
    fn defaults() -> Self;

    /// Gives the omitted keys that are safeguards their `present` values.
    fn keep_safeguards(&mut self, present: Self, prunes: bool);

    fn name(&self) -> &str;

    /// The brokers to which the entry applies; empty means all.
    fn brokers(&self) -> &[String];

    /// Whether the entry has a list of rights.
    fn lists_rights(&self) -> bool {
        false
    }

    /// The desired state at a broker that currently has `old`. Attributes and rights that the entry does not name stay,
    /// unless `prunes` is set.
    fn applied_to(&self, old: Option<&Self::Stored>, prunes: bool) -> Result<Self::Stored>;

    /// The keys to write in an export: those whose values are not the defaults.
    fn written(&self) -> Map<String, Value> {
        let Value::Object(mut own) = json!(self) else { unreachable!("it is a struct") };
        let defaults = json!(Self::defaults());
        own.retain(|key, value| *value != defaults[key]);
        own
    }

    /// Each value as a plan shows it.
    fn fields(&self) -> BTreeMap<String, String> {
        flattened(self)
    }
}

pub(super) fn flattened(entry: &impl Serialize) -> BTreeMap<String, String> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let entry = json!(entry);
    let mut fields = BTreeMap::new();
    for (key, value) in
        entry.as_object().into_iter().flatten().filter(|(key, _)| !["name", "brokers"].contains(&key.as_str()))
    {
        match value {
            Value::Object(inner) => {
                fields.extend(inner.iter().map(|(inner, value)| (format!("{key}.{inner}"), text(value))))
            }
            Value::Array(items) if !items.is_empty() => {
                drop(fields.insert(key.clone(), Vec::from_iter(items.iter().map(text)).join(",")))
            }
            Value::Array(_) | Value::Null => {}
            _ => drop(fields.insert(key.clone(), text(value))),
        }
    }
    fields
}

/// Deserializes a name. A null becomes an empty name, which YAML would otherwise read as the text `null`.
pub(super) fn name<'de, D: serde::Deserializer<'de>>(input: D) -> Result<String, D::Error> {
    Option::deserialize(input).map(Option::unwrap_or_default)
}

fn merged(old: Attributes, named: &Attributes, prunes: bool) -> Attributes {
    let mut attributes = if prunes { Attributes::new() } else { old };
    attributes.extend(named.clone());
    attributes
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct TopicEntry {
    #[serde(deserialize_with = "name")]
    name: String,
    queues: Option<i32>,
    read_queues: Option<i32>,
    perm: Option<Permission>,
    ordered: Option<bool>,
    r#type: Option<String>,
    /// The topic's key queues. They are the same at all brokers, so no [`TopicConfig`] of an inventory has them.
    pub key_queues: Option<String>,
    attributes: Attributes,
    brokers: Vec<String>,
}

impl Entry for TopicEntry {
    type Stored = TopicConfig;
    const NOUN: &str = "topic";

    fn of(name: &str, config: &TopicConfig) -> TopicEntry {
        let mut attributes = config.attributes.clone();
        attributes.remove(ATTRIBUTE_MESSAGE_TYPE);
        TopicEntry {
            name: name.to_owned(),
            queues: Some(config.write_queue_nums),
            read_queues: Some(config.read_queue_nums).filter(|read| *read != config.write_queue_nums),
            perm: Some(Permission::of(config.perm)),
            ordered: Some(config.order),
            r#type: message_type(config),
            key_queues: None,
            attributes,
            brokers: Vec::new(),
        }
    }

    fn defaults() -> TopicEntry {
        TopicEntry { perm: Some(Permission::default()), ordered: Some(false), ..TopicEntry::default() }
    }

    fn keep_safeguards(&mut self, present: TopicEntry, prunes: bool) {
        if !prunes {
            self.perm = self.perm.or(present.perm);
            self.ordered = self.ordered.or(present.ordered);
        }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn brokers(&self) -> &[String] {
        &self.brokers
    }

    fn applied_to(&self, old: Option<&TopicConfig>, prunes: bool) -> Result<TopicConfig> {
        let queues = self.queues.context("`queues` is missing")?;
        let read_queue_nums = self.read_queues.unwrap_or(queues);
        check_range("queues", queues, QUEUES_MAX.into())?;
        check_range("readQueues", read_queue_nums, QUEUES_MAX.into())?;
        ensure!(
            self.r#type.is_none() || !self.attributes.contains_key(ATTRIBUTE_MESSAGE_TYPE),
            "`type` is the attribute `message.type`; give one of them"
        );
        if self.key_queues.as_deref().is_some_and(|list| !key_queues::is_valid(list)) {
            return Err(wrong("keyQueues", "it must be a list such as `broker-a:8;broker-b:8`"));
        }
        let old_attributes = old.map(|old| &old.attributes);
        let named: Attributes =
            self.attributes.iter().map(|(key, value)| (key.clone(), stored_value(key, value))).collect_map();
        check_attributes(&SETTABLE_TOPIC_ATTRIBUTES, old_attributes, &named)?;
        if let Some(kind) = &self.r#type
            && let Some(reason) =
                refusal(&SETTABLE_TOPIC_ATTRIBUTES, old_attributes, ATTRIBUTE_MESSAGE_TYPE, &kind.to_uppercase())
        {
            return Err(wrong("type", reason.to_lowercase()));
        }
        let old = match old {
            Some(old) => old.clone(),
            None => validate_topic(&self.name).map(|()| TopicConfig::new(&self.name, queues, 0))?,
        };
        let mut attributes = merged(old.attributes, &named, prunes);
        attributes.extend(self.r#type.iter().map(|kind| (ATTRIBUTE_MESSAGE_TYPE.to_owned(), kind.to_uppercase())));
        Ok(TopicConfig {
            attributes,
            order: self.ordered.unwrap_or(false),
            perm: self.perm.unwrap_or_default().applied_to(old.perm),
            read_queue_nums,
            write_queue_nums: queues,
            ..old
        })
    }

    fn fields(&self) -> BTreeMap<String, String> {
        flattened(&TopicEntry { read_queues: self.read_queues.or(self.queues), ..self.clone() })
    }
}

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct GroupEntry {
    #[serde(deserialize_with = "name")]
    name: String,
    retries: i32,
    retry_queues: i32,
    /// Messages a second; 0 is no limit.
    rate: Option<i64>,
    consume: Option<bool>,
    broadcast: bool,
    from_min: bool,
    start: Option<String>,
    orderly: Option<bool>,
    notify: bool,
    read_from: i64,
    read_slowly_from: i64,
    consume_timeout_minutes: i32,
    retry_waits_ms: Vec<i64>,
    retry_backoff: Option<Backoff>,
    forbidden_topics: Option<BTreeSet<String>>,
    attributes: Attributes,
    brokers: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Backoff {
    initial_ms: i64,
    max_ms: i64,
    multiplier: i64,
}

impl Default for GroupEntry {
    fn default() -> GroupEntry {
        let defaults = GroupEntry::defaults();
        GroupEntry { rate: None, consume: None, forbidden_topics: None, ..defaults }
    }
}

impl Entry for GroupEntry {
    type Stored = Group;
    const NOUN: &str = "group";

    fn of(name: &str, Group { config, forbidden }: &Group) -> GroupEntry {
        let policy = config.group_retry_policy.clone();
        let ExponentialRetryPolicy { initial, max, multiplier } = policy.exponential_retry_policy.unwrap_or_default();
        let (retry_waits_ms, retry_backoff) = match policy.kind {
            GroupRetryPolicyType::Customized => (policy.customized_retry_policy.unwrap_or_default().next, None),
            GroupRetryPolicyType::Exponential => {
                (Vec::new(), Some(Backoff { initial_ms: initial, max_ms: max, multiplier }))
            }
        };
        let mut attributes = config.attributes.clone();
        let start = attributes.remove(start::ATTRIBUTE).map(|stored| match stored.parse() {
            Ok(StartPolicy::Time(time)) => zoned_text(time, Zone::UTC),
            _ => stored,
        });
        attributes.remove(RATE);
        // A pause is temporary operational state, so a definition file neither begins nor ends one.
        attributes.remove(PAUSED);
        GroupEntry {
            name: name.to_owned(),
            start,
            rate: Some(Limit::of(config).rate.map_or(0, i64::from)),
            retries: config.retry_max_times,
            retry_queues: config.retry_queue_nums,
            consume: Some(config.consume_enable),
            broadcast: config.consume_broadcast_enable,
            from_min: config.consume_from_min_enable,
            orderly: config.orderly(),
            notify: config.notify_consumer_ids_changed_enable,
            read_from: config.broker_id,
            read_slowly_from: config.which_broker_when_consume_slowly,
            consume_timeout_minutes: config.consume_timeout_minute,
            retry_waits_ms,
            retry_backoff,
            forbidden_topics: Some(forbidden.clone()),
            attributes,
            brokers: Vec::new(),
        }
    }

    fn defaults() -> GroupEntry {
        GroupEntry::of("", &Group::default())
    }

    fn keep_safeguards(&mut self, present: GroupEntry, prunes: bool) {
        // A broker makes a group orderly only once, and no file knows of that.
        self.orderly = self.orderly.or(present.orderly);
        if !prunes {
            self.rate = self.rate.or(present.rate);
            self.consume = self.consume.or(present.consume);
            self.forbidden_topics = self.forbidden_topics.take().or(present.forbidden_topics);
        }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn brokers(&self) -> &[String] {
        &self.brokers
    }

    fn applied_to(&self, old: Option<&Group>, prunes: bool) -> Result<Group> {
        refuse_system_group(&self.name)?;
        let forbidden = self.forbidden_topics.clone().unwrap_or_default();
        let rate = self.rate.unwrap_or(0);
        for topic in forbidden.iter().filter(|topic| old.is_none_or(|old| !old.forbidden.contains(*topic))) {
            validate_topic(topic).map_err(|error| wrong("forbiddenTopics", error))?;
        }
        check_range("retries", self.retries, i64::MAX)?;
        check_range("retryQueues", self.retry_queues, RETRY_QUEUES_MAX)?;
        check_range("rate", rate, RATE_MAX.into())?;
        check_range("readFrom", self.read_from, i64::MAX)?;
        check_range("readSlowlyFrom", self.read_slowly_from, i64::MAX)?;
        check_range("consumeTimeoutMinutes", self.consume_timeout_minutes, i64::MAX)?;
        check_attributes(&SETTABLE_GROUP_ATTRIBUTES, old.map(|old| &old.config.attributes), &self.attributes)?;
        let mut old = match old {
            Some(old) => old.config.clone(),
            None => validate_group(&self.name).map(|()| SubscriptionGroupConfig::new(&self.name))?,
        };
        old.attributes.remove(start::ATTRIBUTE);
        old.attributes.remove(RATE);
        let pause = old.attributes.remove_entry(PAUSED);
        let mut attributes = merged(old.attributes, &self.attributes, prunes);
        attributes.extend(pause);
        if rate > 0 {
            attributes.insert(RATE.to_owned(), rate.to_string());
        }
        attributes.extend(self.start_policy()?.map(|policy| (start::ATTRIBUTE.to_owned(), policy.to_string())));
        let config = SubscriptionGroupConfig {
            attributes,
            retry_max_times: self.retries,
            retry_queue_nums: self.retry_queues,
            consume_enable: self.consume.unwrap_or(true),
            consume_broadcast_enable: self.broadcast,
            consume_from_min_enable: self.from_min,
            consume_message_orderly: self.orderly == Some(true),
            declines_order: self.orderly == Some(false),
            notify_consumer_ids_changed_enable: self.notify,
            broker_id: self.read_from,
            which_broker_when_consume_slowly: self.read_slowly_from,
            consume_timeout_minute: self.consume_timeout_minutes,
            group_retry_policy: self.retry_policy()?,
            ..old
        };
        Ok(Group { config, forbidden })
    }
}

impl GroupEntry {
    /// Parses `start`. A time must be absolute and have a zone, so that it means the same at every run and on every
    /// machine.
    fn start_policy(&self) -> Result<Option<StartPolicy>> {
        Ok(match self.start.as_deref().map(str::parse) {
            None => None,
            Some(Ok(From::Begin)) => Some(StartPolicy::Begin),
            Some(Ok(From::End)) => Some(StartPolicy::End),
            Some(Ok(From::Time(When::At(time)))) if time.0 > 0 => Some(StartPolicy::Time(time)),
            Some(_) => {
                return Err(wrong(
                    "start",
                    "write `begin`, `end`, or a time with its zone, such as `2026-11-30T12:30:00Z`",
                ));
            }
        })
    }

    fn retry_policy(&self) -> Result<GroupRetryPolicy> {
        if let Some(backoff) = self.retry_backoff {
            check_range("initialMs", backoff.initial_ms, i64::MAX)?;
            check_range("maxMs", backoff.max_ms, i64::MAX)?;
            check_range("multiplier", backoff.multiplier, i64::MAX)?;
        }
        for wait in &self.retry_waits_ms {
            check_range("retryWaitsMs", *wait, i64::MAX)?;
        }
        Ok(match (self.retry_backoff, self.retry_waits_ms.clone()) {
            (None, next) => GroupRetryPolicy {
                customized_retry_policy: (!next.is_empty()).then_some(CustomizedRetryPolicy { next }),
                ..Default::default()
            },
            (Some(Backoff { initial_ms: initial, max_ms: max, multiplier }), next) if next.is_empty() => {
                GroupRetryPolicy {
                    customized_retry_policy: None,
                    exponential_retry_policy: Some(ExponentialRetryPolicy { initial, max, multiplier }),
                    kind: GroupRetryPolicyType::Exponential,
                }
            }
            _ => bail!("give `retryWaitsMs` or `retryBackoff`, not both"),
        })
    }
}
