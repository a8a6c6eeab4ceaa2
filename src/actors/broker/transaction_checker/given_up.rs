//! Counts the transactions that were given up and wait for an operator's decision, for health and metrics.
//!
//! The count comes from the log, so it survives restarts and elections: the messages in `TRANS_CHECK_MAX_TIME_TOPIC`,
//! less those that were resumed or rolled. The undecided ones are rolled out of the segments that retention wants
//! (INV-RET-4).

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use rangemap::RangeSet;

use super::State;
use super::resumed::{mark, successors};
use crate::actors::broker::parked;
use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::state::Log;
use crate::proto::message::{NewRecord, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::retention::{Parked, Waiter};
use crate::store::{AppendBatch, QueueEntry, StoreError};

const EVERYTHING: PhysicalOffset = PhysicalOffset(u64::MAX);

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
        let undecided = undecided(&self.log, EVERYTHING);
        self.reading.note("count given-up transactions", &undecided);
        if let Ok(undecided) = undecided {
            self.half_messages.given_up.undecided.store(undecided.len() as u64, Ordering::Relaxed);
            self.counted = Some(extents);
        }
    }

    /// Writes the undecided given-up messages again that are in retention's way.
    pub(super) async fn roll_given_up(&mut self) {
        let below = self.log.store.holds.roll_below();
        if !self.is_slave() && below > self.log.store.min() {
            let rolled = self.roll_given_up_below(below).await;
            self.writing.note("roll given-up transactions", &rolled);
        }
    }

    async fn roll_given_up_below(&mut self, below: PhysicalOffset) -> anyhow::Result<()> {
        let entries = undecided(&self.log, EVERYTHING)?.into_iter().map(|(_, entry)| entry);
        let mut entries = entries.take_while(|entry| entry.physical < below).peekable();
        while entries.peek().is_some() {
            let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
            while let Some(entry) = entries.next_if(|_| !parked::is_full(&self.log, &batch)) {
                if let Err(Unmoved::Now(error)) = self.push_rolled(entry, &mut batch) {
                    return Err(error.into());
                }
            }
            if let Some(last) = batch.items.len().checked_sub(1) {
                crate::sometimes!("given-up transactions were rolled");
                self.append(batch).await.stored(last)?;
            }
        }
        Ok(())
    }

    /// Adds a marker and a copy, which are stored both or not at all.
    fn push_rolled(&mut self, entry: QueueEntry, batch: &mut AppendBatch) -> Result<(), Unmoved> {
        let mut bytes = Vec::new();
        let record = restore::read_awaiting_repair(&self.log, entry.physical, &mut bytes)?;
        let text = record.properties();
        let copy = NewRecord::copy_of(&record, system::TRANS_CHECK_MAX_TIME_TOPIC, &text);
        let group = batch.next_group();
        for record in [&mark(&copy, entry.physical), &copy] {
            restore::push((&self.node, &self.log), &mut self.queues, batch, group, record, entry.tags_code)?;
        }
        batch.link(group);
        Ok(())
    }
}

/// Adds the undecided given-up messages to `parked`. Only the resumes and rolls below `safe` count, which no crash or
/// election takes back.
pub(crate) fn add_undecided(parked: &mut Parked, log: &Log, safe: PhysicalOffset) -> Result<(), StoreError> {
    let Some(queue) = log.store.queue(system::TRANS_CHECK_MAX_TIME_TOPIC, 0) else { return Ok(()) };
    let offsets = RangeSet::from_iter(undecided(log, safe)?.into_iter().map(|(offset, _)| offset.0..offset.0 + 1));
    // A marker has the properties of its message, so it can be almost as large.
    parked::add(parked, (log, &queue), &Vec::from_iter(offsets), Waiter::GivenUpTransactions, |size| 2 * size)
}

/// The given-up messages that no record below `below` has replaced.
fn undecided(log: &Log, below: PhysicalOffset) -> Result<Vec<(QueueOffset, QueueEntry)>, StoreError> {
    let mut entries = Vec::new();
    if let Some(queue) = log.store.queue(system::TRANS_CHECK_MAX_TIME_TOPIC, 0) {
        log.store.entries_unconfirmed_too(&queue, queue.min(), usize::MAX, &mut entries)?;
        let successors = successors(log)?;
        entries.retain(|(_, entry)| successors.get(&entry.physical).is_none_or(|next| next.end > below));
    }
    Ok(entries)
}
