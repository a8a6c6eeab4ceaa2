//! Consumers whose messages are pushed to a listener.

use std::fmt;
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::ConsumeFrom;
use super::core::Handler;
use super::listener::{Action, OrderlyAction, of_batches, of_messages};
use super::seek::Position;
use super::setup::Setup;
use super::stop::{CommitError, StopOnDrop};
use crate::client::error::Error;
use crate::client::message::Received;
use crate::client::rules::allocation::Allocation;
use crate::client::status::ConsumerStatus;
use crate::client::{Client, MessageQueue};
use crate::proto::filter::ExpressionType;

/// A member of a consumer group that passes messages to a listener. Created by
/// [`Client::push_consumer`](super::super::Client::push_consumer).
///
/// The members of a group share the queues of its topics, and each message is consumed at least once by one of them.
/// Shut it down with [`PushConsumer::stop`]: dropping it does not wait for running listener calls.
///
/// ```
/// # use metaq::client::{Action, ConsumeFrom, Message};
/// # use std::time::Duration;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// # let (told, mut bills) = tokio::sync::mpsc::unbounded_channel();
/// # client.producer("shop").start()?.send(Message::new("Orders", "a book").tag("paid").key("order-1")).await?;
/// let consumer = client
///     .push_consumer("billing")
///     .subscribe("Orders", "paid || refunded")
///     .consume_from(ConsumeFrom::First)
///     .concurrently(move |message| {
/// #       let told = told.clone();
///         async move {
///             match std::str::from_utf8(&message.body) {
///                 Ok(order) => println!("{}: {order}", message.message_id()),
///                 Err(_) => return Action::DeadLetter,
///             }
/// #           told.send(message.body.clone()).unwrap();
///             Action::Done
///         }
///     })
///     .await?;
/// # assert_eq!(bills.recv().await.unwrap(), "a book");
/// consumer.stop(Duration::from_secs(10)).await?;
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
///
/// An orderly consumer, which then rewinds a queue to its first message:
///
/// ```
/// # use metaq::client::{ConsumeFrom, Message, OrderlyAction, Position};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// # let (told, mut entered) = tokio::sync::mpsc::unbounded_channel();
/// # client.producer("shop").start()?.send_ordered(Message::new("Orders", "a book").key("order-1"), "order-1").await?;
/// let consumer = client
///     .push_consumer("ledger")
///     .subscribe("Orders", "*")
///     .consume_from(ConsumeFrom::First)
///     .max_reconsume_times(16)
///     .orderly(move |message| {
/// #       let told = told.clone();
///         async move {
///             println!("{:?} {}", message.keys().next(), message.offset);
/// #           told.send(message.queue.clone()).unwrap();
///             OrderlyAction::Done
///         }
///     })
///     .await?;
/// # let queue = entered.recv().await.unwrap();
/// consumer.seek(&queue, Position::Begin).await?;
/// # assert_eq!(entered.recv().await.unwrap(), queue);
/// # consumer.stop(std::time::Duration::from_secs(10)).await?;
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[must_use = "a consumer stops when it is dropped"]
pub struct PushConsumer {
    core: StopOnDrop,
}

impl fmt::Debug for PushConsumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PushConsumer").field("group", &self.core.group).finish_non_exhaustive()
    }
}

/// Configures a [`PushConsumer`]. [`concurrently`](Self::concurrently) or [`orderly`](Self::orderly) starts it.
#[must_use = "call `concurrently` or `orderly` to start the consumer"]
pub struct PushConsumerBuilder {
    setup: Setup,
}

impl fmt::Debug for PushConsumerBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PushConsumerBuilder").field("group", &self.setup.group).finish_non_exhaustive()
    }
}

impl Client {
    /// Returns a builder for a push consumer of `group`.
    pub fn push_consumer(&self, group: impl Into<String>) -> PushConsumerBuilder {
        PushConsumerBuilder { setup: Setup::new(self.clone(), Some(group.into())) }
    }
}

impl PushConsumerBuilder {
    /// Subscribes to a topic with a tag expression: `a || b`, or `*` for all messages. All members of a group must have
    /// the same subscriptions.
    pub fn subscribe(mut self, topic: impl Into<String>, tags: impl Into<String>) -> Self {
        self.setup.subscriptions.push((topic.into(), ExpressionType::Tag, tags.into()));
        self
    }

