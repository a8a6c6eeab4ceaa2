//! Divides the process's limit of open files among its stores and listeners, so that none can starve another.
//!
//! | use | share of the limit |
//! | --- | --- |
//! | consume queue files | 1/4, split evenly among the stores |
//! | old commit log segments | 1/16 |
//! | queue files in an fsync | 1/32, split evenly among the stores |
//! | replication connections | 1/32 |
//! | reserve | 32, and 48 for each store |
//! | client connections, and those opened for clients | the rest, at least 1/4 |

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::{Mutex, MutexGuard};

use super::file_cache::{FileCache, FileKey};
use super::{ConnectionSlots, SlotBounds};

/// Descriptors reserved for standard streams, the runtime, and a NameServer's listener and files.
const PROCESS_RESERVE: usize = 32;
/// Descriptors reserved for one broker's listeners, outgoing connections, locks, checkpoint, config files, index, timer
/// log and newest segments.
const STORE_RESERVE: usize = 48;
/// The most old segments that stay open, however high the limit is.
const SEGMENTS_MAX: usize = 1024;
/// The most queue files that one store fsyncs at once, however high the limit is.
const SYNCS_MAX: usize = 32;
/// Replication connections for each store. Slaves are few, and other peers are closed within seconds.
const REPLICATION_MAX: usize = 256;
/// The most provisional connections, however high the limit is.
const PROVISIONAL_MAX: usize = 64;

/// The file descriptors of one process.
pub(crate) struct Descriptors {
    /// Reads the limit of open files. It is not cached, because a server raises the limit when it starts.
    limit: Box<dyn Fn() -> usize + Send + Sync>,
    stores: Mutex<Vec<Member>>,
    segments: Arc<FileCache>,
    last_segment: AtomicU64,
    clients: Arc<AtomicUsize>,
    replication: Arc<AtomicUsize>,
    /// The connections among `clients` that this process has opened to other brokers.
    pub(crate) forwarding: Arc<AtomicUsize>,
    /// The server index under which `slots` accounts the `forwarding` connections.
    forwarding_server: OnceLock<usize>,
    pub(crate) slots: Arc<ConnectionSlots>,
}

/// An open store.
struct Member {
    queue_files_wanted: usize,
    queue_files: Weak<FileCache>,
}

/// The descriptors that one store has for its consume queues. Dropping it gives them to the other stores.
pub(crate) struct QueueDescriptors {
    process: Arc<Descriptors>,
    /// How many queue files the store would keep open without a limit.
    pub(crate) wanted: usize,
    /// Its open queue files.
    pub(crate) files: Arc<FileCache>,
}

/// What an accepted connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketUse {
    Client,
    Replication,
}

impl Descriptors {
    pub(crate) fn new(limit: impl Fn() -> usize + Send + Sync + 'static) -> Arc<Descriptors> {
        Arc::new(Descriptors {
            limit: Box::new(limit),
            stores: Mutex::default(),
            segments: Arc::new(FileCache::new("old commit log segments")),
            last_segment: AtomicU64::new(0),
            clients: Arc::default(),
            replication: Arc::default(),
            forwarding: Arc::default(),
            forwarding_server: OnceLock::new(),
            slots: Arc::default(),
        })
    }

    /// How many files the process may have open.
    pub(crate) fn limit(&self) -> usize {
        (self.limit)()
    }

    /// Registers a store that keeps at most `queue_files_wanted` queue files open, and shrinks the other stores'
    /// shares.
    pub(crate) fn add_store(self: &Arc<Self>, queue_files_wanted: usize) -> QueueDescriptors {
        let files = Arc::new(FileCache::new("consume queue files"));
        let mut stores = self.stores();
        stores.push(Member { queue_files_wanted, queue_files: Arc::downgrade(&files) });
        self.divide(&stores);
        QueueDescriptors { process: Arc::clone(self), wanted: queue_files_wanted, files }
    }

