//! Counts the retries that wait in the delay levels, by group.
//!
//! The counts are read from the log when a report needs them, so they cost consumers nothing and are correct after a
//! restart or an election.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// The most runs (consecutive retries of one group) that are tracked over all delay levels. Later records are counted
/// only after earlier ones are delivered.
const RUNS_MAX: usize = 250_000;

#[derive(Debug, Default)]
pub(crate) struct WaitingRetries {
    levels: BTreeMap<i32, Level>,
    counts: BTreeMap<Arc<str>, u64>,
    runs: usize,
}

#[derive(Debug, Default)]
struct Level {
    /// The first offset that has not been scanned.
    next: u64,
    runs: VecDeque<(Range<u64>, Arc<str>)>,
}

impl WaitingRetries {
    /// Drops the counts for offsets outside a level's `waiting` range, and returns the offsets that still have to be
    /// scanned.
    pub(crate) fn unread(&mut self, level: i32, waiting: Range<u64>) -> Range<u64> {
        let level = self.levels.entry(level).or_default();
        // If the log was truncated, its offsets will be reused for other records, so drop everything.
        let gone_below = if waiting.end < level.next { u64::MAX } else { waiting.start };
        while let Some((run, group)) = level.runs.front_mut().filter(|(run, _)| run.start < gone_below) {
            let gone = run.end.min(gone_below) - run.start;
            run.start += gone;
            if self.counts.get_mut(group).is_some_and(|count| std::mem::replace(count, *count - gone) == gone) {
                self.counts.remove(group);
            }
            if run.is_empty() {
                level.runs.pop_front();
                self.runs -= 1;
            }
        }
        level.next = if waiting.end < level.next { waiting.start } else { level.next.max(waiting.start) };
        level.next..waiting.end
    }

    pub(crate) fn is_full(&self) -> bool {
        self.runs >= RUNS_MAX
    }

    /// Records that the message at `offset` is a retry of `group`. `None` means that it is not a retry.
    pub(crate) fn note(&mut self, level: i32, offset: u64, group: Option<&str>) {
        let level = self.levels.entry(level).or_default();
        level.next = offset + 1;
        let Some(group) = group else { return };
        let group = self.counts.get_key_value(group).map_or_else(|| group.into(), |(name, _)| Arc::clone(name));
        *self.counts.entry(Arc::clone(&group)).or_default() += 1;
        match level.runs.back_mut().filter(|(run, of)| run.end == offset && *of == group) {
            Some((run, _)) => run.end += 1,
            None => {
                level.runs.push_back((offset..offset + 1, group));
                self.runs += 1;
            }
        }
    }

    pub(crate) fn counts(&self) -> &BTreeMap<Arc<str>, u64> {
        &self.counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retry_counts_until_it_is_delivered_or_cut_off() {
        let mut retries = WaitingRetries::default();
        let counts = |retries: &WaitingRetries| format!("{:?}", retries.counts());
        assert_eq!(retries.unread(3, 10..15), 10..15);
        for (offset, group) in (10..).zip([Some("a"), Some("a"), None, Some("b"), Some("a")]) {
            retries.note(3, offset, group);
        }
        assert_eq!((counts(&retries), retries.runs), (r#"{"a": 3, "b": 1}"#.to_owned(), 3));
        assert_eq!((retries.unread(3, 11..17), counts(&retries)), (15..17, r#"{"a": 2, "b": 1}"#.to_owned()));
        assert_eq!((retries.unread(3, 14..17), counts(&retries)), (15..17, r#"{"a": 1}"#.to_owned()));
        assert_eq!((retries.unread(3, 12..14), counts(&retries), retries.runs), (12..14, "{}".to_owned(), 0));
    }
}
