//! Decides in each retention pass which segments to delete, and whether the disk is too full for writes.

use std::path::{Path, PathBuf};

use super::policy::RetentionPolicy;
use crate::env::{Millis, Space, debug_invariant};
use crate::proto::PhysicalOffset;
use crate::proto::controller::Fitness;

/// Passes for which one manual request to delete expired segments holds.
const MANUAL_PASSES: u32 = 20;

/// A commit-log segment as seen by [`DiskGuard::on_pass`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    /// The log position of the segment's first byte.
    pub base: PhysicalOffset,
    /// The segment's size in bytes.
    pub len: u64,
    /// The file's modification time, from which the segment's age is measured.
    pub modified: Millis,
}

impl Segment {
    pub(crate) fn end(&self) -> PhysicalOffset {
        PhysicalOffset(self.base.0 + self.len)
    }
}

/// The input to one pass of retention: the time, the disk usage and the segments.
#[derive(Clone, Copy, Debug)]
pub struct Observation<'a> {
    /// Wall-clock time.
    pub now: Millis,
    /// Local hour, 0 to 23; [`super::local_hour`] makes it.
    pub local_hour: u8,
    /// The space on the commit log's partition, or `None` if it is unknown.
    pub log: Option<Space>,
    /// The space on the consume queues' partition, or `None` if it is unknown.
    pub queues: Option<Space>,
    /// Whether allocating a segment has failed for lack of space since the last pass. That can happen at any reported
    /// usage, for example under a quota.
    pub no_space: bool,
    /// Segments, oldest first, up to the one that is being written; files prepared behind it are not in the list.
    pub segments: &'a [Segment],
}

/// Why writes are refused; its text is the remark that clients get.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DiskRefusal {
    /// The partition is fuller than allowed.
    #[error(
        "the disk of {} is {used_percent}% full: writes stop above {limit_percent}% (diskSpaceWarningLevelRatio) and \
         resume at {resume_percent}%", directory.display()
    )]
    TooFull {
        /// The directory whose partition is full.
        directory: PathBuf,
        /// Usage in percent, rounded up.
        used_percent: u8,
        /// The limit that was exceeded (`diskSpaceWarningLevelRatio`).
        limit_percent: u8,
        /// Usage at which writes are taken again.
        resume_percent: u8,
    },
}

/// Why segments are deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeleteReason {
    /// The segments have expired, and this is one of the hours in `deleteWhen`.
    Hour,
    /// The segments have expired, and an operator has requested their deletion.
    Manual,
    /// The segments have expired, and the disk is fuller than `diskMaxUsedSpaceRatio` or has no space for a segment.
    Space,
    /// The disk is so full that segments are deleted before they expire.
    Forced,
}

/// What the store has to do after a pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RetentionEffect {
    /// Refuse writes from now on; reads, deliveries and building of queues go on.
    StopWrites(DiskRefusal),
    /// Take writes again.
    ResumeWrites,
    /// Delete the first `count` segments, oldest first. If one cannot be deleted, stop there: only a prefix may go.
    ///
    /// Consequences for the store, in this order, for the `min` that was really reached:
    /// 1. The log's minimum becomes `min`; positions below it no longer exist.
    /// 2. The minimum of every queue becomes its first entry at or above `min`; a queue without one is empty but keeps
    ///    its offsets (minimum = maximum), so the next message does not start at 0 again.
    /// 3. Queue files whose last entry lies below `min` go, except the last file of a queue.
    /// 4. Index files that end below `min` go, except the newest.
    DeleteSegments {
        /// The number of segments to delete, counted from the oldest.
        count: usize,
        /// Base of the first segment that stays.
        min: PhysicalOffset,
        reason: DeleteReason,
    },
}

/// Decides from the disk usage which segments to delete, and whether to accept writes. INV-RET-1: only a prefix of the
/// segments is ever deleted, and never the last one.
#[derive(Debug)]
pub struct DiskGuard {
    policy: RetentionPolicy,
    log_directory: PathBuf,
    queue_directory: PathBuf,
    refusal: Option<DiskRefusal>,
    manual_passes: u32,
    /// How suitable the replica that could replace this master is for that role, by its disk and clock. `None` if there
    /// is no such replica.
    successor: Option<Fitness>,
}

