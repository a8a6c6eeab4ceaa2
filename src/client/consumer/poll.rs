//! [`PullConsumer`], which the application polls, and its builder.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{Stream, unfold};
use tokio::sync::{Notify, oneshot};

use super::ConsumeFrom;
use super::core::Handler;
use super::owned::OwnedQueue;
use super::rebalance::RebalanceMessage;
use super::seek::Position;
use super::setup::Setup;
use super::stop::{CommitError, StopOnDrop};
use crate::client::error::Error;
use crate::client::message::Received;
use crate::client::rules::allocation::Allocation;
use crate::client::rules::ranges::in_range;
use crate::client::status::ConsumerStatus;
use crate::client::timing::Deadline;
use crate::client::unpacking::unpack_batch;
use crate::client::{Client, MessageQueue};
use crate::proto::filter::ExpressionType;

/// How often a stream looks at its consumer's status.
const STREAM_POLL: Duration = Duration::from_secs(1);
/// The pause before a stream yields an error again.
const ERROR_INTERVAL: Duration = Duration::from_secs(10);
/// How long [`PullConsumer::close`] repeats a failed commit.
const CLOSE_LIMIT: Duration = Duration::from_secs(5);

/// A consumer that the application polls, like Kafka's. Created by
/// [`Client::pull_consumer`](super::super::Client::pull_consumer) or [`Client::reader`](super::super::Client::reader).
///
/// Each poll marks the messages of the previous poll as consumed; only then does the group's offset pass them. Delivery
/// is therefore at least once if you finish with them before you poll again. There are no retries and no dead-letter
/// queue.
///
/// ```
/// # use metaq::client::{ConsumeFrom, Message};
/// # use std::time::Duration;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// let mut consumer =
///     client.pull_consumer("audit").subscribe("Orders", "*").consume_from(ConsumeFrom::First).start().await?;
/// for message in consumer.poll(Duration::from_secs(5)).await? {
///     assert_eq!(message.body, "a book");
///     println!("{}/{} {}", message.queue.queue_id, message.offset, message.message_id());
/// }
/// consumer.close().await?;
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[must_use = "a consumer stops when it is dropped"]
pub struct PullConsumer {
    core: StopOnDrop,
    poll_max: usize,
    /// The queue of the last batch. Polls take the queues round-robin.
    last: Option<MessageQueue>,
}

impl fmt::Debug for PullConsumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PullConsumer").field("group", &self.core.group).finish_non_exhaustive()
    }
}

/// Configures and starts a [`PullConsumer`].
#[must_use = "call `start` or `scheduled` to start the consumer"]
pub struct PullConsumerBuilder {
    pub(super) setup: Setup,
    pub(super) poll_max: usize,
}

impl fmt::Debug for PullConsumerBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PullConsumerBuilder").field("group", &self.setup.group).finish_non_exhaustive()
    }
}

impl Client {
    /// Returns a builder for a pull consumer of `group`.
    pub fn pull_consumer(&self, group: impl Into<String>) -> PullConsumerBuilder {
        PullConsumerBuilder { setup: Setup::new(self.clone(), Some(group.into())), poll_max: 32 }
    }

    /// Returns a builder for a consumer without a group. It reads the queues that you assign and commits no offsets.
    ///
    /// ```
    /// # use metaq::client::{ConsumeFrom, Message};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let data = tempfile::tempdir()?;
    /// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
    /// # let client = metaq::client::Client::new(cluster.nameserver())?;
    /// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
    /// let queues = client.admin().queues("Orders").await?;
    /// let mut reader = client.reader().assign(queues).consume_from(ConsumeFrom::First).start().await?;
    /// # assert_eq!(reader.poll(std::time::Duration::from_secs(5)).await?[0].body, "a book");
    /// # client.close().await;
    /// # cluster.stop().await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn reader(&self) -> PullConsumerBuilder {
        let mut setup = Setup::new(self.clone(), None);
        setup.settings.auto_commit = false;
        setup.assigned = Some(Vec::new());
        PullConsumerBuilder { setup, poll_max: 32 }
    }
}

impl PullConsumerBuilder {
    /// Subscribes to a topic with a tag expression: `a || b`, or `*` for all messages. The members of the group share
    /// its queues, unless you [assign](Self::assign) queues.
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

