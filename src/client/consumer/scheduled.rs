//! [`ScheduledConsumer`]: after each pull of a queue, the application's callback says when to pull it next.

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use super::core::{Core, Handler};
use super::listener::guarded;
use super::owned::OwnedQueue;
use super::poll::PullConsumerBuilder;
use super::pull::{Pulled, after_error, pull, revoked};
use super::rebalance::RebalanceMessage;
use super::seek::Position;
use super::stop::{CommitError, StopOnDrop};
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::message::Received;
use crate::client::status::ConsumerStatus;
use crate::env::BoxFuture;

/// The pause before messages are redelivered after the callback panicked.
const AFTER_PANIC: Duration = Duration::from_secs(1);

/// What a scheduled pull's task returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextPull {
    /// The messages are consumed; pull the queue again after this time.
    After(Duration),
    /// The messages are not consumed; redeliver them after this time.
    Again(Duration),
}

/// The application's callback, which gets the result of each pull.
pub(super) type Task = Arc<dyn Fn(MessageQueue, Vec<Arc<Received>>) -> BoxFuture<'static, NextPull> + Send + Sync>;

/// A member of a consumer group whose task decides when each queue is pulled next. Created by
/// [`PullConsumerBuilder::scheduled`].
///
/// When a rebalance revokes a queue, the consumer waits up to 500 ms for the running call and honours its result if it
/// ends in time. There are no retries and no dead-letter queue.
///
/// ```
/// # use metaq::client::{ConsumeFrom, Message, NextPull};
/// # use std::time::Duration;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// # let (told, mut archived) = tokio::sync::mpsc::unbounded_channel();
/// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// let task = move |_queue, messages: Vec<_>| {
/// #   let (told, count) = (told.clone(), messages.len());
///     async move {
///         let pause = if messages.is_empty() { Duration::from_secs(60) } else { Duration::ZERO };
/// #       (count > 0).then(|| told.send(count));
///         NextPull::After(pause)
///     }
/// };
/// let archive = client.pull_consumer("archive").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
/// let consumer = archive.poll_max(500).scheduled(task).await?;
/// # assert_eq!(archived.recv().await, Some(1));
/// consumer.stop(Duration::from_secs(10)).await?;
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[must_use = "a consumer stops when it is dropped"]
pub struct ScheduledConsumer {
    core: StopOnDrop,
}

impl fmt::Debug for ScheduledConsumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScheduledConsumer").field("group", &self.core.group).finish_non_exhaustive()
    }
}

impl PullConsumerBuilder {
    /// Starts the consumer. `task` is called with the result of each pull of an assigned queue: up to
    /// [`poll_max`](PullConsumerBuilder::poll_max) messages in order, possibly none. It returns when to pull next.
    /// Calls for one queue never overlap, and at most 20 run at once. A panic is treated as [`NextPull::Again`] after 1
    /// s.
    ///
    /// # Errors
    /// As [`PullConsumerBuilder::start`].
    pub async fn scheduled<F>(
        mut self,
        task: impl Fn(MessageQueue, Vec<Arc<Received>>) -> F + Send + Sync + 'static,
    ) -> Result<ScheduledConsumer, Error>
    where
        F: Future<Output = NextPull> + Send + 'static,
    {
        self.check()?;
        self.setup.settings.limits.span = None;
        self.setup.settings.pull_batch = self.poll_max.min(1024) as i32;
        let task: Task = Arc::new(move |queue, messages| {
            let call = guarded(|| task(queue, messages));
            Box::pin(async move {
                call.await.and_then(Result::ok).unwrap_or_else(|| {
                    tracing::error!("a scheduled pull's task panicked; its messages will be redelivered");
                    NextPull::Again(AFTER_PANIC)
                })
            })
        });
        Ok(ScheduledConsumer { core: self.setup.start(Handler::Scheduled(task)).await? })
    }
}

impl ScheduledConsumer {
    /// Whether this consumer can do its work, and if not, why.
    pub fn status(&self) -> ConsumerStatus {
        self.core.status()
    }

