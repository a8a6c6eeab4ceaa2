//! The rules of object storage: which range of the log to upload next, what has expired, and which objects to delete.
//! See docs/internals/store.md.

mod retention_policy;
mod expiry;
mod readers;
mod turns;

use std::ops::Range;

pub(crate) use expiry::{Expiry, deleted_queues};
pub(crate) use readers::Readers;
pub(crate) use retention_policy::DesiredPolicy;
#[cfg(feature = "operations")]
pub(crate) use retention_policy::SHORTENING_DELAY_MS;
pub(crate) use turns::{Turns, Work};

use crate::env::{Millis, debug_invariant};
use crate::proto::tier::{Catalog, KeptBackup, Name, Object, Trash};

pub(crate) const HOUR_MS: i64 = 3_600_000;
/// How long nothing expires after a restore, so that an operator can still correct a retention.
pub(crate) const RESTORE_PAUSE_MS: i64 = 24 * HOUR_MS;
/// The most backups of the last hour that are kept. The default interval produces 60.
const RECENT_BACKUPS_MAX: usize = 64;
const LASTING_MS: i64 = 600_000;
const RANGE_BYTES_MAX: u64 = 64 << 20;
/// The most log ranges in the bucket. No further ones are uploaded, so the disk fills as in an outage.
pub(crate) const RANGES_MAX: usize = 1_000_000;
/// The most objects that one job deletes.
const DELETED_MAX: usize = 128;

/// The local log at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogFacts {
    pub min: u64,
    /// The position up to which the log is confirmed and fsynced.
    pub safe: u64,
    /// The end of the last record that does not belong to the catalog (the list of the bucket's contents, which is
    /// itself stored in the log). Catalog records alone trigger neither an upload nor a backup.
    pub payload_end: u64,
    pub segment_size: u64,
}

impl LogFacts {
    fn segment_end(&self, at: u64) -> u64 {
        (at + 1).next_multiple_of(self.segment_size)
    }
}

/// The range of the log that is due for upload, if any. The uploader moves its end to a record boundary.
pub(crate) fn range_to_cut(catalog: &Catalog, log: &LogFacts, now: Millis) -> Option<Range<u64>> {
    let from = catalog.to.max(log.min);
    let has_gap = catalog.to < log.min;
    let limit = log.segment_end(from).min(from + RANGE_BYTES_MAX);
    let is_due = log.safe >= limit || now.0.abs_diff(catalog.cut_at.0) >= HOUR_MS as u64;
    (log.safe > from && (has_gap || is_due && log.payload_end > from)).then_some(from..limit.min(log.safe))
}

/// Whether the snapshot of the bucket's catalog, which is stored at log position `state_at`, must be written again at
/// the log's end, because it alone keeps retention from deleting its segment. Retention wants to delete the log below
/// `unwanted`.
///
/// Retention is always assumed to want the oldest segment deleted, because a slave with a full disk checks that segment
/// to tell whether it is waiting for uploads. The snapshot must also lie in the part of the log that the next backup
/// covers, or a broker restored from it would have no catalog.
pub(crate) fn must_rewrite_state(catalog: &Catalog, log: &LogFacts, state_at: u64, unwanted: u64) -> bool {
    let start = backup_start(catalog, log);
    let is_before_backup = state_at < start && start <= log.safe;
    is_before_backup || log.segment_end(state_at) <= unwanted.max(log.segment_end(log.min)).min(catalog.to)
}

/// The log position at which a backup begins: the start of the local log, or later if the bucket's copy of the log is
/// complete only from there. An earlier master may have deleted objects for ranges that this broker's log still has.
pub(crate) fn backup_start(catalog: &Catalog, log: &LogFacts) -> u64 {
    log.min.max(catalog.whole_from.next_multiple_of(log.segment_size))
}

