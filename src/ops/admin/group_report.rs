//! Builds the full report on one consumer group, and the summaries of all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::clients::consumer_connections;
use super::lite::without_subscriber;
use super::progress::{Progress, Wanted, progress_of, stored_at};
use super::retries::RetryCounter;
use super::unreadable;
use crate::actors::broker::delayed::new_letters;
use crate::actors::state::{Log, Node, Peers, Tables};
use crate::broker::groups::GroupView;
use crate::broker::lite::LiteGroup;
use crate::broker::offsets::{PACE_WINDOW_MS, Pace};
use crate::broker::pop::Holder;
use crate::broker::tier::HOUR_MS;
use crate::broker::topics::TopicView;
use crate::broker::{BrokerError, QueueKey};
use crate::maps::CollectMap;
use crate::ops::misses;
use crate::proto::body::reports::{
    Barrier, Finishing, GroupReport, GroupSummary, LATELY_MS, MixedReaders, QueueProgress, TopicProgress,
};
use crate::proto::body::{MessageModel, permission};
use crate::proto::message::names;
use crate::store::{Boundary, ConsumeQueue};

/// The parts of a broker that reports on consumer groups need. The methods read the disk.
#[derive(Clone, Copy)]
pub(crate) struct GroupReporter<'a> {
    pub node: &'a Node,
    pub log: &'a Log,
    pub tables: &'a Tables,
    pub peers: &'a Peers,
    pub retries: &'a RetryCounter,
}

/// The client ids of a group's members, by the identity under which each holds POP leases.
pub(super) type Members = BTreeMap<Holder, Arc<str>>;