/// Usage of a partition in whole percents, rounded up; `None` for a partition without a size.
pub fn used_percent(space: Space) -> Option<u8> {
    let used = u128::from(space.total.saturating_sub(space.available));
    let percent = (used * 100).div_ceil(u128::from(space.total).max(1));
    (space.total > 0).then_some(percent as u8)
}

impl DiskGuard {
    /// Creates a guard that allows writes until a pass finds the disk too full.
    pub fn new(policy: RetentionPolicy, log_directory: PathBuf, queue_directory: PathBuf) -> DiskGuard {
        DiskGuard { policy, log_directory, queue_directory, refusal: None, manual_passes: 0, successor: None }
    }

    /// Replaces the retention policy, from the next pass on.
    pub fn set_policy(&mut self, policy: RetentionPolicy) {
        self.policy = policy;
    }

    pub(crate) fn policy(&self) -> &RetentionPolicy {
        &self.policy
    }

    pub(crate) fn set_successor(&mut self, fitness: Option<Fitness>) {
        self.successor = fitness;
    }

    /// Whether a replica with more free space can take over as the master. That is better than deleting unexpired
    /// segments or stopping writes.
    fn awaits_successor(&self, seen: &Observation<'_>) -> bool {
        self.successor.is_some_and(|successor| successor.relieves(self.policy.fitness([seen.log, seen.queues], 0)))
    }

    /// `fileReservedTime`
    pub(crate) fn reserved_ms(&self) -> i64 {
        self.policy.reserved_ms
    }

    /// Why writes are refused now, if they are.
    pub fn refusal(&self) -> Option<&DiskRefusal> {
        self.refusal.as_ref()
    }

    /// Makes the next 20 passes delete expired segments at any hour, at an operator's request.
    pub fn request_deletion(&mut self) {
        self.manual_passes = MANUAL_PASSES;
    }

    /// Runs one pass of retention: decides whether to accept writes, and then which segments to delete.
    pub fn on_pass(&mut self, seen: &Observation<'_>, out: &mut Vec<RetentionEffect>) {
        self.decide_writes(seen, out);
        let manual = self.manual_passes > 0;
        self.manual_passes = self.manual_passes.saturating_sub(1);
        let reason = if self.policy.clean_forcibly
            && self.is_above(seen, self.policy.resume_percent())
            && !self.awaits_successor(seen)
        {
            DeleteReason::Forced
        } else if self.is_tight(seen) {
            DeleteReason::Space
        } else if manual {
            DeleteReason::Manual
        } else if self.policy.deletes_in(seen.local_hour) {
            DeleteReason::Hour
        } else {
            return;
        };
        let count = self.deletable(seen, reason);
        if count > 0 {
            crate::sometimes!(reason == DeleteReason::Hour, "segments were due for deletion in an hour of deleteWhen");
            out.push(RetentionEffect::DeleteSegments { count, min: seen.segments[count].base, reason });
        }
    }

    fn is_above(&self, seen: &Observation<'_>, percent: u8) -> bool {
        [seen.log, seen.queues].into_iter().flatten().any(|space| self.policy.counted_percent(space) > Some(percent))
    }

    /// Whether the disk is so full that segments are deleted at any hour.
    pub(crate) fn is_tight(&self, seen: &Observation<'_>) -> bool {
        seen.no_space || self.is_above(seen, self.policy.max_used_percent.min(self.policy.resume_percent()))
    }

    /// How many of the oldest segments have to go for the disk to be within its limit.
    pub(crate) fn needed(&self, seen: &Observation<'_>) -> usize {
        let is_over = self.is_above(seen, self.policy.resume_percent());
        let over = seen.segments.first().filter(|_| is_over).map_or(0, |it| self.bytes_over(seen).div_ceil(it.len));
        (over as usize).max(usize::from(seen.no_space))
    }

