//! Durability invariants that are checked at each disk call, so that a violation shows without a well-timed power cut.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use metaq::config::broker::{BrokerRole, FlushDiskType};
use metaq::env::{Metadata, Millis, Space};
use metaq::files::snapshot::{self, Kind};
use metaq::proto::body::{DelayOffsetSerializeWrapper, from_slice};
use metaq::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC};
use metaq::store::CQ_UNIT_SIZE;
use metaq::store::checkpoint::Checkpoint;
use metaq::store::timer::{UNIT_SIZE, Unit};

use super::tap::Tap;
use super::{Ledger, Record};
use crate::checkers::Violation;
use crate::sometimes;
use crate::world::Verdict;

/// The name of the checker that a broker's files describe data as durable only if it is. Recovery relies on such
/// statements. A broker makes them by writing the checkpoint, the file `queueTable`, the progress of the delay levels
/// or the timer log, and by removing the file `abort` or a segment.
///
/// Exempt are the consume queue entries of a segment that a fault has removed, and the delivery of a delayed message
/// whose original record is ambiguous. The removal of a segment is not checked at slaves. When a segment is deleted
/// because the disk is too full, the later copies of its delayed messages need not be durable.
/// INV-CFG-1.
pub(crate) const VOUCHED: &str = "what a file vouches for is durable";
/// The checker that the log is fsynced at once under SYNC_FLUSH, and within `flushIntervalCommitLog` under ASYNC_FLUSH.
/// Exempt: time spent waiting for the disk, pauses, and a process that met a disk error or had its settings changed.
pub(crate) const SYNCED_IN_TIME: &str = "the log is synced in time";
/// The checker of INV-RET-1: a segment is deleted only if it has expired, or by forced cleaning. Slaves are exempt, and
/// so is a broker whose settings were changed.
pub(crate) const NEEDLESS: &str = "retention deletes nothing needlessly";

/// The extra time that an fsync may be late, for group commit and the rounding of timers.
const SYNC_SLACK: Duration = Duration::from_millis(30);
const QUEUE_TABLE: Kind = Kind { magic: *b"metaqCQT", version: 1 };

/// The content of the file `queueTable`: five numbers, of which the first is the log's end, and each queue's minimum
/// offset, next offset and the end of its last record.
type QueueTable = ([u64; 5], BTreeMap<(String, u32), [u64; 3]>);

/// The claims about durable data that files such as the checkpoint have made so far.
#[derive(Debug, Default)]
pub(super) struct Claims {
    checkpoint: Checkpoint,
    delay_progress: BTreeMap<i32, i64>,
    /// By queue offset in the timer topic: the position of the message's entry in the timer log, and the second in
    /// which it is due.
    timer_units: BTreeMap<u64, (u64, i64)>,
    /// The bytes that forced cleaning may still delete, and the wall clock, as of the broker's last check of its free
    /// space.
    excess: u64,
    looked_at: Millis,
    /// Whether the broker's last check of its free space found no room for another segment. The broker then does not
    /// try to allocate one.
    lacks_room: bool,
    /// The index of the broker process that last wrote to the log. `deleted` has the segment that retention deleted
    /// last, and the index of the process that deleted it.
    writer: Option<usize>,
    deleted: Option<(usize, PathBuf)>,
    pub has_removed_queues: bool,
}

fn not_durable(claim: impl std::fmt::Display, record: Option<&Record>) -> Verdict {
    record.map_or(Ok(()), |record| Err(Violation::new(VOUCHED, format!("{claim}, but {record} is not durable"))))
}

impl Ledger {
    /// Checks that the oldest unsynced record has not waited too long for its fsync. Runs before each fsync and each
    /// allocation.
    pub(super) fn is_synced_in_time(&self, tap: &Tap) -> Verdict {
        let process = &self.processes[tap.process];
        let now = tap.world.now();
        let oldest = self.unsynced().next().filter(|record| record.process == tap.process);
        let Some((record, config)) = oldest.zip(process.config.as_ref()) else { return Ok(()) };
        let interval = match config.flush_disk_type {
            FlushDiskType::SyncFlush => Duration::ZERO,
            FlushDiskType::AsyncFlush => Duration::from_millis(config.flush_interval_commit_log.clamp(10, 10_000)),
        };
        // Measure how long the record has been unsynced, without the time that the broker waited for its disk. The
        // limit allows for a drifting clock, which is wrong by 1 % at most.
        let idle = process.activity.idle(record.written_at, now);
        let limit = interval + interval / 50 + SYNC_SLACK;
        if idle <= limit || process.was_hindered(&tap.world, tap.node, record.written_at..=now) {
            return Ok(());
        }
        let finding = format!("{record} is not durable after {idle:?} of an idle disk; the limit is {limit:?}");
        Err(Violation::new(SYNCED_IN_TIME, finding))
    }

