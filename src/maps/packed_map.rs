//! An ordered map for keys that mostly ascend. Those leave the nodes of a `BTreeMap` half empty, and its chunks full.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

const CHUNK_LEN_MAX: usize = 64;

#[derive(Debug)]
pub(crate) struct PackedMap<K, V> {
    /// Each is sorted and not empty. It has the keys from its own *bound* up to that of the next chunk.
    chunks: BTreeMap<K, Vec<(K, V)>>,
}

impl<K, V> Default for PackedMap<K, V> {
    fn default() -> PackedMap<K, V> {
        PackedMap { chunks: BTreeMap::new() }
    }
}

impl<K: Clone + Ord, V> PackedMap<K, V> {
    pub(crate) fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        let (_, chunk) = self.chunks.range(..=key).next_back()?;
        search(chunk, key).ok().map(|at| &chunk[at].1)
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let (_, chunk) = self.chunks.range_mut(..=key).next_back()?;
        search(chunk, key).ok().map(|at| &mut chunk[at].1)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        let chunk = match self.chunks.range_mut(..=&key).next_back() {
            Some((_, chunk)) => chunk,
            None => {
                let first = self.chunks.pop_first().map(|(_, chunk)| chunk);
                self.chunks.entry(key.clone()).or_insert(first.unwrap_or_default())
            }
        };
        match search(chunk, &key) {
            Ok(at) => chunk[at].1 = value,
            Err(at) => chunk.insert(at, (key, value)),
        }
        if chunk.len() == CHUNK_LEN_MAX {
            // The upper half keeps the spare capacity, since the next keys are likely to go there.
            let lower = Vec::from_iter(chunk.drain(..CHUNK_LEN_MAX / 2));
            let upper = std::mem::replace(chunk, lower);
            self.chunks.insert(upper[0].0.clone(), upper);
        }
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let (bound, chunk) = self.chunks.range_mut(..=key).next_back()?;
        let (_, value) = chunk.remove(search(chunk, key).ok()?);
        if chunk.is_empty() {
            let bound = bound.clone();
            self.chunks.remove(&bound);
        } else if chunk.len() <= chunk.capacity() / 4 {
            chunk.shrink_to(2 * chunk.len());
        }
        Some(value)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.chunks.values().flatten().map(|(key, value)| (key, value))
    }

    /// The range must not be empty.
    pub(crate) fn range(&self, keys: RangeInclusive<K>) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        let (first, last) = keys.into_inner();
        let bound = self.chunks.range(..=&first).next_back().map_or(&first, |(bound, _)| bound);
        let entries = self.chunks.range(bound..=&last).flat_map(move |(_, chunk)| {
            let start = chunk.partition_point(|(key, _)| *key < first);
            let end = chunk.partition_point(|(key, _)| *key <= last);
            &chunk[start..end]
        });
        entries.map(|(key, value)| (key, value))
    }
}

fn search<K: Ord, V>(chunk: &[(K, V)], key: &K) -> Result<usize, usize> {
    chunk.binary_search_by(|(other, _)| other.cmp(key))
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn capacity(map: &PackedMap<u32, u32>) -> usize {
        map.chunks.values().map(Vec::capacity).sum()
    }

    #[test]
    fn it_agrees_with_a_b_tree_while_it_grows_and_shrinks() {
        let mut rng = SmallRng::seed_from_u64(1);
        let mut map = PackedMap::default();
        let mut model = BTreeMap::new();
        for insertion_share in [0.9, 0.01, 0.6, 0.0] {
            for value in 0..4000 {
                let key = rng.random_range(0..500);
                assert_eq!(map.get(&key), model.get(&key));
                if rng.random_bool(insertion_share) {
                    map.insert(key, value);
                    model.insert(key, value);
                } else {
                    assert_eq!(map.remove(&key), model.remove(&key));
                }
                assert_eq!(map.get_mut(&key), model.get_mut(&key));
                assert_eq!(map.is_empty(), model.is_empty());

                let last = key + rng.random_range(0..100);
                assert!(map.range(key..=last).rev().eq(model.range(key..=last).rev()));
            }
            assert!(map.iter().eq(&model));
            assert!(capacity(&map) <= 4 * model.len());
        }
    }

    #[test]
    fn ascending_keys_leave_spare_capacity_only_in_the_last_chunk() {
        let mut map = PackedMap::default();
        (0..1000).for_each(|key| map.insert(key, 0));
        assert!(capacity(&map) < 1000 + CHUNK_LEN_MAX);
    }
}
