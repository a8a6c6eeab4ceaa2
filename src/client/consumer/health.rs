//! Collects the failures of a consumer's rebalances, pulls and commits into its [`ConsumerStatus`].
//!
//! Each kind of work keeps its last failure, and the status is the gravest of them. So a queue's failure ends with its
//! ownership.

use parking_lot::Mutex;

use super::core::Core;
use crate::client::error::Error;
use crate::client::status::{ConsumerStatus, gravest};

/// Why the last attempt at one kind of work failed. Empty if it succeeded.
#[derive(Default)]
pub(super) struct LastFailure(Mutex<Option<Error>>);

impl LastFailure {
    pub fn get(&self) -> Option<Error> {
        self.0.lock().clone()
    }
}

impl Core {
    pub fn status(&self) -> ConsumerStatus {
        if self.client.is_closed() || self.is_stopping() {
            return ConsumerStatus::Closed;
        }
        let owned = self.owned();
        let of_queues = owned.values().flat_map(|owned| [owned.pull_failure.get(), owned.commit_failure.get()]);
        let failure = gravest(of_queues.flatten().chain(self.rebalance_failure.get()));
        failure.map_or(ConsumerStatus::Ready, ConsumerStatus::Failing)
    }

    /// Records an attempt's failure in `last`, or its success with `None`.
    pub fn note(&self, last: &LastFailure, failure: Option<&Error>) {
        let before = std::mem::replace(&mut *last.0.lock(), failure.cloned());
        // A review looks at all queues, so it does not follow each pull.
        if before.as_ref().map(Error::code) != failure.map(Error::code) {
            self.review_status();
        }
    }

    /// Logs the start or the end of an outage. Returns the current failure if the outage was logged.
    pub fn review_status(&self) -> Option<Error> {
        let mut outage = self.outage.lock();
        let status = self.status();
        outage.observe(&self.group, &status, self.now());
        match status {
            ConsumerStatus::Failing(error) if outage.is_reported() => Some(error),
            _ => None,
        }
    }
}
