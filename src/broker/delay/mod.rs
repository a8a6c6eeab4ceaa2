//! Delay levels: messages that wait in `SCHEDULE_TOPIC_XXXX`, one queue per level, until they are due.

mod copies;
mod due;
mod retries;
mod scheduler;
mod snapshot;
#[cfg(test)]
mod tests;

pub(crate) use copies::Copies;
pub use due::{due_message, real_destination, DueError, DueMessage};
pub(crate) use due::{to_timer, REPLACED_FOR_TIMER};
pub(crate) use retries::WaitingRetries;
pub use scheduler::{DelayEntry, DelayScheduler, Due, Now, QueueRange, BATCH_MAX};
pub(crate) use snapshot::saved_position;
pub use snapshot::saved_progress;
