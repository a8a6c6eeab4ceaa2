//! QueryRoute and QueryAssignment. Every broker is listed with the endpoints that the client used, since any gRPC port
//! serves the whole cluster.

use std::collections::BTreeSet;
use std::net::IpAddr;

use futures::future::join_all;

use super::calls::Call;
use super::group_start;
use super::places::{self, ConsumeKind};
use crate::access::{Actions, Need};
use crate::proto::grpc::kinds::{address_scheme, message_type, permission};
use crate::proto::grpc::{
    Address, Assignment, Broker, Endpoints, MessageQueue, QueryAssignmentRequest, QueryAssignmentResponse,
    QueryRouteRequest, QueryRouteResponse, Resource, Status, code,
};

/// The maximum size of a request's endpoints, which the response repeats for each queue.
const ENDPOINT_BYTES_MAX: usize = 1024;
const ADDRESSES_MAX: usize = 32;
/// The message types listed for a topic without `message.type`. Java's SDK 5.0.8 fails on a route with newer types.
const MIXED: [i32; 4] = [message_type::NORMAL, message_type::FIFO, message_type::DELAY, message_type::TRANSACTION];

/// The endpoints to list in a route: those that the client has `named`, which are valid behind port mappings and load
/// balancers too. Otherwise the port that it connected to, at the group's service host if there is one.
fn endpoints(call: &Call, named: Option<Endpoints>) -> Result<Endpoints, Status> {
    match named.filter(|named| !named.addresses.is_empty()) {
        Some(named)
            if named.addresses.len() > ADDRESSES_MAX || prost::Message::encoded_len(&named) > ENDPOINT_BYTES_MAX =>
        {
            let why = format!("endpoints have at most {ADDRESSES_MAX} addresses and {ENDPOINT_BYTES_MAX} bytes");
            Err(Status::refusal(code::ILLEGAL_ACCESS_POINT, why))
        }
        Some(named) => Ok(named),
        None => {
            let local = call.connection.local;
            let host = match call.node().settings().config.service_host() {
                "" => local.ip().to_canonical().to_string(),
                host => host.to_owned(),
            };
            let scheme = match host.parse() {
                Ok(IpAddr::V4(_)) => address_scheme::IPV4,
                Ok(IpAddr::V6(_)) => address_scheme::IPV6,
                Err(_) => address_scheme::DOMAIN_NAME,
            };
            Ok(Endpoints { scheme, addresses: vec![Address { host, port: local.port().into() }] })
        }
    }
}

/// A queue of a route. It has the topic as the client named it, since SDKs compare the namespace too.
fn queue(topic: &Option<Resource>, id: i32, permission: i32, broker: &Broker) -> MessageQueue {
    MessageQueue {
        topic: topic.clone(),
        id,
        permission,
        broker: Some(broker.clone()),
        accept_message_types: Vec::new(),
    }
}

fn permission_of(is_readable: bool, is_writable: bool) -> i32 {
    match (is_readable, is_writable) {
        (true, true) => permission::READ_WRITE,
        (true, false) => permission::READ,
        (false, true) => permission::WRITE,
        (false, false) => permission::NONE,
    }
}

/// QueryRoute: returns one entry for each queue and broker id.
pub(super) async fn query_route(mut call: Call, request: QueryRouteRequest) -> Result<QueryRouteResponse, Status> {
    let topic = call.topic(&request.topic)?;
    call.require([Need::topic(topic, Actions::PUB | Actions::SUB | Actions::GET)])?;
    let endpoints = Some(endpoints(&call, request.endpoints)?);
    let route = places::route(call.backend(), topic).await?;
    group_start::on_route(&call, topic).await;
    let holders = places::holders(&route);
    // If no master reports the type, list all: no send can succeed then anyway.
    let accepted =
        places::topic_type(&call, topic, &holders).await.ok().flatten().map_or(MIXED.into(), |kind| vec![kind]);
    let mut message_queues = Vec::new();
    for holder in holders {
        let readable = holder.readable();
        let writable = holder.writable();
        // List a master during an election too: SDKs use only the master's queues, and keep a route for longer than an
        // election takes.
        let awaited = holder.awaits_election(call.node()).then_some(&0);
        for id in holder.brokers.broker_addrs.keys().chain(awaited).collect::<BTreeSet<_>>() {
            let broker =
                Broker { name: holder.queues.broker_name.clone(), id: *id as i32, endpoints: endpoints.clone() };
            message_queues.extend((0..readable.max(writable).max(1)).map(|id| MessageQueue {
                accept_message_types: accepted.clone(),
                ..queue(&request.topic, id, permission_of(id < readable, id < writable), &broker)
            }));
        }
    }
    // Interleave the brokers: a simple consumer takes the entries in turn, and each receive covers a whole broker.
    message_queues.sort_by_key(|queue| queue.id);
    Ok(QueryRouteResponse { status: Some(Status::ok()), message_queues })
}

/// QueryAssignment: returns one assignment for each master, with queue -1. A FIFO group gets one for each queue, since
/// only one batch of a queue is in flight at a time.
pub(super) async fn query_assignment(
    mut call: Call,
    request: QueryAssignmentRequest,
) -> Result<QueryAssignmentResponse, Status> {
    let topic = call.topic(&request.topic)?;
    let group = call.group(&request.group)?;
    call.require([Need::topic(topic, Actions::SUB), Need::group(group, Actions::SUB)])?;
    let endpoints = Some(endpoints(&call, request.endpoints)?);
    let call = &call;
    let route = places::route(call.backend(), topic).await?;
    let readable = places::holders(&route).into_iter().filter(|holder| holder.readable() > 0);
    let asked = readable.filter_map(|holder| Some((holder, holder.place(call.node())?)));
    let asked: Vec<_> = asked.collect();
    let told = join_all(asked.iter().map(|(_, place)| places::consume_kind(call, place, group))).await;

    // A master that does not respond keeps its assignments, so that consumers keep what they have received from it.
    let fallback = told.iter().find(|told| told.is_ok()).or(told.first()).cloned();
    let no_queue = || Status::refusal(code::FORBIDDEN, format!("topic `{topic}` has no readable queue"));
    let fallback = fallback.ok_or_else(no_queue)??;
    let mut assignments = Vec::new();
    for ((holder, _), consume_kind) in asked.iter().zip(told) {
        let broker = Broker { name: holder.queues.broker_name.clone(), id: 0, endpoints: endpoints.clone() };
        let ids = if consume_kind.unwrap_or(fallback) == ConsumeKind::Fifo { 0..holder.readable() } else { -1..0 };
        let permission = permission_of(true, holder.writable() > 0);
        assignments
            .extend(ids.map(|id| Assignment { message_queue: Some(queue(&request.topic, id, permission, &broker)) }));
    }
    Ok(QueryAssignmentResponse { status: Some(Status::ok()), assignments })
}
