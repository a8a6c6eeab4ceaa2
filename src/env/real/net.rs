//! [`Net`] on tokio's TCP sockets.

mod interfaces;

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::{AsFd, AsRawFd};
use std::pin::Pin;
use std::sync::OnceLock;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpSocket, TcpStream, lookup_host};

use crate::env::{BoxFuture, Executor, Listener, Net, Stream};

/// Connections that the kernel queues while the broker does not accept.
const ACCEPT_BACKLOG: u32 = 1024;
/// How long a start waits for another server on this machine to take a connection.
const PROBE_LIMIT: Duration = Duration::from_millis(250);

/// The machine's TCP.
pub(super) struct TcpNet;

impl Net for TcpNet {
    fn listen(&self, address: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            // With SO_REUSEADDR, macOS binds a specific address beside a wildcard, and takes that server's clients.
            if !cfg!(linux_calls) && is_served(address).await {
                return Err(io::ErrorKind::AddrInUse.into());
            }
            let socket = socket_for(address)?;
            // A restarted broker takes its port back while old connections still linger in TIME_WAIT.
            socket.set_reuseaddr(true)?;
            if address.is_ipv6() && address.ip().is_unspecified() {
                accept_ipv4_too(&socket);
            }
            socket.bind(address)?;
            Ok(Box::new(Accepting(socket.listen(ACCEPT_BACKLOG)?)) as Box<dyn Listener>)
        })
    }

    fn own_address(&self) -> IpAddr {
        // Read once: a tracing producer asks for it with each message.
        static OWN: OnceLock<IpAddr> = OnceLock::new();
        *OWN.get_or_init(interfaces::own_address)
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        Box::pin(async move { Ok(lookup_host((host, 0)).await?.map(|found| found.ip()).collect()) })
    }

    fn own_name(&self) -> String {
        let mut name = [0_u8; 256];
        // SAFETY: the kernel writes at most the length given into the buffer we own.
        let failed = unsafe { libc::gethostname(name.as_mut_ptr().cast(), name.len() - 1) } != 0;
        let end = name.iter().position(|byte| *byte == 0).unwrap_or(0);
        if failed { String::new() } else { String::from_utf8_lossy(&name[..end]).into_owned() }
    }

    fn cores(&self) -> usize {
        std::thread::available_parallelism().map_or(1, usize::from)
    }

    fn start_thread(&self, name: String) -> io::Result<Option<Box<dyn Executor>>> {
        Ok(Some(Box::new(super::thread::Thread::start(name)?)))
    }

    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(Connection(stream)) as Box<dyn Stream>)
        })
    }
}

pub(super) fn socket_for(address: SocketAddr) -> io::Result<TcpSocket> {
    if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }
}

/// Whether a server on this machine takes connections at `address`. For a wildcard, loopback is tried.
async fn is_served(mut address: SocketAddr) -> bool {
    if address.port() == 0 {
        return false;
    }
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    let connect = async {
        let socket = socket_for(address)?;
        // This fails for another machine's address, so no connection leaves this one.
        socket.bind(SocketAddr::new(address.ip(), 0))?;
        socket.connect(address).await
    };
    matches!(tokio::time::timeout(PROBE_LIMIT, connect).await, Ok(Ok(_)))
}

/// Makes `[::]` serve both families, whatever the system's default is. Where that is refused it serves IPv6 alone.
fn accept_ipv4_too(socket: &TcpSocket) {
    let off: libc::c_int = 0;
    let len = size_of::<libc::c_int>() as libc::socklen_t;
    // SAFETY: the socket is open, and the kernel reads `len` bytes of `off`.
    unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_IPV6, libc::IPV6_V6ONLY, (&raw const off).cast(), len)
    };
}

/// An IPv6 socket shows an IPv4 address as `::ffff:a.b.c.d`; records and logs get it as IPv4.
fn unmapped(mut address: SocketAddr) -> SocketAddr {
    address.set_ip(address.ip().to_canonical());
    address
}

struct Accepting(TcpListener);

impl Listener for Accepting {
    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async move {
            loop {
                let (stream, peer) = self.0.accept().await?;
                // On macOS this fails once the client has reset the connection, which is no fault of the listener.
                if stream.set_nodelay(true).is_ok() {
                    return Ok((Box::new(Connection(stream)) as Box<dyn Stream>, unmapped(peer)));
                }
            }
        })
    }
}

struct Connection(TcpStream);

impl Stream for Connection {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_addr().map(unmapped)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr().map(unmapped)
    }

    fn adopt(&mut self) -> io::Result<()> {
        // Register a duplicate of the descriptor, so that the connection stays usable if this fails.
        self.0 = TcpStream::from_std(self.0.as_fd().try_clone_to_owned()?.into())?;
        Ok(())
    }

    fn reset_on_drop(&mut self) {
        let at_once = libc::linger { l_onoff: 1, l_linger: 0 };
        let len = size_of::<libc::linger>() as libc::socklen_t;
        // SAFETY: the socket is open, and the kernel reads `len` bytes of `at_once`.
        unsafe {
            libc::setsockopt(self.0.as_raw_fd(), libc::SOL_SOCKET, libc::SO_LINGER, (&raw const at_once).cast(), len)
        };
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        let mut buffer = ReadBuf::new(into);
        match Pin::new(&mut self.0).poll_read(cx, &mut buffer) {
            Poll::Ready(Ok(())) => Poll::Ready(Ok(buffer.filled().len())),
            Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
            Poll::Pending => Poll::Pending,
        }
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_counts_as_served_only_while_a_server_listens_at_it() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let address = socket.local_addr().unwrap();
        assert!(!is_served(address).await);

        let _listener = socket.listen(ACCEPT_BACKLOG).unwrap();
        assert!(is_served(address).await);
        assert!(is_served((Ipv4Addr::UNSPECIFIED, address.port()).into()).await);
    }
}
