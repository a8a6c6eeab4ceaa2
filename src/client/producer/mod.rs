//! Producers: plain, ordered, batched, transactional and request-reply sends. Start with [`Producer`].

mod deliver;
mod gather;
mod locks;
mod options;
mod packet;
mod request;
mod result;
mod transaction;

use std::collections::BTreeMap;
use std::fmt;
use std::slice::from_mut;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tracing::Instrument;

use self::gather::Gathering;
use self::options::Settings;
use self::packet::Packet;
use super::error::Error;
use super::instance::Shared;
use super::recorder::Sending;
use super::rules::choice::{RoundRobin, by_key};
use super::rules::latency::LatencyTable;
use super::rules::memberships::Membership;
use super::timing::Deadline;
use super::{Message, MessageQueue};
pub use options::{AutoBatch, ProducerBuilder};
pub use request::RequestError;
pub use result::{Attempt, Durability, SendError, Sent};
pub(super) use transaction::HalfMessageId;
pub use transaction::{LocalTransaction, Transacted, TransactionError, TransactionProducer};

/// Sends messages as a member of a producer group. Cheap to clone; created by
/// [`Client::producer`](super::Client::producer).
///
/// One timeout covers all attempts of a send. Dropping the future cancels the send; as after a timeout, the message may
/// or may not be stored.
///
/// ```
/// # use metaq::client::Message;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// let producer = client.producer("order-service").start()?;
/// let sent = producer.send(Message::new("Orders", "a book").key("order-17")).await?;
/// println!("{} has offset {} in {}/{}", sent.message_id, sent.offset, sent.queue.broker_name, sent.queue.queue_id);
///
/// match producer.send(Message::new("Orders", "a pen")).await {
///     Ok(sent) => println!("stored as {}", sent.message_id),
///     Err(error) if error.may_be_stored() => println!("outcome unknown: {error}"),
///     Err(error) => println!("certainly not stored: {error}"),
/// }
/// # assert_eq!(client.admin().message_by_id(&sent.offset_message_id).await?.body, "a book");
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Producer {
    inner: Arc<Inner>,
}

impl fmt::Debug for Producer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Producer").field("group", &self.inner.group).finish_non_exhaustive()
    }
}

struct Inner {
    client: Arc<Shared>,
    group: String,
    /// The producer's membership of its group. `None` for the library's internal sends, such as traces.
    membership: Option<Membership>,
    settings: Settings,
    choices: Mutex<Choices>,
    gathering: Mutex<Gathering>,
    /// Limits the sends in flight. `kib` limits the size of their bodies, in KiB.
    messages: Semaphore,
    kib: Semaphore,
}

/// The state for choosing a queue: the brokers' latencies, and a round-robin counter for each topic.
#[derive(Default)]
struct Choices {
    latency: LatencyTable,
    round_robins: BTreeMap<String, RoundRobin>,
}

/// Where a message is to go.
#[derive(Clone)]
enum Target {
    /// To any queue of the topic.
    Any,
    /// To this queue and no other.
    Queue(MessageQueue),
}

impl Producer {
    /// Sends a message to the topic's queues round-robin and waits until it is stored. A failed attempt is retried on
    /// another broker, with the same message id. A message with [an id](Message::id) goes only to the queue that its
    /// id hashes to, so that a repeat meets the broker that can de-duplicate it. After an unknown outcome, repeat it yourself.
    ///
    /// # Errors
    /// [`SendError`], which lists the attempts and says whether one of them may have stored the message. A message
    /// whose fsync or replication is not confirmed is an error too: [`Error::Unconfirmed`].
    pub async fn send(&self, message: Message) -> Result<Sent, SendError> {
        // A broker stores a batch whole unless all of it is a duplicate, so a message with an id goes alone.
        if self.inner.settings.auto_batch.is_some() && message.id.is_none() && packet::fits_a_batch(&message) {
            return self.gather(message).await;
        }
        self.inner.send_one(message, Target::Any, self.inner.deadline()).await
    }

    /// Sends a message to the queue that `key` hashes to. Messages with one key go to one queue, in the order in which
    /// their sends succeeded. Await each send before the next.
    ///
    /// The send is retried only if the message was certainly not stored, and never on another queue. If the topic's
    /// queues change, keys move to other queues. To repeat a send that [may be stored](SendError::may_be_stored), give
    /// the message [an id](Message::id), and the topic a de-duplication window.
    ///
    /// # Errors
    /// As [`Producer::send`].
    pub async fn send_ordered(&self, message: Message, key: &str) -> Result<Sent, SendError> {
        self.send_with(message, |queues, _| by_key(key, queues.len())).await
    }

    /// Sends a message to the queue whose index `select` returns. The list is sorted by broker name and queue id. As
    /// with [`Producer::send_ordered`], no other queue is tried.
    ///
    /// # Errors
    /// As [`Producer::send`].
    pub async fn send_with(
        &self,
        message: Message,
        select: impl FnOnce(&[MessageQueue], &Message) -> usize,
    ) -> Result<Sent, SendError> {
        message.check(self.inner.settings.body_max)?;
        let deadline = self.inner.deadline();
        let queue = self.inner.select_queue(&message.topic, deadline, |queues| select(queues, &message)).await?;
        self.inner.send_one(message, Target::Queue(queue), deadline).await
    }

