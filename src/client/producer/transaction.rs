//! The transactional producer: sends a half message, runs the local transaction, and commits or rolls back.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use super::locks::{Exclusive, Locks};
use super::packet::Packet;
use super::{Inner, Producer, ProducerBuilder, SendError, Sent, Target};
use crate::client::error::Error;
use crate::client::instance::Shared;
use crate::client::members::Checker;
use crate::client::rules::choice::by_key;
use crate::client::timing::Deadline;
use crate::client::{Message, MessageQueue, Received};
use crate::env::{BoxFuture, Retry, spawn};
use crate::proto::message::{ids, properties, sys_flag};
use crate::proto::remoting::requests::{AskTurn, EndTransaction};
use crate::proto::remoting::{Command, Reason, request, response};

/// The timeout of an END_TRANSACTION request.
const END_LIMIT: Duration = Duration::from_secs(3);
/// How long a decision that has not reached the broker is repeated. After that it is left to a back-check.
const REPEAT_LIMIT: Duration = Duration::from_secs(120);
/// The first and the longest pause before an END_TRANSACTION is repeated.
const PAUSE_FIRST: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(250);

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
    /// Whether the broker has confirmed the outcome. An error needs no handling: the message is only delayed, until a
    /// back-check asks for the outcome.
    pub told: Result<(), Error>,
}

/// Why a transaction's message does not follow its local transaction.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionError {
    /// The half message was not stored and confirmed. The local transaction has not run.
    #[error("the transaction has not begun: {0}")]
    NotSent(#[from] SendError),
    /// An earlier transaction with the same key or id was still undecided at the timeout. The local transaction has not
    /// run.
    #[error("the transaction has not begun: an earlier one with its key or id is still undecided")]
    Blocked,
    /// The local transaction has run, and the broker has refused its outcome for good: the transaction had ended
    /// otherwise, as by another process's back-check, or its half message or its topic is gone. After a local commit, the
    /// application has to publish the message in another way. With [`Reason::DecisionForgotten`] the broker no longer
    /// knows how the transaction ended, and may have published the message: look its id up first.
    #[error("the local transaction of message {} ended with {state:?}, which the broker has overruled: {error}", half.message_id)]
    Overruled {
        /// The send result of the half message.
        half: Box<Sent>,
        /// The outcome of the local transaction.
        state: LocalTransaction,
        /// The broker's refusal.
        #[source]
        error: Error,
    },
}

impl TransactionError {
    /// Whether the local transaction has not run, and a repeat of the call may succeed.
    pub fn retryable(&self) -> bool {
        match self {
            TransactionError::NotSent(error) => error.retryable(),
            TransactionError::Blocked => true,
            TransactionError::Overruled { .. } => false,
        }
    }
}

impl From<Error> for TransactionError {
    fn from(error: Error) -> TransactionError {
        TransactionError::NotSent(error.into())
    }
}

/// Sends messages that are delivered if and only if a local transaction, such as a database update, commits. Cheap to
/// clone; created by [`ProducerBuilder::transactional`].
///
/// The broker stores a half message, which consumers cannot see, until it receives the commit or rollback. If neither
/// arrives, because this process crashed or a request was lost, it sends a back-check to the sender or, if that is
/// gone, to another producer of the group. Each producer must therefore be able to look up the outcome from the message alone.
///
/// The library answers `Unknown` for the transactions that this producer is running. Another process cannot know of
/// them, so a back-check that finds no outcome must record the rollback, under a unique key that also stops the commit.
///
/// ```
/// # use metaq::client::{LocalTransaction, Message};
/// # async fn reserve_unless_decided(topic: &str, id: &str) -> LocalTransaction { LocalTransaction::Commit }
/// # async fn abort_unless_decided(topic: &str, id: &str) -> LocalTransaction { LocalTransaction::Commit }
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// let producer = client.producer("order-service").transactional(|asked| async move {
///     // Inserts `Rollback` under the topic and id unless they have an outcome, and returns the stored outcome.
///     abort_unless_decided(&asked.topic, &asked.message_id()).await
/// })?;
/// let order = Message::new("Orders", "a book").key("order-17");
/// let done = producer.send(order, |half| {
///     let id = half.message_id.clone();
///     // The same with `Commit`, in the database transaction that reserves the goods.
///     async move { reserve_unless_decided("Orders", &id).await }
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
    /// A transaction holds its topic and message id, and a back-check shares them. So the two never run at once.
    ids: Locks,
    /// An ordered transaction holds its topic and key.
    keys: Locks,
}

