//! Scans the commit log to find its end, and replays each record into its consume queue.

use std::io;

use super::plan::{Exit, Plan};
use super::queues::{QueueReplay, Replays};
use super::report::Repair;
use super::scan::{Bad, Scanner, Stop};
use super::{LogOwner, Recovery};
use crate::env::{Canary, Millis};
use crate::proto::PhysicalOffset;
use crate::proto::message::record::{self, BodyCrc, RecordView};
use crate::proto::message::seal;
use crate::store::derive;

/// The log's end, and what recovery's scan found on the way there.
pub(super) struct LogEnd {
    pub at: u64,
    /// Whether bytes other than zeros follow the log's end.
    pub dirty: bool,
    /// The number of records that the scan read.
    pub records: u64,
    /// The position and store time of the last record, or `None` if the scan read none.
    pub last: Option<(u64, Millis)>,
    /// The position from which the log may not be fsynced. `None` if all of it is.
    pub unsynced_from: Option<u64>,
}

impl LogEnd {
    /// Counts a record as part of the log, and replays it into its consume queue.
    fn keep(&mut self, recovery: &Recovery<'_>, replays: &mut Replays, record: &RecordView<'_>) -> io::Result<()> {
        let at = record.physical_offset().0;
        self.records += 1;
        self.last = Some((at, record.store_timestamp()));
        // A record with the checkpoint's exact timestamp may have been appended after the fsync.
        if self.unsynced_from.is_none() && record.store_timestamp() >= recovery.checkpoint.physic_msg_timestamp {
            self.unsynced_from = Some(at);
        }
        replay_record(recovery, replays, at, record)
    }
}

/// The first records of a batch whose last one the scan has not reached yet.
#[derive(Default)]
struct OpenBatch {
    at: u64,
    bytes: Vec<u8>,
}

impl OpenBatch {
    fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    fn ends_at(&self, at: u64) -> bool {
        !self.is_empty() && self.at + self.bytes.len() as u64 == at
    }

    fn add(&mut self, record: &RecordView<'_>) {
        if self.is_empty() {
            self.at = record.physical_offset().0;
        }
        self.bytes.extend_from_slice(record.bytes());
    }

