//! The state of dead letters, as the messages of a group's topic `%DLM%GROUP` record it.

use std::ops::Range;

use rangemap::{RangeMap, RangeSet};
use serde::{Deserialize, Serialize};

use crate::env::Millis;

/// The property of a rolled letter that says when it became a dead letter.
pub(crate) const DEAD_LETTER_MS: &str = "DEAD_LETTER_MS";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "operations", derive(clap::ValueEnum))]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Neither redriven nor discarded
    Open,
    Redriven,
    Discarded,
}

/// A mark: the body of a message in the marks' topic.
#[derive(Serialize, Deserialize)]
pub(crate) struct StateChange {
    pub queue: i32,
    pub state: State,
    /// Offset ranges, each with an exclusive end.
    pub offsets: Vec<(i64, i64)>,
}

/// The mark of open letters that the broker has *rolled*: written again at the end of their queue, so that retention can
/// delete their segment. From here on each copy stands for its original.
#[derive(Serialize, Deserialize)]
pub(crate) struct Roll {
    pub queue: i32,
    /// Offset ranges, each with an exclusive end and with the offset of its first copy.
    pub rolled: Vec<(i64, i64, i64)>,
    /// When the queue's newest letter became one.
    pub newest: i64,
}

impl Roll {
    pub(crate) fn add(&mut self, offset: i64, copy: i64) {
        match self.rolled.last_mut() {
            Some((from, to, first)) if *to == offset && copy - *first == offset - *from => *to += 1,
            _ => self.rolled.push((offset, offset + 1, copy)),
        }
    }
}

/// The state of each stored letter of one queue. The original of a rolled letter has none.
#[derive(Clone, Debug)]
pub(crate) struct States {
    queue: i32,
    stored: Range<i64>,
    pub by_offset: RangeMap<i64, State>,
    /// For the originals of rolled letters, the distance to their copies.
    rolled: RangeMap<i64, i64>,
    pub copies: RangeSet<i64>,
    /// [`Roll::newest`] of the last roll.
    newest: Option<Millis>,
}

impl States {
    /// All letters are open, except those below `redriven_to`. Up to 0.2.0, that offset of the tools' group was the only mark.
    pub(crate) fn new(queue: i32, stored: Range<i64>, redriven_to: i64) -> States {
        let (by_offset, rolled, copies) = Default::default();
        let mut states = States { queue, stored: stored.clone(), by_offset, rolled, copies, newest: None };
        states.set(stored, State::Open);
        states.set(0..redriven_to, State::Redriven);
        states
    }

    /// Applies the next mark. One that is older than the queue's first letter must be left out: it is that of a deleted
    /// topic, or of letters that have expired.
    pub(crate) fn apply(&mut self, body: &[u8]) {
        if let Ok(StateChange { queue, state, offsets }) = serde_json::from_slice(body) {
            if queue == self.queue {
                offsets.into_iter().for_each(|(from, to)| self.set(from..to, state));
            }
        } else if let Ok(Roll { queue, rolled, newest }) = serde_json::from_slice(body)
            && queue == self.queue
        {
            rolled.into_iter().for_each(|(from, to, copy)| self.roll(from..to, copy));
            self.newest = Some(Millis(newest));
        }
    }

    pub(crate) fn open(&self) -> impl Iterator<Item = Range<i64>> {
        self.by_offset.iter().filter(|(_, state)| **state == State::Open).map(|(offsets, _)| offsets.clone())
    }

    /// When the newest letter became one, if the queue ends with a copy, whose store time does not say that.
    pub(crate) fn newest_before_copies(&self) -> Option<Millis> {
        self.newest.filter(|_| self.copies.contains(&(self.stored.end - 1)))
    }

    /// A copy that was stored after the queue's end was read is unknown, so its original stays.
    fn roll(&mut self, offsets: Range<i64>, copy: i64) {
        if offsets.is_empty() || offsets.start < 0 || !(offsets.end..self.stored.end).contains(&copy) {
            return;
        }
        let len = (offsets.end - offsets.start).min(self.stored.end - copy);
        let offsets = offsets.start..offsets.start + len;
        self.by_offset.remove(offsets.clone());
        self.rolled.insert(offsets.clone(), copy - offsets.start);
        self.copies.insert(copy..copy + len);
    }

    /// A command may have read a letter before it was rolled, so the mark of an original goes to its copy.
    fn set(&mut self, offsets: Range<i64>, state: State) {
        let mut left = RangeSet::from_iter(Some(offsets).filter(|offsets| !offsets.is_empty()));
        while let Some(offsets) = left.first().cloned() {
            left.remove(offsets.clone());
            for (rolled, distance) in self.rolled.overlapping(&offsets) {
                left.insert(rolled.start.max(offsets.start) + distance..rolled.end.min(offsets.end) + distance);
            }
            let stored = offsets.start.max(self.stored.start)..offsets.end.min(self.stored.end);
            if !stored.is_empty() {
                self.by_offset.extend(self.rolled.gaps(&stored).map(|offsets| (offsets, state)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROLL: &str = r#"{"queue":0,"rolled":[[0,2,3]],"newest":7}"#;
    const ROLL_AGAIN: &str = r#"{"queue":0,"rolled":[[2,5,5]],"newest":7}"#;
    const DISCARD: &str = r#"{"queue":0,"state":"discarded","offsets":[[1,3]]}"#;

    fn after(stored: Range<i64>, marks: &[&str]) -> States {
        let mut states = States::new(0, stored, 0);
        marks.iter().for_each(|mark| states.apply(mark.as_bytes()));
        states
    }

    fn open(stored: Range<i64>, marks: &[&str]) -> Vec<i64> {
        after(stored, marks).open().flatten().collect()
    }

    #[test]
    fn a_rolled_letter_is_open_once() {
        assert_eq!(open(0..5, &[ROLL]), [2, 3, 4]);
        assert_eq!(open(0..3, &[ROLL]), [0, 1, 2], "the queue's end was read before the roll");
        assert_eq!(open(0..4, &[ROLL]), [1, 2, 3], "or within it");
    }

    #[test]
    fn the_mark_of_an_original_reaches_its_last_copy() {
        assert_eq!(open(0..5, &[ROLL, DISCARD]), [3]);
        assert_eq!(open(3..8, &[ROLL, ROLL_AGAIN, DISCARD]), [6], "also once the originals are deleted");
    }

    #[test]
    fn a_roll_that_points_backwards_or_nowhere_hides_no_letter() {
        for rolled in ["[1,3,0]", "[0,2,1]", "[2,1,3]", "[-1,1,2]", "[0,1,9223372036854775807]"] {
            assert_eq!(open(0..4, &[&format!(r#"{{"queue":0,"rolled":[{rolled}],"newest":7}}"#)]), [0, 1, 2, 3]);
        }
    }

    #[test]
    fn a_copy_is_not_the_newest_letter() {
        assert_eq!([5, 6].map(|end| after(0..end, &[ROLL]).newest_before_copies()), [Some(Millis(7)), None]);
    }

    #[test]
    fn a_roll_lists_adjacent_letters_as_one_range() {
        let mut roll = Roll { queue: 0, rolled: Vec::new(), newest: 0 };
        for (offset, copy) in [(0, 10), (1, 11), (3, 12), (4, 14)] {
            roll.add(offset, copy);
        }
        assert_eq!(roll.rolled, [(0, 2, 10), (3, 4, 12), (4, 5, 14)]);
    }
}
