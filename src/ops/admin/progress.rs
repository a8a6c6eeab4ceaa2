//! Computes consumer groups' offsets and lag in each queue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::broker::clients::Clients;
use crate::broker::directory::Directory;
use crate::broker::groups::GroupView;
use crate::broker::lite::LiteGroup;
use crate::broker::offsets::OffsetTable;
use crate::broker::pop::Book;
use crate::broker::topics::{QUEUES_MAX, TopicView};
use crate::broker::{BrokerError, QueueKey};
use crate::env::Millis;
use crate::proto::QueueOffset;
use crate::proto::body::reports::QueueProgress;
use crate::proto::body::stats::{ConsumeStatsList, OffsetWrapper, QueryConsumeTimeSpanBody, QueueTimeSpan};
use crate::proto::body::{ConsumeStats, MessageModel, MessageQueue};
use crate::store::{Boundary, ConsumeQueue, Store};

use super::filtered::{Selection, subscription_of};
use super::lite::{Backlog, backlog_by_queue};
use super::runtime::earliest_store_time;
use super::unreadable;
use crate::actors::state::Tables;
use crate::broker::admin::statistics::Statistics;
use crate::ops::offsets::{unconsumed, unfinished_removed_queues};
use crate::ops::pop::retries::received_topics;
use crate::proto::message::names;

/// Selects the topics for which a consumer group's progress is requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted<'a> {
    /// All topics in which the group has offsets.
    All,
    /// A single topic.
    Topic(&'a str),
    /// Several topics, separated by semicolons.
    List(&'a str),
}

impl<'a> Wanted<'a> {
    /// Builds the selection from a request's fields `topic` and `topicList`. An empty field is treated as absent.
    pub fn of(topic: Option<&'a str>, list: Option<&'a str>) -> Wanted<'a> {
        match (topic, list) {
            (Some(topic), _) if !topic.trim().is_empty() => Wanted::Topic(topic),
            (_, Some(list)) if !list.trim().is_empty() => Wanted::List(list),
            _ => Wanted::All,
        }
    }

    pub(super) fn topics(self, group: &str, offsets: &OffsetTable) -> Vec<Arc<str>> {
        match self {
            Wanted::All => offsets.topics_of(group).cloned().collect(),
            Wanted::Topic(topic) => vec![topic.into()],
            Wanted::List(list) => {
                list.split(';').map(str::trim).filter(|topic| !topic.is_empty()).map(Arc::from).collect()
            }
        }
    }
}

/// A consumer group's offsets in the queues of one topic.
#[derive(Debug)]
pub struct Progress {
    topic: Arc<TopicView>,
    group: Arc<str>,
    /// The committed and the pulled offset of each queue, indexed by queue id.
    queues: Vec<(i64, i64)>,
    /// The oldest unacknowledged offset, by queue id, in the queues that the group consumes by POP.
    oldest: BTreeMap<i32, i64>,
    /// The ids of the queues that were removed from the topic before the group had consumed all their messages.
    removed: Vec<i32>,
    selection: Option<Selection>,
}

impl Progress {
    /// Collects the offsets of `group` in all queues of `topic`. A queue without a committed offset has 0.
    pub fn of(topic: Arc<TopicView>, group: &str, offsets: &OffsetTable) -> Progress {
        let queue = |id: i32| {
            let committed = offsets.committed_offset(group, topic.name(), id).unwrap_or(0).max(0);
            (committed, offsets.pulled_offset(group, topic.name(), id).unwrap_or(0).max(committed))
        };
        let count =
            offsets.offsets(group, topic.name()).map(|(id, _)| id.saturating_add(1)).fold(topic.queues(), i32::max);
        let queues = (0..count.min(QUEUES_MAX.max(topic.queues()))).map(queue).collect();
        Progress { topic, group: group.into(), queues, oldest: BTreeMap::new(), removed: Vec::new(), selection: None }
    }

    /// Returns the topic's name.
    pub fn topic(&self) -> &Arc<str> {
        self.topic.name()
    }

    /// Iterates over the committed and pulled offsets of the first `count` queues, and of removed queues that still
    /// have unconsumed messages. A group without an offset stands at its queue's origin.
    fn rows<'a>(&'a self, store: &'a Store, count: i32) -> impl Iterator<Item = (i32, (i64, i64))> + 'a {
        let rows = (0..).zip(&self.queues).filter(move |(id, _)| *id < count || self.removed.binary_search(id).is_ok());
        rows.map(|(id, &(committed, pulled))| {
            let origin = store.origin(self.topic.name(), id);
            (id, (committed.max(origin), pulled.max(origin)))
        })
    }

