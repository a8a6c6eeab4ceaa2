//! A stream whose first bytes can be peeked at without consuming them.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

use crate::env::Stream;

/// A stream that yields the buffered bytes in `ahead` first, then those from the peer.
pub(crate) struct Prefixed {
    stream: Box<dyn Stream>,
    pub ahead: Vec<u8>,
    /// The client behind a load balancer, which counts as the peer.
    pub(super) client: Option<SocketAddr>,
}

impl Prefixed {
    pub(crate) fn new(stream: Box<dyn Stream>, ahead: Vec<u8>) -> Prefixed {
        Prefixed { stream, ahead, client: None }
    }

    /// Adds at least one byte to `ahead`.
    pub(crate) async fn look_ahead(&mut self) -> io::Result<()> {
        poll_fn(|cx| {
            let mut bytes = [0; 512];
            self.stream.poll_read(cx, &mut bytes).map(|read| match read? {
                0 => Err(io::ErrorKind::UnexpectedEof.into()),
                read => {
                    self.ahead.extend_from_slice(&bytes[..read]);
                    Ok(())
                }
            })
        })
        .await
    }

    pub(crate) async fn write_all(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            match poll_fn(|cx| self.stream.poll_write(cx, bytes)).await? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                written => bytes = &bytes[written..],
            }
        }
        Ok(())
    }
}

impl Stream for Prefixed {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.client.map_or_else(|| self.stream.peer_addr(), Ok)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.stream.local_addr()
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        if self.ahead.is_empty() {
            return self.stream.poll_read(cx, into);
        }
        let len = into.len().min(self.ahead.len());
        into[..len].copy_from_slice(&self.ahead[..len]);
        self.ahead = self.ahead[len..].to_vec();
        Poll::Ready(Ok(len))
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.stream.poll_write(cx, bytes)
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.poll_shutdown(cx)
    }
}
