//! [`ConnectionHandle`], through which other tasks send requests to a connected peer.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::calls::Call;
use crate::env::{Clock, ConnectionId, ConnectionSlot, Identity};
use crate::proto::remoting::Command;

/// Numbers connections over all listeners of the process.
static NEXT_CONNECTION: AtomicU64 = AtomicU64::new(1);

/// Returns a connection id that is unique within this process.
pub(crate) fn next_connection_id() -> ConnectionId {
    ConnectionId(NEXT_CONNECTION.fetch_add(1, Ordering::Relaxed))
}

/// Maximum number of queued requests to the peer. Further ones are refused.
const QUEUED_MAX: usize = 1024;

/// A message from a [`ConnectionHandle`] to its session.
pub(super) enum Outbound {
    /// A request that expects no response.
    OneWay(Request),
    /// A request, and the caller that waits for its response.
    Call(Request, Call),
    /// Only wakes the session.
    Wake,
    /// Closes the connection once everything queued earlier is written.
    Close,
}

/// An outgoing request, whose body may be shared with the caller.
pub struct Request {
    pub(super) command: Command,
    /// A shared body, which is sent in place of the command's own.
    shared: Option<Arc<Vec<u8>>>,
    /// Whether this is a client's request that a server forwards. It is not signed again.
    is_forwarded: bool,
}

impl Request {
    /// A request whose body the caller keeps, as it may send it again.
    pub fn with_shared_body(command: Command, body: Arc<Vec<u8>>) -> Request {
        Request { command, shared: Some(body), is_forwarded: false }
    }

    /// A client's request that a server passes on. It keeps its own signature, or none, and never gets the server's rights.
    pub(crate) fn forwarded(command: Command) -> Request {
        Request { command, shared: None, is_forwarded: true }
    }

    pub(super) fn sign(&mut self, identity: &dyn Identity) {
        if self.is_forwarded {
            return;
        }
        let credentials = identity.credentials();
        if let Some(caller) = identity.on_behalf() {
            self.command.name_visitor(caller, credentials.as_ref().map(|it| it.user()));
        }
        if let Some(credentials) = &credentials {
            let own = std::mem::take(&mut self.command.body);
            self.command.sign(credentials, self.shared.as_deref().unwrap_or(&own));
            self.command.body = own;
        }
    }

    pub(super) fn body(&self) -> &[u8] {
        self.shared.as_ref().map_or(&self.command.body, |body| body)
    }
}

impl From<Command> for Request {
    fn from(command: Command) -> Request {
        Request { command, shared: None, is_forwarded: false }
    }
}

/// Why a request to a peer got no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The connection is closed.
    #[error("the connection is closed")]
    Closed,
    /// Too many requests to this peer wait already.
    #[error("too many requests to this peer wait already")]
    Busy,
    /// No response arrived in time.
    #[error("the request timed out")]
    TimedOut,
}

/// Sends requests to one connected peer. Cheap to clone; useless but harmless once the connection is closed.
#[derive(Clone)]
pub struct ConnectionHandle {
    id: ConnectionId,
    outbound: mpsc::Sender<Outbound>,
    ending: Arc<Ending>,
    /// The connection slot; only an accepted connection has one.
    pub(crate) slot: Option<Arc<ConnectionSlot>>,
}

/// Whether this side has asked the session to end, and how.
#[derive(Default)]
struct Ending {
    is_requested: AtomicBool,
    is_reset: AtomicBool,
}

impl ConnectionHandle {
    /// Creates a handle, and the receiver from which the session takes its requests.
    pub(super) fn new(id: ConnectionId) -> (Self, mpsc::Receiver<Outbound>) {
        let (outbound, receiver) = mpsc::channel(QUEUED_MAX);
        (ConnectionHandle { id, outbound, ending: Arc::default(), slot: None }, receiver)
    }

    /// The connection's id.
    pub fn id(&self) -> ConnectionId {
        self.id
    }

    /// Whether the session has ended, or was asked to.
    pub fn is_closed(&self) -> bool {
        self.ending.is_requested.load(Ordering::Acquire) || self.outbound.is_closed()
    }

    /// Sends a request that expects no response.
    ///
    /// # Errors
    /// [`CallError::Closed`] or [`CallError::Busy`]; the request is dropped.
    pub fn send_one_way(&self, request: impl Into<Request>) -> Result<(), CallError> {
        self.queue(Outbound::OneWay(request.into()))
    }

    /// Sends a request and waits at most `limit` for its response. The session assigns the request's `opaque`.
    ///
    /// # Errors
    /// Any [`CallError`].
    pub async fn call(&self, clock: &dyn Clock, command: Command, limit: Duration) -> Result<Command, CallError> {
        self.call_until(command.into(), clock.monotonic().saturating_add(limit)).await
    }

    /// Like [`ConnectionHandle::call`], with a deadline on the node's monotonic clock. The session enforces it.
    ///
    /// # Errors
    /// Any [`CallError`].
    pub async fn call_until(&self, request: Request, until: Duration) -> Result<Command, CallError> {
        let (reply, answer) = oneshot::channel();
        self.queue(Outbound::Call(request, Call { until, reply }))?;
        answer.await.unwrap_or(Err(CallError::Closed))
    }

    /// Ends the connection after what is queued has been written, or five seconds later if the peer does not take it.
    pub fn close(&self) {
        self.ending.is_requested.store(true, Ordering::Release);
        // A full queue means that the peer does not read: the session then sees the flag when it next wakes.
        let _ = self.outbound.try_send(Outbound::Close);
    }

    /// Ends the connection at once, and discards the requests that have not reached the peer. After [`Self::close`], a
    /// request that has timed out could still arrive when a network partition heals, long after its retry.
    pub(crate) fn reset(&self) {
        self.ending.is_reset.store(true, Ordering::Release);
        self.close();
    }

    /// Wakes the session's task.
    pub(crate) fn wake(&self) {
        // If the queue is full, the session will be woken anyway.
        let _ = self.outbound.try_send(Outbound::Wake);
    }

    pub(super) fn close_requested(&self) -> bool {
        self.ending.is_requested.load(Ordering::Acquire)
    }

    pub(super) fn reset_requested(&self) -> bool {
        self.ending.is_reset.load(Ordering::Acquire)
    }

    fn queue(&self, outbound: Outbound) -> Result<(), CallError> {
        self.outbound.try_send(outbound).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => CallError::Busy,
            mpsc::error::TrySendError::Closed(_) => CallError::Closed,
        })
    }
}

/// A connection that is closed on drop. Dropping a plain [`ConnectionHandle`] leaves it open.
pub struct OwnedConnection(pub ConnectionHandle);

impl Deref for OwnedConnection {
    type Target = ConnectionHandle;

    fn deref(&self) -> &ConnectionHandle {
        &self.0
    }
}

impl Drop for OwnedConnection {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl fmt::Debug for ConnectionHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "connection {}", self.id.0)
    }
}
