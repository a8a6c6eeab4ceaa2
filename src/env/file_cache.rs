//! An LRU cache of open files, which bounds the descriptors that stores use.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use super::File;

/// Names a file within one cache: the number of its family (a queue, say) and its number in that family.
pub(crate) type FileKey = (u32, u64);

/// Keeps files open for their next use and closes the least recently used one when it is full. A caller that still holds
/// a file keeps it open.
pub(crate) struct FileCache {
    /// Names the kind of files in log lines.
    kind: &'static str,
    files: Mutex<Files>,
}

#[derive(Default)]
struct Files {
    max: usize,
    uses: u64,
    open: HashMap<FileKey, (Arc<dyn File>, u64)>,
    by_use: BTreeMap<u64, FileKey>,
    was_full: bool,
}

impl FileCache {
    pub(super) fn new(kind: &'static str) -> FileCache {
        FileCache { kind, files: Mutex::new(Files { max: 1, ..Files::default() }) }
    }

    /// Sets the bound, at least 1, and closes the files above it.
    pub(super) fn set_max(&self, max: usize) {
        let mut files = self.files();
        files.max = max.max(1);
        files.trim();
    }

    pub(crate) fn get(&self, key: FileKey) -> Option<Arc<dyn File>> {
        let mut files = self.files();
        let Files { uses, open, by_use, .. } = &mut *files;
        let (file, used) = open.get_mut(&key)?;
        by_use.remove(used);
        *uses += 1;
        *used = *uses;
        by_use.insert(*uses, key);
        Some(Arc::clone(file))
    }

    pub(crate) fn put(&self, key: FileKey, file: Arc<dyn File>) {
        let mut files = self.files();
        files.forget(key);
        files.uses += 1;
        let used = files.uses;
        files.open.insert(key, (file, used));
        files.by_use.insert(used, key);
        if files.open.len() > files.max && !std::mem::replace(&mut files.was_full, true) {
            let kind = self.kind;
            let open_max = files.max;
            tracing::info!(open_max, "more {kind} are in use than may stay open; they are reopened as needed");
        }
        files.trim();
    }

    pub(crate) fn forget(&self, key: FileKey) {
        self.files().forget(key);
    }

    /// Closes all files of one family.
    pub(crate) fn forget_family(&self, family: u32) {
        let mut files = self.files();
        let keys: BTreeSet<FileKey> = files.open.keys().copied().filter(|key| key.0 == family).collect();
        keys.into_iter().for_each(|key| files.forget(key));
    }

    fn files(&self) -> MutexGuard<'_, Files> {
        self.files.lock()
    }
}

impl Files {
    fn trim(&mut self) {
        while self.open.len() > self.max {
            let Some((_, oldest)) = self.by_use.pop_first() else { break };
            self.open.remove(&oldest);
        }
    }

    fn forget(&mut self, key: FileKey) {
        if let Some((_, used)) = self.open.remove(&key) {
            self.by_use.remove(&used);
        }
    }
}
