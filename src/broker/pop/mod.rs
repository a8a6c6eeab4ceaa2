//! POP consumption: the broker hands out messages one batch at a time and keeps track of those that are not acknowledged.
//!
//! A [`Ledger`] is one group's state in one queue. The [`Book`] holds all ledgers and collects their changes as journal
//! operations. [`Replay`] makes a book from the journal. docs/internals/delivery.md explains the design.

pub(crate) mod apache;
pub(crate) mod attempts;
mod book;
mod checkpoints;
mod journal;
mod ledger;
mod replay;
#[cfg(test)]
mod tests;

#[cfg(feature = "internals")]
pub use book::PopSnapshot;
pub(crate) use book::{Book, DeadLettering, Handle, Holder, Pick, Terms, Validity};
pub(crate) use checkpoints::{Place, Turn};
pub(crate) use journal::{JournalError, Op, dead_letter_op_record, decode, records};
pub(crate) use ledger::{Batch, HELD_AFTER_LOSS_MS, Hide, Incarnation, Ledger, Number, Offer, Token};
pub(crate) use replay::{Replay, Stored};

/// The most messages in one POP response.
pub(crate) const BATCH_MAX: usize = 32;
/// The longest invisible time.
pub(crate) const INVISIBLE_MS_MAX: u64 = 12 * 3_600_000;
/// The offsets of one queue in one response span less than this, because a batch ack is a bit set.
pub(crate) const SPAN_MAX: u64 = 4096;
