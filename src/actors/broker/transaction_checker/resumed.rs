//! Ensures that an operator can resume a given-up transaction (one that no producer decided in time) only once. Each
//! further resume could commit a duplicate.
//!
//! A resume writes a marker record to a system topic of metaq's own, directly before the new half message. Being in the
//! log, the marker survives restarts and promotions, and is kept at least as long as the given-up message.
//!
//! A roll writes the same marker, directly before the copy of the given-up message.

use std::collections::{BTreeMap, BTreeSet};

use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::state::Log;
use crate::broker::transaction::transaction_of;
use crate::proto::PhysicalOffset;
use crate::proto::message::{NewRecord, system};
use crate::store::StoreError;

/// The record that has replaced a given-up message.
pub(super) struct Successor {
    /// Its position, if it is a copy that is still given up. Otherwise it is a half message.
    pub copy: Option<PhysicalOffset>,
    pub end: PhysicalOffset,
}

/// Builds the marker record that precedes `half`. It holds `given_up`, the log position of the replaced message.
pub(super) fn mark<'a>(half: &NewRecord<'a>, given_up: PhysicalOffset) -> NewRecord<'a> {
    let topic = system::TRANS_RESUMED_TOPIC;
    let prepared_transaction_offset = given_up.0 as i64;
    NewRecord { topic, prepared_transaction_offset, sys_flag: 0, body: b"resumed", ..*half }
}

/// The log positions of the given-up messages that were resumed or rolled.
///
/// # Errors
/// If the disk cannot be read.
pub(crate) fn resumed(log: &Log) -> Result<BTreeSet<i64>, StoreError> {
    Ok(successors(log)?.into_keys().map(|position| position.0 as i64).collect())
}

/// The successors of given-up messages, by the log positions of those.
pub(super) fn successors(log: &Log) -> Result<BTreeMap<PhysicalOffset, Successor>, StoreError> {
    let mut marks = Vec::new();
    let mut positions = BTreeMap::new();
    if let Some(queue) = log.store.queue(system::TRANS_RESUMED_TOPIC, 0) {
        log.store.entries_unconfirmed_too(&queue, queue.min(), usize::MAX, &mut marks)?;
    }
    let mut first = Vec::new();
    let mut second = Vec::new();
    for (_, entry) in marks {
        match (restore::read(log, entry.physical, &mut first), restore::read(log, entry.end(), &mut second)) {
            (Err(Unmoved::Now(error)), _) | (_, Err(Unmoved::Now(error))) => return Err(error),
            (Ok(mark), Ok(next))
                if [system::TRANS_HALF_TOPIC, system::TRANS_CHECK_MAX_TIME_TOPIC].contains(&&*next.topic())
                    && transaction_of(&next.properties()) == transaction_of(&mark.properties()) =>
            {
                let copy = (next.topic() != system::TRANS_HALF_TOPIC).then_some(entry.end());
                let end = PhysicalOffset(entry.end().0 + u64::from(next.total_size()));
                positions.insert(PhysicalOffset(mark.prepared_transaction_offset() as u64), Successor { copy, end });
            }
            // A marker without its half message does not count: a crash has interrupted that resume.
            (Ok(_) | Err(Unmoved::Ever(_)), Ok(_) | Err(Unmoved::Ever(_))) => {}
        }
    }
    Ok(positions)
}
