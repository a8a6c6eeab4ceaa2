//! Message tracing: records sends and consumption in the trace topic, in the format of RocketMQ's clients.
//!
//! Entries are written in the background, and never delay a send or a listener. If the buffer is full, new ones are
//! dropped.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::instance::{Client, Shared};
use super::message::Received;
use super::producer::{SendError, Sent};
use super::timing::Deadline;
use super::{Error, Message};
use crate::env::{Clock, spawn};
use crate::proto::message::names::validate_topic;
use crate::proto::message::properties;
use crate::proto::message::system::{TRACE_TOPIC, is_system_topic};
use crate::proto::message::trace::{Trace, TraceKind};

/// The producer group that sends trace messages.
const GROUP: &str = "CLIENT_INNER_TRACE_PRODUCER";
/// The most buffered trace entries. Further ones are dropped.
const WAITING_MAX: usize = 2048;
/// The body size at which a trace message is sent, as in RocketMQ's clients. `KEYS_MAX` limits its index keys likewise.
const BODY_MAX: usize = 128_000;
const KEYS_MAX: usize = 16_000;
/// How long a trace entry waits for others to share its message.
const HOLD: Duration = Duration::from_millis(500);
/// RocketMQ's codes for the message type in a trace.
const PLAIN: i32 = 0;
const HALF: i32 = 1;
const DELAYED: i32 = 3;
/// How long a closing client waits for its last trace entries to be sent.
const FLUSH_LIMIT: Duration = Duration::from_secs(3);

/// Queues trace entries for the task that sends them.
pub(super) struct Tracer {
    topic: String,
    notes: mpsc::Sender<Note>,
    left_out: AtomicU64,
}

enum Note {
    Trace(Box<Trace>),
    /// Signals the sender once all earlier entries have been sent.
    Flush(oneshot::Sender<()>),
}

impl Client {
    /// Sends message traces of this client's producers and push consumers to the cluster's trace topic, for `metaq
    /// message trace` and RocketMQ's tools. Brokers have that topic if `traceTopicEnable` is set. Traces may be lost;
    /// they never hold up sends or deliveries.
    ///
    /// # Errors
    /// [`Error::Invalid`] if tracing is already on.
    pub fn trace(&self) -> Result<(), Error> {
        self.trace_to(TRACE_TOPIC)
    }

    /// As [`Client::trace`], to a topic of your choice.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an illegal name, or if tracing is already on.
    pub fn trace_to(&self, topic: &str) -> Result<(), Error> {
        validate_topic(topic).map_err(|error| Error::Invalid(error.to_string()))?;
        let (notes, noted) = mpsc::channel(WAITING_MAX);
        let tracer = Tracer { topic: topic.to_owned(), notes, left_out: AtomicU64::new(0) };
        if self.shared.tracer.set(tracer).is_err() {
            return Err(Error::Invalid("tracing is already enabled on this client".into()));
        }
        let client = Arc::downgrade(&self.shared);
        let clock = Arc::clone(&self.shared.env.clock);
        spawn(write(client, clock, topic.to_owned(), noted));
        Ok(())
    }
}

impl Tracer {
    fn note(&self, trace: Trace) {
        if self.notes.try_send(Note::Trace(Box::new(trace))).is_err() {
            let left_out = self.left_out.fetch_add(1, Ordering::Relaxed) + 1;
            if left_out.is_power_of_two() {
                tracing::warn!(left_out, "dropping message traces: they arrive faster than they can be sent");
            }
        }
    }

    /// Waits until the queued entries have been sent, for `FLUSH_LIMIT` at most.
    pub async fn flush(&self, clock: &dyn Clock) {
        let (written, waits) = oneshot::channel();
        clock
            .timeout(FLUSH_LIMIT, async {
                if self.notes.send(Note::Flush(written)).await.is_ok() {
                    let _ = waits.await;
                }
            })
            .await;
    }
}

impl Shared {
    /// The tracer for messages of `topic`. `None` if tracing is off, or for the trace topic and system topics.
    fn tracer_for(&self, topic: &str) -> Option<&Tracer> {
        self.tracer.get().filter(|tracer| tracer.topic != topic && !is_system_topic(topic))
    }

    /// Starts the trace of a send of one message or a batch. `text` holds the message's encoded properties.
    pub fn trace_sending(
        &self,
        group: &str,
        topic: &str,
        ids: &[String],
        (text, body_bytes): (&str, usize),
    ) -> Option<Sending> {
        self.tracer_for(topic)?;
        let property = |name| properties::find(text, name);
        let message_type = match property(properties::TRANSACTION_PREPARED) {
            Some("true") => HALF,
            _ if property(properties::DELAY).is_some() => DELAYED,
            _ => PLAIN,
        };
        Some(Sending {
            at: self.env.clock.now().0,
            began: self.env.clock.monotonic(),
            group: group.to_owned(),
            topic: topic.to_owned(),
            message_id: ids.join(","),
            tags: property(properties::TAGS).unwrap_or_default().to_owned(),
            keys: property(properties::KEYS).unwrap_or_default().to_owned(),
            body_bytes: body_bytes as i64,
            message_type,
        })
    }