    /// Checks a file that has just been replaced by renaming its temporary file to `path`.
    pub(super) fn on_save(&mut self, tap: &Tap, path: &Path) -> Verdict {
        if tap.drive.is_dirty(path) {
            return Err(Violation::new(VOUCHED, format!("{} was renamed into place before its fsync", path.display())));
        }
        let content = || tap.drive.peek_cached(path, 0, usize::MAX).unwrap_or_default();
        if path.ends_with("queueTable") {
            let table =
                snapshot::decode(QUEUE_TABLE, &content()).expect("the simulator knows the queue table's format");
            return self.on_queue_table(tap, &table);
        }
        if path.ends_with("delayOffset.json") {
            return self.on_delay_progress(from_slice(&content()).unwrap_or_default());
        }
        if path == tap.config.settings_path() {
            self.processes[tap.process].config = None;
        }
        Ok(())
    }

    fn on_queue_table(&mut self, tap: &Tap, ([log_end, ..], queues): &QueueTable) -> Verdict {
        let claim = format!("queueTable covers the log up to {log_end}");
        not_durable(&claim, self.unsynced().next().filter(|record| record.end() <= *log_end))?;
        // `queueTable` may have been built before a topic was deleted, and so list queues whose entries are gone.
        let has_deleted_topics = self.claims.has_removed_queues || tap.disk.exists(&tap.root.join("deletedTopics"));
        for index in self.present.range(..*log_end).rev().map(|(_, index)| *index) {
            let record = &mut self.records[index];
            if std::mem::replace(&mut record.is_entry_checked, true) {
                break;
            }
            let extent = queues.get(&(record.topic.clone(), record.queue_id));
            let is_listed = extent.is_some_and(|[min, next, _]| (*min..*next).contains(&record.offset));
            let has_files = || !tap.drive.peek_names(&queue_directory(tap, record)).is_empty();
            let must_exist =
                is_listed && !has_deleted_topics && has_files() && !record.is_lost_with_segment(&tap.drive);
            entry_is_durable(tap, record, must_exist, &claim)?;
        }
        Ok(())
    }

    /// The delivered copies of delayed or timed messages that a power cut would lose, each with its original record.
    fn unsynced_deliveries(&self) -> impl Iterator<Item = (&Record, &Record)> {
        let with_origin = self.unsynced().filter_map(|copy| Some((copy, &self.records[copy.origin?])));
        with_origin.filter(|(_, origin)| !origin.is_delivered)
    }

    fn on_delay_progress(&mut self, saved: DelayOffsetSerializeWrapper) -> Verdict {
        let before = std::mem::replace(&mut self.claims.delay_progress, saved.offset_table);
        for (copy, origin) in self.unsynced_deliveries().filter(|(_, origin)| origin.topic == SCHEDULE_TOPIC) {
            let level = origin.queue_id as i32 + 1;
            let [from, to] = [&before, &self.claims.delay_progress].map(|table| table.get(&level).map_or(0, |at| *at));
            let is_passed = (from..to).contains(&(origin.offset as i64));
            not_durable(format_args!("delayOffset.json has level {level} at {to}"), is_passed.then_some(copy))?;
        }
        Ok(())
    }

