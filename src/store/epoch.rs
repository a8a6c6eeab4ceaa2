//! Epochs record which master wrote each range of the log, like Kafka's leader epochs. Two brokers compare them to find
//! where their logs diverge.
//!
//! Every start of a master begins an epoch at its log's end, because a crash may have lost records that slaves already
//! have. Two logs are equal up to the end of their last common epoch. The file is RocketMQ's `epochFileCheckpoint`:
//!
//! ```text
//! number of entries \n  CRC-32 of the lines below & 0x7FFFFFFF, or 0 \n  { epoch - start \n }
//! ```
//! Without controllers, each broker must choose unique epoch numbers itself. The last three digits are its broker id. A
//! broker that starts as the master has id 0, so any other digits mark an epoch that began with a slave's promotion. A
//! new store's first number is random, so that a broker that lost its disk does not repeat old ones. An empty log keeps
//! one epoch, its own or its master's first, so that all replicas of one log have numbers that are close together.

use std::cmp::Ordering;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::env::{Disk, invariant};
use crate::files::config_file::{ConfigFile, ConfigLoadError, ConfigSaveError, Loaded};
use crate::proto::PhysicalOffset;
use crate::proto::body::HaRuntimeInfo;
use crate::proto::ha::switch::{EPOCHS_MAX, Epoch, MasterHandshake};

/// The longest file that is read, in bytes.
const FILE_LEN_MAX: u64 = 1 << 20;
/// An epoch number is a counter times this, plus a part that is derived from the broker's id.
const IDS: i32 = 1000;
/// The upper bound for the random counter in a new store's first epoch number. The counter is multiplied by [`IDS`].
const FIRST_MAX: u64 = 1_000_000;
/// The largest difference between the counters in two epoch numbers at which their logs still count as replicas of the
/// same log. Each start or election of a master adds 1 to the counter.
const STARTS_APART_MAX: u32 = 100;

/// The error for a malformed epoch file.
#[derive(Debug, thiserror::Error)]
#[error("line {line} of the epoch file is malformed")]
pub struct EpochError {
    line: usize,
}

/// A log's epochs, oldest first. Both their numbers and their start positions increase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Epochs(Vec<Epoch>);

/// Where a slave's log diverges from its master's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parting {
    /// Both logs are equal up to this position.
    At(PhysicalOffset),
    /// The logs share no epoch, and any common part has expired at the master, whose first epoch begins at this
    /// position.
    Before(PhysicalOffset),
    /// The logs are unrelated.
    Foreign,
}

impl Epochs {
    /// Parses the content of an epoch file.
    ///
    /// # Errors
    /// Names the first line that is wrong.
    pub fn decode(bytes: &[u8]) -> Result<Epochs, EpochError> {
        let wrong = |line| EpochError { line };
        let text = std::str::from_utf8(bytes).map_err(|_| wrong(1))?;
        let (count, rest) = text.split_once('\n').ok_or(wrong(1))?;
        let (sum, entries) = rest.split_once('\n').ok_or(wrong(2))?;
        let count: usize = count.trim().parse().map_err(|_| wrong(1))?;
        let sum: u32 = sum.trim().parse().map_err(|_| wrong(2))?;
        if sum != 0 && sum != checksum(entries) {
            return Err(wrong(2));
        }
        let mut epochs = Epochs::default();
        for (index, line) in entries.lines().enumerate() {
            let entry = line.split_once('-').and_then(|(number, start)| {
                Some(Epoch { number: number.parse().ok()?, start: PhysicalOffset(start.trim().parse().ok()?) })
            });
            if !entry.is_some_and(|entry| epochs.push(entry)) {
                return Err(wrong(index + 3));
            }
        }
        if epochs.0.len() != count {
            return Err(wrong(1));
        }
        Ok(epochs)
    }

    /// Returns the content of the epoch file.
    pub fn encode(&self) -> String {
        let entry = |epoch: &Epoch| format!("{}-{}\n", epoch.number, epoch.start.0);
        let entries: String = self.0.iter().map(entry).collect();
        format!("{}\n{}\n{entries}", self.0.len(), checksum(&entries))
    }

    pub fn list(&self) -> &[Epoch] {
        &self.0
    }

