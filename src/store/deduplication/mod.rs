//! Deduplication: a send that is retried after a lost response gets its first result, and is not stored twice.
//!
//! The table holds a bounded number of recent message ids (UNIQ_KEY), each for its topic's deduplication window. The
//! log writer checks it right before it assigns offsets, so the check cannot race with another send. An id counts only
//! while its message exists: after expiry, the topic's deletion or a half message's rollback, the send is stored again.
//!
//! The table is in memory and derived: [`rebuild`](rebuild::rebuild) makes it from the queues of topics that have a window.
//! A key takes about 130 bytes, and once the table has grown nothing is allocated.

mod rebuild;

use std::collections::hash_map::DefaultHasher;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::{BuildHasherDefault, Hash, Hasher};
use std::sync::Arc;

use super::batch::{AppendItem, Stored};
use super::consume_queue::ConsumeQueue;
use crate::env::{Millis, debug_invariant};
use crate::proto::{PhysicalOffset, QueueOffset};

pub use rebuild::{Windows, rebuild};

/// The longest window: a week, in ms.
pub const WINDOW_MS_MAX: i64 = 7 * 24 * 3_600_000;

/// The identity of a send for deduplication: a hash of its topic and unique key, with its deduplication window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UniqueSend {
    key: (u64, u64),
    /// The hash of the topic's name.
    topic: u64,
    /// 0 only for a [rollback](UniqueSend::rollback).
    window_ms: u32,
    /// The queue id for the send's response. A delayed, timed or half message is stored in a different queue.
    queue_id: u32,
    /// The `TIMER_OUT_MS` (delivery time) of a timed message.
    out_ms: Option<i64>,
}

/// The data for the response to a duplicate send, besides the position of the original record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Repeated {
    /// The queue id in the original response.
    pub queue_id: u32,
    /// The `TIMER_OUT_MS` (delivery time) of a timed message, which is needed to recall it.
    pub out_ms: Option<i64>,
}

impl UniqueSend {
    /// A send to a queue of `topic`, remembered for `window_ms`; `None` if the topic has no window.
    pub fn new(topic: &str, unique_key: &str, window_ms: i64, queue_id: i32) -> Option<UniqueSend> {
        UniqueSend::known_by(topic, unique_key, window_ms, queue_id)
    }

    /// Like [`UniqueSend::new`], for a half message. Its key includes the producer group, so it never matches an
    /// ordinary send.
    pub fn half(group: &str, topic: &str, unique_key: &str, window_ms: i64, queue_id: i32) -> Option<UniqueSend> {
        UniqueSend::known_by(topic, (unique_key, group), window_ms, queue_id)
    }

    /// The key for a rollback's op record. That record is always stored, and removes its half message's key from the
    /// table: a later send with this key is a new transaction, which may commit.
    pub fn rollback(group: &str, topic: &str, unique_key: &str) -> UniqueSend {
        let key = key_of(topic, (unique_key, group));
        UniqueSend { key, topic: hash(topic), window_ms: 0, queue_id: 0, out_ms: None }
    }

    fn is_rollback(&self) -> bool {
        self.window_ms == 0
    }

    /// Adds the delivery time of a timed message.
    pub fn due(self, out_ms: i64) -> UniqueSend {
        UniqueSend { out_ms: Some(out_ms), ..self }
    }

    fn known_by(topic: &str, name: impl Hash, window_ms: i64, queue_id: i32) -> Option<UniqueSend> {
        let window_ms = u32::try_from(window_ms.min(WINDOW_MS_MAX)).ok().filter(|window| *window > 0)?;
        Some(UniqueSend {
            key: key_of(topic, name),
            topic: hash(topic),
            window_ms,
            queue_id: u32::try_from(queue_id).ok()?,
            out_ms: None,
        })
    }
}

