//! The record of the messages that a consumer group has missed in one queue (INV-ACC-3).

use std::ops::Range;

use crate::env::Millis;
use crate::proto::body::misses::{Miss, MissCause};

/// The most ranges of one queue. Beyond that, the two nearest ones with the same cause are merged.
const RANGES_MAX: usize = 128;

/// Ranges of missed offsets. Those of one queue, or of one lite topic, do not overlap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Misses(Vec<Miss>);

impl Miss {
    pub(crate) fn new(offsets: Range<i64>, cause: MissCause, time: Millis) -> Miss {
        let count = offsets.end.saturating_sub(offsets.start);
        Miss { from: offsets.start, to: offsets.end, count, cause, time, lite: None }
    }

    /// The lite topic's incarnation, if the offsets are those of one. Only ranges with the same value are comparable.
    fn sequence(&self) -> Option<u64> {
        self.lite.as_ref().map(|lite| lite.incarnation)
    }

    /// The parts of this range below and above `offsets`. Of a merged range, each part keeps the highest count that it
    /// can have, and both together no more than the whole had.
    fn without(&self, offsets: &Range<i64>) -> impl Iterator<Item = Miss> + use<> {
        let below = self.from..self.to.min(offsets.start);
        let above = self.from.max(offsets.end)..self.to;
        let count_above = (above.end.saturating_sub(above.start)).min(self.count - i64::from(!below.is_empty())).max(0);
        let count_below = (below.end.saturating_sub(below.start)).min(self.count - count_above);
        let parts = [(below, count_below), (above, count_above)].into_iter().filter(|(_, count)| *count > 0);
        let whole = self.clone();
        parts.map(move |(part, count)| Miss { from: part.start, to: part.end, count, ..whole.clone() })
    }

    fn overlaps(&self, offsets: &Range<i64>) -> bool {
        self.from < offsets.end && offsets.start < self.to
    }
}

impl Misses {
    pub(super) fn load(mut misses: Vec<Miss>) -> Misses {
        misses.retain(|miss| 0 <= miss.from && miss.from < miss.to && miss.count > 0);
        Misses(misses)
    }

    pub(super) fn all(&self) -> &[Miss] {
        &self.0
    }

    /// Records a miss, and returns how many of its messages were not recorded before.
    pub(super) fn add(&mut self, miss: Miss) -> i64 {
        let mut parts = vec![miss];
        for known in &self.0 {
            // A merged range has gaps, and a further refusal is a further message.
            let may_fall_in_gap = known.count < known.to - known.from && known.cause == MissCause::RefusedSendBack;
            if !may_fall_in_gap && parts.first().is_some_and(|part| part.sequence() == known.sequence()) {
                parts = parts.iter().flat_map(|part| part.without(&(known.from..known.to))).collect();
            }
        }
        let added = parts.iter().map(|part| part.count).sum();
        self.0.append(&mut parts);
        self.0.sort_by_key(|miss| (miss.sequence(), miss.from));
        self.0.dedup_by(|next, miss| {
            let touches = (next.cause, next.sequence()) == (miss.cause, miss.sequence()) && next.from <= miss.to;
            if touches {
                merge(miss, next);
            }
            touches
        });
        self.shorten();
        added
    }

    /// Ends the misses in `offsets` that are `selected`. Returns whether there were any.
    pub(super) fn end(&mut self, offsets: Range<i64>, is_selected: impl Fn(&Miss) -> bool) -> bool {
        let ended = Vec::from_iter(self.0.extract_if(.., |miss| miss.overlaps(&offsets) && is_selected(miss)));
        if ended.is_empty() {
            return false;
        }
        self.0.extend(ended.iter().flat_map(|miss| miss.without(&offsets)));
        self.0.sort_by_key(|miss| (miss.sequence(), miss.from));
        self.shorten();
        true
    }

    /// Merges ranges until the record fits. The total count stays.
    fn shorten(&mut self) {
        while self.0.len() > RANGES_MAX {
            let pairs = self.0.iter().enumerate().filter_map(|(at, miss)| {
                let (next_at, next) = self.0.iter().enumerate().skip(at + 1).find(|(_, it)| it.cause == miss.cause)?;
                let gap = if next.sequence() == miss.sequence() { next.from - miss.to } else { i64::MAX };
                Some((gap, at, next_at))
            });
            let Some((_, at, next_at)) = pairs.min() else { return };
            let next = self.0.remove(next_at);
            merge(&mut self.0[at], &next);
        }
    }
}

