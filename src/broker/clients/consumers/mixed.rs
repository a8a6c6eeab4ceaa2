//! Which members of a group pull, and which receive by POP.
//!
//! Heartbeats are not enough to know: Java's push consumer sends the same heartbeat in either mode, and its mode can
//! change.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{ConsumerGroups, Group, Member};
use crate::broker::{ConnectionId, Effect, Report};
use crate::env::Millis;
use crate::proto::body::ConsumeType;
use crate::proto::message::names;

/// A member that has sent no POP request for this long may have gone back to pulling. A long poll lasts 30 s at most.
const RECEIVING_MS: u64 = 60_000;
/// The number of departed members that a group remembers.
const DEPARTED_MAX: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    Pulls,
    Received { at: Millis },
}

/// The client ids of a group's members that read one topic, split into those that pull and those that use POP.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MixedMembers {
    pub topic: Arc<str>,
    pub pulling: Vec<Arc<str>>,
    pub receiving: Vec<Arc<str>>,
}

impl Member {
    fn can_pull(&self) -> bool {
        !self.is_grpc && self.consume_type != ConsumeType::ConsumePop
    }

    fn receives(&self, topic: &str) -> bool {
        let is_recent = |way: &Way| matches!(*way, Way::Received { at } if self.last_seen.since(at) < RECEIVING_MS);
        !self.can_pull() || self.ways.get(topic).is_some_and(is_recent)
    }

    fn note(&mut self, topic: &str, way: Way) {
        if let Some(known) = self.ways.get_mut(topic) {
            *known = way;
        } else if self.can_pull() && self.subscriptions.contains_key(topic) {
            self.ways.insert(topic.to_owned(), way);
        }
    }
}

impl Group {
    pub(super) fn note_departure(&mut self, member: &Member) {
        if member.can_pull() {
            self.departed.insert(0, member.connection.id);
            self.departed.truncate(DEPARTED_MAX);
        }
    }

    /// Splits a topic's subscribers into pulling and POP members. A member that has not read yet is assumed to pull,
    /// unless another member that could pull is using POP.
    fn readers(&self, topic: &str) -> MixedMembers {
        let subscribed =
            self.members.values().filter(|member| !member.broadcasts && member.subscriptions.contains_key(topic));
        let (receiving, mut pulling): (Vec<&Member>, Vec<_>) = subscribed.partition(|member| member.receives(topic));
        if receiving.iter().any(|member| member.can_pull()) {
            pulling.retain(|member| member.ways.get(topic) == Some(&Way::Pulls));
        }
        let [pulling, receiving] = [pulling, receiving].map(|members| Vec::from_iter(client_ids(members)));
        MixedMembers { topic: topic.into(), pulling, receiving }
    }

    /// The pulling member, if any, because of which POP requests must skip a queue. `owner` is the client that last
    /// pulled the queue.
    fn puller(&self, topic: &str, owner: Option<&Arc<str>>) -> Option<Arc<str>> {
        let own = self.members.values().filter(|member| Some(&member.client) == owner);
        let owner = own.max_by_key(|member| !member.is_secondary);
        if let Some(owner) = owner.filter(|member| !member.broadcasts && !member.receives(topic)) {
            return Some(Arc::clone(&owner.client));
        }
        // No pulling member reads the queue now. One will take it at the next rebalance, so POP requests must skip it,
        // unless a member that uses POP takes part in that rebalance too and may be assigned the queue.
        let is_shared = self.members.values().any(|member| member.can_pull() && member.receives(topic));
        self.readers(topic).pulling.pop().filter(|_| !is_shared)
    }
}

fn client_ids<'a>(members: impl IntoIterator<Item = &'a Member>) -> BTreeSet<Arc<str>> {
    members.into_iter().map(|member| Arc::clone(&member.client)).collect()
}

impl ConsumerGroups {
    pub(crate) fn note_grpc(&mut self, group: &str, connection: ConnectionId) {
        if let Some(member) = self.member_mut(group, connection) {
            member.is_grpc = true;
        }
    }

    pub(crate) fn note_receive(&mut self, group: &str, connection: ConnectionId, topic: &str, now: Millis) {
        if let Some(member) = self.member_mut(group, connection) {
            member.note(topic, Way::Received { at: now });
        }
    }

    /// Records that a member pulls a topic. Returns `false` for a broadcasting member, whose pulls are not the group's
    /// progress.
    pub(crate) fn note_pull(&mut self, group: &str, client: &str, topic: &str) -> bool {
        let members = self.groups.get_mut(group).into_iter().flat_map(|group| group.members.values_mut());
        let own = members.filter(|member| *member.client == *client);
        let Some(member) = own.max_by_key(|member| !member.is_secondary) else { return true };
        member.note(topic, Way::Pulls);
        !member.broadcasts
    }

    /// Whether a POP request must leave a queue to the group's pulling members. Logs a warning the first time in each
    /// group.
    pub(crate) fn is_left_to_pullers(
        &mut self,
        name: &str,
        topic: &Arc<str>,
        owner: Option<&Arc<str>>,
        out: &mut Vec<Effect>,
    ) -> bool {
        let Some(group) = self.groups.get_mut(name) else { return false };
        let Some(puller) = group.puller(topic, owner) else { return false };
        if !std::mem::replace(&mut group.is_mix_reported, true) {
            out.push(Effect::Report(Report::MixedMembers {
                group: name.into(),
                topic: Arc::clone(topic),
                puller: Arc::clone(&puller),
            }));
        }
        if owner == Some(&puller) {
            self.note_pull(name, &puller, topic);
        }
        true
    }

    /// The client ids among which a rebalance divides the queues: those of the non-broadcasting members that are able
    /// to pull, or of all members if there are none.
    pub(crate) fn sharers(&self, group: &str) -> BTreeSet<Arc<str>> {
        let members = self.groups.get(group).into_iter().flat_map(|group| group.members.values());
        Some(client_ids(members.filter(|member| member.can_pull() && !member.broadcasts)))
            .filter(|ids| !ids.is_empty())
            .unwrap_or_else(|| self.client_ids(group))
    }

    pub(crate) fn has_puller(&self, group: &str, topic: &str) -> bool {
        self.groups.get(group).is_some_and(|group| !group.readers(topic).pulling.is_empty())
    }

    pub(crate) fn has_receiver(&self, group: &str, topic: &str) -> bool {
        self.groups.get(group).is_some_and(|group| !group.readers(topic).receiving.is_empty())
    }

    /// Whether this connection's member has recently left the group, and POP members read the topic.
    pub(crate) fn has_left_to_receivers(&self, group: &str, connection: ConnectionId, topic: &str) -> bool {
        self.groups.get(group).is_some_and(|it| it.departed.contains(&connection)) && self.has_receiver(group, topic)
    }

    /// The topics that some members pull and others consume by POP.
    pub(crate) fn mixed_members(&self, group: &str) -> Vec<MixedMembers> {
        let Some(group) = self.groups.get(group) else { return Vec::new() };
        let readers =
            group.union.keys().filter(|topic| !names::is_retry_topic(topic)).map(|topic| group.readers(topic));
        readers.filter(|it| !it.pulling.is_empty() && !it.receiving.is_empty()).collect()
    }

    fn member_mut(&mut self, group: &str, connection: ConnectionId) -> Option<&mut Member> {
        self.groups.get_mut(group)?.members.get_mut(&connection)
    }
}
