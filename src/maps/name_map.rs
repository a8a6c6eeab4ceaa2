//! A hash map for names that users choose. The index of a large one has shards, so that no insertion rehashes all of it.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, RandomState};
use std::sync::Arc;

use hashbrown::HashTable;
use smallvec::SmallVec;

/// A map gets its random key once it has more names. So few cannot collide enough to matter, and in a simulation each
/// new key changes the order of all later hash maps, among them ractor's.
const UNKEYED_LEN_MAX: usize = 64;
const SHARDS: usize = 256;
/// A map with more names has [`SHARDS`] shards.
const UNSHARDED_LEN_MAX: usize = 4096;
/// A map with fewer names has one.
const SHARDED_LEN_MIN: usize = 512;

/// Places in `entries`. A hash table is about half empty, which costs little with such small buckets.
type Shard = HashTable<u32>;

/// The order of its entries follows from the calls alone, and never from the hash.
#[derive(Debug)]
pub(crate) struct NameMap<V> {
    entries: Vec<(Arc<str>, V)>,
    hasher: Option<RandomState>,
    shards: SmallVec<Shard, 1>,
}

impl<V> Default for NameMap<V> {
    fn default() -> NameMap<V> {
        NameMap { entries: Vec::new(), hasher: None, shards: SmallVec::from([Shard::new()]) }
    }
}

impl<V> NameMap<V> {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn get(&self, name: &str) -> Option<&V> {
        self.find(name).map(|at| &self.entries[at].1)
    }

    /// The map keeps `name` in place of its own copy, so that maps with the same name come to share one allocation.
    pub(crate) fn get_mut(&mut self, name: &Arc<str>) -> Option<&mut V> {
        let at = self.find(name)?;
        let (key, value) = &mut self.entries[at];
        if !Arc::ptr_eq(key, name) {
            *key = Arc::clone(name);
        }
        Some(value)
    }

    /// Returns the value that the name had.
    pub(crate) fn insert(&mut self, name: Arc<str>, value: V) -> Option<V> {
        if let Some(known) = self.get_mut(&name) {
            return Some(std::mem::replace(known, value));
        }
        self.entries.push((name, value));
        self.index(self.len() - 1);
        if self.len() > UNKEYED_LEN_MAX && self.hasher.is_none() {
            self.hasher = Some(RandomState::new());
            self.reindex(1);
        } else if self.len() > UNSHARDED_LEN_MAX && self.shards.len() == 1 {
            self.reindex(SHARDS);
        }
        None
    }

    /// The last entry takes its place.
    pub(crate) fn remove(&mut self, name: &str) -> Option<V> {
        let at = self.unindex(name)?;
        let (_, value) = self.entries.swap_remove(at);
        if let Some((moved, _)) = self.entries.get(at) {
            let (shard, hash) = self.locate(moved);
            let place = self.shards[shard].find_mut(hash, |place| *place as usize == self.entries.len());
            *place.expect("each entry is in the index") = at as u32;
        }

        if self.len() < self.entries.capacity() / 4 {
            self.entries.shrink_to(2 * self.len());
        }
        if self.len() < SHARDED_LEN_MIN && self.shards.len() > 1 {
            self.reindex(1);
        }
        Some(value)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.entries.iter().map(|(name, _)| name)
    }

    pub(crate) fn into_values(self) -> impl ExactSizeIterator<Item = V> {
        self.entries.into_iter().map(|(_, value)| value)
    }

    /// A name's shard and hash.
    fn locate(&self, name: &str) -> (usize, u64) {
        let hash = hash_of(self.hasher.as_ref(), name);
        // A shard itself uses the lowest bits and the highest seven.
        let bits = (hash >> 32) as usize & 0xff_ffff;
        // The square root gives the last shard twice as many names as the first. Equal shards would all double at once.
        let shard = match self.shards.len() {
            1 => 0,
            _ => (SHARDS.pow(2) + bits % (3 * SHARDS.pow(2))).isqrt() - SHARDS,
        };
        (shard, hash)
    }

    fn find(&self, name: &str) -> Option<usize> {
        let (shard, hash) = self.locate(name);
        self.shards[shard].find(hash, |at| *self.entries[*at as usize].0 == *name).map(|at| *at as usize)
    }

    fn index(&mut self, at: usize) {
        let (shard, hash) = self.locate(&self.entries[at].0);
        let at = u32::try_from(at).expect("a map has fewer than 2^32 names");
        self.shards[shard].insert_unique(hash, at, |at| hash_of(self.hasher.as_ref(), &self.entries[*at as usize].0));
    }

    /// Returns the place that the index had for the name.
    fn unindex(&mut self, name: &str) -> Option<usize> {
        let (shard, hash) = self.locate(name);
        let shard = &mut self.shards[shard];
        let name_at = |at: &u32| &*self.entries[*at as usize].0;
        let (at, _) = shard.find_entry(hash, |at| name_at(at) == name).ok()?.remove();
        if shard.len() < shard.num_buckets() / 8 {
            shard.shrink_to(2 * shard.len(), |at| hash_of(self.hasher.as_ref(), name_at(at)));
        }
        Some(at as usize)
    }

    fn reindex(&mut self, shards: usize) {
        self.shards = std::iter::repeat_with(Shard::new).take(shards).collect();
        (0..self.len()).for_each(|at| self.index(at));
    }
}

fn hash_of(hasher: Option<&RandomState>, name: &str) -> u64 {
    match hasher {
        Some(keyed) => keyed.hash_one(name),
        None => BuildHasherDefault::<DefaultHasher>::new().hash_one(name),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn it_agrees_with_a_b_tree_while_it_grows_and_shrinks() {
        let mut rng = SmallRng::seed_from_u64(1);
        let mut map = NameMap::default();
        let mut model = BTreeMap::new();
        for (insertion_share, shards) in [(0.9, SHARDS), (0.01, 1), (0.9, SHARDS)] {
            for value in 0..20_000 {
                let name: Arc<str> = rng.random_range(0..6000).to_string().into();
                assert_eq!(map.get(&name), model.get(&name));
                match rng.random_bool(insertion_share) {
                    true => assert_eq!(map.insert(Arc::clone(&name), value), model.insert(name, value)),
                    false => assert_eq!(map.remove(&name), model.remove(&name)),
                }
                assert_eq!(map.len(), model.len());
            }
            assert_eq!(map.shards.len(), shards);
            assert!(map.hasher.is_some());
            assert!(BTreeSet::from_iter(map.names()).into_iter().eq(model.keys()));
        }

        model.keys().for_each(|name| _ = map.remove(name));
        assert!(map.entries.capacity() < 8, "an empty map keeps the memory of its entries");
        assert!(map.shards[0].capacity() < 8, "an empty map keeps the memory of its index");
    }

    #[test]
    fn it_gives_up_its_own_copy_of_a_name() {
        let mut map = NameMap::default();
        map.insert("room".into(), 7);
        let name = "room".into();
        assert_eq!(map.get_mut(&name), Some(&mut 7));
        assert_eq!(Arc::strong_count(&name), 2);
    }
}