fn merge(miss: &mut Miss, other: &Miss) {
    miss.from = miss.from.min(other.from);
    miss.to = miss.to.max(other.to);
    miss.count = miss.count.saturating_add(other.count);
    miss.time = miss.time.max(other.time);
    if miss.lite != other.lite {
        miss.lite = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::misses::MissedLiteTopic;
    use MissCause::{RefusedSendBack, Retention, Seek};

    fn rows(misses: &Misses) -> Vec<(Range<i64>, i64)> {
        misses.all().iter().map(|miss| (miss.from..miss.to, miss.count)).collect()
    }

    #[test]
    fn a_message_counts_once_whatever_its_causes() {
        let mut misses = Misses::default();
        let added = [(2..10, Retention), (2..10, Retention), (2..15, Retention), (12..20, Seek), (0..30, Retention)];
        assert_eq!(added.map(|(offsets, cause)| misses.add(Miss::new(offsets, cause, Millis(0)))), [8, 0, 5, 5, 12]);
        assert_eq!(rows(&misses), [(0..15, 15), (15..20, 5), (20..30, 10)]);
    }

    #[test]
    fn a_part_of_a_range_can_end() {
        let mut misses = Misses::default();
        misses.add(Miss::new(10..20, Seek, Millis(0)));
        assert!(!misses.end(12..15, |miss| miss.cause == Retention) && !misses.end(20..25, |_| true));
        assert!(misses.end(12..15, |_| true));
        assert_eq!(rows(&misses), [(10..12, 2), (15..20, 5)]);
    }

    #[test]
    fn a_full_record_merges_ranges_and_keeps_the_count() {
        let mut misses = Misses::default();
        let offsets = (0..1000).map(|it| it * 4).chain([2]);
        offsets.for_each(|offset| _ = misses.add(Miss::new(offset..offset + 1, RefusedSendBack, Millis(0))));
        assert_eq!(misses.all().len(), RANGES_MAX);
        assert_eq!(misses.all().iter().map(|miss| miss.count).sum::<i64>(), 1001);
        assert!((0..1000).all(|it| misses.all().iter().any(|miss| miss.overlaps(&(it * 4..it * 4 + 1)))));
    }

    #[test]
    fn lite_topics_have_offsets_of_their_own() {
        let mut misses = Misses::default();
        for incarnation in (0..500).chain([499]) {
            let lite = Some(MissedLiteTopic { name: "chat".into(), incarnation });
            misses.add(Miss { lite, ..Miss::new(0..3, Retention, Millis(0)) });
        }
        assert!(misses.all().len() <= RANGES_MAX);
        assert_eq!(misses.all().iter().map(|miss| miss.count).sum::<i64>(), 1500);
        assert!(misses.all().iter().all(|miss| miss.lite.is_none() || miss.count == 3), "a name stands for one topic");
    }

    #[test]
    fn a_range_that_grows_keeps_its_lite_topic() {
        let lite = Some(MissedLiteTopic { name: "chat".into(), incarnation: 1 });
        let miss = |offsets: Range<i64>| Miss { lite: lite.clone(), ..Miss::new(offsets, Retention, Millis(0)) };
        let mut misses = Misses::default();
        misses.add(miss(0..3));
        misses.add(miss(3..5));
        assert_eq!(misses.all(), [miss(0..5)]);
    }

    #[test]
    fn a_message_that_is_recorded_again_counts_once() {
        for (known, count, cause) in [(12..13, 1, RefusedSendBack), (10..30, 4, Retention)] {
            let mut misses = Misses::load(vec![Miss { count, ..Miss::new(known.clone(), cause, Millis(0)) }]);
            assert_eq!(misses.add(Miss::new(12..13, cause, Millis(0))), 0, "{cause:?}");
            assert_eq!(rows(&misses), [(known, count)]);
        }
    }

    #[test]
    fn the_parts_of_a_merged_range_count_as_much_as_the_whole() {
        for ended in [0..15, 15..20, 25..40] {
            let mut misses = Misses::load(vec![Miss { count: 4, ..Miss::new(10..30, Seek, Millis(0)) }]);
            misses.end(ended.clone(), |_| true);
            assert_eq!(misses.all().iter().map(|miss| miss.count).sum::<i64>(), 4, "without {ended:?}");
        }
    }

    #[test]
    fn the_record_stays_bounded_and_in_order_when_ranges_are_split() {
        let mut misses = Misses::default();
        misses.add(Miss::new(0..1000, Seek, Millis(0)));
        misses.add(Miss::new(2000..2010, Retention, Millis(0)));
        (1..1000).step_by(2).for_each(|offset| _ = misses.end(offset..offset + 1, |_| true));
        assert!(misses.all().len() <= RANGES_MAX);
        assert!(misses.all().is_sorted_by_key(|miss| miss.from));
        assert_eq!(misses.all().iter().map(|miss| miss.count).sum::<i64>(), 510);
    }

    #[test]
    fn a_full_record_keeps_the_count_of_each_cause() {
        let mut misses = Misses::default();
        for from in (0..800).step_by(4) {
            misses.add(Miss::new(from..from + 1, Seek, Millis(0)));
            misses.add(Miss::new(from + 2..from + 3, Retention, Millis(0)));
        }
        for cause in [Seek, Retention] {
            let of_cause = misses.all().iter().filter(|miss| miss.cause == cause);
            assert_eq!(of_cause.map(|miss| miss.count).sum::<i64>(), 200, "{cause:?}");
        }
    }

    #[test]
    fn an_impossible_range_in_a_file_is_no_miss() {
        let in_file = [(-1, 1, 2), (2, 2, 1), (4, 3, 1), (5, 6, 0), (7, 9, 2)];
        let in_file = in_file.map(|(from, to, count)| Miss { count, ..Miss::new(from..to, Seek, Millis(0)) });
        assert_eq!(rows(&Misses::load(in_file.to_vec())), [(7..9, 2)]);
    }
}
