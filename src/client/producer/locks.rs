//! Locks by name, for the ids and keys of transactions. A name takes memory only while its lock is held or awaited.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};

/// A set of fair locks. Its clones share them.
#[derive(Clone, Debug, Default)]
pub(super) struct Locks(Arc<Mutex<BTreeMap<String, Entry>>>);

#[derive(Debug, Default)]
struct Entry {
    lock: Arc<RwLock<()>>,
    users: usize,
}

/// Holds a name's lock until it is dropped.
pub(super) struct Held<Guard> {
    _guard: Guard,
    _user: User,
}

pub(super) type Exclusive = Held<OwnedRwLockWriteGuard<()>>;

/// Keeps a name's entry in its set.
struct User {
    locks: Locks,
    name: String,
}

impl Locks {
    /// Waits until all earlier callers have released `name`.
    pub async fn exclusive(&self, name: String) -> Exclusive {
        let (lock, user) = self.enter(name);
        Held { _guard: lock.write_owned().await, _user: user }
    }

    /// Shares `name` with other callers of this method. `None` while it is held exclusively, or awaited.
    pub fn try_shared(&self, name: String) -> Option<Held<OwnedRwLockReadGuard<()>>> {
        let (lock, user) = self.enter(name);
        Some(Held { _guard: lock.try_read_owned().ok()?, _user: user })
    }

    fn enter(&self, name: String) -> (Arc<RwLock<()>>, User) {
        let mut entries = self.0.lock();
        let entry = entries.entry(name.clone()).or_default();
        entry.users += 1;
        (Arc::clone(&entry.lock), User { locks: self.clone(), name })
    }
}

impl Drop for User {
    fn drop(&mut self) {
        let mut entries = self.locks.0.lock();
        match entries.get_mut(&self.name) {
            Some(entry) if entry.users > 1 => entry.users -= 1,
            _ => drop(entries.remove(&self.name)),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_name_is_held_by_one_caller_and_then_takes_no_memory() {
        let locks = Locks::default();
        let held = locks.exclusive("a".into()).now_or_never().unwrap();
        assert!(locks.exclusive("a".into()).now_or_never().is_none());
        assert!(locks.try_shared("a".into()).is_none());
        assert!(locks.try_shared("b".into()).is_some());

        drop(held);
        assert!(locks.try_shared("a".into()).is_some());
        assert!(locks.0.lock().is_empty());
    }
}
