//! Non-blocking sockets without an async runtime, for `metaq bench`. Its load generator must cost less than the broker
//! that it measures, and its baseline server, the ceiling probe, must add no overhead.

#[cfg_attr(linux_calls, path = "poll/epoll.rs")]
#[cfg_attr(not(linux_calls), path = "poll/unsupported.rs")]
mod poller;

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::task::{Context, Poll};
use std::time::Duration;

pub use poller::Poller;

use crate::env::Stream;

/// A non-blocking TCP connection.
pub struct Socket(TcpStream);

impl Socket {
    /// Connects, waiting at most `limit`.
    pub fn connect(address: SocketAddr, limit: Duration) -> io::Result<Self> {
        Self::new(TcpStream::connect_timeout(&address, limit)?)
    }

    fn new(stream: TcpStream) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        Ok(Socket(stream))
    }

    /// Reads available bytes, and returns their number. `None` if it would block, 0 at the end of the stream.
    pub fn read(&mut self, into: &mut [u8]) -> io::Result<Option<usize>> {
        unless_waiting(self.0.read(into))
    }

    /// Writes as many bytes as fit the socket's buffer, and returns their number. `None` if it would block.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<Option<usize>> {
        unless_waiting(self.0.write(bytes))
    }
}

/// Registers no waker: after `Pending`, the caller must wait on a [`Poller`].
impl Stream for Socket {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_addr()
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    fn poll_read(&mut self, _: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        self.read(into).transpose().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_write(&mut self, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.write(bytes).transpose().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_shutdown(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.shutdown(Shutdown::Write))
    }
}

/// A non-blocking TCP listener.
pub struct Acceptor(TcpListener);

impl Acceptor {
    /// Listens; port 0 picks a free one.
    pub fn listen(address: SocketAddr) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        Ok(Acceptor(listener))
    }

    /// The address with the real port.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    /// Accepts a pending connection, if there is one.
    pub fn accept(&mut self) -> io::Result<Option<Socket>> {
        match unless_waiting(self.0.accept())? {
            Some((stream, _)) => Socket::new(stream).map(Some),
            None => Ok(None),
        }
    }
}

fn unless_waiting<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => Ok(None),
        Err(error) => Err(error),
    }
}
