//! [`Net`] on turmoil's TCP.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use turmoil::net::{TcpListener, TcpStream};

use super::process::Process;
use crate::env::{BoxFuture, Clock, Listener, Net, Stream};

/// The open sockets of a process. Its tasks hold only their numbers, so that its death closes them in a fixed order.
#[derive(Default)]
pub(super) struct Sockets {
    streams: BTreeMap<u64, TcpStream>,
    listeners: BTreeMap<u64, Arc<TcpListener>>,
    opened: u64,
}

impl Sockets {
    fn next_number(&mut self) -> u64 {
        self.opened += 1;
        self.opened
    }
}

impl Net for Process {
    fn listen(&self, address: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            // turmoil binds no specific address.
            let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await?;
            let address = SocketAddr::new(address.ip(), listener.local_addr()?.port());
            let mut sockets = self.sockets.lock();
            let number = sockets.next_number();
            sockets.listeners.insert(number, Arc::new(listener));
            Ok(Box::new(Accepting { process: self.clone(), number, address }) as Box<dyn Listener>)
        })
    }

    fn own_address(&self) -> IpAddr {
        self.ip
    }

    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let address: SocketAddr = address.parse().map_err(|_| io::ErrorKind::NotFound)?;
            self.running().await;
            // The text of turmoil's error is only the address.
            Connection::of(self, TcpStream::connect(address).await.map_err(|error| error.kind())?)
        })
    }
}

struct Accepting {
    process: Process,
    number: u64,
    address: SocketAddr,
}

impl Listener for Accepting {
    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }

    /// As in a kernel, a stalled process still completes the handshake.
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async move {
            let listener = self.process.sockets.lock().listeners.get(&self.number).cloned();
            let (stream, peer) = listener.ok_or(io::ErrorKind::NotConnected)?.accept().await?;
            Ok((Connection::of(&self.process, stream)?, peer))
        })
    }
}

impl Drop for Accepting {
    fn drop(&mut self) {
        if self.process.is_alive() {
            self.process.sockets.lock().listeners.remove(&self.number);
        }
    }
}

struct Connection {
    process: Process,
    number: u64,
    local: SocketAddr,
    peer: SocketAddr,
}

impl Connection {
    fn of(process: &Process, stream: TcpStream) -> io::Result<Box<dyn Stream>> {
        let local = stream.local_addr()?;
        let peer = stream.peer_addr()?;
        let mut sockets = process.sockets.lock();
        let number = sockets.next_number();
        sockets.streams.insert(number, stream);
        Ok(Box::new(Connection { process: process.clone(), number, local, peer }))
    }

    fn poll<T>(
        &self,
        cx: &mut Context<'_>,
        call: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        ready!(self.process.poll_running(cx));
        let mut sockets = self.process.sockets.lock();
        call(Pin::new(sockets.streams.get_mut(&self.number).ok_or(io::ErrorKind::NotConnected)?), cx)
    }
}

impl Stream for Connection {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.peer)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.local)
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        let mut buffer = ReadBuf::new(into);
        self.poll(cx, |stream, cx| stream.poll_read(cx, &mut buffer)).map_ok(|()| buffer.filled().len())
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = ready!(self.poll(cx, |stream, cx| stream.poll_write(cx, bytes)))?;
        self.process.digest.add(self.process.monotonic(), &bytes[..written]);
        Poll::Ready(Ok(written))
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(cx, |stream, cx| stream.poll_shutdown(cx))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if self.process.is_alive() {
            self.process.sockets.lock().streams.remove(&self.number);
        }
    }
}
