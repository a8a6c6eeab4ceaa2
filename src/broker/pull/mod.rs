//! The rules of pulls: validates a request, and maps the result of a read to a response.

mod chosen;
mod expressions;
mod shared;
mod slave;
#[cfg(test)]
mod tests;
mod verdict;

use std::sync::Arc;

use crate::proto::filter::{ExpressionType, Filter, FilterError};
use crate::proto::message::system::TOOLS_GROUP;

use super::clients::{ConsumerGroups, CopiedSubscription, Subscription};
use super::groups::GroupView;
use super::offsets::{Reader, is_accounted};
use super::role::Role;
use super::topics::TopicView;
use super::{BrokerError, ConnectionId};

pub use chosen::Chosen;
pub(crate) use chosen::ExactTags;
pub use expressions::Expressions;
pub(crate) use shared::SharedFilter;
pub use slave::{hold_ms, verdict_by_role};
pub use verdict::{Answer, Read, ReadStatus, Verdict, report_moved, suggested_broker_id, verdict};

/// The bits of a pull's sysFlag.
pub mod flag {
    /// `commitOffset` is to be committed.
    pub const COMMIT_OFFSET: i32 = 0x1;
    /// The request may wait for messages.
    pub const SUSPEND: i32 = 0x2;
    /// The pull carries its own filter expression in `subscription`.
    pub const SUBSCRIPTION: i32 = 0x4;
    /// From a lite pull consumer.
    pub const LITE_PULL: i32 = 0x10;
    /// metaq's own: a tool may read a queue that the topic has lost.
    pub(crate) const REMOVED_QUEUE: i32 = 0x4000_0000;
}

/// The broker's settings for pulls.
#[derive(Clone, Debug)]
pub struct PullRules {
    /// The broker's address, for the remarks of error responses.
    pub address: String,
    /// Whether the broker as a whole is readable.
    pub readable: bool,
    /// Whether LITE_PULL_MESSAGE is served.
    pub lite_pull: bool,
    /// Whether SQL92 expressions are evaluated.
    pub property_filter: bool,
    /// Whether a slave serves pulls while there is a master; without one it always does.
    pub slave_read: bool,
    /// Whether a slave corrects offsets outside its queue, like a master.
    pub offset_check_in_slave: bool,
    pub role: Role,
}

/// A pull request.
#[derive(Clone, Copy, Debug)]
pub struct PullRequest<'a> {
    /// Whether the request code is LITE_PULL_MESSAGE.
    pub lite: bool,
    pub group: &'a str,
    pub topic: &'a str,
    pub queue_id: i32,
    /// The pull's sysFlag: the bits in [`flag`].
    pub sys_flag: i32,
    /// The filter expression, used only if [`flag::SUBSCRIPTION`] is set.
    pub subscription: Option<&'a str>,
    /// The version of the client's subscription.
    pub sub_version: i64,
    /// `TAG` or `SQL92`; absent or empty is `TAG`.
    pub expression_type: Option<&'a str>,
    pub connection: ConnectionId,
    /// The client's address.
    pub peer: std::net::SocketAddr,
}

impl PullRequest<'_> {
    /// Whether the request allows long polling.
    pub fn may_wait(&self) -> bool {
        self.sys_flag & flag::SUSPEND != 0
    }

    /// The request's own filter expression, with its type and version, if [`flag::SUBSCRIPTION`] is set.
    pub fn own_expression(&self) -> Option<(ExpressionType, &str, i64)> {
        let kind = || ExpressionType::of_name(self.expression_type);
        let is_included = self.sys_flag & flag::SUBSCRIPTION != 0;
        is_included.then(|| (kind(), self.subscription.unwrap_or_default(), self.sub_version))
    }

    /// Whether the request is a tool's read that may name a queue that the topic has lost.
    pub(crate) fn may_read_removed_queue(&self) -> bool {
        self.sys_flag & flag::REMOVED_QUEUE != 0 && self.queue_id >= 0 && !self.commits() && self.group == TOOLS_GROUP
    }

    #[cold]
    pub(crate) fn unknown_queue(&self, topic: &TopicView) -> BrokerError {
        BrokerError::PullQueueId {
            queue_id: self.queue_id,
            topic: self.topic.to_owned(),
            read_queues: topic.read_queues(),
            peer: self.peer.to_string(),
        }
    }

    /// Whether the request's offset is to be committed.
    pub fn commits(&self) -> bool {
        self.sys_flag & flag::COMMIT_OFFSET != 0
    }
}

/// Validates a pull, in RocketMQ's order of checks, and returns the filter to read with. `group` and `topic` are `None`
/// if they do not exist, after any auto-creation of the group.
pub fn check(
    rules: &PullRules,
    request: &PullRequest<'_>,
    group: Option<&GroupView>,
    topic: Option<&TopicView>,
    registered: &ConsumerGroups,
    expressions: &mut Expressions,
) -> Result<Arc<Filter>, BrokerError> {
    if rules.role.is_slave() && !rules.slave_read && rules.role.master_is_registered() {
        return Err(BrokerError::Rejected);
    }
    if !rules.readable {
        return Err(BrokerError::BrokerNotReadable { address: rules.address.clone() });
    }
    if request.lite && !rules.lite_pull {
        return Err(BrokerError::LitePullForbidden { address: rules.address.clone() });
    }
    let group = group.ok_or_else(|| BrokerError::PullGroupNotExist { group: request.group.to_owned() })?;
    if !group.consume_enabled() {
        return Err(BrokerError::GroupDisabled { group: request.group.to_owned() });
    }
    let topic = topic.ok_or_else(|| BrokerError::PullTopicNotExist { topic: request.topic.to_owned() })?;
    if !topic.is_readable() {
        return Err(BrokerError::TopicNotReadable { topic: request.topic.to_owned() });
    }
    if !(0..topic.read_queues()).contains(&request.queue_id) && !request.may_read_removed_queue() {
        return Err(request.unknown_queue(topic));
    }
    if let Some((kind, expression, _)) = request.own_expression() {
        // Apache RocketMQ skips this check of the group's forbidden topics for a pull that carries its own expression,
        // so its clients can keep reading a forbidden topic.
        check_topic_allowed(group, request.topic)?;
        check_language(rules, &kind)?;
        return expressions.filter(kind, expression);
    }
    registered_filter(rules, (group, request.connection), (request.topic, request.sub_version), registered)
}

