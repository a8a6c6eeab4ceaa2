//! The one rule for the offset at which a consumer group reads a queue (INV-OFF-3).
//!
//! A queue is *young* if it is empty, or its very first message is still stored and *recent*: so close to the log's end
//! that it counts as in memory (`accessMessageInMemoryMaxRatio`).
//!
//! - A group that has a committed offset reads from there.
//! - Otherwise it reads from the first message stored after it first subscribed to the topic, at any master. In a queue
//!   that was young at that time, it reads from offset 0.
//! - A group that has not subscribed yet reads all of a queue that is young now. In other queues its member chooses,
//!   and so does a member whose start policy the broker does not know.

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

/// Consumers that choose their own first offsets do so at their first rebalance, which happens within this time.
const FIRST_REBALANCE_MS: u64 = 30_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requester {
    /// A member of the group that uses the remoting protocol. With `takes_young`, it reads a queue from offset 0 if the
    /// queue's first message is still close enough to the log's end to count as in memory.
    Member { takes_young: bool },
    /// An admin tool, a POP receive, or a member whose heartbeat has not arrived yet.
    Other,
    /// The broker itself, which sets the first offsets of a group whose subscription time is recorded.
    Broker,
}

/// The offset at which a consumer group starts to read a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum First {
    At(i64),
    /// The consumer chooses the offset by its own start policy. If the group subscribed earlier, the [`Choice`] has the
    /// offset from which it must not skip messages.
    Open(Option<Choice>),
}

