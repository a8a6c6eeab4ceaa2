//! Counts the transactions that were given up and wait for an operator's decision, for health and metrics.
//!
//! The count comes from the log, so it survives restarts and elections: the messages in `TRANS_CHECK_MAX_TIME_TOPIC`,
//! less those that were resumed.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use super::State;
use super::resumed::resumed;
use crate::actors::state::Log;
use crate::proto::QueueOffset;
use crate::proto::message::system;
use crate::store::StoreError;

/// The numbers of given-up transactions.
#[derive(Debug, Default)]
pub(crate) struct GivenUp {
    /// Those that are undecided. Only a master's number is current.
    pub undecided: AtomicU64,
    /// Those that this broker has given up since it opened its store.
    pub total: AtomicU64,
}

impl GivenUp {
    /// The warning of a master's health.
    pub(crate) fn warning(&self) -> Option<String> {
        let undecided = self.undecided.load(Ordering::Relaxed);
        (undecided > 0)
            .then(|| format!("transactions were given up, and are undecided: {undecided}; see `metaq txn list`"))
    }
}

/// The offsets in the queue of given-up messages, and in that of the markers of resumes.
pub(super) type Extents = [Range<QueueOffset>; 2];

impl State {
    /// Updates the number of undecided transactions. It reads the log only if one of the two queues has changed.
    pub(super) fn count_given_up(&mut self) {
        let extents = [system::TRANS_CHECK_MAX_TIME_TOPIC, system::TRANS_RESUMED_TOPIC].map(|topic| {
            self.log.store.queue(topic, 0).map_or_else(Range::default, |queue| queue.min()..queue.stored_end())
        });
        if self.counted.as_ref() == Some(&extents) {
            return;
        }
        let undecided = undecided_given_up(&self.log);
        self.reading.note("count given-up transactions", &undecided);
        if let Ok(undecided) = undecided {
            self.half_messages.given_up.undecided.store(undecided, Ordering::Relaxed);
            self.counted = Some(extents);
        }
    }
}

pub(crate) fn undecided_given_up(log: &Log) -> Result<u64, StoreError> {
    let Some(queue) = log.store.queue(system::TRANS_CHECK_MAX_TIME_TOPIC, 0) else { return Ok(0) };
    let mut oldest = Vec::new();
    log.store.entries_unconfirmed_too(&queue, queue.min(), 1, &mut oldest)?;
    let Some((offset, entry)) = oldest.first() else { return Ok(0) };
    // A marker outlives the message that it names.
    let resumed = resumed(log)?.range(entry.physical.0 as i64..).count() as u64;
    Ok(queue.stored_end().0.saturating_sub(offset.0).saturating_sub(resumed))
}
