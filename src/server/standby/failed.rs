//! The copies that have failed, and when each starts again. The standby's other copies go on meanwhile.
//!
//! The store's lock keeps the new broker out while any part of the old one has the store. While a broker starts or
//! stops, the other copies learn of no election.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use super::StandbyFailure;
use crate::env::{BoxFuture, Clock, Millis, Retry};

const PAUSE_FIRST: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// A copy that has run for this long, in ms, gets the shortest pause at its next failure.
const HEALED_AFTER_MS: u64 = 60_000;

pub(super) struct FailedCopies {
    clock: Arc<dyn Clock>,
    /// By broker name. An entry stays after a new start, for its backoff.
    copies: BTreeMap<String, Failed>,
}

struct Failed {
    retry: Retry,
    state: State,
}

enum State {
    Pausing { failure: StandbyFailure, pause: BoxFuture<'static, ()> },
    Started { at: Millis },
}

impl FailedCopies {
    pub(super) fn new(clock: &Arc<dyn Clock>) -> FailedCopies {
        FailedCopies { clock: Arc::clone(clock), copies: BTreeMap::new() }
    }

    pub(super) fn on_failure(&mut self, name: &str, failure: StandbyFailure) {
        let now = self.clock.monotonic_ms();
        let is_recent = |it: &Failed| !matches!(it.state, State::Started { at } if now.since(at) >= HEALED_AFTER_MS);
        let mut retry = match self.copies.remove(name).filter(is_recent) {
            Some(earlier) => earlier.retry,
            None => Retry::every(&self.clock, PAUSE_FIRST).with_backoff(2, PAUSE_MAX),
        };
        retry.note(format_args!("copy {name}"), &Err::<(), _>(&failure));
        let state = State::Pausing { failure, pause: retry.pause() };
        self.copies.insert(name.to_owned(), Failed { retry, state });
    }

    /// Whether the copy may start now. If so, its failure is over.
    pub(super) fn take_turn(&mut self, name: &str) -> bool {
        let Some(failed) = self.copies.get_mut(name) else { return true };
        if let State::Pausing { pause, .. } = &mut failed.state
            && pause.now_or_never().is_none()
        {
            return false;
        }
        failed.state = State::Started { at: self.clock.monotonic_ms() };
        true
    }

    /// Why the copy does not run now.
    pub(super) fn failure(&self, name: &str) -> Option<&StandbyFailure> {
        match &self.copies.get(name)?.state {
            State::Pausing { failure, .. } => Some(failure),
            State::Started { .. } => None,
        }
    }
}
