//! The state of dead letters, as the messages of a group's topic `%DLM%GROUP` record it.

use std::ops::Range;

use rangemap::RangeMap;
use serde::{Deserialize, Serialize};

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

/// The state of each stored letter of one queue.
#[derive(Clone, Debug)]
pub(crate) struct States {
    queue: i32,
    stored: Range<i64>,
    pub by_offset: RangeMap<i64, State>,
}

impl States {
    /// All letters are open, except those below `redriven_to`. Up to 0.2.0, that offset of the tools' group was the only mark.
    pub(crate) fn new(queue: i32, stored: Range<i64>, redriven_to: i64) -> States {
        let mut states = States { queue, stored: stored.clone(), by_offset: RangeMap::new() };
        states.set(stored, State::Open);
        states.set(0..redriven_to, State::Redriven);
        states
    }

    /// Applies the next mark. One that is older than the queue's first letter must be left out: it is that of a deleted
    /// topic, or of letters that have expired.
    pub(crate) fn apply(&mut self, body: &[u8]) {
        let change = serde_json::from_slice::<StateChange>(body).ok().filter(|change| change.queue == self.queue);
        if let Some(StateChange { state, offsets, .. }) = change {
            offsets.into_iter().for_each(|(from, to)| self.set(from..to, state));
        }
    }

    pub(crate) fn first_open(&self) -> Option<i64> {
        self.by_offset.iter().find(|(_, state)| **state == State::Open).map(|(offsets, _)| offsets.start)
    }

    fn set(&mut self, offsets: Range<i64>, state: State) {
        let offsets = offsets.start.max(self.stored.start)..offsets.end.min(self.stored.end);
        if !offsets.is_empty() {
            self.by_offset.insert(offsets, state);
        }
    }
}
