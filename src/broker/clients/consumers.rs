//! Consumer groups: their members, and what each subscribed to.
//!
//! RocketMQ keeps one subscription table per group, which every heartbeat overwrites. Members with different
//! subscriptions make it flap, with a rebalance each time. Here each member keeps its own, which filters its pulls. The
//! group's table is their union, with the newest version for each topic.

mod filters;
mod kept;
mod mixed;
mod retry_limits;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::broker::groups::start::{RequestedStart, Wish};
use crate::broker::offsets::Reader;
use crate::broker::{ConnectionId, Effect, Report};
use crate::env::Millis;
use crate::proto::body::{ConsumeFromWhere, ConsumeType, ConsumerData, MessageModel};
use crate::proto::filter::{ExpressionType, Filter, FilterError, SubscriptionData};
use crate::proto::message::names;

pub(crate) use self::filters::GroupFilters;
pub(crate) use self::kept::CopiedSubscription;
use self::kept::KeptSubscriptions;
use self::mixed::Way;
pub(crate) use self::retry_limits::RetryLimit;
use self::retry_limits::RetryLimits;
use super::conflict::{self, Conflict};
use super::{Connection, EXPIRY_MS, Expired};

/// The most subscriptions of one member that are kept.
pub const SUBSCRIPTIONS_MAX: usize = 4096;

/// A subscription with its compiled filter.
#[derive(Debug)]
pub struct Subscribed {
    /// The subscription from the client's heartbeat.
    pub data: SubscriptionData,
    /// The filter, compiled once when the subscription arrived.
    pub filter: Result<Arc<Filter>, FilterError>,
}

impl Subscribed {
    fn new(mut data: SubscriptionData) -> Subscribed {
        // An expression that consists only of separators is left as it is; no client sends one.
        let filter = match data.normalize() {
            Ok(()) => Filter::of(&data).map(Arc::new),
            Err(error) => Err(error.into()),
        };
        Subscribed { data, filter }
    }

    /// Whether a heartbeat repeats this subscription.
    fn is_same_as(&self, sent: &SubscriptionData) -> bool {
        let own = &self.data;
        if own.sub_version != sent.sub_version || own.expression_type != sent.expression_type {
            return false;
        }
        if !sent.sub_string.is_empty() {
            return own.sub_string == sent.sub_string;
        }
        // Some clients send the tags without an expression.
        let mut sent = sent.clone();
        let _ = sent.normalize();
        own.sub_string == sent.sub_string
    }
}

/// One member of a consumer group.
#[derive(Clone, Debug)]
pub struct Member {
    /// The client id.
    pub client: Arc<str>,
    pub connection: Connection,
    /// The time of the member's last heartbeat.
    pub last_seen: Millis,
    /// The time of the member's first heartbeat.
    pub(crate) joined: Millis,
    /// Whether the member is a gRPC client, connected here or to a broker that forwards its calls.
    pub(crate) is_grpc: bool,
    /// Whether this connection is one that a slave forwards to the master for a client. The client also has a direct
    /// connection, so this is not an additional consumer. See [`ConsumerGroups::note_secondary`].
    pub(crate) is_secondary: bool,
    consume_type: ConsumeType,
    broadcasts: bool,
    pub(crate) is_of_library: bool,
    /// For each topic, whether the member was last seen to pull or to use POP.
    ways: BTreeMap<String, Way>,
    subscriptions: BTreeMap<String, Arc<Subscribed>>,
    /// The filters of the member's latest reads, for the topics in which `subscriptions` does not tell them.
    read_with: BTreeMap<String, Arc<Subscribed>>,
    /// When the member last read each topic of `read_with` to which it has no subscription.
    unsubscribed_reads: BTreeMap<String, Millis>,
    fingerprint: i32,
    /// The member's subscriptions as canonical text, for comparing members.
    pub(super) signature: Arc<str>,
}

/// One consumer group's part of a heartbeat.
#[derive(Clone, Copy, Debug)]
pub struct Registration<'a> {
    pub connection: Connection,
    pub client: &'a str,
    /// The heartbeat's data for this group.
    pub data: &'a ConsumerData,
    /// Heartbeat v2: a hash of all the client's subscriptions. 0 means heartbeat v1.
    pub fingerprint: i32,
    /// Heartbeat v2: the subscriptions are left out because they did not change.
    pub without_subscriptions: bool,
    /// Whether the members get NOTIFY_CONSUMER_IDS_CHANGED when the group changes.
    pub notify: bool,
}

