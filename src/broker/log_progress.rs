//! Holds back a master's delay and transaction progress at a slave, until the slave has the log that it covers.
//!
//! Tables are replicated separately from the log, and may be ahead of it. If a slave applied them early and was then
//! promoted, it would skip delayed messages and half messages that are still open in its own log.

use std::collections::BTreeMap;

use crate::proto::body::{ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper};
use crate::proto::message::system::TRANS_CONSUMER_GROUP;
use crate::proto::PhysicalOffset;

/// How far a master was with what waits in its log.
#[derive(Debug, Default)]
pub struct LogProgress {
    /// Where its log ended afterwards.
    pub end: PhysicalOffset,
    /// Of the delay levels, if it has changed.
    pub delays: Option<DelayOffsetSerializeWrapper>,
    /// Of the half and op queues, if offsets have changed.
    pub transactions: Option<ConsumerOffsetSerializeWrapper>,
}

/// Takes the progress of transactions out of a table of offsets, in which it stands as that of a group.
pub fn take_transactions(offsets: &mut ConsumerOffsetSerializeWrapper) -> ConsumerOffsetSerializeWrapper {
    let is_theirs = |key: &String| {
        ConsumerOffsetSerializeWrapper::split_key(key).is_some_and(|(_, group)| group == TRANS_CONSUMER_GROUP)
    };
    let keys: Vec<String> = offsets.offset_table.keys().filter(|key| is_theirs(key)).cloned().collect();
    let offset_table: BTreeMap<_, _> = keys.iter().filter_map(|key| offsets.offset_table.remove_entry(key)).collect();
    ConsumerOffsetSerializeWrapper { offset_table, ..ConsumerOffsetSerializeWrapper::default() }
}

/// Progress that waits for the log: the oldest, so that a slave that is always behind gets on all the same, and the newest.
#[derive(Debug, Default)]
pub struct HeldProgress {
    oldest: Option<LogProgress>,
    newest: Option<LogProgress>,
}

impl HeldProgress {
    /// Adds what the master has told last.
    pub fn hold(&mut self, told: LogProgress) {
        let place = if self.oldest.is_none() { &mut self.oldest } else { &mut self.newest };
        let before = place.take().unwrap_or_default();
        let delays = told.delays.or(before.delays);
        let transactions = told.transactions.or(before.transactions);
        *place = Some(LogProgress { end: told.end, delays, transactions });
    }

    /// The next progress that a log bears out which is safe up to `safe`.
    pub fn release(&mut self, safe: PhysicalOffset) -> Option<LogProgress> {
        let released = self.oldest.take_if(|oldest| oldest.end <= safe)?;
        self.oldest = self.newest.take();
        Some(released)
    }

    /// Whether nothing waits.
    pub fn is_empty(&self) -> bool {
        self.oldest.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slave_that_stays_behind_gets_on_and_misses_no_table() {
        let mut held = HeldProgress::default();
        let told = |end, has_delays: bool| LogProgress {
            end: PhysicalOffset(end),
            delays: has_delays.then(Default::default),
            transactions: None,
        };
        [told(10, false), told(20, true), told(30, false)].into_iter().for_each(|told| held.hold(told));
        let mut release = |safe| held.release(PhysicalOffset(safe)).map(|it| (it.end.0, it.delays.is_some()));
        assert_eq!([9, 10, 29, 30, 99].map(&mut release), [None, Some((10, false)), None, Some((30, true)), None]);
    }
}
