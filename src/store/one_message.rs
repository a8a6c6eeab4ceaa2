//! Reading one message of a queue by its offset.

use super::cold::Wait;
use super::consume_queue::ConsumeQueue;
use super::error::StoreError;
use super::handle::Store;
use super::read::{EntryForFilter, MessageFilter, ReadLimits};
use crate::proto::QueueOffset;

/// Whether a message could be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Presence {
    Found,
    /// The message is above the confirmed position, for example while a restarted master waits for its slaves. Retry
    /// later.
    Unconfirmed,
    /// The message has expired or is corrupt.
    Gone,
}

impl Store {
    /// Appends the record of the message at `offset` to `out`, if it is [`Presence::Found`].
    pub(crate) fn read_one(
        &self,
        wait: Wait,
        queue: &ConsumeQueue,
        offset: QueueOffset,
        out: &mut Vec<u8>,
    ) -> Result<Presence, StoreError> {
        let (outcome, _) = self.read_as(wait, queue, offset, &ReadLimits::new(1, 0), &mut Only(offset), out)?;
        // Use the queue's maximum offset as the read saw it. The queue may have grown past `offset` since, and a
        // message that was only unconfirmed would then count as gone.
        Ok(match outcome.records {
            0 if offset >= outcome.max => Presence::Unconfirmed,
            0 => Presence::Gone,
            _ => Presence::Found,
        })
    }
}

/// A filter that matches only this offset, and ends a read after its first entry.
struct Only(QueueOffset);

impl MessageFilter for Only {
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool {
        entry.offset == self.0
    }

    fn is_exhausted(&self) -> bool {
        true
    }
}