    /// Subscribes to a topic with an SQL92 filter on message properties. The brokers must allow such filters. The
    /// expression `wasm:NAME ARGUMENT` calls one of metaq's filter modules instead.
    pub fn subscribe_sql(mut self, topic: impl Into<String>, expression: impl Into<String>) -> Self {
        self.setup.subscriptions.push((topic.into(), ExpressionType::Sql92, expression.into()));
        self
    }

    /// Broadcasting mode: every member receives all messages and keeps its offsets in a local file. Failures are not
    /// retried.
    pub fn broadcasting(mut self) -> Self {
        self.setup.broadcasting = true;
        self
    }

    /// Where a broadcasting member keeps its offsets: `directory/group/offsets.json`. The default directory is the Java
    /// client's, `~/.rocketmq_offsets/ADDRESS@DEFAULT`. Two members on one machine need two directories.
    pub fn local_offsets(mut self, directory: impl Into<PathBuf>) -> Self {
        self.setup.given.insert("local_offsets");
        self.setup.local_offsets = directory.into();
        self
    }

    /// Where to start in a queue without a committed offset (like Kafka's `auto.offset.reset`). Default
    /// [`ConsumeFrom::Last`].
    pub fn consume_from(mut self, from: ConsumeFrom) -> Self {
        self.setup.settings.consume_from = from;
        self
    }

    /// How a rebalance assigns queues to members. The default is contiguous ranges of even size. All members must use
    /// the same.
    pub fn allocation(mut self, allocation: Allocation) -> Self {
        self.setup.given.insert("allocation");
        self.setup.settings.allocation = allocation;
        self
    }

    /// How many listener calls run at once. Default 20; 1 to 10,000. An orderly consumer runs at most one per queue.
    pub fn concurrency(mut self, calls: usize) -> Self {
        self.setup.settings.concurrency = calls;
        self
    }

    /// The timeout of one listener call: 1 ms to 24 h. Default 15 min, or none for an orderly consumer. The call is
    /// then cancelled at its next await, and counts as failed.
    pub fn consume_timeout(mut self, limit: Duration) -> Self {
        self.setup.settings.consume_timeout = Some(limit);
        self
    }

    /// How many times a failed message is retried before it goes to the dead-letter queue; 0 or more. Default 16, or
    /// unlimited for an orderly consumer.
    ///
    /// An orderly consumer counts the attempts in memory, as Java's does. The count starts again when the process
    /// restarts or the queue changes hands, so a message that crashes its process never reaches the limit. For a count
    /// that the broker keeps, use a simple consumer with [`fifo`](crate::client::SimpleConsumerBuilder::fifo).
    pub fn max_reconsume_times(mut self, times: i32) -> Self {
        self.setup.given.insert("max_reconsume_times");
        self.setup.settings.max_reconsume_times = Some(times);
        self
    }

    /// How long an orderly consumer pauses a queue after a failure. Default 1 s; 10 ms to 30 s.
    pub fn suspend(mut self, pause: Duration) -> Self {
        self.setup.given.insert("suspend");
        self.setup.settings.suspend = pause;
        self
    }

    /// Limits what is buffered per queue.
    ///
    /// - `messages`: default 1000; 1 to 1,000,000.
    /// - `bytes`: default 100 MiB; 1 KiB to 4 GiB.
    /// - `span`, the distance between the first and last buffered offset: at least 1. Default 2000, or unlimited
    ///   for an orderly consumer.
    pub fn flow_control(mut self, messages: usize, bytes: usize, span: i64) -> Self {
        self.setup.given.insert("flow_control");
        let limits = &mut self.setup.settings.limits;
        limits.count = messages;
        limits.bytes = bytes;
        limits.span = Some(span);
        self
    }

    /// The most messages that one pull requests. Default 32; 1 to 1024.
    pub fn pull_batch(mut self, messages: i32) -> Self {
        self.setup.settings.pull_batch = messages;
        self
    }

    /// The long-polling timeout of a pull. Default 15 s; 1 ms to 10 min. An offset reset takes effect with the next
    /// pull.
    pub fn long_poll(mut self, hold: Duration) -> Self {
        self.setup.settings.hold = hold;
        self
    }

