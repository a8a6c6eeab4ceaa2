//! Checks that metaq can serve all data in a store's folder. This runs before the first write, so a refused start
//! leaves the folder unchanged, for metaq and for Apache RocketMQ.

use std::path::Path;
use std::sync::Arc;

use super::segments;
use super::unserved::{self, last_used_by_metaq, list};
use crate::env::{Disk, Millis, OpenMode};
use crate::files::config_file::ConfigFile;
use crate::proto::body::ConsumerOffsetSerializeWrapper as Offsets;
use crate::proto::body::config_files::ConfigFile as Content;
use crate::store::checkpoint::Checkpoint;
use crate::store::consume_queue::{CQ_UNIT_SIZE, QueueEntry, check_file_sizes};
use crate::store::error::OpenError;
use crate::store::options::StoreOptions;
use crate::store::paths;
use crate::store::queue_table::{QueueTable, TABLE_LEN_MAX};

/// The most bytes of `consumerOffset.json`.
const OFFSETS_LEN_MAX: u64 = 256 << 20;

/// The role in which a broker opens its store, which decides whether a short log is an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogOwner {
    /// The broker is a master, so records that its log lacks are lost.
    Master,
    /// The broker is a slave. It replicates missing records again, and its consumer offsets may be ahead of its log.
    Slave,
}

/// Fails if the store's folder has data that metaq cannot serve, or has lost all or the end of its log. Writes nothing.
pub(super) fn check(disk: &Arc<dyn Disk>, options: &StoreOptions, owner: LogOwner) -> Result<(), OpenError> {
    let root = &options.root;
    let directory = &options.commit_log_dir;
    unserved::check(disk, root, directory)?;
    let log_limit = segments::survey(&**disk, options)?.last().map(|base| base + options.segment_size);
    let is_ours = last_used_by_metaq(&**disk, root).is_some();
    let is_closed = !disk.exists(&paths::abort(root));
    // The saved queue table records the log's end, so a normal start need not scan every queue.
    let has_table = disk.exists(&paths::queue_table(root));
    let queues_max = if has_table && log_limit.is_some() { 1 } else { usize::MAX };
    let queues_end = queues_end(&**disk, options, queues_max)?;
    let table_end = || load(disk, &paths::queue_table(root), TABLE_LEN_MAX, QueueTable::decode).map(|t| t.log_end);

    let Some(limit) = log_limit else {
        let table_end = table_end().unwrap_or(0);
        // Queue entries without a log are legitimate in one case: an earlier recovery emptied the first segment,
        // because none of its records was fsynced, and then crashed before it truncated the queues.
        let was_emptied =
            !is_closed && disk.exists(&directory.join(paths::file_name(0))) && !has_synced_a_record(&**disk, root);
        // If the log really is empty, the end in the saved queue table is a segment boundary: 0, or at a slave the
        // start of its master's log. Any other end proves that the log had records.
        let had_log = !table_end.is_multiple_of(options.segment_size)
            // Queue entries beyond that end prove it too, with an exception for a slave: it discards its queues and its
            // log when the master no longer has that part of the log, and may crash halfway.
            || queues_end > table_end && !(is_ours && (owner == LogOwner::Slave || was_emptied))
            || !is_ours && (has_synced_a_record(&**disk, root) || owner == LogOwner::Master && has_offsets(disk, root));
        return if had_log { Err(OpenError::LogMissing { directory: directory.clone() }) } else { Ok(()) };
    };
    // Refuse a short last segment in a store that Apache RocketMQ closed cleanly. Recovery would extend the file, and
    // Apache RocketMQ could then not open it.
    if is_closed && !is_ours {
        segments::check_len(&**disk, options, limit - options.segment_size)?;
    }
    // Check that the log is long enough for the queues only after a clean exit, since a crash can leave queues ahead of
    // the log.
    if is_closed && owner == LogOwner::Master {
        let needed = queues_end.max(table_end().unwrap_or(0));
        if needed > limit {
            return Err(OpenError::LogIncomplete { directory: directory.clone(), limit, needed });
        }
    }
    Ok(())
}

/// Parses a config file or its backup. Returns `None` if that fails, which the file's actual user reports later.
fn load<T, E: std::fmt::Display>(
    disk: &Arc<dyn Disk>,
    path: &Path,
    len_max: u64,
    parse: fn(&[u8]) -> Result<T, E>,
) -> Option<T> {
    ConfigFile::open(Arc::clone(disk), path.to_owned(), len_max, parse).ok()?.1.into_value()
}

fn has_synced_a_record(disk: &dyn Disk, root: &Path) -> bool {
    Checkpoint::load(disk, &paths::checkpoint(root)).is_ok_and(|checkpoint| checkpoint.physic_msg_timestamp > Millis(0))
}

fn has_offsets(disk: &Arc<dyn Disk>, root: &Path) -> bool {
    let offsets = load(disk, &paths::config_dir(root).join(Offsets::NAME), OFFSETS_LEN_MAX, Offsets::parse);
    offsets.is_some_and(|offsets| offsets.offset_table.values().flat_map(|of| of.values()).any(|offset| *offset > 0))
}

/// The end of the newest record that the first `queues_max` non-empty queues point to. Fails if their files do not have
/// the configured size.
fn queues_end(disk: &dyn Disk, options: &StoreOptions, queues_max: usize) -> Result<u64, OpenError> {
    let queues = paths::consume_queue_dir(&options.root);
    let mut end = 0;
    let mut seen = 0;
    for topic in list(disk, &queues)?.iter().filter(|entry| entry.is_dir) {
        let topic = queues.join(&topic.name);
        for queue in list(disk, &topic)?.iter().filter(|entry| entry.is_dir && entry.name.parse::<i32>().is_ok()) {
            let queue = topic.join(&queue.name);
            let files = list(disk, &queue)?.into_iter().filter(|entry| !entry.is_dir);
            let bases: Vec<u64> = files.filter_map(|entry| paths::file_base(&entry.name)).collect();
            check_file_sizes(disk, &queue, &bases, options.queue_file_size)
                .map_err(OpenError::io("read or write consume queues under", &queues))?;
            let last = bases.iter().rev().find_map(|base| last_entry(disk, &queue.join(paths::file_name(*base))));
            end = end.max(last.map_or(0, |entry| entry.end().0));
            seen += usize::from(last.is_some());
            if seen >= queues_max {
                return Ok(end);
            }
        }
    }
    Ok(end)
}

/// The last entry of a queue's file. `None` if it has none or cannot be read, which recovery reports later.
fn last_entry(disk: &dyn Disk, path: &Path) -> Option<QueueEntry> {
    let file = disk.open(path, OpenMode::Read).ok()?;
    let mut low = 0;
    let mut high = file.len().ok()? / CQ_UNIT_SIZE as u64;
    let mut last = None;
    while low < high {
        let middle = low + (high - low) / 2;
        let mut bytes = [0; CQ_UNIT_SIZE];
        file.read_at(middle * CQ_UNIT_SIZE as u64, &mut bytes).ok()?;
        match QueueEntry::decode(&bytes) {
            Some(entry) => (low, last) = (middle + 1, Some(entry)),
            None => high = middle,
        }
    }
    last
}

#[cfg(all(test, feature = "client"))]
mod tests;
