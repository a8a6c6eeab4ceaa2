//! Collects an iterator into a `BTreeMap` with little machine code.

use std::collections::BTreeMap;

pub(crate) trait CollectMap<K: Ord, V>: IntoIterator<Item = (K, V)> + Sized {
    /// Like `collect`, but inserts the entries one by one. `collect` sorts them first, and each call of it compiles a
    /// sort of its own. Use `collect` for a table that may be large, since it is faster and fills the tree's nodes.
    fn collect_map(self) -> BTreeMap<K, V> {
        let mut map = BTreeMap::new();
        map.extend(self);
        map
    }
}

impl<K: Ord, V, I: IntoIterator<Item = (K, V)>> CollectMap<K, V> for I {}