    pub fn last(&self) -> Option<Epoch> {
        self.0.last().copied()
    }

    /// Adds an epoch if its number and its start are above the last one's; `false` if not.
    pub fn push(&mut self, epoch: Epoch) -> bool {
        let later = self.last().is_none_or(|last| epoch.number > last.number && epoch.start > last.start);
        if later {
            self.0.push(epoch);
        }
        later
    }

    /// Drops the epochs that begin at or after `end`, where the log has been truncated.
    pub fn cut(&mut self, end: PhysicalOffset) {
        self.0.retain(|epoch| epoch.start < end);
    }

    /// Removes the newest epoch.
    pub fn withdraw(&mut self) {
        self.0.pop();
    }

    /// Drops the epochs that end at or before `min`, the log's new start. The newest epoch always stays.
    pub fn trim(&mut self, min: PhysicalOffset) {
        let gone = self.0.partition_point(|epoch| epoch.start <= min).saturating_sub(1);
        self.0.drain(..gone);
    }

    /// Begins an epoch of the master `broker_id` at `end`, where its log ends. `drawn` is a random number, used only
    /// for a store's first epoch.
    pub fn begin(&mut self, end: PhysicalOffset, broker_id: u64, drawn: u64) -> Epoch {
        let base = self.last().map_or((drawn % FIRST_MAX + 1) as i32, |last| last.number / IDS + 1);
        let id = match broker_id {
            // The new epoch replaces those without records. It keeps their last three digits, which are not 0 if one of
            // them began with a slave's promotion.
            0 => self.0.iter().filter(|epoch| epoch.start >= end).map(|epoch| epoch.number % IDS).max().unwrap_or(0),
            id => ((id - 1) % (IDS as u64 - 1)) as i32 + 1,
        };
        let before = self.last().map(|last| last.number);
        let epoch = self.begin_numbered(end, base.saturating_mul(IDS).saturating_add(id));
        // An epoch from a file or a master can have the highest possible number, which has no successor.
        invariant!(
            before < Some(epoch.number) || before == Some(i32::MAX),
            "INV-HA-4: a new epoch's number is not above the last one's"
        );
        epoch
    }

    /// Begins the epoch `number` at `end`. The number must be above that of every epoch that begins earlier.
    pub(crate) fn begin_numbered(&mut self, end: PhysicalOffset, number: i32) -> Epoch {
        self.cut(end);
        let start = if self.0.is_empty() { PhysicalOffset(0) } else { end };
        let epoch = Epoch { number, start };
        self.0.push(epoch);
        let surplus = self.0.len().saturating_sub(EPOCHS_MAX);
        self.0.drain(..surplus);
        epoch
    }

    /// The epoch that the byte at `at` belongs to, and where the next one begins.
    pub fn of(&self, at: PhysicalOffset) -> Option<(Epoch, Option<PhysicalOffset>)> {
        let behind = self.0.partition_point(|epoch| epoch.start <= at);
        let epoch = *self.0.get(behind.checked_sub(1)?)?;
        Some((epoch, self.0.get(behind).map(|next| next.start)))
    }

    /// Finds where a slave's log, which has these epochs and ends at `end`, diverges from the master's.
    pub fn parting(&self, end: PhysicalOffset, master: &[Epoch], master_end: PhysicalOffset) -> Parting {
        let ends = |epochs: &[Epoch], index: usize, last| epochs.get(index + 1).map_or(last, |next: &Epoch| next.start);
        for (index, own) in self.0.iter().enumerate().rev() {
            if let Some(same) = master.iter().position(|theirs| theirs == own) {
                crate::sometimes!(
                    ends(&self.0, index, end) < ends(master, same, master_end).min(end),
                    "a log parted from its master's at a later epoch of its own"
                );
                return Parting::At(ends(&self.0, index, end).min(ends(master, same, master_end)).min(end));
            }
        }
        match (self.last(), master.first()) {
            // An empty log can follow any master.
            _ if end.0 == 0 => Parting::At(end),
            // A log without epochs was copied by hand, or replicated with the HA protocol that has no epochs.
            (None, _) if end <= master_end => Parting::At(end),
            (_, Some(first)) if !self.0.iter().any(|own| Epochs::are_related(own.number, first.number)) => {
                Parting::Foreign
            }
            // The master's epochs go back to position 0, and this log shares none of them. So one of the two brokers
            // lost the log's first record or never got it, and the logs differ from the start.
            (Some(_), Some(first)) if first.start.0 == 0 => Parting::At(first.start),
            (Some(last), Some(first)) if last.number < first.number => Parting::Before(first.start),
            _ => Parting::Foreign,
        }
    }

