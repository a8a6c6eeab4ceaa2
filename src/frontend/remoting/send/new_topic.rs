//! Sends that go their own way: the topic or group has to be made and saved.

use std::sync::Arc;

use super::answers::write_answers;
use super::batch::SendBatch;
use super::Incoming;
use crate::actors::state::{QueueCache, Settings};
use crate::broker::flow::SessionFlow;
use crate::broker::send::RetryFacts;
use crate::broker::topics::FirstSend;
use crate::broker::{BrokerError, Effect};
use crate::frontend::remoting::errors::send_refusal;
use crate::frontend::remoting::service::ReplyTo;
use crate::frontend::Backend;
use crate::net::{Answer, Output};
use crate::proto::message::names;

/// Takes a send whose topic is not there, or that goes to a retry topic. It goes to the log at once, before the sends behind it,
/// which find its topic, and whether or not its sender stays. Its answer waits until what it has made is saved.
pub(super) fn send_to_new_topic(
    backend: &Arc<Backend>,
    settings: &Arc<Settings>,
    flow: &SessionFlow,
    incoming: &Incoming<'_>,
    reply: ReplyTo,
    output: &mut Output,
) -> Result<(), BrokerError> {
    let permit = flow.acquire(incoming.body.len() + incoming.properties.len())?;
    let (mut sends, mut effects) = (SendBatch { permit: Some(permit), ..SendBatch::default() }, Vec::new());
    let added = create_and_add(backend, settings, incoming, &mut sends, reply, &mut effects);
    // Also for a send that is refused: the next one finds what this one has made.
    let saved = backend.tables.apply(effects);
    let submitted = backend.node.env.clock.monotonic();
    let appended = added.map(|()| backend.log.writer.append(std::mem::take(&mut sends.records), true));
    let (backend, settings) = (Arc::clone(backend), Arc::clone(settings));
    output.later(Box::pin(async move {
        let saved = saved
            .await
            .map_err(|what| BrokerError::StoreFailed { what: format!("{what}; the message may or may not be stored") });
        let appended = match (appended, saved) {
            (Ok(appended), Ok(())) => appended.await.ok(),
            (Err(error), _) | (_, Err(error)) => return reply.answer(send_refusal(&settings.send, &error)),
        };
        Some(Box::new(move |out: &mut Vec<u8>| {
            super::record_latency(&backend, submitted, &sends);
            let answers = (&sends.answers[..], &sends.unique_keys[..]);
            write_answers(out, &backend, &settings, appended.as_ref(), answers, &mut Vec::new());
            drop(sends);
        }) as Answer)
    }));
    Ok(())
}

fn create_and_add(
    backend: &Backend,
    settings: &Settings,
    incoming: &Incoming<'_>,
    sends: &mut SendBatch,
    reply: ReplyTo,
    effects: &mut Vec<Effect>,
) -> Result<(), BrokerError> {
    let request = incoming.request();
    let group = names::group_of_retry_topic(request.topic)
        .map(|name| (name, backend.tables.groups().find_or_create(name, backend.node.wall(), effects)));
    let first_send = FirstSend {
        topic: request.topic,
        default_topic: &incoming.header.default_topic,
        default_topic_queue_nums: incoming.header.default_topic_queue_nums,
        // Of a unit-mode producer: bit 0 marks a unit topic, bit 1 a retry topic of a unit's group.
        sys_flag: match (incoming.header.unit_mode, group.is_some()) {
            (false, _) => 0,
            (true, false) => 1,
            (true, true) => 2,
        },
    };
    let topic = match &group {
        // A group that may not be made is the plan's refusal; no topic is left behind for it.
        Some((name, None)) => return Err(BrokerError::SendGroupNotExist { group: (*name).to_owned() }),
        _ => backend.tables.topics().create_on_send(first_send, backend.node.wall(), effects)?,
    };
    let retry = group.as_ref().map(|(name, view)| RetryFacts {
        group: view.as_deref(),
        holds_any_lock: backend.tables.locks().holds_any(name, backend.node.now()),
    });
    let mut queues = QueueCache::default();
    sends.add(backend, settings, &mut queues, incoming, &topic, retry, reply)?;
    ensure_dead_letter_topic(backend, sends, effects)?;
    backend.tables.topics().ensure_saved(effects);
    Ok(())
}

/// A message that goes to the dead letters needs their topic in the routes.
fn ensure_dead_letter_topic(
    backend: &Backend,
    sends: &SendBatch,
    effects: &mut Vec<Effect>,
) -> Result<(), BrokerError> {
    for item in &sends.records.items {
        let topic = item.queue.topic();
        if names::is_dlq_topic(topic) {
            backend.tables.topics().ensure(topic, 1, false, 0, backend.node.wall(), effects)?;
        }
    }
    Ok(())
}