    /// Sends a message to a given queue.
    ///
    /// # Errors
    /// As [`Producer::send`]; [`Error::Invalid`] if the queue belongs to another topic.
    pub async fn send_to(&self, message: Message, queue: &MessageQueue) -> Result<Sent, SendError> {
        if queue.topic != message.topic {
            let what = format!("a message for topic `{}` cannot go to a queue of `{}`", message.topic, queue.topic);
            return Err(Error::Invalid(what).into());
        }
        self.inner.send_one(message, Target::Queue(queue.clone()), self.inner.deadline()).await
    }

    /// Sends messages of one topic to one queue in one request. The broker stores all of them at consecutive offsets,
    /// or none. Only Apache's broker, if it crashes before it responds, may keep just the first ones.
    ///
    /// # Errors
    /// As [`Producer::send`]; [`Error::Invalid`] if a message is delayed, the topics differ, two ids are equal, or the
    /// batch exceeds the size limit of one message.
    pub async fn send_batch(&self, messages: Vec<Message>) -> Result<Vec<Sent>, SendError> {
        self.inner.send_batch(messages).await
    }

    /// Sends a message without waiting for a response. It may be lost silently.
    ///
    /// # Errors
    /// Only failures before the message was handed to a connection.
    pub async fn send_oneway(&self, mut message: Message) -> Result<(), SendError> {
        message.check(self.inner.settings.body_max)?;
        // A one-way send has no result, so its outcome is recorded as unknown.
        drop(self.inner.recorded(from_mut(&mut message)));
        let packet = Packet::of_message(message, &self.inner.client, &self.inner.settings);
        self.inner.deliver_oneway(&packet).await
    }

    /// Recalls a message of `topic` that was sent with [`Message::delay`] or [`Message::deliver_at`], and returns its
    /// id. `handle` is [`Sent::recall_handle`]. After `Ok`, the message is not delivered. A later send with the same
    /// [chosen id](Message::id) is not recalled, but de-duplication counts it as a repeat.
    ///
    /// # Errors
    /// [`Error::Refused`] if the message is already due, or if the broker has
    /// `recallMessageEnable=false`. After any other error the message may or may not be delivered.
    pub async fn recall(&self, topic: &str, handle: &str) -> Result<String, Error> {
        self.inner.recall(topic, handle).await
    }

    /// The topic's writable queues, in the order in which [`Producer::send_with`] sees them.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic, or no NameServer responds.
    pub async fn queues(&self, topic: &str) -> Result<Vec<MessageQueue>, Error> {
        Ok(self.inner.route(topic).await?.writable.clone())
    }

    /// The name of the producer group.
    pub fn group(&self) -> &str {
        &self.inner.group
    }

    /// Leaves the group. Sends in flight continue, and the client's connections stay open.
    pub async fn close(&self) {
        if let Some(membership) = self.inner.membership {
            self.inner.client.leave_producers(&self.inner.group, membership).await;
        }
    }
}

impl Inner {
    /// The deadline of a send that starts now.
    fn deadline(&self) -> Deadline {
        Deadline::after(&*self.client.env.clock, self.settings.timeout)
    }

    async fn send_one(&self, mut message: Message, target: Target, deadline: Deadline) -> Result<Sent, SendError> {
        message.check(self.settings.body_max)?;
        let recorded = self.recorded(from_mut(&mut message));
        let packet = Packet::of_message(message, &self.client, &self.settings);
        let mut sent = self.deliver_recorded(packet, target, deadline, recorded).await?;
        sent.pop().ok_or_else(|| Error::Malformed { address: "the broker".into(), what: "no result".into() }.into())
    }

    /// Sends a message without recording it for the audit or tracing it.
    async fn send_internal(&self, message: Message, target: Target) -> Result<Sent, SendError> {
        message.check(self.settings.body_max)?;
        let mut sent =
            self.deliver(Packet::of_message(message, &self.client, &self.settings), target, self.deadline()).await?;
        sent.pop().ok_or_else(|| Error::Malformed { address: "the broker".into(), what: "no result".into() }.into())
    }

    async fn send_batch(&self, mut messages: Vec<Message>) -> Result<Vec<Sent>, SendError> {
        let recorded = self.recorded(&mut messages);
        let packet = Packet::of_batch(&messages, &self.client, &self.settings)?;
        self.deliver_recorded(packet, Target::Any, self.deadline(), recorded).await
    }

    /// Records the start of a send, if the client has a recorder.
    fn recorded(&self, messages: &mut [Message]) -> Option<Sending> {
        self.client.recorder.get().map(|recorder| recorder.sending(messages))
    }

    async fn deliver_recorded(
        &self,
        packet: Packet,
        target: Target,
        deadline: Deadline,
        recorded: Option<Sending>,
    ) -> Result<Vec<Sent>, SendError> {
        let about = (packet.properties.as_str(), packet.body.len());
        let traced = self.client.trace_sending(&self.group, &packet.topic, &packet.ids, about);
        let group = &*self.group;
        let topic = &*packet.topic;
        let messages = packet.ids.len();
        let span = tracing::debug_span!("send", group, topic, messages);
        let result = self.deliver(packet, target, deadline).instrument(span).await;
        if let Some(recorded) = recorded {
            recorded.ended(&result);
        }
        if let Some(traced) = traced {
            self.client.trace_sent(traced, &result);
        }
        result
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        // Dropping does not unregister from the brokers. Only `close` does that at once.
        if let Some(membership) = self.membership {
            self.client.members().producers.free(&self.group, membership);
        }
    }
}