fn key_of(topic: &str, name: impl Hash) -> (u64, u64) {
    (hash((0_u8, topic, &name)), hash((1_u8, topic, &name)))
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A stored send.
#[derive(Clone, Debug)]
struct Entry {
    send: UniqueSend,
    queue: Arc<ConsumeQueue>,
    offset: QueueOffset,
    physical: PhysicalOffset,
    len: u32,
    stored: Millis,
}

impl Entry {
    fn is_over(&self, now: Millis) -> bool {
        now.since(self.stored) > u64::from(self.send.window_ms)
    }

    fn result(&self) -> Stored {
        Stored {
            physical: self.physical,
            end: PhysicalOffset(self.physical.0 + u64::from(self.len)),
            queue_offset: self.offset,
            store_time: self.stored,
            repeated: Some(Repeated { queue_id: self.send.queue_id, out_ms: self.send.out_ms }),
        }
    }
}

/// The recent sends by their unique keys, with the result that each got. Its methods take the current store time as
/// `now`.
#[derive(Debug, Default)]
pub struct Deduplication {
    /// The remembered sends, in log order.
    entries: VecDeque<Entry>,
    /// The sequence number of each key's entry. Subtracting `first` gives its index in `entries`.
    places: HashMap<(u64, u64), u64, BuildHasherDefault<KeyHasher>>,
    /// The sequence number of the oldest entry in `entries`.
    first: u64,
    keys_max: usize,
}

impl Deduplication {
    /// An empty table of at most `keys_max` keys.
    pub fn new(keys_max: usize) -> Deduplication {
        Deduplication { keys_max, ..Deduplication::default() }
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Whether a single send or a client batch is a duplicate: all its items were stored before, at consecutive offsets
    /// of one queue. A batch that is only partly known is no duplicate.
    pub(super) fn repeats(&self, group: &[AppendItem], now: Millis) -> bool {
        let Some(first) = group.first().and_then(|item| self.find(item, now)) else { return false };
        group.iter().enumerate().skip(1).all(|(at, item)| {
            let entry = self.find(item, now);
            entry.is_some_and(|entry| {
                Arc::ptr_eq(&entry.queue, &first.queue) && entry.offset.0 == first.offset.0 + at as u64
            })
        })
    }

    /// The original results for a send or client batch that is a [duplicate](Deduplication::repeats).
    pub(super) fn first_results<'a>(
        &'a self,
        group: &'a [AppendItem],
        now: Millis,
    ) -> impl Iterator<Item = Stored> + 'a {
        group.iter().filter_map(move |item| self.find(item, now)).map(Entry::result)
    }

    /// Remembers the result of a stored item, if it has a deduplication key. A rollback removes its key instead.
    pub(super) fn remember(&mut self, item: &AppendItem, stored: &Stored) {
        let Some(send) = item.unique else { return };
        if send.is_rollback() {
            self.places.remove(&send.key);
            return;
        }
        let queue = Arc::clone(&item.queue);
        let len = item.len as u32;
        let offset = stored.queue_offset;
        let physical = stored.physical;
        self.push(Entry { send, queue, offset, physical, len, stored: stored.store_time });
    }

    /// Forgets the sends to each of these topics that were stored before its deletion.
    pub(super) fn forget_deleted(&mut self, deletions: &BTreeMap<Arc<str>, PhysicalOffset>) {
        let deleted_at: BTreeMap<u64, PhysicalOffset> =
            deletions.iter().map(|(topic, at)| (hash(&**topic), *at)).collect();
        for (entry, place) in self.entries.iter().zip(self.first..) {
            let is_gone = deleted_at.get(&entry.send.topic).is_some_and(|at| entry.physical < *at);
            if is_gone && self.places.get(&entry.send.key) == Some(&place) {
                crate::sometimes!("a deleted topic's key for de-duplication was forgotten");
                self.places.remove(&entry.send.key);
            }
        }
    }

    fn find(&self, item: &AppendItem, now: Millis) -> Option<&Entry> {
        let send = item.unique.filter(|send| !send.is_rollback())?;
        let at = self.places.get(&send.key)?.checked_sub(self.first)?;
        let entry = self.entries.get(usize::try_from(at).ok()?)?;
        debug_invariant!(entry.send.key == send.key, "INV-DUP-1: a key leads to the record of another key");
        let within = now.since(entry.stored) <= u64::from(send.window_ms);
        let is_there = !entry.queue.is_deleted() && entry.offset >= entry.queue.min();
        crate::sometimes!(!within, "a send was repeated after its de-duplication window");
        (within && is_there).then_some(entry)
    }

    fn push(&mut self, entry: Entry) {
        while self
            .entries
            .front()
            .is_some_and(|first| self.entries.len() >= self.keys_max || first.is_over(entry.stored))
        {
            crate::sometimes!(self.entries.len() >= self.keys_max, "the table of keys for de-duplication was full");
            self.pop();
        }
        if self.keys_max == 0 {
            return;
        }
        self.places.insert(entry.send.key, self.first + self.entries.len() as u64);
        self.entries.push_back(entry);
    }

    fn pop(&mut self) {
        let Some(entry) = self.entries.pop_front() else { return };
        if self.places.get(&entry.send.key) == Some(&self.first) {
            self.places.remove(&entry.send.key);
        }
        self.first += 1;
    }
}

/// A pass-through hasher. The keys are already 128-bit hashes, so their second half serves as the hash.
#[derive(Default)]
struct KeyHasher(u64);

impl Hasher for KeyHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |hash, byte| hash.rotate_left(8) ^ u64::from(*byte));
    }

    fn write_u64(&mut self, half: u64) {
        self.0 = half;
    }
}
