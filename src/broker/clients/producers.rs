//! Producer groups and their connections, which the broker needs for back-checks and request-reply.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use crate::broker::ConnectionId;
use crate::env::Millis;

use super::requesters::EarlyRequesters;
use super::{Connection, EXPIRY_MS, Expired};

/// One member of a producer group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Producer {
    /// The client id.
    pub client: Arc<str>,
    pub connection: Connection,
    /// The time of the producer's last heartbeat.
    pub last_seen: Millis,
}

/// The producers by group. A group without members does not exist.
#[derive(Debug)]
pub struct ProducerGroups {
    groups: BTreeMap<Arc<str>, BTreeMap<ConnectionId, Producer>>,
    /// The client behind each connection, and the groups it is in.
    connections: BTreeMap<ConnectionId, (Arc<str>, BTreeSet<Arc<str>>)>,
    /// Each client's connections in the order of their registration. A client has several if slaves relay its requests.
    clients: BTreeMap<Arc<str>, Vec<ConnectionId>>,
    /// By address: the connections that sent a half message before their first heartbeat, and when they last did.
    early_senders: BTreeMap<SocketAddr, (ConnectionId, Millis)>,
    early_requesters: EarlyRequesters,
    count: usize,
    limit: usize,
}

impl ProducerGroups {
    pub(super) fn new(limit: usize) -> ProducerGroups {
        ProducerGroups {
            groups: BTreeMap::new(),
            connections: BTreeMap::new(),
            clients: BTreeMap::new(),
            early_senders: BTreeMap::new(),
            early_requesters: EarlyRequesters::default(),
            count: 0,
            limit,
        }
    }

    /// Applies a producer's heartbeat. Returns false if the producer is new and the table is full.
    pub fn register(&mut self, group: &str, client: &str, connection: Connection, now: Millis) -> bool {
        let id = connection.id;
        if let Some(known) = self.groups.get_mut(group).and_then(|members| members.get_mut(&id)) {
            known.last_seen = now;
            known.connection = connection;
            return true;
        }
        if self.count >= self.limit {
            return false;
        }
        self.early_senders.remove(&connection.peer);
        self.early_requesters.remove(id);
        let group: Arc<str> = group.into();
        let (client, groups) = self.connections.entry(id).or_insert_with(|| (client.into(), BTreeSet::new()));
        groups.insert(group.clone());
        let client = client.clone();
        let all = self.clients.entry(client.clone()).or_default();
        all.retain(|other| *other != id);
        all.push(id);
        let producer = Producer { client, connection, last_seen: now };
        self.groups.entry(group).or_default().insert(id, producer);
        self.count += 1;
        true
    }

    pub fn unregister(&mut self, group: &str, connection: ConnectionId) {
        let Some(members) = self.groups.get_mut(group) else { return };
        if members.remove(&connection).is_none() {
            return;
        }
        if members.is_empty() {
            self.groups.remove(group);
        }
        self.count -= 1;
        let Some((client, groups)) = self.connections.get_mut(&connection) else { return };
        groups.remove(group);
        if groups.is_empty() {
            if let Some(all) = self.clients.get_mut(client) {
                all.retain(|other| *other != connection);
                if all.is_empty() {
                    self.clients.remove(client);
                }
            }
            self.connections.remove(&connection);
        }
    }

    pub(super) fn on_connection_closed(&mut self, connection: ConnectionId) {
        self.early_requesters.remove(connection);
        let groups = self.connections.get(&connection).map(|(_, groups)| groups.clone()).unwrap_or_default();
        groups.iter().for_each(|group| self.unregister(group, connection));
    }

    pub(super) fn expire(&mut self, now: Millis) -> Vec<Expired> {
        self.early_senders.retain(|_, (_, sent)| now.since(*sent) <= EXPIRY_MS);
        self.early_requesters.expire(now);
        let mut gone = Vec::new();
        for (group, members) in &self.groups {
            for (connection, member) in members {
                let idle_ms = now.since(member.last_seen);
                if idle_ms > EXPIRY_MS {
                    let expired = Expired { connection: *connection, client: member.client.clone(), idle_ms };
                    gone.push((group.clone(), expired));
                }
            }
        }
        gone.iter().for_each(|(group, expired)| self.unregister(group, expired.connection));
        gone.into_iter().map(|(_, expired)| expired).collect()
    }

    pub(super) fn knows(&self, connection: ConnectionId) -> bool {
        self.connections.contains_key(&connection)
    }

    /// Returns the client id of a connection that sends a half message. If no heartbeat has told it yet, remembers the
    /// connection for [`ProducerGroups::early_sender`].
    pub(crate) fn on_half(&mut self, connection: ConnectionId, peer: SocketAddr, now: Millis) -> Option<Arc<str>> {
        let client = self.connections.get(&connection).map(|(client, _)| Arc::clone(client));
        if client.is_none() && self.early_senders.len() < self.limit {
            self.early_senders.insert(peer, (connection, now));
        }
        client
    }

    /// The connection from `peer` that has sent a half message, and no heartbeat so far. It may have closed.
    pub(crate) fn early_sender(&self, peer: SocketAddr) -> Option<ConnectionId> {
        self.early_senders.get(&peer).map(|(connection, _)| *connection)
    }

    /// The members of a group (GET_PRODUCER_CONNECTION_LIST).
    pub fn members<'a>(&'a self, group: &str) -> impl Iterator<Item = &'a Producer> + use<'a> {
        self.groups.get(group).into_iter().flat_map(BTreeMap::values)
    }

    /// All groups with their members (GET_ALL_PRODUCER_INFO).
    pub fn iter(&self) -> impl Iterator<Item = (&Arc<str>, impl Iterator<Item = &Producer>)> {
        self.groups.iter().map(|(group, members)| (group, members.values()))
    }

    /// Picks a random member of a group.
    #[cfg(feature = "internals")]
    pub fn pick(&self, group: &str, random: u64) -> Option<&Producer> {
        let members = self.groups.get(group)?;
        members.values().nth((random % members.len().max(1) as u64) as usize)
    }

    /// A connection has sent a request message, whose reply is for `client`.
    pub(crate) fn on_request(&mut self, connection: ConnectionId, client: &str, now: Millis) {
        if !self.knows(connection) {
            self.early_requesters.note(connection, client, now);
        }
    }

    /// The connection to push a client's reply to. A heartbeat counts before a request that only names the client.
    pub(crate) fn requester(&self, client: &str) -> Option<ConnectionId> {
        self.connection_of(client).or_else(|| self.early_requesters.connection_of(client))
    }

    /// The connection that has last registered this client id by a heartbeat.
    pub fn connection_of(&self, client: &str) -> Option<ConnectionId> {
        self.clients.get(client)?.last().copied()
    }

    /// The number of members over all groups.
    pub fn len(&self) -> usize {
        self.count
    }

    #[cfg(feature = "internals")]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }
}
