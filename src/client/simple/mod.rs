//! The consumer that receives and acknowledges single messages, by RocketMQ 5's POP requests.
//!
//! ```text
//! receive ── takes the next source that may have messages ──> POP ──> Leased ──> ack, change_invisible
//!               └ a source without messages: a task long-polls for a notification, which leases nothing
//! ```
//!
//! A source is one topic on one broker. With only one source, the POP request itself is the long poll.

mod builder;
mod leased;
mod member;
mod receive;
mod sources;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::stream::{Stream, unfold};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, oneshot};

pub use builder::SimpleConsumerBuilder;
pub use leased::Leased;

use self::builder::{INVISIBLE_MAX, Settings};
use self::sources::Sources;
use super::error::Error;
use super::instance::Shared;
use super::rules::memberships::Membership;
use super::rules::ranges::in_range;
use super::status::{ConsumerStatus, Outage, gravest};
use crate::env::Millis;
use crate::proto::filter::SubscriptionData;

/// The time allowed for a broker to store a lease or an ack. The broker's own fsync and replication timeouts are
/// shorter.
const STORE_LIMIT: Duration = Duration::from_secs(8);
/// The timeout of a stream's receives, and so the interval of its errors while all brokers fail.
const STREAM_RECEIVE: Duration = Duration::from_secs(10);

/// A consumer that acknowledges each message, like the `SimpleConsumer` of RocketMQ 5's SDKs or an SQS client. Created by
/// [`Client::simple_consumer`](super::Client::simple_consumer).
///
/// A received message is invisible to the rest of the group for a while. If it is not acknowledged in that time, the
/// broker delivers it again. After the group's `retryMaxTimes` repeats, metaq moves it to the dead-letter queue. Members own
/// no queues, so there is no rebalancing, and a group can have more members than the topic has queues.
///
/// Several tasks may use one consumer at the same time. Traces and [`Recorder`](super::Recorder)s do not cover it.
///
/// ```no_run
/// use std::time::Duration;
///
/// # async fn bill(client: metaq::client::Client) -> Result<(), metaq::client::Error> {
/// let consumer = client.simple_consumer("billing").subscribe("Orders", "*").start().await?;
/// loop {
///     let mut done = Vec::new();
///     for mut message in consumer.receive(Duration::from_secs(10)).await? {
///         match std::str::from_utf8(&message.body) {
///             Ok(order) => {
///                 println!("{order}");
///                 done.push(message);
///             }
///             Err(_) => consumer.change_invisible(&mut message, Duration::from_secs(60)).await?,
///         }
///     }
///     // Each ack waits for an fsync at the broker. Acks that are sent together share one.
///     consumer.ack_all(&done).await?;
/// }
/// # }
/// ```
#[must_use = "a consumer stops when it is dropped"]
pub struct SimpleConsumer {
    core: Arc<Core>,
    membership: Membership,
    /// Dropping this sender wakes the task that leaves the group.
    _alive: oneshot::Sender<()>,
}

impl fmt::Debug for SimpleConsumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimpleConsumer").field("group", &self.core.group).finish_non_exhaustive()
    }
}

/// The state that a simple consumer shares with its background tasks.
struct Core {
    client: Arc<Shared>,
    group: String,
    settings: Settings,
    subscriptions: BTreeMap<String, SubscriptionData>,
    sources: Mutex<Sources>,
    outage: Mutex<Outage>,
    /// Notified when a source may have messages, or a route has changed.
    changed: Notify,
    has_ended: AtomicBool,
    started_at: Millis,
}

impl Core {
    fn sources(&self) -> MutexGuard<'_, Sources> {
        self.sources.lock()
    }

    fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire) || self.client.is_closed()
    }

    fn status(&self) -> ConsumerStatus {
        if self.has_ended() {
            return ConsumerStatus::Closed;
        }
        let failure = gravest(self.sources().all_failures());
        failure.map_or(ConsumerStatus::Ready, ConsumerStatus::Failing)
    }

    /// Logs the start or the end of an outage.
    fn review_status(&self) {
        let mut outage = self.outage.lock();
        outage.observe(&self.group, &self.status(), self.client.env.clock.monotonic());
    }
}