/// A consumer group's members and settings, for GET_CONSUMER_CONNECTION_LIST.
#[derive(Debug)]
pub struct GroupInfo<'a> {
    /// Whether the group uses push, pull or POP consumers.
    pub consume_type: ConsumeType,
    pub message_model: MessageModel,
    /// Where the group starts in a queue without a committed offset.
    pub consume_from_where: ConsumeFromWhere,
    pub members: Vec<&'a Member>,
    /// The union of the members' subscriptions, one per topic.
    pub subscriptions: Vec<&'a SubscriptionData>,
    /// Members that subscribe to different things.
    pub conflicts: &'a [Conflict],
}

/// The result of looking up the subscription for a pull that carries none.
#[derive(Debug)]
pub enum Subscription<'a> {
    /// The group has no members.
    GroupUnknown,
    /// Nobody in the group subscribed to the topic.
    TopicUnknown { broadcasting: bool },
    /// The puller's own subscription; the group's newest if the puller is no member. `filters_differ` if the
    /// members have different filters for the topic.
    Found { broadcasting: bool, filters_differ: bool, subscribed: &'a Subscribed },
}

/// The consumers by group. A group without members does not exist.
#[derive(Debug)]
pub struct ConsumerGroups {
    groups: BTreeMap<Arc<str>, Group>,
    connections: BTreeMap<ConnectionId, BTreeSet<Arc<str>>>,
    /// The connections that slaves relay. See [`ConsumerGroups::note_secondary`].
    secondary: BTreeSet<ConnectionId>,
    count: usize,
    limit: usize,
    pub(crate) kept: KeptSubscriptions,
    pub(crate) retry_limits: RetryLimits,
}

#[derive(Debug)]
struct Group {
    members: BTreeMap<ConnectionId, Member>,
    consume_type: ConsumeType,
    message_model: MessageModel,
    consume_from_where: ConsumeFromWhere,
    notify: bool,
    union: BTreeMap<String, Arc<Subscribed>>,
    conflicts: Vec<Conflict>,
    /// Whether all connections with subscriptions have the same ones, and read by those.
    is_uniform: bool,
    /// The topics for which the members have different filters.
    differing: BTreeMap<String, GroupFilters>,
    /// Whether a warning was logged that some members pull while others use POP.
    is_mix_reported: bool,
    /// The connections of the last few members that have left, the newest first.
    departed: Vec<ConnectionId>,
}

impl ConsumerGroups {
    pub(super) fn new(limit: usize) -> ConsumerGroups {
        ConsumerGroups {
            groups: BTreeMap::new(),
            connections: BTreeMap::new(),
            secondary: BTreeSet::new(),
            count: 0,
            limit,
            kept: KeptSubscriptions::default(),
            retry_limits: RetryLimits::default(),
        }
    }

    /// Marks a connection as relayed by a slave. Call it before the connection's heartbeat. Clients send heartbeats to
    /// every address of a route, so such a connection is not an additional consumer process.
    pub(crate) fn note_secondary(&mut self, connection: ConnectionId) {
        self.secondary.insert(connection);
    }

