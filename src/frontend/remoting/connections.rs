//! The open remoting connections, and the requests that actors send over them.

use std::collections::BTreeMap;

use parking_lot::{Mutex, MutexGuard};

use crate::access::Caller;
use crate::actors::state::{BackCheck, Displacement, FrontEnd};
use crate::env::ConnectionId;
use crate::net::{CallError, ConnectionHandle};
use crate::ops::access::Ticket;
use crate::proto::message::{ids, system};
use crate::proto::remoting::requests::{CheckTransactionState, NotifyConsumerIdsChanged, NotifyUnsubscribeLite};
use crate::proto::remoting::{Command, request};

/// The open remoting connections. Take these two locks after those of the broker's tables, and never both at once.
#[derive(Default)]
pub(crate) struct Connections {
    open: Mutex<BTreeMap<ConnectionId, ConnectionHandle>>,
    /// With access control on: the authorization of each connection's last heartbeat.
    heartbeats: Mutex<BTreeMap<ConnectionId, Ticket>>,
}

impl Connections {
    pub(crate) fn all(&self) -> MutexGuard<'_, BTreeMap<ConnectionId, ConnectionHandle>> {
        self.open.lock()
    }

    pub(super) fn remove(&self, connection: ConnectionId) {
        self.all().remove(&connection);
        self.heartbeats.lock().remove(&connection);
    }

    pub(super) fn note_heartbeat(&self, connection: ConnectionId, ticket: Ticket) {
        self.heartbeats.lock().insert(connection, ticket);
    }

    pub(super) fn heartbeat_of(&self, connection: ConnectionId) -> Option<Ticket> {
        self.heartbeats.lock().get(&connection).cloned()
    }

    fn push(&self, connection: ConnectionId, command: Command) -> Result<(), CallError> {
        self.all().get(&connection).ok_or(CallError::Closed)?.send_one_way(command.oneway())
    }
}

impl FrontEnd for Connections {
    fn serves(&self, connection: ConnectionId) -> bool {
        self.all().contains_key(&connection)
    }

    fn is_open(&self, connection: ConnectionId) -> bool {
        self.all().get(&connection).is_some_and(|handle| !handle.is_closed())
    }

    fn close(&self, connection: ConnectionId) {
        if let Some(handle) = self.all().get(&connection) {
            handle.close();
        }
    }

    fn caller(&self, connection: ConnectionId) -> Option<Caller> {
        self.heartbeats.lock().get(&connection).map(|ticket| ticket.caller.clone())
    }

    fn group_changed(&self, connection: ConnectionId, group: &str) -> Result<(), CallError> {
        let header = NotifyConsumerIdsChanged { consumer_group: group.into() };
        self.push(connection, Command::request(request::NOTIFY_CONSUMER_IDS_CHANGED).with_ext(&header))
    }

    fn check_transaction(&self, connection: ConnectionId, check: &BackCheck<'_>) -> Result<(), CallError> {
        let BackCheck { id, half, message, broker_name } = check;
        let header = CheckTransactionState {
            topic: Some(system::TRANS_HALF_TOPIC.into()),
            tran_state_table_offset: half.queue_offset().0 as i64,
            commit_log_offset: half.physical_offset().0 as i64,
            msg_id: Some((*id).into()),
            transaction_id: Some((*id).into()),
            offset_msg_id: Some(ids::offset_message_id(half.store_host(), half.physical_offset()).into()),
            broker_name: Some((*broker_name).into()),
        };
        let command = Command::request(request::CHECK_TRANSACTION_STATE).with_ext(&header);
        self.push(connection, command.with_body(message.as_slice()))
    }

    fn displaced(&self, connection: ConnectionId, notice: &Displacement<'_>) -> Result<(), CallError> {
        let header = NotifyUnsubscribeLite {
            lite_topic: notice.name.into(),
            consumer_group: notice.group.into(),
            client_id: notice.client_id.into(),
        };
        self.push(connection, Command::request(request::NOTIFY_UNSUBSCRIBE_LITE).with_ext(&header))
    }
}