impl SimpleConsumer {
    /// Waits up to `timeout` for messages, on all masters of all subscribed topics. They come from one broker and topic
    /// at a time. The list is empty if none came. A broker that does not respond can add 8 s to the wait.
    ///
    /// If the future is dropped, messages that arrive for it are made visible again. That counts as a delivery.
    ///
    /// # Errors
    /// [`Error::Refused`] at once for a missing right, an unknown group or a bad filter, if no other broker has messages.
    /// Any other failure is retried, and returned only if all brokers are failing when `timeout` ends.
    pub async fn receive(&self, timeout: Duration) -> Result<Vec<Leased>, Error> {
        self.core.receive(timeout).await
    }

    /// The messages and the errors of repeated [receives](SimpleConsumer::receive). The stream goes on after an error,
    /// and ends when the client is closed.
    ///
    /// It receives up to [`batch_size`](SimpleConsumerBuilder::batch_size) messages at a time, whose invisible time runs
    /// while they wait in the stream. If you drop the stream, those come again when that time ends.
    ///
    /// ```no_run
    /// use futures::StreamExt;
    ///
    /// # async fn bill(consumer: metaq::client::SimpleConsumer) -> Result<(), metaq::client::Error> {
    /// let mut orders = consumer.stream();
    /// while let Some(order) = orders.next().await {
    ///     let order = order?;
    ///     println!("{}", order.message_id());
    ///     consumer.ack(&order).await?;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn stream(&self) -> impl Stream<Item = Result<Leased, Error>> + Send + Unpin + '_ {
        Box::pin(unfold(Vec::new().into_iter(), move |mut received| async move {
            loop {
                if let Some(message) = received.next() {
                    return Some((Ok(message), received));
                }
                match self.receive(STREAM_RECEIVE).await {
                    Ok(messages) => received = messages.into_iter(),
                    Err(Error::Closed) => return None,
                    Err(error) => return Some((Err(error), received)),
                }
            }
        }))
    }

    /// Whether this consumer can do its work, and if not, why. It makes requests only while it receives, so the status
    /// is that of its last receive, or of its start.
    pub fn status(&self) -> ConsumerStatus {
        self.core.status()
    }

    /// Acknowledges a message. metaq has stored the ack as safely as a sent message when this returns.
    ///
    /// An ack after the invisible time may come too late: the broker reports no error, and the message is delivered again.
    ///
    /// # Errors
    /// If the broker cannot be reached, or refuses. It is safe to repeat the call.
    pub async fn ack(&self, message: &Leased) -> Result<(), Error> {
        self.core.ack(message).await
    }

    /// Acknowledges messages, usually with one request for each broker.
    ///
    /// # Errors
    /// The first failure; other messages may be acknowledged. It is safe to repeat the call.
    pub async fn ack_all(&self, messages: &[Leased]) -> Result<(), Error> {
        self.core.ack_all(messages).await
    }

    /// Keeps a message invisible for `time` from now, up to 12 hours: to work on it longer, or to choose when it is retried.
    ///
    /// # Errors
    /// [`Error::Refused`] with code 208 if the message was acknowledged, or its invisible time is over.
    pub async fn change_invisible(&self, message: &mut Leased, time: Duration) -> Result<(), Error> {
        in_range("time", time, Duration::ZERO..=INVISIBLE_MAX)?;
        self.core.change_invisible(message, time).await
    }

    /// Leaves the group. Messages that were not acknowledged come back when their invisible time ends.
    pub async fn close(self) {
        self.core.has_ended.store(true, Ordering::Release);
        self.core.client.leave_consumers(&self.core.group, self.membership).await;
    }
}

impl Drop for SimpleConsumer {
    fn drop(&mut self) {
        self.core.has_ended.store(true, Ordering::Release);
    }
}
