//! The remoting transport. A listener actor accepts connections, one task (a *session*) does the I/O of each, and a
//! [`Service`] handles its requests.

pub(crate) mod admission;
mod budget;
mod calls;
mod client;
mod connection;
mod dialer;
mod entrance;
mod gauge;
mod http2;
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
pub use client::{connect, NoRequests};
pub use connection::{CallError, ConnectionHandle, OwnedConnection, Request};
pub(crate) use dialer::Dialer;
pub(crate) use entrance::{Entrance, EntranceError, TlsMode};
pub(crate) use gauge::{Charge, Gauge};
pub(crate) use http2::Http2Io;
pub(crate) use listener::next_connection_id;
pub use listener::{ListenerActor, ListenerHandle, ListenerMessage, ListenerOptions};
pub use output::{Answer, Output};
pub(crate) use prefixed::Prefixed;
pub(crate) use remote::{Remote, RemoteLimits};
pub use session::Malformed;
pub(crate) use threads::SessionThreads;

use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Context;

use crate::env::Stream;
use crate::proto::remoting::{Head, RawFrame};

/// What one end of connections does with requests. One value serves all connections of a listener.
pub trait Service: Send + Sync + 'static {
    /// State of one connection, such as its cached handles and the sends gathered from one read.
    type Connection: Send + 'static;

    /// Bytes that a peer has not taken above which it gets no more requests: [`CallError::Busy`].
    const UNREAD_BYTES_MAX: usize = usize::MAX;

    /// Whether the response to a request of this code is always short. Other requests wait while the server's budget for
    /// unwritten responses is used up.
    fn has_short_response(&self, _code: i32) -> bool {
        false
    }

    /// The memory that all listeners of this service share. Without one, each listener has its own with default bounds.
    #[doc(hidden)]
    fn budget(&self) -> Option<Arc<Budget>> {
        None
    }

    /// The threads that run its sessions. Without any, the listener's does.
    #[doc(hidden)]
    fn threads(&self) -> Option<&SessionThreads> {
        None
    }

    /// What takes PROXY headers and TLS off its connections. Without one, they are plain.
    #[doc(hidden)]
    fn entrance(&self) -> Option<&Arc<Entrance>> {
        None
    }

    /// A connection was accepted.
    fn connected(&self, handle: ConnectionHandle, peer: SocketAddr) -> Self::Connection;

    /// Follows [`Service::connected`], for a service that needs more than the peer's address.
    #[doc(hidden)]
    fn inspect_stream(&self, _connection: &mut Self::Connection, _stream: &dyn Stream) {}

    /// `false` while no more is to be read from the peer. Asked again after each [`Service::answer`].
    #[doc(hidden)]
    fn takes_requests(&self, _connection: &Self::Connection) -> bool {
        true
    }

    /// A request came. The answer goes into `output` at once, or later as an [`Answer`] future given to it.
    ///
    /// # Errors
    /// What leaves no request to answer to: the connection is closed and the text logged.
    fn request(
        &self,
        connection: &mut Self::Connection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String>;

    /// All complete requests of one read were handed over: submit what was gathered.
    fn submit(&self, connection: &mut Self::Connection, output: &mut Output);

    /// Writes answers that do not come by `output`'s futures, and has the task woken when there are more; `false` if there
    /// was none. Called whenever the session is woken.
    fn answer(&self, _connection: &mut Self::Connection, _cx: &mut Context<'_>, _output: &mut Output) -> bool {
        false
    }

    /// The connection is gone; called exactly once.
    fn disconnected(&self, connection: Self::Connection);
}