    /// Checks the entries just written to the timer log at `position`: none may mark a message as delivered before its
    /// copy is durable.
    pub(super) fn on_timer_units(&mut self, position: u64, bytes: &[u8]) -> Verdict {
        for (index, unit) in bytes.as_chunks::<UNIT_SIZE>().0.iter().enumerate() {
            let (done_second, done_below) = match Unit::decode(unit) {
                Some(Unit::Done { second, through, .. }) => (Some(second), through.0 + 1),
                Some(Unit::Trimmed { below, .. }) => (None, below.0),
                Some(Unit::Pending(pending)) => {
                    let at = position + (index * UNIT_SIZE) as u64;
                    self.claims.timer_units.insert(pending.number.0, (at, pending.second));
                    continue;
                }
                Some(Unit::Mark(_)) | None => continue,
            };
            let is_done =
                |(at, second): &(u64, i64)| *at < done_below && done_second.is_none_or(|done| done == *second);
            let early = self.unsynced_deliveries().find(|(_, origin)| {
                origin.topic == TIMER_TOPIC && self.claims.timer_units.get(&origin.offset).is_some_and(is_done)
            });
            not_durable("the timer log says that a message is delivered", early.map(|(copy, _)| copy))?;
        }
        Ok(())
    }

    /// Checks that a checkpoint just written covers only durable data. Only the values that are higher than in the
    /// previous checkpoint are checked, since the others state nothing new.
    pub(super) fn on_checkpoint(&mut self, tap: &Tap, bytes: &[u8]) -> Verdict {
        let saved = Checkpoint::decode(bytes);
        let before = std::mem::replace(&mut self.claims.checkpoint, saved);
        let oldest = self.unsynced().find(|record| !record.topic.is_empty());
        let confirmed = saved.confirmed().0;
        let time = saved.physic_msg_timestamp;
        if confirmed > before.confirmed().0 {
            let covered = oldest.filter(|record| record.end() <= confirmed);
            not_durable(format_args!("the checkpoint confirms the log up to {confirmed}"), covered)?;
        }
        if time > before.physic_msg_timestamp {
            let covered = oldest.filter(|record| record.store_time < time);
            not_durable(format_args!("the checkpoint covers store times up to {}", time.0), covered)?;
        }
        match saved.index_msg_timestamp > before.index_msg_timestamp {
            true => index_is_durable(tap, saved.index_msg_timestamp),
            false => Ok(()),
        }
    }

    /// Checks that the file `abort` is durable when a process first appends to the log. Without it, the next start
    /// would trust a torn log.
    pub(super) fn on_append(&mut self, tap: &Tap) -> Verdict {
        let is_first = self.claims.writer.replace(tap.process) != Some(tap.process);
        match is_first && !tap.drive.holds(&tap.root.join("abort"), 0, &[]) {
            true => Err(Violation::new(
                VOUCHED,
                "the log is written, but a power cut would leave the store marked as closed",
            )),
            false => Ok(()),
        }
    }

    /// Checks that the log and the consume queues are durable when the file `abort` is removed, because the next start
    /// skips recovery.
    pub(super) fn on_closed(&self, tap: &Tap) -> Verdict {
        let claim = "the store is marked as closed";
        not_durable(claim, self.unsynced().next())?;
        let records = self.present.values().map(|index| &self.records[*index]);
        records
            .filter(|record| !record.is_entry_checked)
            .try_for_each(|record| entry_is_durable(tap, record, false, claim))
    }

    /// Records the free disk space that the broker has just queried, to judge its later deletions of segments. While a
    /// disk call is in progress, the broker may still act on an earlier query, so the fullest result is kept.
    pub(super) fn on_space(&mut self, tap: &Tap, space: Space) {
        let config = &tap.config;
        let percent = config
            .disk_space_clean_forcibly_ratio
            .clamp(30, 85)
            .min(config.disk_space_warning_level_ratio.clamp(35, 90));
        let excess = (space.total - space.available).saturating_sub(space.total / 100 * u64::from(percent));
        let limit = space.total / 100 * u64::from(config.disk_space_warning_level_ratio);
        sometimes!(space.total - space.available > limit, "a broker found its disk above the limit for writes");
        let claims = &mut self.claims;
        if !self.processes[tap.process].activity.is_busy() {
            (claims.excess, claims.looked_at, claims.lacks_room) = Default::default();
        }
        claims.excess = claims.excess.max(excess);
        claims.lacks_room |= space.available < config.mapped_file_size_commit_log;
        claims.looked_at = claims.looked_at.max(tap.clock.now());
    }