impl ProducerBuilder {
    /// Starts a transactional producer. `check` handles back-checks: it returns the outcome for a half message, which
    /// another process of the group may have sent. Calls of `check` may run concurrently, but never beside this
    /// producer's local transaction of the same message.
    ///
    /// # Errors
    /// As [`ProducerBuilder::start`].
    pub fn transactional<F, D>(self, check: F) -> Result<TransactionProducer, Error>
    where
        F: Fn(Received) -> D + Send + Sync + 'static,
        D: Future<Output = LocalTransaction> + Send + 'static,
    {
        let ids = Locks::default();
        let running = ids.clone();
        let checker: Checker = Arc::new(move |message: Received| -> BoxFuture<'static, i32> {
            let Some(held) = running.try_shared(lock_name(&message.topic, &message.message_id())) else {
                crate::sometimes!("a back-check met its running transaction");
                return Box::pin(async { LocalTransaction::Unknown.code() });
            };
            let decision = check(message);
            Box::pin(async move {
                let _held = held;
                decision.await.code()
            })
        });
        let producer = self.join(Some(checker))?;
        let client = Arc::clone(&producer.inner.client);
        // Register with all masters now: an earlier process may have left transactions that wait for a back-check.
        spawn(async move {
            client.find_back_check_masters().await;
            client.heartbeat_all().await;
        });
        Ok(TransactionProducer { producer, ids, keys: Locks::default() })
    }
}

impl TransactionProducer {
    /// Sends a half message, runs the local transaction, and sends its outcome to the broker.
    ///
    /// The local transaction runs only after `SEND_OK`. A message with a delay level is refused. Dropping the future
    /// leaves the outcome to a back-check.
    ///
    /// With [an id](Message::id) and the topic's de-duplication, a repeat continues the same transaction, and the message
    /// is published once. `local` then runs again with [`Sent::is_duplicate`], and has to return the earlier outcome if
    /// there is one. After a rollback, the id begins a new transaction.
    ///
    /// # Errors
    /// [`TransactionError`]. Only after [`TransactionError::Overruled`] has the local transaction run. Half messages
    /// that failed attempts stored get a back-check later, under the same message id.
    pub async fn send<F, D>(&self, message: Message, local: F) -> Result<Transacted, TransactionError>
    where
        F: FnOnce(&Sent) -> D,
        D: Future<Output = LocalTransaction>,
    {
        self.transact(message, None, local).await
    }

    /// As [`TransactionProducer::send`], to the queue that [`Producer::send_ordered`] chooses for `key`. The messages of
    /// one key are published in the order of their local transactions.
    ///
    /// `local` runs only once the broker has the outcome of the group's earlier transactions with this topic and key,
    /// also those of another or a crashed process. An undecided one blocks its key until a back-check or a repeat with
    /// its id decides it. Apache's brokers do not know the key: there the order holds only among this producer's
    /// transactions that return `Commit` or `Rollback`, and whose commit gets a response.
    ///
    /// # Errors
    /// As [`TransactionProducer::send`]; [`TransactionError::Blocked`] if a wait exceeds the producer's timeout. The
    /// wait for this producer's earlier calls has that timeout, and then the send with its wait at the broker has it anew.
    pub async fn send_ordered<F, D>(
        &self,
        message: Message,
        key: &str,
        local: F,
    ) -> Result<Transacted, TransactionError>
    where
        F: FnOnce(&Sent) -> D,
        D: Future<Output = LocalTransaction>,
    {
        self.transact(message, Some(key), local).await
    }

    /// The name of the producer group.
    pub fn group(&self) -> &str {
        self.producer.group()
    }

    /// Leaves the group. Back-checks then go to its other producers.
    pub async fn close(&self) {
        self.producer.close().await;
    }

    async fn transact<F, D>(
        &self,
        message: Message,
        key: Option<&str>,
        local: F,
    ) -> Result<Transacted, TransactionError>
    where
        F: FnOnce(&Sent) -> D,
        D: Future<Output = LocalTransaction>,
    {
        let inner = &self.producer.inner;
        let clock = &*inner.client.env.clock;
        let packet = inner.half_packet(message, key)?;
        let held =
            clock.timeout(inner.settings.timeout, self.hold(&packet, key)).await.ok_or(TransactionError::Blocked)?;
        // A send with only the rest of that time could time out, and leave a half message that blocks the key.
        let deadline = inner.deadline();
        let target = match key {
            Some(key) => {
                Target::Queue(inner.select_queue(&packet.topic, deadline, |all| by_key(key, all.len())).await?)
            }
            None => Target::Any,
        };
        let Begun { half, was_committed } = inner.begin(&packet, &target, deadline).await?;

        let state = local(&half).await;
        let error = match inner.end(&half, state).await {
            Err(error) if !(was_committed && state == LocalTransaction::Commit && is_forgotten(&error)) => error,
            _ => return Ok(Transacted { half, state, told: Ok(()) }),
        };
        if overrules(&error, state) {
            return Err(TransactionError::Overruled { half: Box::new(half), state, error });
        }

        crate::sometimes!("a producer could not end a transaction");
        tracing::warn!(id = half.message_id, %error, "cannot send a transaction's outcome to the broker");
        // The key's next transaction waits for this outcome. So does a repeat of the id, which a late rollback would end.
        let is_awaited = key.is_some() || packet.has_chosen_id && state == LocalTransaction::Rollback;
        if is_awaited
            && may_repeat(&half, state, &error)
            && let Ok(command) = inner.end_command(&half, state)
        {
            spawn(repeat_end(Arc::clone(&inner.client), half.clone(), state, command, held));
        }
        Ok(Transacted { half, state, told: Err(error) })
    }

