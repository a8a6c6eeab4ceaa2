//! Recovery: opens a store, and repairs what a crash has left inconsistent.
//!
//! The log is the truth. Its end is where records stop; everything else derives from it. `plan` decides what is read,
//! `queues` compares consume queues with what was read. A crash during recovery repeats it with the same result.

mod admission;
mod index_gap;
mod locks;
mod log_end;
mod open;
mod plan;
mod queues;
mod report;
mod scan;
mod segments;
pub(crate) mod unserved;

use std::io;
use std::sync::Arc;

pub(crate) use admission::LogOwner;
pub(crate) use open::admit;
pub(super) use open::forget_queue_table;
pub use open::{Opened, open};
pub use plan::Exit;
#[cfg(feature = "internals")]
pub use report::RecoveryReport;
pub use report::Repair;

use super::checkpoint::Checkpoint;
use super::commit_log::Segments;
use super::consume_queue::{ConsumeQueue, QueueEntry, QueueFiles};
use super::deleted_topics::Ends;
use super::derive;
use super::error::OpenError;
use super::index::{IndexGeometry, IndexOptions, IndexService};
use super::old_ends::OldEnd;
use super::options::StoreOptions;
use super::paths;
use super::queue_table::QueueTable;
use super::queues::Queues;
use crate::env::{Canary, Env, Millis, debug_invariant, invariant};
use crate::files::ballast::is_out_of_space;
use crate::proto::PhysicalOffset;
use crate::proto::message::record::BodyCrc;
use log_end::LogEnd;
use plan::{Facts, Plan, decide};
use queues::{QueueReplay, Replays};
pub(super) use scan::Scanner;

/// The working state of a store's recovery.
struct Recovery<'a> {
    env: &'a Env,
    options: &'a StoreOptions,
    owner: LogOwner,
    exit: Exit,
    checkpoint: Checkpoint,
    segments: Segments,
    files: QueueFiles,
    queues: Queues,
    /// The tombstones of deleted topics whose records are still in the log.
    deleted: Ends,
}

/// The result of one pass of recovery.
struct Recovered {
    plan: Plan,
    end: LogEnd,
    /// The saved table of queue lengths, if recovery used it.
    table: Option<QueueTable>,
    /// Whether the log shows that queues lack entries that the saved queue table should cover. Recovery must then run
    /// again without the table.
    incomplete: bool,
    /// The queues with entries that are only in memory, because the disk is full.
    unwritten: Vec<Arc<ConsumeQueue>>,
    repairs: Vec<Repair>,
}

