//! Folders of deleted queues. Freeing their files takes long and a new topic may need the name at once, so they are renamed
//! first. A start removes those that a crash left.

use std::io;
use std::path::Path;
use std::sync::Arc;

use futures::future::{FutureExt, ready};

use super::consume_queue::ConsumeQueue;
use crate::env::{BoxFuture, Disk, offload};

/// The name prefix of a deleted queue's folder within `consumequeue`. No topic's name has a dot.
const PREFIX: &str = ".deleted-";

/// Whether an entry of the `consumequeue` folder holds deleted queues that await removal.
pub(super) fn is_trash(name: &str) -> bool {
    name.starts_with(PREFIX)
}

/// Renames `folder` so that its path is free at once, and returns a future that removes its content. `queue` is any
/// deleted queue in it, whose serial number makes the new name unique.
pub(super) fn discard(
    disk: &Arc<dyn Disk>,
    queues_folder: &Path,
    folder: &Path,
    queue: Option<&Arc<ConsumeQueue>>,
) -> BoxFuture<'static, io::Result<()>> {
    if !disk.exists(folder) {
        return ready(Ok(())).boxed();
    }
    let renamed = queue.map(|queue| queues_folder.join(format!("{PREFIX}{}", queue.serial())));
    // On a full disk the rename may fail. The folder is then removed synchronously.
    let Some(renamed) = renamed.filter(|renamed| disk.rename(folder, renamed).is_ok()) else {
        return ready(disk.remove_dir_all(folder)).boxed();
    };
    let removing = Arc::clone(disk);
    let disk = Arc::clone(disk);
    async move { offload(&*disk, async move { removing.remove_dir_all(&renamed) }).await }.boxed()
}

/// Removes the folders of deleted queues that a crash has left behind.
pub(super) fn empty(disk: &dyn Disk, queues_folder: &Path) -> io::Result<()> {
    let left = disk.read_dir(queues_folder)?.into_iter().filter(|entry| entry.is_dir && is_trash(&entry.name));
    left.into_iter().try_for_each(|entry| disk.remove_dir_all(&queues_folder.join(entry.name)))
}
