//! Each delay level's offset, in the format of `delayOffset.json` and GET_ALL_DELAY_OFFSET.

use std::collections::BTreeMap;

use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::{DataVersion, DelayOffsetSerializeWrapper as Wrapper};
use crate::proto::{PhysicalOffset, QueueOffset};

use super::DelayScheduler;

/// Converts the contents of `delayOffset.json` for [`DelayScheduler::new`]. Negative offsets become 0.
pub fn saved_progress(wrapper: Wrapper) -> (DataVersion, BTreeMap<i32, QueueOffset>) {
    let progress = wrapper.offset_table.into_iter().map(|(level, offset)| (level, QueueOffset(offset.max(0) as u64)));
    (wrapper.data_version.unwrap_or_default(), progress.collect_map())
}

/// The log position below which `saved` counts all deliveries, if that is known. An empty table counts none.
pub(crate) fn saved_position(saved: &Wrapper) -> Option<PhysicalOffset> {
    saved.counted_to.or(saved.offset_table.is_empty().then_some(0)).map(PhysicalOffset)
}

impl DelayScheduler {
    /// Adds the [`saved_position`] of the progress with which this scheduler was created.
    pub(crate) fn with_counted_to(self, counted_to: Option<PhysicalOffset>) -> DelayScheduler {
        DelayScheduler { counted_to, ..self }
    }

    /// The position from which the log may have deliveries that the progress lacks, if that is known.
    pub(crate) fn counted_to(&self) -> Option<PhysicalOffset> {
        self.counted_to
    }

    /// Records that the progress counts all deliveries in the log, and that none of them ends after `position`.
    pub(crate) fn on_counted(&mut self, position: PhysicalOffset) {
        if self.counted_to.replace(position) != Some(position) {
            self.moves += 1;
            self.dirty = true;
        }
    }

    /// The data version, and the offset of each level that has ever held a message.
    pub fn snapshot(&mut self, wall: Millis) -> Wrapper {
        for _ in 0..self.updates / self.version_step {
            self.version.next(wall);
        }
        self.updates %= self.version_step;
        let used = self.levels.iter().zip(1..).filter(|(level, _)| level.ever_used);
        let progress = used.map(|(level, number)| (number, level.progress));
        let kept = self.unknown.iter().map(|(number, offset)| (*number, *offset));
        let offset_table = kept.chain(progress).map(|(number, offset)| (number, offset.0 as i64)).collect_map();
        let counted_to = self.counted_to.map(|position| position.0);
        Wrapper { data_version: Some(self.version), offset_table, counted_to }
    }

    /// At a slave, copies the master's progress. Offsets only move forwards, because a delivery cannot be undone.
    /// Returns `true` if an offset moved.
    pub fn follow(&mut self, master: Wrapper) -> bool {
        let counted_to = saved_position(&master);
        let (version, progress) = saved_progress(master);
        let before = self.changes();
        let is_ahead = self.progress().any(|(level, own)| progress.get(&level).is_some_and(|offset| own > *offset));
        for (number, offset) in progress {
            let level = usize::try_from(number - 1).ok().and_then(|index| self.levels.get_mut(index));
            let own = match level {
                Some(level) => {
                    level.ever_used = true;
                    &mut level.progress
                }
                None => self.unknown.entry(number).or_default(),
            };
            self.moves += u64::from(offset > *own);
            *own = offset.max(*own);
        }
        // A position holds only for the progress that it came with.
        if !is_ahead {
            self.moves += u64::from(self.counted_to != counted_to);
            self.counted_to = counted_to;
        } else if self.changes() != before {
            self.counted_to = None;
        }
        self.version = version;
        self.dirty |= self.changes() != before;
        self.changes() != before
    }

    /// The number of progress updates so far, over all levels.
    pub fn changes(&self) -> u64 {
        self.moves
    }

    /// Whether the progress changed since [`DelayScheduler::take_dirty`].
    pub fn is_dirty(&self) -> bool {
        self.dirty
    }

    /// Returns and clears the flag that the progress has changed. If it was set, the caller must write the file.
    pub fn take_dirty(&mut self) -> bool {
        std::mem::take(&mut self.dirty)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::delay::QueueRange;
    use crate::proto::body::config_files::ConfigFile;
    use crate::proto::message::DelayLevels;

    #[test]
    fn a_slave_takes_over_its_masters_progress_and_never_goes_back() {
        let levels = DelayLevels::parse("1s 2s").unwrap();
        let mut slave =
            DelayScheduler::new(&levels, 200, saved_progress(Wrapper::default()), |_| None, &mut Vec::new());
        let master_table = |offset| Wrapper {
            data_version: None,
            offset_table: BTreeMap::from([(1, offset), (9, 3)]),
            counted_to: Some(100 * offset as u64),
        };
        assert!(slave.follow(master_table(7)) && slave.take_dirty());
        assert!(!slave.follow(master_table(5)) && !slave.take_dirty());
        assert_eq!(slave.snapshot(Millis(1)).offset_table, master_table(7).offset_table);
        assert_eq!(slave.counted_to(), Some(PhysicalOffset(700)));
        assert!(slave.follow(Wrapper { counted_to: None, ..master_table(8) }));
        assert_eq!(slave.counted_to(), None, "an older master does not say what its progress counts");
    }

    /// A broker resumes from the saved offsets, and keeps those of levels that it does not have.
    #[test]
    fn the_file_of_an_apache_broker_is_read_and_kept() {
        let bytes = include_bytes!("../../../tests/vectors/store/captured/config/delayOffset.json");
        let loaded = Wrapper::parse(bytes).unwrap();
        let range = |level: i32| {
            let max = QueueOffset(*loaded.offset_table.get(&level)? as u64);
            Some(QueueRange { min: QueueOffset(0), max })
        };
        for table in ["1s 2s", "1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h"] {
            let levels = DelayLevels::parse(table).unwrap();
            let saved = saved_progress(loaded.clone());
            let mut scheduler = DelayScheduler::new(&levels, 200, saved, range, &mut Vec::new());
            assert!(!scheduler.take_dirty());
            assert_eq!(scheduler.snapshot(Millis(1)), loaded);
        }
    }
}
