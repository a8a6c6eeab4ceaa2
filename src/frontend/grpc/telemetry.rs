//! The Telemetry stream. A client sends its settings, and gets them back completed. The broker sends back-checks and
//! admin tools' requests.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::{Either, select};
use h2::RecvStream;
use prost::Message as _;
use tokio::sync::mpsc;

use super::calls::{Call, unread_status};
use super::client::Client;
use super::exchange::{Reader, Responder, Unread};
use super::members::{self, TOPICS_MAX};
use super::receive::POLL_MS_MAX;
use super::{group_start, places, send};
use crate::access::{SMALL_BODY_BYTES, shown};
use crate::broker::lite::{LiteGroup, NEEDS_LITE_CONSUMER, refuse_lite_group};
use crate::broker::pop::BATCH_MAX;
use crate::env::Pass;
use crate::ops::groups;
use crate::proto::body::group::{ExponentialRetryPolicy, GroupRetryPolicyType};
use crate::proto::body::{HeartbeatData, SubscriptionGroupConfig};
use crate::proto::filter::SubscriptionData;
use crate::proto::grpc::code::{self, transport};
use crate::proto::grpc::kinds::client_type;
use crate::proto::grpc::{
    CustomizedBackoff, ExponentialBackoff, Method, Metric, Publishing, RetryPolicy, Settings, Status, Subscription,
    TelemetryCommand, Time, frame, inbound,
};
use crate::proto::message::lite::NAME_BYTES_MAX;
use crate::proto::remoting::Language;

const COMMAND_BYTES_MAX: usize = 1 << 20;
/// Maximum number of commands queued for the stream's task.
const QUEUED_MAX: usize = 1024;
const CLIENT_PROPERTIES_MAX: usize = 32;
const CLIENT_PROPERTY_BYTES_MAX: usize = 4 << 10;
/// Memory for kept settings: for each byte of them on the wire, and for each topic.
const KEPT_BYTES: (usize, usize) = (8, 512);
/// The delays of a group without a retry policy, in seconds.
const RETRY_SECONDS: [i64; 18] =
    [1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1200, 1800, 3600, 7200];

/// How many delays of an exponential policy are listed. The last one applies to all later attempts.
const LISTED_MAX: usize = 64;

enum Ended {
    Unread(Unread),
    Refused(Status),
}

/// Takes the client out of its groups when its newest stream ends, since it has most likely gone. If not, it opens
/// another stream and rejoins.
struct Stream(Arc<Client>, mpsc::Sender<Bytes>);

impl Drop for Stream {
    fn drop(&mut self) {
        let Stream(client, commands) = self;
        let was_newest = client.state.lock().commands.take_if(|(newest, _)| newest.same_channel(commands)).is_some();
        if was_newest {
            client.stream_ended.notify_one();
        }
    }
}

pub(super) async fn serve(mut call: Call, body: &mut RecvStream, responder: &mut Responder) -> Result<(), Status> {
    let client = Arc::clone(&call.client);
    let (commands, mut queued) = mpsc::channel(QUEUED_MAX);
    let _stream = Stream(Arc::clone(&client), commands.clone());
    let ended = {
        let mut reading = pin!(read(&mut call, body, commands));
        let mut closed = pin!(client.until_closed());
        loop {
            // Replies go out before the stream ends.
            match select(pin!(queued.recv()), select(&mut closed, &mut reading)).await {
                Either::Left((Some(command), _)) => drop(responder.send_counted(command)),
                Either::Left((None, _)) | Either::Right((Either::Left(_), _)) => break None,
                Either::Right((Either::Right((ended, _)), _)) => break Some(ended),
            }
        }
    };
    while let Ok(command) = queued.try_recv() {
        let _ = responder.send_counted(command);
    }
    match ended {
        None => responder
            .finish(transport::UNAVAILABLE, "the client has expired or lost its rights, or the broker is stopping"),
        Some(Ok(())) => responder.finish(transport::OK, ""),
        Some(Err(Ended::Unread(unread))) => return Err(unread_status(Method::Telemetry, unread, responder)),
        Some(Err(Ended::Refused(status))) => {
            // Log the reason, since Java's SDK does not show it.
            let pass = call.backend().grpc.refusals.lock().pass(status.code, call.node().now());
            if let Some(Pass { held_back }) = pass {
                let peer = client.peer;
                let why = shown(&status.message);
                tracing::warn!(%peer, client = shown(&client.name), why, held_back, "refused a gRPC client's settings");
            }
            return Err(status);
        }
    }
    Ok(())
}

