//! Sends. The session checks each send and encodes it into its final record. All sends of one socket read form one batch
//! for the log writer.
//!
//! A front end calls [`Sends::take`] for each send, [`Sends::submit`] after each read, and [`Sends::poll`] whenever its task
//! wakes. `R` is its token for where a response goes.

mod batch;
mod new_topic;
mod outcome;

use std::cell::RefCell;
use std::fmt::Display;
use std::sync::Arc;
use std::task::Context;
use std::thread::LocalKey;

use futures::future::BoxFuture;
use slab::Slab;

use self::batch::SendBatch;
pub(crate) use self::batch::Spare;
pub(crate) use self::new_topic::Finished;
use self::new_topic::send_to_new_topic;
pub(crate) use self::outcome::Sent;
use self::outcome::Submitted;
use crate::access::Caller;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::broker::transaction_checker::HalfMessages;
use crate::actors::log_writer::{Appended, Inbox, Quorum, Ticket};
use crate::actors::state::{Log, Node, QueueCache, Settings, Tables};
use crate::broker::BrokerError;
use crate::broker::admin::losses::{Loss, Losses};
use crate::broker::admin::statistics::Protocol;
use crate::broker::directory::Cache;
use crate::broker::flow::SessionFlow;
use crate::broker::send::{EntryCode, SendRequest};
use crate::broker::topics::TopicView;
use crate::config::retirement;
use crate::env::{Canary, ConnectionId, Millis};
use crate::proto::message::{names, properties};
use crate::store::{FlushMode, TagsCode};

/// The parts of a broker that sends use.
pub(crate) struct Writer<'a> {
    pub node: &'a Node,
    pub log: &'a Log,
    pub tables: &'a Tables,
    pub quorum: &'a Quorum,
    pub half_messages: &'a HalfMessages,
    pub timer: &'a TimerStatus,
}

/// A connection's lookup caches for sends, and its budget of bytes in flight.
pub(crate) struct Session<'a> {
    pub topics: &'a mut Cache<TopicView>,
    pub queues: &'a mut QueueCache,
    pub flow: &'a SessionFlow,
    /// The authenticated caller of this send; `None` if access control is off.
    pub caller: Option<&'a Caller>,
}

/// A producer's send request: one message, or a client batch.
pub(crate) struct Message<'a> {
    pub request: SendRequest<'a>,
    /// The producer group's name; empty for gRPC clients.
    pub producer_group: &'a str,
    /// The connection whose heartbeats name the producer.
    pub connection: ConnectionId,
    /// RocketMQ's message flag, an integer that only the application interprets.
    pub flag: i32,
    pub born_timestamp: Millis,
    /// Whether the body is a client batch of several messages.
    pub batch: bool,
    /// The topic that serves as the template if the message's topic has to be created.
    pub default_topic: &'a str,
    pub default_topic_queue_nums: i32,
    pub unit_mode: bool,
}

impl Message<'_> {
    fn bytes(&self) -> usize {
        self.request.body.len() + self.request.properties.len()
    }
}

/// A front end's token that identifies where the response to a send goes.
pub(crate) trait ReplyToken: Copy + Send + 'static {
    const PROTOCOL: Protocol = Protocol::Remoting;

    /// Whether the producer expects a response; `false` for a one-way send.
    fn wants_response(&self) -> bool;

    /// This thread's buffers of finished batches. A `thread_local!` cannot be generic, so each front end declares one.
    fn spare() -> &'static LocalKey<RefCell<Spare<Self>>>;
}

/// How the outcome of an accepted send will be delivered.
pub(crate) enum Taken<R> {
    /// The send is in the connection's batch, and [`Sends::poll`] reports its outcome.
    Batched,
    /// The send went to the log writer alone, because its topic or group may have to be created. The future yields its
    /// outcome.
    Alone(BoxFuture<'static, Result<Finished<R>, BrokerError>>),
}

/// The sends of one connection: those gathered from one read, and those at the log writer.
pub struct Sends<R> {
    /// The gathered sends whose responses wait for the configured fsync and replication.
    waiting: SendBatch<R>,
    /// The gathered sends with `WAIT=false`, whose responses do not wait for the fsync or for slaves.
    no_wait: SendBatch<R>,
    /// The broker's settings, looked up once per socket read.
    settings: Option<Arc<Settings>>,
    /// The batches at the log writer, by the ticket with which it reports each result.
    submitted: Slab<Submitted<R>>,
    inbox: Arc<Inbox>,
    /// A reusable buffer for the results taken from `inbox`.
    arrived: Vec<(Ticket, Option<Appended>)>,
}

impl<R> Default for Sends<R> {
    fn default() -> Self {
        Sends {
            waiting: Default::default(),
            no_wait: Default::default(),
            settings: Default::default(),
            submitted: Default::default(),
            inbox: Default::default(),
            arrived: Default::default(),
        }
    }
}

impl<R: ReplyToken> Sends<R> {
    /// Checks a send and encodes its records into the current batch. After an error, nothing of the send is stored.
    #[inline]
    pub(crate) fn take(
        &mut self,
        writer: &Writer<'_>,
        session: Session<'_>,
        message: &Message<'_>,
        reply: R,
    ) -> Result<Taken<R>, BrokerError> {
        let Writer { node, tables, .. } = writer;
        let request = &message.request;
        let settings = &*self.settings.get_or_insert_with(|| node.settings());
        settings.send.precheck(request, || node.wall())?;
        if retirement::is_closed(settings) {
            return Err(BrokerError::BrokerNotWritable { address: settings.send.address.clone() });
        }
        let known = match names::is_retry_topic(request.topic) {
            true => None,
            false => session.topics.get(&tables.topic_directory, request.topic),
        };
        let Some(topic) = known.filter(|topic| !tables.is_unconfirmed(topic.name(), request.queue_id)) else {
            return send_to_new_topic(writer, settings, &session, message, reply).map(Taken::Alone);
        };
        let batch = if skips_wait(writer, settings, message) { &mut self.no_wait } else { &mut self.waiting };
        if batch.responses.capacity() == 0 {
            *batch = SendBatch::reused();
        }
        let bytes = message.bytes();
        match &mut batch.permit {
            Some(permit) => permit.grow(bytes)?,
            none => *none = Some(session.flow.acquire(bytes)?),
        }
        let added = batch.add(writer, settings, session.queues, message, (topic, None), reply);
        if let (Err(_), Some(permit)) = (&added, &mut batch.permit) {
            permit.shrink(bytes);
        }
        added.map(|()| Taken::Batched)
    }