    /// Applies a member's heartbeat, and notifies the group if the member is new or the set of topics changed. Returns
    /// true if the next heartbeat v2 must be a full one, because this one left out subscriptions that are unknown here.
    pub fn register(&mut self, registration: &Registration<'_>, now: Millis, out: &mut Vec<Effect>) -> bool {
        let Registration { connection, client, data, fingerprint, notify, .. } = *registration;
        let name = match self.groups.get_key_value(data.group_name.as_str()) {
            Some((name, _)) => name.clone(),
            None => data.group_name.as_str().into(),
        };
        let known = self.groups.get(&name).and_then(|group| group.members.get(&connection.id));
        let is_new = known.is_none();
        let is_secondary = self.secondary.contains(&connection.id);
        if is_new && self.count >= self.limit {
            crate::sometimes!("a consumer was refused at clientsMax");
            out.push(Effect::Report(Report::TableFull { setting: "clientsMax", limit: self.limit }));
            return false;
        }
        let needs_full =
            registration.without_subscriptions && known.is_none_or(|member| member.fingerprint != fingerprint);
        let group = self.groups.entry(name.clone()).or_insert_with(|| Group {
            members: BTreeMap::new(),
            consume_type: data.consume_type,
            message_model: data.message_model,
            consume_from_where: data.consume_from_where,
            notify,
            union: BTreeMap::new(),
            conflicts: Vec::new(),
            is_uniform: true,
            differing: BTreeMap::new(),
            is_mix_reported: false,
            departed: Vec::new(),
        });
        group.consume_type = data.consume_type;
        group.message_model = data.message_model;
        group.consume_from_where = data.consume_from_where;
        group.notify = notify;
        let member = group.members.entry(connection.id).or_insert_with(|| Member {
            client: client.into(),
            connection,
            last_seen: now,
            joined: now,
            is_grpc: false,
            is_secondary,
            consume_type: data.consume_type,
            broadcasts: false,
            is_of_library: data.metaq_library,
            ways: BTreeMap::new(),
            subscriptions: BTreeMap::new(),
            read_with: BTreeMap::new(),
            unsubscribed_reads: BTreeMap::new(),
            fingerprint: 0,
            signature: "".into(),
        });
        member.last_seen = now;
        member.connection = connection;
        member.consume_type = data.consume_type;
        member.broadcasts = data.message_model == MessageModel::Broadcasting;
        let resubscribed = !registration.without_subscriptions && member.subscribe(data);
        if !registration.without_subscriptions {
            member.fingerprint = fingerprint;
        }
        if member.forget_left_topics() {
            group.compare_filters();
        }
        if is_new {
            self.count += 1;
            let is_twin =
                |other: &&Member| other.connection.id != connection.id && &*other.client == client && other.pulls(now);
            if let Some(other) = group.members.values().find(is_twin).filter(|_| !is_secondary && group.shares_queues())
            {
                let peers = [other.connection.peer, connection.peer];
                out.push(Effect::Report(Report::SameClientId { group: name.clone(), client: client.into(), peers }));
            }
            self.connections.entry(connection.id).or_default().insert(name.clone());
        }
        if is_new || resubscribed {
            let topics_changed = !(is_new && group.absorb(connection.id)) && group.recompute(&name, out);
            group.notify_if(is_new || topics_changed, &name, out);
        }
        needs_full
    }

    /// Removes a member from its group and notifies the others. Returns its client id.
    pub fn unregister(&mut self, group: &str, connection: ConnectionId, out: &mut Vec<Effect>) -> Option<Arc<str>> {
        self.leave(group, &[connection], out).pop().map(|member| member.client)
    }

    pub(super) fn on_connection_closed(&mut self, connection: ConnectionId, out: &mut Vec<Effect>) {
        self.secondary.remove(&connection);
        self.retry_limits.on_connection_closed(connection);
        for group in self.connections.get(&connection).cloned().unwrap_or_default() {
            self.leave(&group, &[connection], out);
        }
    }

    pub(super) fn expire(&mut self, now: Millis, out: &mut Vec<Effect>) -> Vec<Expired> {
        self.kept.expire(now);
        let expired = |member: &Member| now.since(member.last_seen) > EXPIRY_MS;
        let silent = |group: &Group| -> Vec<ConnectionId> {
            group.members.iter().filter(|(_, member)| expired(member)).map(|(id, _)| *id).collect()
        };
        let gone: Vec<(Arc<str>, Vec<ConnectionId>)> =
            self.groups.iter().map(|(name, group)| (name.clone(), silent(group))).collect();
        let mut members = Vec::new();
        for (name, connections) in gone.iter().filter(|(_, connections)| !connections.is_empty()) {
            crate::sometimes!("a silent member was taken out of its group");
            members.extend(self.leave(name, connections, out));
        }
        let idle_ms = |member: &Member| now.since(member.last_seen);
        let expired = members.into_iter().map(|member| Expired {
            connection: member.connection.id,
            idle_ms: idle_ms(&member),
            client: member.client,
        });
        expired.collect()
    }

