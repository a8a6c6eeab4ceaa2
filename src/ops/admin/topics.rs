//! Reports on single topics and groups.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::actors::state::{Log, Node, Tables, lite};
use crate::broker::BrokerError;
use crate::broker::clients::Clients;
use crate::broker::offsets::OffsetTable;
use crate::broker::tier::HOUR_MS;
use crate::broker::topics::{TopicTable, TopicView};
use crate::proto::QueueOffset;
use crate::proto::body::reports::TopicFigures;
use crate::proto::body::stats::TopicOffset;
use crate::proto::body::{GroupList, TopicList, TopicStatsTable};
use crate::proto::message::names;
use crate::store::Store;

use super::progress::{message_queue, stored_at};
use crate::broker::admin::statistics::Statistics;

/// The number of a queue's newest entries that are sampled to estimate its mean message size.
const SIZE_SAMPLE: usize = 32;

/// Returns the offsets of every queue of the topic, including queues that were never written.
pub fn topic_stats(
    broker: &str,
    topic: &str,
    view: Option<&TopicView>,
    store: &Store,
    statistics: &Statistics,
) -> Result<TopicStatsTable, BrokerError> {
    let view = view.ok_or_else(|| BrokerError::StatsTopicNotExist { topic: topic.to_owned() })?;
    let mut stats = TopicStatsTable { topic_put_tps: statistics.put_rate(topic), ..TopicStatsTable::default() };
    for id in 0..view.queues() {
        stats.offset_table.insert(message_queue(broker, topic, id), queue_offsets(store, topic, id)?);
    }
    Ok(stats)
}

/// The longer of the log's retention and the topic's own. With a bucket, a topic without its own has the bucket's.
fn retention_hours(node: &Node, store: &Store, topic: &TopicView) -> i64 {
    let settings = node.settings();
    let in_log = settings.config.file_reserved_time as i64;
    let in_bucket = store.tier.has_bucket().then_some(i64::from(settings.config.tiered_store_file_reserved_time));
    let own = topic.reserve_ms().map(|ms| ms / HOUR_MS);
    own.or(in_bucket).map_or(in_log, |hours| hours.max(in_log))
}

/// Returns a topic's traffic, message count and estimated size. With `in_detail`, also lists its queues and consumer
/// groups.
pub(crate) fn topic_figures(
    (node, log, tables): (&Node, &Log, &Tables),
    topic: &TopicView,
    in_detail: bool,
) -> Result<TopicFigures, BrokerError> {
    let name = topic.name();
    let mut figures = node.statistics.traffic(topic.name());
    let mut sampled_messages = 0_i64;
    let mut sampled_bytes = 0.0_f64;
    for id in 0..topic.queues() {
        let offsets = queue_offsets(&log.store, name, id)?;
        let messages = offsets.max_offset - offsets.min_offset;
        figures.messages += messages;
        if let Some(size) = mean_record_size(&log.store, name, id) {
            sampled_messages += messages;
            sampled_bytes += size * messages as f64;
        }
        figures.newest = figures.newest.max(offsets.last_update_timestamp);
        figures.queues.extend((in_detail || names::is_dlq_topic(name)).then_some(offsets));
    }
    // A queue that is only in object storage has no local entries to sample, so it gets the mean size of the other
    // queues.
    figures.estimated_bytes = match (figures.messages, sampled_messages) {
        (0, _) => Some(0),
        (_, 0) => None,
        (all, sampled) => Some((sampled_bytes / sampled as f64 * all as f64).round() as i64),
    };
    if in_detail {
        figures.retention_hours = Some(retention_hours(node, &log.store, topic));
        figures.groups = all_groups_of_topic(tables, name).group_list.into_iter().collect();
        let stored = log.store.queues_of(name);
        for id in stored.iter().map(|queue| queue.id() as i32).filter(|id| *id >= topic.queues()) {
            let offsets = queue_offsets(&log.store, name, id)?;
            if offsets.min_offset < offsets.max_offset {
                figures.removed_queues.insert(id, offsets);
            }
        }
    }
    Ok(figures)
}

/// Estimates a queue's mean record size from its newest entries, without reading a record. Returns `None` if it has no
/// readable entries on this disk.
fn mean_record_size(store: &Store, topic: &str, id: i32) -> Option<f64> {
    let queue = store.queue(topic, id as u32)?;
    let from = QueueOffset(queue.max().0.saturating_sub(SIZE_SAMPLE as u64));
    let mut entries = Vec::new();
    store.entries(&queue, from, SIZE_SAMPLE, &mut entries).ok()?;
    let bytes: f64 = entries.iter().map(|(_, entry)| f64::from(entry.size)).sum();
    (!entries.is_empty()).then(|| bytes / entries.len() as f64)
}

fn queue_offsets(store: &Store, topic: &str, id: i32) -> Result<TopicOffset, BrokerError> {
    let queue = store.queue(topic, id as u32);
    let (min, max) = queue.as_ref().map_or((0, 0), |queue| (store.oldest(queue).0 as i64, queue.max().0 as i64));
    let newest = match queue.as_deref() {
        // The newest message is only in object storage. If its time is unknown, report none: falling back to the local
        // log's age would make an idle queue look busy.
        Some(queue) if min < max && queue.min().0 as i64 >= max => store.time_in_bucket(queue, max as u64 - 1),
        queue => stored_at(store, queue, max - 1)?,
    };
    Ok(TopicOffset { last_update_timestamp: newest.map_or(0, |time| time.0), max_offset: max, min_offset: min })
}

/// Groups with a member that subscribes to the topic, and groups that have committed an offset in it.
pub fn groups_of_topic(topic: &str, clients: &Clients, offsets: &OffsetTable) -> GroupList {
    let known = clients.consumers.groups_of(topic).chain(offsets.groups_of(topic));
    GroupList { group_list: known.map(|group| group.to_string()).collect() }
}

/// Returns the groups of [`groups_of_topic`], plus the lite groups that are bound to the topic.
pub(crate) fn all_groups_of_topic(tables: &Tables, topic: &str) -> GroupList {
    let mut groups = groups_of_topic(topic, &tables.clients(), &tables.offsets());
    groups.group_list.extend(lite::groups_of(tables, topic).iter().map(|group| group.name().to_string()));
    groups
}

/// The topics a group has offsets of.
pub fn topics_of_group(group: &str, address: &str, offsets: &OffsetTable) -> TopicList {
    let topic_list = offsets.topics_of(group).map(|topic| topic.to_string()).collect();
    TopicList { broker_addr: Some(address.to_owned()), topic_list }
}

pub fn system_topics(topics: &TopicTable) -> TopicList {
    let system = topics.iter().map(|view| view.name()).filter(|name| topics.is_system(name));
    TopicList { topic_list: system.map(|name| name.to_string()).collect(), broker_addr: None }
}

/// Returns the topics that have queues in the store but no configuration, for the caller to delete. System topics are
/// never included.
pub fn unused_topics(stored: &[Arc<str>], topics: &TopicTable) -> BTreeSet<Arc<str>> {
    let unused = |topic: &&Arc<str>| topics.get(topic).is_none() && !topics.is_system(topic);
    stored.iter().filter(unused).cloned().collect()
}
