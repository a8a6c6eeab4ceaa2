//! Ensures that an operator can resume a given-up transaction (one that no producer decided in time) only once. Each
//! further resume could commit a duplicate.
//!
//! A resume writes a marker record to a system topic of metaq's own, directly before the new half message. Being in the
//! log, the marker survives restarts and promotions, and is kept at least as long as the given-up message.

use std::collections::BTreeSet;

use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::state::Log;
use crate::broker::transaction::transaction_of;
use crate::proto::PhysicalOffset;
use crate::proto::message::{NewRecord, system};
use crate::store::StoreError;

/// Builds the marker record that precedes `half`. It holds `given_up`, the log position of the resumed message.
pub(super) fn mark<'a>(half: &NewRecord<'a>, given_up: PhysicalOffset) -> NewRecord<'a> {
    let topic = system::TRANS_RESUMED_TOPIC;
    let prepared_transaction_offset = given_up.0 as i64;
    NewRecord { topic, prepared_transaction_offset, sys_flag: 0, body: b"resumed", ..*half }
}

/// The log positions of the given-up messages that were resumed. Only operators resume, so there are few.
///
/// # Errors
/// If the disk cannot be read.
pub(crate) fn resumed(log: &Log) -> Result<BTreeSet<i64>, StoreError> {
    let mut marks = Vec::new();
    let mut positions = BTreeSet::new();
    if let Some(queue) = log.store.queue(system::TRANS_RESUMED_TOPIC, 0) {
        log.store.entries_unconfirmed_too(&queue, queue.min(), usize::MAX, &mut marks)?;
    }
    let mut first = Vec::new();
    let mut second = Vec::new();
    for (_, entry) in marks {
        match (restore::read(log, entry.physical, &mut first), restore::read(log, entry.end(), &mut second)) {
            (Err(Unmoved::Now(error)), _) | (_, Err(Unmoved::Now(error))) => return Err(error),
            (Ok(mark), Ok(half))
                if half.topic_bytes() == system::TRANS_HALF_TOPIC.as_bytes()
                    && transaction_of(&half.properties()) == transaction_of(&mark.properties()) =>
            {
                positions.insert(mark.prepared_transaction_offset());
            }
            // A marker without its half message does not count: a crash has interrupted that resume.
            (Ok(_) | Err(Unmoved::Ever(_)), Ok(_) | Err(Unmoved::Ever(_))) => {}
        }
    }
    Ok(positions)
}
