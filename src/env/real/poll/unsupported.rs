//! A [`Poller`] that cannot be created, so that the crate compiles on systems without epoll.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use super::{Acceptor, Socket};

/// Waits for sockets. It cannot be made on this system.
pub struct Poller(Infallible);

impl Poller {
    /// Always fails.
    pub fn new() -> io::Result<Self> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "the bench runs on Linux only"))
    }

    /// Registers a connection under a token.
    pub fn watch(&self, _socket: &Socket, _token: u64) -> io::Result<()> {
        match self.0 {}
    }

    /// Registers a listener under a token.
    pub fn watch_acceptor(&self, _acceptor: &Acceptor, _token: u64) -> io::Result<()> {
        match self.0 {}
    }

    /// Waits until a socket is ready or the time limit has passed.
    pub fn wait(&mut self, _limit: Option<Duration>, _tokens: &mut Vec<u64>) -> io::Result<()> {
        match self.0 {}
    }
}
