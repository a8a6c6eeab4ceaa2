//! SendMessage: stores each message in this broker's log, or forwards it to the master of its queue.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::Context;
use std::thread::LocalKey;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use slab::Slab;
use tokio::sync::oneshot;

use super::calls::Call;
use super::links::{Link, WRITE_LIMIT_MS, unreadable};
use super::targets::Targets;
use super::{keys, members, places, status};
use crate::access::{Actions, Need};
use crate::actors::address::Stopping;
use crate::actors::log_writer::Durability;
use crate::actors::state::{Log, Node, QueueCache};
use crate::broker::BrokerError;
use crate::broker::admin::statistics::Protocol;
use crate::broker::directory::Cache;
use crate::broker::flow::SessionFlow;
use crate::broker::send::SendRequest;
use crate::broker::topics::TopicView;
use crate::broker::transaction::sender::can_record;
use crate::frontend::callers::{SEND_WAIT_MAX, pace};
use crate::ops::send::{Message, ReplyToken, Sends, Sent, Session, Spare, Taken};
use crate::proto::grpc::handles::TransactionHandle;
use crate::proto::grpc::inbound::{self, Checked, Limits};
use crate::proto::grpc::kinds::message_type;
use crate::proto::grpc::{Resource, SendMessageRequest, SendMessageResponse, SendResultEntry, Status, code, frame};
use crate::proto::message::{ids, properties};
use crate::proto::remoting::requests::{SendHeader, SendNames, SendResponse, StoredAs};
use crate::proto::remoting::{Command, Text, request, response, version};

/// Maximum number of messages in one request.
const MESSAGES_MAX: usize = 1024;
/// How many bytes a request may have beyond the largest message body: for properties, names and framing.
const ENVELOPE_BYTES: usize = 64 << 10;
/// Maximum number of topics for which a connection caches handles and a round-robin position.
const TOPICS_MAX: usize = 64;

thread_local! {
    static SPARE: RefCell<Spare<Waiter>> = const { Spare::new() };
}

/// A key of [`Sending::waiters`].
#[derive(Clone, Copy)]
struct Waiter(usize);

impl ReplyToken for Waiter {
    const PROTOCOL: Protocol = Protocol::Grpc;

    fn wants_response(&self) -> bool {
        true
    }

    fn spare() -> &'static LocalKey<RefCell<Spare<Waiter>>> {
        &SPARE
    }
}

/// A message that is in a broker's log.
struct Stored {
    /// The response code of the remoting protocol, which says whether the message is durable.
    code: i32,
    queue_offset: i64,
    position: i64,
    recall_handle: String,
}

type Outcome = Result<Stored, Status>;

/// The sends of one connection to this broker's log.
pub(super) struct Sending {
    sends: Sends<Waiter>,
    waiters: Slab<oneshot::Sender<Outcome>>,
    topics: Cache<TopicView>,
    queues: QueueCache,
    flow: SessionFlow,
    /// For each topic, the queue that was used last.
    turns: BTreeMap<String, usize>,
}

impl Sending {
    pub(super) fn new(node: &Node) -> Sending {
        let flow = SessionFlow::new(node.settings().config.in_flight_bytes_per_session, node.flow.clone());
        Sending {
            sends: Default::default(),
            waiters: Default::default(),
            topics: Default::default(),
            queues: Default::default(),
            flow,
            turns: Default::default(),
        }
    }

    pub(super) fn submit(&mut self, node: &Node, log: &Log) {
        self.sends.submit(node, log);
    }

    /// Wakes the calls whose messages the log writer has completed.
    pub(super) fn respond(&mut self, node: &Node, cx: &mut Context<'_>) {
        self.sends.poll(node, cx, |Waiter(key), _, sent| drop(self.waiters.remove(key).send(stored(sent))));
    }

    fn next_turn(&mut self, node: &Node, topic: &str) -> usize {
        if let Some(turn) = self.turns.get_mut(topic) {
            *turn = turn.wrapping_add(1);
            return *turn;
        }
        if self.turns.len() >= TOPICS_MAX {
            (self.turns, self.topics, self.queues) = Default::default();
        }
        *self.turns.entry(topic.to_owned()).or_insert(node.env.rng.next_u64() as usize >> 1)
    }
}

fn stored(sent: Result<Sent<'_>, BrokerError>) -> Outcome {
    let sent = sent?;
    let code = match sent.durability {
        Durability::AsPromised => response::SUCCESS,
        Durability::SyncTimedOut => response::FLUSH_DISK_TIMEOUT,
        Durability::ReplicationTimedOut => response::FLUSH_SLAVE_TIMEOUT,
        Durability::NotReplicated => response::SLAVE_NOT_AVAILABLE,
        Durability::SyncFailed => response::SYSTEM_ERROR,
    };
    let position = sent.positions().next().map_or(-1, |position| position.0 as i64);
    let recall_handle = sent.recall_handle.unwrap_or_default().into_owned();
    Ok(Stored { code, queue_offset: sent.queue_offset.0 as i64, position, recall_handle })
}

