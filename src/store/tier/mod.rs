//! Object storage as the store sees it: the formats of the objects, the records of the *catalog* (the list of what is
//! in the bucket), and reads of messages that are no longer on the local disk.
//!
//! Reading order: `block`, `index`, `pack`, `journal` and `follow`, then `read`; `backup` and `restore`.
//! docs/internals/store.md has the design.

mod backup;
mod block;
mod cache;
mod retention_policy;
mod folder;
mod follow;
#[cfg(any(test, fuzzing))]
#[cfg(feature = "operations")]
pub(crate) mod fuzzing;
mod index;
pub(crate) mod journal;
mod objects;
mod origin;
mod pack;
mod read;
#[cfg(feature = "operations")]
pub(crate) mod restore;
#[cfg(feature = "operations")]
mod stand_in;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard, RwLock};

pub(crate) use backup::Backup;
pub(crate) use block::{Flaw, verify};
pub(crate) use cache::{Cache, Key, Value};
pub(crate) use folder::Folder;
pub(crate) use follow::Follower;
pub(crate) use index::{BlockEntry, Head, PositionPage, QueueIndex};
pub(crate) use objects::{Objects, TierError};
pub(crate) use origin::Origin;
pub(crate) use pack::{BLOCK_SIZES, Packer, checksum_before, tail};
pub(crate) use read::Block;

use crate::proto::tier::Catalog;

/// The meaning of `tieredStoreUrl` for the store: `forget`, which gives up the bucket, or a bucket to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Forget,
    Bucket,
}

/// A [`Store`](super::Store)'s state for object storage: the catalog of what is in the bucket, and a cache of its
/// blocks. Only the [`Follower`], which replays the catalog's records from the log, changes the catalog.
pub(crate) struct Tiering {
    mode: OnceLock<Mode>,
    view: RwLock<View>,
    /// Retention deletes no segment that reaches above this log position, however full the disk is, because object
    /// storage cannot replace it yet (INV-TIER-1).
    hold: AtomicU64,
    /// How often the log was truncated. After each truncation the catalog is rebuilt from the log, since it may include
    /// changes that were removed: at a start, it is read before the broker knows which records are unconfirmed.
    cuts: AtomicU64,
    cache: Mutex<Cache>,
}

#[derive(Default)]
struct View {
    catalog: Option<Catalog>,
    /// Whether it is certain that no catalog exists, as opposed to one that is unread, corrupt or not yet replicated.
    has_none: bool,
}

impl Default for Tiering {
    fn default() -> Tiering {
        Tiering {
            mode: OnceLock::new(),
            view: RwLock::default(),
            hold: u64::MAX.into(),
            cuts: AtomicU64::new(0),
            cache: Mutex::default(),
        }
    }
}

impl Tiering {
    /// Notes that the log was truncated, so that the catalog is read again.
    pub(crate) fn on_log_cut(&self) {
        self.cuts.fetch_add(1, Ordering::AcqRel);
    }

    /// Sets the mode and the cache size, and blocks all deletion until the catalog is read. Call it before retention
    /// begins.
    pub(crate) fn start(&self, mode: Mode, cache_bytes: usize) {
        let _ = self.mode.set(mode);
        self.hold.store(0, Ordering::Release);
        *self.cache() = Cache::new(cache_bytes);
    }

    pub(crate) fn mode(&self) -> Option<Mode> {
        self.mode.get().copied()
    }

    #[inline]
    pub(crate) fn has_bucket(&self) -> bool {
        self.mode.get() == Some(&Mode::Bucket)
    }

    pub(crate) fn hold(&self) -> u64 {
        self.hold.load(Ordering::Acquire)
    }

    /// Calls `inspect` with the catalog, under its lock. `None` if there is no catalog.
    pub(crate) fn catalog<T>(&self, inspect: impl FnOnce(&Catalog) -> T) -> Option<T> {
        self.view.read().catalog.as_ref().map(inspect)
    }

    pub(crate) fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock()
    }

    fn change(&self, change: impl FnOnce(&mut View)) {
        change(&mut self.view.write());
    }
}
