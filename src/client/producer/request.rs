//! Request-reply: sends a message, and waits for a consumer's reply.
//!
//! A request is an ordinary message that names the requesting client. The reply goes to the broker that stored the
//! request. That broker knows the client from its heartbeats, and pushes the reply to it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::{Message, MessageQueue, Producer, SendError, Sent, Target};
use crate::client::error::Error;
use crate::client::instance::Shared;
use crate::client::message::Received;
use crate::client::requests::Waiting;
use crate::client::timing::Deadline;
use crate::proto::message::properties;

/// The value of the message type property that marks a reply.
pub(super) const REPLY: &str = "reply";

/// Why [`Producer::request`] got no reply.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RequestError {
    /// The send failed. If [`SendError::may_be_stored`], a consumer may still receive the request.
    #[error("the request was not sent: {0}")]
    NotSent(#[from] SendError),
    /// The request was sent, but no reply came in time. It may still be consumed.
    #[error("no reply came within {} ms", after.as_millis())]
    NoReply {
        /// How long the producer waited.
        after: Duration,
    },
}

impl RequestError {
    /// Whether a retry may get a reply. The request may then be consumed twice.
    pub fn retryable(&self) -> bool {
        match self {
            RequestError::NotSent(error) => error.retryable(),
            RequestError::NoReply { .. } => true,
        }
    }
}

impl Producer {
    /// Sends a message and waits until a consumer has [replied](Producer::reply) to it, `limit` at most.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use metaq::client::{Action, ConsumeFrom, Message};
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let data = tempfile::tempdir()?;
    /// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
    /// # let client = metaq::client::Client::new(cluster.nameserver())?;
    /// # client.admin().create_topic("Prices", 1).await?;
    /// let producer = client.producer("shop").start()?;
    /// let replier = producer.clone();
    /// let prices = client.push_consumer("prices").subscribe("Prices", "*").consume_from(ConsumeFrom::First);
    /// let prices = prices.concurrently(move |request| {
    ///     let replier = replier.clone();
    ///     async move {
    ///         match replier.reply(&request, "12.50").await {
    ///             Ok(_) => Action::Done,
    ///             Err(_) => Action::Retry,
    ///         }
    ///     }
    /// });
    /// let prices = prices.await?;
    /// let price = producer.request(Message::new("Prices", "a book"), Duration::from_secs(5)).await?;
    /// assert_eq!(price.body, "12.50");
    /// # prices.stop(Duration::from_secs(1)).await?;
    /// # client.close().await;
    /// # cluster.stop().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`RequestError`]; either way the request may have been consumed.
    pub async fn request(&self, message: Message, limit: Duration) -> Result<Received, RequestError> {
        let client = &self.inner.client;
        let clock = &*client.env.clock;
        let deadline = Deadline::after(clock, limit);
        self.introduce(&message.topic, deadline).await?;
        let id = client.keys.next(client.env.clock.now());
        let mut waiting = Waiting::new(client, &id);
        let message = message
            .property(properties::CORRELATION_ID, &id)
            .property(properties::REPLY_TO_CLIENT, &client.id)
            .property(properties::TTL, limit.as_millis().to_string());
        let sent =
            clock.timeout(deadline.left(clock), self.inner.send_one(message, Target::Any, self.inner.deadline())).await;
        // Fail now only if the request is certainly not stored. Otherwise a reply may still arrive.
        if let Some(Err(error)) = sent.as_ref().filter(|sent| sent.as_ref().is_err_and(|error| !error.may_be_stored()))
        {
            return Err(RequestError::NotSent(error.clone()));
        }
        let reply = clock.timeout(deadline.left(clock), waiting.reply()).await.flatten();
        match (reply, sent) {
            (Some(reply), _) => Ok(reply),
            (None, Some(Err(error))) => Err(RequestError::NotSent(error)),
            (None, _) => Err(RequestError::NoReply { after: limit }),
        }
    }

    /// Replies to a consumed request. After `Ok`, the requester has the reply.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the message is not a request; [`Error::Refused`] if the requester no longer waits.
    pub async fn reply(&self, request: &Received, body: impl Into<Bytes>) -> Result<Sent, SendError> {
        let property = |name: &'static str| {
            let missing = || Error::Invalid(format!("the message is not a request: it has no property `{name}`"));
            request.property(name).ok_or_else(missing)
        };
        let topic = format!("{}_REPLY_TOPIC", property(properties::CLUSTER)?);
        let queue = MessageQueue { topic, broker_name: request.queue.broker_name.clone(), queue_id: 0 };
        let mut reply = Message::new(queue.topic.clone(), body)
            .property(properties::MESSAGE_TYPE, REPLY)
            .property(properties::CORRELATION_ID, property(properties::CORRELATION_ID)?)
            .property(properties::REPLY_TO_CLIENT, property(properties::REPLY_TO_CLIENT)?);
        if let Some(ttl) = request.property(properties::TTL) {
            reply = reply.property(properties::TTL, ttl);
        }
        self.inner.send_internal(reply, Target::Queue(queue)).await
    }

    /// Sends a heartbeat before the first request to a topic, so that its brokers can push replies to this client.
    async fn introduce(&self, topic: &str, deadline: Deadline) -> Result<(), SendError> {
        let client: &Arc<Shared> = &self.inner.client;
        if client.requests.is_introduced(topic) {
            return Ok(());
        }
        self.inner.route_in_time(topic, deadline).await?;
        // Wait only half of the time, so that a hanging broker leaves time to send the request through another.
        let clock = &*client.env.clock;
        if clock.timeout(deadline.left(clock) / 2, client.heartbeat_all()).await.is_some() {
            client.requests.introduced(topic);
        }
        Ok(())
    }
}