pub(super) fn body_bytes_max(node: &Node) -> usize {
    (node.settings().send.body_bytes_max as usize).min(frame::MESSAGE_BYTES_MAX - ENVELOPE_BYTES)
}

/// SendMessage. If one message fails validation, none is stored. After that, each has its own result.
pub(super) async fn send(mut call: Call, request: SendMessageRequest) -> Result<SendMessageResponse, Status> {
    let corrupted =
        || Status::refusal(code::MESSAGE_CORRUPTED, "a send needs at least one message, and all of one topic");
    let topic = call.topic(&request.messages.first().ok_or_else(corrupted)?.topic)?;
    if request.messages.iter().any(|message| Resource::name_of(&message.topic) != topic) {
        return Err(corrupted());
    }
    call.require([Need::topic(topic, Actions::PUB)])?;
    call.check_namespaces(request.messages[1..].iter().flat_map(|message| &message.topic))?;
    let messages = check(&mut call, topic, &request)?;

    let is_ordered = messages.iter().any(|message| message.group_hash.is_some());
    let route = places::route_to_send(call.backend(), topic, is_ordered).await?;
    let holders = places::holders(&route);
    let targets = Targets::of(&call, topic, &route, &holders)?;
    let is_any = |kind| messages.iter().any(|message| message.kind == kind);
    let only = places::topic_type(&call, topic, &holders).await?;
    if let Some(only) = only
        && let Some(other) = messages.iter().find(|message| message.kind != only)
    {
        let [only, other] = [only, other.kind].map(message_type::name);
        let why = format!("topic `{topic}` takes {only} messages, this one is {other}");
        return Err(Status::refusal(code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, why));
    }
    let is_untyped = only.is_none() && call.node().settings().config.enable_topic_message_type_check;
    if is_untyped && is_any(message_type::LITE) {
        let why = format!("topic `{topic}` does not have the type LITE, so it has no lite topics");
        return Err(Status::refusal(code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, why));
    }
    if is_untyped && is_any(message_type::FIFO) && !Box::pin(keys::keep_order(&call, topic, &route)).await? {
        let why = format!(
            "topic `{topic}` is not ordered, so a message group would keep no order: give it key queues with \
             `metaq topic order {topic} --fix BROKER:N`"
        );
        return Err(Status::refusal(code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, why));
    }
    if is_any(message_type::TRANSACTION) {
        Box::pin(members::note_half(&call.client, topic)).await?;
    }

    let turn = call.connection.sending.lock().next_turn(call.node(), topic);
    let mut names = Vec::new();
    let mut pending = Vec::new();
    for message in &messages {
        let (broker_name, queue_id, link) = targets.pick(message.group_hash, turn).await;
        names.push(broker_name);
        let outcome = match link {
            Ok(None) => match await_turn(&call, message).await {
                Ok(()) => store(&call, topic, queue_id, message),
                Err(error) => std::future::ready(Err(error.into())).boxed(),
            },
            Ok(Some(link)) => forward(&call, link, (topic, broker_name, queue_id), message).boxed(),
            Err(status) => std::future::ready(Err(status)).boxed(),
        };
        pending.push(targets.watch(broker_name, outcome));
    }
    let outcomes = join_all(pending).await;
    let entries: Vec<_> =
        outcomes.into_iter().zip(&messages).zip(&names).map(|((it, of), at)| entry(of, at, it)).collect();
    for (status, broker_name) in entries.iter().flat_map(|entry| &entry.status).zip(names) {
        targets.on_result(broker_name, status);
    }
    Ok(SendMessageResponse { status: Some(Status::of_all(entries.iter().flat_map(|entry| &entry.status))), entries })
}

fn check(call: &mut Call, topic: &str, request: &SendMessageRequest) -> Result<Vec<Checked>, Status> {
    if request.messages.len() > MESSAGES_MAX {
        return Err(Status::refusal(code::PAYLOAD_TOO_LARGE, format!("a send has at most {MESSAGES_MAX} messages")));
    }
    let node = call.node();
    let config = &call.node().settings().config;
    let limits = Limits {
        body_bytes_max: body_bytes_max(node),
        delay_ms_max: i64::try_from(config.max_delay_time_mills).unwrap_or(i64::MAX),
        properties_max: config.user_property_max_num,
        property_bytes_max: config.max_user_property_size,
        group_bytes_max: config.max_message_group_size.checked_sub(1).unwrap_or(usize::MAX),
        now: node.wall(),
    };
    let mut messages = Vec::with_capacity(request.messages.len());
    let mut bytes = 0;
    for message in &request.messages {
        let mut checked = inbound::message(topic, message, &limits)?;
        // Record the sender's id: if its Telemetry stream goes to another broker, the master may not know it by this
        // connection.
        if checked.kind == message_type::TRANSACTION && can_record(&call.client.name, &checked.properties) {
            properties::append(&mut checked.properties, properties::TRANSACTION_SENDER, &call.client.name);
        }
        bytes += checked.body.len();
        if bytes > frame::MESSAGE_BYTES_MAX {
            return Err(Status::refusal(
                code::MESSAGE_BODY_TOO_LARGE,
                "the bodies of one send unpack to more than 16 MiB",
            ));
        }
        call.permit.grow(checked.properties.len() + checked.body.len().saturating_sub(message.body.len()))?;
        messages.push(checked);
    }
    Ok(messages)
}

