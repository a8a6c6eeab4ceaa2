//! Consumers: [`PushConsumer`], [`PullConsumer`] and [`ScheduledConsumer`], and their shared rebalancing and pulling.
//!
//! ```text
//! RebalanceActor ── assigns queues: acquire (lock, find the start offset) and release (commit, unlock)
//!   └ per queue: pull loop ── long polls ──> OwnedQueue ──┬─> a task per batch (concurrent)
//!                                                         ├─> one worker (orderly)
//!                                                         └─> poll (pull consumer)
//!   └ or, per queue: pull, call the task, pause for the time it returns (scheduled pulls)
//! ```
//!
//! A queue that is revoked and assigned again gets a new [`OwnedQueue`](owned::OwnedQueue). Late responses and listener
//! calls hold the old one, which can no longer move an offset.
//!
//! Each task ends with the queue or the consumer that it serves. Flow control bounds what a pull loop fetches ahead,
//! and so what waits for the workers. The actor's mailbox holds at most one `Rebalance`, and one `Moved` or `LockLost`
//! for each queue.

mod acquire;
mod concurrent;
mod core;
mod hand_back;
mod health;
mod info;
mod listener_calls;
mod listener;
mod locks;
mod offsets;
mod orderly;
mod owned;
mod poll;
mod pull;
mod push;
mod rebalance;
#[cfg(feature = "operations")]
mod scanner;
mod scheduled;
mod seek;
mod setup;
mod stop;

pub use super::rules::start::ConsumeFrom;
pub use listener::{Action, OrderlyAction};
pub use poll::{PullConsumer, PullConsumerBuilder};
pub(super) use pull::matches_tags;
pub use push::{PushConsumer, PushConsumerBuilder};
#[cfg(feature = "operations")]
pub(crate) use scanner::Scanner;
pub use scheduled::{NextPull, ScheduledConsumer};
pub use seek::Position;
pub(super) use setup::check_subscribed;
pub use stop::CommitError;
