//! Sends: each is checked and encoded into its final record by the session; all sends of one read go to the log writer
//! in one message and are answered with one write.

mod answers;
mod batch;
mod new_topic;

use std::cell::RefCell;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use slab::Slab;

use crate::actors::log_writer::{Appended, Inbox, Ticket};
use crate::actors::state::Settings;
use crate::broker::send::{EntryCode, SendRequest};
use crate::broker::BrokerError;
use crate::frontend::remoting::errors::send_refusal;
use crate::frontend::remoting::service::{BrokerConnection, ReplyTo};
use crate::frontend::Backend;
use crate::net::Output;
use crate::proto::message::{names, properties};
use crate::proto::remoting::requests::SendHeader;
use crate::proto::remoting::{Head, RawFrame, Response};
use crate::store::{FlushMode, TagsCode};
use answers::write_answers;
use batch::SendBatch;
use new_topic::send_to_new_topic;

/// The sends of one connection: those gathered from one read, and those on their way.
#[derive(Default)]
pub struct Sends {
    /// Those whose answers wait for what the flush mode promises.
    waiting: SendBatch,
    /// Those that do not want to wait for disk or slaves where others do (`WAIT` is `false`).
    hasty: SendBatch,
    settings: Option<Arc<Settings>>,
    /// With the log writer, by their tickets, each with the time when it was submitted.
    on_their_way: Slab<(SendBatch, Arc<Settings>, Duration)>,
    inbox: Arc<Inbox>,
    /// Room for what the inbox holds.
    arrived: Vec<(Ticket, Option<Appended>)>,
    /// Room for the message ids of an answer.
    message_ids: Vec<u8>,
}

thread_local! {
    /// The properties of the send at hand, their JSON escapes undone.
    static UNESCAPED: RefCell<String> = const { RefCell::new(String::new()) };
}

impl Sends {
    /// Hands the gathered sends to the log writer.
    pub(super) fn submit(&mut self, backend: &Backend, output: &mut Output) {
        let Some(settings) = self.settings.take() else { return };
        for (wait, gathered) in [(true, &mut self.waiting), (false, &mut self.hasty)] {
            if gathered.answers.is_empty() {
                continue;
            }
            let mut batch = std::mem::take(gathered);
            let (records, results) = (std::mem::take(&mut batch.records), std::mem::take(&mut batch.results));
            let ticket = self.on_their_way.insert((batch, Arc::clone(&settings), backend.node.env.clock.monotonic()));
            backend.log.writer.append_for(&self.inbox, ticket, records, results, wait);
            output.outstanding += 1;
        }
    }

    /// Writes the answers that have arrived; `false` if there is none.
    pub(super) fn answer(&mut self, backend: &Backend, cx: &mut Context<'_>, output: &mut Output) -> bool {
        self.inbox.take(cx, &mut self.arrived);
        let progress = !self.arrived.is_empty();
        for (ticket, appended) in self.arrived.drain(..) {
            let (mut batch, settings, submitted) = self.on_their_way.remove(ticket);
            record_latency(backend, submitted, &batch);
            output.outstanding -= 1;
            let answers = (&batch.answers[..], &batch.unique_keys[..]);
            let out = &mut output.bytes;
            write_answers(out, backend, &settings, appended.as_ref(), answers, &mut self.message_ids);
            if let Some(Appended { batch: records, results, .. }) = appended {
                (batch.records, batch.results) = (records, results);
                batch.retire();
            }
        }
        progress
    }
}

/// All sends of a batch share one latency, so measuring costs two clock reads a batch.
fn record_latency(backend: &Backend, submitted: Duration, batch: &SendBatch) {
    backend
        .node
        .statistics
        .put_latency
        .record(backend.node.env.clock.monotonic().saturating_sub(submitted), batch.answers.len());
}

/// A send as it came.
struct Incoming<'a> {
    header: SendHeader<'a>,
    properties: &'a str,
    body: &'a [u8],
    client_version: i32,
    peer: SocketAddr,
}

impl Incoming<'_> {
    fn request(&self) -> SendRequest<'_> {
        SendRequest {
            topic: &self.header.topic,
            queue_id: self.header.queue_id,
            sys_flag: self.header.sys_flag,
            properties: self.properties,
            reconsume_times: self.header.reconsume_times,
            max_reconsume_times: self.header.max_reconsume_times,
            body: self.body,
            client_version: self.client_version,
            peer: self.peer,
        }
    }
}

/// Takes a send. It is answered when its batch is, or refused at once.
pub(super) fn take(
    backend: &Arc<Backend>,
    connection: &mut BrokerConnection,
    head: &Head<'_>,
    frame: &RawFrame<'_>,
    reply: ReplyTo,
    output: &mut Output,
) {
    let header = match SendHeader::decode(head.code, &head.ext) {
        Ok(header) => header,
        Err(error) => return reply.write(&mut output.bytes, &Response::from(error)),
    };
    let settings = Arc::clone(connection.sends.settings.get_or_insert_with(|| backend.node.settings()));
    let taken = UNESCAPED.with_borrow_mut(|unescaped| {
        let properties = header.properties.str_in(unescaped);
        let (client_version, peer) = (head.version, connection.peer);
        let incoming = Incoming { header, properties, body: frame.body, client_version, peer };
        match gather(backend, connection, &settings, &incoming, reply)? {
            Taken::Yes => Ok(()),
            Taken::NeedsTopic => send_to_new_topic(backend, &settings, &connection.flow, &incoming, reply, output),
        }
    });
    if let Err(error) = taken {
        reply.write(&mut output.bytes, &send_refusal(&settings.send, &error));
    }
}

enum Taken {
    Yes,
    NeedsTopic,
}

fn gather(
    backend: &Backend,
    connection: &mut BrokerConnection,
    settings: &Settings,
    incoming: &Incoming<'_>,
    reply: ReplyTo,
) -> Result<Taken, BrokerError> {
    let request = incoming.request();
    settings.send.precheck(&request, || backend.node.wall())?;
    if names::is_retry_topic(request.topic) {
        return Ok(Taken::NeedsTopic);
    }
    let Some(topic) = connection.topics.get(&backend.tables.topic_directory, request.topic) else {
        return Ok(Taken::NeedsTopic);
    };
    let waits = backend.log.store.flush_mode() == FlushMode::Sync || backend.replication.ha.quorum().waits();
    // Whoever runs a local transaction believes that its half message is safe.
    let hasty = waits
        && properties::find(incoming.properties, properties::WAIT) == Some("false")
        && properties::find(incoming.properties, properties::TRANSACTION_PREPARED).is_none();
    let sends = if hasty { &mut connection.sends.hasty } else { &mut connection.sends.waiting };
    if sends.answers.capacity() == 0 {
        *sends = SendBatch::reused();
    }
    let bytes = incoming.body.len() + incoming.properties.len();
    match &mut sends.permit {
        Some(permit) => permit.grow(bytes)?,
        none => *none = Some(connection.flow.acquire(bytes)?),
    }
    let added = sends.add(backend, settings, &mut connection.queues, incoming, topic, None, reply);
    if let (Err(_), Some(permit)) = (&added, &mut sends.permit) {
        permit.shrink(bytes);
    }
    added.map(|()| Taken::Yes)
}

/// What the writer is told about the queue entry.
pub fn tags_code(entry_code: EntryCode) -> TagsCode {
    match entry_code {
        EntryCode::Tag(code) => TagsCode::Fixed(code),
        EntryCode::DeliverAfter(millis) => TagsCode::DeliverAfter(millis),
    }
}