    /// Returns the cache of open old segments, which all stores share, and a new key in it. Limits the cache to at most
    /// `wanted` files.
    pub(crate) fn add_segment(&self, wanted: usize) -> (Arc<FileCache>, FileKey) {
        self.segments.set_max(segments_max(self.limit()).min(wanted));
        (Arc::clone(&self.segments), (0, self.last_segment.fetch_add(1, Ordering::Relaxed)))
    }

    /// The count of accepted connections of one use, over all listeners.
    pub(crate) fn sockets(&self, usage: SocketUse) -> &Arc<AtomicUsize> {
        match usage {
            SocketUse::Client => &self.clients,
            SocketUse::Replication => &self.replication,
        }
    }

    /// The bound of [`Descriptors::sockets`].
    pub(crate) fn sockets_max(&self, usage: SocketUse) -> usize {
        let limit = self.limit();
        let stores = self.stores();
        let replication = (limit / 32).min(REPLICATION_MAX * stores.len());
        if usage == SocketUse::Replication {
            return replication;
        }
        let of_store = |store: &Member| {
            STORE_RESERVE + store.queue_files_max(limit, stores.len()) + syncs_max(limit, stores.len())
        };
        let segments = if stores.is_empty() { 0 } else { segments_max(limit) };
        let others = PROCESS_RESERVE + replication + segments + stores.iter().map(of_store).sum::<usize>();
        limit.saturating_sub(others).max(limit / 4)
    }

    /// The connection limits of `server`. The provisional reserve is taken off the clients' share twice: once more for
    /// evicted connections that are still closing.
    pub(crate) fn slot_bounds(&self, server: usize) -> SlotBounds {
        let share = self.sockets_max(SocketUse::Client);
        let provisional = (share / 16).clamp(2, PROVISIONAL_MAX);
        SlotBounds { server, of_process: share.saturating_sub(2 * provisional), provisional }
    }

    /// The connection limits for [`Descriptors::forwarding`], to which only the process's limit applies.
    pub(crate) fn forwarding_bounds(&self) -> SlotBounds {
        self.slot_bounds(*self.forwarding_server.get_or_init(|| self.slots.add_server(usize::MAX)))
    }

    fn divide(&self, stores: &[Member]) {
        let limit = self.limit();
        for store in stores {
            if let Some(files) = store.queue_files.upgrade() {
                files.set_max(store.queue_files_max(limit, stores.len()));
            }
        }
    }

    fn stores(&self) -> MutexGuard<'_, Vec<Member>> {
        self.stores.lock()
    }
}

impl Member {
    fn queue_files_max(&self, limit: usize, stores: usize) -> usize {
        self.queue_files_wanted.min(limit / 4 / stores)
    }
}

impl QueueDescriptors {
    /// Queue files that may be synced at once; each is opened for its fsync.
    pub(crate) fn syncs_max(&self) -> usize {
        syncs_max(self.process.limit(), self.process.stores().len())
    }
}

impl Drop for QueueDescriptors {
    fn drop(&mut self) {
        let mut stores = self.process.stores();
        stores.retain(|store| store.queue_files.as_ptr() != Arc::as_ptr(&self.files));
        self.process.divide(&stores);
    }
}

fn segments_max(limit: usize) -> usize {
    (limit / 16).min(SEGMENTS_MAX)
}

fn syncs_max(limit: usize, stores: usize) -> usize {
    (limit / 32 / stores.max(1)).clamp(1, SYNCS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_get_what_the_stores_leave() {
        let process = Descriptors::new(|| 1024);
        let sockets = || [SocketUse::Client, SocketUse::Replication].map(|usage| process.sockets_max(usage));
        assert_eq!(sockets(), [992, 0]);
        let first = process.add_store(1024);
        assert_eq!((sockets(), first.syncs_max()), ([560, 32], 32));
        let second = process.add_store(1024);
        assert_eq!((sockets(), first.syncs_max()), ([512, 32], 16));
        drop((first, second));
        assert_eq!(sockets(), [992, 0]);
    }
}