    /// Decides whether to stop or resume writes. Call it again after deleting segments: preallocating the next segment
    /// can push a small disk over the limit, until the deletion frees space.
    pub fn decide_writes(&mut self, seen: &Observation<'_>, out: &mut Vec<RetentionEffect>) {
        let limit_percent = self.policy.warning_percent;
        let resume_percent = self.policy.resume_percent();
        let partitions = [(seen.log, &self.log_directory), (seen.queues, &self.queue_directory)];
        let fullest = partitions
            .into_iter()
            .filter_map(|(space, directory)| Some((self.policy.counted_percent(space?)?, directory)))
            .reduce(|fullest, other| if other.0 > fullest.0 { other } else { fullest });
        let Some((used_percent, directory)) = fullest else { return };
        let too_full = |directory: &Path| DiskRefusal::TooFull {
            directory: directory.to_path_buf(),
            used_percent,
            limit_percent,
            resume_percent,
        };
        if used_percent > limit_percent && !self.awaits_successor(seen) {
            let refusal = too_full(directory);
            if self.refusal.replace(refusal.clone()).is_none() {
                out.push(RetentionEffect::StopWrites(refusal));
            }
        } else if used_percent <= resume_percent {
            if self.refusal.take().is_some() {
                crate::sometimes!("a full disk had room for sends again");
                out.push(RetentionEffect::ResumeWrites);
            }
        } else if self.refusal.is_some() {
            // The usage is between the limit that resumes writes and the one that stops them, so writes stay stopped.
            // Only the usage in the error message is updated.
            self.refusal = Some(too_full(directory));
        }
    }

    /// Returns how many of the oldest segments to delete: the expired ones, up to the batch limit. Forced cleaning adds
    /// unexpired ones, but only enough to bring the fullest partition down to its limit, since consumers may not have
    /// read them.
    pub(crate) fn deletable(&self, seen: &Observation<'_>, reason: DeleteReason) -> usize {
        let mut bytes_to_free = match reason {
            DeleteReason::Forced => self.bytes_over(seen),
            _ => 0,
        };
        let most = seen.segments.len().saturating_sub(1).min(self.policy.delete_batch_max);
        let mut count = 0;
        for segment in &seen.segments[..most] {
            let expired = segment.modified.plus(self.policy.reserved_ms) <= seen.now;
            if !expired && bytes_to_free == 0 {
                crate::sometimes!(
                    reason == DeleteReason::Forced && count > 0,
                    "forced cleaning stopped at the disk's limit"
                );
                break;
            }
            bytes_to_free = bytes_to_free.saturating_sub(segment.len);
            count += 1;
        }
        count
    }

    /// Asserts the invariants for deleting the first `count` segments: unexpired ones are deleted only on a full disk,
    /// and if no fitter replica can take over.
    pub(crate) fn check_deletion(&self, seen: &Observation<'_>, count: usize) {
        let is_young = |segment: &Segment| segment.modified.plus(self.policy.reserved_ms) > seen.now;
        let is_full = |space: Space| self.policy.counted_percent(space) > Some(self.policy.resume_percent());
        if seen.segments[..count].iter().any(is_young) {
            debug_invariant!(
                [seen.log, seen.queues].into_iter().flatten().any(is_full),
                "INV-RET-1: a young segment is deleted although the disk has room"
            );
            debug_invariant!(
                !self.awaits_successor(seen),
                "INV-FO-11: a young segment is deleted although a successor has room"
            );
        }
    }

