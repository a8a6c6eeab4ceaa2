//! Checks that delayed and timed messages are not delivered to queues that were removed from their topic.

use crate::checkers::Violation;
use crate::history::Event;
use crate::world::Verdict;

/// Checks that no message is found in a queue whose id is `queues` or higher. For a topic that lost those queues before
/// any message was due.
pub fn only_in_read_queues(history: &[Event], queues: u32) -> Verdict {
    history.iter().try_for_each(|event| match event {
        Event::Found(message, (queue, _)) if queue.id >= queues => {
            Err(Violation::new("due messages go to queues that are read", format!("{message} is in {queue}")))
        }
        _ => Ok(()),
    })
}