/// The backups to delete. A backup's age is measured from when the next one replaced it. The newest is kept. So are all
/// of the last hour, and within the last `hours` each that was the newest at a full hour or for ten minutes.
pub(crate) fn outdated_backups(catalog: &Catalog, hours: u32, now: Millis) -> Vec<Name> {
    if now < catalog.paused_until {
        return Vec::new();
    }
    // A clock that was set back leaves backups dated in the future, so both kinds of kept backups are also limited in
    // number.
    let mut recent = 0..RECENT_BACKUPS_MAX;
    let mut lasting = 0..(i64::from(hours) + 1) * (HOUR_MS / LASTING_MS + 1);
    let is_outdated = |pair: &&[KeptBackup]| {
        let (made, replaced) = (pair[0].time, pair[1].time);
        let has_lasted =
            made.plus(LASTING_MS) <= replaced || made.0.div_euclid(HOUR_MS) != replaced.0.div_euclid(HOUR_MS);
        let is_kept = hours > 0
            && (has_lasted && replaced.plus(i64::from(hours) * HOUR_MS) > now && lasting.next().is_some()
                || replaced.plus(HOUR_MS) > now && recent.next().is_some());
        !is_kept
    };
    let mut outdated: Vec<Name> =
        catalog.backups.windows(2).rev().filter(is_outdated).map(|pair| pair[0].object.name).collect();
    outdated.reverse();
    outdated
}

/// The bucket's objects that may be deleted now (INV-TIER-4). The log record that removed such an object from the
/// catalog is below the position `safe`, and is part of every backup that the bucket may still have. So neither a crash
/// nor a restore can make the object needed again.
///
/// The caller must delete the backups in the result before the other objects.
pub(crate) fn deletable(catalog: &Catalog, safe: u64, now: Millis) -> Vec<Name> {
    let oldest_end = catalog.backups.iter().map(|backup| backup.end).min();
    let Some(oldest_end) = oldest_end.filter(|_| now >= catalog.paused_until) else { return Vec::new() };
    crate::sometimes!(
        catalog.trash.iter().any(|it| oldest_end < it.dropped_at && it.dropped_at <= safe),
        "a dropped object stayed for a kept backup"
    );
    let backups = catalog.backup_trash.iter().map(|it| (it, safe));
    let all = backups.chain(catalog.trash.iter().map(|it| (it, safe.min(oldest_end))));
    let due = all.take_while(|(it, limit)| it.dropped_at <= *limit).take(DELETED_MAX);
    let names: Vec<Name> = due.map(|(it, _)| it.object.name).collect();
    debug_invariant!(
        names.iter().all(|name| is_dropped_for_good(catalog, *name, safe)),
        "INV-TIER-4: an object is deleted that the log or a kept backup may need"
    );
    names
}

fn is_dropped_for_good(catalog: &Catalog, name: Name, safe: u64) -> bool {
    let is_safe = |it: &Trash| it.object.name == name && it.dropped_at <= safe;
    let is_in_every_backup = |it: &Trash| catalog.backups.iter().all(|backup| it.dropped_at <= backup.end);
    catalog.backup_trash.iter().any(is_safe) || catalog.trash.iter().any(|it| is_safe(it) && is_in_every_backup(it))
}

/// The bucket's objects that a reader or a kept backup may need. Backups from before the last restore are left out,
/// because the broker that made them may have deleted them since.
pub(crate) fn needed(catalog: &Catalog) -> impl Iterator<Item = Object> + '_ {
    let restored_at = catalog.paused_until.plus(-RESTORE_PAUSE_MS);
    let backups = catalog.backups.iter().filter(move |backup| backup.time >= restored_at);
    let oldest_end = backups.clone().map(|backup| backup.end).min().unwrap_or(u64::MAX);
    let trash = catalog.trash.iter().filter(move |it| it.dropped_at > oldest_end).map(|it| it.object);
    let log = catalog.objects().filter(|object| !matches!(object.name, Name::Backup { .. }));
    log.chain(backups.map(|backup| backup.object)).chain(trash)
}

#[cfg(test)]
mod tests;
