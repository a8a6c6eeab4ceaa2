//! Reads consume queue entries for tools (QUERY_CONSUME_QUEUE).

use serde::Serialize;

use crate::broker::BrokerError;
use crate::broker::clients::Clients;
use crate::proto::QueueOffset;
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::store::{EntryForFilter, ReadLimits, Store};

use super::unreadable;

/// The maximum number of consume queue entries in one response.
pub const ENTRIES_MAX: i32 = 1024;

/// A request for a range of a consume queue's entries.
#[derive(Clone, Copy, Debug)]
pub struct EntryQuery<'a> {
    pub topic: &'a str,
    pub queue_id: i32,
    /// The queue offset of the first entry to return.
    pub index: i64,
    /// The number of entries to return.
    pub count: i32,
    /// A consumer group whose tag filter is tested against each entry.
    pub group: Option<&'a str>,
}

/// The response to QUERY_CONSUME_QUEUE, with RocketMQ's field names.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QueueEntries {
    filter_data: Option<String>,
    max_queue_index: i64,
    min_queue_index: i64,
    queue_data: Vec<EntryData>,
    subscription_data: Option<SubscriptionData>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct EntryData {
    eval: bool,
    physic_offset: i64,
    physic_size: i32,
    tags_code: i64,
}

/// Returns a copy of the queried group's subscription, so that the client table is not locked while the store is read.
pub fn asked_subscription(query: &EntryQuery<'_>, clients: &Clients) -> Option<SubscriptionData> {
    let info = clients.consumers.info(query.group?)?;
    info.subscriptions.into_iter().find(|data| data.topic == query.topic).cloned()
}

/// Reads the requested consume queue entries, and marks those that match the subscription's tags.
pub fn entries(
    query: &EntryQuery<'_>,
    subscription: Option<SubscriptionData>,
    store: &Store,
) -> Result<QueueEntries, BrokerError> {
    let EntryQuery { topic, queue_id, index, .. } = *query;
    let queue = u32::try_from(queue_id).ok().and_then(|id| store.queue(topic, id));
    let Some(queue) = queue else { return Err(BrokerError::NoQueue { topic: topic.to_owned(), queue_id }) };
    let min = queue.min();
    let max = queue.max();
    let inside = |offset: u64| (min.0..max.0).contains(&offset);
    let Some(from) = u64::try_from(index).ok().filter(|offset| inside(*offset)) else {
        if (store.oldest(&queue).0 as i64..min.0 as i64).contains(&index) {
            return Err(BrokerError::EntryInBucket { topic: topic.to_owned(), queue_id, index, local_min: min.0 });
        }
        return Err(BrokerError::NoQueueEntry { topic: topic.to_owned(), queue_id, index });
    };
    let tags = subscription.as_ref().filter(|data| data.expression_type == ExpressionType::Tag);
    let chosen = tags.map(SubscriptionData::tag_filter);
    let count = query.count.clamp(0, ENTRIES_MAX) as usize;
    let mut found = Vec::new();
    let mut next = QueueOffset(from);
    let mut nothing = Vec::new();
    while found.len() < count && next < max {
        // Collect the entries through a read filter. It sees every entry and rejects it, so no record is read.
        let mut inspect = |entry: &EntryForFilter| {
            found.push(EntryData {
                eval: chosen.as_ref().is_some_and(|filter| filter.matches(entry.tags_code)),
                physic_offset: entry.physical.0 as i64,
                physic_size: entry.size as i32,
                tags_code: entry.tags_code,
            });
            false
        };
        let limits = ReadLimits::new(1, 1);
        let seen = store.read(&queue, next, &limits, &mut inspect, &mut nothing).map_err(unreadable)?;
        if seen.next <= next {
            break;
        }
        next = seen.next;
    }
    found.truncate(count);
    let offline = query.group.filter(|_| subscription.is_none());
    Ok(QueueEntries {
        filter_data: offline.map(|group| format!("{group}@{topic} is not online!")),
        max_queue_index: max.0 as i64,
        min_queue_index: min.0 as i64,
        queue_data: found,
        subscription_data: subscription,
    })
}
