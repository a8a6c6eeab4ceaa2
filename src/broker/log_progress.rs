//! Holds back a master's delay and transaction progress at a slave, until the slave has the log that it covers.
//!
//! Tables are replicated separately from the log, and may be ahead of it. If a slave applied them early and was then
//! promoted, it would skip delayed messages and half messages that are still open in its own log.

use crate::maps::CollectMap;
use crate::proto::PhysicalOffset;
use crate::proto::body::{ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper};
use crate::proto::message::system::TRANS_CONSUMER_GROUP;

/// A master's progress in delivering delayed messages and resolving transactions.
#[derive(Debug, Default)]
pub struct LogProgress {
    /// The end of the master's log after this progress was made.
    pub end: PhysicalOffset,
    /// The offsets of the delay levels, if they have changed.
    pub delays: Option<DelayOffsetSerializeWrapper>,
    /// The offsets in the half and op queues, if consumer offsets have changed.
    pub transactions: Option<ConsumerOffsetSerializeWrapper>,
}

/// Removes and returns the progress of transactions, which the offset table stores as the offsets of a system group.
pub fn take_transactions(offsets: &mut ConsumerOffsetSerializeWrapper) -> ConsumerOffsetSerializeWrapper {
    let is_theirs = |key: &String| {
        ConsumerOffsetSerializeWrapper::split_key(key).is_some_and(|(_, group)| group == TRANS_CONSUMER_GROUP)
    };
    let keys: Vec<String> = offsets.offset_table.keys().filter(|key| is_theirs(key)).cloned().collect();
    let offset_table = keys.iter().filter_map(|key| offsets.offset_table.remove_entry(key)).collect_map();
    ConsumerOffsetSerializeWrapper { offset_table, ..ConsumerOffsetSerializeWrapper::default() }
}

/// A master's progress reports that wait until the slave has replicated the log that they cover. Besides the newest,
/// the oldest is kept, so that a slave that always lags still advances.
#[derive(Debug, Default)]
pub struct HeldProgress {
    oldest: Option<LogProgress>,
    newest: Option<LogProgress>,
}

impl HeldProgress {
    /// Adds the master's latest progress report.
    pub fn hold(&mut self, progress: LogProgress) {
        let place = if self.oldest.is_none() { &mut self.oldest } else { &mut self.newest };
        let before = place.take().unwrap_or_default();
        let delays = progress.delays.or(before.delays);
        let transactions = progress.transactions.or(before.transactions);
        *place = Some(LogProgress { end: progress.end, delays, transactions });
    }

    /// Takes the next progress report that the log up to position `safe` covers.
    pub fn release(&mut self, safe: PhysicalOffset) -> Option<LogProgress> {
        let released = self.oldest.take_if(|oldest| oldest.end <= safe)?;
        self.oldest = self.newest.take();
        Some(released)
    }

    /// Whether no progress report is waiting.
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
        let report = |end, has_delays: bool| LogProgress {
            end: PhysicalOffset(end),
            delays: has_delays.then(Default::default),
            transactions: None,
        };
        [report(10, false), report(20, true), report(30, false)].into_iter().for_each(|report| held.hold(report));
        let mut release = |safe| held.release(PhysicalOffset(safe)).map(|it| (it.end.0, it.delays.is_some()));
        assert_eq!([9, 10, 29, 30, 99].map(&mut release), [None, Some((10, false)), None, Some((30, true)), None]);
    }
}
