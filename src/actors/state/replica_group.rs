//! The broker's [`ReplicaGroup`] and its file.

use std::path::Path;

use parking_lot::Mutex;

use super::Saved;
use crate::env::Env;
use crate::ha::group::ReplicaGroup;

/// This broker's record of its replica group, in memory and in a file. Reading it never waits for the disk.
pub struct KnownGroup {
    group: Mutex<ReplicaGroup>,
    /// The file, with the content last saved in it.
    file: futures::lock::Mutex<(Saved, ReplicaGroup)>,
}

impl KnownGroup {
    /// Loads the replica group from the store at `root`, or an empty one if there is no file.
    ///
    /// # Errors
    /// If the file exists and cannot be read.
    pub fn open(env: &Env, root: &Path) -> anyhow::Result<KnownGroup> {
        let (file, group) = Saved::open::<ReplicaGroup>(env, root)?;
        Ok(KnownGroup { group: Mutex::new(group.clone()), file: futures::lock::Mutex::new((file, group)) })
    }

    /// A copy of the current replica group.
    pub fn get(&self) -> ReplicaGroup {
        self.group.lock().clone()
    }

    /// Applies `change` in memory at once, then saves the group. Returns whether the group has changed.
    pub async fn change(&self, change: impl FnOnce(&mut ReplicaGroup)) -> bool {
        let before = self.get();
        change(&mut self.group.lock());
        self.save().await;
        self.get() != before
    }

    /// Saves the group if the file differs. A failure is logged, and the next call tries again.
    pub(crate) async fn save(&self) {
        let (file, saved) = &mut *self.file.lock().await;
        let group = self.get();
        if group != *saved && file.save(&group).await.is_ok() {
            *saved = group;
        }
    }
}