    /// The queues currently assigned to this consumer.
    pub fn queues(&self) -> Vec<MessageQueue> {
        self.core.owned().keys().cloned().collect()
    }

    /// Moves the group's position in an assigned queue. A running call finishes, but its messages are not marked as
    /// consumed. The next call for the queue starts after it.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an offset out of range or a queue that is not assigned; other errors if the broker does
    /// not respond.
    pub async fn seek(&self, queue: &MessageQueue, to: Position) -> Result<(), Error> {
        self.core.seek(queue, to).await
    }

    /// Shuts down. Waits up to `grace` for running calls and cancels the rest. Then commits offsets and leaves the
    /// group.
    ///
    /// # Errors
    /// The offsets that were not committed. A failed commit is repeated for the rest of `grace`, and a broker that does
    /// not respond adds a few seconds to that. The consumer has stopped in any case.
    pub async fn stop(self, grace: Duration) -> Result<(), CommitError> {
        self.core.stop(grace).await
    }
}

/// The loop of one queue: pulls, calls the application and pauses, until the queue is revoked.
pub(super) async fn run(core: Arc<Core>, owned: Arc<OwnedQueue>) {
    let mut broker_id = 0;
    loop {
        let pause = match fetch(&core, &owned, &mut broker_id).await {
            Ok(()) => match call_task(&core, &owned).await {
                Some(pause) => pause,
                None => return,
            },
            Err(Stop::Moved { next }) => return core.tell(RebalanceMessage::Moved { owned, next }),
            Err(Stop::Failed(Error::Closed)) => return,
            Err(Stop::Failed(error)) => after_error(&core, &owned, &error),
        };
        core.client.env.clock.timeout(pause, revoked(&owned)).await;
    }
}

/// Why [`fetch`] has no result for the application.
enum Stop {
    Moved { next: i64 },
    Failed(Error),
}

/// Pulls until the queue's buffer has messages, or the queue's end is reached.
async fn fetch(core: &Arc<Core>, owned: &OwnedQueue, broker_id: &mut i64) -> Result<(), Stop> {
    while !owned.is_dropped() && !owned.process().has_more() {
        let before = owned.process().pulled_to();
        let subscription = core.subscription(&owned.queue.topic).unwrap_or_default();
        match pull(core, owned, *broker_id, &subscription).await.map_err(Stop::Failed)? {
            Pulled::Moved { next } => return Err(Stop::Moved { next }),
            Pulled::Messages { messages, next, broker_id: id } => {
                *broker_id = id;
                owned.put(messages, next);
                // An empty pull that advanced has only skipped filtered messages. One that did not is at the queue's
                // end.
                if next <= before {
                    return Ok(());
                }
            }
        }
    }
    Ok(())
}

/// Calls the application with the buffered messages, and returns the pause until the next pull. Returns `None` if the
/// queue was revoked or the consumer is stopping.
async fn call_task(core: &Core, owned: &OwnedQueue) -> Option<Duration> {
    let Handler::Scheduled(task) = &core.handler else { return None };
    let _permit = core.listener_calls.acquire_permit().await?;
    let taken = owned.take_unpacked(core.settings.pull_batch as usize, &core.listener_calls.unpacked);
    let (messages, _room) = core.listener_calls.unless_ended(taken).await?;
    // A release of the queue waits for this mutex before it commits the final offset.
    let _busy = owned.busy.lock().await;
    let _running = core.listener_calls.begin();
    if owned.is_dropped() || core.is_stopping() {
        return None;
    }
    let next = core.listener_calls.unless_ended(task(owned.queue.clone(), messages.clone())).await?;
    match next {
        NextPull::After(pause) => {
            if let Some(recorder) = core.recorder()
                && !messages.is_empty()
            {
                // Record the messages before their offsets can be committed.
                recorder.consumed(&core.group, &messages);
            }
            owned.taken_done();
            Some(pause)
        }
        NextPull::Again(pause) => {
            owned.process().put_back();
            Some(pause)
        }
    }
}