    /// Waits for this producer's earlier transactions with the key or the id, and for the id's back-checks.
    async fn hold(&self, packet: &Packet, key: Option<&str>) -> Vec<Exclusive> {
        let mut held = Vec::new();
        if let Some(key) = key {
            held.push(self.keys.exclusive(lock_name(&packet.topic, key)).await);
        }
        held.push(self.ids.exclusive(lock_name(&packet.topic, &packet.ids[0])).await);
        held
    }
}

/// Ids and keys are unique only within their topic.
fn lock_name(topic: &str, name: &str) -> String {
    format!("{topic} {name}")
}

/// A transaction whose local part may run.
struct Begun {
    half: Sent,
    /// Whether an earlier send with the same id has committed it.
    was_committed: bool,
}

impl Inner {
    fn half_packet(&self, message: Message, key: Option<&str>) -> Result<Packet, Error> {
        if message.properties.get(properties::DELAY).is_some_and(|level| level != "0") {
            return Err(Error::Invalid("a transactional message cannot have a delay level".into()));
        }
        let mut message = message
            .property(properties::TRANSACTION_PREPARED, "true")
            .property(properties::PRODUCER_GROUP, &*self.group);
        if let Some(key) = key {
            message = message.property(properties::TRANSACTION_ORDER_KEY, key);
        }
        message.check(self.settings.body_max)?;
        // A half message may never be published, so its outcome is recorded as unknown.
        drop(self.recorded(std::slice::from_mut(&mut message)));
        let mut packet = Packet::of_message(message, &self.client, &self.settings);
        packet.sys_flag |= sys_flag::TRANSACTION_PREPARED;
        Ok(packet)
    }

    /// Stores the half message, and waits for its turn.
    async fn begin(&self, packet: &Packet, target: &Target, deadline: Deadline) -> Result<Begun, TransactionError> {
        let mut ended: Option<Sent> = None;
        loop {
            let half = match self.deliver(packet.clone(), target.clone(), deadline).await {
                Ok(mut sent) => sent.swap_remove(0),
                Err(error) => {
                    if let Some(half) = error.unconfirmed.first() {
                        self.abandon(packet, half, false).await;
                    }
                    return Err(error.into());
                }
            };
            // De-duplication forgets a half message at its rollback. One that it still knows after its end was committed.
            let was_committed = half.is_duplicate
                && ended.as_ref().is_some_and(|it| it.queue == half.queue && it.offset == half.offset);
            if was_committed || !(half.is_duplicate || half.takes_turns) {
                return Ok(Begun { half, was_committed });
            }
            let Err(error) = self.await_turn(&half, deadline).await else { return Ok(Begun { half, was_committed }) };
            if matches!(error.reason(), Some(Reason::TransactionDecided | Reason::DecisionForgotten)) {
                ended = Some(half);
                continue;
            }
            let is_blocked = error.reason() == Some(Reason::TransactionWaits);
            self.abandon(packet, &half, is_blocked).await;
            return Err(if is_blocked { TransactionError::Blocked } else { error.into() });
        }
    }

    /// Asks the broker until it says that the transaction is open, and that no earlier one with its key is.
    async fn await_turn(&self, half: &Sent, deadline: Deadline) -> Result<(), Error> {
        let clock = &self.client.env.clock;
        let command = self.end_command(half, LocalTransaction::Unknown)?.with_ext(&AskTurn { asks_turn: true });
        let limit_ms = self.settings.timeout.as_millis() as u64;
        let mut last = Error::TimedOut { address: half.queue.broker_name.clone(), limit_ms };
        let mut retry = Retry::every(clock, PAUSE_FIRST).with_backoff(2, PAUSE_MAX);
        let asking = async {
            loop {
                match ask_end(&self.client, &half.queue, command.clone()).await {
                    Err(error) if is_temporary(&error) => last = error,
                    outcome => return outcome,
                }
                retry.pause().await;
            }
        };
        let outcome = clock.timeout(deadline.left(&**clock), asking).await;
        outcome.unwrap_or(Err(last))
    }

