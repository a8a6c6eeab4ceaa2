//! Finds the dead letters that are neither redriven nor discarded, so that retention keeps them.

use std::sync::Arc;

use crate::actors::broker::restore;
use crate::actors::state::{Log, Tables};
use crate::proto::QueueOffset;
use crate::proto::body::dead_letters::States;
use crate::proto::message::names::{group_of_dlq_topic, marks_topic};
use crate::proto::message::system::TOOLS_GROUP;
use crate::store::holds::Unread;
use crate::store::retention::Waiter;
use crate::store::{ConsumeQueue, StoreError};

/// The most marks that are read for one queue. With more, all its letters count as open.
const MARKS_MAX: u64 = 10_000;

/// The first open letter of each dead-letter queue.
pub(super) fn open_letters(log: &Log, tables: &Tables) -> Vec<Unread> {
    let mut open = Vec::new();
    for topic in log.store.topics() {
        let Some(group) = group_of_dlq_topic(&topic) else { continue };
        for queue in log.store.queues_of(&topic) {
            let from = first_open(log, tables, group, &queue).unwrap_or(Some(QueueOffset(0)));
            open.extend(from.map(|from| Unread { queue: Arc::clone(&queue), from, waiter: Waiter::DeadLetters }));
        }
    }
    open
}

fn first_open(
    log: &Log,
    tables: &Tables,
    group: &str,
    queue: &ConsumeQueue,
) -> Result<Option<QueueOffset>, StoreError> {
    let mut letters = Vec::new();
    log.store.entries_unconfirmed_too(queue, queue.min(), 1, &mut letters)?;
    let Some((_, oldest)) = letters.pop() else { return Ok(None) };
    let id = queue.id() as i32;
    let redriven_to = tables.offsets().committed_offset(TOOLS_GROUP, queue.topic(), id).unwrap_or(0);
    let mut states = States::new(id, queue.min().0 as i64..queue.stored_end().0 as i64, redriven_to);

    let mut marks = Vec::new();
    if let Some(queue) = log.store.queue(&marks_topic(group), 0)
        && let count @ ..=MARKS_MAX = queue.max().0.saturating_sub(queue.min().0)
    {
        log.store.entries_unconfirmed_too(&queue, queue.min(), count as usize, &mut marks)?;
    }
    let mut bytes = Vec::new();
    for (_, mark) in marks.iter().filter(|(_, mark)| mark.physical > oldest.physical) {
        // A mark that cannot be read may have opened letters again.
        let Ok(record) = restore::read(log, mark.physical, &mut bytes) else { return Ok(Some(queue.min())) };
        states.apply(record.body());
    }
    Ok(states.first_open().map(|offset| QueueOffset(offset as u64)))
}