    /// Removes several members at once, and notifies the remaining ones once. Returns the removed members.
    fn leave(&mut self, group: &str, connections: &[ConnectionId], out: &mut Vec<Effect>) -> Vec<Member> {
        let Some((name, _)) = self.groups.get_key_value(group) else { return Vec::new() };
        let name = name.clone();
        let Some(entry) = self.groups.get_mut(&name) else { return Vec::new() };
        let left: Vec<Member> = connections.iter().filter_map(|id| entry.members.remove(id)).collect();
        if left.is_empty() {
            return left;
        }
        if entry.members.is_empty() {
            self.groups.remove(&name);
        } else {
            if left.iter().all(|member| entry.is_unaffected_by(member)) {
                crate::sometimes!("a member left a group whose subscriptions stayed the same");
            } else {
                entry.recompute(&name, out);
            }
            entry.notify_if(true, &name, out);
            left.iter().for_each(|member| entry.note_departure(member));
        }
        self.count -= left.len();
        for member in &left {
            let Some(groups) = self.connections.get_mut(&member.connection.id) else { continue };
            groups.remove(&name);
            if groups.is_empty() {
                self.connections.remove(&member.connection.id);
            }
        }
        left
    }

    pub(super) fn knows(&self, connection: ConnectionId) -> bool {
        self.connections.contains_key(&connection)
    }

    /// The subscription that filters a pull over this connection.
    pub fn subscription(&self, group: &str, connection: ConnectionId, topic: &str) -> Subscription<'_> {
        let Some(group) = self.groups.get(group) else { return Subscription::GroupUnknown };
        let broadcasting = group.message_model == MessageModel::Broadcasting;
        let own = group.members.get(&connection).and_then(|member| member.subscriptions.get(topic));
        match own.or_else(|| group.union.get(topic)) {
            Some(subscribed) => {
                Subscription::Found { broadcasting, filters_differ: group.differing.contains_key(topic), subscribed }
            }
            None => Subscription::TopicUnknown { broadcasting },
        }
    }

    /// The client id that a connection has in a group, if it is a member.
    pub fn client_of(&self, group: &str, connection: ConnectionId) -> Option<&Arc<str>> {
        Some(&self.member_over(group, connection)?.client)
    }

    pub(crate) fn member_over(&self, group: &str, connection: ConnectionId) -> Option<&Member> {
        self.groups.get(group)?.members.get(&connection)
    }

    /// Finds a member by client id. If the client has several connections, prefers one with subscriptions, then a
    /// direct one to one that a slave relays, then the newest.
    pub fn connection_of(&self, group: &str, client: &str) -> Option<&Member> {
        let own = self.groups.get(group)?.members.values().filter(|member| &*member.client == client);
        own.max_by_key(|member| (!member.subscriptions.is_empty(), !member.is_secondary))
    }

    /// The client ids of a group's members, each once (GET_CONSUMER_LIST_BY_GROUP).
    pub fn client_ids(&self, group: &str) -> BTreeSet<Arc<str>> {
        let members = self.groups.get(group).into_iter().flat_map(|group| group.members.values());
        members.map(|member| member.client.clone()).collect()
    }

    /// The members and settings of a group; `None` if it has no members.
    pub fn info(&self, group: &str) -> Option<GroupInfo<'_>> {
        let group = self.groups.get(group)?;
        // One stray broadcasting member must not hide the lag of the others.
        let all_broadcast = group.members.values().all(|member| member.broadcasts);
        Some(GroupInfo {
            consume_type: group.consume_type,
            message_model: if all_broadcast { MessageModel::Broadcasting } else { MessageModel::Clustering },
            consume_from_where: group.consume_from_where,
            members: group.members.values().collect(),
            subscriptions: group.union.values().map(|subscribed| &subscribed.data).collect(),
            conflicts: &group.conflicts,
        })
    }

    /// The client ids that several consumer processes share, each with their addresses. Such processes all consume the
    /// same queues.
    pub(crate) fn twins(&self, group: &str, now: Millis) -> BTreeMap<String, Vec<String>> {
        let members =
            self.groups.get(group).filter(|group| group.shares_queues()).into_iter().flat_map(|it| it.members.values());
        let mut peers = BTreeMap::<String, Vec<String>>::new();
        for member in members.filter(|member| member.pulls(now)) {
            peers.entry(member.client.to_string()).or_default().push(member.connection.peer.to_string());
        }
        peers.retain(|_, peers| peers.len() > 1);
        peers
    }

    /// Whether any member of the group subscribes to the topic.
    pub(crate) fn is_subscribed(&self, group: &str, topic: &str) -> bool {
        self.groups.get(group).is_some_and(|group| group.union.contains_key(topic))
    }

    /// Whether the group's last heartbeat had CONSUME_FROM_TIMESTAMP.
    pub(crate) fn begins_by_time(&self, group: &str) -> bool {
        self.groups.get(group).is_some_and(|group| group.consume_from_where == ConsumeFromWhere::ConsumeFromTimestamp)
    }

    /// Where the group wants to begin consuming the topic, according to a subscribed member that uses the remoting
    /// protocol. gRPC members are left out: the gRPC endpoint sets their group's start position.
    pub(crate) fn wish(&self, group: &str, topic: &str) -> Option<RequestedStart> {
        let group = self.groups.get(group)?;
        group.members.values().filter(|member| !member.is_grpc).find_map(|member| {
            let version = member.subscriptions.get(topic)?.data.sub_version;
            let model = if member.broadcasts { MessageModel::Broadcasting } else { MessageModel::Clustering };
            Some(RequestedStart::new(Wish::of(model, member.consume_type, group.consume_from_where), version))
        })
    }

    pub(crate) fn has_members(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// Whether the group has members, and all of them broadcast.
    pub(crate) fn only_broadcasts(&self, group: &str) -> bool {
        self.groups.get(group).is_some_and(|group| group.members.values().all(|member| member.broadcasts))
    }

    /// The groups with members, by name.
    pub fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.groups.keys()
    }

    /// The groups with a member that subscribed to a topic (QUERY_TOPIC_CONSUME_BY_WHO).
    pub fn groups_of<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a Arc<str>> {
        self.groups.iter().filter(move |(_, group)| group.union.contains_key(topic)).map(|(name, _)| name)
    }

    /// All conflicts of all groups.
    #[cfg(test)]
    pub fn conflicts(&self) -> impl Iterator<Item = &Conflict> {
        self.groups.values().flat_map(|group| &group.conflicts)
    }

    /// The number of members over all groups.
    #[cfg(feature = "internals")]
    pub fn len(&self) -> usize {
        self.count
    }

    #[cfg(feature = "internals")]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }
}

