//! With automatic failover, a slave tracks which timed messages its master has delivered, by finding their copies in
//! the replicated log. Once elected, it reads only the log's last second and the pending messages. A slave that is
//! promoted by hand has to read the whole log.

use std::collections::BTreeMap;

use crate::broker::timer::record::{TIMER_QUEUE, copied_number};
use crate::proto::message::{BodyCrc, Parsed, parse, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::LogScan;
use crate::store::{ConsumeQueue, Store, StoreError};

/// The most chunks of the log that one call reads, so that the actor can handle other messages in between.
const STEPS_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Copies {
    /// The log has been searched for delivered copies up to here. That part is confirmed, so it is never truncated.
    pub read_to: PhysicalOffset,
    /// The timer topic's offsets of the delivered messages, as half-open ranges. There is at most one range more than
    /// there are undelivered messages.
    runs: BTreeMap<u64, u64>,
}

impl Copies {
    /// Searches the next part of the confirmed log for delivered copies. Returns whether more remains.
    pub(super) fn follow(&mut self, store: &Store) -> Result<bool, StoreError> {
        let confirmed = store.confirmed();
        let queue = store.queue(system::TIMER_TOPIC, TIMER_QUEUE).filter(|queue| queue.stored_end() > queue.min());
        let Some(queue) = queue else {
            // Without timed messages there are no copies to find.
            self.read_to = self.read_to.max(confirmed);
            return Ok(false);
        };
        while let Some(expired) = self.runs.first_entry().filter(|run| *run.get() <= queue.min().0) {
            expired.remove();
        }
        if self.read_to <= store.min() {
            // Start at the oldest timed message, since every copy comes after its original.
            self.read_to = first_record(store, &queue).filter(|first| *first <= confirmed).unwrap_or(self.read_to);
        }
        let mut scan = LogScan::between(store, self.read_to, confirmed);
        for _ in 0..STEPS_MAX {
            let has_read =
                scan.step(store, &mut |record| copied_number(record).into_iter().for_each(|n| self.add(n)))?;
            self.read_to = scan.position();
            if !has_read {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn add(&mut self, number: u64) {
        let Some(next) = number.checked_add(1).filter(|_| self.behind(QueueOffset(number)).is_none()) else { return };
        let end = self.runs.remove(&next).unwrap_or(next);
        match self.runs.range_mut(..number).next_back().filter(|(_, before)| **before == number) {
            Some((_, before)) => *before = end,
            None => drop(self.runs.insert(number, end)),
        }
    }

    /// If the timed message at offset `number` was delivered, returns the offset of the next undelivered one.
    pub(super) fn behind(&self, number: QueueOffset) -> Option<QueueOffset> {
        let (_, end) = self.runs.range(..=number.0).next_back()?;
        (*end > number.0).then_some(QueueOffset(*end))
    }
}

/// Where the oldest record of the timer topic is, if its queue and the log agree on that.
fn first_record(store: &Store, queue: &ConsumeQueue) -> Option<PhysicalOffset> {
    let number = queue.min();
    let mut entries = Vec::new();
    store.entries(queue, number, 1, &mut entries).ok()?;
    let position = entries.first()?.1.physical;
    let mut bytes = Vec::new();
    store.stored_record_at(position, &mut bytes).ok()?;
    let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::Trust) else { return None };
    (record.topic() == system::TIMER_TOPIC && record.queue_offset() == number).then_some(position)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_any_order_become_runs() {
        let mut copies = Copies::default();
        [3, 1, 7, 2, 2, 6, 0, u64::MAX].into_iter().for_each(|number| copies.add(number));
        assert_eq!(copies.runs, BTreeMap::from([(0, 4), (6, 8)]));
        let behind = [0, 3, 4, 5, 6, 8].map(|number| copies.behind(QueueOffset(number)).map(|next| next.0));
        assert_eq!(behind, [Some(4), Some(4), None, None, Some(8), None]);
    }
}
