//! Heartbeats. A consumer is a member of its group, and a producer of one group for each topic, named after the topic.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;

use super::calls::Call;
use super::client::Client;
use super::links::SHORT_LIMIT_MS;
use super::places::{self, Master, Place};
use super::renewal;
use crate::access::{Actions, Denied, Need};
use crate::actors::state::lock;
use crate::broker::clients::Connection;
use crate::frontend::Backend;
use crate::ops::{groups, pop};
use crate::proto::body::{to_vec, ConsumeType, ConsumerData, HeartbeatData, ProducerData};
use crate::proto::filter::SubscriptionData;
use crate::proto::grpc::kinds::client_type;
use crate::proto::grpc::{
    code, inbound, HeartbeatRequest, NotifyClientTerminationRequest, Resource, Status, StatusResponse,
};
use crate::proto::remoting::requests::UnregisterClient;
use crate::proto::remoting::{request, version, Command};

/// Topics in one client's settings, and of its half messages.
pub(super) const TOPICS_MAX: usize = 1024;
/// How soon the messages of a consumer that terminates become visible.
const HIDDEN_AFTER_TERMINATION_MS: u64 = 1000;

pub(super) fn producer<'a>(topics: impl IntoIterator<Item = &'a str>) -> HeartbeatData {
    let producer_data_set = topics.into_iter().map(|topic| ProducerData { group_name: topic.to_owned() }).collect();
    HeartbeatData { producer_data_set, ..HeartbeatData::default() }
}

