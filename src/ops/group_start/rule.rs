//! The one rule for where a consumer group reads a queue (INV-OFF-3).
//!
//! 1. At its offset, if it has one.
//! 2. Else at the first message that was stored after the group began in the topic, at any master. In a queue that was young
//!    then, that is the first message of all.
//! 3. A group that has not begun reads all of a queue that is young now. In other queues its member chooses, and so does one
//!    whose policy the broker does not know.

use std::sync::Arc;

use super::Starts;
use crate::actors::broker::other_starts;
use crate::actors::state::{store_failure, Lane};
use crate::broker::groups::start::{merged, BEFORE_ALL};
use crate::broker::offsets::{Choice, QueueFacts, Remedy};
use crate::broker::{BrokerError, QueueKey};
use crate::env::{Canary, ConnectionId};
use crate::ops::admin::runtime::earliest_store_time;
use crate::ops::offsets;
use crate::proto::body::group_history::{GroupStart, Readers};
use crate::proto::message::names::is_retry_topic;
use crate::proto::message::system::UNSEEDED_GROUP;
use crate::proto::QueueOffset;
use crate::store::{Boundary, ConsumeQueue, StoreError};

/// Members that choose their first offsets do so at their first rebalance, which comes within this time.
const FIRST_REBALANCE_MS: u64 = 30_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Asker {
    /// A remoting member of the group. It takes a young queue from its beginning unless it says otherwise.
    Member { takes_young: bool },
    /// A tool, a receive, or a member whose heartbeat is still to come.
    Other,
    /// The broker, for a group that has its start.
    Broker,
}

/// Where a group reads a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum First {
    At(i64),
    /// The member chooses. If its group has begun, it is owed the messages from some offset on.
    Open(Option<Choice>),
}