    /// Passes the records to `keep`, and forgets them.
    fn close(&mut self, mut keep: impl FnMut(&RecordView<'_>) -> io::Result<()>) -> io::Result<()> {
        record::iterate(&self.bytes, BodyCrc::Trust).flatten().try_for_each(|record| keep(&record))?;
        self.bytes.clear();
        Ok(())
    }
}

/// Scans the log from the position in `plan` to its end, and replays each record into its consume queue. The log ends
/// before a batch that a crash has left incomplete.
pub(super) fn read(
    recovery: &Recovery<'_>,
    plan: &Plan,
    replays: &mut Replays,
    repairs: &mut Vec<Repair>,
) -> io::Result<LogEnd> {
    let mut end = LogEnd { at: plan.read_from, dirty: false, records: 0, last: None, unsynced_from: None };
    let trusting = recovery.env.canary(Canary::TrustFileLength);
    let verify_from = if trusting || recovery.env.canary(Canary::SkipChecksums) { u64::MAX } else { plan.verify_from };
    let mut batch = OpenBatch::default();
    loop {
        let blind = recovery.env.canary(Canary::TornPropertiesKept);
        let stop = Scanner::new(&recovery.segments).blind_to_tears(blind).walk(end.at, verify_from, |at, record| {
            let is_open = seal::is_continued(record) && !was_synced(recovery, plan, record);
            if !is_open || !batch.ends_at(at) {
                batch.close(|record| end.keep(recovery, replays, record))?;
            }
            if is_open {
                batch.add(record);
                return Ok(());
            }
            end.keep(recovery, replays, record)
        })?;
        let resumed = match &stop {
            Stop::Bad { at, bad } if !trusting => resume(recovery, plan, *at, bad)?,
            _ => None,
        };
        if resumed.is_none() && matches!(stop, Stop::Bad { at, .. } if batch.ends_at(at)) {
            crate::sometimes!("recovery cut an incomplete batch");
            end.at = batch.at;
            end.dirty = true;
            let what = "a crash interrupted the write of this batch".to_owned();
            repairs.push(Repair::TailCut { at: PhysicalOffset(batch.at), what });
            return Ok(end);
        }
        batch.close(|record| end.keep(recovery, replays, record))?;
        match stop {
            Stop::EndOfFiles { at } => {
                end.at = at;
                return Ok(end);
            }
            Stop::Bad { at, .. } if trusting => {
                end.at = recovery.segments.last().map_or(at, |last| last.end());
                return Ok(end);
            }
            Stop::Bad { at, bad } => match resumed {
                Some(resumed) => {
                    crate::sometimes!("recovery kept synced records behind a corrupt one");
                    let at = PhysicalOffset(at);
                    let resumed = PhysicalOffset(resumed);
                    repairs.push(Repair::Damage { at, resumed, what: bad.to_string() });
                    end.at = resumed.0;
                }
                None => {
                    end.at = at;
                    if !matches!(bad, Bad::Unwritten) {
                        crate::sometimes!(
                            matches!(bad, Bad::Torn),
                            "recovery cut a record with a torn topic or properties"
                        );
                        end.dirty = true;
                        repairs.push(Repair::TailCut { at: PhysicalOffset(at), what: bad.to_string() });
                    }
                    return Ok(end);
                }
            },
        }
    }
}

/// Whether `record` is known to have been fsynced. Consumers may have seen it then, so it stays even if the rest of its
/// batch is missing.
fn was_synced(recovery: &Recovery<'_>, plan: &Plan, record: &RecordView<'_>) -> bool {
    recovery.exit == Exit::Clean
        || record.physical_offset().0 < plan.verify_from.max(recovery.checkpoint.confirmed().0)
        || record.store_timestamp() < recovery.checkpoint.physic_msg_timestamp
}

/// Replays a record into its consume queue.
fn replay_record(recovery: &Recovery<'_>, replays: &mut Replays, at: u64, record: &RecordView<'_>) -> io::Result<()> {
    let levels = &recovery.options.delay_levels;
    let Some(mut entry) = derive::entry_of(record, PhysicalOffset(at), levels) else { return Ok(()) };
    if recovery.env.canary(Canary::RebuiltWithoutTag) {
        entry.tags_code = 0;
    }
    let (topic, Ok(id)) = (record.topic(), u32::try_from(record.queue_id())) else { return Ok(()) };
    let number = record.queue_offset().0;
    // Such an offset is corrupt: its byte position in the queue's files would overflow.
    if number > i64::MAX as u64 / 20 {
        return Ok(());
    }
    let born_at = recovery.deleted.of(&topic);
    if at < born_at {
        recovery.queues.note_deleted_record(&topic, id, number, &entry);
        return Ok(());
    }
    let replay = match replays.get(&topic, id) {
        Some(replay) => replay,
        None => {
            if !crate::store::paths::is_directory_name(&topic) {
                return Ok(());
            }
            let queue = recovery.queues.get_or_create(&topic, id).map_err(io::Error::other)?;
            replays.insert(QueueReplay::find(queue, &recovery.files, recovery.exit)?)
        }
    };
    replay.on_record(&recovery.files, recovery.log_range().0, number, &entry)
}

/// Decides what an invalid record at `at` means. If it was once fsynced, it is corrupt, and this returns the position
/// at which to resume. `None` means that a crash interrupted its write, and the log ends there.
fn resume(recovery: &Recovery<'_>, plan: &Plan, at: u64, bad: &Bad) -> io::Result<Option<u64>> {
    let next_segment = recovery.segments.find(at).map_or(at, |segment| segment.end());
    let mut scanner = Scanner::new(&recovery.segments);
    if at < plan.verify_from {
        return Ok(Some(plan.verify_from.min(scanner.next_record(at)?)));
    }
    let is_written = !matches!(bad, Bad::Unwritten);
    // Only a master keeps the records that follow a zeroed range. A slave truncates there and replicates the rest
    // again, since a log with a hole would look complete in an election.
    if !is_written
        && recovery.owner == LogOwner::Master
        && let Some(next) = confirmed_behind_zeros(recovery, &mut scanner, at)?
    {
        return Ok(Some(next));
    }
    // The invalid record was once fsynced, and so is corrupt rather than torn, in three cases: the exit was clean, the
    // record lies below the checkpoint's confirmed position, or the next valid record is older than the checkpoint's
    // flush time. An equal time proves nothing, since that record may have been appended after the fsync.
    let was_synced = recovery.exit == Exit::Clean || is_written && at < recovery.checkpoint.confirmed().0;
    let is_synced =
        |first: &RecordView<'_>| was_synced || first.store_timestamp() < recovery.checkpoint.physic_msg_timestamp;
    if is_written {
        let next = scanner.next_record(at)?;
        if next < next_segment {
            let record = scanner.record_at(next, BodyCrc::VerifyRecord)?;
            return Ok(record.is_some_and(|record| is_synced(&record)).then_some(next));
        }
    }
    // The next segment may begin with corruption too, so its first valid record decides.
    let whole = match scanner.is_unwritten(next_segment)? || scanner.behind(next_segment)?.is_some() {
        true => next_segment,
        false => scanner.next_record(next_segment)?,
    };
    let Some(first) = scanner.record_at(whole, BodyCrc::VerifyRecord)? else { return Ok(None) };
    Ok(is_synced(&first).then_some(next_segment))
}

/// Finds the first valid record after the zeros at `at`, if it is below the checkpoint's confirmed position. At a
/// normal end of the log, nothing is read.
///
/// Records after zeros may also be left over from a truncation that a power cut interrupted. Those never lie below the
/// checkpoint's confirmed position: a truncation first lowers that position on disk, and it rises only over fsynced
/// records. Store times alone cannot tell the two cases apart, because a clock can go back.
fn confirmed_behind_zeros(recovery: &Recovery<'_>, scanner: &mut Scanner<'_>, mut at: u64) -> io::Result<Option<u64>> {
    let limit = recovery.checkpoint.confirmed().0.min(recovery.log_range().1);
    while at < limit {
        if let Some(record) = scanner.record_at(at, BodyCrc::VerifyRecord)? {
            // RocketMQ also confirms records that it has not fsynced, so check the store time too.
            let is_synced =
                recovery.exit == Exit::Clean || record.store_timestamp() <= recovery.checkpoint.physic_msg_timestamp;
            return Ok(is_synced.then_some(at));
        }
        at = scanner.next_record_before(at, limit)?;
    }
    Ok(None)
}
