//! A consumer group begins in a topic when it subscribes, not when a member first reads each queue (INV-OFF-3).
//!
//! This file records that moment, the group's [start](crate::broker::groups::start), and sets the offsets that follow
//! from it. The offsets wait for the next periodic save, because [`rule`] derives the same ones after a crash.

mod rule;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::join_all;

pub(crate) use self::rule::{First, Requester};
use super::pull::new_group;
use crate::actors::state::{Lane, Log, Node, Tables};
use crate::broker::groups::start::{is_kept_over, merged, new_start, Moment, RequestedStart, BEFORE_ALL};
use crate::broker::groups::{GroupTable, GroupView};
use crate::broker::lite::LiteGroup;
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::Canary;
use crate::proto::body::group_history::{GroupStart, Readers};
use crate::proto::body::HeartbeatData;
use crate::proto::message::{names, system};

/// Two masters' times for a group's first subscription are treated as equal if they differ by less than this, because
/// their clocks agree only roughly. No offset is then moved.
const SAME_START_MS: u64 = 1_000;

/// The parts of a broker needed to decide a consumer group's first offsets in a topic.
#[derive(Clone, Copy)]
pub(crate) struct Starts<'a> {
    pub node: &'a Node,
    pub log: &'a Log,
    pub tables: &'a Tables,
}

/// Marks `topics` as deleted in each group's start, the record of when it first subscribed to a topic. The mark keeps
/// offsets from the deleted topic from skipping messages in a new one of the same name (INV-OFF-5). A running group
/// that has offsets but no start in such a topic gets a start first.
pub(super) fn on_topics_deleted(node: &Node, tables: &Tables, topics: &BTreeSet<&str>, out: &mut Vec<Effect>) {
    let start = GroupStart { time: node.wall(), readers: Readers::Choosing, ..GroupStart::default() };
    let mut groups = tables.groups();
    let running = Vec::from_iter(tables.clients().consumers.names().filter_map(|name| groups.get(name).cloned()));
    for group in running {
        let consumed = Vec::from_iter(tables.offsets().topics_of(group.name()).cloned());
        let lacking = consumed.iter().filter(|topic| topics.contains(&***topic) && group.start_in(topic).is_none());
        let starts =
            Vec::from_iter(lacking.filter(|topic| !names::is_retry_topic(topic)).map(|topic| (&**topic, start)));
        if !starts.is_empty() {
            groups.begin(group.name(), &starts, starts_max(node), out);
        }
    }
    groups.on_topics_deleted(topics, node.wall(), out);
}

fn starts_max(node: &Node) -> usize {
    node.settings().config.offsets_max / 2
}