    /// Whether two epoch numbers are close enough to descend from the same random first number. An unrelated log has a
    /// different one.
    pub(crate) fn are_related(one: i32, other: i32) -> bool {
        (one / IDS).abs_diff(other / IDS) <= STARTS_APART_MAX
    }

    /// Without controllers: whether a slave's promotion began an epoch at `at`.
    pub(crate) fn has_promotion_at(&self, at: PhysicalOffset) -> bool {
        self.0.iter().any(|epoch| epoch.start == at && is_promotion(epoch))
    }

    /// Whether an epoch is in both lists, which proves that the two logs have a common origin.
    pub(crate) fn shares_one_with(&self, other: &Epochs) -> bool {
        self.0.iter().rev().any(|own| other.0.contains(own))
    }

    /// Returns the epochs that begin before `end`, together with `end`, for comparing this log with another.
    pub fn up_to(&self, end: PhysicalOffset) -> Lineage {
        let mut epochs = self.clone();
        epochs.cut(end);
        Lineage { epochs, end }
    }
}

fn is_promotion(epoch: &Epoch) -> bool {
    epoch.number % IDS != 0
}

/// A log's epochs and its end position: enough to compare it with another broker's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lineage {
    epochs: Epochs,
    end: PhysicalOffset,
}

impl From<&MasterHandshake> for Lineage {
    fn from(master: &MasterHandshake) -> Lineage {
        Lineage { epochs: Epochs(master.epochs.clone()), end: master.end }
    }
}

impl Lineage {
    /// Extracts the epochs and the log's end from a broker's HA status. Apache's brokers report no epochs. A master's
    /// last epoch is included even while it is empty.
    pub fn of(info: &HaRuntimeInfo) -> Lineage {
        let epochs = info.epochs.as_ref().and_then(|text| Epochs::decode(text.as_bytes()).ok()).unwrap_or_default();
        let end = info.ha_client_runtime_info.max_offset.max(info.master_commit_log_max_offset);
        let end = PhysicalOffset(end.max(0) as u64);
        if info.master { Lineage { epochs, end } } else { epochs.up_to(end) }
    }

    /// Where the log ends.
    pub fn end(&self) -> PhysicalOffset {
        self.end
    }

    /// The number of the log's newest epoch.
    pub(crate) fn last_epoch(&self) -> Option<i32> {
        self.epochs.last().map(|epoch| epoch.number)
    }

    /// Orders two logs, the newer one being greater. Only the epochs after their last common one count. The log with
    /// the later epoch that began with a slave's promotion is newer, and failing that, the log with the later last
    /// epoch. If the epochs do not decide, the longer log is newer.
    pub fn compare(&self, other: &Lineage) -> Ordering {
        let rank = |branch: &[Epoch]| {
            let promotion = branch.iter().rfind(|epoch| is_promotion(epoch));
            [promotion, branch.last()].map(|epoch| epoch.map(|epoch| epoch.number))
        };
        let by_epochs = self.branches(other).map(|(own, theirs)| rank(own).cmp(&rank(theirs)));
        by_epochs.unwrap_or(Ordering::Equal).then(self.end.cmp(&other.end))
    }

    /// The position from which this log holds records that `master`'s log lacks, because a slave was promoted before it
    /// had replicated them. `None` if there are no such records.
    pub fn left_behind_by(&self, master: &Lineage) -> Option<PhysicalOffset> {
        let (_, theirs) = self.branches(master)?;
        let Parting::At(at) = self.epochs.parting(self.end, master.epochs.list(), master.end) else { return None };
        (at < self.end && theirs.iter().any(is_promotion) && self.compare(master).is_lt()).then_some(at)
    }