    /// Takes the offsets from the POP state in the queues that the group consumes by POP. The lag there is the
    /// undelivered plus the unacknowledged messages, wherever those are in the queue.
    pub(super) fn follow(&mut self, book: &Book) {
        for (id, offsets) in (0..).zip(&mut self.queues) {
            if let Some(ledger) = book.get(&self.group, &QueueKey::new(Arc::clone(self.topic.name()), id)) {
                *offsets = ((ledger.next() - ledger.open() as u64) as i64, ledger.next() as i64);
                self.oldest.insert(id, ledger.oldest() as i64);
            }
        }
    }

    pub(super) fn selection(&self) -> Option<&Selection> {
        self.selection.as_ref()
    }

    pub(super) fn view(&self) -> &TopicView {
        &self.topic
    }

    /// The offsets in each queue that the group reads, with that queue if it has ever held a message.
    pub(super) fn queues<'a>(
        &'a self,
        store: &'a Store,
    ) -> impl Iterator<Item = (QueueProgress, Option<Arc<ConsumeQueue>>)> + 'a {
        self.rows(store, self.topic.read_queues()).map(|(id, (committed, pulled))| {
            let stored = store.queue(self.topic.name(), id as u32);
            let (begin, end) =
                stored.as_ref().map_or((0, 0), |queue| (store.oldest(queue).0 as i64, queue.max().0 as i64));
            let open = self.oldest.get(&id);
            let oldest = begin.max(*open.unwrap_or(&committed));
            let is_shared = open.is_some();
            let mut queue =
                QueueProgress { queue: id, begin, end, committed, pulled, oldest, is_shared, ..Default::default() };
            if let Some((selection, stored)) = self.selection.as_ref().zip(stored.as_ref()) {
                selection.apply(&mut queue, store, stored);
            }
            (queue, stored)
        })
    }

    /// The group's lag. Messages that have expired do not count.
    pub(crate) fn lag(&self, store: &Store, wall: Millis) -> Lag {
        let mut lag = Lag::default();
        for (mut queue, stored) in self.queues(store) {
            queue.note_ages(store, stored.as_deref(), wall);
            lag.in_flight += queue.in_flight() as u64;
            lag.ready += (queue.lag() - queue.in_flight()) as u64;
            lag.age_ms = lag.age_ms.max(queue.oldest_ms.unwrap_or(0) as u64);
            lag.ready_age_ms = lag.ready_age_ms.max(queue.unread_ms.unwrap_or(0) as u64);
        }
        lag
    }
}

impl QueueProgress {
    /// Sets the ages of the oldest unconsumed and the oldest unpulled message, from their store times in the log.
    pub(super) fn note_ages(&mut self, store: &Store, queue: Option<&ConsumeQueue>, wall: Millis) {
        let age = |offset| stored_at(store, queue, offset).ok().flatten().map(|time| wall.since(time) as i64);
        self.oldest_ms = age(self.oldest);
        self.unread_ms = age(self.pulled.max(self.oldest)).filter(|_| self.lag() > self.in_flight());
    }
}

/// The messages of a topic that a group has not committed.
#[derive(Default)]
pub(crate) struct Lag {
    /// The number of uncommitted messages that the group has already pulled.
    pub in_flight: u64,
    /// The number of messages that the group has not pulled yet.
    pub ready: u64,
    /// The age of the oldest uncommitted message.
    pub age_ms: u64,
    /// The age of the oldest message that the group has not pulled yet.
    pub ready_age_ms: u64,
}

/// Returns a group's offsets in the selected topics. Leaves out topics that do not exist and, if the group has members,
/// topics that they do not subscribe to.
pub fn progress(
    group: &str,
    wanted: Wanted<'_>,
    topics: &Directory<TopicView>,
    clients: &Clients,
    offsets: &OffsetTable,
) -> Vec<Progress> {
    let info = clients.consumers.info(group);
    let subscribed = |topic: &str| {
        info.as_ref().is_none_or(|info| {
            info.subscriptions.is_empty() || info.subscriptions.iter().any(|known| known.topic == topic)
        })
    };
    let wanted = wanted.topics(group, offsets);
    let existing = wanted.iter().filter(|topic| subscribed(topic)).filter_map(|topic| topics.get(topic));
    existing.map(|topic| Progress::of(topic, group, offsets)).collect()
}

