//! Values that can be replaced at run time, and reloaded when their files change: certificates, credentials,
//! `plain_acl.yml`.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock, Weak};
use std::time::Duration;

use tokio::sync::Notify;

use crate::env::{offload, spawn, Disk, Env, Metadata};

/// How often the files are looked at. A change is loaded once it has stood for one such period, so that a certificate and its
/// key are replaced together and a half-written file is not read.
const POLL_EVERY: Duration = Duration::from_millis(500);
const FILE_BYTES_MAX: usize = 8 << 20;

/// Counts the replacements of one or several [`Watched`] values.
#[derive(Default)]
pub(crate) struct Changes {
    count: AtomicU64,
    notify: Notify,
}

impl Changes {
    /// Read it before the values.
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    /// Completes when the count is not `seen` any more.
    pub(crate) async fn since(&self, seen: u64) {
        // It gets every notification from here on, also before its first poll.
        let notified = self.notify.notified();
        if self.count() == seen {
            notified.await;
        }
    }

    /// Completes when the count is at least `wanted`.
    pub(crate) async fn reached(&self, wanted: u64) {
        while let Some(seen) = Some(self.count()).filter(|seen| *seen < wanted) {
            self.since(seen).await;
        }
    }

    pub(crate) fn add(&self) {
        self.count.fetch_add(1, Ordering::Release);
        self.notify.notify_waiters();
    }
}

/// The current version of a value.
pub(crate) struct Watched<T> {
    value: RwLock<Arc<T>>,
    changes: Arc<Changes>,
}

impl<T: Send + Sync + 'static> Watched<T> {
    pub(crate) fn new(value: T, changes: Arc<Changes>) -> Arc<Watched<T>> {
        Arc::new(Watched { value: RwLock::new(Arc::new(value)), changes })
    }

    /// Loads a value, and again whenever a file that `load` has read changes. A failed reload is logged and keeps the old value.
    pub(crate) fn follow(
        env: &Env,
        what: &'static str,
        changes: Arc<Changes>,
        load: impl Fn(&mut Files<'_>) -> Result<T, String> + Send + Sync + 'static,
    ) -> Result<Arc<Watched<T>>, String> {
        let mut files = Files::on(&*env.disk);
        let watched = Watched::new(load(&mut files)?, changes);
        if !files.stamps.is_empty() {
            spawn(reload(env.clone(), what, Arc::downgrade(&watched), files.stamps, Arc::new(load)));
        }
        Ok(watched)
    }

    pub(crate) fn get(&self) -> Arc<T> {
        Arc::clone(&self.value.read().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn set(&self, value: T) {
        *self.value.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(value);
        self.changes.add();
    }
}

/// Paths, and how each was when it was read.
type Stamps = Vec<(PathBuf, Option<Metadata>)>;
type Load<T> = dyn Fn(&mut Files<'_>) -> Result<T, String> + Send + Sync;

/// Reads files and remembers which. Errors name the file.
pub(crate) struct Files<'a> {
    disk: &'a dyn Disk,
    stamps: Stamps,
}

impl Files<'_> {
    pub(crate) fn on(disk: &dyn Disk) -> Files<'_> {
        Files { disk, stamps: Vec::new() }
    }

    pub(crate) fn exists(&mut self, path: &Path) -> bool {
        let metadata = self.disk.metadata(path).ok();
        self.stamps.push((path.to_owned(), metadata));
        metadata.is_some()
    }

    /// What `parse` makes of a file's bytes, without a byte order mark.
    pub(crate) fn read<T>(&mut self, path: &Path, parse: impl FnOnce(&[u8]) -> Result<T, String>) -> Result<T, String> {
        self.exists(path);
        let parsed = match self.disk.read_to_end(path, FILE_BYTES_MAX + 1) {
            Ok(bytes) if bytes.len() > FILE_BYTES_MAX => Err(format!("it has more than {FILE_BYTES_MAX} bytes")),
            Ok(bytes) => parse(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes)),
            Err(error) => Err(error.to_string()),
        };
        parsed.map_err(|reason| format!("{}: {reason}", path.display()))
    }

    /// The files in a folder, sorted; none if the folder is missing.
    pub(crate) fn list(&mut self, folder: &Path) -> Result<Vec<PathBuf>, String> {
        if !self.exists(folder) {
            return Ok(Vec::new());
        }
        let entries = self.disk.read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        Ok(entries.iter().filter(|entry| !entry.is_dir).map(|entry| folder.join(&entry.name)).collect())
    }
}

async fn reload<T: Send + Sync + 'static>(
    env: Env,
    what: &'static str,
    watched: Weak<Watched<T>>,
    mut loaded: Stamps,
    load: Arc<Load<T>>,
) {
    let mut seen = loaded.clone();
    let mut failure = None;
    while watched.strong_count() > 0 {
        env.clock.sleep(POLL_EVERY).await;
        let disk = Arc::clone(&env.disk);
        let paths = seen.clone();
        let stamp = move |(path, _): (PathBuf, _)| (path.clone(), disk.metadata(&path).ok());
        let now: Stamps = offload(&*env.disk, async move { paths.into_iter().map(stamp).collect() }).await;
        // A failure can end without a change of the stamps, as by `chmod`.
        if std::mem::replace(&mut seen, now) != seen || seen == loaded && failure.is_none() {
            continue;
        }
        let disk = Arc::clone(&env.disk);
        let load = Arc::clone(&load);
        let (value, stamps) = offload(&*env.disk, async move {
            let mut files = Files::on(&*disk);
            (load(&mut files), files.stamps)
        })
        .await;
        loaded = stamps.clone();
        seen = stamps;
        match (value, watched.upgrade()) {
            (Ok(value), Some(watched)) => {
                watched.set(value);
                failure = None;
                tracing::info!("reloaded {what}");
            }
            (Err(reason), _) if failure.as_ref() != Some(&reason) => {
                tracing::error!(reason, "cannot reload {what}; the previous version stays in use");
                failure = Some(reason);
            }
            _ => {}
        }
    }
}
