//! The rules of lite topics, which are named queues within a *parent* topic: the attributes of parents and consumer
//! groups, and subscriptions.
//!
//! docs/internals/lite.md explains the design.

mod ready;
mod subscribers;
mod subscriptions;
#[cfg(test)]
mod tests;

pub(crate) use subscriptions::{Action, Changed, Contact, Names, Reader, Subscriptions, Terms};

use super::BrokerError;
use crate::proto::body::topic::ATTRIBUTE_MESSAGE_TYPE;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};

/// Of a parent: for how many minutes after its last message a name stays. -1 and 0 are for ever.
pub(crate) const EXPIRATION: &str = "lite.topic.expiration";
pub(crate) const EXPIRATION_MINUTES_MAX: i64 = 43_200;
/// Of a group: the parent whose names it consumes.
pub(crate) const BIND_TOPIC: &str = "lite.bind.topic";
/// Of a group, with any value: it gets all names.
pub(crate) const WILDCARD: &str = "lite.sub.wildcard";
/// Of a group: the names that one client may subscribe to.
pub(crate) const CLIENT_QUOTA: &str = "lite.sub.client.quota";
const DEFAULT_QUOTA: usize = 2_000;
/// Of a group: with [`EXCLUSIVE`], a name's new subscriber displaces the old one.
pub(crate) const MODEL: &str = "lite.sub.model";
pub(crate) const EXCLUSIVE: &str = "Exclusive";
/// Of a group, if `true`: it goes back to a name's first message at a displacement.
pub(crate) const RESET_AT_DISPLACEMENT: &str = "lite.sub.reset.offset.exclusive";
/// The same, when a member removes the name from its set.
pub(crate) const RESET_AT_REMOVAL: &str = "lite.sub.reset.offset.unsubscribe";

pub(crate) fn is_lite_parent(topic: &TopicConfig) -> bool {
    topic.attributes.get(ATTRIBUTE_MESSAGE_TYPE).is_some_and(|kind| kind == "LITE")
}

/// How long a name of this parent stays after its last message, `at_least_ms` or more; `None` for ever.
pub(crate) fn idle_ms_max(parent: &TopicConfig, at_least_ms: u64) -> Option<u64> {
    let minutes: u64 = parent.attributes.get(EXPIRATION)?.parse().ok().filter(|minutes| *minutes > 0)?;
    Some(minutes.saturating_mul(60_000).max(at_least_ms))
}

/// What the attributes of a lite group say.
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
    /// `None` for an ordinary group.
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

    /// For a lite consumer of `topic`.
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

/// For what only an ordinary group can do. `why` goes on "group G …".
#[inline]
pub(crate) fn refuse_lite_group(group: &SubscriptionGroupConfig, why: &'static str) -> Result<(), BrokerError> {
    match LiteGroup::of(group) {
        Some(_) => Err(BrokerError::LiteGroup { group: group.group_name.clone(), why }),
        None => Ok(()),
    }
}

/// Why an ordinary consumer is refused.
pub(crate) const NEEDS_LITE_CONSUMER: &str = "is a lite group, which needs a lite consumer";