/// Like [`progress`], from a broker's tables. Also includes the group's unconsumed messages in removed queues and in
/// its retry topics.
pub(crate) fn progress_of(tables: &Tables, store: &Store, group: &str, wanted: Wanted<'_>) -> Vec<Progress> {
    let has_ledgers = tables.ledgers.has_any() && tables.is_master();
    let popped: Option<BTreeSet<_>> =
        has_ledgers.then(|| tables.ledgers.read(|book| book.topics_of(group).cloned().collect())).flatten();
    let clients = tables.clients();
    let offsets = tables.offsets();
    // Broadcasting consumers keep their offsets locally. Any offsets that a reset has stored at the broker never
    // advance, so they would show a false lag.
    let broadcasts = clients.consumers.info(group).is_some_and(|it| it.message_model == MessageModel::Broadcasting);
    if broadcasts && wanted == Wanted::All {
        return Vec::new();
    }
    let mut all = progress(group, wanted, &tables.topic_directory, &clients, &offsets);
    for topic in wanted.topics(group, &offsets).iter().filter(|topic| !clients.consumers.is_subscribed(group, topic)) {
        if is_pulled_by_member(group, topic, &clients, &offsets, tables.now())
            && all.iter().all(|it| it.topic() != topic)
        {
            all.extend(tables.topic_directory.get(topic).map(|topic| Progress::of(topic, group, &offsets)));
        }
    }
    let subscriptions = Vec::from_iter(all.iter().map(|one| subscription_of(&clients, group, one.topic())));
    drop(clients);
    if wanted == Wanted::All {
        // Add the topics that only the POP state knows. The offset table lists them only once the POP journal records
        // are durable, also after a crash.
        let mut unpublished = popped.unwrap_or_default();
        offsets.topics_of(group).for_each(|topic| _ = unpublished.remove(topic));
        let topics = unpublished.iter().filter_map(|topic| tables.topic_directory.get(topic));
        all.extend(topics.map(|topic| Progress::of(topic, group, &offsets)));
        let received = offsets.topics_of(group).flat_map(|topic| received_topics(tables, group, topic));
        for name in received.map(|(_, name)| name).chain([names::retry_topic(group)]) {
            let has_unconsumed =
                store.queues_of(&name).iter().any(|queue| !unconsumed(store, &offsets, group, queue).is_empty());
            if has_unconsumed && all.iter().all(|one| **one.topic() != name) {
                all.extend(tables.topic_directory.get(&name).map(|topic| Progress::of(topic, group, &offsets)));
            }
        }
    }
    all.iter_mut().for_each(|one| one.removed = unfinished_removed_queues(store, &offsets, group, &one.topic));
    drop(offsets);
    all.iter_mut()
        .zip(subscriptions)
        .for_each(|(one, subscription)| one.selection = subscription.and_then(Selection::of));
    if has_ledgers {
        tables.ledgers.read(|book| all.iter_mut().for_each(|one| one.follow(book)));
    }
    if let Some(view) = tables.group_directory.get(group) {
        follow_lite_group(tables, store, &view, wanted, &mut all);
    }
    all
}

/// Whether a connected member has recently pulled the topic. This finds consumers that assign queues to themselves,
/// whose heartbeats have no subscription.
fn is_pulled_by_member(group: &str, topic: &str, clients: &Clients, offsets: &OffsetTable, now: Millis) -> bool {
    let mut owners = offsets.offsets(group, topic).filter_map(|(id, _)| offsets.activity(group, topic, id)?.owner(now));
    owners.any(|owner| clients.consumers.connection_of(group, owner).is_some())
}

/// Adds a lite group's progress in its parent topic. The group has no offsets in the parent's queues, so each queue's
/// lag is the group's backlog in the lite topics sent to that queue. Only a master knows that backlog.
fn follow_lite_group(tables: &Tables, store: &Store, group: &GroupView, wanted: Wanted<'_>, all: &mut Vec<Progress>) {
    let Some(lite) = LiteGroup::of(group.config()) else { return };
    let is_wanted = wanted == Wanted::All || all.iter().any(|one| **one.topic() == *lite.parent);
    all.retain(|one| **one.topic() != *lite.parent);
    let Some(parent) = tables.topic_directory.get(lite.parent).filter(|_| is_wanted && tables.is_master()) else {
        return;
    };
    let backlogs = backlog_by_queue(tables, store, group.name(), lite);
    let mut progress = Progress::of(parent, group.name(), &tables.offsets());
    for (id, offsets) in (0..).zip(&mut progress.queues) {
        let Backlog { unread, open, stored_by } = backlogs.get(&id).copied().unwrap_or_default();
        let end = store.stored_end(lite.parent, id);
        *offsets = ((end - unread - open).max(0), (end - unread).max(0));
        // Estimate the oldest unconsumed message's offset in the parent's queue in two ways: from the size of the
        // backlog, and from its store time. Neither is before the true offset, so the reported age is a lower bound.
        let queue = stored_by.zip(store.queue(lite.parent, id as u32));
        let by_time = queue.and_then(|(time, queue)| store.offset_by_time(&queue, time, Boundary::Lower).ok());
        progress.oldest.insert(id, by_time.map_or(offsets.0, |offset| offsets.0.min(offset.0 as i64)));
    }
    all.push(progress);
}