    /// Checks that retention was allowed to delete this segment. Slaves also remove segments when they truncate their
    /// log or start over, so only masters are checked.
    pub(super) fn on_segment_removed(&mut self, tap: &Tap, path: &Path, base: u64, segment: Metadata) -> Verdict {
        let positions = base..base + segment.len;
        let excess = self.claims.excess;
        self.claims.excess = excess.saturating_sub(segment.len);
        let oldest = self.present.values().next().map(|index| &self.records[*index]);
        let is_oldest =
            oldest.is_some_and(|record| positions.contains(&record.position) && record.durable_at.is_some());
        if !is_oldest || tap.config.broker_role == BrokerRole::Slave {
            return Ok(());
        }
        sometimes!("a master deleted its oldest segment");
        let claim = format!("segment {base} is deleted");
        let before = self.claims.deleted.replace((tap.process, path.to_owned()));
        let process = &self.processes[tap.process];
        let now = tap.world.now();
        if before.is_some_and(|(by, path)| by == tap.process && tap.drive.holds(&path, 0, &[]))
            && !process.was_hindered(&tap.world, tap.node, now..=now)
        {
            return Err(Violation::new(
                VOUCHED,
                format!("{claim}, but a power cut could bring back the one before it"),
            ));
        }
        for record in self.present.range(positions.clone()).map(|(_, index)| &self.records[*index]) {
            entry_is_durable(tap, record, false, &claim)?;
        }
        let is_refused = self.claims.lacks_room || process.was_hindered(&tap.world, tap.node, now..=now);
        if !self.claims.has_removed_queues && !is_refused {
            self.owes_nothing_in(positions.clone())?;
        }
        if excess == 0 {
            let moved = self.unsynced_deliveries().find(|(_, origin)| positions.contains(&origin.position));
            not_durable(&claim, moved.map(|(copy, _)| copy))?;
        }
        let Some(config) = &self.processes[tap.process].config else { return Ok(()) };
        let age_ms = self.claims.looked_at.max(tap.clock.now()).since(segment.modified);
        if age_ms >= config.file_reserved_time * 3_600_000 || config.clean_file_forcibly_enable && excess > 0 {
            return Ok(());
        }
        let hours = config.file_reserved_time;
        let forcibly = config.clean_file_forcibly_enable;
        let finding = format!(
            "{claim} at the age of {age_ms} ms; fileReservedTime is {hours} h, cleanFileForciblyEnable is {forcibly}, and the \
             disk is {excess} bytes above its limit"
        );
        Err(Violation::new(NEEDLESS, finding))
    }
}

fn queue_directory(tap: &Tap, record: &Record) -> PathBuf {
    tap.root.join(format!("consumequeue/{}/{}", record.topic, record.queue_id))
}

/// Checks that the record's consume queue entry is durable. An entry that is not written yet is a violation only if it
/// `must_exist`.
fn entry_is_durable(tap: &Tap, record: &Record, must_exist: bool, claim: &str) -> Verdict {
    let at = record.offset * CQ_UNIT_SIZE as u64;
    let size = tap.config.mapped_file_size_consume_queue;
    let path = queue_directory(tap, record).join(format!("{:020}", at - at % size));
    let entry = tap.drive.peek_cached(&path, at % size, CQ_UNIT_SIZE);
    let names_record = |entry: &Vec<u8>| {
        entry.starts_with(&record.position.to_be_bytes())
            && entry[8..].starts_with(&(record.bytes.len() as u32).to_be_bytes())
    };
    let state = match entry.filter(names_record) {
        Some(entry) if !tap.drive.holds(&path, at % size, &entry) => "not durable",
        None if must_exist => "not written",
        _ => return Ok(()),
    };
    Err(Violation::new(VOUCHED, format!("{claim}, but the consume queue entry of {record} is {state}")))
}

/// Checks that the index files that end before `time` are fsynced, because recovery trusts them.
fn index_is_durable(tap: &Tap, time: Millis) -> Verdict {
    /// Where an index file's header has the store time of its last entry.
    const END_TIME_AT: u64 = 8;
    let directory = tap.root.join("index");
    for path in tap.drive.peek_names(&directory).iter().map(|name| directory.join(name)) {
        let end = tap
            .drive
            .peek_cached(&path, END_TIME_AT, 8)
            .and_then(|bytes| bytes.try_into().ok())
            .map(i64::from_be_bytes);
        if end.is_some_and(|end| (1..time.0).contains(&end)) && tap.drive.is_dirty(&path) {
            let finding =
                format!("the checkpoint covers the index up to {}, but {} is not synced", time.0, path.display());
            return Err(Violation::new(VOUCHED, finding));
        }
    }
    Ok(())
}