/// Waits for the user's rate limit, for at most half of the client's remaining time. Forwarded messages are counted by
/// their master.
async fn await_turn(call: &Call, message: &Checked) -> Result<(), BrokerError> {
    let node = call.node();
    let half_left = call.deadline.map(|deadline| Duration::from_millis(deadline.since(node.now()) / 2));
    let patience = half_left.map_or(SEND_WAIT_MAX, |half| half.min(SEND_WAIT_MAX));
    let wait = pace(node, &call.meter, call.caller(), message.body.len() + message.properties.len(), patience)?;
    if !wait.is_zero() {
        node.env.clock.sleep(wait).await;
    }
    Ok(())
}

/// Appends a message to the connection's batch at once. The future yields its outcome.
fn store(call: &Call, topic: &str, queue_id: i32, checked: &Checked) -> BoxFuture<'static, Outcome> {
    let request = SendRequest {
        topic,
        queue_id,
        sys_flag: checked.sys_flag,
        properties: &checked.properties,
        reconsume_times: 0,
        max_reconsume_times: None,
        body: &checked.body,
        client_version: version::CURRENT,
        peer: call.connection.peer,
    };
    // A gRPC send names no default topic, so it never creates its topic.
    let message = Message {
        request,
        producer_group: "",
        connection: call.client.id,
        flag: 0,
        born_timestamp: checked.born,
        batch: false,
        default_topic: "",
        default_topic_queue_nums: 0,
        unit_mode: false,
    };
    let Sending { sends, waiters, topics, queues, flow, .. } = &mut *call.connection.sending.lock();
    match sends.take(
        &call.backend().writer(),
        Session { topics, queues, flow, caller: call.caller() },
        &message,
        Waiter(waiters.vacant_key()),
    ) {
        Ok(Taken::Batched) => {
            let (waiter, outcome) = oneshot::channel();
            waiters.insert(waiter);
            outcome.map(|outcome| outcome.unwrap_or_else(|_| Err(BrokerError::from(Stopping).into()))).boxed()
        }
        Ok(Taken::Alone(finished)) => {
            let node = Arc::clone(&call.backend().node);
            Box::pin(async move {
                let mut outcome = Err(BrokerError::from(Stopping).into());
                finished.await?.respond(&node, |_, _, sent| outcome = stored(sent));
                outcome
            })
        }
        Err(error) => std::future::ready(Err(error.into())).boxed(),
    }
}

async fn forward(
    call: &Call,
    link: Arc<Link>,
    (topic, broker_name, queue_id): (&str, &str, i32),
    message: &Checked,
) -> Outcome {
    let header = SendHeader {
        producer_group: topic.into(),
        topic: topic.into(),
        queue_id,
        sys_flag: message.sys_flag,
        born_timestamp: message.born.0,
        properties: Text::plain(&message.properties),
        broker_name: Some(broker_name.into()),
        ..SendHeader::default()
    };
    let command =
        Command::request(request::SEND_MESSAGE_V2).with_ext(&(SendNames::V2, &header)).with_body(&message.body[..]);
    // The forwarded copy is charged like a send to this broker.
    let _permit = call.connection.sending.lock().flow.acquire(message.body.len())?;
    let response = link.call(&call.forwarder(), command, WRITE_LIMIT_MS).await?;
    if StoredAs::of(&response).msg_id.is_none() && response.code != response::SUCCESS {
        return Err(status::of_response(response));
    }
    let sent = SendResponse::decode(&response.ext_fields().map_err(unreadable)?).map_err(unreadable)?;
    let (_, position) = ids::parse_offset_message_id(&sent.msg_id).map_err(unreadable)?;
    let recall_handle = sent.recall_handle.unwrap_or_default().into_owned();
    Ok(Stored { code: response.code, queue_offset: sent.queue_offset, position: position.0 as i64, recall_handle })
}

fn entry(message: &Checked, broker_name: &str, outcome: Outcome) -> SendResultEntry {
    let entry = SendResultEntry { message_id: message.id.clone(), ..SendResultEntry::default() };
    let Stored { code, queue_offset, position, recall_handle } = match outcome {
        Ok(stored) => stored,
        Err(status) => return SendResultEntry { status: Some(status), ..entry },
    };
    let transaction_id = match message.kind {
        message_type::TRANSACTION => {
            TransactionHandle { broker_name, queue_offset, position, id: &message.id }.to_string()
        }
        _ => message.id.clone(),
    };
    let status = match code {
        response::SUCCESS => Status::ok(),
        response::FLUSH_DISK_TIMEOUT => {
            status::of_remoting(code, None, "the message is stored, but its fsync timed out".into())
        }
        _ => status::of_remoting(code, None, "the message is stored at the master, but not at enough slaves".into()),
    };
    SendResultEntry { status: Some(status), transaction_id, offset: queue_offset, recall_handle, ..entry }
}
