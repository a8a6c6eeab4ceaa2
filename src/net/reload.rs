//! Loads a value from files, and again when they change: certificates, credentials, `plain_acl.yml`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::env::{Changes, Disk, Env, Metadata, Published, offload, spawn};

/// How often the files are polled. A change is loaded once it has been stable for one period, so that a certificate and
/// its key are replaced together and a half-written file is not read.
const POLL_EVERY: Duration = Duration::from_millis(500);
const FILE_BYTES_MAX: usize = 8 << 20;

/// Loads a value, and again whenever a file that `load` has read changes. A failed reload is logged and keeps the old value.
pub(crate) fn follow_files<T: Send + Sync + 'static>(
    env: &Env,
    what: &'static str,
    changes: Arc<Changes>,
    load: impl Fn(&mut Files<'_>) -> Result<T, String> + Send + Sync + 'static,
) -> Result<Published<Arc<T>>, String> {
    let mut files = Files::on(&*env.disk);
    let published = Published::counted_by(Arc::new(load(&mut files)?), changes);
    if !files.stamps.is_empty() {
        spawn(reload(env.clone(), what, published.clone(), files.stamps, Arc::new(load)));
    }
    Ok(published)
}

/// Each path with its metadata at the time when it was read.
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

    /// Reads a file, strips a byte order mark, and passes the bytes to `parse`.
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
    published: Published<Arc<T>>,
    mut loaded: Stamps,
    load: Arc<Load<T>>,
) {
    let mut seen = loaded.clone();
    let mut failure = None;
    while published.is_shared() {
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
        match value {
            Ok(value) => {
                published.set(Arc::new(value));
                failure = None;
                crate::sometimes!("a changed security file came into force");
                tracing::info!("reloaded {what}");
            }
            Err(reason) if failure.as_ref() != Some(&reason) => {
                crate::sometimes!("a broken security file left the previous one in force");
                tracing::error!(reason, "cannot reload {what}; the previous version stays in use");
                failure = Some(reason);
            }
            Err(_) => {}
        }
    }
}