    /// Completes the trace of a send with its result.
    pub fn trace_sent(&self, sending: Sending, result: &Result<Vec<Sent>, SendError>) {
        let Some(tracer) = self.tracer.get() else { return };
        let first = result.as_ref().unwrap_or_else(|error| &error.unconfirmed).first();
        let region = match first {
            // The broker has turned tracing off in its response.
            Some(Sent { trace_region: None, .. }) => return,
            Some(Sent { trace_region: Some(region), .. }) => region.clone(),
            None => String::new(),
        };
        let store_host = first.and_then(|sent| self.master(&sent.queue.broker_name).ok());
        tracer.note(Trace {
            at: sending.at,
            group: sending.group,
            message_id: sending.message_id,
            keys: sending.keys,
            kind: TraceKind::Sent {
                region,
                topic: sending.topic,
                tags: sending.tags,
                store_host: store_host.unwrap_or_default(),
                body_bytes: sending.body_bytes,
                took_ms: self.env.clock.monotonic().saturating_sub(sending.began).as_millis() as i64,
                message_type: sending.message_type,
                offset_message_id: first.map(|sent| sent.offset_message_id.clone()).unwrap_or_default(),
                success: result.is_ok(),
                client_host: self.env.net.own_address().to_string(),
            },
        });
    }

    /// Traces the start of a listener call. Skips messages that the broker has marked as not to be traced.
    pub fn trace_consuming(&self, group: &str, batch: &[Arc<Received>]) -> Option<Consuming> {
        let tracer = self.tracer_for(&batch.first()?.topic)?;
        let request_id = self.keys.next(self.env.clock.now());
        let is_traced = |message: &&Arc<Received>| message.property(properties::TRACE_ON) != Some("false");
        let messages: Vec<Arc<Received>> = batch.iter().filter(is_traced).cloned().collect();
        for message in &messages {
            tracer.note(Trace {
                at: self.env.clock.now().0,
                group: group.to_owned(),
                message_id: message.message_id(),
                keys: message.property(properties::KEYS).unwrap_or_default().to_owned(),
                kind: TraceKind::Consuming {
                    region: message.property(properties::MSG_REGION).unwrap_or_default().to_owned(),
                    request_id: request_id.clone(),
                    retry_times: message.reconsume_times,
                    client_host: self.id.clone(),
                },
            });
        }
        Some(Consuming { group: group.to_owned(), request_id, messages })
    }

    /// Traces the end of a listener call.
    pub fn trace_consumed(&self, consuming: Consuming, code: ConsumeCode, took: Duration) {
        let Some(tracer) = self.tracer.get() else { return };
        for message in &consuming.messages {
            tracer.note(Trace {
                at: self.env.clock.now().0,
                group: consuming.group.clone(),
                message_id: message.message_id(),
                keys: message.property(properties::KEYS).unwrap_or_default().to_owned(),
                kind: TraceKind::Consumed {
                    request_id: consuming.request_id.clone(),
                    took_ms: (took.as_millis() / consuming.messages.len().max(1) as u128) as i64,
                    success: code == ConsumeCode::Success,
                    code: code as i32,
                },
            });
        }
    }
}

/// The trace data of a send in flight.
pub(super) struct Sending {
    at: i64,
    began: Duration,
    group: String,
    topic: String,
    message_id: String,
    tags: String,
    keys: String,
    body_bytes: i64,
    message_type: i32,
}

/// The trace data of a running listener call.
pub(super) struct Consuming {
    group: String,
    request_id: String,
    messages: Vec<Arc<Received>>,
}

/// The result of a listener call, as RocketMQ's traces encode it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConsumeCode {
    Success = 0,
    TimedOut = 1,
    Failed = 4,
}

/// Batches trace entries and sends them to `topic`, until the client is dropped.
async fn write(client: Weak<Shared>, clock: Arc<dyn Clock>, topic: String, mut notes: mpsc::Receiver<Note>) {
    while let Some(note) = notes.recv().await {
        let deadline = Deadline::after(&*clock, HOLD);
        let mut batch = Batch::default();
        let mut flush = None;
        let mut next = Some(note);
        while let Some(note) = next.take() {
            match note {
                Note::Trace(trace) => batch.add(&trace),
                Note::Flush(written) => flush = Some(written),
            }
            if flush.is_none() && !batch.is_full() {
                next = clock.timeout(deadline.left(&*clock), notes.recv()).await.flatten();
            }
        }
        let Some(client) = client.upgrade() else { return };
        batch.send(Client { shared: client }, &topic).await;
        if let Some(written) = flush {
            let _ = written.send(());
        }
    }
}

/// The trace entries that are sent in one message.
#[derive(Default)]
struct Batch {
    body: String,
    keys: BTreeSet<String>,
    keys_bytes: usize,
}

impl Batch {
    fn add(&mut self, trace: &Trace) {
        trace.encode(&mut self.body);
        for key in trace.message_id.split(',').chain(trace.keys.split(' ')).filter(|key| !key.is_empty()) {
            if self.keys.insert(key.to_owned()) {
                self.keys_bytes += key.len() + 1;
            }
        }
    }

    fn is_full(&self) -> bool {
        self.body.len() >= BODY_MAX || self.keys_bytes >= KEYS_MAX
    }

    async fn send(self, client: Client, topic: &str) {
        if self.body.is_empty() {
            return;
        }
        let message = self.keys.into_iter().fold(Message::new(topic, self.body), |message, key| message.key(key));
        let sent = client.producer(GROUP).send_internal(message).await;
        if let Err(error) = sent {
            tracing::debug!(topic, %error, "cannot send message traces");
        }
    }
}
