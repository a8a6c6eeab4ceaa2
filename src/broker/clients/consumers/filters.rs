//! The filters of a group whose members subscribe to one topic differently, as during a rolling deployment.
//!
//! The members share the group's offsets, so a message that one of them skips is consumed for all. A read therefore
//! stops before a message that another member wants.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{ConsumerGroups, Group, Member, SUBSCRIPTIONS_MAX, Subscribed};
use crate::broker::ConnectionId;
use crate::broker::clients::EXPIRY_MS;
use crate::broker::offsets::is_accounted;
use crate::proto::body::ConsumeType;
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::proto::message::names;

/// The distinct filters that a group's members have for one topic. There are at least two.
pub(crate) type GroupFilters = Arc<[Arc<Subscribed>]>;

impl Member {
    /// The filter that the member has last named for a topic, in a heartbeat or in a read.
    fn filter(&self, topic: &str) -> Option<&Arc<Subscribed>> {
        self.read_with.get(topic).or_else(|| self.subscriptions.get(topic))
    }

    /// Whether the member's subscription to a topic may stand for any filter. The pull consumers of Java and C++
    /// subscribe to `*`, and name their tags in each pull.
    fn may_hide_filter(&self, topic: &str) -> bool {
        self.consume_type == ConsumeType::ConsumeActively
            && self.subscriptions.get(topic).is_some_and(|subscribed| subscribed.data.sub_string == "*")
    }

    /// Whether a pull's own filter has to be [noted](ConsumerGroups::note_filter), even if the members agree so far.
    #[inline]
    pub(crate) fn pulls_tell_filter(&self) -> bool {
        self.consume_type == ConsumeType::ConsumeActively || !self.read_with.is_empty()
    }

    /// Forgets the topics that the member has never subscribed to, and no longer reads. Returns whether there was one.
    pub(super) fn forget_left_topics(&mut self) -> bool {
        let left = self.unsubscribed_reads.extract_if(.., |_, read_at| self.last_seen.since(*read_at) > EXPIRY_MS);
        left.map(|(topic, _)| self.read_with.remove(&topic)).count() > 0
    }

    fn has_filters(&self) -> bool {
        !self.signature.is_empty() || !self.read_with.is_empty()
    }
}

impl Subscribed {
    fn has_expression(&self, (kind, expression): &(ExpressionType, &str)) -> bool {
        let is_same_text = self.data.sub_string == *expression || expression.is_empty() && self.data.sub_string == "*";
        is_same_text && self.data.expression_type == *kind
    }

    fn selects_like(&self, other: &Subscribed) -> bool {
        self.filter == other.filter && self.data.tags_set == other.data.tags_set
    }
}

impl Group {
    /// Recomputes `is_uniform` and `differing`.
    pub(super) fn compare_filters(&mut self) {
        let members = self.members.values().filter(|member| member.has_filters());
        let first = members.clone().next().map(|member| &member.signature);
        self.is_uniform = members.clone().all(|it| Some(&it.signature) == first && it.read_with.is_empty());
        self.differing.clear();
        if self.is_uniform {
            return;
        }
        // A client's old connection, or one that a slave relays, may still have its former filters.
        let mut by_client = BTreeMap::<&str, &Member>::new();
        for member in members {
            let known = by_client.entry(&member.client).or_insert(member);
            if known.is_secondary || !member.is_secondary {
                *known = member;
            }
        }
        let sharing = by_client.values().filter(|member| !member.broadcasts);
        // Where one member's `*` has stood for tags, the filter of the others is unknown until they pull.
        let mut hidden = BTreeSet::new();
        for member in sharing.clone() {
            let narrowed = member.read_with.iter().filter(|(_, own)| own.data.sub_string != "*");
            hidden.extend(narrowed.map(|(topic, _)| topic).filter(|topic| member.may_hide_filter(topic)));
        }
        let mut by_topic = BTreeMap::<&str, Vec<Arc<Subscribed>>>::new();
        for member in sharing {
            let is_told = |topic: &&String| !(hidden.contains(topic) && member.may_hide_filter(topic));
            for topic in member.subscriptions.keys().filter(is_told).chain(member.read_with.keys()) {
                let Some(own) = member.filter(topic).filter(|own| own.filter.is_ok()) else { continue };
                let distinct = by_topic.entry(topic).or_default();
                if !distinct.iter().any(|known| known.selects_like(own)) {
                    distinct.push(Arc::clone(own));
                }
            }
        }
        let differing = by_topic.into_iter().filter(|(_, distinct)| distinct.len() > 1);
        self.differing = differing.map(|(topic, distinct)| (topic.to_owned(), distinct.into())).collect();
    }
}

impl ConsumerGroups {
    /// The filters of a group's members for a topic; `None` if they agree. Broadcasting members are left out.
    pub(crate) fn differing_filters(&self, group: &str, topic: &str) -> Option<GroupFilters> {
        let filters = self.groups.get(group)?.differing.get(topic)?;
        is_accounted(group).then(|| Arc::clone(filters))
    }

    /// Whether the filters of a group's members differ for any topic.
    pub(crate) fn has_differing_filters(&self, group: &str) -> bool {
        self.groups.get(group).is_some_and(|it| !it.differing.is_empty())
    }

    /// Records the filter that a member's read carries. A gRPC SDK reports a new filter in its settings only minutes
    /// after it has begun to use it, also for a new topic.
    pub(crate) fn note_filter(
        &mut self,
        group: &str,
        connection: ConnectionId,
        topic: &str,
        expression: &(ExpressionType, &str),
    ) {
        let Some(group) = self.groups.get_mut(group).filter(|_| !names::is_retry_topic(topic)) else { return };
        let Some(member) = group.members.get_mut(&connection).filter(|member| !member.broadcasts) else { return };
        if let Some(read_at) = member.unsubscribed_reads.get_mut(topic) {
            *read_at = member.last_seen;
        } else if !member.subscriptions.contains_key(topic) {
            if member.unsubscribed_reads.len() >= SUBSCRIPTIONS_MAX {
                return;
            }
            member.unsubscribed_reads.insert(topic.to_owned(), member.last_seen);
        }
        let subscribed = member.subscriptions.get(topic).filter(|_| !member.may_hide_filter(topic));
        if member.read_with.get(topic).or(subscribed).is_some_and(|known| known.has_expression(expression)) {
            return;
        }
        if subscribed.is_some_and(|subscribed| subscribed.has_expression(expression)) {
            member.read_with.remove(topic);
        } else if let Ok(data) = SubscriptionData::new(topic, expression.0.clone(), expression.1, 0) {
            member.read_with.insert(topic.to_owned(), Arc::new(Subscribed::new(data)));
        }
        group.compare_filters();
    }

    /// The warning of a master's health about the first group whose members' filters differ.
    pub(crate) fn filters_warning(&self) -> Option<String> {
        let mut groups = self.groups.iter().filter(|(name, _)| is_accounted(name));
        let (group, topic) = groups.find_map(|(name, group)| Some((name, group.differing.keys().next()?)))?;
        Some(format!(
            "the members of group {group} have different filters for {topic}, so its messages can wait; see \
             `metaq group explain {group}`"
        ))
    }
}