/// Handles the client's commands until it closes its side of the stream.
async fn read(call: &mut Call, body: &mut RecvStream, commands: mpsc::Sender<Bytes>) -> Result<(), Ended> {
    let len_max = if call.permit_large_body().is_ok() { COMMAND_BYTES_MAX } else { SMALL_BODY_BYTES };
    let mut reader = Reader::new(body, len_max, call.is_gzip);
    let connection = Arc::clone(&call.connection);
    loop {
        let mut permit =
            connection.requests.acquire(reader.buffered()).map_err(|error| Ended::Refused(error.into()))?;
        let Some(command) = reader.next::<TelemetryCommand>(&mut permit).await.map_err(Ended::Unread)? else {
            return Ok(());
        };
        let Some(settings) = command.settings else {
            call.client.questions.on_reply(command);
            continue;
        };
        call.client.state.lock().commands = Some((commands.clone(), connection.responses.clone()));
        let reply = connection.responses.with_room(false, complete(call, settings)).await.map_err(Ended::Refused)?;
        // The receiver outlives this future.
        let _ = commands.send(connection.responses.count(reply, None)).await;
    }
}

/// Registers the client, and returns the framed reply: its settings, completed with the server's values.
async fn complete(call: &mut Call, mut settings: Settings) -> Result<Vec<u8>, Status> {
    let properties = &settings.client_properties;
    let bytes: usize = properties.iter().map(|(name, value)| name.len() + value.len()).sum();
    if properties.len() > CLIENT_PROPERTIES_MAX || bytes > CLIENT_PROPERTY_BYTES_MAX {
        let why = format!("a client has at most {CLIENT_PROPERTIES_MAX} properties, and 4 KiB of them");
        return Err(Status::refusal(code::INVALID_CLIENT_PROPERTIES, why));
    }
    let topics = settings.publishing.as_ref().map_or(0, |it| it.topics.len())
        + settings.subscription.as_ref().map_or(0, |it| it.subscriptions.len());
    if topics > TOPICS_MAX {
        return Err(Status::refusal(
            code::BAD_REQUEST,
            format!("a client's settings name at most {TOPICS_MAX} topics"),
        ));
    }
    let kept = KEPT_BYTES.0 * settings.encoded_len() + KEPT_BYTES.1 * topics;
    let policy = match (settings.client_type, &mut settings.publishing, &mut settings.subscription) {
        (Some(client_type::PULL_CONSUMER), ..) => {
            return Err(Status::refusal(code::NOT_IMPLEMENTED, "pull consumers are not supported over gRPC"));
        }
        (_, Some(publishing), None) => producer(call, publishing, kept).await?,
        (kind, None, Some(subscription)) => consumer(call, kind.unwrap_or_default(), subscription, kept).await?,
        _ => return Err(Status::refusal(code::BAD_REQUEST, "settings need either `publishing` or `subscription`")),
    };
    let settings = Settings { backoff_policy: Some(policy), metric: Some(Metric::default()), ..settings };
    Ok(frame::encode(&TelemetryCommand {
        status: Some(Status::ok()),
        settings: Some(settings),
        ..TelemetryCommand::default()
    }))
}

async fn producer(call: &mut Call, publishing: &mut Publishing, kept: usize) -> Result<RetryPolicy, Status> {
    call.check_namespaces(&publishing.topics)?;
    let topics: Result<Vec<_>, _> = publishing.topics.iter().map(|topic| inbound::topic_name(&topic.name)).collect();
    members::join(call, Arc::new(members::producer(topics?)), Some(kept)).await?;
    publishing.max_body_size = send::body_bytes_max(call.node()) as i32;
    publishing.validate_message_type = call.node().settings().config.enable_topic_message_type_check;
    // Java's producer accepts only an exponential policy. SDKs back off after TOO_MANY_REQUESTS, and a user's rate
    // limit needs seconds to recover.
    let backoff =
        ExponentialBackoff { initial: Some(Time::of_ms(1000)), max: Some(Time::of_ms(4000)), multiplier: 2.0 };
    Ok(RetryPolicy { max_attempts: 3, exponential_backoff: Some(backoff), customized_backoff: None })
}

