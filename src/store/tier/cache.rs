//! Blocks and index pages that were read from the bucket. The least recently used go first.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Block, Head, PositionPage, QueueIndex};

/// The memory overhead of a cache entry, besides its value.
const ENTRY_BYTES: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    /// A block of messages, by its queue's serial number (unique within the store) and the offset after its last
    /// message.
    Block(u32, u64),
    /// A part of the index of an uploaded log range, by the random id of the upload (`run`) and the part's position in
    /// the index.
    Index(u64, u64),
}

#[derive(Clone)]
pub(crate) enum Value {
    Block(Arc<Block>),
    Head(Arc<Head>),
    Queues(Arc<Vec<QueueIndex>>),
    Positions(Arc<PositionPage>),
}

#[derive(Default)]
pub(crate) struct Cache {
    /// The cached values, each with its size and the sequence number of its last use.
    entries: BTreeMap<Key, (Value, usize, u64)>,
    by_use: BTreeMap<u64, Key>,
    uses: u64,
    bytes: usize,
    bytes_max: usize,
}

impl Value {
    fn size(&self) -> usize {
        match self {
            Value::Block(block) => block.size(),
            Value::Head(head) => 64 * (head.queue_pages.len() + head.position_pages.len() + head.range.packs.len()),
            Value::Queues(queues) => queues.iter().map(QueueIndex::size).sum(),
            Value::Positions(_) => 128 << 10,
        }
    }
}

impl Cache {
    pub(super) fn new(bytes_max: usize) -> Cache {
        Cache { bytes_max, ..Cache::default() }
    }

    pub(crate) fn bytes_max(&self) -> usize {
        self.bytes_max
    }

    pub(crate) fn get(&mut self, key: Key) -> Option<Value> {
        let (value, _, used) = self.entries.get_mut(&key)?;
        self.uses += 1;
        self.by_use.remove(&std::mem::replace(used, self.uses));
        self.by_use.insert(self.uses, key);
        Some(value.clone())
    }

    /// The block that a read of a queue from `offset` on begins with.
    pub(crate) fn block(&mut self, serial: u32, offset: u64) -> Option<Arc<Block>> {
        let (&key, _) = self.entries.range(Key::Block(serial, offset + 1)..=Key::Block(serial, u64::MAX)).next()?;
        match self.get(key)? {
            Value::Block(block) if block.serves(offset) => Some(block),
            _ => None,
        }
    }

    /// Inserts a value, and evicts the least recently used ones. A block that a reader holds is not evicted, so that
    /// the read for which it was loaded finds it.
    pub(crate) fn insert(&mut self, key: Key, value: Value) {
        self.remove(key);
        let size = value.size() + ENTRY_BYTES;
        let mut over = (self.bytes + size).saturating_sub(self.bytes_max);
        let mut unused = Vec::new();
        for key in self.by_use.values() {
            match &self.entries[key] {
                _ if over == 0 => break,
                (Value::Block(block), ..) if Arc::strong_count(block) > 1 => {}
                (_, size, _) => {
                    over = over.saturating_sub(*size);
                    unused.push(*key);
                }
            }
        }
        unused.into_iter().for_each(|key| self.remove(key));
        self.uses += 1;
        self.bytes += size;
        self.entries.insert(key, (value, size, self.uses));
        self.by_use.insert(self.uses, key);
    }

    fn remove(&mut self, key: Key) {
        if let Some((_, size, used)) = self.entries.remove(&key) {
            self.by_use.remove(&used);
            self.bytes -= size;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_recently_used_block_goes_unless_a_reader_holds_it() {
        let mut cache = Cache::new(2 * ENTRY_BYTES);
        let add =
            |cache: &mut Cache, from| cache.insert(Key::Block(1, from + 10), Value::Block(Arc::new(Block::hole(from))));
        add(&mut cache, 0);
        let held = cache.block(1, 9).unwrap();
        add(&mut cache, 20);
        assert!(cache.block(1, 10).is_none() && cache.block(2, 0).is_none());
        add(&mut cache, 30);
        assert!(cache.block(1, 20).is_none() && cache.block(1, 0).is_some());
        drop(held);
        add(&mut cache, 40);
        assert!(cache.block(1, 30).is_none() && cache.block(1, 0).is_some());
    }
}
