//! The remoting transport. A listener actor accepts connections, one task (a *session*) does the I/O of each, and a
//! [`Service`] handles its requests.

pub(crate) mod admission;
mod budget;
mod calls;
mod client;
mod connection;
mod dialer;
#[cfg(feature = "servers")]
mod entrance;
mod gauge;
#[cfg(feature = "servers")]
mod http2;
#[cfg(feature = "servers")]
mod listener;
mod output;
mod prefixed;
pub(crate) mod reload;
mod remote;
mod room;
#[cfg(feature = "tokio")]
pub(crate) mod s3;
mod session;
mod threads;
pub(crate) mod tls;

pub(crate) use budget::{Budget, BudgetOptions};
pub(crate) use client::serve_dialed;
pub use client::{NoRequests, connect};
pub(crate) use connection::next_connection_id;
pub use connection::{CallError, ConnectionHandle, OwnedConnection, Request};
pub(crate) use dialer::Dialer;
#[cfg(feature = "servers")]
pub(crate) use entrance::{Entrance, EntranceError, TlsMode};
pub(crate) use gauge::{Charge, Gauge};
#[cfg(feature = "servers")]
pub(crate) use http2::Http2Io;
#[cfg(feature = "servers")]
pub use listener::{ListenerHandle, ListenerOptions};
pub use output::{Answer, Output};
pub(crate) use prefixed::Prefixed;
pub(crate) use remote::{Remote, RemoteLimits};
#[cfg(feature = "internals")]
pub use session::Malformed;
pub(crate) use threads::SessionThreads;

use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Context;

use crate::env::Stream;
use crate::proto::remoting::{Head, RawFrame};

/// Handles the requests that arrive on connections. One value serves all connections of a listener.
pub trait Service: Send + Sync + 'static {
    /// State of one connection, such as its cached handles and the sends gathered from one read.
    type Connection: Send + 'static;

    /// Once a peer has this many unread bytes, requests to it fail with [`CallError::Busy`].
    const UNREAD_BYTES_MAX: usize = usize::MAX;

    /// Whether the response to a request of this code is always short. Other requests wait while the server's budget for
    /// unwritten responses is used up.
    fn has_short_response(&self, _code: i32) -> bool {
        false
    }

    /// The memory that all listeners of this service share. Without one, each listener has its own with default bounds.
    fn budget(&self) -> Option<Arc<Budget>> {
        None
    }

    /// The threads that run the sessions. Without any, they run on the listener's thread.
    fn threads(&self) -> Option<&SessionThreads> {
        None
    }

    /// Handles PROXY headers and TLS for the connections. Without one, they are plain TCP.
    #[cfg(feature = "servers")]
    fn entrance(&self) -> Option<&Arc<Entrance>> {
        None
    }

    /// Creates the state of a new connection.
    fn connected(&self, handle: ConnectionHandle, peer: SocketAddr) -> Self::Connection;

    /// Follows [`Service::connected`], for a service that needs more than the peer's address.
    fn inspect_stream(&self, _connection: &mut Self::Connection, _stream: &dyn Stream) {}

    /// `false` pauses reading from the peer. It is checked again after each [`Service::answer`].
    fn takes_requests(&self, _connection: &Self::Connection) -> bool {
        true
    }

    /// Handles a request. The response goes into `output`, at once or as a future that yields an [`Answer`].
    ///
    /// # Errors
    /// If the request is too malformed for a response. The connection is closed, and the text is logged.
    fn request(
        &self,
        connection: &mut Self::Connection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String>;

    /// Called after all complete requests of one read were handled, to submit the work that was batched.
    fn submit(&self, connection: &mut Self::Connection, output: &mut Output);

    /// Writes the ready responses that do not come from `output`'s futures, and has the task woken when there are more.
    /// Returns `false` if there was none. Called whenever the session is woken.
    fn answer(&self, _connection: &mut Self::Connection, _cx: &mut Context<'_>, _output: &mut Output) -> bool {
        false
    }

    /// The connection is gone; called exactly once.
    fn disconnected(&self, connection: Self::Connection);
}
