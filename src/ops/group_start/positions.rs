//! Writes the positions that follow from a consumer group's start, and reads them for queries (INV-ACC-1).
//!
//! A queue is *young* if it is empty, or its very first message is still stored and *recent*: so close to the log's end
//! that it counts as in memory (`accessMessageInMemoryMaxRatio`). A group's first position is the first message stored
//! after its start, at any master. In a queue that was young at that time, it is the first message. A group that has not begun has no
//! position: it would read all of a queue that is young now, and in other queues its member chooses. For a topic's first
//! group, every queue is young, and begins with its oldest message.

use std::sync::Arc;

use super::{Starts, starts_max};
use crate::actors::broker::other_starts;
use crate::actors::state::{Lane, store_failure};
use crate::broker::groups::start::{BEFORE_ALL, RequestedStart, Wish, merged};
use crate::broker::offsets::{First, QueueFacts};
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Canary, ConnectionId, Millis};
use crate::ops::admin::runtime::earliest_store_time;
use crate::ops::offsets;
use crate::proto::body::group_history::{GroupStart, Readers};
use crate::proto::message::names::is_retry_topic;
use crate::proto::message::system::UNSEEDED_GROUP;
use crate::store::{Boundary, ConsumeQueue, StoreError};

/// Two masters' times for a group's first subscription are treated as equal if they differ by less than this, because
/// their clocks agree only roughly. Only provisional positions are then moved.
const SAME_START_MS: u64 = 1_000;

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
        let Starts { log, tables, .. } = self;
        let topic = &*queue.topic;
        // Consumers that start from a timestamp search for their first offset only if this query returns none.
        let searches = !is_retry_topic(topic)
            && log.queue(topic, queue.queue_id).is_some_and(|it| it.max() > it.origin())
            && tables.clients().consumers.begins_by_time(group)
            && !self.is_unseeded(topic);
        let takes_young = zero_if_none && !searches;
        let is_member = tables.clients().consumers.member_over(group, connection).is_some();
        let may_consume = is_member || zero_if_none;
        if may_consume && self.committed(group, queue).is_none() {
            let requested = self.requested_by(group, topic, connection);
            if is_member {
                let mut effects = Vec::new();
                self.record(&mut tables.groups(), group, topic, requested, &mut effects);
                Box::pin(self.wait_saved(effects)).await;
            }
            if let Some(offset) = Box::pin(self.find(lane, group, queue, requested)).await? {
                return Ok(offset);
            }
        }
        if may_consume && let Some(offset) = tables.offsets().uncommitted_from(group, queue) {
            crate::sometimes!("a member went on where its group's pulls began");
            return Ok(offset.max(offsets::min(log, topic, queue.queue_id).0 as i64));
        }
        // A slave checks no choice, so it leaves none.
        let is_told = self.stored(group, topic).is_some_and(|start| start.readers == Readers::Told);
        let min = if searches { -1 } else { offsets::min(log, topic, queue.queue_id).0 as i64 };
        let chooses =
            may_consume && !is_told && tables.is_master() && tables.offsets().leaves_choice(group, queue, min);
        let found = match (chooses, takes_young) {
            (false, _) => self.stored_or_young(lane, group, queue, takes_young).await?,
            (true, true) if self.stored(group, topic).is_some_and(|start| start.is_topics_first) => {
                self.committed(group, queue)
            }
            (true, true) => self.is_young(lane, queue).await.then(|| log.store.origin(topic, queue.queue_id)),
            (true, false) => None,
        };
        if chooses && found.is_none() {
            tables.offsets().await_choice(group, queue);
        }
        found.ok_or(if takes_young { BrokerError::OffsetNotFound } else { BrokerError::OffsetNotFoundNotZero })
    }

    /// Returns where the group reads a queue. `None` if it has not begun, and its consumer would choose.
    pub(crate) async fn position(self, lane: &Lane, group: &str, queue: &QueueKey) -> Result<Option<i64>, BrokerError> {
        if self.committed(group, queue).is_none() {
            let requested = RequestedStart::new(Wish::Unknown, 0);
            if let Some(offset) = Box::pin(self.find(lane, group, queue, requested)).await? {
                return Ok(Some(offset));
            }
        }
        self.stored_or_young(lane, group, queue, true).await
    }

    /// Returns where the group would read the queues in which it has no position, by queue id, so that a reset can be
    /// undone. A group that has offsets but no start is owed all of such a queue.
    pub(crate) async fn unstored(
        self,
        lane: &Lane,
        (group, topic): (&str, &str),
        only: Option<i32>,
    ) -> Result<Vec<(i32, i64)>, BrokerError> {
        let ids = 0..self.tables.topic_directory.get(topic).map_or(0, |topic| topic.read_queues());
        let mut queues =
            Vec::from_iter(ids.filter(|id| only.is_none_or(|it| it == *id)).map(|id| QueueKey::new(topic, id)));
        queues.retain(|queue| self.committed(group, queue).is_none());
        let mut found = Vec::new();
        for queue in queues {
            let oldest = self.has_offsets(group, topic).then(|| offsets::min(self.log, topic, queue.queue_id).0 as i64);
            found.extend(self.position(lane, group, &queue).await?.or(oldest).map(|offset| (queue.queue_id, offset)));
        }
        Ok(found)
    }

    /// Writes the position that a group lacks in `queue`, if it has begun here or at another master. If none is written,
    /// returns where its start or its `start` attribute would put it.
    async fn find(
        self,
        lane: &Lane,
        group: &str,
        queue: &QueueKey,
        requested: RequestedStart,
    ) -> Result<Option<i64>, BrokerError> {
        let topic = &*queue.topic;
        let has_queue = self.tables.topic_directory.get(topic).is_some_and(|it| it.has_queue(queue.queue_id));
        if !has_queue || !self.takes_start(topic) {
            return Ok(None);
        }
        let view = self.tables.group_directory.get(group);
        let by_policy =
            view.and_then(|view| self.start_for(&view, topic, (Some(view.start_policy()?), requested), None));
        let mut start = self.shared_start(group, topic);
        if start.is_none() && (by_policy.is_some() || !self.is_young(lane, queue).await) {
            start = self.agree(lane, group, topic, by_policy).await?;
        }
        self.write_positions(lane, group, topic).await?;
        match self.shared_start(group, topic).or(start) {
            Some(start) if start.readers == Readers::Told && self.committed(group, queue).is_none() => {
                Ok(Some(self.first_by(lane, queue, &start).await?.offset))
            }
            _ => Ok(None),
        }
    }

    /// Returns the topic's read queues in which a group that has begun has no position yet.
    pub(super) fn unset_queues(self, group: &str, topic: &str) -> Vec<QueueKey> {
        let tables = self.tables;
        let has_begun = tables.is_master() && self.shared_start(group, topic).is_some();
        let Some(view) = tables.topic_directory.get(topic).filter(|_| has_begun) else { return Vec::new() };
        let mut queues = Vec::from_iter((0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)));
        queues.retain(|queue| tables.offsets().may_begin(group, queue));
        queues.retain(|queue| !tables.has_ledger(group, queue));
        queues
    }

    /// Writes the group's position in each queue that has none, from its start. The other masters are asked for an
    /// earlier start only if a message would otherwise be left out.
    pub(crate) async fn write_positions(self, lane: &Lane, group: &str, topic: &str) -> Result<(), BrokerError> {
        let Starts { log, tables, .. } = self;
        let mut effects = Vec::new();
        if self.stored(group, topic).is_some_and(|start| start.deletion.is_some()) {
            tables.begin_awaited(&log.store, topic, &mut effects);
        }
        let queues = self.unset_queues(group, topic);
        let Some(own) = self.shared_start(group, topic).filter(|_| !queues.is_empty()) else {
            tables.submit(effects);
            return Ok(());
        };
        let mut firsts = self.firsts_by(lane, &queues, &own).await?;
        let oldest = |queue: &QueueKey| offsets::min(log, topic, queue.queue_id).0 as i64;
        if queues.iter().zip(&firsts).any(|(queue, first)| first.offset > oldest(queue)) {
            crate::sometimes!("a new group began in a queue that is no longer young");
            let agreed = self.agree(lane, group, topic, Some(own)).await?;
            if let Some(agreed) = agreed.filter(|agreed| *agreed != own) {
                firsts = self.firsts_by(lane, &queues, &agreed).await?;
            }
        }
        let is_given = own.readers != Readers::Choosing || !self.node.env.canary(Canary::OnlyPulledQueuesBegin);
        // The topic, the group or its start may have been deleted meanwhile.
        if is_given && self.stored(group, topic).is_some_and(|start| start.deletion == own.deletion) {
            queues.iter().zip(firsts).for_each(|(queue, first)| self.write(group, queue, first, &mut effects));
        }
        tables.submit(effects);
        Ok(())
    }

    /// Writes the group's first position in `queue`, unless it already has one.
    pub(crate) fn write(self, group: &str, queue: &QueueKey, first: First, out: &mut Vec<Effect>) {
        let end = offsets::max(self.log, &queue.topic, queue.queue_id).0 as i64;
        let origin = self.log.store.hold_origin(&queue.topic, queue.queue_id);
        let within = |offset: i64| offset.min(end).max(origin);
        let first = First { offset: within(first.offset), choice: first.choice.map(within) };
        let mut offsets = self.tables.offsets();
        if self.tables.topic_directory.get(&queue.topic).is_some() {
            offsets.begin_at(group, queue, first, out);
        }
    }

    /// Asks the other masters for the group's start, and merges theirs with `own`.
    pub(super) async fn agree(
        self,
        lane: &Lane,
        group: &str,
        topic: &str,
        own: Option<GroupStart>,
    ) -> Result<Option<GroupStart>, BrokerError> {
        if self.node.env.canary(Canary::StartNotAgreed) {
            return Ok(own);
        }
        let log_end = self.log.store.confirmed().0;
        let elsewhere = other_starts::ask(self.node, self.tables, group, topic).await;
        // Another master's time of `BEFORE_ALL` (zero) means "read every stored message", but also stands for an
        // unknown time. Ignore it if the consumer chooses its first offset itself, so that its own start policy applies.
        let broker_chooses = own.is_some_and(|own| own.readers == Readers::Told);
        let Some(theirs) = elsewhere.start.filter(|theirs| broker_chooses || theirs.time > BEFORE_ALL) else {
            return Ok(own);
        };
        self.ensure_group(group);
        let adopted = self.adopt(lane, (group, topic), theirs, log_end).await?;
        Ok(Some(merged(own, adopted)))
    }

    /// Merges another master's start with this master's, and returns the result. `log_end` is where this master's log
    /// ended before it asked the other one. It replaces the log position in `theirs`, which refers to the other log.
    pub(crate) async fn adopt(
        self,
        lane: &Lane,
        (group, topic): (&str, &str),
        theirs: GroupStart,
        log_end: u64,
    ) -> Result<GroupStart, BrokerError> {
        let Starts { node, tables, .. } = self;
        let has_offsets = self.has_offsets(group, topic);
        let is_first = theirs.is_first && !has_offsets;
        let is_topics_first = theirs.with_young && self.is_first_group(group, topic);
        let theirs =
            GroupStart { log_end, deletion: None, is_first, is_topics_first, ignores_store_times: false, ..theirs };
        let own = self.stored(group, topic);
        let agreed = merged(own, theirs);
        let is_same = |own: &GroupStart| own.readers == agreed.readers && own.time.since(agreed.time) < SAME_START_MS;
        let has_committed = has_offsets && !tables.offsets().is_all_provisional(group, topic);
        if let Some(own) = own.filter(|own| is_same(own) && has_committed) {
            return Ok(own);
        }
        if own == Some(agreed) || !tables.is_master() {
            return Ok(agreed);
        }
        crate::sometimes!("a master took over a group's start from another");
        let mut effects = Vec::new();
        // The time `BEFORE_ALL` also stands for an unknown one, so it moves no position back.
        if let Some(own) = own.filter(|own| own.readers != Readers::Broadcasting && agreed.time > BEFORE_ALL) {
            let ids = Vec::from_iter(tables.offsets().offsets(group, topic).map(|(id, _)| id));
            for queue in ids.into_iter().map(|id| QueueKey::new(topic, id)) {
                let [from, to] =
                    [self.first_by(lane, &queue, &agreed).await?, self.first_by(lane, &queue, &own).await?];
                let owed = from.choice.unwrap_or(from.offset)..to.choice.unwrap_or(to.offset);
                let began_after = own.is_first && own.readers == Readers::Told;
                tables.offsets().begin_earlier((group, &queue), owed, began_after, node.wall(), &mut effects);
            }
        }
        tables.groups().begin(group, topic, theirs, starts_max(node), &mut effects);
        tables.submit(effects);
        Ok(agreed)
    }

    async fn firsts_by(self, lane: &Lane, queues: &[QueueKey], start: &GroupStart) -> Result<Vec<First>, BrokerError> {
        let mut firsts = Vec::new();
        for queue in queues {
            firsts.push(self.first_by(lane, queue, start).await?);
        }
        Ok(firsts)
    }

    /// Returns the first position in a queue of a group with this start.
    pub(crate) async fn first_by(self, lane: &Lane, key: &QueueKey, start: &GroupStart) -> Result<First, BrokerError> {
        let Starts { node, log, .. } = self;
        let chooses = start.readers == Readers::Choosing;
        let queue = log.queue(&key.topic, key.queue_id);
        let origin = queue.as_ref().map_or(0, |queue| queue.origin().0 as i64);
        if node.env.canary(Canary::NewGroupAtEnd) && start.with_young {
            return Ok(First::at(queue.map_or(0, |queue| queue.max().0 as i64)));
        }
        // Until the other replica groups have reported which groups consume a new topic, any group may need all of it.
        if (start.with_young || chooses) && self.is_unseeded(&key.topic) && self.was_young(lane, queue.clone(), 0).await
        {
            return Ok(First::provisional_if(chooses, origin));
        }
        let is_young = start.with_young && self.was_young(lane, queue, start.log_end).await;
        if is_young && !chooses {
            return Ok(First::at(origin));
        }
        let after_start = self.first_after_start(lane, key, start).await?;
        let is_topics_first = start.with_young && start.is_topics_first;
        let takes_all = is_young || is_topics_first || start.is_from_oldest;
        let offset = if takes_all { offsets::min(log, &key.topic, key.queue_id).0 as i64 } else { after_start };
        crate::sometimes!(
            is_topics_first && offset < after_start,
            "a topic's first group got the messages of an old queue"
        );
        Ok(First { offset, choice: chooses.then_some(after_start) })
    }

    /// Returns the offset of the first message stored after the group first subscribed, or the end of the queue if
    /// there is none.
    async fn first_after_start(self, lane: &Lane, key: &QueueKey, start: &GroupStart) -> Result<i64, BrokerError> {
        let log = self.log;
        let Some(queue) = log.queue(&key.topic, key.queue_id) else { return Ok(0) };
        let oldest = log.store.oldest(&queue);
        if start.time <= BEFORE_ALL || start.deletion.is_some() || oldest >= queue.max() {
            return Ok(oldest.0 as i64);
        }
        let time = if start.ignores_store_times { Millis(i64::MAX) } else { start.time };
        let log_end = start.log_end;
        let (store, local) = (Arc::clone(&log.store), Arc::clone(&queue));
        let search =
            move || Ok::<_, StoreError>((store.first_after(&local, time, log_end)?, earliest_store_time(&store)));
        let (first, log_begins) = lane.run(search).await.map_err(|error| store_failure(&error))?;
        crate::sometimes!(first < queue.max(), "a new group was owed messages from before its first heartbeat");
        if first > queue.min() || oldest >= queue.min() || log_begins.is_some_and(|begins| begins <= start.time) {
            return Ok(first.0 as i64);
        }
        let in_bucket = log.offset_by_time(lane, &queue, start.time.plus(1), Boundary::Lower).await;
        Ok(in_bucket.map_err(|error| store_failure(&error))?.min(first).0 as i64)
    }

    /// Returns the group's position. If it has none and `takes_young`, returns the first offset of a young queue.
    async fn stored_or_young(
        self,
        lane: &Lane,
        group: &str,
        key: &QueueKey,
        takes_young: bool,
    ) -> Result<Option<i64>, BrokerError> {
        let Starts { log, tables, .. } = self;
        let (topic, queue_id) = (&*key.topic, key.queue_id);
        let is_young = takes_young && self.committed(group, key).is_none() && self.is_young(lane, key).await;
        let queue = log.queue(topic, queue_id);
        // A group must get all its retries, including those in object storage. In other topics, a queue whose first
        // message is only in object storage is too old to be read whole.
        let min = |queue: &ConsumeQueue| if is_retry_topic(topic) { log.store.oldest(queue) } else { queue.min() };
        let facts = QueueFacts {
            topic_exists: tables.topic_directory.get(topic).is_some_and(|it| it.has_queue(queue_id) || queue.is_some()),
            min: queue.as_ref().map_or(0, |queue| min(queue).0 as i64),
            max: queue.as_ref().map_or(0, |queue| queue.max().0 as i64),
            is_young,
        };
        if self.committed(group, key).is_none() && !tables.offsets().knows_who_is_new() {
            // This slave has not copied its master's offsets yet. Return an error instead of "no offset", which would
            // make the client begin where its `consumeFromWhere` says.
            return Err(BrokerError::NotSyncedYet);
        }
        let found = tables.offsets().query(group, (topic, queue_id), takes_young, facts);
        let takes_all = || takes_young && facts.topic_exists && self.is_first_group(group, topic);
        Ok(found.or_else(|| takes_all().then(|| offsets::min(log, topic, queue_id).0 as i64)))
    }

    async fn is_young(self, lane: &Lane, key: &QueueKey) -> bool {
        let log_end = if self.is_unseeded(&key.topic) { 0 } else { self.log.store.end().0 };
        self.was_young(lane, self.log.queue(&key.topic, key.queue_id), log_end).await
    }

    /// Whether the queue is empty, or its first message is still stored and counted as in memory
    /// (`accessMessageInMemoryMaxRatio`) when the log ended at `log_end`.
    pub(crate) async fn was_young(self, lane: &Lane, queue: Option<Arc<ConsumeQueue>>, log_end: u64) -> bool {
        let Some(queue) = queue.filter(|queue| queue.max() > queue.origin()) else { return true };
        let store = Arc::clone(&self.log.store);
        queue.min() == queue.origin() && lane.run(move || store.was_recent(&queue, queue.origin(), log_end)).await
    }

    fn is_unseeded(self, topic: &str) -> bool {
        let tables = self.tables;
        let is_noted = tables.offsets().committed_offset(UNSEEDED_GROUP, topic, 0).is_some();
        is_noted || tables.neighbours.exist() && tables.topics().unseeded().contains(topic)
    }

    /// The group's start, unless only broadcasting members have begun, who share no positions.
    pub(super) fn shared_start(self, group: &str, topic: &str) -> Option<GroupStart> {
        self.stored(group, topic).filter(|start| start.readers != Readers::Broadcasting)
    }

    fn committed(self, group: &str, queue: &QueueKey) -> Option<i64> {
        self.tables.offsets().committed_offset(group, &queue.topic, queue.queue_id)
    }

    fn has_offsets(self, group: &str, topic: &str) -> bool {
        self.tables.offsets().offsets(group, topic).next().is_some()
    }
}