impl Member {
    #[inline]
    pub(crate) fn reader(&self) -> Reader {
        match self.consume_type {
            _ if self.broadcasts => Reader::Broadcasting,
            ConsumeType::ConsumeActively => Reader::Pull,
            _ if self.is_of_library => Reader::SeekingPush,
            _ => Reader::Push,
        }
    }

    /// Whether this member is a live consumer process that takes queues in a rebalance. A missed heartbeat reveals a
    /// connection that its client abandoned without closing it.
    fn pulls(&self, now: Millis) -> bool {
        const HEARTBEAT_MS: u64 = 35_000;
        !self.is_secondary && !self.subscriptions.is_empty() && now.since(self.last_seen) <= HEARTBEAT_MS
    }

    /// The text `TOPIC EXPRESSION` for each subscribed topic other than a retry topic, with the filter of its last read.
    pub(crate) fn subscribes_to(&self) -> Vec<String> {
        let all = BTreeMap::from_iter(self.subscriptions.iter().chain(&self.read_with));
        let own = all.into_iter().filter(|(topic, _)| !names::is_retry_topic(topic));
        own.map(|(topic, subscribed)| format!("{topic} {}", subscribed.data.sub_string)).collect()
    }

    /// Replaces the subscriptions with those of a full heartbeat. The latest heartbeat on a connection wins whatever
    /// its versions are, because they come from the client's clock. Returns true if anything changed.
    fn subscribe(&mut self, data: &ConsumerData) -> bool {
        let mut requested: BTreeMap<&str, &SubscriptionData> = BTreeMap::new();
        for subscription in data.subscription_data_set.iter().take(SUBSCRIPTIONS_MAX) {
            let named = requested.entry(&subscription.topic).or_insert(subscription);
            if subscription.sub_version > named.sub_version {
                *named = subscription;
            }
        }
        let before = self.subscriptions.len();
        self.subscriptions.retain(|topic, _| requested.contains_key(topic.as_str()));
        self.ways.retain(|topic, _| requested.contains_key(topic.as_str()));
        let mut changed = self.subscriptions.len() != before;
        for (topic, subscription) in requested {
            if self.subscriptions.get(topic).is_none_or(|known| !known.is_same_as(subscription)) {
                self.subscriptions.insert(topic.to_owned(), Arc::new(Subscribed::new(subscription.clone())));
                changed = true;
            }
        }
        if changed {
            self.read_with.clear();
            self.unsubscribed_reads.clear();
            self.signature = signature(self.subscriptions.values().map(|subscribed| &subscribed.data));
        }
        changed
    }
}

