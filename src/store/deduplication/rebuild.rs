//! Rebuilds the deduplication table from stored messages, when a broker starts or becomes the master.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::sync::Arc;

use super::{Deduplication, Entry, UniqueSend, WINDOW_MS_MAX};
use crate::env::{Canary, Millis};
use crate::proto::message::op::{OP_FLAG_ROLLBACK, named_by_op};
use crate::proto::message::record::{self, BodyCrc, Parsed, RecordView};
use crate::proto::message::{properties, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::consume_queue::ConsumeQueue;
use crate::store::error::StoreError;
use crate::store::{Boundary, Store};

/// How many queue entries are read at once.
const BLOCK: usize = 1024;

/// The deduplication windows of all topics.
pub struct Windows<F> {
    /// Returns a topic's deduplication window in ms, or 0 if it has none.
    pub of: F,
    /// The longest deduplication window of any topic, in ms.
    pub longest_ms: i64,
}

/// The system topics that hold delayed, timed and half messages on behalf of other topics.
const WAITING: [&str; 3] = [system::SCHEDULE_TOPIC, system::TIMER_TOPIC, system::TRANS_HALF_TOPIC];

/// Builds the deduplication table from the newest `keys_max` sends within their topics' windows. Reads only the queues
/// of topics with a window, those of delayed, timed and half messages, and the op records.
/// Unconfirmed records are included, because a
/// broker that becomes the master will confirm them.
///
/// # Errors
/// If the store cannot be read.
pub fn rebuild(
    store: &Store,
    windows: &Windows<impl Fn(&str) -> i64>,
    keys_max: usize,
    now: Millis,
) -> Result<Deduplication, StoreError> {
    let since = |window_ms: i64| now.plus(-window_ms.min(WINDOW_MS_MAX));
    let mut rolled_back = BTreeSet::new();
    if windows.longest_ms > 0 {
        for queue in store.queues_of(system::TRANS_OP_HALF_TOPIC) {
            each_record(store, &queue, since(windows.longest_ms), keys_max, |op, _, _| {
                if op.flag() == OP_FLAG_ROLLBACK {
                    rolled_back.extend(named_by_op(op.body()));
                }
            })?;
        }
    }

    let mut newest = Newest { sends: BinaryHeap::new(), max: keys_max };
    for topic in store.topics() {
        let window = match WAITING.contains(&&*topic) {
            true if store.env.canary(Canary::WaitingDuplicatesForgotten) => 0,
            true => windows.longest_ms,
            false => (windows.of)(&topic),
        };
        if window <= 0 {
            continue;
        }
        for queue in store.queues_of(&topic) {
            each_record(store, &queue, since(window), keys_max, |record, offset, physical| {
                if let Some((send, stored)) = unique_send(record, &windows.of) {
                    let queue = Arc::clone(&queue);
                    newest.add(Entry { send, queue, offset, physical, len: record.total_size(), stored });
                } else if &*topic == system::TRANS_HALF_TOPIC && rolled_back.contains(&offset) {
                    // An op record may list only the copies that back-checks have made of a half message.
                    let sent =
                        properties::find_number(&record.properties(), properties::TRANSACTION_PREPARED_QUEUE_OFFSET);
                    rolled_back.extend(sent.map(QueueOffset));
                }
            })?;
        }
    }

    let half_queues = store.queues_of(system::TRANS_HALF_TOPIC);
    let mut table = Deduplication::new(keys_max);
    for Reverse(Found { entry, .. }) in newest.sends.into_sorted_vec().into_iter().rev() {
        let is_half = half_queues.iter().any(|queue| Arc::ptr_eq(queue, &entry.queue));
        let is_rolled_back = is_half && rolled_back.contains(&entry.offset);
        if !entry.is_over(now) && !is_rolled_back {
            table.push(entry);
        }
    }
    Ok(table)
}

/// Passes the newest `records_max` records of `queue` that were stored since `since` to `take`, with their places.
fn each_record(
    store: &Store,
    queue: &Arc<ConsumeQueue>,
    since: Millis,
    records_max: usize,
    mut take: impl FnMut(&RecordView<'_>, QueueOffset, PhysicalOffset),
) -> Result<(), StoreError> {
    let found = store.offset_by_time(queue, since, Boundary::Lower)?;
    let end = queue.next();
    let mut next = found.0.max(end.saturating_sub(records_max as u64));
    let mut entries = Vec::new();
    let mut bytes = Vec::new();
    while next < end {
        store.entries_unconfirmed_too(queue, QueueOffset(next), BLOCK, &mut entries)?;
        for (offset, entry) in entries.drain(..) {
            bytes.clear();
            match store.stored_record_at(entry.physical, &mut bytes) {
                // The record is corrupt, so a retry of its send should be stored again.
                Err(StoreError::NoRecord { .. }) => continue,
                read => read?,
            }
            if let Ok(Parsed::Record(record)) = record::parse(&bytes, BodyCrc::Trust) {
                take(&record, offset, entry.physical);
            }
        }
        next += BLOCK as u64;
    }
    Ok(())
}

/// A bounded heap of the newest sends, with the oldest on top.
struct Newest {
    sends: BinaryHeap<Reverse<Found>>,
    max: usize,
}

impl Newest {
    fn add(&mut self, entry: Entry) {
        self.sends.push(Reverse(Found { physical: entry.physical, entry }));
        if self.sends.len() > self.max {
            self.sends.pop();
        }
    }
}

/// A stored send, ordered by its log position.
struct Found {
    physical: PhysicalOffset,
    entry: Entry,
}

impl PartialEq for Found {
    fn eq(&self, other: &Self) -> bool {
        self.physical == other.physical
    }
}

impl Eq for Found {}

impl PartialOrd for Found {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Found {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.physical.cmp(&other.physical)
    }
}

/// Returns a record's deduplication key and store time. A delayed, timed or half message is keyed by its real topic.
///
/// Returns `None` for records that the broker wrote itself: delivered or committed copies, retries, half messages
/// rewritten for a back-check, rolled timed messages, and recalls.
fn unique_send(message: &RecordView<'_>, window_ms: &impl Fn(&str) -> i64) -> Option<(UniqueSend, Millis)> {
    let topic = message.topic();
    let text = message.properties();
    let property = |name| properties::find(&text, name);
    let key = property(properties::UNIQ_KEY)?;
    if message.reconsume_times() > 0 {
        return None;
    }
    let real = || {
        let topic = property(properties::REAL_TOPIC)?;
        Some((topic, window_ms(topic), property(properties::REAL_QUEUE_ID)?.parse().ok()?))
    };
    let send = match &*topic {
        system::SCHEDULE_TOPIC => {
            let (topic, window, queue_id) = real()?;
            UniqueSend::new(topic, key, window, queue_id)?
        }
        system::TIMER_TOPIC => {
            let by_itself =
                [properties::TIMER_QUEUE_OFFSET, properties::TIMER_ROLL_TIMES, properties::TIMER_DEL_UNIQKEY];
            if by_itself.iter().any(|name| property(name).is_some()) {
                return None;
            }
            let (topic, window, queue_id) = real()?;
            UniqueSend::new(topic, key, window, queue_id)?.due(property(properties::TIMER_OUT_MS)?.parse().ok()?)
        }
        system::TRANS_HALF_TOPIC => {
            if property(properties::TRANSACTION_PREPARED_QUEUE_OFFSET).is_some() {
                return None;
            }
            let (topic, window, queue_id) = real()?;
            UniqueSend::half(property(properties::PRODUCER_GROUP)?, topic, key, window, queue_id)?
        }
        topic if property(properties::REAL_TOPIC) == Some(topic) => return None,
        topic => UniqueSend::new(topic, key, window_ms(topic), message.queue_id())?,
    };
    crate::sometimes!(WAITING.contains(&&*topic), "a waiting message's key for de-duplication was rebuilt");
    Some((send, message.store_timestamp()))
}
