//! A consumer group begins in a topic when it subscribes, not when a member first reads each queue (INV-OFF-3).
//!
//! This file records that moment, the group's [start](crate::broker::groups::start). [`positions`] writes the positions
//! that follow from it. They wait for the next periodic save, because the start gives the same ones after a crash.

mod positions;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;

use super::offsets;
use super::pull::new_group;
use crate::actors::state::{Lane, Log, Node, Tables};
use crate::broker::groups::start::{
    BEFORE_ALL, LOOK_BACK_MS, Moment, RequestedStart, StartPolicy, Wish, is_kept_over, new_start,
};
use crate::broker::groups::{GroupTable, GroupView};
use crate::broker::lite::{LiteGroup, is_lite_parent};
use crate::broker::offsets::{First, Reader, Visit, is_accounted};
use crate::broker::topics::TopicView;
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Canary, ConnectionId, Retry};
use crate::proto::body::group_history::{GroupStart, Readers};
use crate::proto::body::{ConsumerData, HeartbeatData, MessageModel};
use crate::proto::key_queues;
use crate::proto::message::{names, system};

/// A consumer that assigns queues to itself does not tell when it started. It shows itself within this time.
const UNTOLD_START_MS: i64 = 2_000;
/// How long an offset query or a pull waits for the save of the start that it has caused. Clients time out after 3 s.
const SAVE_LIMIT: Duration = Duration::from_secs(1);

/// The parts of a broker needed to decide a consumer group's first positions in a topic.
#[derive(Clone, Copy)]
pub(crate) struct Starts<'a> {
    pub node: &'a Node,
    pub log: &'a Log,
    pub tables: &'a Tables,
}

/// Makes the starts in deleted `topics` wait for new topics of these names (INV-OFF-5). A group that has positions but
/// no start in such a topic gets a start first. It began at an unknown time, so at other masters, which may keep the
/// topic and take this start over, it is still owed all messages.
pub(super) fn on_topics_deleted(node: &Node, tables: &Tables, topics: &BTreeSet<&str>, out: &mut Vec<Effect>) {
    let time = if node.env.canary(Canary::DeletionDatesStart) { node.wall() } else { BEFORE_ALL };
    let start = GroupStart { time, readers: Readers::Choosing, ..GroupStart::default() };
    let mut groups = tables.groups();
    let with_start = groups.starts().filter(|(_, topic, _)| topics.contains(topic));
    let mut begun = BTreeSet::from_iter(with_start.map(|(group, topic, _)| (Arc::clone(group), topic.to_owned())));
    let offsets = tables.offsets();
    for group in offsets.groups().filter(|group| is_accounted(group)) {
        let deleted = offsets.topics_of(group).filter(|topic| topics.contains(&***topic) && has_starts(topic));
        begun.extend(deleted.map(|topic| (Arc::clone(group), topic.to_string())));
    }
    for (group, topic) in &begun {
        let has_offsets = offsets.offsets(group, topic).next().is_some();
        if groups.start_of(group, topic).is_none() {
            groups.begin(group, topic, start, starts_max(node), out);
        }
        let commits = has_offsets && !offsets.is_all_provisional(group, topic);
        groups.on_topic_deleted((group, topic), commits, node.wall(), out);
    }
}

fn starts_max(node: &Node) -> usize {
    node.settings().config.offsets_max / 2
}

/// Whether groups have a start in such a topic. A retry topic is always consumed from its first message.
fn has_starts(topic: &str) -> bool {
    !names::is_retry_topic(topic) && !system::is_internal_topic(topic)
}