impl Starts<'_> {
    /// Returns the group's offset for QUERY_CONSUMER_OFFSET. On a "not found" error, clients apply their own start
    /// policy.
    pub(crate) async fn query(
        self,
        lane: &Lane,
        group: &str,
        queue: &QueueKey,
        connection: ConnectionId,
        zero_if_none: bool,
    ) -> Result<i64, BrokerError> {
        let tables = self.tables;
        // Consumers that start from a timestamp search for their first offset only if this query returns none.
        let searches = !is_retry_topic(&queue.topic)
            && offsets::max(self.log, &queue.topic, queue.queue_id).0 > 0
            && tables.clients().consumers.begins_by_time(group)
            && !self.is_unseeded(&queue.topic);
        let takes_young = zero_if_none && !searches;
        let member = tables.clients().consumers.member_over(group, connection).map(|it| (it.client.clone(), it.joined));
        let first = match (member.is_some(), takes_young) {
            (true, _) => self.first(lane, group, queue, Requester::Member { takes_young }).await?,
            (false, true) => self.first(lane, group, queue, Requester::Other).await?,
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
        requester: Requester,
    ) -> Result<First, BrokerError> {
        match self.stored_or_young(lane, group, queue, None).await? {
            Some(offset) => Ok(First::At(offset)),
            None => Ok(Box::pin(self.firsts(lane, group, std::slice::from_ref(queue), requester)).await?[0]),
        }
    }

    /// Returns where the group starts to read each of several queues of one topic. The other masters are queried once
    /// for an earlier subscription time, and only if a message would otherwise be skipped.
    pub(crate) async fn firsts(
        self,
        lane: &Lane,
        group: &str,
        queues: &[QueueKey],
        requester: Requester,
    ) -> Result<Vec<First>, BrokerError> {
        let Some(topic) = queues.first().map(|queue| &*queue.topic) else { return Ok(Vec::new()) };
        let own = match requester {
            Requester::Broker => self.stored(group, topic),
            _ => self.recorded(group, topic, requester),
        };
        let commits = self.has_offsets(group, topic);
        let firsts = self.firsts_by(lane, group, queues, requester, (own, commits)).await?;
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
        // Another master's subscription time of `BEFORE_ALL` (zero) means "read every stored message", but also stands
        // for an unknown time. Ignore it if the consumer chooses its first offset itself, so that the consumer's own
        // start policy applies.
        let broker_chooses = own.is_some_and(|own| own.readers == Readers::Told);
        if let Some(theirs) = elsewhere.start.filter(|theirs| broker_chooses || theirs.time > BEFORE_ALL) {
            self.ensure_group(group);
            agreed = Some(merged(own, self.adopt(lane, (group, topic), theirs, log_end).await?));
        }
        // Compute the offsets again: the subscription time may have changed, and a member may have committed meanwhile.
        self.firsts_by(lane, group, queues, requester, (agreed, commits || elsewhere.has_offsets)).await
    }

    /// Returns the group's effective position, by queue id, in the queues where it has no committed offset, so that a
    /// reset can be undone.
    ///
    /// Where a consumer would choose the offset itself, the position is known only if the group has other offsets in
    /// the topic. Its lag then covers the whole queue.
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
        let firsts = self.firsts(lane, group, &queues, Requester::Other).await?;
        let has_offsets = self.has_offsets(group, topic);
        let position = |(queue, first): (QueueKey, First)| match first {
            First::At(offset) | First::Open(Some(Choice { required_from: offset, .. })) => {
                Some((queue.queue_id, offset))
            }
            First::Open(None) => {
                has_offsets.then(|| (queue.queue_id, offsets::min(self.log, topic, queue.queue_id).0 as i64))
            }
        };
        Ok(queues.into_iter().zip(firsts).filter_map(position).collect())
    }

    /// Returns where the group starts to read each queue, given its recorded first subscription `start`. `commits` says
    /// whether the group has an offset anywhere in the topic.
    async fn firsts_by(
        self,
        lane: &Lane,
        group: &str,
        queues: &[QueueKey],
        requester: Requester,
        (start, commits): (Option<GroupStart>, bool),
    ) -> Result<Vec<First>, BrokerError> {
        let young_at = match start.filter(|start| start.readers == Readers::Told) {
            Some(start) => start.with_young.then_some(start.log_end),
            None => (requester != Requester::Member { takes_young: false }).then(|| self.log.store.end().0),
        };
        let mut firsts = Vec::new();
        for queue in queues {
            // Until the other replica groups have reported which groups consume a new topic, any group may need all its
            // messages.
            let young_at = if self.is_unseeded(&queue.topic) && young_at.is_some() { Some(0) } else { young_at };
            let start = start.filter(|_| {
                self.tables.topic_directory.get(&queue.topic).is_some_and(|it| it.has_queue(queue.queue_id))
            });
            firsts.push(match (self.stored_or_young(lane, group, queue, young_at).await?, start) {
                (Some(offset), _) => First::At(offset),
                (None, None) => First::Open(None),
                (None, Some(start)) => {
                    let required_from = self.first_after_start(lane, queue, &start).await?;
                    let is_late = self.node.wall().since(start.time) > FIRST_REBALANCE_MS;
                    match start.readers == Readers::Told || start.deletion.is_some() {
                        true => First::At(required_from),
                        false if commits => First::Open(Some(Choice { required_from, remedy: Remedy::Reset })),
                        false => First::Open(is_late.then_some(Choice { required_from, remedy: Remedy::Count })),
                    }
                }
            });
        }
        Ok(firsts)
    }

    /// Returns the group's committed offset. If it has none, returns 0 if the queue's first message is close enough to
    /// the log position `young_at` to have counted as in memory when the log ended there, and otherwise `None`.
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
        // A group must get all its retries, including those in object storage. In other topics, a queue whose first
        // message is only in object storage is too old to be read from offset 0.
        let min = |queue: &ConsumeQueue| if is_retry_topic(topic) { log.store.oldest(queue) } else { queue.min() };
        let facts = QueueFacts {
            topic_exists: tables.topic_directory.get(topic).is_some_and(|it| it.has_queue(queue_id) || queue.is_some()),
            min: queue.as_ref().map_or(0, |queue| min(queue).0 as i64),
            max: queue.as_ref().map_or(0, |queue| queue.max().0 as i64),
            first_is_recent,
        };
        if is_new() && !tables.offsets().knows_who_is_new() {
            // This slave has not copied its master's offsets yet. Return an error instead of "no offset", which would
            // make the client begin where its `consumeFromWhere` says (OTH-6).
            return Err(BrokerError::NotSyncedYet);
        }
        Ok(tables.offsets().query(group, (topic, queue_id), young_at.is_some(), facts))
    }

    /// Whether the queue is empty, or its first message is still stored and counted as in memory
    /// (`accessMessageInMemoryMaxRatio`) when the log ended at `log_end`.
    pub(crate) async fn was_young(self, lane: &Lane, queue: Option<Arc<ConsumeQueue>>, log_end: u64) -> bool {
        let Some(queue) = queue.filter(|queue| queue.max().0 > 0) else { return true };
        let store = Arc::clone(&self.log.store);
        queue.min().0 == 0 && lane.run(move || store.was_recent(&queue, QueueOffset(0), log_end)).await
    }

    /// Returns the first offset in a queue for a group whose first subscription is recorded as `start`.
    pub(crate) async fn first_by(self, lane: &Lane, key: &QueueKey, start: &GroupStart) -> Result<i64, BrokerError> {
        let queue = self.log.queue(&key.topic, key.queue_id);
        match start.with_young && self.was_young(lane, queue, start.log_end).await {
            true => Ok(0),
            false => self.first_after_start(lane, key, start).await,
        }
    }

    /// Returns the offset of the first message stored after the group first subscribed, or the end of the queue if
    /// there is none.
    async fn first_after_start(self, lane: &Lane, key: &QueueKey, start: &GroupStart) -> Result<i64, BrokerError> {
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