    /// The epochs of both logs after their last common one. `None` if the point of divergence is unknown.
    fn branches<'a>(&'a self, other: &'a Lineage) -> Option<(&'a [Epoch], &'a [Epoch])> {
        let own = self.epochs.list();
        let theirs = other.epochs.list();
        let common = own.iter().enumerate().rev().find_map(|(index, epoch)| {
            let same = theirs.iter().position(|their| their == epoch)?;
            Some((&own[index + 1..], &theirs[same + 1..]))
        });
        let first = own.first()?;
        let their_first = theirs.first()?;
        common.or((first.start.0 == 0 && their_first.start.0 == 0).then_some((own, theirs)))
    }
}

/// A store's epochs, and the file that holds them.
pub struct EpochFile {
    epochs: Epochs,
    file: ConfigFile,
}

impl EpochFile {
    /// Where the file is in a store.
    pub fn path(root: &Path) -> PathBuf {
        root.join("epochFileCheckpoint")
    }

    /// Reads the file of the store at `root`; no epochs if there is none.
    ///
    /// # Errors
    /// If neither the file nor its backup can be used. Without epochs, a slave cannot tell whether its log matches its
    /// master's.
    pub fn open(disk: &Arc<dyn Disk>, root: &Path) -> Result<EpochFile, ConfigLoadError> {
        let (file, loaded) = ConfigFile::open(Arc::clone(disk), EpochFile::path(root), FILE_LEN_MAX, Epochs::decode)?;
        Ok(EpochFile { epochs: loaded.into_value().unwrap_or_default(), file })
    }

    /// Describes what is wrong with the epoch file of the store at `root`, even if its backup is valid. `None` if
    /// nothing is.
    pub fn fault(disk: &Arc<dyn Disk>, root: &Path) -> io::Result<Option<String>> {
        let path = EpochFile::path(root);
        match ConfigFile::open(Arc::clone(disk), path.clone(), FILE_LEN_MAX, Epochs::decode) {
            // An interrupted save leaves only the backup, which is no fault.
            Ok((_, Loaded::Backup { main, .. })) => Ok(disk.exists(&path).then_some(main)),
            Ok(_) => Ok(None),
            Err(error @ ConfigLoadError::Unusable { .. }) => Ok(Some(error.to_string())),
            Err(error) => Err(io::Error::other(error)),
        }
    }

    /// The epochs as they were last saved.
    pub fn epochs(&self) -> &Epochs {
        &self.epochs
    }

    /// Replaces the epochs, and saves them if they differ.
    ///
    /// # Errors
    /// I/O errors. The epochs in memory are then unchanged.
    pub async fn save(&mut self, epochs: Epochs) -> Result<(), ConfigSaveError> {
        if epochs != self.epochs {
            self.file.save(epochs.encode().as_bytes()).await?;
            self.epochs = epochs;
        }
        Ok(())
    }
}

fn checksum(entries: &str) -> u32 {
    crc32fast::hash(entries.as_bytes()) & 0x7FFF_FFFF
}

#[cfg(test)]
mod tests {
    use super::*;

    fn epochs(list: &[(i32, u64)]) -> Epochs {
        Epochs(list.iter().map(|(number, start)| Epoch { number: *number, start: PhysicalOffset(*start) }).collect())
    }

    #[test]
    fn the_file_is_rocketmq_s() {
        let text = "2\n1231786204\n1-0\n3-1073742000\n";
        let two = epochs(&[(1, 0), (3, 1_073_742_000)]);
        assert_eq!(two.encode(), text);
        assert_eq!(Epochs::decode(text.as_bytes()).unwrap(), two);
        assert_eq!(Epochs::decode(b"1\n0\n7-5\n").unwrap(), epochs(&[(7, 5)]), "0 is not checked");
        for wrong in ["", "1\n", "2\n0\n1-0\n", "1\n5\n1-0\n", "1\n0\n1:0\n", "2\n0\n2-0\n1-5\n", "2\n0\n1-5\n2-5\n"] {
            assert!(Epochs::decode(wrong.as_bytes()).is_err(), "{wrong:?}");
        }
    }