    /// Starts the consumer. The listener gets one message per call; calls run concurrently and in no order. A panic is
    /// a failure.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an invalid setup, such as an option that is out of range or that this kind of consumer
    /// does not use. [`Error::Refused`] if a broker rejects the credentials or the SQL92 expression.
    /// [`Error::NoNameServer`] if a NameServer's certificate is not trusted. Missing topics and servers are not errors:
    /// the consumer waits for them, and its [`status`](PushConsumer::status) says so.
    pub async fn concurrently<F>(
        self,
        listener: impl Fn(Arc<Received>) -> F + Send + Sync + 'static,
    ) -> Result<PushConsumer, Error>
    where
        F: Future<Output = Action> + Send + 'static,
    {
        self.start(Handler::Concurrent(of_messages(listener, Action::Retry))).await
    }

    /// As [`PushConsumerBuilder::concurrently`], with up to `size` (1 to 1024) messages of one queue per call. The
    /// returned action applies to all of them.
    ///
    /// # Errors
    /// As [`PushConsumerBuilder::concurrently`].
    pub async fn concurrently_in_batches<F>(
        mut self,
        size: usize,
        listener: impl Fn(Vec<Arc<Received>>) -> F + Send + Sync + 'static,
    ) -> Result<PushConsumer, Error>
    where
        F: Future<Output = Action> + Send + 'static,
    {
        self.setup.settings.consume_batch = size;
        self.start(Handler::Concurrent(of_batches(listener, Action::Retry))).await
    }

    /// Starts an orderly consumer: the listener gets the messages of each queue one at a time, in order. A lock on the
    /// broker keeps other members off the queue. If the lock is lost, the running call is cancelled at its next await.
    ///
    /// # Errors
    /// As [`PushConsumerBuilder::concurrently`].
    pub async fn orderly<F>(
        self,
        listener: impl Fn(Arc<Received>) -> F + Send + Sync + 'static,
    ) -> Result<PushConsumer, Error>
    where
        F: Future<Output = OrderlyAction> + Send + 'static,
    {
        self.start(Handler::Orderly(of_messages(listener, OrderlyAction::Suspend))).await
    }

    async fn start(self, handler: Handler) -> Result<PushConsumer, Error> {
        Ok(PushConsumer { core: self.setup.start(handler).await? })
    }
}

impl PushConsumer {
    /// Whether this consumer can do its work, and if not, why.
    pub fn status(&self) -> ConsumerStatus {
        self.core.status()
    }

    /// The queues currently assigned to this consumer.
    pub fn queues(&self) -> Vec<MessageQueue> {
        self.core.owned().keys().cloned().collect()
    }

    /// Adds a subscription, or changes the tags of one. The brokers have been notified when this returns. All members
    /// of the group must make the same change.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an illegal name or an invalid expression.
    pub async fn subscribe(&self, topic: &str, tags: &str) -> Result<(), Error> {
        self.core.resubscribe(topic, Some(tags)).await
    }

    /// Unsubscribes from a topic and releases its queues.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an illegal name.
    pub async fn unsubscribe(&self, topic: &str) -> Result<(), Error> {
        self.core.resubscribe(topic, None).await
    }

    /// Moves the group's position in an assigned queue. A [paused](PushConsumer::pause) consumer continues there when
    /// resumed.
    ///
    /// After this returns, no message pulled earlier is passed to the listener. Running calls finish, but their results
    /// for this queue are ignored: they move no offset, and a failed message is redelivered only if the new position is
    /// before it. An orderly consumer continues with the queue when its running call ends.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an offset out of range or a queue that is not assigned; other errors if the broker does
    /// not respond.
    pub async fn seek(&self, queue: &MessageQueue, to: Position) -> Result<(), Error> {
        self.core.seek(queue, to).await
    }

    /// Stops pulling until [`PushConsumer::resume`], also from queues assigned meanwhile. Buffered messages are still
    /// consumed, and the consumer keeps its queues and locks.
    pub fn pause(&self) {
        self.core.paused.store(true, Ordering::Release);
    }

    /// Resumes pulling after [`PushConsumer::pause`].
    pub fn resume(&self) {
        self.core.paused.store(false, Ordering::Release);
        for owned in self.core.owned().values() {
            owned.room.notify_one();
        }
        self.core.rebalance();
    }

    /// Shuts down. Waits up to `grace` for running listener calls and cancels the rest. Then commits offsets, releases
    /// locks and leaves the group, so that other members take over at once.
    ///
    /// # Errors
    /// The offsets that were not committed. A failed commit is repeated for the rest of `grace`, and a broker that does
    /// not respond adds a few seconds to that. The consumer has stopped in any case.
    pub async fn stop(self, grace: Duration) -> Result<(), CommitError> {
        self.core.stop(grace).await
    }
}
