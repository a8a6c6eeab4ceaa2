//! The [`Net`], [`Listener`] and [`Stream`] traits: TCP, real or simulated.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::task::{Context, Poll};

use futures::future::BoxFuture;

/// Identifies a connection within a process. Ids increase, and are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// The network of one node.
pub trait Net: Send + Sync + 'static {
    /// Listens on `address`; port 0 picks a free one (see [`Listener::local_addr`]).
    fn listen(&self, address: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>>;

    /// An address by which other machines reach this one; loopback if it has no other.
    fn own_address(&self) -> IpAddr {
        Ipv4Addr::LOCALHOST.into()
    }

    /// The name of this machine; empty if it has none.
    fn own_name(&self) -> String {
        String::new()
    }

    /// Resolves a host name. The default returns `Unsupported`, and host names are then passed to [`Net::connect`].
    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        let _ = host;
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    /// The processor cores that this process may use.
    fn cores(&self) -> usize {
        1
    }

    /// Starts a thread that can serve connections. `None` if there are no threads: the caller's executor serves them.
    fn start_thread(&self, _name: String) -> io::Result<Option<Box<dyn Executor>>> {
        Ok(None)
    }

    /// Connects to `host:port`, an address or a name. It may wait for minutes if nobody answers: bound it by a time-out.
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>>;
}

/// A thread of [`Net::start_thread`]. Dropping it ends the thread and its tasks.
pub trait Executor: Send + Sync + 'static {
    /// Runs a task on this thread.
    fn spawn(&self, task: BoxFuture<'static, ()>);
}

/// A listening socket.
pub trait Listener: Send + 'static {
    /// The address it listens on, with the real port.
    fn local_addr(&self) -> io::Result<SocketAddr>;

    /// Waits for the next connection. After an error (too many open files, say) the listener still works.
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>>;
}

/// One connection: an ordered byte stream in each direction. Writes are sent at once (`TCP_NODELAY`).
///
/// `0` from `poll_read` into a non-empty buffer is the peer's end of stream. Dropping closes the connection.
pub trait Stream: Send + Unpin + 'static {
    /// Address of the peer.
    fn peer_addr(&self) -> io::Result<SocketAddr>;

    /// Address of this side.
    fn local_addr(&self) -> io::Result<SocketAddr>;

    /// Moves this connection from the event loop of the thread that accepted it to that of the calling thread.
    fn adopt(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// The connection slot that the listener gave this stream, if it is an accepted client connection.
    fn seat(&self) -> Option<super::ConnectionSlot> {
        None
    }

    /// Makes dropping this stream reset the connection. Written bytes that have not reached the peer are then discarded;
    /// after an ordinary close, the kernel goes on sending them for minutes.
    fn reset_on_drop(&mut self) {}

    /// Reads at least one byte unless the stream has ended.
    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>>;

    /// Writes at least one byte; it waits while the peer does not read. After `Pending`, the next call must begin with the same
    /// bytes: TLS may have encrypted them already.
    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>>;

    /// Shuts down the write half. The peer may still send.
    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>>;
}
