//! Heartbeats. A consumer is a member of its group, and a producer of one group for each topic, named after the topic.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;

use super::acks::Consuming;
use super::calls::Call;
use super::client::Client;
use super::links::SHORT_LIMIT_MS;
use super::places::{self, Master, Place};
use super::{group_start, renewal};
use crate::access::{Actions, Denied, Need};
use crate::broker::admin::statistics::Protocol;
use crate::broker::clients::Connection;
use crate::frontend::Backend;
use crate::ops::{groups, pop};
use crate::proto::body::{ConsumeType, ConsumerData, HeartbeatData, ProducerData, to_vec};
use crate::proto::filter::SubscriptionData;
use crate::proto::grpc::kinds::client_type;
use crate::proto::grpc::{HeartbeatRequest, NotifyClientTerminationRequest, Resource, Status, StatusResponse, code};
use crate::proto::message::names;
use crate::proto::remoting::requests::{OfGrpcClient, UnregisterClient};
use crate::proto::remoting::{Command, request, version};

/// Maximum number of topics in one client's settings, of its half messages, and of its renewed leases.
pub(super) const TOPICS_MAX: usize = 1024;

pub(super) fn producer<'a>(topics: impl IntoIterator<Item = &'a str>) -> HeartbeatData {
    let producer_data_set = topics.into_iter().map(|topic| ProducerData { group_name: topic.to_owned() }).collect();
    HeartbeatData { producer_data_set, ..HeartbeatData::default() }
}

/// The heartbeat of a consumer. It has the consume type that Apache's proxy gives to this `kind` of client, which
/// Apache's tools expect.
pub(super) fn consumer(
    call: &Call,
    kind: i32,
    group: &str,
    subscription_data_set: Vec<SubscriptionData>,
) -> HeartbeatData {
    let consume_type = match kind {
        client_type::PUSH_CONSUMER | client_type::LITE_PUSH_CONSUMER => ConsumeType::ConsumePassively,
        _ if call.node().settings().config.reject_pull_consumer_enable => ConsumeType::ConsumePop,
        _ => ConsumeType::ConsumeActively,
    };
    let group_name = group.to_owned();
    let consumer = ConsumerData { group_name, consume_type, subscription_data_set, ..ConsumerData::default() };
    HeartbeatData { consumer_data_set: vec![consumer], ..HeartbeatData::default() }
}

fn needs(data: &HeartbeatData) -> Vec<Need<'_>> {
    let mut needs: Vec<_> = data.producer_data_set.iter().map(|it| Need::topic(&it.group_name, Actions::PUB)).collect();
    for consumer in &data.consumer_data_set {
        needs.push(Need::group(&consumer.group_name, Actions::SUB));
        needs.extend(consumer.subscription_data_set.iter().map(|it| Need::topic(&it.topic, Actions::SUB)));
    }
    needs
}

/// Registers the client with the groups in `data`, if it has the rights. With `bytes`, `data` is kept and charged at
/// that size.
pub(super) async fn join(call: &mut Call, data: Arc<HeartbeatData>, bytes: Option<usize>) -> Result<(), Status> {
    call.require(needs(&data))?;
    let client = &call.client;
    let Backend { tables, peers, grpc, .. } = call.backend();
    if let Some(ticket) = &call.ticket {
        // Replies of the remoting protocol are routed by client id, so one user must not take over another's.
        let holder = tables.clients().producers.connection_of(&client.name).filter(|other| *other != client.id);
        if holder.and_then(|other| peers.caller(other)).is_some_and(|other| other.name() != ticket.caller.name()) {
            return Err(call.refuse(&Denied::ClientId(client.name.clone())));
        }
    }
    if let Some(bytes) = bytes {
        client.state.lock().membership = Some((data, grpc.keep(bytes)?));
    }
    client.state.lock().ticket.clone_from(&call.ticket);
    pop::holder_seen(call.backend().pop_context(), client.holder);
    register(client).await
}

/// Registers a producer for the back-checks of a topic to which it sends a half message.
pub(super) async fn note_half(client: &Client, topic: &str) -> Result<(), Status> {
    {
        let topics = &mut client.state.lock().half_topics;
        if topics.contains(topic) || topics.len() >= TOPICS_MAX {
            return Ok(());
        }
        topics.insert(topic.to_owned());
    }
    register(client).await
}

