//! Sends, receives and acks over gRPC, with the requests that an SDK's producer and simple consumer make.

use std::cell::Cell;

use anyhow::{Context, Result, bail, ensure};

use super::{GROUP, INVISIBLE, POLL, PopArgs, Protocol, RESPONSE_LIMIT};
use crate::cli::bench::target::resolve;
use crate::client::ClientOptions;
use crate::client::grpc::{Channel, Telemetry};
use crate::env::Env;
use crate::maps::CollectMap;
use crate::proto::grpc::kinds::{address_scheme, client_type, encoding, filter_type, message_type};
use crate::proto::grpc::{
    AckMessageEntry, AckMessageRequest, Address, Endpoints, FilterExpression, Message, MessageQueue, QueryRouteRequest,
    ReceiveMessageRequest, Resource, SendMessageRequest, Settings, Status, Subscription, SubscriptionEntry,
    SystemProperties, TelemetryCommand, Time, code,
};

/// One connection for sends, and one for receives and acks.
pub(super) struct Grpc {
    env: Env,
    topic: Option<Resource>,
    producer: Channel,
    consumer: Channel,
    /// The open telemetry stream. Apache's proxy serves a consumer only while it has the settings from that stream.
    _telemetry: Telemetry,
    /// A receive request for each master.
    receives: Vec<ReceiveMessageRequest>,
    turn: Cell<usize>,
}

impl Grpc {
    pub(super) async fn start(env: &Env, options: &ClientOptions, address: &str, args: &PopArgs) -> Result<Grpc> {
        let connect = async || {
            let id = format!("{GROUP}@{:016x}", env.rng.next_u64());
            let channel = Channel::connect_with(env, address, &id, options.clone()).await;
            channel.with_context(|| format!("cannot connect to {address} by gRPC"))
        };
        let producer = connect().await?;
        let consumer = connect().await?;
        let topic = Resource::named(&args.common.topic);
        let group = Resource::named(GROUP);
        let all = Some(FilterExpression { kind: filter_type::TAG, expression: "*".to_owned() });
        let poll = Some(Time::of_ms(POLL.as_millis() as i64));
        let endpoints = endpoints(address)?;

        let query = QueryRouteRequest { topic: topic.clone(), endpoints: endpoints.clone() };
        let route = consumer.call(&query, RESPONSE_LIMIT).await?;
        succeeded("the route query", &route.status)?;
        let master = |queue: MessageQueue| Some((queue.broker.as_ref().filter(|it| it.id == 0)?.name.clone(), queue));
        let masters = route.message_queues.into_iter().filter_map(master).collect_map();
        ensure!(!masters.is_empty(), "the route names no master");
        let receive = |queue| ReceiveMessageRequest {
            group: group.clone(),
            message_queue: Some(MessageQueue { id: -1, ..queue }),
            filter_expression: all.clone(),
            batch_size: args.batch.into(),
            invisible_duration: Some(Time::of_ms(INVISIBLE.as_millis() as i64)),
            long_polling_timeout: poll.clone(),
            ..ReceiveMessageRequest::default()
        };
        let receives = masters.into_values().map(receive).collect();

        let subscriptions = vec![SubscriptionEntry { topic: topic.clone(), expression: all }];
        let settings = Settings {
            client_type: Some(client_type::SIMPLE_CONSUMER),
            access_point: endpoints,
            request_timeout: Some(Time::of_ms(3_000)),
            subscription: Some(Subscription { group, subscriptions, long_polling_timeout: poll, ..Default::default() }),
            ..Settings::default()
        };
        let mut telemetry = consumer.telemetry().await?;
        telemetry.send(&TelemetryCommand { settings: Some(settings), ..TelemetryCommand::default() })?;
        let reply = telemetry.next(RESPONSE_LIMIT).await?.context("the server ended the telemetry stream")?;
        succeeded("the consumer", &reply.status)?;
        Ok(Grpc { env: env.clone(), topic, producer, consumer, _telemetry: telemetry, receives, turn: Cell::new(0) })
    }
}

fn endpoints(address: &str) -> Result<Option<Endpoints>> {
    let address = resolve(address)?;
    let scheme = if address.is_ipv4() { address_scheme::IPV4 } else { address_scheme::IPV6 };
    let addresses = vec![Address { host: address.ip().to_string(), port: address.port().into() }];
    Ok(Some(Endpoints { scheme, addresses }))
}

fn succeeded(what: &str, status: &Option<Status>) -> Result<()> {
    match status {
        Some(Status { code: code::OK, .. }) => Ok(()),
        Some(Status { code, message }) => bail!("{what} was refused with code {code}: {message}"),
        None => bail!("the response to {what} has no status"),
    }
}

impl Protocol for Grpc {
    type Message = Message;

    async fn send(&self, body: Vec<u8>) -> Result<()> {
        let system_properties = Some(SystemProperties {
            message_id: format!("01{:016X}{:016X}", self.env.rng.next_u64(), self.env.rng.next_u64()),
            body_encoding: encoding::IDENTITY,
            message_type: message_type::NORMAL,
            born_timestamp: Some(Time::of_ms(self.env.clock.now().0)),
            born_host: GROUP.to_owned(),
            ..SystemProperties::default()
        });
        let message = Message { topic: self.topic.clone(), system_properties, body: body.into(), ..Message::default() };
        let response = self.producer.call(&SendMessageRequest { messages: vec![message] }, RESPONSE_LIMIT).await?;
        succeeded("a send", &response.status)
    }

    async fn receive(&self) -> Result<Vec<Message>> {
        let request = &self.receives[self.turn.replace(self.turn.get() + 1) % self.receives.len()];
        let (status, messages) = self.consumer.receive(request, POLL + RESPONSE_LIMIT).await?;
        if status.code != code::MESSAGE_NOT_FOUND {
            succeeded("a receive", &Some(status))?;
        }
        Ok(messages)
    }

    async fn ack(&self, messages: &[Message]) -> Result<()> {
        let entry = |properties: &SystemProperties| AckMessageEntry {
            message_id: properties.message_id.clone(),
            receipt_handle: properties.receipt_handle.clone().unwrap_or_default(),
            lite_topic: None,
        };
        let entries = messages.iter().flat_map(|message| &message.system_properties).map(entry).collect();
        let request = AckMessageRequest { group: Resource::named(GROUP), topic: self.topic.clone(), entries };
        succeeded("an ack", &self.consumer.call(&request, RESPONSE_LIMIT).await?.status)
    }

    fn body(message: &Message) -> &[u8] {
        &message.body
    }
}