    /// Reads exactly these queues, without rebalancing. A queue whose topic has no subscription is read unfiltered.
    pub fn assign(mut self, queues: Vec<MessageQueue>) -> Self {
        self.setup.assigned = Some(queues);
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

    /// Whether offsets are committed every 5 s and on close. Default `true`; otherwise only [`PullConsumer::commit`]
    /// commits.
    pub fn auto_commit(mut self, commits: bool) -> Self {
        if commits {
            self.setup.given.insert("auto_commit");
        } else if self.setup.group.is_some() {
            self.setup.given.insert("auto_commit(false)");
        }
        self.setup.settings.auto_commit = commits;
        self
    }

    /// The most messages that one poll returns. Default 32; 1 to 1,000,000. A scheduled pull returns at most 1024. A
    /// poll also stops before its decompressed bodies exceed 64 MiB.
    pub fn poll_max(mut self, messages: usize) -> Self {
        self.poll_max = messages;
        self
    }

    /// Limits what is buffered per queue.
    ///
    /// - `messages`: default 1000; 1 to 1,000,000.
    /// - `bytes`: default 100 MiB; 1 KiB to 4 GiB.
    pub fn flow_control(mut self, messages: usize, bytes: usize) -> Self {
        self.setup.given.insert("flow_control");
        let limits = &mut self.setup.settings.limits;
        limits.count = messages;
        limits.bytes = bytes;
        self
    }

    pub(super) fn check(&self) -> Result<(), Error> {
        in_range("poll_max", self.poll_max, 1..=1_000_000)
    }

    /// Starts the consumer, which prefetches messages ahead of polls.
    ///
    /// # Errors
    /// As [`PushConsumerBuilder::concurrently`](super::PushConsumerBuilder::concurrently).
    pub async fn start(mut self) -> Result<PullConsumer, Error> {
        self.check()?;
        self.setup.settings.limits.span = None;
        let core = self.setup.start(Handler::Poll(Notify::new())).await?;
        Ok(PullConsumer { core, poll_max: self.poll_max, last: None })
    }
}

impl PullConsumer {
    /// Returns messages of one queue, in order, as soon as there are any, or none after `wait`. Marks the messages of
    /// the previous poll as consumed.
    ///
    /// # Errors
    /// [`Error::Closed`]. The consumer retries any other failure, which [`PullConsumer::status`] shows meanwhile.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<Arc<Received>>, Error> {
        let mut batch = self.next_batch(wait).await?.unwrap_or_default();
        self.record(&batch.messages);
        Ok(std::mem::take(&mut batch.messages).into())
    }

    /// Whether this consumer can do its work, and if not, why.
    pub fn status(&self) -> ConsumerStatus {
        self.core.status()
    }

    async fn next_batch(&mut self, wait: Duration) -> Result<Option<Batch>, Error> {
        self.taken_done();
        let clock = Arc::clone(&self.core.client.env.clock);
        let deadline = Deadline::after(&*clock, wait);
        loop {
            if self.core.client.is_closed() || self.core.is_stopping() {
                return Err(Error::Closed);
            }
            let taken = self.take();
            if taken.is_some() {
                return Ok(taken);
            }
            let Handler::Poll(arrived) = &self.core.handler else { return Ok(None) };
            if clock.timeout(deadline.left(&*clock), arrived.notified()).await.is_none() {
                return Ok(self.take());
            }
        }
    }

