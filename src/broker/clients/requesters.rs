//! The connections that have sent a request message before their first heartbeat, so that its reply finds them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::EXPIRY_MS;
use crate::broker::ConnectionId;
use crate::env::Millis;

const CLIENT_ID_BYTES_MAX: usize = 255;

/// A connection has at most one entry, and so has a client id.
#[derive(Debug, Default)]
pub(super) struct EarlyRequesters {
    /// Each connection's client id, and the time of its last request.
    clients: BTreeMap<ConnectionId, (Arc<str>, Millis)>,
    connections: BTreeMap<Arc<str>, ConnectionId>,
}

impl EarlyRequesters {
    /// The first connection that names a client id keeps it, because only a requester knows its id before any message
    /// has it.
    pub(super) fn note(&mut self, connection: ConnectionId, client: &str, now: Millis) {
        if let Some((_, last)) = self.clients.get_mut(&connection) {
            *last = now;
        } else if client.len() <= CLIENT_ID_BYTES_MAX && !self.connections.contains_key(client) {
            let client: Arc<str> = client.into();
            self.connections.insert(Arc::clone(&client), connection);
            self.clients.insert(connection, (client, now));
        }
    }

    pub(super) fn connection_of(&self, client: &str) -> Option<ConnectionId> {
        self.connections.get(client).copied()
    }

    pub(super) fn remove(&mut self, connection: ConnectionId) {
        if let Some((client, _)) = self.clients.remove(&connection) {
            self.connections.remove(&client);
        }
    }

    pub(super) fn expire(&mut self, now: Millis) {
        for (_, (client, _)) in self.clients.extract_if(.., |_, (_, last)| now.since(*last) > EXPIRY_MS) {
            self.connections.remove(&client);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_id_stays_with_its_first_connection_until_that_ends_or_expires() {
        let mut requesters = EarlyRequesters::default();
        let long = "x".repeat(CLIENT_ID_BYTES_MAX + 1);
        for (connection, client) in [(1, "a"), (2, "a"), (1, "b"), (3, "c"), (4, long.as_str())] {
            requesters.note(ConnectionId(connection), client, Millis(0));
        }
        let found = |requesters: &EarlyRequesters| {
            ["a", "b", "c", long.as_str()].map(|client| requesters.connection_of(client).map(|connection| connection.0))
        };
        assert_eq!(found(&requesters), [Some(1), None, Some(3), None]);

        requesters.remove(ConnectionId(1));
        requesters.note(ConnectionId(2), "a", Millis(0));
        requesters.note(ConnectionId(3), "c", Millis(1));
        assert_eq!(found(&requesters), [Some(2), None, Some(3), None]);
        requesters.expire(Millis(EXPIRY_MS as i64 + 1));
        assert_eq!(found(&requesters), [None, None, Some(3), None]);
    }
}
