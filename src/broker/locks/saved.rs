//! Saves and loads the holders of queue locks in `queueLocks.json`, a file that only metaq has.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{LEASE_WITHOUT_CONNECTION_MS, Lock, QueueLocks, UNKNOWN_MS};
use crate::broker::QueueKey;
use crate::env::{Canary, Millis};
use crate::proto::body::config_files::ConfigFile;

/// The holders of the queue locks. Lease times are not saved: on loading, each holder gets the full time for which a
/// client can trust a lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SavedLocks {
    /// There may be holders that are not named here.
    pub incomplete: bool,
    /// Queues by group, client and topic.
    pub groups: BTreeMap<String, BTreeMap<String, BTreeMap<String, Vec<i32>>>>,
}

/// The state of a broker without the file: the holders are unknown.
impl Default for SavedLocks {
    fn default() -> Self {
        SavedLocks { incomplete: true, groups: BTreeMap::new() }
    }
}

impl ConfigFile for SavedLocks {
    const NAME: &'static str = "queueLocks.json";
}

impl QueueLocks {
    /// Restores the table at startup: every client in the file keeps its locks. If the file is `incomplete`, there may
    /// be other holders, so no lock is granted for a while, unless the broker `is_new` and has never granted one.
    pub fn load(saved: SavedLocks, is_new: bool, limit: usize, now: Millis) -> QueueLocks {
        let mut locks = QueueLocks::new(limit);
        for (group, clients) in saved.groups {
            let queues = locks.groups.entry(group.into()).or_default();
            for (client, topics) in clients {
                let client: Arc<str> = client.into();
                let keys = topics.into_iter().flat_map(|(topic, ids)| {
                    let topic: Arc<str> = topic.into();
                    ids.into_iter().map(move |id| QueueKey::new(Arc::clone(&topic), id))
                });
                let lock = || Lock {
                    client: Arc::clone(&client),
                    connection: None,
                    newest: None,
                    granted: now,
                    lease_ms: LEASE_WITHOUT_CONNECTION_MS,
                    change: 0,
                };
                queues.extend(keys.map(|key| (key, lock())));
            }
        }
        locks.groups.retain(|_, queues| !queues.is_empty());
        locks.count = locks.groups.values().map(BTreeMap::len).sum();
        if saved.incomplete {
            // Force a save, so that a later start finds a complete file.
            locks.changes = 1;
            locks.unknown_until = (!is_new).then(|| now.plus(UNKNOWN_MS));
        }
        locks
    }

    /// Whether change number `change` is durable, so that the locks it granted may be reported to their client.
    pub fn is_saved(&self, change: u64) -> bool {
        change <= self.saved.min(self.confirmed.unwrap_or(u64::MAX)) || self.canaries.has(Canary::LocksNotSaved)
    }

    /// The contents to save, and the number of the last change that they include; `None` if the file is up to date.
    pub fn unsaved(&self, now: Millis) -> Option<(SavedLocks, u64)> {
        if self.saved == self.changes || self.canaries.has(Canary::LocksNotSaved) {
            return None;
        }
        let mut saved = SavedLocks { incomplete: self.holders_are_unknown(now), ..SavedLocks::default() };
        for (group, locks) in &self.groups {
            let clients = saved.groups.entry(group.to_string()).or_default();
            for (queue, lock) in locks.iter().filter(|(_, lock)| lock.is_live(now)) {
                let topics = clients.entry(lock.client.to_string()).or_default();
                topics.entry(queue.topic.to_string()).or_default().push(queue.queue_id);
            }
        }
        saved.groups.retain(|_, clients| !clients.is_empty());
        Some((saved, self.changes))
    }

    /// Records that the file holds all changes up to number `change`.
    pub fn on_saved(&mut self, change: u64) {
        self.saved = self.saved.max(change);
    }
}
