//! Chooses the topic and broker for a simple consumer's next POP request. It does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::client::Error;

/// How often the route of a missing topic is looked up.
pub(super) const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

/// One topic on one broker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Source {
    pub topic: String,
    pub broker: String,
}

#[derive(Debug, Default)]
pub(super) struct State {
    /// Whether a background task is waiting for this source. Receives skip the source meanwhile.
    pub is_watched: bool,
    /// Whether a notification has reported messages, and no POP request has completed since.
    pub was_announced: bool,
    /// Why the last request failed.
    pub failure: Option<Error>,
    /// The attempt id of a failed FIFO request. A retry with the same id gets the batch that the broker may have
    /// leased.
    pub attempt_id: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Sources {
    states: BTreeMap<Source, State>,
    last: Option<Source>,
    looked_up_at: Option<Duration>,
    /// A subscribed topic that has no source.
    pub missing: Option<String>,
}

impl Sources {
    /// Replaces the set of sources. Those that remain keep their state.
    pub(super) fn set(&mut self, current: BTreeSet<Source>) {
        self.states.retain(|source, _| current.contains(source));
        for source in current {
            self.states.entry(source).or_default();
        }
    }

    pub(super) fn len(&self) -> usize {
        self.states.len()
    }

    /// The state of a source. `None` if the routes no longer list it.
    pub(super) fn state(&mut self, source: &Source) -> Option<&mut State> {
        self.states.get_mut(source)
    }

    /// Returns the next source, round-robin, that no background task is waiting for.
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

    /// The failure of each failing source, and that of a missing topic.
    pub(super) fn all_failures(&self) -> impl Iterator<Item = Error> {
        let missing = self.missing.clone().map(|topic| Error::NoRoute { topic });
        self.states.values().filter_map(|state| state.failure.clone()).chain(missing)
    }

    /// Whether a lookup of missing routes is due. If so, records `now` as the time of the last lookup.
    pub(super) fn may_look_up(&mut self, now: Duration) -> bool {
        let is_time = self.looked_up_at.is_none_or(|at| now >= at + LOOKUP_INTERVAL);
        if is_time {
            self.looked_up_at = Some(now);
        }
        is_time
    }
}
