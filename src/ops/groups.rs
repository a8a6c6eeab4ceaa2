//! Group membership and queue locks.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::found_room;
use super::group_start::Starts;
use crate::actors::broker::role::lease::is_still_master;
use crate::actors::state::{Node, Peers, Replication, Tables};
use crate::broker::admin::statistics::Protocol;
use crate::broker::clients::{Connection, HeartbeatReply, HeartbeatTables, on_heartbeat};
use crate::broker::pull::check_expression;
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Canary, ConnectionId, pause_point};
use crate::proto::body::{ConsumerData, HeartbeatData};
use crate::proto::filter::SubscriptionData;
use crate::proto::message::names::retry_topic;

/// The longest topic, group or client name in a queue lock. `locksMax` limits the number of locks, and this limits the
/// size of each, in memory and on disk.
const LOCK_NAME_BYTES_MAX: usize = 512;

/// Registers a client's producers and consumers. Returns `None` if the client's connection has closed.
///
/// A new group, its start positions and its retry topic are saved when this returns, because the client then queries
/// their route.
pub(crate) async fn heartbeat(
    starts @ Starts { node, tables, .. }: Starts<'_>,
    peers: &Peers,
    (connection, protocol): (Connection, Protocol),
    data: &HeartbeatData,
) -> Result<Option<HeartbeatReply>, BrokerError> {
    let mut effects = Vec::new();
    let reply = {
        let settings = node.settings();
        let mut topics = tables.topics();
        let mut groups = tables.groups();
        let mut clients = tables.clients();
        // The connection may have closed while this request was queued. Nothing would then unregister the client again.
        if !peers.is_open(connection.id) {
            return Ok(None);
        }
        let is_member = |of: &ConsumerData| clients.consumers.client_of(&of.group_name, connection.id).is_some();
        if node.env.canary(Canary::MemberHeartbeatIgnored) && data.consumer_data_set.iter().any(is_member) {
            return Ok(None);
        }
        if node.env.canary(Canary::SlaveCreatesRetryTopic) && node.role.is_slave() {
            for consumer in &data.consumer_data_set {
                topics.ensure(&retry_topic(&consumer.group_name), 1, false, 0, node.wall(), &mut effects)?;
            }
        }
        let is_new = Vec::from_iter(data.consumer_data_set.iter().map(|member| !is_member(member)));
        let mut tables = HeartbeatTables {
            topics: &mut topics,
            groups: &mut groups,
            clients: &mut clients,
            reject_pull_consumers: settings.config.reject_pull_consumer_enable,
        };
        let reply = on_heartbeat(&mut tables, connection, data, (node.now(), node.wall()), &mut effects);
        // Only remoting heartbeats record when a group first subscribed. That time comes from the subscription's
        // version, and in a gRPC heartbeat the version is that of the client's latest settings. So the gRPC endpoint
        // records the time itself.
        if matches!(protocol, Protocol::Remoting) {
            for (member, is_new) in data.consumer_data_set.iter().zip(is_new) {
                starts.on_heartbeat(&mut groups, member, is_new, &mut effects);
            }
        }
        for ConsumerData { group_name, .. } in &data.consumer_data_set {
            if groups.get(group_name).is_some_and(|group| group.note_use(node.wall(), || node.now())) {
                groups.end_idleness(group_name, &mut effects);
            }
            if matches!(protocol, Protocol::Grpc) {
                clients.consumers.note_grpc(group_name, connection.id);
            } else if node.member().is_some() && node.role.takes_writes() {
                clients.consumers.keep_subscriptions(group_name, connection.id, node.now());
            }
        }
        reply
    };
    let room = found_room(&effects);
    tables.apply(effects).await?;
    room.map(|()| Some(reply))
}

