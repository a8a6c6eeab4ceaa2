//! Checks that a transaction's first commit or rollback is final, and that consumers see only committed messages.

use std::collections::{BTreeMap, BTreeSet};

use super::Violation;
use metaq::audit::history::{Event, Place};

/// The name under which violations are reported. Under ASYNC_FLUSH, a power cut may lose what was acknowledged since
/// the last fsync, and a committed message may then reappear at another offset. Neither is a violation.
const NAME: &str = "a transaction takes effect exactly as first decided";

/// The assumptions about a run that decide how strictly [`transactions_as_decided`] checks it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Promises {
    /// Whether data that was not fsynced may be lost: a commit with its message, a rollback, or a half message.
    pub may_lose: bool,
    /// Whether back-checks eventually reach a producer, so that the broker gives up no transaction that a producer
    /// committed.
    pub all_heard: bool,
}

#[derive(Default)]
struct Transaction<'a> {
    prepared: bool,
    /// The outcomes that producers sent to the broker, where `true` is a commit. `acknowledged` has those that the
    /// broker confirmed.
    requested: BTreeSet<bool>,
    acknowledged: BTreeSet<bool>,
    consumed: BTreeSet<&'a Place>,
    found: BTreeSet<&'a Place>,
    kept: u64,
}

/// Checks every transaction:
///
/// - The broker never acknowledges both a commit and a rollback.
/// - A message that was never committed, or was rolled back, is never visible.
/// - A committed message is stored once, and was seen at only one offset.
/// - A half message that was never decided ends in the topic for given-up transactions.
///
/// With `may_lose`, a crash may lose a commit and leave its half message open. The message may then be seen at a second
/// offset, but is stored at most once at the end.
pub fn transactions_as_decided(history: &[Event], promises: Promises) -> Result<(), Violation> {
    let mut transactions: BTreeMap<u64, Transaction<'_>> = BTreeMap::new();
    for event in history {
        match event {
            Event::Prepared(message) => transactions.entry(*message).or_default().prepared = true,
            Event::Deciding(message, commit) => {
                transactions.entry(*message).or_default().requested.insert(*commit);
            }
            Event::Decided(message, commit) => {
                transactions.entry(*message).or_default().acknowledged.insert(*commit);
            }
            Event::Consumed(_, message, place) => {
                transactions.entry(*message).or_default().consumed.insert(place);
            }
            Event::Found(message, place) => {
                transactions.entry(*message).or_default().found.insert(place);
            }
            Event::KeptAside(message) => transactions.entry(*message).or_default().kept += 1,
            _ => {}
        }
    }
    transactions.iter().try_for_each(|(message, transaction)| {
        transaction.check(promises).map_err(|what| Violation::new(NAME, format!("{message} {what}")))
    })
}

impl Transaction<'_> {
    fn check(&self, Promises { may_lose, all_heard }: Promises) -> Result<(), String> {
        let commit = self.requested.contains(&true);
        let rollback = self.requested.contains(&false);
        let seen = !self.consumed.is_empty() || !self.found.is_empty();
        if self.found.len() > 1 {
            return Err(format!("is stored {} times", self.found.len()));
        }
        if seen && !commit {
            return Err("is visible although it was never committed".to_owned());
        }
        if may_lose {
            // A commit or rollback that a crash lost may be decided again, even the other way.
            return Ok(());
        }
        if self.acknowledged.len() > 1 {
            return Err("was acknowledged as both committed and rolled back".to_owned());
        }
        if self.consumed.union(&self.found).count() > 1 {
            return Err("was seen at two offsets".to_owned());
        }
        if self.acknowledged.contains(&false) && seen {
            return Err("was rolled back but is visible".to_owned());
        }
        if self.acknowledged.contains(&true) && self.found.is_empty() {
            return Err("was committed but is missing".to_owned());
        }
        if !self.prepared || !self.found.is_empty() || self.acknowledged.contains(&false) {
            return Ok(());
        }
        match (commit, rollback) {
            (_, true) => Ok(()),
            (true, false) if self.kept == 0 => Err("should have been committed but is lost".to_owned()),
            (true, false) if all_heard => Err("should have been committed but was given up".to_owned()),
            (false, false) if self.kept == 0 => Err("was never committed or rolled back and is lost".to_owned()),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects, untimed};
    use super::*;

    fn strict(history: &[Event]) -> Result<(), Violation> {
        transactions_as_decided(history, Promises { may_lose: false, all_heard: true })
    }

    fn losing(history: &[Event]) -> Result<(), Violation> {
        transactions_as_decided(history, Promises { may_lose: true, all_heard: false })
    }

    #[test]
    fn rejects_what_was_not_decided() {
        rejects(
            untimed(strict),
            &[
                ("prepared 1, commit 1, found 1 q0:0, found 1 q0:1", "it is there twice"),
                ("prepared 1, rollback 1, found 1 q0:0", "nobody committed it"),
                ("prepared 1, got g 1 q0:0", "nobody decided"),
                ("prepared 1, commit 1, rollback 1, rolledback 1, got g 1 q0:0", "it was rolled back"),
                ("prepared 1, commit 1, rollback 1, committed! 1, rolledback 1, found 1 q0:0", "it was both"),
                ("prepared 1, commit 1, committed! 1", "it is lost"),
                ("prepared 1, commit 1", "nobody asked, or the answer did not count"),
                ("prepared 1, commit 1, got g 1 q0:0, found 1 q0:1", "it was seen elsewhere"),
                ("prepared 1, commit 1, aside 1", "it was given up although somebody knows"),
                ("prepared 1", "it was given up and is nowhere"),
            ],
        );
    }

    #[test]
    fn accepts_what_was_decided() {
        accepts(
            untimed(strict),
            &[
                ("", "nothing happened"),
                ("prepared 1, commit 1, got g 1 q0:0, got g 1 q0:0, found 1 q0:0", "committed, delivered twice"),
                ("prepared 1, rollback 1", "rolled back"),
                ("prepared 1, commit 1, rollback 1, committed! 1, found 1 q0:0", "the first one counts"),
                ("prepared 1, commit 1, rollback 1", "both were said, the broker took the second first"),
                ("prepared 1, aside 1, aside 1", "never decided; a crash repeated the copy"),
                ("unknown 1, rollback 1", "not stored"),
                ("unknown 1, commit 1, found 1 q0:0", "stored, nobody was told"),
            ],
        );
    }

    #[test]
    fn a_lost_decision_is_taken_anew_but_never_twice() {
        rejects(
            untimed(losing),
            &[
                ("prepared 1, commit 1, found 1 q0:0, found 1 q0:1", "twice"),
                ("prepared 1, rollback 1, rolledback 1, found 1 q0:0", "nobody committed it"),
                ("prepared 1, found 1 q0:0", "nobody decided"),
                ("prepared 1, got g 1 q0:0", "seen"),
                ("rollback 1, got g 1 q0:0", "seen, the half was lost"),
            ],
        );
        accepts(
            untimed(losing),
            &[
                ("prepared 1, commit 1, committed! 1", "the commit was lost, or the half"),
                ("prepared 1", "the half was lost"),
                ("prepared 1, commit 1, got g 1 q0:3, found 1 q0:1", "seen, lost, committed again"),
                ("prepared 1, commit 1, committed! 1, found 1 q0:1", "kept"),
                ("prepared 1, rollback 1", "rolled back"),
            ],
        );
    }
}
