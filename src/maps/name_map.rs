//! A hash map for names that users choose. A large one has shards, so that no insertion rehashes all of it.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, RandomState};
use std::sync::Arc;

use hashbrown::HashTable;
use smallvec::{smallvec, SmallVec};

/// A map gets its random key once it has more names. So few cannot collide enough to matter, and in a simulation each
/// new key changes the order of all later hash maps, among them ractor's.
const UNKEYED_LEN_MAX: usize = 64;
const SHARDS: usize = 256;
/// A map with more names has [`SHARDS`] shards.
const UNSHARDED_LEN_MAX: usize = 4096;
/// A map with fewer names has one.
const SHARDED_LEN_MIN: usize = 512;

type Shard<V> = HashTable<(Arc<str>, V)>;

/// Its hash has a random key, so the order of its entries must not reach the outside.
#[derive(Debug)]
pub(crate) struct NameMap<V> {
    hasher: Option<RandomState>,
    shards: SmallVec<[Shard<V>; 1]>,
    len: usize,
}

impl<V> Default for NameMap<V> {
    fn default() -> NameMap<V> {
        NameMap { hasher: None, shards: smallvec![Shard::new()], len: 0 }
    }
}

impl<V> NameMap<V> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn get(&self, name: &str) -> Option<&V> {
        let (shard, hash) = self.locate(name);
        self.shards[shard].find(hash, |(key, _)| **key == *name).map(|(_, value)| value)
    }

    /// The map keeps `name` in place of its own copy, so that maps with the same name come to share one allocation.
    pub(crate) fn get_mut(&mut self, name: &Arc<str>) -> Option<&mut V> {
        let (shard, hash) = self.locate(name);
        let (key, value) = self.shards[shard].find_mut(hash, |(key, _)| key == name)?;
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
        self.place(name, value);
        self.len += 1;
        if self.len > UNKEYED_LEN_MAX && self.hasher.is_none() {
            self.hasher = Some(RandomState::new());
            self.reshard(1);
        } else if self.len > UNSHARDED_LEN_MAX && self.shards.len() == 1 {
            self.reshard(SHARDS);
        }
        None
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<V> {
        let (shard, hash) = self.locate(name);
        let shard = &mut self.shards[shard];
        let ((_, value), _) = shard.find_entry(hash, |(key, _)| **key == *name).ok()?.remove();
        if shard.len() < shard.num_buckets() / 8 {
            shard.shrink_to(2 * shard.len(), |(key, _)| hash_of(self.hasher.as_ref(), key));
        }
        self.len -= 1;
        if self.len < SHARDED_LEN_MIN && self.shards.len() > 1 {
            self.reshard(1);
        }
        Some(value)
    }

    pub(crate) fn unordered_names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.shards.iter().flatten().map(|(name, _)| name)
    }

    pub(crate) fn into_unordered_values(self) -> impl Iterator<Item = V> {
        self.shards.into_iter().flatten().map(|(_, value)| value)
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

    /// For a name that no shard has.
    fn place(&mut self, name: Arc<str>, value: V) {
        let (shard, hash) = self.locate(&name);
        self.shards[shard].insert_unique(hash, (name, value), |(key, _)| hash_of(self.hasher.as_ref(), key));
    }

    fn reshard(&mut self, count: usize) {
        let empty = std::iter::repeat_with(Shard::new).take(count).collect();
        for (name, value) in std::mem::replace(&mut self.shards, empty).into_iter().flatten() {
            self.place(name, value);
        }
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
    use rand::{Rng, SeedableRng};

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
            assert!(BTreeSet::from_iter(map.unordered_names()).into_iter().eq(model.keys()));
        }

        model.keys().for_each(|name| _ = map.remove(name));
        assert!(map.shards.iter().map(Shard::capacity).sum::<usize>() < 8, "an empty map keeps its memory");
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
