//! Connections that this process opens. They are served like accepted ones: both sides may send requests.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use super::connection::next_connection_id;
use super::session::Session;
use super::{Budget, BudgetOptions, ConnectionHandle, Output, Service};
use crate::env::{Env, Stream, spawn};
use crate::proto::remoting::{Head, RawFrame};

/// A service for connections on which the peer sends no requests: they are ignored.
pub struct NoRequests;

impl Service for NoRequests {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, _: &mut (), _: &Head<'_>, _: &RawFrame<'_>, _: &mut Output) -> Result<(), String> {
        Ok(())
    }

    fn submit(&self, _: &mut (), _: &mut Output) {}

    fn disconnected(&self, _: ()) {}
}

/// Connects to `host:port` within `limit` and serves the connection in a task of its own.
///
/// # Errors
/// The operating system's error kind, or `TimedOut`. The message names the step that failed.
pub async fn connect<S: Service>(
    env: &Env,
    address: &str,
    service: Arc<S>,
    limit: Duration,
) -> io::Result<ConnectionHandle> {
    Ok(serve_dialed(env, env.connect_within(address, limit).await?, address, service))
}

/// Serves a connection that was opened to `address` in a task of its own.
pub(crate) fn serve_dialed<S: Service>(
    env: &Env,
    stream: Box<dyn Stream>,
    address: &str,
    service: Arc<S>,
) -> ConnectionHandle {
    let (handle, outbound) = ConnectionHandle::new(next_connection_id());
    let session = Session {
        stream,
        service,
        handle: handle.clone(),
        outbound,
        clock: Arc::clone(&env.clock),
        last_active: Arc::new(AtomicU64::new(0)),
        budget: Budget::new(&env.clock, BudgetOptions::NONE).for_session(),
        identity: env.identity.clone(),
    };
    let address = address.to_owned();
    spawn(async move {
        let end = session.run().await;
        tracing::debug!(address, %end, "connection ended");
    });
    handle
}