/// The filter of a pull whose group has sent no heartbeat over its new connections yet. Clients send one every 30 s,
/// and would otherwise stall until then after an election or a restart.
///
/// A client that filters tags itself gets all messages. For the others, `kept` is used: the subscription remembered
/// from earlier connections.
pub(crate) fn filter_before_heartbeat(
    rules: &PullRules,
    (request, compares_tags): (&PullRequest<'_>, bool),
    group: &GroupView,
    kept: Option<&CopiedSubscription>,
    expressions: &mut Expressions,
) -> Result<Arc<Filter>, BrokerError> {
    check_topic_allowed(group, request.topic)?;
    if compares_tags && ExpressionType::of_name(request.expression_type) == ExpressionType::Tag {
        return Ok(Arc::new(Filter::ALL));
    }
    let kept = kept.filter(|kept| request.sub_version <= kept.version).ok_or(BrokerError::GroupNotRegistered)?;
    check_language(rules, &kept.kind)?;
    expressions.filter(kept.kind.clone(), &kept.expression)
}

/// Checks again, after a long poll has waited, that the group may still read the topic.
pub(crate) fn check_again(group: &GroupView, topic: &str) -> Result<(), BrokerError> {
    match group.consume_enabled() {
        true => check_topic_allowed(group, topic),
        false => Err(BrokerError::GroupDisabled { group: group.name().to_string() }),
    }
}

fn check_topic_allowed(group: &GroupView, topic: &str) -> Result<(), BrokerError> {
    match group.is_read_forbidden(topic) {
        true => Err(BrokerError::GroupTopicForbidden { group: group.name().to_string(), topic: topic.to_owned() }),
        false => Ok(()),
    }
}

/// Refuses SQL92 expressions if this broker does not evaluate them.
fn check_language(rules: &PullRules, kind: &ExpressionType) -> Result<(), BrokerError> {
    match kind {
        ExpressionType::Sql92 if !rules.property_filter => Err(BrokerError::Sql92Disabled),
        _ => Ok(()),
    }
}

/// CHECK_CLIENT_CONFIG: the filter of an expression, if a consumer may start with it.
pub fn check_expression(rules: &PullRules, kind: &ExpressionType, expression: &str) -> Result<Filter, BrokerError> {
    check_language(rules, kind)?;
    Filter::compile(kind, expression).map_err(BrokerError::Expression)
}

/// The filter of the subscription that heartbeats have registered for this connection or its group.
pub fn registered_filter(
    rules: &PullRules,
    (group, connection): (&GroupView, ConnectionId),
    (topic, sub_version): (&str, i64),
    registered: &ConsumerGroups,
) -> Result<Arc<Filter>, BrokerError> {
    let found = registered.subscription(group.name(), connection, topic);
    let (broadcasting, filters_differ, subscribed) = match found {
        Subscription::GroupUnknown => return Err(BrokerError::GroupNotRegistered),
        Subscription::TopicUnknown { broadcasting } => (broadcasting, false, None),
        Subscription::Found { broadcasting, filters_differ, subscribed } => {
            (broadcasting, filters_differ, Some(subscribed))
        }
    };
    if broadcasting && !group.broadcast_enabled() {
        crate::sometimes!("a group that may not broadcast was refused");
        return Err(BrokerError::BroadcastForbidden { group: group.name().to_string() });
    }
    check_topic_allowed(group, topic)?;
    let subscribed = subscribed.ok_or(BrokerError::SubscriptionMissing)?;
    check_language(rules, &subscribed.data.expression_type)?;
    // While the members' filters differ, a pull needs its client's current filter. With a wider one, the client would
    // drop what another member wants.
    if filters_differ && is_accounted(group.name()) {
        let member = registered.member_over(group.name(), connection);
        let is_outdated = subscribed.data.sub_version < sub_version;
        if member.is_none_or(|member| is_outdated && member.reader() != Reader::Broadcasting) {
            return Err(BrokerError::SubscriptionNotLatest);
        }
    }
    // The client has changed its subscription, and its heartbeat has not arrived yet: the old filter would skip
    // messages. Clients filter tags themselves, so a tag subscription gets all messages instead of stalling.
    // They do not evaluate other expressions.
    if subscribed.data.sub_version < sub_version {
        crate::sometimes!("a pull came before the heartbeat with its new filter");
        return match subscribed.data.expression_type {
            ExpressionType::Tag => Ok(Arc::new(Filter::ALL)),
            _ => Err(BrokerError::SubscriptionNotLatest),
        };
    }
    match &subscribed.filter {
        Ok(filter) => Ok(Arc::clone(filter)),
        // The tag expression could not be parsed. Deliver everything, since the client filters tags itself.
        Err(FilterError::Tags(_)) => Ok(Arc::new(Filter::ALL)),
        Err(error) => Err(BrokerError::Expression(error.clone())),
    }
}