impl Starts<'_> {
    /// QUERY_CONSUMER_OFFSET. On "not found", clients apply their start policy.
    pub(crate) async fn query(
        self,
        lane: &Lane,
        group: &str,
        queue: &QueueKey,
        connection: ConnectionId,
        zero_if_none: bool,
    ) -> Result<i64, BrokerError> {
        let tables = self.tables;
        // Members look for their first offset by a time only if they are told of no offset.
        let searches = !is_retry_topic(&queue.topic)
            && offsets::max(self.log, &queue.topic, queue.queue_id).0 > 0
            && tables.clients().consumers.begins_by_time(group)
            && !self.is_unseeded(&queue.topic);
        let takes_young = zero_if_none && !searches;
        let member = tables.clients().consumers.member_over(group, connection).map(|it| (it.client.clone(), it.joined));
        let first = match (member.is_some(), takes_young) {
            (true, _) => self.first(lane, group, queue, Asker::Member { takes_young }).await?,
            (false, true) => self.first(lane, group, queue, Asker::Other).await?,
            (false, false) => {
                self.stored_or_young(lane, group, queue, None).await?.map_or(First::Open(None), First::At)
            }
        };
        match (first, member) {
            (First::At(offset), _) => return Ok(offset),
            (First::Open(choice), Some((member, joined))) if tables.is_master() => {
                let mut effects = Vec::new();
                tables.offsets().leave_choice(group, queue, (&member, joined), choice, &mut effects);
                tables.submit(effects);
            }
            (First::Open(_), _) => {}
        }
        Err(if takes_young { BrokerError::OffsetNotFound } else { BrokerError::OffsetNotFoundNotZero })
    }

    pub(crate) async fn first(
        self,
        lane: &Lane,
        group: &str,
        queue: &QueueKey,
        asker: Asker,
    ) -> Result<First, BrokerError> {
        match self.stored_or_young(lane, group, queue, None).await? {
            Some(offset) => Ok(First::At(offset)),
            None => Ok(Box::pin(self.firsts(lane, group, std::slice::from_ref(queue), asker)).await?[0]),
        }
    }

    /// The same for several queues of one topic. The other masters are asked once, and only if a message would be left out.
    pub(crate) async fn firsts(
        self,
        lane: &Lane,
        group: &str,
        queues: &[QueueKey],
        asker: Asker,
    ) -> Result<Vec<First>, BrokerError> {
        let Some(topic) = queues.first().map(|queue| &*queue.topic) else { return Ok(Vec::new()) };
        let own = match asker {
            Asker::Broker => self.stored(group, topic),
            _ => self.recorded(group, topic, asker),
        };
        let commits = self.has_offsets(group, topic);
        let firsts = self.firsts_by(lane, group, queues, asker, (own, commits)).await?;
        let oldest = |queue: &QueueKey| offsets::min(self.log, topic, queue.queue_id).0 as i64;
        let takes_all = |(queue, first): (&QueueKey, &First)| matches!(first, First::At(it) if *it <= oldest(queue));
        if queues.iter().zip(&firsts).all(takes_all) || !self.takes_start(topic) {
            return Ok(firsts);
        }
        crate::sometimes!("a new group began in a queue that is no longer young");
        if self.node.env.canary(Canary::StartNotAgreed) {
            return Ok(firsts);
        }

        let log_end = self.log.store.confirmed().0;
        let elsewhere = other_starts::ask(self.node, self.tables, group, topic).await;
        let mut agreed = own;
        // Such a start may only stand for an unknown time. A member that chooses is better served by its own policy.
        let is_told = own.is_some_and(|own| own.readers == Readers::Told);
        if let Some(theirs) = elsewhere.start.filter(|theirs| is_told || theirs.time > BEFORE_ALL) {
            self.ensure_group(group);
            agreed = Some(merged(own, self.adopt(lane, (group, topic), theirs, log_end).await?));
        }
        // Also a member may have committed meanwhile.
        self.firsts_by(lane, group, queues, asker, (agreed, commits || elsewhere.has_offsets)).await
    }

    /// By queue id: where the group stands in the queues without an offset, for the undo of a reset. Where a member would
    /// choose, that is known only of a group with offsets, whose lag counts the whole queue.
    pub(crate) async fn unstored(
        self,
        lane: &Lane,
        (group, topic): (&str, &str),
        only: Option<i32>,
    ) -> Result<Vec<(i32, i64)>, BrokerError> {
        let ids = 0..self.tables.topic_directory.get(topic).map_or(0, |topic| topic.read_queues());
        let is_unstored = |id: &i32| self.tables.offsets().committed_offset(group, topic, *id).is_none();
        let ids = ids.filter(|id| only.is_none_or(|only| only == *id)).filter(is_unstored);
        let queues = Vec::from_iter(ids.map(|id| QueueKey::new(topic, id)));
        let firsts = self.firsts(lane, group, &queues, Asker::Other).await?;
        let has_offsets = self.has_offsets(group, topic);
        let position = |(queue, first): (QueueKey, First)| match first {
            First::At(offset) | First::Open(Some(Choice { owed_from: offset, .. })) => Some((queue.queue_id, offset)),
            First::Open(None) => {
                has_offsets.then(|| (queue.queue_id, offsets::min(self.log, topic, queue.queue_id).0 as i64))
            }
        };
        Ok(queues.into_iter().zip(firsts).filter_map(position).collect())
    }

    /// `commits` says that the group has an offset somewhere in the topic.
    async fn firsts_by(
        self,
        lane: &Lane,
        group: &str,
        queues: &[QueueKey],
        asker: Asker,
        (start, commits): (Option<GroupStart>, bool),
    ) -> Result<Vec<First>, BrokerError> {
        let young_at = match start.filter(|start| start.readers == Readers::Told) {
            Some(start) => start.with_young.then_some(start.log_end),
            None => (asker != Asker::Member { takes_young: false }).then(|| self.log.store.end().0),
        };
        let mut firsts = Vec::new();
        for queue in queues {
            // Until the other replica groups have said who consumes a new topic, any group may be owed all of it.
            let young_at = if self.is_unseeded(&queue.topic) && young_at.is_some() { Some(0) } else { young_at };
            let start = start.filter(|_| {
                self.tables.topic_directory.get(&queue.topic).is_some_and(|it| it.has_queue(queue.queue_id))
            });
            firsts.push(match (self.stored_or_young(lane, group, queue, young_at).await?, start) {
                (Some(offset), _) => First::At(offset),
                (None, None) => First::Open(None),
                (None, Some(start)) => {
                    let owed_from = self.first_owed(lane, queue, &start).await?;
                    let is_late = self.node.wall().since(start.time) > FIRST_REBALANCE_MS;
                    match start.readers == Readers::Told || start.deletion.is_some() {
                        true => First::At(owed_from),
                        false if commits => First::Open(Some(Choice { owed_from, remedy: Remedy::Reset })),
                        false => First::Open(is_late.then_some(Choice { owed_from, remedy: Remedy::Count })),
                    }
                }
            });
        }
        Ok(firsts)
    }

    /// The group's offset. If it has none: 0 in a queue that was young when the log ended at `young_at`.
    async fn stored_or_young(
        self,
        lane: &Lane,
        group: &str,
        key: &QueueKey,
        young_at: Option<u64>,
    ) -> Result<Option<i64>, BrokerError> {
        let Starts { log, tables, .. } = self;
        let (topic, queue_id) = (&*key.topic, key.queue_id);
        let is_new = || tables.offsets().committed_offset(group, topic, queue_id).is_none();
        let queue = log.queue(topic, queue_id);
        let first_is_recent = match young_at.filter(|_| is_new()) {
            Some(log_end) => self.was_young(lane, queue.clone(), log_end).await,
            None => false,
        };
        // A group owes all its retries. In other topics, a queue whose first message is in the bucket is not young.
        let min = |queue: &ConsumeQueue| if is_retry_topic(topic) { log.store.oldest(queue) } else { queue.min() };
        let facts = QueueFacts {
            topic_exists: tables.topic_directory.get(topic).is_some_and(|it| it.has_queue(queue_id) || queue.is_some()),
            min: queue.as_ref().map_or(0, |queue| min(queue).0 as i64),
            max: queue.as_ref().map_or(0, |queue| queue.max().0 as i64),
            first_is_recent,
        };
        if is_new() && !tables.offsets().knows_who_is_new() {
            // Whoever took this for "none" would begin at its start policy (OTH-6).
            return Err(BrokerError::NotSyncedYet);
        }
        Ok(tables.offsets().query(group, (topic, queue_id), young_at.is_some(), facts))
    }

    /// Whether the queue is empty, or its first message is still stored and was recent when the log ended at `log_end`.
    pub(crate) async fn was_young(self, lane: &Lane, queue: Option<Arc<ConsumeQueue>>, log_end: u64) -> bool {
        let Some(queue) = queue.filter(|queue| queue.max().0 > 0) else { return true };
        let store = Arc::clone(&self.log.store);
        queue.min().0 == 0 && lane.run(move || store.was_recent(&queue, QueueOffset(0), log_end)).await
    }

    /// Where a group with this start begins in a queue.
    pub(crate) async fn first_by(self, lane: &Lane, key: &QueueKey, start: &GroupStart) -> Result<i64, BrokerError> {
        let queue = self.log.queue(&key.topic, key.queue_id);
        match start.with_young && self.was_young(lane, queue, start.log_end).await {
            true => Ok(0),
            false => self.first_owed(lane, key, start).await,
        }
    }

    /// The first message that was stored after the start, or else the queue's end.
    async fn first_owed(self, lane: &Lane, key: &QueueKey, start: &GroupStart) -> Result<i64, BrokerError> {
        let log = self.log;
        let Some(queue) = log.queue(&key.topic, key.queue_id) else { return Ok(0) };
        let oldest = log.store.oldest(&queue);
        if start.time <= BEFORE_ALL || start.deletion.is_some() {
            return Ok(oldest.0 as i64);
        }
        let GroupStart { time, log_end, .. } = *start;
        let (store, local) = (Arc::clone(&log.store), Arc::clone(&queue));
        let search =
            move || Ok::<_, StoreError>((store.first_after(&local, time, log_end)?, earliest_store_time(&store)));
        let (first, log_begins) = lane.run(search).await.map_err(|error| store_failure(&error))?;
        crate::sometimes!(first < queue.max(), "a new group was owed messages from before its first heartbeat");
        if first > queue.min() || oldest >= queue.min() || log_begins.is_some_and(|begins| begins <= time) {
            return Ok(first.0 as i64);
        }
        let in_bucket = log.offset_by_time(lane, &queue, time.plus(1), Boundary::Lower).await;
        Ok(in_bucket.map_err(|error| store_failure(&error))?.min(first).0 as i64)
    }

    fn is_unseeded(self, topic: &str) -> bool {
        let tables = self.tables;
        let is_noted = tables.offsets().committed_offset(UNSEEDED_GROUP, topic, 0).is_some();
        is_noted || tables.neighbours.exist() && tables.topics().unseeded().contains(topic)
    }
}
