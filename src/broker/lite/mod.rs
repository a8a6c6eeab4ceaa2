//! The rules of lite topics, which are named queues within a *parent* topic: the attributes of parents and consumer
//! groups, and subscriptions.
//!
//! docs/internals/delivery.md explains the design.

mod ready;
mod subscribers;
mod subscriptions;
#[cfg(test)]
mod tests;

pub(crate) use subscriptions::{Action, Changed, Contact, Names, Reader, Subscriptions, Terms};

use super::BrokerError;
use crate::proto::body::topic::ATTRIBUTE_MESSAGE_TYPE;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
pub(crate) use crate::proto::message::lite::BIND_TOPIC;

/// The parent topic's attribute for how many minutes a lite topic lives after its last message. -1 and 0 mean for ever.
pub(crate) const EXPIRATION: &str = "lite.topic.expiration";
pub(crate) const EXPIRATION_MINUTES_MAX: i64 = 43_200;
/// The group attribute that, with any value, subscribes the group to all lite topics of its parent.
pub(crate) const WILDCARD: &str = "lite.sub.wildcard";
/// The group attribute that limits how many lite topics one client may subscribe to.
pub(crate) const CLIENT_QUOTA: &str = "lite.sub.client.quota";
const DEFAULT_QUOTA: usize = 2_000;
/// The group attribute for the subscription model. With [`EXCLUSIVE`], a lite topic's new subscriber displaces the old
/// one.
pub(crate) const MODEL: &str = "lite.sub.model";
pub(crate) const EXCLUSIVE: &str = "Exclusive";
/// If this group attribute is `true`, the group rewinds to a lite topic's first message when a new subscriber displaces
/// the old one.
pub(crate) const RESET_AT_DISPLACEMENT: &str = "lite.sub.reset.offset.exclusive";
/// If this group attribute is `true`, the group rewinds to a lite topic's first message when a member unsubscribes from
/// it.
pub(crate) const RESET_AT_REMOVAL: &str = "lite.sub.reset.offset.unsubscribe";

pub(crate) fn is_lite_parent(topic: &TopicConfig) -> bool {
    topic.attributes.get(ATTRIBUTE_MESSAGE_TYPE).is_some_and(|kind| kind == "LITE")
}

/// How long a lite topic of this parent lives after its last message, but at least `at_least_ms`; `None` for ever.
pub(crate) fn idle_ms_max(parent: &TopicConfig, at_least_ms: u64) -> Option<u64> {
    let minutes: u64 = parent.attributes.get(EXPIRATION)?.parse().ok().filter(|minutes| *minutes > 0)?;
    Some(minutes.saturating_mul(60_000).max(at_least_ms))
}

/// The parsed attributes of a lite group: a consumer group that consumes the lite topics of one parent topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LiteGroup<'a> {
    pub parent: &'a str,
    pub is_wildcard: bool,
    pub quota: usize,
    pub is_exclusive: bool,
    pub resets_at_displacement: bool,
    pub resets_at_removal: bool,
}

impl<'a> LiteGroup<'a> {
    /// Parses a group's attributes; `None` if it is not a lite group.
    #[inline]
    pub(crate) fn of(group: &'a SubscriptionGroupConfig) -> Option<LiteGroup<'a>> {
        let attributes = &group.attributes;
        let has = |key: &str, value: &str| attributes.get(key).is_some_and(|own| own == value);
        Some(LiteGroup {
            parent: attributes.get(BIND_TOPIC)?,
            is_wildcard: attributes.contains_key(WILDCARD),
            quota: attributes.get(CLIENT_QUOTA).and_then(|quota| quota.parse().ok()).unwrap_or(DEFAULT_QUOTA),
            is_exclusive: has(MODEL, EXCLUSIVE),
            resets_at_displacement: has(RESET_AT_DISPLACEMENT, "true"),
            resets_at_removal: has(RESET_AT_REMOVAL, "true"),
        })
    }

    /// Parses a group's attributes, and fails unless it is a lite group that is bound to the parent `topic`.
    pub(crate) fn bound_to(group: &'a SubscriptionGroupConfig, topic: &str) -> Result<LiteGroup<'a>, BrokerError> {
        let name = &group.group_name;
        let why = "is not a lite group; give it the attribute lite.bind.topic, as `metaq group create --lite TOPIC --replace` does";
        let lite = LiteGroup::of(group).ok_or_else(|| BrokerError::LiteGroup { group: name.clone(), why })?;
        if lite.parent != topic {
            let why = format!("is not the one that group {name} is bound to, which is {}", lite.parent);
            return Err(BrokerError::LiteParent { topic: topic.to_owned(), why });
        }
        Ok(lite)
    }
}

/// Refuses attributes that contradict each other.
pub(crate) fn check_attributes(group: &SubscriptionGroupConfig) -> Result<(), BrokerError> {
    match LiteGroup::of(group).is_some_and(|lite| lite.is_wildcard && lite.is_exclusive) {
        true => Err(BrokerError::GroupConfig {
            what: format!("{WILDCARD} gives each member all names, so {MODEL} cannot be {EXCLUSIVE}"),
        }),
        false => Ok(()),
    }
}

/// Fails for a lite group, in operations that only ordinary groups support. `why` completes the error text "group G …".
#[inline]
pub(crate) fn refuse_lite_group(group: &SubscriptionGroupConfig, why: &'static str) -> Result<(), BrokerError> {
    match LiteGroup::of(group) {
        Some(_) => Err(BrokerError::LiteGroup { group: group.group_name.clone(), why }),
        None => Ok(()),
    }
}

/// The error text for an ordinary consumer that uses a lite group.
pub(crate) const NEEDS_LITE_CONSUMER: &str = "is a lite group, which needs a lite consumer";