impl Starts<'_> {
    /// Records when a remoting member's group first subscribed to its topics, also to those that do not exist yet. This
    /// must happen before the members are notified to rebalance, because they may then query any master.
    pub(super) fn on_heartbeat(
        self,
        groups: &mut GroupTable,
        member: &ConsumerData,
        is_new: bool,
        out: &mut Vec<Effect>,
    ) {
        // While a topic is missing, Java's push consumer renews the version of that subscription, but not that of its
        // retry topic.
        let subscriptions = &member.subscription_data_set;
        let retries = subscriptions.iter().find(|it| is_new && names::is_retry_topic(&it.topic));
        let wish = Wish::of(member.message_model, member.consume_type, member.consume_from_where);
        for subscription in subscriptions {
            let requested = RequestedStart::new(wish, subscription.sub_version);
            let requested = retries.map_or(requested, |retries| requested.or_earlier(retries.sub_version));
            self.record(groups, &member.group_name, &subscription.topic, requested, out);
        }
    }

    /// Writes the positions of the groups that a heartbeat has subscribed. If that fails for a queue, the position is
    /// written when a member queries it.
    pub(crate) async fn after_heartbeat(self, lane: &Lane, data: &HeartbeatData) {
        let subscribed = data.consumer_data_set.iter().flat_map(|member| {
            member.subscription_data_set.iter().map(|it| (member.group_name.as_str(), it.topic.as_str()))
        });
        let unset = subscribed.filter(|(group, topic)| !self.unset_queues(group, topic).is_empty());
        for outcome in join_all(unset.map(|(group, topic)| self.write_positions(lane, group, topic))).await {
            if let Err(error) = outcome {
                tracing::debug!(%error, "cannot find the first offsets of a group");
            }
        }
    }

    /// Begins a group in a topic for a consumer that sends no remoting heartbeat, and writes its positions. The start is
    /// saved when this returns.
    pub(crate) async fn begin(
        self,
        lane: &Lane,
        group: &str,
        topic: &str,
        requested: RequestedStart,
    ) -> Result<(), BrokerError> {
        let Starts { node, tables, .. } = self;
        if !node.role.takes_writes() {
            return Err(BrokerError::PopOnSlave);
        }
        let mut effects = Vec::new();
        if self.takes_start(topic) && tables.topic_directory.get(topic).is_some() {
            let mut groups = tables.groups();
            groups.find_or_create(group, node.wall(), &mut effects);
            self.record(&mut groups, group, topic, requested, &mut effects);
        }
        let saved = tables.apply(effects);
        self.write_positions(lane, group, topic).await?;
        Ok(saved.await?)
    }

    /// [`Starts::begin`] for a gRPC consumer that subscribed at the time `subscribed`.
    pub(crate) async fn subscribe(
        self,
        lane: &Lane,
        group: &str,
        topic: &str,
        subscribed: i64,
    ) -> Result<(), BrokerError> {
        self.keep_order(group, topic).await?;
        self.begin(lane, group, topic, RequestedStart::new(Wish::Last, subscribed)).await
    }

    /// Call it before a consumer receives that keeps no order unless the broker says so. A group becomes orderly
    /// when it begins in an ordered topic, unless it declines that.
    pub(crate) async fn keep_order(self, group: &str, topic: &str) -> Result<(), BrokerError> {
        let Starts { node, tables, .. } = self;
        let is_ordered = |view: Arc<TopicView>| {
            let config = view.config();
            (key_queues::of(config).is_some() || key_queues::has_ordered_type(config)) && !is_lite_parent(config)
        };
        if tables.is_master()
            && tables.topic_directory.get(topic).is_some_and(is_ordered)
            && !tables.receives(group, topic)
        {
            let mut effects = Vec::new();
            tables.groups().find_or_create(group, node.wall(), &mut effects);
            tables.groups().make_orderly(group, node.wall(), &mut effects);
            tables.apply(effects).await?;
        }
        Ok(())
    }

    /// Call this before an offset reset. If the group has begun in the topic, or its `start` attribute says where it
    /// will, this writes its positions, so that the queues outside the reset have one too.
    pub(crate) async fn before_reset(self, lane: &Lane, group: &str, topic: &str) -> Result<(), BrokerError> {
        let has_policy = self.tables.group_directory.get(group).is_some_and(|view| view.start_policy().is_some());
        if has_policy && self.tables.is_master() {
            self.begin(lane, group, topic, RequestedStart::new(Wish::Last, 0)).await
        } else {
            self.write_positions(lane, group, topic).await
        }
    }

    /// Begins a group whose consumer pulls a queue in which it has no position. A member that chooses for itself begins
    /// where it pulls. Returns whether the group has just begun, so that the pull has to
    /// [wait](Starts::finish_first_pull).
    #[cold]
    pub(crate) fn on_first_pull(self, group: &str, queue: &QueueKey, from: i64, visit: &mut Visit<'_>) -> bool {
        let Starts { tables, .. } = self;
        let topic = &*queue.topic;
        if !self.takes_start(topic) {
            tables.offsets().begin_in_retries(group, queue, from, visit);
            return false;
        }
        if visit.reader == Reader::Broadcasting {
            self.begin_broadcasting(group, topic);
            let requested = self.requested_by(group, topic, visit.connection);
            let mut offsets = tables.offsets();
            // A member that is older than the log is owed all of it, and may bring an offset of another store.
            if from > visit.min && offsets.log_began().is_some_and(|began| requested.is_before(began)) {
                offsets.begin_anew((group, queue), 0, true, visit.now, visit.wall);
            }
            return false;
        }
        if visit.client.is_none() && self.stored(group, topic).is_some_and(|it| it.readers == Readers::Broadcasting) {
            // This is a broadcasting pull consumer that has reconnected, unless its heartbeat says otherwise.
            visit.reader = Reader::Anonymous;
            return false;
        }
        let mut effects = Vec::new();
        let mut requested = self.requested_by(group, topic, visit.connection);
        if from > visit.end {
            // The consumer has read another store, so it has run for longer than this master knows.
            requested = requested.or_earlier(visit.wall.0 - LOOK_BACK_MS);
        }
        self.record(&mut tables.groups(), group, topic, requested, &mut effects);
        tables.begin_awaited(&self.log.store, topic, &mut effects);
        let has_just_begun = !self.unset_queues(group, topic).is_empty();
        if self.stored(group, topic).is_some_and(|start| start.readers == Readers::Choosing) {
            let mut offsets = tables.offsets();
            // An offset beyond the queue's end is one of another store.
            let chosen = if from <= visit.end { from.max(visit.min) } else { visit.min };
            let offset = offsets.frontier(group, queue).map_or(chosen, |frontier| chosen.min(frontier));
            offsets.begin_at(group, queue, First::provisional_if(true, offset), &mut effects);
        }
        tables.submit(effects);
        has_just_begun
    }

    /// Saves the start of a group that has begun by a pull, and writes its positions in the topic's other queues.
    /// Returns whether the pull at `from` leaves out messages, because the group began earlier: at another master, or in
    /// a part of the log that is lost.
    pub(crate) async fn finish_first_pull(self, lane: &Lane, group: &str, queue: &QueueKey, from: i64) -> bool {
        let topic = &*queue.topic;
        self.wait_saved(vec![Effect::PersistGroups]).await;
        // After a failure a member gets its position when it asks.
        if from > offsets::min(self.log, topic, queue.queue_id).0 as i64 {
            let _ = self.agree(lane, group, topic, self.shared_start(group, topic)).await;
        }
        let latest = self.tables.offsets().latest_start(self.node.wall());
        if let Some(start) = self.shared_start(group, topic).filter(|start| Some(start.time) <= latest)
            && let Ok(First { choice: Some(owed), .. }) = self.first_by(lane, queue, &start).await
        {
            let mut effects = Vec::new();
            self.tables.offsets().begin_earlier((group, queue), owed..from, false, self.node.wall(), &mut effects);
            self.tables.submit(effects);
        }
        let _ = self.write_positions(lane, group, topic).await;
        self.tables.offsets().frontier(group, queue).is_some_and(|frontier| frontier < from)
    }

    /// Waits briefly for the save of a new start. After a power cut, only that start shows that the group may hold
    /// reused offsets, so a failed save is repeated at once. A disk that stays full or stalled must not keep the group
    /// from reading.
    async fn wait_saved(self, effects: Vec<Effect>) {
        if effects.is_empty() {
            return;
        }
        let clock = &self.node.env.clock;
        let save = async {
            let mut saved = self.tables.apply(effects).await;
            let mut retry = Retry::every(clock, Duration::from_millis(50)).at_most(5);
            while saved.is_err() && !retry.is_over() {
                retry.pause().await;
                saved = self.tables.apply(vec![Effect::PersistGroups]).await;
            }
        };
        clock.timeout(SAVE_LIMIT, save).await;
    }

    /// Records that a group broadcasts in a topic. A member's pulls before its first heartbeat may have begun it as a
    /// group that shares positions.
    fn begin_broadcasting(self, group: &str, topic: &str) {
        let tables = self.tables;
        let mut effects = Vec::new();
        let mut groups = tables.groups();
        let model = tables.clients().consumers.info(group).map(|info| info.message_model);
        if model == Some(MessageModel::Broadcasting) && tables.offsets().is_all_provisional(group, topic) {
            groups.forget_start(group, topic, &mut effects);
            tables.offsets().remove_topic_of(group, topic);
        }
        self.record(&mut groups, group, topic, RequestedStart::new(Wish::Broadcasts, 0), &mut effects);
        drop(groups);
        tables.submit(effects);
    }

    /// What the consumer on `connection` wants. One that assigns queues to itself has no subscription in its heartbeat,
    /// and may not have sent a heartbeat yet.
    fn requested_by(self, group: &str, topic: &str, connection: ConnectionId) -> RequestedStart {
        let Starts { node, tables, .. } = self;
        let clients = tables.clients();
        clients.consumers.wish(group, topic).unwrap_or_else(|| {
            let member_ms =
                clients.consumers.member_over(group, connection).map_or(0, |it| node.now().since(it.joined));
            let policy = tables.group_directory.get(group).and_then(|view| view.start_policy());
            let untold_ms = if policy == Some(StartPolicy::End) { UNTOLD_START_MS } else { 0 };
            RequestedStart::new(Wish::Unknown, node.wall().0 - untold_ms.max(member_ms as i64))
        })
    }

    fn record(
        self,
        groups: &mut GroupTable,
        group: &str,
        topic: &str,
        requested: RequestedStart,
        out: &mut Vec<Effect>,
    ) {
        let Some(view) = groups.get(group).filter(|_| self.node.role.takes_writes()) else { return };
        let own = groups.start_of(group, topic);
        // A start that exists stays, unless only broadcasting members have begun.
        let policy = view.start_policy().filter(|_| own.is_none_or(|own| own.readers == Readers::Broadcasting));
        let Some(new) = self.start_for(view, topic, (policy, requested), own) else { return };
        if own.is_none_or(|own| !is_kept_over(&own, &new)) {
            groups.begin(group, topic, new, starts_max(self.node), out);
        }
    }

    /// Builds the start of a group that subscribes to `topic` now, and so far has the start `own`. Returns `None` for
    /// the kinds of groups and topics that have no start.
    fn start_for(
        self,
        group: &GroupView,
        topic: &str,
        (policy, requested): (Option<StartPolicy>, RequestedStart),
        own: Option<GroupStart>,
    ) -> Option<GroupStart> {
        let Starts { node, log, tables } = self;
        // A lite group always begins at the first message, and system groups are shared by tools.
        let is_tool = system::is_system_group(group.name()) && requested.wish != Wish::Last;
        let topic_exists = tables.topic_directory.get(topic).is_some();
        let is_possible = topic_exists || names::validate_topic(topic).is_ok();
        if !self.takes_start(topic) || !is_possible || is_tool || LiteGroup::of(group.config()).is_some() {
            return None;
        }
        let has_begun = own.is_some_and(|start| start.readers != Readers::Broadcasting);
        let highest_offset = if has_begun { None } else { self.highest_offset(group.name(), topic) };
        let moment = Moment {
            wall: node.wall(),
            log_end: log.store.confirmed().0,
            last_store_time: log.store.last_store_time(),
            topic_exists,
            highest_offset,
        };
        let mut start = new_start(policy, requested, moment);
        let latest = tables.offsets().latest_start(moment.wall).filter(|_| policy.is_none() && !has_begun);
        if let Some(time) = latest.filter(|latest| *latest < start.time) {
            crate::sometimes!("a group began where its master had taken over");
            start.time = time;
        }
        Some(GroupStart { is_topics_first: start.with_young && self.is_first_group(group.name(), topic), ..start })
    }

    /// The highest of the group's offsets in the topic, each counted from the origin of its queue.
    fn highest_offset(self, group: &str, topic: &str) -> Option<i64> {
        self.tables.offsets().offsets(group, topic).map(|(id, offset)| offset - self.log.store.origin(topic, id)).max()
    }

    /// Whether the topic has messages, and no other group has a position in it. Nobody else will consume them then.
    fn is_first_group(self, group: &str, topic: &str) -> bool {
        let has_messages = || self.log.store.queues_of(topic).iter().any(|queue| queue.max() > queue.origin());
        let is_other = |other: &Arc<str>| **other != *group && is_accounted(other);
        is_accounted(group)
            && has_starts(topic)
            && has_messages()
            && !self.tables.offsets().groups_of(topic).any(is_other)
    }

    fn takes_start(self, topic: &str) -> bool {
        has_starts(topic) && !self.node.env.canary(Canary::GroupBeginsAtFirstRead)
    }

    fn stored(self, group: &str, topic: &str) -> Option<GroupStart> {
        self.tables.groups().start_of(group, topic)
    }

    /// Returns when the group first subscribed to the topic, for another master's query. If that is not stored, it is
    /// derived from the group's members or offsets.
    pub(crate) fn known(self, group: &str, topic: &str) -> Option<GroupStart> {
        let view = self.tables.group_directory.get(group)?;
        self.stored(group, topic).or_else(|| {
            let has_advanced = self.highest_offset(group, topic) > Some(0);
            let wish = self.tables.clients().consumers.wish(group, topic);
            let requested = wish.or(has_advanced.then(|| RequestedStart::new(Wish::Last, 0)))?;
            self.start_for(&view, topic, (view.start_policy(), requested), None)
        })
    }

    /// Creates the group as its first pull would, so that the start learned from another master can be stored.
    pub(crate) fn ensure_group(self, group: &str) {
        if self.tables.is_master() && self.tables.group_directory.get(group).is_none() {
            new_group(self.node, self.tables, group);
        }
    }
}
