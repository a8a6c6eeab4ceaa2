//! Finding a queue offset by store time.

use super::consume_queue::ConsumeQueue;
use super::consume_queue::search::{Probe, first_reached};
use super::error::StoreError;
use super::handle::Store;
use crate::env::{Canary, Millis};
use crate::proto::QueueOffset;

/// Which message a search by time returns when the time falls between two messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Boundary {
    /// The first message stored at or after the time, or the queue's maximum offset if there is none.
    Lower,
    /// The last message stored at or before the time, or the queue's minimum offset if there is none.
    Upper,
}

impl Store {
    /// The offset of the first message that was stored after `time`, or whose log position is at least `log_end`.
    /// Returns the queue's maximum offset if there is none.
    pub(crate) fn first_after(
        &self,
        queue: &ConsumeQueue,
        time: Millis,
        log_end: u64,
    ) -> Result<QueueOffset, StoreError> {
        let (min, max) = (queue.min().0, queue.max().0);
        let probe = |number| {
            let Some(stored) = self.store_time(queue, QueueOffset(number))? else { return Ok(Probe::Hole) };
            let is_behind = || matches!(queue.entry(&self.files, number), Ok(Some(it)) if it.physical.0 >= log_end);
            Ok(if stored > time || is_behind() { Probe::Reached } else { Probe::Before })
        };
        // Check the last message first. For a queue without new messages, that avoids a binary search through old
        // segments.
        if min == max || matches!(probe(max - 1)?, Probe::Before) {
            return Ok(QueueOffset(max));
        }
        first_reached(min, max, probe).map(QueueOffset)
    }

    /// Finds the queue offset for a store time. The result is always between the queue's minimum and maximum. This is a
    /// binary search that reads one record per step, since store times never decrease along a queue.
    pub fn offset_by_time(
        &self,
        queue: &ConsumeQueue,
        time: Millis,
        boundary: Boundary,
    ) -> Result<QueueOffset, StoreError> {
        let min = queue.min().0;
        let max = queue.max().0;
        let overshoots = self.env.canary(Canary::SearchFindsLastOfEqual);
        let before = |stored: Millis| match boundary {
            Boundary::Lower if overshoots => stored <= time,
            Boundary::Lower => stored < time,
            Boundary::Upper => stored <= time,
        };
        let reached = first_reached(min, max, |number| {
            let stored = self.store_time(queue, QueueOffset(number))?;
            Ok(stored.map_or(Probe::Hole, |stored| if before(stored) { Probe::Before } else { Probe::Reached }))
        })?;
        Ok(QueueOffset(match boundary {
            Boundary::Lower if !overshoots => reached,
            _ => reached.saturating_sub(1).max(min),
        }))
    }
}