pub(super) fn consumer(group: &str, subscription_data_set: Vec<SubscriptionData>) -> HeartbeatData {
    let (group_name, consume_type) = (group.to_owned(), ConsumeType::ConsumePop);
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

/// Makes the client a member as its settings say, if it has the rights. They take about so many `bytes`.
pub(super) async fn join(call: &mut Call, data: Arc<HeartbeatData>, bytes: Option<usize>) -> Result<(), Status> {
    call.require(needs(&data))?;
    let (client, Backend { tables, peers, grpc, .. }) = (&call.client, call.backend());
    if let Some(ticket) = &call.ticket {
        // Replies of the remoting protocol go to the connection that has a client id.
        let holder = tables.clients().producers.connection_of(&client.name).filter(|other| *other != client.id);
        if holder.and_then(|other| peers.caller(other)).is_some_and(|other| other.name() != ticket.caller.name()) {
            return Err(call.refuse(&Denied::ClientId(client.name.clone())));
        }
    }
    if let Some(bytes) = bytes {
        lock(&client.state).membership = Some((data, grpc.keep(bytes)?));
    }
    lock(&client.state).ticket.clone_from(&call.ticket);
    register(client).await
}

/// A producer gets the back-checks of a topic once it has sent a half message there.
pub(super) async fn note_half(client: &Client, topic: &str) -> Result<(), Status> {
    {
        let topics = &mut lock(&client.state).half_topics;
        if topics.contains(topic) || topics.len() >= TOPICS_MAX {
            return Ok(());
        }
        topics.insert(topic.to_owned());
    }
    register(client).await
}

fn heartbeat_of(client: &Client) -> HeartbeatData {
    let state = lock(&client.state);
    let mut data = state.membership.as_ref().map(|(data, _)| HeartbeatData::clone(data)).unwrap_or_default();
    data.producer_data_set.extend(producer(state.half_topics.iter().map(String::as_str)).producer_data_set);
    HeartbeatData { client_id: client.name.clone(), ..data }
}

async fn register(client: &Client) -> Result<(), Status> {
    let Backend { node, tables, peers, .. } = &*client.backend;
    let connection =
        Connection { id: client.id, peer: client.peer, language: client.language, version: version::CURRENT };
    client.beat.notify_one();
    groups::heartbeat(node, tables, peers, connection, &heartbeat_of(client)).await?;
    Ok(())
}

fn unrecognized() -> Status {
    Status::new(code::UNRECOGNIZED_CLIENT_TYPE, "this client has not sent its settings")
}

/// After a restart of the broker a heartbeat can come before the settings. Then it says what it can.
pub(super) async fn heartbeat(mut call: Call, request: HeartbeatRequest) -> Result<StatusResponse, Status> {
    let known = lock(&call.client.state).membership.as_ref().map(|(data, _)| Arc::clone(data));
    let (data, bytes) = match (known, request.client_type) {
        (Some(data), _) => (data, None),
        (None, client_type::PRODUCER) => (Arc::new(producer([])), Some(0)),
        (None, client_type::PUSH_CONSUMER | client_type::SIMPLE_CONSUMER) => {
            (Arc::new(consumer(inbound::group(&request.group)?, Vec::new())), Some(0))
        }
        (None, _) => return Err(unrecognized()),
    };
    join(&mut call, data, bytes).await?;
    Ok(StatusResponse { status: Some(Status::ok()) })
}

/// It affects only the caller's own client, so it needs no right.
pub(super) async fn terminate(call: Call, request: NotifyClientTerminationRequest) -> Result<StatusResponse, Status> {
    let (client, backend) = (&call.client, call.backend());
    let membership = {
        let mut state = lock(&client.state);
        state.half_topics.clear();
        state.membership.take().map(|(data, _)| data)
    };
    if membership.is_none() && Resource::name_of(&request.group).is_empty() {
        return Err(unrecognized());
    }
    client.end_receives();
    groups::disconnected(&backend.node, &backend.tables, client.id);
    pop::holder_gone(backend.popper(), client.id, None, HIDDEN_AFTER_TERMINATION_MS);
    renewal::release_all(client, HIDDEN_AFTER_TERMINATION_MS as i64).await;

    // A link that a receive still waits on stays open for a while.
    let group =
        membership.as_ref().and_then(|data| data.consumer_data_set.first()).map(|it| it.group_name.as_str().into());
    let header =
        UnregisterClient { client_id: client.name.as_str().into(), producer_group: None, consumer_group: group };
    for link in client.links.take_all().await {
        link.tell(client, Command::request(request::UNREGISTER_CLIENT).with_ext(&header));
    }
    Ok(StatusResponse { status: Some(Status::ok()) })
}

/// Registers the client at the other masters of its topics whenever it is registered here. They send back-checks for it.
pub(super) async fn pass_heartbeats_on(client: &Arc<Client>) {
    loop {
        client.beat.notified().await;
        let data = heartbeat_of(client);
        let subscribed = data.consumer_data_set.iter().flat_map(|it| &it.subscription_data_set).map(|it| &it.topic);
        let mut masters = BTreeMap::<String, Master>::new();
        for topic in data.producer_data_set.iter().map(|it| &it.group_name).chain(subscribed) {
            let Ok(route) = places::route(&client.backend, topic).await else { continue };
            for holder in places::holders(&route) {
                if let Some(Place::There(master)) = holder.place(&client.backend.node) {
                    masters.insert(master.name.clone(), master);
                }
            }
        }
        if !masters.is_empty() {
            let command = Command::request(request::HEART_BEAT).with_body(to_vec(&data));
            // The next heartbeat tries again.
            join_all(masters.values().map(|master| client.ask(master, command.clone(), SHORT_LIMIT_MS))).await;
        }
    }
}

/// Closes the client once its last heartbeat would be refused.
pub(super) async fn watch_rights(client: &Client) {
    let access = &client.backend.node.access;
    let Some(mut seen) = access.is_on().then(|| access.snapshot()) else { return };
    loop {
        access.changed(&seen).await;
        access.refresh(&mut seen);
        let Some(mut ticket) = lock(&client.state).ticket.clone() else { continue };
        if let Err(denied) = ticket.renew(access) {
            access.audit.refused(client.peer, ticket.caller.name(), ticket.code, &denied);
            return client.close();
        }
    }
}