impl GroupReporter<'_> {
    pub(crate) fn summary(&self, group: &str) -> GroupSummary {
        let GroupReporter { node, log, tables, .. } = *self;
        let mut summary =
            GroupSummary { group: group.to_owned(), topics: self.known_topics(group), ..Default::default() };
        if let Some(info) = tables.clients().consumers.info(group) {
            let ids: BTreeSet<_> = info.members.iter().map(|member| member.client.to_string()).collect();
            summary.members = ids.into_iter().collect();
            summary.is_broadcasting = info.message_model == MessageModel::Broadcasting;
        }
        summary.has_missed = tables.offsets().misses(group).next().is_some();
        let view = tables.group_directory.get(group);
        let limit = view.as_ref().map(|view| view.limit()).unwrap_or_default();
        summary.is_paused = limit.is_paused;
        summary.rate = limit.rate;
        let view = view.filter(|_| tables.is_master());
        summary.idle_ms =
            view.map(
                |view| {
                    if summary.members.is_empty() { view.bounded_idle_ms(node.wall(), node.now()) as i64 } else { 0 }
                },
            );
        for progress in progress_of(tables, &log.store, group, Wanted::All) {
            summary.lag += progress.queues(&log.store).map(|(queue, _)| queue.lag()).sum::<i64>();
            summary.per_second += node.statistics.get_rate(progress.topic(), group);
            *summary.finished_per_second.get_or_insert(0.0) += self.finished_per_second(group, &progress);
        }
        summary
    }

    /// Returns the part of a group's report that needs no disk reads: its configuration, topics and recent access
    /// refusals. With `only`, no other topic is listed.
    pub(crate) fn settings(&self, group: &str, only: Option<&str>) -> GroupReport {
        let config = self.tables.group_directory.get(group).map(|view| view.config().clone());
        let has_offsets = |topic: &&str| self.tables.offsets().offsets(group, topic).next().is_some();
        let known_topics = match only {
            Some(_) => Vec::from_iter(only.filter(has_offsets).map(str::to_owned)),
            None => self.known_topics(group),
        };
        let rules = self.node.access.snapshot().rules;
        let refused = self.node.access.audit.consumers();
        let refusal = refused.lacking(&rules, group, &known_topics, self.node.now());
        let failed_login = refused.failed_login(&rules, group, &known_topics, self.node.now());
        GroupReport { config, known_topics, refusal, failed_login, ..GroupReport::default() }
    }

    pub(crate) fn report(&self, group: &str, topic: Option<&str>) -> Result<GroupReport, BrokerError> {
        let GroupReporter { node, log, tables, .. } = *self;
        let mut report = self.settings(group, None);
        self.add_members(&mut report, group);
        let members = self.members(group);
        let mut all = progress_of(tables, &log.store, group, Wanted::of(topic, None));
        let known = all.len();
        let sharing =
            report.members.iter().filter(|it| topic.is_none() && it.message_model == MessageModel::Clustering);
        for subscribed in sharing.flat_map(|members| members.subscription_table.keys()) {
            if !names::is_retry_topic(subscribed) && all.iter().all(|it| **it.topic() != **subscribed) {
                all.extend(progress_of(tables, &log.store, group, Wanted::Topic(subscribed)));
            }
        }
        for (at, progress) in all.iter().enumerate() {
            report.topics.push(TopicProgress { is_new: at >= known, ..self.topic(group, progress, &members)? });
        }
        if topic.is_none() {
            let left = report
                .known_topics
                .iter()
                .filter(|known| !names::is_retry_topic(known) && all.iter().all(|it| **it.topic() != ***known));
            let left = left.map(|left| self.left_topic(group, left, &members)).collect::<Result<Vec<_>, _>>()?;
            report.left_topics = left.into_iter().flatten().collect();
        }
        let mut effects = Vec::new();
        tables.account(&log.store, group, topic, &mut effects);
        tables.submit(effects);
        misses::report(tables, group, topic, &mut report);
        report.held_by_rate_ms = tables.throttles.held_ms(group).map(|ms| ms as i64);
        report.finishing = self.finishing(group, &all, &members);
        for dead in log.store.queues_of(&names::dlq_topic(group)) {
            let arrivals = self.arrivals(&dead, LATELY_MS)?;
            report.new_dead_letters += new_letters(log, tables, group, &dead, arrivals).map_err(unreadable)?;
        }
        if !node.role.is_slave() {
            let waiting = self.retries.count(node, log, tables, Some(group));
            report.retries_waiting = Some(waiting.into_values().sum::<u64>() as i64);
            let delayed = self.retries.count_delayed(node, log, tables, Some(group));
            report.retries_delayed = Some(delayed.into_values().sum::<u64>() as i64);
            report.failures = Some(all.iter().map(|it| node.statistics.failures(it.topic(), group) as i64).sum());
        }
        Ok(report)
    }

    fn left_topic(&self, group: &str, topic: &str, members: &Members) -> Result<Option<TopicProgress>, BrokerError> {
        let Some(topic) = self.tables.topic_directory.get(topic) else { return Ok(None) };
        let mut progress = Progress::of(topic, group, &self.tables.offsets());
        self.tables.ledgers.read(|book| progress.follow(book));
        self.topic(group, &progress, members).map(Some)
    }

    /// Returns each member's most recent POP acknowledgement in any queue, by client id.
    fn finishing(&self, group: &str, topics: &[Progress], members: &Members) -> BTreeMap<String, Finishing> {
        let mut newest = BTreeMap::<String, Finishing>::new();
        self.tables.ledgers.read(|book| {
            let ledgers = topics.iter().flat_map(keys_of).filter_map(|key| book.get(group, &key));
            for (holder, last) in ledgers.flat_map(|ledger| ledger.finishers()) {
                let Some(client) = members.get(holder) else { continue };
                let acknowledged_ms = self.node.now().since(last.at) as i64;
                let finishing =
                    Finishing { acknowledged_ms, delivered_ms: self.node.wall().since(last.delivered) as i64 };
                let known = newest.entry(client.to_string()).or_insert(finishing);
                if acknowledged_ms < known.acknowledged_ms {
                    *known = finishing;
                }
            }
        });
        newest
    }

    /// Returns the group's consumption rate in a topic, from the movement of its offsets. Offsets also pass
    /// filtered-out messages, so with a filter the rate is capped at the delivery rate.
    fn finished_per_second(&self, group: &str, progress: &Progress) -> f64 {
        let now = self.node.now();
        if let Some(pace) = self.lite_pace(group) {
            return pace.per_second(now).unwrap_or(0.0);
        }
        let rate = |key: QueueKey| {
            let received = self.tables.ledgers.read(|book| book.get(group, &key)?.pace().copied()).flatten();
            let pace = received.or_else(|| Some(self.tables.offsets().activity(group, &key.topic, key.queue_id)?.pace));
            pace?.per_second(now)
        };
        let passed = keys_of(progress).filter_map(rate).fold(0.0, |sum, rate| sum + rate);
        progress.selection().map_or(passed, |_| passed.min(self.node.statistics.get_rate(progress.topic(), group)))
    }

    /// Returns the consumption rate tracker of a lite group, which has a single one for all queues of its parent topic.
    fn lite_pace(&self, group: &str) -> Option<Pace> {
        self.lite_parent(group)?;
        self.tables.ledgers.read(|book| book.lite_pace(group)).flatten()
    }

    /// Returns the parent topic of a lite group. Returns `None` at a slave, because only a master tracks a lite group's
    /// progress.
    fn lite_parent(&self, group: &str) -> Option<String> {
        let view = self.tables.group_directory.get(group).filter(|_| self.tables.is_master())?;
        Some(LiteGroup::of(view.config())?.parent.to_owned())
    }

    fn known_topics(&self, group: &str) -> Vec<String> {
        let mut topics = Vec::from_iter(self.tables.offsets().topics_of(group).map(|topic| topic.to_string()));
        topics.extend(self.lite_parent(group).filter(|parent| !topics.contains(parent)));
        topics
    }

    fn add_members(&self, report: &mut GroupReport, group: &str) {
        let clients = self.tables.clients();
        report.members = consumer_connections(group, &clients).ok();
        let Some(info) = clients.consumers.info(group) else { return };
        if !info.conflicts.is_empty() || clients.consumers.has_differing_filters(group) {
            let all = info.members.iter().map(|member| (member.client.to_string(), member.subscribes_to()));
            report.differing = all.filter(|(_, subscriptions)| !subscriptions.is_empty()).collect_map();
        }
        let now = self.node.now();
        report.members_ms = info.members.iter().map(|member| now.since(member.joined) as i64).max();
        report.twins = clients.consumers.twins(group, now);
        let mixed = clients.consumers.mixed_members(group).into_iter().next();
        report.mixed = mixed.map(|it| MixedReaders { topic: it.topic, pulling: it.pulling, receiving: it.receiving });
    }

    pub(super) fn members(&self, group: &str) -> Members {
        let clients = self.tables.clients();
        let members = clients.consumers.info(group).into_iter().flat_map(|info| info.members);
        let members: Vec<_> = members.map(|it| (Arc::clone(&it.client), it.connection.id)).collect();
        drop(clients);
        let named = |(client, connection): (Arc<str>, _)| {
            let caller = self.peers.caller(connection);
            (Holder::of(&client, caller.as_ref().and_then(|caller| caller.name())), client)
        };
        members.into_iter().map(named).collect_map()
    }

    fn topic(&self, group: &str, progress: &Progress, members: &Members) -> Result<TopicProgress, BrokerError> {
        let GroupReporter { node, log, tables, .. } = *self;
        let topic = progress.view();
        let mut queues = Vec::new();
        let mut needs_bucket = false;
        let unpaused_ms = tables.group_directory.get(group).map_or(i64::MAX, |it| it.unpaused_ms(node.now()) as i64);
        for (mut queue, stored) in progress.queues(&log.store) {
            needs_bucket |= queue.lag() > 0 && stored.as_ref().is_some_and(|it| queue.committed < it.min().0 as i64);
            queue.note_ages(&log.store, stored.as_deref(), node.wall());
            let last_consumed = stored_at(&log.store, stored.as_deref(), queue.committed - 1)?;
            queue.last_consumed = last_consumed.map_or(0, |time| time.0);
            let key = QueueKey::new(Arc::clone(topic.name()), queue.queue);
            match queue.is_shared {
                true => self.add_ledger(&mut queue, group, &key, members),
                false => self.add_owner(&mut queue, group, &key, members),
            }
            // A queue that stood still during a pause is not stuck.
            queue.still_ms = queue.still_ms.map(|ms| ms.min(unpaused_ms));
            let arrivals = stored.map_or(Ok(0), |stored| self.arrivals(&stored, PACE_WINDOW_MS as i64))?;
            queue.in_per_second = Some(arrivals as f64 * 1000.0 / PACE_WINDOW_MS as f64);
            queues.push(queue);
        }
        if let Some(pace) = self.lite_pace(group) {
            let count = queues.len() as f64;
            for queue in &mut queues {
                queue.idle_ms = pace.idle_ms(node.now());
                queue.out_per_second = pace.per_second(node.now()).map(|rate| rate / count);
            }
        }
        let is_pulled =
            |queue: &QueueProgress| tables.offsets().pulled_offset(group, topic.name(), queue.queue).is_some();
        let is_asked_for = queues.iter().any(|queue| queue.is_shared || is_pulled(queue));
        let receives = queues.iter().any(|queue| queue.is_shared);
        for queue in &mut queues {
            queue.is_stranded = !receives && queue.queue >= topic.read_queues().max(topic.write_queues());
        }
        let in_removed_queues = queues.iter().filter(|queue| queue.is_stranded).map(QueueProgress::lag).sum();
        let is_untouched = tables.offsets().is_untouched(group, topic.name());
        let settings = node.settings();
        let usual_ms = (settings.config.file_reserved_time as i64).saturating_mul(HOUR_MS);
        let in_bucket_ms =
            log.tier.get().map_or(0, |_| i64::from(settings.config.tiered_store_file_reserved_time) * HOUR_MS);
        Ok(TopicProgress {
            topic: topic.name().to_string(),
            is_new: false,
            is_untouched,
            per_second: node.statistics.get_rate(topic.name(), group),
            finished_per_second: Some(self.finished_per_second(group, progress)),
            delivered: node.statistics.delivered(topic.name(), group) as i64,
            is_fifo: topic.message_type() == "FIFO",
            is_asked_for,
            unmatched: progress.selection().and_then(|it| it.unmatched(&log.store, &log.store.queues_of(topic.name()))),
            retention_ms: (!self.node.settings().config.keep_unread_messages)
                .then(|| usual_ms.max(topic.reserve_ms().unwrap_or(in_bucket_ms))),
            barrier: self.barrier(tables.group_directory.get(group).as_deref(), topic),
            bucket_failure: log.tier.get().filter(|_| needs_bucket).and_then(|tier| tier.read_failure()),
            deleted_unread: 0,
            without_subscriber: without_subscriber(tables, &log.store, group, topic.name()),
            unreachable: self.unreachable(topic),
            in_removed_queues,
            queues,
        })
    }

    /// Counts the messages in the topic's write queues that are not read queues, so that no consumer gets them.
    fn unreachable(&self, topic: &TopicView) -> i64 {
        let ids = topic.read_queues().max(0)..topic.write_queues();
        let stored = ids.filter_map(|id| self.log.store.queue(topic.name(), id as u32));
        stored.map(|queue| queue.max().0.saturating_sub(queue.min().0) as i64).sum()
    }

    fn barrier(&self, group: Option<&GroupView>, topic: &TopicView) -> Option<Barrier> {
        let barriers = [
            (group.is_some_and(|group| !group.consume_enabled()), Barrier::GroupDisabled),
            (!topic.is_readable(), Barrier::TopicNotReadable),
            (group.is_some_and(|group| group.is_read_forbidden(topic.name())), Barrier::TopicForbidden),
            (!permission::is_readable(self.node.settings().config.broker_permission), Barrier::BrokerNotReadable),
        ];
        barriers.into_iter().find_map(|(holds, barrier)| holds.then_some(barrier))
    }

    fn add_owner(&self, queue: &mut QueueProgress, group: &str, key: &QueueKey, members: &Members) {
        let now = self.node.now();
        let holder = self.tables.locks().holder(group, key, now).map(|holder| holder.client);
        queue.is_ordered = holder.is_some();
        let offsets = self.tables.offsets();
        let activity = offsets.activity(group, &key.topic, key.queue_id);
        let owner = holder.as_ref().or(activity.and_then(|activity| activity.owner(now)));
        queue.owner = owner.filter(|owner| members.values().any(|member| member == *owner)).map(|it| it.to_string());
        queue.still_ms = activity.map(|activity| activity.pace.still_ms(now) as i64);
        queue.idle_ms = activity.and_then(|activity| activity.pace.idle_ms(now));
        queue.out_per_second = activity.and_then(|activity| activity.pace.per_second(now));
    }

    fn add_ledger(&self, queue: &mut QueueProgress, group: &str, key: &QueueKey, members: &Members) {
        let now = self.node.now();
        let wall = self.node.wall();
        self.tables.ledgers.read(|book| {
            let Some(ledger) = book.get(group, key) else { return };
            let oldest = ledger.oldest_delivery(now);
            queue.is_ordered = ledger.is_ordered();
            queue.retrying = ledger.retrying(now) as i64;
            queue.is_oldest_retried = oldest.is_some_and(|it| it.is_retried);
            queue.owner = oldest.and_then(|it| members.get(&it.holder?)).map(|client| client.to_string());
            queue.out_per_second = ledger.pace().and_then(|pace| pace.per_second(now));
            queue.idle_ms = ledger.pace().and_then(|pace| pace.idle_ms(now));
            queue.still_ms = ledger.still_ms(now, wall).map(|ms| ms as i64);
        });
    }

    /// Counts the messages stored in a queue in the last `window_ms`, by their store timestamps.
    fn arrivals(&self, queue: &ConsumeQueue, window_ms: i64) -> Result<u64, BrokerError> {
        let store = &self.log.store;
        let wall = self.node.wall();
        let since = wall.plus(-window_ms);
        let end = queue.max().0;
        if stored_at(store, Some(queue), end as i64 - 1)?.is_none_or(|newest| newest < since) {
            return Ok(0);
        }
        let first = store.offset_by_time(queue, since, Boundary::Lower).map_err(unreadable)?;
        Ok(end.saturating_sub(first.0))
    }
}

fn keys_of(progress: &Progress) -> impl Iterator<Item = QueueKey> + '_ {
    (0..progress.view().read_queues()).map(|id| QueueKey::new(Arc::clone(progress.topic()), id))
}