/// Records that a consumer has renewed leases in a topic, so that the topic's masters get its heartbeats.
pub(super) fn note_held(client: &Client, topic: &str) {
    let topics = &mut client.state.lock().held_topics;
    if !topics.contains(topic) && topics.len() < TOPICS_MAX {
        topics.insert(topic.to_owned());
    }
}

fn heartbeat_of(client: &Client) -> HeartbeatData {
    let state = client.state.lock();
    let mut data = state.membership.as_ref().map(|(data, _)| HeartbeatData::clone(data)).unwrap_or_default();
    data.producer_data_set.extend(producer(state.half_topics.iter().map(String::as_str)).producer_data_set);
    // Back-checks need the Telemetry stream, which a load balancer may have routed to another broker.
    if state.commands.is_none() {
        data.producer_data_set.clear();
    }
    HeartbeatData { client_id: client.name.clone(), ..data }
}

async fn register(client: &Client) -> Result<(), Status> {
    let backend = &client.backend;
    let connection =
        Connection { id: client.id, peer: client.peer, language: client.language, version: version::CURRENT };
    client.beat.notify_one();
    groups::heartbeat(backend.starts(), &backend.peers, (connection, Protocol::Grpc), &heartbeat_of(client)).await?;
    Ok(())
}

fn unrecognized() -> Status {
    Status::refusal(code::UNRECOGNIZED_CLIENT_TYPE, "this client has not sent its settings")
}

/// Heartbeat. After a restart of the broker it can precede the settings; the client is then registered from the
/// heartbeat alone.
pub(super) async fn heartbeat(mut call: Call, request: HeartbeatRequest) -> Result<StatusResponse, Status> {
    let known = call.client.state.lock().membership.as_ref().map(|(data, _)| Arc::clone(data));
    let (data, bytes) = match (known, request.client_type) {
        (Some(data), _) => (data, None),
        (None, client_type::PRODUCER) => (Arc::new(producer([])), Some(0)),
        (
            None,
            client_type::PUSH_CONSUMER
            | client_type::SIMPLE_CONSUMER
            | client_type::LITE_PUSH_CONSUMER
            | client_type::LITE_SIMPLE_CONSUMER,
        ) => (Arc::new(consumer(&call, request.client_type, call.group(&request.group)?, Vec::new())), Some(0)),
        (None, _) => return Err(unrecognized()),
    };
    join(&mut call, Arc::clone(&data), bytes).await?;
    for ConsumerData { group_name: group, subscription_data_set, .. } in &data.consumer_data_set {
        for SubscriptionData { topic, .. } in subscription_data_set {
            drop(group_start::announce(call.forwarder(), Consuming { group, topic }));
        }
    }
    Ok(StatusResponse { status: Some(Status::ok()) })
}

/// NotifyClientTermination. It affects only the caller's own client, so it needs no right.
pub(super) async fn terminate(call: Call, request: NotifyClientTerminationRequest) -> Result<StatusResponse, Status> {
    let group = Resource::name_of(&request.group);
    if call.client.state.lock().membership.is_none() && group.is_empty() {
        return Err(unrecognized());
    }
    end_leases(&call.client, group).await;
    leave(&call.client).await;
    call.client.starts.clear();
    *call.client.lite_set.lock().await = Default::default();
    let mut state = call.client.state.lock();
    (state.membership, state.half_topics, state.held_topics) = Default::default();
    Ok(StatusResponse { status: Some(Status::ok()) })
}

/// Ends the client's waiting receives, and makes its leased messages visible at all masters.
async fn end_leases(client: &Arc<Client>, group: &str) {
    client.end_receives();
    pop::holder_gone(client.backend.pop_context(), client.holder);
    let data = HeartbeatData { producer_data_set: Vec::new(), ..heartbeat_of(client) };
    let by = client.forwarder();
    let command = unregistering(client, None).with_ext(&client.lease_holder());
    let masters = other_masters(client, &data, group).await;
    // If this fails, the leases expire by themselves.
    join_all(masters.iter().map(|master| by.ask(master, command.clone(), SHORT_LIMIT_MS))).await;
    // Release the rest only now, since a master counts such a release as a failed delivery.
    renewal::release_all(client, pop::HIDDEN_AFTER_TERMINATION_MS as i64).await;
}