impl Group {
    /// Whether the members divide the queues among their client ids.
    fn shares_queues(&self) -> bool {
        self.message_model == MessageModel::Clustering && self.consume_type != ConsumeType::ConsumePop
    }

    /// Adds a new member's subscriptions to the group's union without visiting all members, so that N joins do not cost
    /// N². Does nothing and returns `false` if it is the first member, or if not all subscribe alike.
    fn absorb(&mut self, newcomer: ConnectionId) -> bool {
        let (Some(member), Some((id, first))) = (self.members.get(&newcomer), self.members.first_key_value()) else {
            return false;
        };
        if *id == newcomer || member.signature != first.signature || !self.is_uniform {
            return false;
        }
        for (topic, subscribed) in &member.subscriptions {
            if self.union.get(topic).is_none_or(|other| subscribed.data.sub_version > other.data.sub_version) {
                self.union.insert(topic.clone(), Arc::clone(subscribed));
            }
        }
        true
    }

    /// Whether the union of subscriptions and the conflicts stay the same after the member `left` has left.
    fn is_unaffected_by(&self, left: &Member) -> bool {
        let is_in_union = |(topic, own)| self.union.get::<String>(topic).is_some_and(|newest| Arc::ptr_eq(newest, own));
        let is_alike = self.members.values().next().is_some_and(|first| first.signature == left.signature);
        self.is_uniform && is_alike && !left.subscriptions.iter().any(is_in_union)
    }

    /// Recomputes the union of the members' subscriptions, and their conflicts. Returns true if the set of topics
    /// changed.
    fn recompute(&mut self, name: &Arc<str>, out: &mut Vec<Effect>) -> bool {
        let mut union: BTreeMap<String, Arc<Subscribed>> = BTreeMap::new();
        for (topic, subscribed) in self.members.values().flat_map(|member| &member.subscriptions) {
            if union.get(topic).is_none_or(|other| subscribed.data.sub_version > other.data.sub_version) {
                union.insert(topic.clone(), Arc::clone(subscribed));
            }
        }
        let topics_changed = !union.keys().eq(self.union.keys());
        self.union = union;
        let conflicts = conflict::find(name, self.members.values());
        for conflict in conflicts.iter().filter(|conflict| !self.conflicts.contains(conflict)) {
            crate::sometimes!("the members of a group subscribed differently");
            out.push(Effect::Report(Report::SubscriptionConflict(conflict.clone())));
        }
        self.conflicts = conflicts;
        self.compare_filters();
        topics_changed
    }

    fn notify_if(&self, changed: bool, name: &Arc<str>, out: &mut Vec<Effect>) {
        if changed && self.notify && self.message_model != MessageModel::Broadcasting {
            let connections = self.members.keys().copied().collect();
            out.push(Effect::NotifyIdsChanged { group: name.clone(), connections });
        }
    }
}

/// Formats subscriptions as canonical text, with topics and tags sorted. Retry topics are left out, because the
/// application does not choose them.
fn signature<'a>(subscriptions: impl Iterator<Item = &'a SubscriptionData>) -> Arc<str> {
    let mut text = String::new();
    for data in subscriptions.filter(|data| !names::is_retry_topic(&data.topic)) {
        if !text.is_empty() {
            text.push_str(", ");
        }
        text.push_str(&data.topic);
        text.push(' ');
        if data.expression_type == ExpressionType::Tag && !data.tags_set.is_empty() {
            let tags: Vec<&str> = data.tags_set.iter().map(String::as_str).collect();
            text.push_str(&tags.join("||"));
        } else {
            text.push_str(&data.sub_string);
        }
    }
    text.into()
}
