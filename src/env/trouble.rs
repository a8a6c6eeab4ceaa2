//! One log line when something begins to fail and one when it works again, however often it is tried in between.

use std::fmt::Display;
use std::sync::Arc;

use super::{Env, Failures};

/// Whether something that is tried again and again works at present.
#[derive(Debug, Default)]
pub struct Trouble {
    failures: u64,
    told: String,
    /// Where a failure is listed for `cluster health`.
    list: Failures,
    /// Keeps the current failure in that list.
    listed: Option<Arc<str>>,
    blocks_writes: bool,
}

/// What is worth a line in the log.
#[derive(Debug, PartialEq, Eq)]
pub enum Change {
    /// It fails from now on, or for another reason than before.
    Fails,
    /// It works again, after so many failures.
    Works {
        /// How many.
        failures: u64,
    },
}

impl Trouble {
    /// One whose failures make this node unhealthy while they last.
    pub(crate) fn listed_in(env: &Env) -> Trouble {
        Trouble { list: env.failures.clone(), ..Trouble::default() }
    }

    /// The same for work without which writes fail, now or soon. A master with failover hands over if it lasts.
    pub(crate) fn blocking_writes_in(env: &Env) -> Trouble {
        Trouble { blocks_writes: true, ..Trouble::listed_in(env) }
    }

    /// Takes note of a try and logs what has changed. `what` says what was tried: "save the topics".
    pub fn note<T, E: Display>(&mut self, what: impl Display, result: &Result<T, E>) {
        match self.change(result) {
            Some(Change::Fails) => {
                let failure =
                    self.listed.insert(self.list.add(format!("cannot {what}: {}", self.told), self.blocks_writes));
                tracing::error!("{failure}; retrying, repeats of this error are not logged");
            }
            Some(Change::Works { failures }) => tracing::info!(failures, "recovered: can {what} again"),
            None => {}
        }
    }

    /// Whether the last try failed.
    pub fn lasts(&self) -> bool {
        self.failures > 0
    }

    /// What a try changes.
    pub fn change<T, E: Display>(&mut self, result: &Result<T, E>) -> Option<Change> {
        match result {
            Ok(_) if self.failures == 0 => None,
            Ok(_) => {
                self.listed = None;
                Some(Change::Works { failures: std::mem::take(&mut self.failures) })
            }
            Err(error) => {
                self.failures += 1;
                let error = error.to_string();
                let new = self.failures == 1 || error != self.told;
                self.told = error;
                new.then_some(Change::Fails)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_are_told() {
        let mut trouble = Trouble::default();
        let mut note = |result: Result<(), &str>| trouble.change(&result);
        assert_eq!(note(Ok(())), None);
        assert_eq!(note(Err("full")), Some(Change::Fails));
        assert_eq!(note(Err("full")), None);
        assert_eq!(note(Err("broken")), Some(Change::Fails), "another reason is news");
        assert_eq!(note(Err("broken")), None);
        assert_eq!(note(Ok(())), Some(Change::Works { failures: 4 }));
        assert_eq!(note(Ok(())), None);
        assert_eq!(note(Err("broken")), Some(Change::Fails), "and so is the same one later");
    }
}