/// Removes the client from its groups at all masters, until its next heartbeat. Its leases continue.
async fn leave(client: &Arc<Client>) {
    groups::disconnected(&client.backend.node, &client.backend.tables, client.id);
    let data = heartbeat_of(client);
    let command = unregistering(client, data.consumer_data_set.first().map(|it| &*it.group_name));
    // A link that a receive still waits on stays open for a while.
    for link in client.links.take_all().await {
        link.tell(&client.forwarder(), command.clone());
    }
}

fn unregistering(client: &Client, group: Option<&str>) -> Command {
    let client_id = client.name.as_str().into();
    let consumer_group = group.map(Into::into);
    Command::request(request::UNREGISTER_CLIENT).with_ext(&UnregisterClient {
        client_id,
        producer_group: None,
        consumer_group,
    })
}

/// The other masters of a client's topics. If its settings went to another broker, all that know its group.
async fn other_masters(client: &Client, data: &HeartbeatData, group: &str) -> Vec<Master> {
    let mut topics = client.state.lock().held_topics.clone();
    topics.extend(data.producer_data_set.iter().map(|it| it.group_name.clone()));
    match data.consumer_data_set.first() {
        Some(it) if !it.subscription_data_set.is_empty() => {
            topics.extend(it.subscription_data_set.iter().map(|it| it.topic.clone()))
        }
        Some(it) => topics.extend(client.starts.topics().into_iter().chain([names::retry_topic(&it.group_name)])),
        None if names::validate_group(group).is_ok() => topics.extend([names::retry_topic(group)]),
        None => {}
    }
    let mut masters = BTreeMap::new();
    for topic in topics {
        let Ok(route) = places::route(&client.backend, &topic).await else { continue };
        for holder in places::holders(&route) {
            if let Some(Place::There(master)) = holder.place(&client.backend.node) {
                masters.insert(master.name.clone(), master);
            }
        }
    }
    masters.into_values().collect()
}

/// Registers the client at the other masters whenever it is registered here. They send back-checks for it, and keep its leases.
pub(super) async fn pass_heartbeats_on(client: &Arc<Client>) {
    loop {
        client.beat.notified().await;
        let mut data = heartbeat_of(client);
        let masters = other_masters(client, &data, "").await;
        let by = client.forwarder();
        // The client's settings went to another broker. Apache's broker would read a full heartbeat without
        // subscriptions as their removal.
        if data.consumer_data_set.iter().any(|it| it.subscription_data_set.is_empty()) {
            data.without_sub = true;
            data.heartbeat_fingerprint = 1;
        }
        if !masters.is_empty() {
            let command =
                Command::request(request::HEART_BEAT).with_ext(&OfGrpcClient { is_set: true }).with_body(to_vec(&data));
            // The next heartbeat tries again.
            join_all(masters.iter().map(|master| by.ask(master, command.clone(), SHORT_LIMIT_MS))).await;
        }
    }
}

/// Removes the client from its groups whenever it loses its Telemetry stream.
pub(super) async fn follow_stream(client: &Arc<Client>) {
    loop {
        client.stream_ended.notified().await;
        if client.state.lock().commands.is_none() {
            leave(client).await;
        }
    }
}

/// Closes the client once a change of the access rules would refuse its last heartbeat.
pub(super) async fn watch_rights(client: &Arc<Client>) {
    let access = &client.backend.node.access;
    let Some(mut seen) = access.is_on().then(|| access.snapshot()) else { return };
    loop {
        access.changed(&seen).await;
        access.refresh(&mut seen);
        let Some(mut ticket) = client.state.lock().ticket.clone() else { continue };
        if let Err(denied) = ticket.renew(access) {
            crate::sometimes!("a gRPC client was closed when it lost its right");
            access.audit.refused(ticket.caller.peer, ticket.caller.name(), ticket.code, &denied);
            access.audit.refused_consumer(ticket.caller.peer, &ticket.needs, &denied);
            end_leases(client, "").await;
            return client.close();
        }
    }
}
