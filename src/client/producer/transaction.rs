//! The transactional producer: sends a half message, runs the local transaction, and commits or rolls back.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use super::packet::Packet;
use super::{Durability, Inner, Producer, ProducerBuilder, SendError, Sent, Target};
use crate::client::error::Error;
use crate::client::members::Checker;
use crate::client::{Message, Received};
use crate::env::{BoxFuture, spawn};
use crate::proto::message::{ids, properties, sys_flag};
use crate::proto::remoting::requests::EndTransaction;
use crate::proto::remoting::{Command, request};

/// The timeout of an END_TRANSACTION request.
const END_LIMIT: Duration = Duration::from_secs(3);

/// The outcome of a local transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LocalTransaction {
    /// Committed: consumers receive the message.
    Commit,
    /// Rolled back: the message is never delivered.
    Rollback,
    /// Not known yet: the broker sends a back-check later.
    Unknown,
}

impl LocalTransaction {
    /// The outcome as END_TRANSACTION encodes it.
    pub(in crate::client) fn code(self) -> i32 {
        match self {
            LocalTransaction::Commit => sys_flag::TRANSACTION_COMMIT,
            LocalTransaction::Rollback => sys_flag::TRANSACTION_ROLLBACK,
            LocalTransaction::Unknown => sys_flag::TRANSACTION_NONE,
        }
    }
}

/// The result of [`TransactionProducer::send`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Transacted {
    /// The send result of the half message. [`Sent::queue`] is the queue that consumers read it from after a commit.
    pub half: Sent,
    /// The outcome of the local transaction.
    pub state: LocalTransaction,
    /// Whether the broker accepted the outcome. After an error, or if the state is unknown, it sends a back-check.
    pub told: Result<(), Error>,
}

/// Sends messages that are delivered if and only if a local transaction, such as a database update, commits. Cheap to
/// clone; created by [`ProducerBuilder::transactional`].
///
/// The broker stores a half message, which consumers cannot see, until it receives the commit or rollback. If neither
/// arrives, because this process crashed or a request was lost, it sends a back-check to the sender or, if that is
/// gone, to another producer of the group. Each producer must therefore be able to look up the outcome from the message alone.
///
/// ```
/// # use metaq::client::{LocalTransaction, Message};
/// # async fn reserve(id: &str) -> bool { true }
/// # async fn is_reserved(key: Option<&str>) -> bool { true }
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// let producer = client.producer("order-service").transactional(|asked| async move {
///     if is_reserved(asked.keys().next()).await { LocalTransaction::Commit } else { LocalTransaction::Rollback }
/// })?;
/// let order = Message::new("Orders", "a book").key("order-17");
/// let done = producer.send(order, |_| async {
///     if reserve("order-17").await { LocalTransaction::Commit } else { LocalTransaction::Rollback }
/// });
/// let done = done.await?;
/// assert_eq!(done.state, LocalTransaction::Commit);
/// # assert_eq!(done.told, Ok(()));
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct TransactionProducer {
    producer: Producer,
}

impl ProducerBuilder {
    /// Starts a transactional producer. `check` handles back-checks: it returns the outcome for a half message, which
    /// another process of the group may have sent. Calls of `check` may run concurrently.
    ///
    /// # Errors
    /// As [`ProducerBuilder::start`].
    pub fn transactional<F, D>(self, check: F) -> Result<TransactionProducer, Error>
    where
        F: Fn(Received) -> D + Send + Sync + 'static,
        D: Future<Output = LocalTransaction> + Send + 'static,
    {
        let checker: Checker = Arc::new(move |message| -> BoxFuture<'static, i32> {
            let decision = check(message);
            Box::pin(async move { decision.await.code() })
        });
        let producer = self.join(Some(checker))?;
        let client = Arc::clone(&producer.inner.client);
        // Register with all masters now: an earlier process may have left transactions that wait for a back-check.
        spawn(async move {
            client.find_back_check_masters().await;
            client.heartbeat_all().await;
        });
        Ok(TransactionProducer { producer })
    }
}