impl Starts<'_> {
    /// Records when a remoting client's groups first subscribed to their topics. This must happen before the members
    /// are notified to rebalance, because they may then query any master.
    pub(super) fn on_heartbeat(self, groups: &mut GroupTable, data: &HeartbeatData, out: &mut Vec<Effect>) {
        for member in &data.consumer_data_set {
            let wishes = member.subscription_data_set.iter().map(|it| {
                let wish = RequestedStart::of(
                    member.message_model,
                    member.consume_type,
                    member.consume_from_where,
                    it.sub_version,
                );
                (it.topic.as_str(), wish)
            });
            self.record(groups, &member.group_name, wishes, out);
        }
    }

    /// Sets the first offsets of the groups that a heartbeat has subscribed. If that fails for a queue, the offset is
    /// set when a member queries it.
    pub(crate) async fn after_heartbeat(self, lane: &Lane, data: &HeartbeatData) {
        let subscribed = data.consumer_data_set.iter().flat_map(|member| {
            member.subscription_data_set.iter().map(|it| (member.group_name.as_str(), it.topic.as_str()))
        });
        let unset = subscribed.filter(|(group, topic)| !self.unset_queues(group, topic).is_empty());
        for outcome in join_all(unset.map(|(group, topic)| self.set_offsets(lane, group, topic))).await {
            if let Err(error) = outcome {
                tracing::debug!(%error, "cannot find the first offsets of a group");
            }
        }
    }

    /// Records that a gRPC consumer's group subscribed to `topic` at the time `version`, and sets the group's first
    /// offsets. The subscription time is saved when this returns.
    pub(crate) async fn begin(self, lane: &Lane, group: &str, topic: &str, version: i64) -> Result<(), BrokerError> {
        let Starts { node, tables, .. } = self;
        if !node.role.takes_writes() {
            return Err(BrokerError::PopOnSlave);
        }
        let mut effects = Vec::new();
        if self.takes_start(topic) {
            let mut groups = tables.groups();
            groups.find_or_create(group, node.wall(), &mut effects);
            self.record(&mut groups, group, [(topic, RequestedStart::Last { version })].into_iter(), &mut effects);
        }
        let saved = tables.apply(effects);
        self.set_offsets(lane, group, topic).await?;
        Ok(saved.await?)
    }

    /// Call this before an offset reset. If the group's `start` attribute says where it begins to consume, this sets
    /// the group's first offsets, so that the queues outside the reset have offsets and lag too.
    pub(crate) async fn before_reset(self, lane: &Lane, group: &str, topic: &str) -> Result<(), BrokerError> {
        let has_policy = self.tables.group_directory.get(group).is_some_and(|view| view.start_policy().is_some());
        match has_policy && self.tables.is_master() {
            true => self.begin(lane, group, topic, 0).await,
            false => Ok(()),
        }
    }

    fn record<'t>(
        self,
        groups: &mut GroupTable,
        group: &str,
        wishes: impl Iterator<Item = (&'t str, RequestedStart)>,
        out: &mut Vec<Effect>,
    ) {
        let Some(view) = groups.get(group).filter(|_| self.node.role.takes_writes()).cloned() else { return };
        let starts = wishes.filter_map(|(topic, wish)| Some((topic, self.start_for(&view, topic, wish)?)));
        let new = Vec::from_iter(
            starts.filter(|(topic, new)| view.start_in(topic).is_none_or(|own| !is_kept_over(&own, new))),
        );
        if !new.is_empty() {
            groups.begin(group, &new, starts_max(self.node), out);
        }
    }

    /// Builds the record (subscription time and log position) for a group that first subscribes to `topic` now. Returns
    /// `None` for the kinds of groups and topics for which no such record is kept.
    fn start_for(self, group: &GroupView, topic: &str, wish: RequestedStart) -> Option<GroupStart> {
        // A lite group always begins at the first message, and system groups are shared by tools, so neither gets a
        // recorded start.
        let is_tool = system::is_system_group(group.name()) && !matches!(wish, RequestedStart::Last { .. });
        if !self.takes_start(topic) || is_tool || LiteGroup::of(group.config()).is_some() {
            return None;
        }
        let has_begun = group.start_in(topic).is_some_and(|start| start.readers != Readers::Broadcasting);
        let has_offsets = !has_begun && self.has_advanced(group.name(), topic);
        let moment = Moment { wall: self.node.wall(), log_end: self.log.store.confirmed().0, has_offsets };
        Some(new_start(group.start_policy(), wish, moment))
    }

    /// Whether a group's first subscription to this topic is recorded. It is not for a retry topic, which is always
    /// consumed from its first message.
    fn takes_start(self, topic: &str) -> bool {
        !names::is_retry_topic(topic)
            && !system::is_internal_topic(topic)
            && self.tables.topic_directory.get(topic).is_some()
            && !self.node.env.canary(Canary::GroupBeginsAtFirstRead)
    }

    fn has_offsets(self, group: &str, topic: &str) -> bool {
        self.tables.offsets().offsets(group, topic).next().is_some()
    }

    /// Whether the group has an offset above 0 in the topic. An offset of 0 proves nothing, because the broker may have
    /// set it in a new queue.
    fn has_advanced(self, group: &str, topic: &str) -> bool {
        self.tables.offsets().offsets(group, topic).any(|(_, offset)| offset > 0)
    }

    fn stored(self, group: &str, topic: &str) -> Option<GroupStart> {
        self.tables.group_directory.get(group)?.start_in(topic)
    }

    /// Returns when the group first subscribed to the topic, for another master's query. If that is not stored, it is
    /// derived from the group's members or offsets.
    pub(crate) fn known(self, group: &str, topic: &str) -> Option<GroupStart> {
        let view = self.tables.group_directory.get(group)?;
        view.start_in(topic).or_else(|| {
            let wish = self.tables.clients().consumers.wish(group, topic);
            self.start_for(
                &view,
                topic,
                wish.or(self.has_advanced(group, topic).then_some(RequestedStart::Last { version: 0 }))?,
            )
        })
    }

    /// Returns the topic's read queues in which the broker must choose the group's first offset, and has not done so
    /// yet.
    fn unset_queues(self, group: &str, topic: &str) -> Vec<QueueKey> {
        let tables = self.tables;
        let broker_chooses =
            tables.is_master() && self.stored(group, topic).is_some_and(|it| it.readers == Readers::Told);
        let Some(view) = tables.topic_directory.get(topic).filter(|_| broker_chooses) else { return Vec::new() };
        let mut queues = Vec::from_iter((0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)));
        queues.retain(|queue| tables.offsets().may_begin(group, queue));
        queues.retain(|queue| !tables.has_ledger(group, queue));
        queues
    }

    /// Sets the group's first offsets from the time of its first subscription, so that its lag and its lost messages
    /// are counted in all queues.
    pub(crate) async fn set_offsets(self, lane: &Lane, group: &str, topic: &str) -> Result<(), BrokerError> {
        let queues = self.unset_queues(group, topic);
        let firsts = self.firsts(lane, group, &queues, Requester::Broker).await?;
        let mut effects = Vec::new();
        for (queue, first) in queues.iter().zip(firsts) {
            // The topic, the group or its start may have been deleted meanwhile.
            if let (First::At(offset), Some(_)) = (first, self.stored(group, topic)) {
                self.set_offset(group, queue, offset, &mut effects);
            }
        }
        self.tables.submit(effects);
        Ok(())
    }

    /// Sets the group's first offset in `queue`, unless it already has one.
    pub(crate) fn set_offset(self, group: &str, queue: &QueueKey, offset: i64, out: &mut Vec<Effect>) {
        let Starts { log, tables, .. } = self;
        let offset = offset.min(super::offsets::max(log, &queue.topic, queue.queue_id).0 as i64);
        let mut offsets = tables.offsets();
        if tables.topic_directory.get(&queue.topic).is_none() {
            return;
        }
        if tables.group_directory.get(group).is_some_and(|view| view.outlived(&queue.topic).is_some()) {
            offsets.begin_anew(group, queue, out);
        }
        offsets.begin_at(group, queue, offset, out);
    }

    /// Merges another master's record of when the group first subscribed with this master's, and returns the result.
    /// `log_end` is where this master's log ended before it asked the other one. It replaces the log position in
    /// `theirs`, which refers to the other master's log.
    pub(crate) async fn adopt(
        self,
        lane: &Lane,
        (group, topic): (&str, &str),
        theirs: GroupStart,
        log_end: u64,
    ) -> Result<GroupStart, BrokerError> {
        let Starts { node, tables, .. } = self;
        let theirs = GroupStart { log_end, deletion: None, ..theirs };
        let own = self.stored(group, topic);
        let agreed = merged(own, theirs);
        let is_same = |own: &GroupStart| own.readers == agreed.readers && own.time.since(agreed.time) < SAME_START_MS;
        if let Some(own) = own.filter(|own| is_same(own) && self.has_offsets(group, topic)) {
            return Ok(own);
        }
        if own == Some(agreed) || !tables.is_master() {
            return Ok(agreed);
        }
        crate::sometimes!("a master took over a group's start from another");
        let mut effects = Vec::new();
        tables.groups().begin(group, &[(topic, theirs)], starts_max(self.node), &mut effects);
        tables.submit(effects);

        // The subscription time `BEFORE_ALL` (zero) means "read every stored message", but also stands for an unknown
        // time. So it moves no existing offset back.
        let Some(own) = own.filter(|own| own.readers == Readers::Told && agreed.time > BEFORE_ALL) else {
            return Ok(agreed);
        };
        let ids = Vec::from_iter(tables.offsets().offsets(group, topic).map(|(id, _)| id));
        for queue in ids.into_iter().map(|id| QueueKey::new(topic, id)) {
            let missed = self.first_by(lane, &queue, &agreed).await?..self.first_by(lane, &queue, &own).await?;
            tables.offsets().begin_earlier(group, &queue, missed, node.now());
        }
        Ok(agreed)
    }

    /// Returns when the group first subscribed to the topic. If a member's heartbeat came before the topic existed,
    /// this call, made for the member's offset query, records it.
    fn recorded(self, group: &str, topic: &str, requester: Requester) -> Option<GroupStart> {
        let tables = self.tables;
        let view = tables.group_directory.get(group)?;
        let wish = tables.clients().consumers.wish(group, topic);
        // A pull consumer that assigns queues to itself has no subscription in its heartbeat.
        if let Some(wish) = wish.or(matches!(requester, Requester::Member { .. }).then_some(RequestedStart::Unknown)) {
            let mut effects = Vec::new();
            self.record(&mut tables.groups(), group, [(topic, wish)].into_iter(), &mut effects);
            tables.submit(effects);
        }
        let by_policy = || view.start_policy().and_then(|_| self.start_for(&view, topic, RequestedStart::Unknown));
        self.stored(group, topic).filter(|start| start.readers != Readers::Broadcasting).or_else(by_policy)
    }

    /// Creates the group as its first pull would, so that the subscription time learned from another master can be
    /// stored.
    pub(crate) fn ensure_group(self, group: &str) {
        if self.tables.is_master() && self.tables.group_directory.get(group).is_none() {
            new_group(self.node, self.tables, group);
        }
    }
}