/// Marks a connection over which a slave passes on a client's requests as secondary, so that it does not count as
/// another consumer process. Call this before handling that connection's heartbeat.
///
/// If `serviceAddress` gives the replica group a single address, routes list no slaves. The connection through the
/// slave is then the client's only one, and is not marked.
pub(crate) fn note_relayed(node: &Node, tables: &Tables, peers: &Peers, connection: ConnectionId) {
    if !node.settings().config.service_address.is_empty() {
        return;
    }
    let mut clients = tables.clients();
    // Nobody would remove the mark of a connection that has closed.
    if peers.is_open(connection) {
        clients.consumers.note_secondary(connection);
    }
}

/// Removes a client from a producer group, a consumer group or both, and releases its queue locks. An empty group name
/// is ignored.
pub(crate) async fn unregister(
    tables: &Tables,
    connection: ConnectionId,
    producer_group: &str,
    consumer_group: &str,
) -> Result<(), BrokerError> {
    let mut effects = Vec::new();
    let left = tables.clients().unregister(connection, producer_group, consumer_group, &mut effects);
    if let Some(client) = left {
        tables.locks().on_unregistered_over(connection, consumer_group, &client);
    }
    Ok(tables.apply(effects).await?)
}

/// Takes the clients of a closed connection out of their groups.
pub(crate) fn disconnected(node: &Node, tables: &Tables, connection: ConnectionId) {
    let mut effects = Vec::new();
    if !node.env.canary(Canary::DeadMemberStays) {
        tables.clients().on_connection_closed(connection, &mut effects);
    }
    if node.env.canary(Canary::LeaveNotNotified) {
        effects.retain(|effect| !matches!(effect, Effect::NotifyIdsChanged { .. }));
    }
    tables.locks().on_connection_closed(connection);
    tables.submit(effects);
}

/// The client ids of a consumer group, from which each member computes the same assignment.
pub(crate) fn members(tables: &Tables, group: &str) -> Result<BTreeSet<Arc<str>>, BrokerError> {
    let members = tables.clients().consumers.sharers(group);
    match members.is_empty() {
        true => Err(BrokerError::NoConsumer { group: group.to_owned() }),
        false => Ok(members),
    }
}

/// A consumer's request to lock or unlock queues for orderly consumption.
pub(crate) struct Locks<'a> {
    pub group: &'a str,
    pub client: &'a str,
    pub connection: ConnectionId,
    pub queues: Vec<QueueKey>,
}

/// Grants or renews queue locks, and returns the queues that the client holds. A new lock is saved when this returns.
/// Only a master grants locks.
pub(crate) async fn lock(
    node: &Node,
    tables: &Tables,
    replication: &Replication,
    Locks { group, client, connection, queues }: Locks<'_>,
) -> Result<Vec<QueueKey>, BrokerError> {
    let topics = queues.iter().map(|queue| queue.topic.len());
    if let Some(bytes) = topics.chain([group.len(), client.len()]).find(|bytes| *bytes > LOCK_NAME_BYTES_MAX) {
        return Err(BrokerError::LockNameTooLong { bytes, limit: LOCK_NAME_BYTES_MAX });
    }
    if !node.role.takes_writes() || !is_still_master(node, tables, replication).await {
        return Ok(Vec::new());
    }
    pause_point!(node.env, Lock);
    let held = tables.locks().lock_batch(group, client, connection, queues, node.now());
    let is_saved = tables.locks().is_saved(held.change);
    if !is_saved {
        tables.apply(vec![Effect::PersistLocks]).await?;
    }
    Ok(held.queues)
}

pub(crate) fn unlock(tables: &Tables, locks: &Locks<'_>) {
    tables.locks().unlock_over(locks.connection, locks.group, locks.client, &locks.queues);
}

/// Whether pulls with this subscription can be served.
pub(crate) fn check_subscription(node: &Node, subscription: &SubscriptionData) -> Result<(), BrokerError> {
    let filter = check_expression(&node.settings().pull, &subscription.expression_type, &subscription.sub_string)?;
    node.modules.of(&filter).map(drop)
}