    #[test]
    fn a_start_begins_an_epoch_that_nobody_had() {
        let mut own = Epochs::default();
        let first = own.begin(PhysicalOffset(0), 2, 4711);
        assert_eq!((first.number, first.start.0), (4_712_002, 0));
        let second = own.begin(PhysicalOffset(900), 2, 1);
        assert_eq!((second.number, second.start.0), (4_713_002, 900));
        // The second epoch has no records, so the third replaces it, with a new number.
        let third = own.begin(PhysicalOffset(900), 0, 1);
        assert_eq!((third.number, third.start.0), (4_714_002, 900));
        assert_eq!(own.list().len(), 2);
        assert_eq!(own.of(PhysicalOffset(899)).unwrap().0, first);
        assert_eq!(own.of(PhysicalOffset(899)).unwrap().1, Some(PhysicalOffset(900)));
        assert_eq!(own.of(PhysicalOffset(5000)), Some((third, None)));
    }

    #[test]
    fn epochs_expire_with_the_log() {
        let trimmed = |min| {
            let mut epochs = epochs(&[(1, 0), (2, 400), (3, 900)]);
            epochs.trim(PhysicalOffset(min));
            epochs.list().iter().map(|epoch| epoch.number).collect::<Vec<_>>()
        };
        assert_eq!(trimmed(0), [1, 2, 3]);
        assert_eq!(trimmed(399), [1, 2, 3]);
        assert_eq!(trimmed(400), [2, 3]);
        assert_eq!(trimmed(2000), [3], "the one that is being written");
        let mut none = Epochs::default();
        none.trim(PhysicalOffset(5));
        assert_eq!(none, Epochs::default());
    }

    #[test]
    fn logs_are_equal_up_to_the_end_of_their_last_common_epoch() {
        let parting = |own: &[(i32, u64)], end, master: &[(i32, u64)], master_end| {
            epochs(own).parting(PhysicalOffset(end), epochs(master).list(), PhysicalOffset(master_end))
        };
        let at = |at| Parting::At(PhysicalOffset(at));
        assert_eq!(parting(&[], 0, &[(1, 0)], 500), at(0), "a fresh slave");
        assert_eq!(parting(&[(1, 0)], 300, &[(1, 0)], 500), at(300), "behind");
        assert_eq!(parting(&[(1, 0)], 500, &[(1, 0), (2, 400)], 700), at(400), "the master lost what the slave has");
        assert_eq!(parting(&[(1, 0), (2, 400)], 650, &[(1, 0), (3, 400)], 700), at(400), "and wrote something else");
        assert_eq!(parting(&[(1, 0), (2, 400)], 650, &[(1, 0), (3, 600)], 700), at(400), "another master's");
        assert_eq!(parting(&[(1, 0)], 300, &[(1, 0), (2, 400)], 700), at(300), "behind by an epoch");
        assert_eq!(parting(&[(1, 0)], 300, &[(1, 0)], 200), at(200), "ahead");
        assert_eq!(parting(&[(1, 0)], 300, &[(5, 900)], 2000), Parting::Before(PhysicalOffset(900)));
        assert_eq!(parting(&[(1, 0)], 300, &[(2, 0)], 0), at(0), "the master lost everything");
        assert_eq!(parting(&[(7, 0)], 300, &[(1, 0), (2, 100)], 500), at(0));
        assert_eq!(parting(&[(7, 0)], 300, &[(1, 100), (2, 200)], 500), Parting::Foreign);
        assert_eq!(parting(&[], 300, &[(1, 0)], 200), Parting::Foreign, "no epochs, and ahead");
        assert_eq!(parting(&[], 300, &[(1, 0)], 400), at(300), "a copied log");
        assert_eq!(parting(&[(5_000, 0)], 300, &[(6_000, 0)], 0), at(0), "a power cut took all of the master's log");
        assert_eq!(parting(&[(5_000, 0)], 300, &[(900_000, 0)], 0), Parting::Foreign, "the master has a new disk");
    }

    #[test]
    fn a_master_that_lost_its_first_record_is_left_behind_by_its_promoted_slave() {
        let started_again = epochs(&[(501_000, 0)]).up_to(PhysicalOffset(300));
        let promoted = epochs(&[(500_000, 0), (501_001, 200)]).up_to(PhysicalOffset(250));
        assert_eq!(started_again.left_behind_by(&promoted), Some(PhysicalOffset(0)));
    }

