//! All consume queues of a store, by topic and queue id.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::consume_queue::{ConsumeQueue, QueueEntry};
use super::error::StoreError;
use super::old_ends::{OldEnd, OldEnds};
use crate::proto::message::record::OVERHEAD_V1;

/// The registry of consume queues. A client connection looks a queue up once, not for each message.
pub(crate) struct Queues {
    max: AtomicUsize,
    inner: RwLock<Inner>,
}

#[derive(Default)]
struct Inner {
    topics: BTreeMap<Arc<str>, BTreeMap<u32, Arc<ConsumeQueue>>>,
    count: usize,
    next_serial: u32,
    ends: OldEnds,
    ends_changes: u64,
    /// Empty queues at old ends, which were only looked up. They are not listed, since their topics may never return.
    unlisted: BTreeMap<(Arc<str>, u32), Arc<ConsumeQueue>>,
}

impl Inner {
    fn listed(&self, topic: &str, id: u32) -> Option<Arc<ConsumeQueue>> {
        self.topics.get(topic)?.get(&id).cloned()
    }

    /// Takes the unlisted queue, or makes an empty one.
    fn take_new(&mut self, topic: Arc<str>, id: u32) -> Arc<ConsumeQueue> {
        self.unlisted.remove(&(Arc::clone(&topic), id)).unwrap_or_else(|| {
            let origin = self.ends.get(&topic, id).map_or(0, |end| end.next);
            let queue = ConsumeQueue::new(topic, id, self.next_serial);
            self.next_serial = self.next_serial.wrapping_add(1);
            queue.begin_at(origin);
            queue.raise_origin(origin);
            Arc::new(queue)
        })
    }

    fn note_end(&mut self, topic: &str, id: u32, end: OldEnd) {
        if self.ends.note(topic, id, end) {
            self.on_end_changed(topic, id);
        }
    }

    fn on_end_changed(&mut self, topic: &str, id: u32) {
        self.ends_changes += 1;
        if let Some(outdated) = self.unlisted.remove(&(topic.into(), id)) {
            outdated.mark_deleted();
        }
    }
}

impl Queues {
    pub(super) fn new(max: usize, ends: OldEnds) -> Queues {
        Queues { max: AtomicUsize::new(max), inner: RwLock::new(Inner { ends, ..Inner::default() }) }
    }

    /// Changes the limit on the number of queues. Existing queues stay.
    pub(crate) fn set_max(&self, max: usize) {
        self.max.store(max, Ordering::Relaxed);
    }

    /// Returns a listed queue, or an empty one that continues a deleted queue.
    pub(crate) fn get(&self, topic: &str, id: u32) -> Option<Arc<ConsumeQueue>> {
        {
            let inner = self.read();
            if let Some(queue) = inner.listed(topic, id) {
                return Some(queue);
            }
            inner.ends.get(topic, id)?;
        }
        let mut inner = self.write();
        inner.listed(topic, id).or_else(|| {
            inner.ends.get(topic, id)?;
            let queue = inner.take_new(topic.into(), id);
            inner.unlisted.insert((Arc::clone(queue.topic()), id), Arc::clone(&queue));
            Some(queue)
        })
    }

    pub(super) fn listed(&self, topic: &str, id: u32) -> Option<Arc<ConsumeQueue>> {
        self.read().listed(topic, id)
    }

    /// Returns a listed queue. Only such a queue may get entries.
    pub(crate) fn get_or_create(&self, topic: &str, id: u32) -> Result<Arc<ConsumeQueue>, StoreError> {
        if let Some(queue) = self.listed(topic, id) {
            return Ok(queue);
        }
        let mut inner = self.write();
        if let Some(queue) = inner.listed(topic, id) {
            return Ok(queue);
        }
        let limit = self.max.load(Ordering::Relaxed);
        if inner.count >= limit {
            return Err(StoreError::TooManyQueues { limit });
        }
        let topic = inner.topics.get_key_value(topic).map_or_else(|| topic.into(), |(topic, _)| Arc::clone(topic));
        let queue = inner.take_new(Arc::clone(&topic), id);
        inner.count += 1;
        inner.topics.entry(topic).or_default().insert(id, Arc::clone(&queue));
        Ok(queue)
    }

    /// Removes and returns the queues of a topic that match the predicate, and notes their ends. The log begins at
    /// `log_min`.
    pub(super) fn remove(
        &self,
        topic: &str,
        log_min: u64,
        should_remove: impl Fn(&ConsumeQueue) -> bool,
    ) -> Vec<Arc<ConsumeQueue>> {
        let mut inner = self.write();
        let Some(queues) = inner.topics.get_mut(topic) else { return Vec::new() };
        let removed = Vec::from_iter(queues.extract_if(.., |_, queue| should_remove(queue)).map(|(_, queue)| queue));
        if queues.is_empty() {
            inner.topics.remove(topic);
        }
        inner.count -= removed.len();
        for queue in &removed {
            inner.note_end(topic, queue.id(), OldEnd::of(queue.extent(), log_min));
        }
        removed
    }

    pub(super) fn ends(&self) -> OldEnds {
        self.read().ends.clone()
    }

    pub(super) fn end_of(&self, topic: &str, id: u32) -> Option<OldEnd> {
        self.read().ends.get(topic, id)
    }

    /// The number of changes to the ends since the store was opened.
    pub(super) fn ends_changes(&self) -> u64 {
        self.read().ends_changes
    }

    pub(super) fn note_end(&self, topic: &str, id: u32, end: OldEnd) {
        self.write().note_end(topic, id, end);
    }

    /// Notes the end of a deleted queue that had a record with the offset `number`, unless that offset is impossible.
    pub(super) fn note_deleted_record(&self, topic: &str, id: u32, number: u64, entry: &QueueEntry) {
        if number <= entry.physical.0 / OVERHEAD_V1 as u64 {
            self.note_end(topic, id, OldEnd { next: number + 1, position: entry.end().0 });
        }
    }

    pub(super) fn forget_end(&self, topic: &str, id: u32) {
        let mut inner = self.write();
        if inner.ends.forget(topic, id) {
            inner.on_end_changed(topic, id);
        }
    }

    pub(crate) fn of_topic(&self, topic: &str) -> Vec<Arc<ConsumeQueue>> {
        self.read().topics.get(topic).into_iter().flat_map(BTreeMap::values).cloned().collect()
    }

    pub(crate) fn topics(&self) -> Vec<Arc<str>> {
        self.read().topics.keys().cloned().collect()
    }

    /// Every queue, in order of topic and queue id.
    pub(crate) fn all(&self) -> Vec<Arc<ConsumeQueue>> {
        self.read().topics.values().flat_map(BTreeMap::values).cloned().collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.read().count
    }

    fn read(&self) -> RwLockReadGuard<'_, Inner> {
        self.inner.read()
    }

    fn write(&self) -> RwLockWriteGuard<'_, Inner> {
        self.inner.write()
    }
}
