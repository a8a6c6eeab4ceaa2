//! Sockets without a runtime, for the bench: a measuring client must cost less than what it measures, and the ceiling
//! probe shows what the machine gives to a server that does nothing else.

#[cfg_attr(target_os = "linux", path = "poll/epoll.rs")]
#[cfg_attr(not(target_os = "linux"), path = "poll/unsupported.rs")]
mod poller;

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

pub use poller::Poller;

/// A connection that never waits.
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

    /// What has come, at most `into.len()` bytes; `None` if nothing has. 0 bytes are the peer's end.
    pub fn read(&mut self, into: &mut [u8]) -> io::Result<Option<usize>> {
        unless_waiting(self.0.read(into))
    }

    /// Writes what there is room for; `None` if there is none.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<Option<usize>> {
        unless_waiting(self.0.write(bytes))
    }
}

/// A listening socket that never waits.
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

    /// The next connection that has come.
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
