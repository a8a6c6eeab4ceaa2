//! One constructor for each gRPC request.

use metaq::proto::grpc::kinds::{client_type, resolution, transaction_source};
use metaq::proto::grpc::{
    AckMessageEntry, AckMessageRequest, Broker, ChangeInvisibleDurationRequest, EndTransactionRequest,
    ForwardToDeadLetterQueueRequest, HeartbeatRequest, Message, MessageQueue, Publishing, QueryAssignmentRequest,
    QueryRouteRequest, RecallMessageRequest, ReceiveMessageRequest, Resource, SendMessageRequest, Settings,
    Subscription, SubscriptionEntry, SystemProperties, TelemetryCommand, Time,
};

use crate::payload::body_of;

/// The id of the message of this number.
pub fn id_of(number: u64) -> String {
    format!("M{number}")
}

/// The number in the body of a received message; 0 if it has none.
pub fn number_of(message: &Message) -> u64 {
    message.body.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
}

pub fn handle_of(message: &Message) -> &str {
    message.system_properties.as_ref().map_or("", SystemProperties::receipt_handle)
}

/// A small message, whose properties `change` sets.
pub fn message(topic: &str, number: u64, change: impl FnOnce(&mut SystemProperties)) -> Message {
    let mut system = SystemProperties { message_id: id_of(number), ..Default::default() };
    change(&mut system);
    let topic = Resource::named(topic);
    let body = body_of(number, 20).into();
    Message { topic, system_properties: Some(system), body, ..Message::default() }
}

pub fn send(messages: impl IntoIterator<Item = Message>) -> SendMessageRequest {
    SendMessageRequest { messages: messages.into_iter().collect() }
}

/// A request for up to 32 messages of all queues of a broker. Without `invisible_ms`, the broker renews the leases, as
/// for a push consumer.
pub fn receive(
    group: &str,
    topic: &str,
    broker: &str,
    invisible_ms: Option<u64>,
    poll_ms: u64,
) -> ReceiveMessageRequest {
    let broker = Some(Broker { name: broker.to_owned(), ..Broker::default() });
    ReceiveMessageRequest {
        group: Resource::named(group),
        message_queue: Some(MessageQueue { topic: Resource::named(topic), id: -1, broker, ..Default::default() }),
        batch_size: 32,
        invisible_duration: invisible_ms.map(|ms| Time::of_ms(ms as i64)),
        auto_renew: invisible_ms.is_none(),
        long_polling_timeout: Some(Time::of_ms(poll_ms as i64)),
        ..Default::default()
    }
}

pub fn ack<'a>(group: &str, topic: &str, handles: impl IntoIterator<Item = &'a str>) -> AckMessageRequest {
    let entry = |handle: &str| AckMessageEntry { receipt_handle: handle.to_owned(), ..Default::default() };
    let entries = handles.into_iter().map(entry).collect();
    AckMessageRequest { group: Resource::named(group), topic: Resource::named(topic), entries }
}

/// Changes a received message's invisible time to `for_ms` from now. That is also how a push consumer reports a
/// failure.
pub fn change(group: &str, topic: &str, handle: &str, for_ms: u64) -> ChangeInvisibleDurationRequest {
    ChangeInvisibleDurationRequest {
        group: Resource::named(group),
        topic: Resource::named(topic),
        receipt_handle: handle.to_owned(),
        invisible_duration: Some(Time::of_ms(for_ms as i64)),
        ..Default::default()
    }
}

/// Makes a message a dead letter.
pub fn give_up(group: &str, topic: &str, handle: &str) -> ForwardToDeadLetterQueueRequest {
    let group = Resource::named(group);
    let topic = Resource::named(topic);
    ForwardToDeadLetterQueueRequest { group, topic, receipt_handle: handle.to_owned(), ..Default::default() }
}

pub fn end_transaction(topic: &str, number: u64, id: &str, commits: bool, is_checked: bool) -> EndTransactionRequest {
    EndTransactionRequest {
        topic: Resource::named(topic),
        message_id: id_of(number),
        transaction_id: id.to_owned(),
        resolution: if commits { resolution::COMMIT } else { resolution::ROLLBACK },
        source: if is_checked { transaction_source::SERVER_CHECK } else { transaction_source::CLIENT },
        trace_context: String::new(),
    }
}

pub fn recall(topic: &str, handle: &str) -> RecallMessageRequest {
    RecallMessageRequest { topic: Resource::named(topic), recall_handle: handle.to_owned() }
}

pub fn route(topic: &str) -> QueryRouteRequest {
    QueryRouteRequest { topic: Resource::named(topic), endpoints: None }
}

pub fn assignment(group: &str, topic: &str) -> QueryAssignmentRequest {
    QueryAssignmentRequest { topic: Resource::named(topic), group: Resource::named(group), endpoints: None }
}

/// The heartbeat of a push consumer of `group`, or of a producer if there is no group.
pub fn heartbeat(group: Option<&str>) -> HeartbeatRequest {
    HeartbeatRequest { group: group.and_then(Resource::named), client_type: type_of(group) }
}

/// The settings that open the Telemetry stream of a push consumer of `group`, or of a producer if there is no group.
pub fn settings(group: Option<&str>, topic: &str) -> TelemetryCommand {
    let mut settings = Settings { client_type: Some(type_of(group)), ..Settings::default() };
    let topic = Resource::named(topic);
    match group.map(Resource::named) {
        Some(group) => {
            let subscriptions = vec![SubscriptionEntry { topic, expression: None }];
            settings.subscription = Some(Subscription { group, subscriptions, ..Default::default() });
        }
        None => settings.publishing = Some(Publishing { topics: topic.into_iter().collect(), ..Default::default() }),
    }
    TelemetryCommand { settings: Some(settings), ..Default::default() }
}

fn type_of(group: Option<&str>) -> i32 {
    group.map_or(client_type::PRODUCER, |_| client_type::PUSH_CONSUMER)
}