    /// Rolls back a half message whose local transaction will not run. One with a chosen id stays open for a repeat or a
    /// back-check, because another call may have committed its local transaction. That cannot be while it `is_blocked`, so
    /// the broker rolls it back if it still is.
    async fn abandon(&self, packet: &Packet, half: &Sent, is_blocked: bool) {
        if packet.has_chosen_id && !is_blocked {
            return;
        }
        let rollback = async {
            let mut command = self.end_command(half, LocalTransaction::Rollback)?;
            if packet.has_chosen_id {
                command = command.with_ext(&AskTurn { asks_turn: true });
            }
            ask_end(&self.client, &half.queue, command).await
        };
        if let Err(error) = rollback.await {
            tracing::debug!(id = half.message_id, %error, "a half message is left to a back-check");
        }
    }

    /// Sends the outcome to the half message's broker. Unlike RocketMQ's clients, it waits for the response.
    async fn end(&self, half: &Sent, state: LocalTransaction) -> Result<(), Error> {
        if state == LocalTransaction::Unknown {
            return Ok(());
        }
        ask_end(&self.client, &half.queue, self.end_command(half, state)?).await
    }

    fn end_command(&self, half: &Sent, state: LocalTransaction) -> Result<Command, Error> {
        let malformed = |what: String| Error::Malformed { address: half.queue.broker_name.clone(), what };
        let (_, position) =
            ids::parse_offset_message_id(&half.offset_message_id).map_err(|error| malformed(error.to_string()))?;
        let half_id = HalfMessageId {
            topic: Some(half.queue.topic.as_str()),
            group: &self.group,
            id: &half.message_id,
            offset: half.offset,
            position: position.0 as i64,
        };
        Ok(half_id.end(state.code(), false))
    }
}

/// Sends an END_TRANSACTION to the master of `queue`. After a failure, the next one may find a newly elected master.
async fn ask_end(client: &Arc<Shared>, queue: &MessageQueue, command: Command) -> Result<(), Error> {
    let outcome = match client.master(&queue.broker_name) {
        Ok(address) => client.ask(&address, command, END_LIMIT).await.map(drop),
        Err(error) => Err(error),
    };
    if outcome.as_ref().is_err_and(|error| is_temporary(error) && error.reason() != Some(Reason::TransactionWaits)) {
        client.refresh_soon(&queue.topic);
    }
    outcome
}

/// Repeats a commit or rollback until the broker has it, and holds the transaction's key and id meanwhile.
async fn repeat_end(client: Arc<Shared>, half: Sent, state: LocalTransaction, command: Command, _held: Vec<Exclusive>) {
    let queue = &half.queue;
    let mut retry = Retry::every(&client.env.clock, PAUSE_FIRST).with_backoff(2, PAUSE_MAX).within(REPEAT_LIMIT);
    loop {
        retry.pause().await;
        match ask_end(&client, queue, command.clone()).await {
            Err(error) if may_repeat(&half, state, &error) && !retry.is_over() => {}
            // A broker that has stored an earlier attempt forgets the outcome at a restart.
            Err(error) if !is_forgotten(&error) => {
                return tracing::warn!(topic = queue.topic, %error, "the broker has not taken a transaction's outcome");
            }
            _ => return,
        }
    }
}

/// Whether to send the outcome `state` again after `error`. A broker that knows no turns may be Apache's, which publishes
/// the message once for each commit that reaches it.
fn may_repeat(half: &Sent, state: LocalTransaction, error: &Error) -> bool {
    let may_duplicate = !half.takes_turns && state == LocalTransaction::Commit && error.outcome_unknown();
    is_temporary(error) && !may_duplicate
}

/// Whether a repeat of an END_TRANSACTION that failed with `error` may succeed.
fn is_temporary(error: &Error) -> bool {
    match error.code() {
        Some(response::SLAVE_NOT_AVAILABLE) => true,
        Some(response::NO_PERMISSION | response::TOPIC_NOT_EXIST) => false,
        _ => error.retryable() && error.reason() != Some(Reason::NoHalfMessage),
    }
}

fn is_forgotten(error: &Error) -> bool {
    error.reason() == Some(Reason::DecisionForgotten)
}

/// Whether the refusal of the outcome `state` shows that no back-check will make the message follow that outcome.
fn overrules(error: &Error, state: LocalTransaction) -> bool {
    let is_gone = error.reason() == Some(Reason::NoHalfMessage) || error.code() == Some(response::TOPIC_NOT_EXIST);
    let has_ended = error.reason() == Some(Reason::TransactionDecided) || is_forgotten(error);
    has_ended || is_gone && state == LocalTransaction::Commit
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
