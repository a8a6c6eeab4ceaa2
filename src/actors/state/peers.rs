//! Requests that the broker sends to its clients, whatever protocol they speak.

use std::sync::Arc;

use crate::access::Caller;
use crate::env::ConnectionId;
use crate::net::CallError;
use crate::proto::message::RecordView;

/// A back-check: the request that asks a producer for the outcome of a transaction.
pub(crate) struct BackCheck<'a> {
    /// The transaction's id.
    pub id: &'a str,
    /// The half message as it is stored.
    pub half: &'a RecordView<'a>,
    /// The half message's record, with the topic and queue that its producer chose.
    pub message: Vec<u8>,
    pub broker_name: &'a str,
}

/// The notice to a member of an exclusive lite group that another member has taken over the lite topic `name`.
pub(crate) struct Displacement<'a> {
    pub group: &'a str,
    pub client_id: &'a str,
    pub name: &'a str,
}

/// The connections of one protocol. No method waits for the client.
pub(crate) trait FrontEnd: Send + Sync {
    /// Whether the connection is one of this front end's.
    fn serves(&self, connection: ConnectionId) -> bool;

    /// Whether the connection is open. `false` once it is closing.
    fn is_open(&self, connection: ConnectionId) -> bool;

    fn close(&self, connection: ConnectionId);

    /// The user that sent the connection's last heartbeat, if access control is on.
    fn caller(&self, connection: ConnectionId) -> Option<Caller>;

    /// Notifies a consumer that its group has changed, so that it rebalances.
    fn group_changed(&self, connection: ConnectionId, group: &str) -> Result<(), CallError>;

    fn check_transaction(&self, connection: ConnectionId, check: &BackCheck<'_>) -> Result<(), CallError>;

    fn displaced(&self, connection: ConnectionId, notice: &Displacement<'_>) -> Result<(), CallError>;
}

/// The connected clients of all front ends. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Peers(Arc<[Arc<dyn FrontEnd>]>);

impl Peers {
    pub(crate) fn new(front_ends: Vec<Arc<dyn FrontEnd>>) -> Peers {
        Peers(front_ends.into())
    }

    /// Whether the connection is open at any front end.
    pub(crate) fn is_open(&self, connection: ConnectionId) -> bool {
        self.0.iter().any(|front_end| front_end.is_open(connection))
    }

    /// Closes a connection, if it is still there.
    pub(crate) fn close(&self, connection: ConnectionId) {
        if let Ok(front_end) = self.serving(connection) {
            front_end.close(connection);
        }
    }

    /// The user that sent the connection's last heartbeat, if access control is on.
    pub(crate) fn caller(&self, connection: ConnectionId) -> Option<Caller> {
        self.0.iter().find_map(|front_end| front_end.caller(connection))
    }

    /// Notifies a consumer that its group has changed, so that it rebalances.
    pub(crate) fn group_changed(&self, connection: ConnectionId, group: &str) -> Result<(), CallError> {
        self.serving(connection)?.group_changed(connection, group)
    }

    /// Sends a back-check. The producer responds with a separate commit or rollback request.
    pub(crate) fn check_transaction(&self, connection: ConnectionId, check: &BackCheck<'_>) -> Result<(), CallError> {
        self.serving(connection)?.check_transaction(connection, check)
    }

    /// Notifies a consumer that another member has taken over one of its lite topics. There is no response.
    pub(crate) fn displaced(&self, connection: ConnectionId, notice: &Displacement<'_>) -> Result<(), CallError> {
        self.serving(connection)?.displaced(connection, notice)
    }

    fn serving(&self, connection: ConnectionId) -> Result<&Arc<dyn FrontEnd>, CallError> {
        self.0.iter().find(|front_end| front_end.serves(connection)).ok_or(CallError::Closed)
    }
}