impl Recovery<'_> {
    async fn run(&mut self, table: Option<QueueTable>) -> Result<Recovered, OpenError> {
        self.files.share_descriptors(self.env);
        let queue_dir = paths::consume_queue_dir(&self.options.root);
        let io = || OpenError::io("read or write consume queues under", &queue_dir);
        let (log_min, log_limit) = self.log_range();
        let mut table = match table {
            Some(table) if self.is_of_this_log(&table).map_err(io())? => Some(table),
            _ => None,
        };
        self.remove_deleted(table.as_mut()).await?;
        let mut replays = self.find_queues(table.as_ref()).map_err(io())?;
        let short_queue = match &table {
            Some(table) => self.trust_table(table, &mut replays).map_err(io())?,
            None => {
                replays.iter_mut().try_for_each(|replay| replay.compare_all(&self.files, log_min)).map_err(io())?;
                None
            }
        };
        let facts = Facts {
            exit: self.exit,
            log_min,
            last_segment: self.segments.last().map_or(0, |last| last.base()),
            table: table.as_ref().map(|table| table.log_end),
            short_queue,
            checkpoint_segment: match table {
                Some(_) => log_min,
                None => self.checkpoint_segment().map_err(io())?,
            },
        };
        let plan = decide(&facts);
        let mut repairs = Vec::new();
        let mut unwritten = Vec::new();
        let end = log_end::read(self, &plan, &mut replays, &mut repairs).map_err(io())?;
        invariant!(log_min <= end.at, "INV-LOG-3: the recovered log ends before its first segment");
        invariant!(end.at <= log_limit, "INV-LOG-3: the recovered log ends behind its last segment");
        let incomplete = table.is_some() && replays.iter_mut().any(|replay| replay.lacks_entries());
        if !incomplete {
            self.end_log(&end, &plan, table.as_ref(), &mut repairs).await?;
            if table.is_none() && !repairs.iter().any(|repair| matches!(repair, Repair::Damage { .. })) {
                replays.iter_mut().try_for_each(|replay| replay.drop_unvouched(&self.files, log_min)).map_err(io())?;
            }
            for replay in replays.into_iter() {
                let queue = Arc::clone(&replay.queue);
                let was = replay.was;
                let finished = replay.finish(&self.files, log_min, end.at).map_err(io())?;
                if was > queue.next() && self.env.canary(Canary::QueuesAheadOfLog) {
                    queue.set_next(was);
                    queue.publish(was);
                }
                repairs.extend(finished.repairs);
                unwritten.extend(finished.unwritten);
            }
            if short_queue.is_some() {
                // Fsync the rebuilt entries now. The queue table claims that they are on disk, and the next recovery
                // checks only each queue's last one.
                match self.files.sync(self.files.take_unsynced()).await {
                    Err(error) if is_out_of_space(&error) => {}
                    synced => synced.map_err(io())?,
                }
            }
        }
        Ok(Recovered { plan, end, table, incomplete, unwritten, repairs })
    }

    /// Loads the index files that can be trusted. Returns the index, and the log position at which indexing resumes.
    fn load_index(&self, recovered: &Recovered) -> Result<(Option<IndexService>, u64), OpenError> {
        let end = recovered.end.at;
        let directory = paths::index_dir(&self.options.root);
        if !self.options.index_enabled {
            // Remove the index files after a crash. A later start with the index enabled would wrongly trust them.
            if self.exit == Exit::Unclean && self.env.disk.exists(&directory) {
                self.env.disk.remove_dir_all(&directory).map_err(OpenError::io("remove", &directory))?;
            }
            return Ok((None, end));
        }
        let mut options = IndexOptions::new(directory.clone());
        options.geometry = IndexGeometry::new(self.options.index_slots, self.options.index_entries);
        options.utc_offset_seconds = self.env.clock.local_offset_seconds();
        let failed = |error| OpenError::io("open the index", &directory)(io::Error::other(error));
        let synced_until = (self.exit == Exit::Unclean).then_some(self.checkpoint.index_msg_timestamp);
        let (index, loaded) = IndexService::load(Arc::clone(&self.env.disk), options, synced_until).map_err(failed)?;
        for (name, reason) in &loaded.deleted {
            crate::sometimes!("an index file was made again");
            tracing::warn!(name, reason, "deleted an index file; its records will be reindexed");
        }
        let gap = index_gap::first(&self.segments, &index.spans());
        if let Some(gap) = gap {
            tracing::warn!(
                before = gap.0,
                "an index file is missing; its records and all later ones will be reindexed"
            );
        }
        let cut =
            index.truncate(gap.map_or(PhysicalOffset(end), |gap| gap.min(PhysicalOffset(end)))).map_err(failed)?;
        let next = index.next().0;
        debug_invariant!(next <= end, "INV-IDX-1: an index file has an entry above the recovered log's end");
        let table = recovered.table.as_ref().filter(|table| {
            self.exit == Exit::Clean && loaded.deleted.is_empty() && cut == 0 && table.index_next == next
        });
        // An index whose files were lost reports position 0, like one that holds only the log's first record. Tell the
        // two apart.
        let is_lost = || end > 0 && index.spans().is_empty() && index_gap::has_keys_at_zero(&self.segments);
        let from = table.filter(|_| !is_lost()).map_or(next, |table| table.indexed.max(next));
        Ok((Some(index), from.clamp(self.log_range().0, end)))
    }

    fn log_range(&self) -> (u64, u64) {
        let first = self.segments.first().map_or(0, |first| first.base());
        (first, self.segments.last().map_or(0, |last| last.end()))
    }

    /// Removes deleted topics' queues that a power cut brought back, and drops them from a queue table that predates
    /// the deletion. The records of a recreated topic come after the table and the deletion, so recovery rebuilds its
    /// queues.
    async fn remove_deleted(&self, mut table: Option<&mut QueueTable>) -> Result<(), OpenError> {
        let queue_dir = paths::consume_queue_dir(&self.options.root);
        super::trash::empty(&*self.env.disk, &queue_dir)
            .map_err(OpenError::io("remove deleted queues in", &queue_dir))?;
        let mut removed = false;
        for (topic, deleted_at) in self.deleted.iter() {
            // Keep the topic's queue files if the queue table was saved after the deletion, since it then describes the
            // recreated topic. Keep them too if retention has already removed the log up to the position of the
            // deletion, since the log could not rebuild them.
            let newer = table.as_ref().is_some_and(|table| table.log_end > deleted_at);
            if newer || deleted_at <= self.log_range().0 || !paths::is_directory_name(topic) {
                continue;
            }
            if let Some(table) = &mut table {
                let of_topic = (Arc::clone(topic), 0)..=(Arc::clone(topic), u32::MAX);
                for ((_, id), extent) in table.queues.extract_if(of_topic, |_, _| true) {
                    self.queues.note_end(topic, id, OldEnd::of(extent, self.log_range().0));
                }
            }
            let directory = queue_dir.join(&**topic);
            if self.env.disk.exists(&directory) {
                self.queues.of_topic(topic).iter().for_each(|queue| self.files.forget(queue));
                self.env.disk.remove_dir_all(&directory).map_err(OpenError::io("remove", &directory))?;
                removed = true;
            }
        }
        if removed {
            self.env.disk.sync_dir(&queue_dir).await.map_err(OpenError::io("sync", &queue_dir))?;
        }
        Ok(())
    }

    /// Lists the queues that have a directory on disk or an entry in the saved queue table.
    fn find_queues(&self, table: Option<&QueueTable>) -> io::Result<Replays> {
        let mut replays = Replays::default();
        let mut find = |topic: &str, id: u32| -> io::Result<()> {
            if replays.get(topic, id).is_none() {
                let queue = self.queues.get_or_create(topic, id).map_err(io::Error::other)?;
                replays.insert(QueueReplay::find(queue, &self.files, self.exit)?);
            }
            Ok(())
        };
        let directory = paths::consume_queue_dir(&self.options.root);
        for topic in self.env.disk.read_dir(&directory)?.iter().filter(|entry| entry.is_dir) {
            for entry in self.env.disk.read_dir(&directory.join(&topic.name))?.iter().filter(|entry| entry.is_dir) {
                // Skip directories whose names are not queue ids, as RocketMQ does.
                if let Ok(id) = entry.name.parse::<i32>().map(u32::try_from) {
                    find(&topic.name, id.map_err(io::Error::other)?)?;
                }
            }
        }
        for (topic, id) in table.into_iter().flat_map(|table| table.queues.keys()) {
            find(topic, *id)?;
        }
        Ok(replays)
    }

    /// Whether the saved queue table matches this log: its last record is there, with the same store time.
    fn is_of_this_log(&self, table: &QueueTable) -> io::Result<bool> {
        let (log_min, log_limit) = self.log_range();
        if table.log_end <= log_min || table.log_end > log_limit {
            // There is no record to compare, so accept only an empty table at the log's start.
            return Ok(table.log_end == log_min && table.queues.is_empty());
        }
        let mut scanner = Scanner::new(&self.segments);
        let last = scanner.record_at(table.last_record, BodyCrc::Trust)?;
        Ok(last.is_some_and(|last| {
            let end = table.last_record + u64::from(last.total_size());
            end <= table.log_end && last.store_timestamp() == table.last_store_time
        }))
    }

    /// Whether `entry` points to the record of this topic and queue with queue offset `number`.
    fn vouches(&self, topic: &str, id: u32, number: u64, entry: &QueueEntry) -> io::Result<bool> {
        let mut scanner = Scanner::new(&self.segments);
        let Some(record) = scanner.record_at(entry.physical.0, BodyCrc::Trust)? else { return Ok(false) };
        // A partly written queue entry ends in at least four zero bytes, which are part of its tags code. The code is
        // compared with the record's only in that case, since RocketMQ may store codes that differ from metaq's.
        let is_torn = entry.tags_code as u32 == 0
            && derive::entry_of(&record, entry.physical, &self.options.delay_levels) != Some(*entry);
        Ok(entry.physical.0 >= self.deleted.of(topic)
            && !is_torn
            && record.total_size() == entry.size
            && record.topic_bytes() == topic.as_bytes()
            && record.queue_id() as u32 == id
            && record.queue_offset().0 == number)
    }

    /// Takes each queue's length from the saved queue table, and checks it against the queue's files. If some queue's
    /// files have fewer entries, returns the lowest log position from which a queue must be rebuilt.
    fn trust_table(&self, table: &QueueTable, replays: &mut Replays) -> io::Result<Option<u64>> {
        let mut short = None;
        for replay in replays.iter_mut() {
            let name = (Arc::clone(replay.queue.topic()), replay.queue.id());
            let intact = match table.queues.get(&name) {
                Some(extent) => replay.trust_table(&self.files, *extent, self.log_range().0..table.log_end)?,
                // After a clean exit the saved table lists every queue, so something other than metaq added this one.
                None if self.exit == Exit::Clean => false,
                None => {
                    replay.trust_nothing();
                    true
                }
            };
            if !intact {
                let (topic, id) = &name;
                let min = table.queues.get(&name).map(|extent| extent.min);
                let ends = replay
                    .trust_disk(&self.files, min, &mut |number, entry| self.vouches(topic, *id, number, entry))?;
                short = Some(short.map_or(ends, |short: u64| short.min(ends)));
            }
        }
        Ok(short)
    }

    /// The start of the newest segment whose first record the checkpoint shows to be fsynced in both log and queues.
    /// Falls back to the first segment.
    fn checkpoint_segment(&self) -> io::Result<u64> {
        let vouched = self.checkpoint.min_timestamp();
        for segment in self.segments.iter().rev() {
            let mut scanner = Scanner::new(&self.segments);
            if let Some(first) = scanner.record_at(segment.base(), BodyCrc::VerifyRecord)? {
                let stored = first.store_timestamp();
                if stored != Millis(0) && stored <= vouched {
                    return Ok(segment.base());
                }
            }
        }
        Ok(self.segments.first().map_or(0, |first| first.base()))
    }

    /// Removes all data after the log's end, and makes sure that everything before it is fsynced.
    async fn end_log(
        &mut self,
        end: &LogEnd,
        plan: &Plan,
        table: Option<&QueueTable>,
        repairs: &mut Vec<Repair>,
    ) -> Result<(), OpenError> {
        segments::remove_behind(self.env, self.options, &mut self.segments, end.at, repairs).await?;
        let last = self.segments.last().filter(|last| end.at < last.end()).cloned();
        if let Some(last) = &last {
            last.pin().map_err(OpenError::io("open", last.path()))?;
            // After a clean exit of metaq, only zeros follow the end, so clearing them can be skipped.
            let ours = table.is_some_and(|table| table.log_end == end.at);
            if self.exit == Exit::Clean && ours && !end.dirty {
                // Ignore a full disk: the store can still be read, and every append retries the allocation.
                let _ = last.allocate().await;
            } else {
                last.clear_from(end.at).await.map_err(OpenError::io("zero the tail of", last.path()))?;
            }
        }
        if self.exit == Exit::Unclean {
            // A killed process's writes may be only in the page cache, and consumers are about to see them. After a
            // failed fsync the kernel even treats such pages as clean, so they are written again before the fsync.
            let from = end.unsynced_from.unwrap_or(end.at);
            for segment in self.segments.iter().filter(|segment| segment.end() > from) {
                let rewritten =
                    segment.rewrite(from.max(segment.base()), end.at.min(segment.end()), &self.env.canaries());
                rewritten.map_err(OpenError::io("rewrite the tail of", segment.path()))?;
            }
            for segment in self.segments.iter().filter(|segment| segment.end() > plan.verify_from) {
                let file = segment.file().map_err(OpenError::io("open", segment.path()))?;
                file.sync().await.map_err(OpenError::io("sync", segment.path()))?;
            }
        }
        Ok(())
    }
}
