//! Lets sessions look up topics and consumer groups for every request without locking their tables.
//!
//! The owner of a table publishes each entry here as an immutable `Arc`. A session (the handler of one client
//! connection) keeps the entries it uses in a [`Cache`], and asks the directory again only when the directory's version
//! has changed. So the usual lookup is one atomic load and one search in the session's own small map.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;

/// Published entries by name.
#[derive(Debug)]
pub struct Directory<V> {
    version: AtomicU64,
    entries: RwLock<HashMap<Arc<str>, Arc<V>>>,
}

impl<V> Default for Directory<V> {
    fn default() -> Self {
        Directory { version: AtomicU64::new(1), entries: RwLock::default() }
    }
}

impl<V> Directory<V> {
    /// The entry of that name.
    pub fn get(&self, name: &str) -> Option<Arc<V>> {
        self.entries.read().get(name).cloned()
    }

    /// A counter that increases with every change of the directory.
    pub fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    /// Publishes or replaces an entry.
    pub(super) fn publish(&self, name: Arc<str>, entry: Arc<V>) {
        self.entries.write().insert(name, entry);
        self.version.fetch_add(1, Ordering::Release);
    }

    /// Removes an entry.
    pub(super) fn withdraw(&self, name: &str) {
        self.entries.write().remove(name);
        self.version.fetch_add(1, Ordering::Release);
    }
}

/// The most entries that a cache keeps. A full cache is cleared.
const CACHED_MAX: usize = 1024;

/// A cache of a [`Directory`]'s entries, private to one session (the handler of one client connection).
#[derive(Debug)]
pub struct Cache<V> {
    version: u64,
    entries: HashMap<Arc<str>, Arc<V>>,
    /// The entry of the last lookup, which the next lookup usually repeats.
    recent: Option<(Arc<str>, Arc<V>)>,
}

impl<V> Default for Cache<V> {
    fn default() -> Self {
        Cache { version: 0, entries: HashMap::new(), recent: None }
    }
}

impl<V> Cache<V> {
    /// Returns the directory's current entry of that name. Misses are not cached.
    pub fn get(&mut self, directory: &Directory<V>, name: &str) -> Option<&Arc<V>> {
        let version = directory.version();
        if version != self.version || self.entries.len() >= CACHED_MAX {
            self.entries.clear();
            self.recent = None;
            // The version was read before the lookups below, so an entry published in between invalidates the cache at
            // the next call.
            self.version = version;
        }
        if self.recent.as_ref().is_none_or(|(recent, _)| **recent != *name) {
            self.recent = Some(match self.entries.get_key_value(name) {
                Some((name, entry)) => (Arc::clone(name), Arc::clone(entry)),
                None => {
                    let entry = directory.get(name)?;
                    let name: Arc<str> = name.into();
                    self.entries.insert(Arc::clone(&name), Arc::clone(&entry));
                    (name, entry)
                }
            });
        }
        self.recent.as_ref().map(|(_, entry)| entry)
    }

    /// The number of entries for which the cache has allocated memory.
    pub(crate) fn capacity(&self) -> usize {
        self.entries.capacity()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cache_follows_its_directory() {
        let directory = Directory::default();
        let mut cache = Cache::default();
        assert_eq!(cache.get(&directory, "a"), None);
        directory.publish("a".into(), Arc::new(1));
        assert_eq!(cache.get(&directory, "a"), Some(&Arc::new(1)));
        directory.publish("a".into(), Arc::new(2));
        assert_eq!(cache.get(&directory, "a"), Some(&Arc::new(2)));
        directory.withdraw("a");
        assert_eq!(cache.get(&directory, "a"), None);
    }

    #[test]
    fn a_cache_is_bounded() {
        let directory = Directory::default();
        let mut cache = Cache::default();
        for n in 0..CACHED_MAX * 3 {
            directory.publish(n.to_string().into(), Arc::new(n));
        }
        for n in 0..CACHED_MAX * 3 {
            assert_eq!(cache.get(&directory, &n.to_string()), Some(&Arc::new(n)));
            assert!(cache.entries.len() <= CACHED_MAX);
        }
    }
}