/// Builds RocketMQ's `ConsumeStats`: the offsets and the lag of each read queue.
pub fn consume_stats(
    broker: &str,
    store: &Store,
    statistics: &Statistics,
    progress: &[Progress],
) -> Result<ConsumeStats, BrokerError> {
    let mut stats = ConsumeStats::default();
    for one in progress {
        add(&mut stats, broker, store, statistics, one, one.topic.read_queues())?;
    }
    Ok(stats)
}

/// Builds RocketMQ's `ConsumeStatsList`, with one entry per group and, within it, one per topic. With `ordered_only`,
/// includes only ordered topics.
pub fn broker_consume_stats(
    broker: &str,
    address: &str,
    store: &Store,
    statistics: &Statistics,
    progress: &[Progress],
    ordered_only: bool,
) -> Result<ConsumeStatsList, BrokerError> {
    let mut list = ConsumeStatsList { broker_addr: address.to_owned(), ..ConsumeStatsList::default() };
    let mut groups: BTreeMap<&str, Vec<ConsumeStats>> = BTreeMap::new();
    for one in progress.iter().filter(|one| !ordered_only || one.topic.is_order()) {
        let mut stats = ConsumeStats::default();
        add(&mut stats, broker, store, statistics, one, one.topic.queues())?;
        list.total_diff = list.total_diff.saturating_add(stats.total_diff());
        list.total_inflight_diff = list.total_inflight_diff.saturating_add(stats.total_inflight_diff());
        groups.entry(&one.group).or_default().push(stats);
    }
    list.consume_stats_list =
        groups.into_iter().map(|(group, stats)| BTreeMap::from([(group.to_owned(), stats)])).collect();
    Ok(list)
}

fn add(
    stats: &mut ConsumeStats,
    broker: &str,
    store: &Store,
    statistics: &Statistics,
    progress: &Progress,
    queues: i32,
) -> Result<(), BrokerError> {
    let topic = progress.topic.name();
    for (id, (committed, pulled)) in progress.rows(store, queues) {
        let queue = store.queue(topic, id as u32);
        let offset = OffsetWrapper {
            broker_offset: queue.as_ref().map_or(0, |queue| queue.max().0 as i64),
            consumer_offset: committed,
            last_timestamp: stored_at(store, queue.as_deref(), committed - 1)?.map_or(0, |time| time.0),
            pull_offset: pulled,
        };
        stats.offset_table.insert(message_queue(broker, topic, id), offset);
    }
    stats.consume_tps += statistics.get_rate(topic, &progress.group);
    Ok(())
}

/// Returns, for each write queue, the store times of its oldest and newest message and of the group's last consumed
/// one, and how long the group's next message has waited. A missing message has the time −1, as in RocketMQ.
pub fn consume_time_span(
    broker: &str,
    store: &Store,
    progress: &Progress,
    wall: Millis,
) -> Result<QueryConsumeTimeSpanBody, BrokerError> {
    let topic = progress.topic.name();
    let mut body = QueryConsumeTimeSpanBody::default();
    for (id, (committed, _)) in (0..progress.topic.write_queues()).zip(&progress.queues) {
        let queue = store.queue(topic, id as u32);
        let stored = |offset: i64| stored_at(store, queue.as_deref(), offset);
        let time = |offset: i64| stored(offset).map(|time| time.map_or(-1, |time| time.0));
        let (min, max) = queue.as_ref().map_or((0, 0), |queue| (store.oldest(queue).0 as i64, queue.max().0 as i64));
        let min_time_stamp = time(min)?;
        let waiting_since = stored((*committed).max(min))?;
        body.consume_time_span_set.push(QueueTimeSpan {
            consume_time_stamp: if *committed > 0 { time(committed - 1)? } else { min_time_stamp },
            delay_time: waiting_since.map_or(0, |since| wall.since(since) as i64),
            max_time_stamp: time(max - 1)?,
            message_queue: message_queue(broker, topic, id),
            min_time_stamp,
        });
    }
    Ok(body)
}

/// Returns when the message at `offset` was stored, or `None` if there is no such message. Reports never wait for
/// object storage, so a message there may be older than the returned time.
pub(super) fn stored_at(
    store: &Store,
    queue: Option<&ConsumeQueue>,
    offset: i64,
) -> Result<Option<Millis>, BrokerError> {
    match (queue, u64::try_from(offset)) {
        (Some(queue), Ok(offset)) if offset < queue.min().0 && offset >= store.oldest(queue).0 => {
            Ok(store.time_in_bucket(queue, offset).or_else(|| earliest_store_time(store)))
        }
        (Some(queue), Ok(offset)) => store.store_time(queue, QueueOffset(offset)).map_err(unreadable),
        _ => Ok(None),
    }
}

pub(super) fn message_queue(broker: &str, topic: &str, queue_id: i32) -> MessageQueue {
    MessageQueue { broker_name: broker.to_owned(), queue_id, topic: topic.to_owned() }
}
