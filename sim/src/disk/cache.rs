//! Simulates a cold page cache: evicted pages, and the time that it takes to read them.
//!
//! Reading an evicted page takes the drive's read time, and so does freeing a large file. Inside `Disk::offload` that
//! delays only the offloaded work. Anywhere else it blocks the thread that serves the machine's connections, which the
//! drive records.

use std::future::{Future, poll_fn};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Poll, ready};
use std::time::Duration;

use futures::future::BoxFuture;
use metaq::disk_model::{FileRef, PAGE, pages};

use super::drive::Drive;
use crate::agenda::Sleep;
use crate::marks;
use crate::trace::{DriveFault, What};

/// Deleting a file of at least this length takes time while the page cache is cold.
pub(super) const LARGE_FILE: u64 = 16 << 10;

/// The cost of page cache misses on one disk, and the waits that they have caused.
#[derive(Default)]
pub(super) struct Cache {
    read_time: Duration,
    /// From this time on, all pages count as cached again.
    cold_until: Duration,
    /// While work in `Disk::offload` is being polled: the device reads that it will have to wait for.
    offloaded: Option<PendingReads>,
    blocked: Vec<Blocked>,
    on_blocked: Option<Arc<dyn Fn(Duration) + Send + Sync>>,
}

#[derive(Clone, Copy, Default)]
struct PendingReads {
    reads: u32,
    /// Whether the work has prefetched cold pages. Prefetches run in parallel, and take one read time together.
    prefetches: bool,
}

/// One occasion on which the thread that serves connections waited for the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocked {
    pub at: Duration,
    pub path: PathBuf,
}

impl Drive {
    /// Drops all clean pages. For `duration`, reading one of them takes `read_time`.
    pub fn evict(&self, read_time: Duration, duration: Duration) {
        self.note_fault(DriveFault::ColdPageCache, read_time.as_micros() as u32);
        let mut state = self.lock();
        state.tree.files().for_each(|file| file.lock().evict());
        state.cache.read_time = read_time;
        state.cache.cold_until = state.cache.cold_until.max(self.agenda.now() + duration);
    }

    /// Each time that the thread which serves connections waited for the device.
    pub fn blocked(&self) -> Vec<Blocked> {
        self.lock().cache.blocked.clone()
    }

    /// Sets a callback that gets the length of the wait whenever the thread that serves connections blocks on the
    /// device.
    pub fn on_blocked(&self, stop: impl Fn(Duration) + Send + Sync + 'static) {
        self.lock().cache.on_blocked = Some(Arc::new(stop));
    }

    fn is_cold(&self) -> bool {
        self.agenda.now() < self.lock().cache.cold_until
    }

    /// How many of these bytes are in the page cache, up to the first that is not.
    pub(super) fn cached_len(&self, file: &FileRef, at: u64, len: usize) -> usize {
        let first = self.is_cold().then(|| file.lock().cold.range(pages(at, len)).next().copied()).flatten();
        first.map_or(len, |page| (page * PAGE).saturating_sub(at as usize))
    }

    /// Brings a range into the page cache; true if that needs a read from the device.
    fn fetch(&self, file: &FileRef, at: u64, len: usize) -> bool {
        let was_cold = self.cached_len(file, at, len) < len;
        if was_cold {
            marks::mattered("cold_cache");
            crate::sometimes!("a page was read from the device");
            let mut inode = file.lock();
            inode.warm(at, len);
            self.trace.note(self.node, What::DiskRead, &[inode.id, at, len as u64], "");
        }
        was_cold
    }

    /// Simulates the wait of a thread that reads this range, if the range is not cached.
    pub(super) fn read(&self, file: &FileRef, at: u64, len: usize) {
        if self.fetch(file, at, len) {
            self.wait(|| {
                let is_it = |path: &PathBuf| self.lock().tree.file(path).is_ok_and(|other| Arc::ptr_eq(&other, file));
                self.paths().into_iter().find(is_it).unwrap_or_default()
            });
        }
    }

    /// Simulates the wait of a thread that frees the space of a large file or a folder, while the page cache is cold.
    pub(super) fn free(&self, path: &std::path::Path) {
        if self.is_cold() {
            self.wait(|| path.to_owned());
        }
    }

    pub(super) fn prefetch(&self, file: &FileRef, at: u64, len: usize) {
        if self.lock().cache.offloaded.is_some() && self.fetch(file, at, len) {
            self.lock().cache.offloaded.iter_mut().for_each(|pending| pending.prefetches = true);
        }
    }

    fn wait(&self, path: impl FnOnce() -> PathBuf) {
        if let Some(pending) = &mut self.lock().cache.offloaded {
            pending.reads += 1;
            return;
        }
        let blocked = Blocked { at: self.agenda.now(), path: path() };
        self.trace.note(self.node, What::DiskBlocks, &[], &blocked.path.display().to_string());
        let cache = &mut self.lock().cache;
        cache.blocked.push(blocked);
        cache.on_blocked.iter().for_each(|stop| stop(cache.read_time));
    }

    /// Runs `work` as on a blocking thread. Each poll takes effect at once, and the next poll waits for the device
    /// reads that it caused.
    pub(super) fn offload(self: Arc<Self>, mut work: BoxFuture<'static, ()>) -> impl Future<Output = ()> {
        let mut waiting = None::<Sleep>;
        let mut is_done = false;
        poll_fn(move |cx| {
            loop {
                if let Some(sleep) = &mut waiting {
                    ready!(Pin::new(sleep).poll(cx));
                    waiting = None;
                }
                if is_done {
                    return Poll::Ready(());
                }
                let outer = self.lock().cache.offloaded.replace(PendingReads::default());
                let polled = work.as_mut().poll(cx);
                let cache = &mut self.lock().cache;
                let pending = std::mem::replace(&mut cache.offloaded, outer).unwrap_or_default();
                match pending.reads + u32::from(pending.prefetches) {
                    0 => return polled,
                    reads => (waiting, is_done) = (Some(self.agenda.sleep(cache.read_time * reads)), polled.is_ready()),
                }
            }
        })
    }
}
