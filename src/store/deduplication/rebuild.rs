//! Rebuilds the deduplication table from stored messages, when a broker starts or becomes the master.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use super::{Deduplication, Entry, UniqueSend, WINDOW_MS_MAX};
use crate::env::{Canary, Millis};
use crate::proto::message::record::{self, BodyCrc, Parsed};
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
/// of topics with a window, and those of delayed, timed and half messages. Unconfirmed records are included, because a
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
    let mut newest = Newest { sends: BinaryHeap::new(), max: keys_max };
    for topic in store.topics() {
        let window = match WAITING.contains(&&*topic) {
            true if store.env.canary(Canary::WaitingDuplicatesForgotten) => 0,
            true => windows.longest_ms,
            false => (windows.of)(&topic),
        };
        if window > 0 {
            for queue in store.queues_of(&topic) {
                newest.read(store, &queue, now.plus(-window.min(WINDOW_MS_MAX)), &windows.of)?;
            }
        }
    }
    let mut table = Deduplication::new(keys_max);
    for Reverse(Found { entry, .. }) in newest.sends.into_sorted_vec().into_iter().rev() {
        if !entry.is_over(now) {
            table.push(entry);
        }
    }
    Ok(table)
}

/// A bounded heap of the newest sends, with the oldest on top.
struct Newest {
    sends: BinaryHeap<Reverse<Found>>,
    max: usize,
}

impl Newest {
    fn read(
        &mut self,
        store: &Store,
        queue: &Arc<ConsumeQueue>,
        since: Millis,
        window_ms: &impl Fn(&str) -> i64,
    ) -> Result<(), StoreError> {
        let found = store.offset_by_time(queue, since, Boundary::Lower)?;
        let end = queue.next();
        let mut next = found.0.max(end.saturating_sub(self.max as u64));
        let mut entries = Vec::new();
        let mut bytes = Vec::new();
        while next < end {
            entries.clear();
            store.entries_unconfirmed_too(queue, QueueOffset(next), BLOCK, &mut entries)?;
            for (offset, entry) in entries.drain(..) {
                bytes.clear();
                match store.stored_record_at(entry.physical, &mut bytes) {
                    // The record is corrupt, so a retry of its send should be stored again.
                    Err(StoreError::NoRecord { .. }) => continue,
                    read => read?,
                }
                if let Some((send, stored)) = unique_send(&bytes, window_ms) {
                    let queue = Arc::clone(queue);
                    let len = bytes.len() as u32;
                    let physical = entry.physical;
                    self.add(Entry { send, queue, offset, physical, len, stored });
                }
            }
            next += BLOCK as u64;
        }
        Ok(())
    }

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
fn unique_send(bytes: &[u8], window_ms: &impl Fn(&str) -> i64) -> Option<(UniqueSend, Millis)> {
    let Ok(Parsed::Record(message)) = record::parse(bytes, BodyCrc::Trust) else { return None };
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
