//! Asks Java's push consumer in POP mode for its [`RetryLimit`].

use std::time::Duration;

use super::Call;
use crate::broker::clients::RetryLimit;
use crate::env::Canary;
use crate::proto::body::from_slice;
use crate::proto::body::running::ConsumerSettings;
use crate::proto::remoting::requests::{GetConsumerRunningInfo, PopMessage};
use crate::proto::remoting::{Command, Language, request, response};

/// How long a receive waits for the consumer's response.
const ASK_LIMIT: Duration = Duration::from_secs(2);
/// The long-polling time of Java's push consumer, which has no setting for it.
const JAVA_POLL_MS: i64 = 15_000;

/// The limit of the consumer that has sent this receive; `None` for a kind of client that never drops a message.
pub(super) async fn of_receiver(call: &Call, header: &PopMessage<'_>) -> Option<RetryLimit> {
    let node = &call.backend.node;
    let tables = &call.backend.tables;
    if !is_java_push_consumer(call, header) || node.env.canary(Canary::PopClientLimitIgnored) {
        return None;
    }
    let group = &*header.consumer_group;
    let connection = call.connection.id();
    if let Some(limit) = tables.clients().consumers.retry_limits.fresh(connection, group, node.now()) {
        return Some(limit);
    }
    let reported = Box::pin(ask(call, group)).await;
    Some(tables.clients().consumers.retry_limits.note(connection, group, reported, node.now()))
}

/// Whether a receive comes from Java's push consumer. After a reconnection it can precede the heartbeat; then only its
/// fields distinguish that client from a proxy or a simple consumer.
fn is_java_push_consumer(call: &Call, header: &PopMessage<'_>) -> bool {
    let has_shape =
        call.command.language == Language::Java && header.born_time > 0 && !header.order && header.attempt_id.is_none();
    let is_pushed = || {
        let clients = call.backend.tables.clients();
        clients.consumers.is_foreign_push_consumer(&header.consumer_group, call.connection.id())
    };
    has_shape && is_pushed().unwrap_or(header.poll_time == JAVA_POLL_MS)
}

async fn ask(call: &Call, group: &str) -> Option<RetryLimit> {
    // The client finds its consumer by the group alone.
    let header = GetConsumerRunningInfo { consumer_group: group.into(), client_id: "".into(), jstack_enable: false };
    let command = Command::request(request::GET_CONSUMER_RUNNING_INFO).with_ext(&header);
    let answer = call.connection.call(&*call.backend.node.env.clock, command, ASK_LIMIT).await.ok()?;
    if answer.code != response::SUCCESS {
        return None;
    }
    let settings: ConsumerSettings = from_slice(&answer.body).ok()?;
    Some(RetryLimit(settings.properties.retries_max()))
}
