//! A view of the POP state in a [`Book`], for the simulator's checkers.

use super::Book;
use crate::broker::pop::Op;
use crate::broker::pop::journal::Hidden;
use crate::env::Millis;

/// A master's POP state at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PopSnapshot {
    /// One line for each ledger and each unacknowledged message, without deadlines. Replaying the journal gives the
    /// same lines (INV-POP-7).
    pub lines: Vec<String>,
    /// The number of ledgers.
    pub ledgers: usize,
    /// The number of unacknowledged messages in all ledgers.
    pub open: usize,
    /// Whether there are changes that have not been written to the journal yet.
    pub is_ahead: bool,
    /// The number of journal records that a restart would replay (INV-POP-10).
    pub replayed_records: u64,
    /// The length of the book's `Debug` text, which grows with every collection in it (INV-POP-10).
    pub size: usize,
}

impl Book {
    /// Describes the POP state for the simulator's checkers. `end` is the journal's next offset.
    pub(crate) fn snapshot(&self, end: u64) -> PopSnapshot {
        let mut ops = Vec::new();
        let mut lines = Vec::new();
        self.iter().for_each(|ledger| ledger.state(Millis(0), &mut ops));
        for op in ops {
            let Op::Open { number, messages } = op else {
                lines.push(format!("{op:?}"));
                continue;
            };
            lines.extend(messages.iter().map(|listed| {
                let stand = if listed.hidden == Hidden::Acked { "acknowledged" } else { "open" };
                let offset = listed.offset;
                let attempts = listed.attempts;
                let token = listed.token;
                format!("ledger {number}: offset {offset} is {stand} after {attempts} attempts, {token:?}")
            }));
        }
        PopSnapshot {
            lines,
            ledgers: self.len(),
            open: self.open(),
            is_ahead: self.is_ahead() || self.dead_letterings > 0,
            replayed_records: end.saturating_sub(self.checkpoints.replay_from.unwrap_or(end)),
            size: format!("{self:?}").len(),
        }
    }
}