/// Registers a consumer. Returns its retry policy and, for a lite consumer, how many lite topics it may subscribe to.
async fn consumer(
    call: &mut Call,
    client_kind: i32,
    subscription: &mut Subscription,
    kept: usize,
) -> Result<RetryPolicy, Status> {
    let group = call.group(&subscription.group)?;
    let mut all = Vec::new();
    for entry in &subscription.subscriptions {
        let topic = call.topic(&entry.topic)?;
        let (kind, expression) = inbound::expression(&entry.expression)?;
        let data = SubscriptionData::new(topic, kind, expression, call.node().wall().0)
            .map_err(|error| Status::refusal(code::ILLEGAL_FILTER_EXPRESSION, error.to_string()))?;
        groups::check_subscription(call.node(), &data)?;
        all.push(data);
    }
    let data: Arc<HeartbeatData> = Arc::new(members::consumer(call, client_kind, group, all));
    members::join(call, Arc::clone(&data), Some(kept)).await?;

    let topic =
        subscription.subscriptions.first().and_then(|entry| entry.topic.as_ref()).map(|topic| topic.name.as_str());
    let config = group_config(call, group, topic).await?;
    let lite_quota = match client_kind {
        client_type::LITE_PUSH_CONSUMER | client_type::LITE_SIMPLE_CONSUMER => {
            let bound = LiteGroup::of(&config).map(|group| group.parent);
            Some(LiteGroup::bound_to(&config, topic.or(bound).unwrap_or_default())?.quota)
        }
        _ => refuse_lite_group(&config, NEEDS_LITE_CONSUMER).map(|()| None)?,
    };
    if lite_quota.is_some() {
        call.client.receives.note_lite_group(group);
    }
    let topics = data.consumer_data_set[0].subscription_data_set.iter().map(|it| it.topic.clone()).collect();
    Box::pin(group_start::on_settings(call, group, topics)).await;
    // The group may just have become orderly.
    let config = if lite_quota.is_some() { config } else { group_config(call, group, topic).await? };
    subscription.fifo = Some(config.consume_message_orderly || lite_quota.is_some());
    subscription.receive_batch_size = Some(BATCH_MAX as i32);
    subscription.long_polling_timeout = Some(Time::of_ms(POLL_MS_MAX));
    subscription.lite_subscription_quota = lite_quota.map(|quota| i32::try_from(quota).unwrap_or(i32::MAX));
    subscription.max_lite_topic_size = lite_quota.map(|_| NAME_BYTES_MAX as i32);
    Ok(retry_policy(config, call.client.language))
}

async fn group_config(call: &Call, group: &str, topic: Option<&str>) -> Result<SubscriptionGroupConfig, Status> {
    match places::group_config(call, group, topic).await {
        // The consumer's receives report the missing group.
        Err(status) if status.code == code::CONSUMER_GROUP_NOT_FOUND => Ok(SubscriptionGroupConfig::new(group)),
        config => config,
    }
}

/// Python's SDK reads only a list of delays and Node's only an exponential policy. Each gets the group's policy in its form.
fn retry_policy(config: SubscriptionGroupConfig, language: Language) -> RetryPolicy {
    let own = config.group_retry_policy;
    let max_attempts = config.retry_max_times.max(0).saturating_add(1);
    let exponential = |initial, max, multiplier: i64| {
        let backoff = ExponentialBackoff {
            initial: Some(Time::of_ms(initial)),
            max: Some(Time::of_ms(max)),
            multiplier: multiplier as f32,
        };
        RetryPolicy { max_attempts, exponential_backoff: Some(backoff), customized_backoff: None }
    };
    let listed = |delays: Vec<i64>| {
        let backoff = CustomizedBackoff { next: delays.into_iter().map(Time::of_ms).collect() };
        RetryPolicy { max_attempts, exponential_backoff: None, customized_backoff: Some(backoff) }
    };
    if own.kind == GroupRetryPolicyType::Exponential {
        let ExponentialRetryPolicy { initial, max, multiplier } = own.exponential_retry_policy.unwrap_or_default();
        if language != Language::Python {
            return exponential(initial, max, multiplier);
        }
        let delays =
            std::iter::successors(Some(initial.min(max)), |delay| Some(delay.saturating_mul(multiplier).min(max)));
        return listed(delays.take(LISTED_MAX.min(max_attempts as usize)).collect());
    }
    let delays = own.customized_retry_policy.map(|own| own.next).filter(|delays| !delays.is_empty());
    let delays = delays.unwrap_or_else(|| RETRY_SECONDS.map(|seconds| seconds * 1000).into());
    match language {
        Language::NodeJs => exponential(delays[0], delays[delays.len() - 1], 2),
        _ => listed(delays),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn python_and_node_get_a_retry_policy_in_the_form_that_they_read() {
        let mut config = SubscriptionGroupConfig { retry_max_times: 3, ..SubscriptionGroupConfig::new("cg") };
        let node = retry_policy(config.clone(), Language::NodeJs).exponential_backoff.unwrap();
        assert_eq!((node.initial.unwrap().seconds, node.max.unwrap().seconds), (1, 7200));

        config.group_retry_policy.kind = GroupRetryPolicyType::Exponential;
        let own = ExponentialRetryPolicy { initial: 1000, max: 5000, multiplier: 3 };
        config.group_retry_policy.exponential_retry_policy = Some(own);
        let python = retry_policy(config.clone(), Language::Python).customized_backoff.unwrap();
        assert_eq!(python.next.iter().map(Time::ms).collect::<Vec<_>>(), [1000, 3000, 5000, 5000]);
        assert_eq!(retry_policy(config, Language::Java).exponential_backoff.unwrap().multiplier, 3.0);
    }
}