    fn bytes_over(&self, seen: &Observation<'_>) -> u64 {
        let over = |space: Space| self.policy.free_bytes_wanted(space).saturating_sub(space.available);
        [seen.log, seen.queues].into_iter().flatten().map(over).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::super::RetentionSettings;
    use super::*;

    const HOUR_MS: i64 = 3_600_000;
    const NOW: Millis = Millis(1_700_000_000_000);
    const LEN: u64 = 1000;

    fn guard(settings: RetentionSettings) -> DiskGuard {
        let policy = RetentionPolicy::new(&settings, &mut Vec::new());
        DiskGuard::new(policy, "/data/commitlog".into(), "/data/consumequeue".into())
    }

    /// Segments of these ages in hours, oldest position first.
    fn segments(ages: &[i64]) -> Vec<Segment> {
        let segment = |(number, age): (usize, &i64)| Segment {
            base: PhysicalOffset(number as u64 * LEN),
            len: LEN,
            modified: NOW.plus(-age * HOUR_MS),
        };
        ages.iter().enumerate().map(segment).collect()
    }

    fn pass(guard: &mut DiskGuard, used: u64, hour: u8, segments: &[Segment]) -> Vec<RetentionEffect> {
        let space = Some(Space { total: 100_000, available: 100_000 - used * 1000 });
        let mut out = Vec::new();
        let seen = Observation { now: NOW, local_hour: hour, log: space, queues: space, no_space: false, segments };
        guard.on_pass(&seen, &mut out);
        if let Some(RetentionEffect::DeleteSegments { count, .. }) = out.last() {
            guard.check_deletion(&seen, *count);
        }
        out
    }

    fn delete(count: usize, reason: DeleteReason) -> RetentionEffect {
        RetentionEffect::DeleteSegments { count, min: PhysicalOffset(count as u64 * LEN), reason }
    }

    #[test]
    fn expired_segments_go_in_their_hour_only() {
        let mut guard = guard(RetentionSettings::default());
        let segments = segments(&[100, 73, 72, 71, 1]);
        assert_eq!(pass(&mut guard, 50, 3, &segments), []);
        assert_eq!(pass(&mut guard, 50, 4, &segments), [delete(3, DeleteReason::Hour)]);
        assert_eq!(pass(&mut guard, 76, 3, &segments), [delete(3, DeleteReason::Space)]);
        assert_eq!(pass(&mut guard, 75, 3, &segments), []);
    }

    /// Regression test: cleaning removed a segment from the middle of the log.
    #[test]
    fn only_a_prefix_goes() {
        let mut guard = guard(RetentionSettings::default());
        assert_eq!(pass(&mut guard, 50, 4, &segments(&[1, 100, 100, 100, 0])), []);
    }

    #[test]
    fn the_last_segment_stays_and_a_pass_has_a_limit() {
        let mut guard = guard(RetentionSettings::default());
        assert_eq!(pass(&mut guard, 95, 4, &segments(&[1000]))[1..], []);
        assert_eq!(pass(&mut guard, 50, 4, &[])[1..], [], "an empty store");
        assert_eq!(pass(&mut guard, 50, 4, &segments(&[100; 30])), [delete(10, DeleteReason::Hour)]);
    }

    #[test]
    fn a_manual_request_holds_for_twenty_passes() {
        let mut guard = guard(RetentionSettings::default());
        guard.request_deletion();
        for _ in 0..20 {
            assert_eq!(pass(&mut guard, 50, 3, &segments(&[100, 0])), [delete(1, DeleteReason::Manual)]);
        }
        assert_eq!(pass(&mut guard, 50, 3, &segments(&[100, 0])), []);
    }

    #[test]
    fn forced_cleaning_takes_young_segments_but_no_more_than_needed() {
        let mut cleaning = guard(RetentionSettings::default());
        let young = segments(&[3, 2, 2, 2, 1, 0]);
        assert_eq!(pass(&mut cleaning, 85, 3, &young), []);
        assert_eq!(pass(&mut cleaning, 87, 3, &young), [delete(2, DeleteReason::Forced)]);
        let mut keeping =
            guard(RetentionSettings { clean_file_forcibly_enable: false, ..RetentionSettings::default() });
        assert_eq!(pass(&mut keeping, 87, 3, &young), []);
    }

    #[test]
    fn with_enough_free_space_no_ratio_applies_and_cleaning_frees_only_that_much() {
        let mut guard = guard(RetentionSettings::default());
        guard.policy.enough_bytes = Some(5 * LEN);
        let segments = segments(&[100, 2, 2, 2, 1, 0]);
        assert_eq!(pass(&mut guard, 95, 3, &segments), []);
        assert_eq!(pass(&mut guard, 97, 3, &segments), [delete(2, DeleteReason::Forced)], "writes go on");
        let effects = pass(&mut guard, 98, 3, &segments);
        assert!(matches!(effects[0], RetentionEffect::StopWrites(DiskRefusal::TooFull { used_percent: 98, .. })));
        assert_eq!(effects[1..], [delete(3, DeleteReason::Forced)]);
        assert_eq!(pass(&mut guard, 95, 3, &segments), [RetentionEffect::ResumeWrites]);
        guard.policy.enough_bytes = Some(1_000 * LEN);
        assert_eq!(pass(&mut guard, 50, 3, &segments), [], "a small disk goes by its ratios");
        assert_eq!(pass(&mut guard, 87, 3, &segments), [delete(2, DeleteReason::Forced)], "and is cleaned by them");
    }

    /// Regression test: a master with a full disk deleted unread messages and refused sends, although a slave with free space
    /// could have taken over.
    #[test]
    fn only_expired_segments_go_and_writes_go_on_while_a_successor_is_awaited() {
        let mut guard = guard(RetentionSettings::default());
        let segments = segments(&[100, 2, 2, 2, 1, 0]);
        guard.set_successor(Some(Fitness::Fit));
        for used in [89, 94] {
            assert_eq!(pass(&mut guard, used, 3, &segments), [delete(1, DeleteReason::Space)]);
        }
        guard.set_successor(Some(Fitness::Full));
        assert_eq!(pass(&mut guard, 89, 3, &segments), [delete(4, DeleteReason::Forced)], "all are as full");
    }

    /// Regression test: after the disk had been full, the broker stayed unwritable for good though space was free again.
    #[test]
    fn writes_resume_when_there_is_room_again() {
        let mut guard = guard(RetentionSettings::default());
        let segments = segments(&[0]);
        assert!(matches!(pass(&mut guard, 91, 3, &segments)[..], [RetentionEffect::StopWrites(_)]));
        assert_eq!(pass(&mut guard, 92, 3, &segments), [], "told once");
        assert_eq!(pass(&mut guard, 88, 3, &segments), [], "between the limits nothing changes");
        assert!(matches!(guard.refusal(), Some(DiskRefusal::TooFull { used_percent: 88, .. })));
        assert_eq!(pass(&mut guard, 85, 3, &segments), [RetentionEffect::ResumeWrites]);
        assert_eq!(guard.refusal(), None);
        assert_eq!(pass(&mut guard, 88, 3, &segments), []);
        assert_eq!(guard.refusal(), None);
    }

    #[test]
    fn a_disk_that_stops_writes_is_cleaned_at_any_hour_even_below_its_max_used_ratio() {
        let mut guard = guard(RetentionSettings {
            disk_max_used_space_ratio: 95,
            clean_file_forcibly_enable: false,
            ..RetentionSettings::default()
        });
        assert_eq!(pass(&mut guard, 92, 3, &segments(&[100, 0]))[1..], [delete(1, DeleteReason::Space)]);
    }

    /// The error names the limit that was hit and the directory.
    #[test]
    fn the_refusal_names_limit_and_directory() {
        let mut guard = guard(RetentionSettings { disk_max_used_space_ratio: 99, ..RetentionSettings::default() });
        pass(&mut guard, 92, 3, &segments(&[0]));
        assert_eq!(
            guard.refusal().map(ToString::to_string).as_deref(),
            Some(
                "the disk of /data/commitlog is 92% full: writes stop above 90% (diskSpaceWarningLevelRatio) and \
                 resume at 85%"
            )
        );
    }

    #[test]
    fn the_queues_disk_counts_too() {
        let mut guard = guard(RetentionSettings::default());
        let mut out = Vec::new();
        let log = Some(Space { total: 100, available: 50 });
        let queues = Some(Space { total: 1000, available: 99 });
        let segments = segments(&[0, 0]);
        let seen = Observation { now: NOW, local_hour: 0, log, queues, no_space: false, segments: &segments };
        guard.on_pass(&seen, &mut out);
        assert!(
            matches!(&out[0], RetentionEffect::StopWrites(DiskRefusal::TooFull { directory, used_percent: 91, .. })
            if directory == Path::new("/data/consumequeue"))
        );
        assert_eq!(out[1..], [delete(1, DeleteReason::Forced)]);
    }

    #[test]
    fn no_space_for_a_segment_deletes_what_has_expired() {
        let mut guard = guard(RetentionSettings::default());
        let mut out = Vec::new();
        let space = Some(Space { total: 100, available: 40 });
        let segments = segments(&[100, 0, 0]);
        let seen =
            Observation { now: NOW, local_hour: 3, log: space, queues: space, no_space: true, segments: &segments };
        guard.on_pass(&seen, &mut out);
        assert_eq!(out, [delete(1, DeleteReason::Space)], "and nothing younger");
        assert_eq!(guard.needed(&seen), 1, "also if an abandoned group has not read it");
        assert_eq!(pass(&mut guard, 60, 3, &segments), []);
    }

    #[test]
    fn a_silent_disk_changes_nothing() {
        let mut guard = guard(RetentionSettings::default());
        let mut out = Vec::new();
        let none = Space { total: 0, available: 0 };
        let segments = segments(&[100, 0]);
        let queues = Some(none);
        let seen = Observation { now: NOW, local_hour: 0, log: None, queues, no_space: false, segments: &segments };
        guard.on_pass(&seen, &mut out);
        assert_eq!(out, []);
        assert_eq!(used_percent(Space { total: 1000, available: 99 }), Some(91), "rounded up");
    }
}
