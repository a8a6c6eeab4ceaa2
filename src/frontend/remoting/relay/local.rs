//! Serves a connection's requests at this broker, and reattaches the connection when the broker reopens its store.

use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Context;

use tokio::sync::mpsc;

use crate::frontend::remoting::service::{BrokerConnection, BrokerService};
use crate::net::{ConnectionHandle, Output, Service};
use crate::proto::remoting::{Head, RawFrame};

/// The service of one run, which lasts from opening the store to closing it.
pub(super) struct Run {
    pub service: Arc<BrokerService>,
    /// Dropped with the run, which tells its sender that the last session has left.
    pub _entered: mpsc::Receiver<()>,
}

pub(super) struct Local {
    pub handle: ConnectionHandle,
    /// The client's address, also behind a relay.
    pub peer: SocketAddr,
    /// Whether another member relays the connection.
    pub is_relayed: bool,
    run: Option<Arc<Run>>,
    /// The connection's state in the current run, created by its first request there.
    connection: Option<BrokerConnection>,
    /// The connection's state in runs that have ended, kept until their log writers have responded to all sends.
    ending: Vec<(Arc<BrokerService>, BrokerConnection)>,
}

impl Local {
    pub(super) fn new(handle: ConnectionHandle, peer: SocketAddr) -> Local {
        Local { handle, peer, is_relayed: false, run: None, connection: None, ending: Vec::new() }
    }

    /// The current run's service; `None` between two runs.
    pub(super) fn service(&self) -> Option<&BrokerService> {
        self.run.as_ref().map(|run| &*run.service)
    }

    pub(super) fn takes_requests(&self) -> bool {
        self.service()
            .zip(self.connection.as_ref())
            .is_none_or(|(service, connection)| service.takes_requests(connection))
    }

    /// See [`BrokerConnection::pop_waiting`].
    pub(super) fn pop_waiting(&mut self, output: &mut Output) -> Option<Vec<u8>> {
        self.connection.as_mut()?.pop_waiting(output)
    }

    pub(super) fn has_served(&self) -> bool {
        self.connection.is_some()
    }

    pub(super) fn is_in(&self, run: Option<&Arc<Run>>) -> bool {
        self.run.as_ref().map(Arc::as_ptr) == run.map(Arc::as_ptr)
    }

    /// Switches to `run`, which is `None` between two runs.
    pub(super) fn enter(&mut self, run: Option<Arc<Run>>, output: &mut Output) {
        self.submit(output);
        if let (Some(old), Some(connection)) = (std::mem::replace(&mut self.run, run), self.connection.take()) {
            self.ending.push((Arc::clone(&old.service), connection));
        }
    }

    /// Passes a request to the current run. Does nothing between two runs.
    #[inline]
    pub(super) fn request(&mut self, head: &Head<'_>, frame: &RawFrame<'_>, output: &mut Output) -> Result<(), String> {
        let Some(Run { service, .. }) = self.run.as_deref() else { return Ok(()) };
        let connection = self.connection.get_or_insert_with(|| service.connected(self.handle.clone(), self.peer));
        connection.is_relayed = self.is_relayed;
        service.request(connection, head, frame, output)
    }

    pub(super) fn submit(&mut self, output: &mut Output) {
        if let (Some(run), Some(connection)) = (&self.run, &mut self.connection) {
            run.service.submit(connection, output);
        }
    }

    pub(super) fn answer(&mut self, cx: &mut Context<'_>, output: &mut Output) -> bool {
        let mut progress = false;
        for (service, mut connection) in std::mem::take(&mut self.ending) {
            progress |= service.answer(&mut connection, cx, output);
            if connection.sends.is_idle() {
                service.forget(&connection);
            } else {
                self.ending.push((service, connection));
            }
        }
        if let (Some(run), Some(connection)) = (&self.run, &mut self.connection) {
            progress |= run.service.answer(connection, cx, output);
        }
        progress
    }

    pub(super) fn disconnected(self) {
        for (service, connection) in &self.ending {
            service.forget(connection);
        }
        if let (Some(run), Some(connection)) = (self.run, self.connection) {
            run.service.disconnected(connection);
        }
    }
}
