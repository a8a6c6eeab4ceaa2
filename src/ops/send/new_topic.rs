//! Sends whose topic or group has to be created and saved. Each is a batch of its own.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::batch::SendBatch;
use super::{Message, ReplyToken, Sent, Session, Submitted, Writer};
use crate::access::{Caller, User};
use crate::actors::log_writer::Appended;
use crate::actors::state::{Node, QueueCache, Settings, Tables};
use crate::broker::lite::refuse_lite_group;
use crate::broker::send::{RetryFacts, SendRequest};
use crate::broker::topics::FirstSend;
use crate::broker::{BrokerError, Effect};
use crate::env::Point;
use crate::ops::admin::record;
use crate::proto::message::receipt::Origin;
use crate::proto::message::{names, properties};
use crate::store::AppendBatch;

/// The outcome of a send that went to the log writer alone, available once its topic is saved.
pub(crate) struct Finished<R> {
    submitted: Submitted<R>,
    appended: Option<Appended>,
}

impl<R: ReplyToken> Finished<R> {
    /// Calls `respond` with the outcome, if the sender wants a response.
    pub(crate) fn respond(self, node: &Node, respond: impl FnMut(R, &Settings, Result<Sent<'_>, BrokerError>)) {
        self.submitted.finish(node, self.appended.as_ref(), respond);
    }
}

/// Handles a send to a retry topic, or to a topic that does not exist or is not durably saved yet.
///
/// The message goes to the log writer at once, even if the producer disconnects. That keeps it ahead of later sends,
/// which find the topic. The returned future completes when the topic is saved and the message is stored.
pub(super) fn send_to_new_topic<R: ReplyToken>(
    writer: &Writer<'_>,
    settings: &Arc<Settings>,
    Session { flow, caller, .. }: &Session<'_>,
    message: &Message<'_>,
    reply: R,
) -> Result<BoxFuture<'static, Result<Finished<R>, BrokerError>>, BrokerError> {
    let permit = flow.acquire(message.bytes())?;
    let mut batch = SendBatch { permit: Some(permit), ..SendBatch::default() };
    let mut effects = Vec::new();
    let topic = message.request.topic;
    batch.records.needs_sync = names::is_retry_topic(topic);
    // Java's orderly consumer hands a failed message back by such a send.
    let is_handed_back = names::is_retry_topic(topic) && message.request.reconsume_times > 0;
    batch.records.makes_room = is_handed_back && writer.log.store.holds.waits_for_groups();
    let creator =
        caller.filter(|_| !names::is_retry_topic(topic) && writer.tables.topic_directory.get(topic).is_none());
    let user = caller.and_then(Caller::ordinary_user);
    let added = create_and_add(writer, settings, (message, user), &mut batch, reply, &mut effects);
    // Save the created topic or group even if the send was refused, because the next send will find them in memory.
    let saved = writer.tables.apply(effects);
    let at = writer.node.env.clock.monotonic();
    let appended = added.map(|()| writer.log.writer.append_at(Point::FirstSend, std::mem::take(&mut batch.records)));
    creator.inspect(|caller| record::created_by_send(writer.node, writer.log, writer.tables, caller, topic));
    let submitted = Submitted { batch, settings: Arc::clone(settings), at };
    Ok(Box::pin(async move {
        let saved = saved.await;
        let appended = appended?;
        saved.map_err(|what| BrokerError::OutcomeUnknown {
            what: format!("{what}; the message may or may not be stored"),
        })?;
        Ok(Finished { submitted, appended: appended.await.ok() })
    }))
}

fn create_and_add<R: ReplyToken>(
    writer: &Writer<'_>,
    settings: &Settings,
    (message, user): (&Message<'_>, Option<&User>),
    sends: &mut SendBatch<R>,
    reply: R,
    effects: &mut Vec<Effect>,
) -> Result<(), BrokerError> {
    let Writer { node, tables, .. } = writer;
    let request = &message.request;
    let group = names::group_of_retry_topic(request.topic)
        .map(|name| (name, tables.groups().find_or_create(name, node.wall(), effects)));
    if let Some((_, Some(view))) = &group {
        refuse_lite_group(
            view.config(),
            "is a lite group, which reads no retry topic; send the message to its lite topic, as `metaq dlq redrive --to-own-topic` does",
        )?;
    }
    let first_send = FirstSend {
        topic: request.topic,
        default_topic: message.default_topic,
        default_topic_queue_nums: message.default_topic_queue_nums,
        // For a unit-mode producer, bit 0 marks a unit topic, and bit 1 the retry topic of a unit's group.
        sys_flag: match (message.unit_mode, group.is_some()) {
            (false, _) => 0,
            (true, false) => 1,
            (true, true) => 2,
        },
    };
    let pop_retries = group.as_ref().and_then(|(name, _)| pop_retry_topic(node, tables, name, request));
    let message = &match &pop_retries {
        Some(topic) => Message { request: SendRequest { topic, queue_id: 0, ..*request }, ..*message },
        None => Message { ..*message },
    };
    let topic = match &group {
        // If the group may not be created, refuse the send before a retry topic is created for it.
        Some((name, None)) => return Err(BrokerError::SendGroupNotExist { group: (*name).to_owned() }),
        _ if pop_retries.is_some() => {
            tables.topics().ensure(message.request.topic, 1, false, 0, node.wall(), effects)?
        }
        _ => tables.topics().create_on_send_of(user, first_send, node.wall(), effects)?,
    };
    let retry = group.as_ref().map(|(name, view)| RetryFacts {
        group: view.as_deref(),
        holds_any_lock: tables.locks().holds_any(name, node.now()),
    });
    let mut queues = QueueCache::default();
    sends.add(writer, settings, &mut queues, message, (&topic, retry), reply)?;
    ensure_dead_letter_topic(node, tables, &sends.records, effects)?;
    tables.topics().ensure_saved(effects);
    if let (Some(_), Some((name, _))) = (&pop_retries, &group) {
        // Wake the group's long-polling POP receives, which do not know the new retry queue yet.
        tables.ledgers.lines.wake(name);
    }
    Ok(())
}

/// Returns the POP retry topic to which a redriven (redelivered) dead letter must go, if the group consumes its
/// original topic by POP. Such a message is addressed to `%RETRY%group`, which POP consumers do not read.
fn pop_retry_topic(node: &Node, tables: &Tables, group: &str, request: &SendRequest<'_>) -> Option<String> {
    let origin =
        properties::find(request.properties, properties::RETRY_TOPIC).filter(|_| request.reconsume_times == 0)?;
    let pops = tables.receives(group, origin) && !tables.locks().holds_any(group, node.now());
    pops.then(|| Origin::RetryV2.topic(group, origin).into_owned())
}

/// Creates the dead-letter topic of any record that goes to one, so that the topic appears in the routes.
fn ensure_dead_letter_topic(
    node: &Node,
    tables: &Tables,
    records: &AppendBatch,
    effects: &mut Vec<Effect>,
) -> Result<(), BrokerError> {
    for item in &records.items {
        let topic = item.queue.topic();
        if names::is_dlq_topic(topic) {
            tables.topics().ensure(topic, 1, false, 0, node.wall(), effects)?;
        }
    }
    Ok(())
}
