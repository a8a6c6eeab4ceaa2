//! Relays GET_CONSUMER_RUNNING_INFO (307) and CONSUME_MESSAGE_DIRECTLY (309) to a gRPC consumer, over its Telemetry
//! stream.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::oneshot;

use super::client::Client;
use crate::broker::BrokerError;
use crate::proto::body::client::{ConsumeMessageDirectlyResult, ConsumeResult};
use crate::proto::body::{ConsumeType, to_vec};
use crate::proto::grpc::{Nonce, TelemetryCommand, VerifyMessage, code, outbound};
use crate::proto::message::{BodyCrc, Parsed, parse};
use crate::proto::remoting::requests::RelayedToConsumer;
use crate::proto::remoting::{Command, Response, request, response};

/// How long a client may take to reply.
const LIMIT: Duration = Duration::from_secs(10);
/// Maximum number of requests that wait for one client's reply.
const QUESTIONS_MAX: usize = 64;

/// The requests that wait for a client's reply, by nonce.
#[derive(Default)]
pub(super) struct Questions(Mutex<BTreeMap<String, oneshot::Sender<TelemetryCommand>>>);

impl Questions {
    /// Passes a reply to the request that waits for it, if any.
    pub(super) fn on_reply(&self, reply: TelemetryCommand) {
        let traced = reply.thread_stack_trace.as_ref().map(|trace| &trace.nonce);
        let nonce = traced.or(reply.verify_message_result.as_ref().map(|result| &result.nonce));
        if let Some(asker) = nonce.and_then(|nonce| self.0.lock().remove(nonce)) {
            let _ = asker.send(reply);
        }
    }
}

/// Handles an admin request for a gRPC consumer, and returns the response that a remoting client would give.
pub(super) async fn answer(client: Arc<Client>, command: Command) -> Response {
    let header = RelayedToConsumer::of(&command);
    let group = header.consumer_group.as_deref().unwrap_or_default();
    let answered = match command.code {
        request::GET_CONSUMER_RUNNING_INFO => running_info(&client, group, header.jstack_enable).await,
        request::CONSUME_MESSAGE_DIRECTLY => consume_directly(&client, group, &command.body).await,
        code => Ok(Response::not_supported(code)),
    };
    answered.unwrap_or_else(|error| Response::error(error.code(), error.to_string()))
}

/// Builds a consumer's running info. The broker knows the subscriptions, and requests only the thread stacks from the
/// client.
async fn running_info(client: &Client, group: &str, with_threads: bool) -> Result<Response, BrokerError> {
    let mut jstack = None;
    if with_threads {
        let command =
            |nonce| TelemetryCommand { print_thread_stack_trace: Some(Nonce { nonce }), ..TelemetryCommand::default() };
        jstack = ask(client, group, command).await?.thread_stack_trace.and_then(|trace| trace.thread_stack_trace);
    }
    let membership = client.state.lock().membership.as_ref().map(|(data, _)| Arc::clone(data)).unwrap_or_default();
    let subscriptions: Vec<_> = membership.consumer_data_set.iter().flat_map(|it| &it.subscription_data_set).collect();
    let consume_type = membership.consumer_data_set.first().map_or(ConsumeType::ConsumePop, |it| it.consume_type);
    let is_ordered =
        client.backend.tables.group_directory.get(group).is_some_and(|it| it.config().consume_message_orderly);
    let properties = json!({
        "PROP_CONSUME_TYPE": consume_type,
        "PROP_CONSUMEORDERLY": is_ordered.to_string(),
        "PROP_CONSUMER_START_TIMESTAMP": client.began.0.to_string(),
    });
    let info = json!({ "properties": properties, "subscriptionSet": subscriptions, "mqTable": {}, "statusTable": {}, "jstack": jstack });
    Ok(Response::success().with_body(info.to_string()))
}

async fn consume_directly(client: &Client, group: &str, record: &[u8]) -> Result<Response, BrokerError> {
    let Ok(Parsed::Record(record)) = parse(record, BodyCrc::Trust) else {
        return Ok(Response::error(response::SYSTEM_ERROR, "the request names no message"));
    };
    let node = &client.backend.node;
    let began = client.backend.node.now();
    let message = Some(outbound::message(
        &record.topic(),
        &record,
        node.settings().send.body_bytes_max as usize,
        client.language,
    ));
    let command = |nonce| TelemetryCommand {
        verify_message: Some(VerifyMessage { nonce, message }),
        ..TelemetryCommand::default()
    };
    let refusal = ask(client, group, command).await?.status.filter(|status| status.code != code::OK);
    Ok(Response::success().with_body(to_vec(&ConsumeMessageDirectlyResult {
        auto_commit: true,
        consume_result: if refusal.is_some() { ConsumeResult::CrLater } else { ConsumeResult::CrSuccess },
        order: false,
        remark: refusal.map(|status| format!("status {} {}", status.code, status.message)),
        spent_time_mills: node.now().since(began) as i64,
    })))
}

async fn ask(
    client: &Client,
    group: &str,
    command: impl FnOnce(String) -> TelemetryCommand,
) -> Result<TelemetryCommand, BrokerError> {
    let env = &client.backend.node.env;
    let (asker, reply) = oneshot::channel();
    let nonce = format!("{:016x}", env.rng.next_u64());
    let group = group.to_owned();
    let name = client.name.clone();
    {
        let mut waiting = client.questions.0.lock();
        waiting.retain(|_, asker| !asker.is_closed());
        if waiting.len() >= QUESTIONS_MAX {
            return Err(BrokerError::Overload);
        }
        waiting.insert(nonce.clone(), asker);
    }
    if client.push(&command(nonce)).is_err() {
        return Err(BrokerError::ClientNotOnline { group, client: name });
    }
    match env.clock.timeout(LIMIT, reply).await {
        Some(Ok(reply)) => Ok(reply),
        _ => Err(BrokerError::ClientTimeout { group, client: name, timeout_ms: LIMIT.as_millis() as u64 }),
    }
}