impl TransactionProducer {
    /// Sends a half message, runs the local transaction, and sends its outcome to the broker.
    ///
    /// The local transaction runs only after `SEND_OK`. If the half message is stored but its fsync or replication
    /// timed out, it is rolled back and `local` is not called. A message with a delay level is refused. Dropping the
    /// future leaves the outcome to a back-check.
    ///
    /// # Errors
    /// As [`Producer::send`]; the local transaction has then not run. Half messages that failed attempts stored get a
    /// back-check later, under the same message id.
    pub async fn send<F, D>(&self, message: Message, local: F) -> Result<Transacted, SendError>
    where
        F: FnOnce(&Sent) -> D,
        D: Future<Output = LocalTransaction>,
    {
        let inner = &self.producer.inner;
        let half = inner.send_half(message).await?;
        let state = match half.durability {
            Durability::AsAsked => local(&half).await,
            _ => LocalTransaction::Rollback,
        };
        let told = inner.end(&half, state).await;
        if let Err(error) = &told {
            crate::sometimes!("a producer could not end a transaction");
            tracing::warn!(id = half.message_id, %error, "cannot send a transaction's outcome to the broker");
        }
        Ok(Transacted { half, state, told })
    }

    /// The name of the producer group.
    pub fn group(&self) -> &str {
        self.producer.group()
    }

    /// Leaves the group. Back-checks then go to its other producers.
    pub async fn close(&self) {
        self.producer.close().await;
    }
}

impl Inner {
    async fn send_half(&self, message: Message) -> Result<Sent, SendError> {
        if message.properties.get(properties::DELAY).is_some_and(|level| level != "0") {
            return Err(Error::Invalid("a transactional message cannot have a delay level".into()).into());
        }
        let message = message
            .property(properties::TRANSACTION_PREPARED, "true")
            .property(properties::PRODUCER_GROUP, &*self.group);
        message.check(self.settings.body_max)?;
        let mut packet = Packet::of_message(message, &self.client, &self.settings);
        packet.sys_flag |= sys_flag::TRANSACTION_PREPARED;
        let mut sent = self.deliver(packet, Target::Any, self.deadline()).await?;
        sent.pop().ok_or_else(|| Error::Malformed { address: "the broker".into(), what: "no result".into() }.into())
    }

    /// Sends the outcome to the half message's broker. Unlike RocketMQ's clients, it waits for the response.
    async fn end(&self, half: &Sent, state: LocalTransaction) -> Result<(), Error> {
        if state == LocalTransaction::Unknown {
            return Ok(());
        }
        let address = self.client.master(&half.queue.broker_name)?;
        let malformed = |what: String| Error::Malformed { address: address.clone(), what };
        let (_, position) =
            ids::parse_offset_message_id(&half.offset_message_id).map_err(|error| malformed(error.to_string()))?;
        let half_id = HalfMessageId {
            topic: Some(half.queue.topic.as_str()),
            group: &self.group,
            id: &half.message_id,
            offset: half.offset,
            position: position.0 as i64,
        };
        self.client.ask(&address, half_id.end(state.code(), false), END_LIMIT).await.map(drop)
    }
}

/// The fields by which END_TRANSACTION identifies a half message.
pub(in crate::client) struct HalfMessageId<'a> {
    pub topic: Option<&'a str>,
    pub group: &'a str,
    /// The transaction's id: the message's unique key.
    pub id: &'a str,
    /// The message's offset in the queue of half messages.
    pub offset: i64,
    /// The message's position in the commit log.
    pub position: i64,
}

impl HalfMessageId<'_> {
    /// Builds the END_TRANSACTION request for `decision`. `from_check` marks it as the response to a back-check.
    pub fn end(&self, decision: i32, from_check: bool) -> Command {
        let header = EndTransaction {
            topic: self.topic.map(Into::into),
            producer_group: self.group.into(),
            tran_state_table_offset: self.offset,
            commit_log_offset: self.position,
            commit_or_rollback: decision,
            from_transaction_check: from_check,
            msg_id: Some(self.id.into()),
            transaction_id: Some(self.id.into()),
        };
        Command::request(request::END_TRANSACTION).with_ext(&header)
    }
}
