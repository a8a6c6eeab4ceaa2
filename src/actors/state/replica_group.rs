//! The broker's [`ReplicaGroup`] and its file.

use std::path::Path;
use std::sync::{Mutex, PoisonError};

use super::Saved;
use crate::env::Env;
use crate::ha::group::ReplicaGroup;

/// What this broker knows of its replica group, in memory and in a file. Reading it never waits for the disk.
pub struct KnownGroup {
    group: Mutex<ReplicaGroup>,
    /// The file, and what it holds.
    file: futures::lock::Mutex<(Saved, ReplicaGroup)>,
}

impl KnownGroup {
    /// Reads that of the store at `root`; an empty one if there is none.
    ///
    /// # Errors
    /// If the file is there and cannot be read.
    pub fn open(env: &Env, root: &Path) -> anyhow::Result<KnownGroup> {
        let (file, group) = Saved::open::<ReplicaGroup>(env, root)?;
        Ok(KnownGroup { group: Mutex::new(group.clone()), file: futures::lock::Mutex::new((file, group)) })
    }

    /// As it is now.
    pub fn get(&self) -> ReplicaGroup {
        self.group.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Changes it at once and then saves it, unless the file has it. Says whether it is another one now. A save that fails
    /// is logged, and tried again with the next call.
    pub async fn change(&self, change: impl FnOnce(&mut ReplicaGroup)) -> bool {
        let before = self.get();
        change(&mut self.group.lock().unwrap_or_else(PoisonError::into_inner));
        let (file, saved) = &mut *self.file.lock().await;
        let group = self.get();
        if group != *saved && file.save(&group).await.is_ok() {
            saved.clone_from(&group);
        }
        group != before
    }
}
