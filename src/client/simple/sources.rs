//! Decides which topic and broker a simple consumer asks next. It does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::client::Error;

/// How often a topic without a route is looked for.
pub(super) const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

/// One topic on one broker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Source {
    pub topic: String,
    pub broker: String,
}

#[derive(Debug, Default)]
pub(super) struct State {
    /// A task waits for its notification. Until then, receives pass it over.
    pub is_watched: bool,
    /// A notification has said that it has messages, and none was received since.
    pub was_announced: bool,
    /// Why the last request failed.
    pub failure: Option<Error>,
    /// The id of a FIFO request that failed. Repeating it yields the batch that the broker may have leased.
    pub attempt_id: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Sources {
    states: BTreeMap<Source, State>,
    last: Option<Source>,
    looked_up_at: Option<Duration>,
}

impl Sources {
    /// Takes the sources that the routes name now.
    pub(super) fn set(&mut self, current: BTreeSet<Source>) {
        self.states.retain(|source, _| current.contains(source));
        for source in current {
            self.states.entry(source).or_default();
        }
    }

    pub(super) fn len(&self) -> usize {
        self.states.len()
    }

    /// `None` once the routes no longer name it.
    pub(super) fn state(&mut self, source: &Source) -> Option<&mut State> {
        self.states.get_mut(source)
    }

    /// The next one in turn that may have messages.
    pub(super) fn next(&mut self) -> Option<Source> {
        let mut ready = self.states.iter().filter(|(_, state)| !state.is_watched).map(|(source, _)| source);
        let next = ready.clone().find(|source| Some(*source) > self.last.as_ref()).or_else(|| ready.next())?.clone();
        self.last = Some(next.clone());
        Some(next)
    }

    /// One of the failures, if all sources are failing.
    pub(super) fn failure(&self) -> Option<Error> {
        let failures: Option<Vec<&Error>> = self.states.values().map(|state| state.failure.as_ref()).collect();
        failures?.pop().cloned()
    }

    /// Whether it is time to look for missing routes again.
    pub(super) fn may_look_up(&mut self, now: Duration) -> bool {
        let is_time = self.looked_up_at.is_none_or(|at| now >= at + LOOKUP_INTERVAL);
        if is_time {
            self.looked_up_at = Some(now);
        }
        is_time
    }
}