    /// Whether none of this connection's sends is at the log writer.
    pub(crate) fn is_idle(&self) -> bool {
        self.submitted.is_empty()
    }

    /// Hands the gathered sends to the log writer. Returns the number of batches.
    pub(crate) fn submit(&mut self, node: &Node, log: &Log) -> usize {
        let Some(settings) = self.settings.take() else { return 0 };
        let mut batches = 0;
        for (wait, gathered) in [(true, &mut self.waiting), (false, &mut self.no_wait)] {
            if gathered.responses.is_empty() {
                continue;
            }
            let mut batch = std::mem::take(gathered);
            let records = std::mem::take(&mut batch.records);
            let results = std::mem::take(&mut batch.results);
            let settings = Arc::clone(&settings);
            let at = node.env.clock.monotonic();
            let ticket = self.submitted.insert(Submitted { batch, settings, at });
            log.writer.append_for(&self.inbox, ticket, records, results, wait);
            batches += 1;
        }
        batches
    }

    /// Calls `respond` for each send that the log writer is done with, in order, and has the task woken when there are more.
    /// Returns the number of batches.
    pub(crate) fn poll(
        &mut self,
        node: &Node,
        cx: &mut Context<'_>,
        mut respond: impl FnMut(R, &Settings, Result<Sent<'_>, BrokerError>),
    ) -> usize {
        self.inbox.take(cx, &mut self.arrived);
        let batches = self.arrived.len();
        for (ticket, appended) in self.arrived.drain(..) {
            let submitted = self.submitted.remove(ticket);
            submitted.finish(node, appended.as_ref(), &mut respond);
            if let Some(Appended { batch: records, results, .. }) = appended {
                let mut batch = submitted.batch;
                batch.records = records;
                batch.results = results;
                batch.retire();
            }
        }
        batches
    }
}

/// Whether a send is acknowledged without waiting for the fsync and replication, as its property `WAIT=false` asks.
/// Some client libraries set that by mistake, so it takes effect only if the operator allows it (INV-FO-3).
#[inline]
fn skips_wait(Writer { node, log, quorum, .. }: &Writer<'_>, settings: &Settings, message: &Message<'_>) -> bool {
    let find = |name| properties::find(message.request.properties, name);
    let asks_to_skip = || {
        let others_wait = log.store.flush_mode() == FlushMode::Sync || quorum.waits();
        others_wait && find(properties::WAIT).is_some_and(properties::is_false)
    };
    // A half message always waits, because the producer runs its local transaction trusting that the message is
    // durable.
    let is_half = || find(properties::TRANSACTION_PREPARED).is_some();
    crate::sometimes!(asks_to_skip() && is_half(), "a half message waited in spite of WAIT=false");

    let is_allowed = settings.config.allow_unconfirmed_sends || node.env.canary(Canary::ClientChoosesDurability);
    crate::sometimes!(!is_allowed && asks_to_skip(), "a send waited in spite of WAIT=false");
    is_allowed && asks_to_skip() && !is_half()
}

/// Records a refused one-way send in the log, the metrics and the health report, because its producer gets no response.
/// `group` is empty if the producer is unknown, or has not proved its name.
#[cold]
pub(crate) fn note_refused_one_way(node: &Node, group: &str, reason: &dyn Display) {
    node.statistics.broker.failed_puts.add(1);
    note_lost_one_way(&node.losses, group, reason, node.now());
}

/// The part of [`note_refused_one_way`] that needs no open store.
#[cold]
pub(crate) fn note_lost_one_way(losses: &Losses, group: &str, reason: &dyn Display, now: Millis) {
    if losses.add(Loss::OneWaySend, group, 1, now) {
        let reason = format!("{:.300}", reason.to_string());
        tracing::warn!(group = format!("{group:.255}"), reason, "a one-way send was refused, and is lost");
    }
}

/// Converts the tag hash or delay of a checked send into the tags code that the log writer stores in the consume queue
/// entry.
pub(crate) fn tags_code(entry_code: EntryCode) -> TagsCode {
    match entry_code {
        EntryCode::Tag(code) => TagsCode::Fixed(code),
        EntryCode::DeliverAfter(millis) => TagsCode::DeliverAfter(millis),
    }
}