    /// A stream of messages that ends when the client is closed. Requesting the next message marks the earlier ones as
    /// consumed. If you drop the stream, its last message is treated like the last poll's, and consumption resumes
    /// after it.
    ///
    /// A failure that needs an operator or has lasted 3 s is yielded as an error, and again every 10 s. The consumer
    /// keeps retrying, so the stream goes on after an error. A missing topic is no error.
    ///
    /// ```
    /// # use futures::StreamExt;
    /// # use metaq::client::{ConsumeFrom, Message};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let data = tempfile::tempdir()?;
    /// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
    /// # let client = metaq::client::Client::new(cluster.nameserver())?;
    /// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
    /// # let audit = client.pull_consumer("audit").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    /// # let mut consumer = audit.start().await?;
    /// let mut orders = consumer.stream();
    /// while let Some(order) = orders.next().await {
    ///     println!("{}", order?.message_id());
    /// #   break;
    /// }
    /// # client.close().await;
    /// # cluster.stop().await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn stream(&mut self) -> impl Stream<Item = Result<Arc<Received>, Error>> + Send + Unpin + '_ {
        let state = (self, Batch::default(), Duration::ZERO);
        Box::pin(unfold(state, |(consumer, mut batch, mut look_at)| async move {
            while batch.messages.is_empty() {
                let now = consumer.core.now();
                if now >= look_at {
                    match consumer.core.review_status() {
                        None | Some(Error::NoRoute { .. }) => look_at = now + STREAM_POLL,
                        Some(error) => return Some((Err(error), (consumer, batch, now + ERROR_INTERVAL))),
                    }
                }
                batch = consumer.next_batch(STREAM_POLL).await.ok()?.unwrap_or_default();
            }
            let next = batch.messages.pop_front()?;
            consumer.record([&next]);
            Some((Ok(next), (consumer, batch, look_at)))
        }))
    }

    /// Commits the offsets of all polled messages, including the last poll's. After `Ok`, metaq's brokers have saved
    /// them, so that neither a crash nor an automatic failover undoes the commit.
    ///
    /// # Errors
    /// The first commit that failed; the other queues are still committed.
    pub async fn commit(&mut self) -> Result<(), Error> {
        self.taken_done();
        let owned = self.owned();
        let committed = join_all(owned.iter().map(|owned| self.core.commit(owned))).await;
        let committed = committed.into_iter().fold(Ok(()), Result::and);
        committed.and(self.core.offsets.save().await)
    }

    /// Moves the position in an assigned queue. Messages already polled are not affected.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an offset out of range or a queue that is not assigned; other errors if the broker does
    /// not respond.
    pub async fn seek(&mut self, queue: &MessageQueue, to: Position) -> Result<(), Error> {
        self.core.seek(queue, to).await
    }

    /// Replaces the assigned queues. The consumer must have been started with [`PullConsumerBuilder::assign`].
    ///
    /// # Errors
    /// [`Error::Invalid`] if its queues are assigned by rebalancing.
    pub async fn assign(&mut self, queues: Vec<MessageQueue>) -> Result<(), Error> {
        {
            let mut assigned = self.core.assigned.lock();
            if assigned.is_none() {
                return Err(Error::Invalid(
                    "cannot assign queues: this consumer shares its queues with other members".into(),
                ));
            }
            *assigned = Some(queues.clone());
        }
        self.core.subscribe_to_all_of(&queues);
        let (done, taken) = oneshot::channel();
        self.core.tell(RebalanceMessage::Assign { done });
        taken.await.map_err(|_| Error::Closed)
    }

    /// The assigned queues, each with the offset of the next message that a poll returns.
    pub fn positions(&self) -> Vec<(MessageQueue, i64)> {
        let position = |owned: Arc<OwnedQueue>| (owned.queue.clone(), owned.process().position());
        self.owned().into_iter().map(position).collect()
    }

    /// Whether the last rebalance acquired every assigned queue. Until then, [`PullConsumer::positions`] is incomplete.
    pub(crate) async fn has_share(&self) -> bool {
        let (done, answer) = oneshot::channel();
        self.core.tell(RebalanceMessage::HasShare { done });
        answer.await.unwrap_or(false)
    }

    /// Stops fetching from these queues until [`PullConsumer::resume`], or until a rebalance does not assign them to this
    /// consumer.
    pub fn pause(&self, queues: &[MessageQueue]) {
        self.core.paused_queues.lock().extend(queues.iter().cloned());
    }

    /// Resumes fetching from paused queues.
    pub fn resume(&self, queues: &[MessageQueue]) {
        for queue in queues {
            self.core.paused_queues.lock().remove(queue);
            if let Some(owned) = self.core.owned().get(queue) {
                owned.room.notify_one();
            }
        }
    }

    /// Marks all polled messages as consumed, commits them if auto-commit is on, and leaves the group. If the consumer
    /// is dropped instead, the last poll's messages are redelivered.
    ///
    /// # Errors
    /// The offsets that were not committed within 5 s. The consumer has stopped in any case.
    pub async fn close(self) -> Result<(), CommitError> {
        self.taken_done();
        self.core.stop(CLOSE_LIMIT).await
    }

    fn owned(&self) -> Vec<Arc<OwnedQueue>> {
        self.core.owned().values().cloned().collect()
    }

    fn taken_done(&self) {
        for owned in &self.owned() {
            owned.taken_done();
        }
    }

    /// Takes a batch from the next queue, round-robin, that has messages and is not paused.
    fn take(&mut self) -> Option<Batch> {
        let mut queues = self.owned();
        if let Some(last) = &self.last {
            let behind = queues.partition_point(|owned| owned.queue <= *last);
            queues.rotate_left(behind);
        }
        let owned =
            queues.into_iter().find(|owned| !self.core.is_paused(&owned.queue) && owned.process().has_more())?;
        self.last = Some(owned.queue.clone());
        let mut messages = owned.process().take(self.poll_max);
        let taken = messages.len();
        unpack_batch(&mut messages);
        if messages.len() < taken {
            owned.process().untake(taken - messages.len());
        }
        Some(Batch { owned: Some(owned), messages: messages.into() })
    }

    /// Records delivered messages for the audit, before their offsets can be committed.
    fn record<'a>(&self, messages: impl IntoIterator<Item = &'a Arc<Received>>) {
        if let Some(recorder) = self.core.recorder() {
            recorder.consumed(&self.core.group, messages);
        }
    }
}

/// Messages taken from one queue for the application. On drop, the undelivered ones return to the queue's buffer.
#[derive(Default)]
struct Batch {
    owned: Option<Arc<OwnedQueue>>,
    messages: VecDeque<Arc<Received>>,
}

impl Drop for Batch {
    fn drop(&mut self) {
        let Some(owned) = &self.owned else { return };
        if !self.messages.is_empty() {
            owned.process().untake(self.messages.len());
        }
    }
}
