//! Delay levels: messages that wait in `SCHEDULE_TOPIC_XXXX`, one queue per level, until they are due.

mod copies;
mod due;
mod retries;
mod scheduler;
mod snapshot;
#[cfg(test)]
mod tests;

pub(crate) use copies::Copies;
pub use due::{DueError, DueMessage, due_message, real_destination};
pub(crate) use due::{REPLACED_FOR_TIMER, to_timer};
pub(crate) use retries::WaitingRetries;
pub use scheduler::{BATCH_MAX, DelayEntry, DelayScheduler, Due, Now, QueueRange};
pub(crate) use snapshot::saved_position;
pub use snapshot::saved_progress;
