//! Keeps a standby's consumer offsets from getting ahead of its log (INV-SB-2).
//!
//! A consumer commits past a failed message once the master has stored its retry. A standby that had that offset, and not
//! yet the retry, would never deliver the message again. A member of the in-sync set has the retry first anyway.

use crate::env::Millis;
use crate::proto::body::ConsumerOffsetSerializeWrapper as Offsets;

/// The master's offsets at one moment.
#[derive(Clone, Debug)]
pub(crate) struct FetchedOffsets {
    pub offsets: Offsets,
    /// The master's time, unless its release does not tell it.
    pub time: Option<Millis>,
    /// Where the master's log ended afterwards.
    pub log_end: u64,
}

/// The offsets that wait for their log. Besides the newest, the oldest are kept, so that a standby that always lags still
/// advances.
#[derive(Debug, Default)]
pub(crate) struct HeldOffsets {
    oldest: Option<FetchedOffsets>,
    newest: Option<FetchedOffsets>,
    applied_at: Option<Millis>,
}

impl HeldOffsets {
    /// Holds `fetched`, and returns what may be applied at once: every deletion and every lowered offset. `bound` gives
    /// the standby's own offset for a key and a queue, or else that queue's first.
    pub(crate) fn hold(&mut self, fetched: FetchedOffsets, bound: impl Fn(&str, i32) -> i64) -> Offsets {
        let at_once = capped(&fetched.offsets, &bound);
        match &mut self.oldest {
            None => self.oldest = Some(fetched),
            Some(oldest) => {
                // Otherwise its release would undo a reset, or give a new topic the offsets of a deleted one.
                let table = &oldest.offsets.offset_table;
                let held = |key: &str, queue| table.get(key).and_then(|queues| queues.get(&queue)).copied();
                oldest.offsets =
                    capped(&fetched.offsets, |key, queue| held(key, queue).unwrap_or_else(|| bound(key, queue)));
                self.newest = Some(fetched);
            }
        }
        at_once
    }

    /// Drops the held offsets of the keys whose topic was deleted. They say nothing of a new topic of that name.
    pub(crate) fn forget(&mut self, is_deleted: impl Fn(&str) -> bool) {
        for held in self.oldest.iter_mut().chain(&mut self.newest) {
            held.offsets.offset_table.retain(|key, _| !is_deleted(key));
        }
    }

    /// The master's offsets at `time` were still those that were fetched last.
    pub(crate) fn on_unchanged(&mut self, time: Option<Millis>) {
        match self.newest.as_mut().or(self.oldest.as_mut()) {
            Some(last) => last.time = time,
            None => self.applied_at = time,
        }
    }

    /// Takes the newest offsets that the log up to position `safe` covers.
    pub(crate) fn release(&mut self, safe: u64) -> Option<Offsets> {
        let mut released = None;
        while let Some(covered) = self.oldest.take_if(|oldest| oldest.log_end <= safe) {
            self.oldest = self.newest.take();
            self.applied_at = covered.time;
            released = Some(covered.offsets);
        }
        released
    }

    /// The next master's log may lack what these offsets wait for, and it sends its own.
    pub(crate) fn on_master_left(&mut self) {
        self.oldest = None;
        self.newest = None;
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.oldest.is_none()
    }

    /// The master's time of the offsets that were released last.
    pub(crate) fn applied_at(&self) -> Option<Millis> {
        self.applied_at
    }
}

fn capped(offsets: &Offsets, bound: impl Fn(&str, i32) -> i64) -> Offsets {
    let mut capped = offsets.clone();
    for (key, queues) in &mut capped.offset_table {
        for (queue, offset) in queues {
            *offset = bound(key, *queue).min(*offset);
        }
    }
    capped
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The time is the log's end too.
    fn fetched(log_end: u64, offsets: &[(&str, i64)]) -> FetchedOffsets {
        let offset_table = offsets.iter().map(|(key, offset)| ((*key).to_owned(), [(0, *offset)].into())).collect();
        FetchedOffsets {
            offsets: Offsets { offset_table, ..Offsets::default() },
            time: Some(Millis(log_end as i64)),
            log_end,
        }
    }

    fn shown(offsets: Offsets) -> String {
        Vec::from_iter(offsets.offset_table.iter().map(|(key, queues)| format!("{key}={}", queues[&0]))).join(" ")
    }

    #[test]
    fn an_offset_rises_only_with_its_log_and_a_standby_that_stays_behind_gets_on() {
        let mut held = HeldOffsets::default();
        for (log_end, offset) in [(100, 10), (200, 20), (300, 30)] {
            assert_eq!(shown(held.hold(fetched(log_end, &[("a", offset)]), |_, _| 5)), "a=5");
        }
        let released = [99, 100, 299, 300].map(|safe| held.release(safe).map(shown).unwrap_or_default());
        assert_eq!(released, ["", "a=10", "", "a=30"]);
        assert!(held.is_empty());
    }

    #[test]
    fn a_reset_and_a_deletion_count_at_once_and_no_held_offset_undoes_them() {
        let mut held = HeldOffsets::default();
        held.hold(fetched(100, &[("deleted", 10), ("reset", 10)]), |_, _| 5);
        let at_once = held.hold(fetched(200, &[("new", 9), ("reset", 2)]), |key, _| if key == "new" { 0 } else { 5 });
        assert_eq!(shown(at_once), "new=0 reset=2");
        assert_eq!(held.release(100).map(shown).unwrap(), "new=0 reset=2");
        assert_eq!(held.release(200).map(shown).unwrap(), "new=9 reset=2");
    }

    #[test]
    fn a_topic_that_was_created_again_gets_no_offset_before_its_own_log() {
        let mut held = HeldOffsets::default();
        held.hold(fetched(100, &[("a", 1_000), ("b", 10)]), |_, _| 900);
        held.forget(|key| key == "a");
        held.hold(fetched(200, &[("a", 500), ("b", 20)]), |_, _| 0);
        assert_eq!([100, 200].map(|safe| held.release(safe).map(shown).unwrap()), ["a=0 b=10", "a=500 b=20"]);
    }

    #[test]
    fn offsets_are_as_new_as_the_last_moment_at_which_the_master_had_them() {
        let mut held = HeldOffsets::default();
        held.hold(fetched(100, &[("a", 10)]), |_, _| 0);
        held.on_unchanged(Some(Millis(150)));
        assert_eq!(held.applied_at(), None);
        held.release(100);
        assert_eq!(held.applied_at(), Some(Millis(150)));
        held.on_unchanged(Some(Millis(170)));
        assert_eq!(held.applied_at(), Some(Millis(170)));
    }

    #[test]
    fn a_former_masters_offsets_are_never_released() {
        let mut held = HeldOffsets::default();
        held.hold(fetched(100, &[("a", 10)]), |_, _| 0);
        held.hold(fetched(200, &[("a", 20)]), |_, _| 0);
        held.on_master_left();
        assert!(held.is_empty());
        held.hold(fetched(50, &[("a", 7)]), |_, _| 0);
        assert_eq!(held.release(300).map(shown).unwrap(), "a=7");
    }
}