    #[test]
    fn a_log_of_another_history_is_foreign_whatever_the_master_has_been_through() {
        let own = epochs(&[(5_000, 0)]);
        for master in [[(900_000, 0)], [(900_001, 0)], [(900_000, 2_000)]].map(|list| epochs(&list)) {
            assert_eq!(own.parting(PhysicalOffset(300), master.list(), PhysicalOffset(3_000)), Parting::Foreign);
            assert_eq!(own.up_to(PhysicalOffset(300)).left_behind_by(&master.up_to(PhysicalOffset(3_000))), None);
        }
    }

    #[test]
    fn a_later_epoch_outranks_a_longer_log() {
        let longer = epochs(&[(1_000, 0)]).up_to(PhysicalOffset(900));
        let later = epochs(&[(1_000, 0), (2_000, 400)]).up_to(PhysicalOffset(500));
        assert_eq!((longer.compare(&later), later.compare(&longer)), (Ordering::Less, Ordering::Greater));
    }

    /// Common epochs do not affect the comparison of two logs, whether or not they have expired.
    #[test]
    fn only_the_epochs_behind_the_last_common_one_decide() {
        let histories: [&[(i32, u64)]; 4] =
            [&[(1_000, 0)], &[(1_000, 0), (2_001, 100)], &[(2_000, 100)], &[(1_001, 50), (2_000, 100)]];
        for history in histories {
            for expired_below in [0, 100] {
                let log = |own: &[(i32, u64)], end, min| {
                    let mut epochs = epochs(&[history, own].concat());
                    epochs.trim(PhysicalOffset(min));
                    epochs.up_to(PhysicalOffset(end))
                };
                let old = log(&[], 900, 0);
                let restarted = log(&[(3_000, 400)], 600, expired_below);
                let promoted = log(&[(3_002, 400)], 500, expired_below);
                let case = format!("{history:?}, expired below {expired_below}");
                for (older, newer) in [(&old, &restarted), (&old, &promoted), (&restarted, &promoted)] {
                    assert!(older.compare(newer).is_lt() && newer.compare(older).is_gt(), "{case}");
                }
                assert_eq!(old.left_behind_by(&promoted), Some(PhysicalOffset(400)), "{case}");
                assert_eq!(old.left_behind_by(&restarted), None, "{case}");
            }
        }
    }

    #[test]
    fn a_promotion_outranks_a_longer_log() {
        let log = |list: &[(i32, u64)], end| epochs(list).up_to(PhysicalOffset(end));
        let promoted = log(&[(1_000, 0), (2_001, 400)], 500);
        let behind = log(&[(1_000, 0)], 300);
        let old = log(&[(1_000, 0)], 900);
        let started_twice = log(&[(1_000, 0), (3_000, 900)], 950);
        for (older, newer) in [(&behind, &old), (&old, &started_twice), (&old, &promoted), (&started_twice, &promoted)]
        {
            assert_eq!((older.compare(newer), newer.compare(older)), (Ordering::Less, Ordering::Greater));
        }
        assert_eq!(old.left_behind_by(&promoted), Some(PhysicalOffset(400)));
        assert_eq!(started_twice.left_behind_by(&promoted), Some(PhysicalOffset(400)));
        assert_eq!(behind.left_behind_by(&promoted), None);
        assert_eq!(promoted.left_behind_by(&started_twice), None);
        assert_eq!(old.left_behind_by(&log(&[(1_000, 0), (2_000, 400)], 500)), None, "a loss is nobody's decision");
    }

    #[test]
    fn a_promotion_is_found_only_where_its_epoch_begins() {
        let own = epochs(&[(1_000, 0), (2_001, 400), (3_000, 900)]);
        assert_eq!([0, 400, 500, 900].map(|at| own.has_promotion_at(PhysicalOffset(at))), [false, true, false, false]);
    }

    #[test]
    fn an_epoch_without_records_counts_only_at_a_master() {
        for (master, last) in [(true, 2_001), (false, 1_000)] {
            let epochs = Some(epochs(&[(1_000, 0), (2_001, 400)]).encode());
            let info = HaRuntimeInfo { epochs, master, master_commit_log_max_offset: 400, ..HaRuntimeInfo::default() };
            assert_eq!(Lineage::of(&info).last_epoch(), Some(last));
        }
    }
}
