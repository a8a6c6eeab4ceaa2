//! Moves TLS records between rustls and a stream.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};

use rustls::Connection;
use rustls::pki_types::CertificateDer;

use crate::env::Stream;

/// The most that one call reads or encrypts. It bounds what a connection holds in each direction.
const CHUNK_BYTES: usize = 64 * 1024;
/// The minimum size of a read from the socket.
const READ_BYTES_MIN: usize = 4 * 1024;

thread_local! {
    /// Records on their way in and out. A connection keeps only what it cannot pass on at once, so an idle one keeps nothing.
    static INCOMING: RefCell<Vec<u8>> = RefCell::new(vec![0; CHUNK_BYTES]);
    static OUTGOING: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// A TLS connection. [`Stream`] has no flush, so a write completes only once its records are in the socket. After
/// `Pending`, the next write must begin with the same bytes.
pub(super) struct TlsStream {
    stream: Box<dyn Stream>,
    tls: Connection,
    /// Received bytes that rustls has not taken yet.
    unread: Vec<u8>,
    /// Encrypted TLS records to send. The socket has taken their first `written` bytes.
    unwritten: Vec<u8>,
    written: usize,
    /// The number of plaintext bytes that `unwritten` carries.
    accepted: usize,
}

impl TlsStream {
    pub(super) async fn handshake(stream: Box<dyn Stream>, mut tls: Connection) -> io::Result<TlsStream> {
        tls.set_buffer_limit(None);
        let mut this = TlsStream { stream, tls, unread: Vec::new(), unwritten: Vec::new(), written: 0, accepted: 0 };
        poll_fn(|cx| this.poll_handshake(cx)).await?;
        Ok(this)
    }

    pub(super) fn peer_certificates(&self) -> &[CertificateDer<'static>] {
        self.tls.peer_certificates().unwrap_or_default()
    }

    fn poll_handshake(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            ready!(self.poll_flush(cx))?;
            if !self.tls.is_handshaking() {
                return Poll::Ready(Ok(()));
            }
            if ready!(self.poll_receive(cx, &mut []))?.is_none() {
                return Poll::Ready(Err(io::Error::new(
                    io::ErrorKind::UnexpectedEof,
                    "the peer closed the connection",
                )));
            }
        }
    }

    /// Writes all records that rustls has.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.unwritten.capacity() == 0 {
            self.unwritten = OUTGOING.take();
        }
        while self.tls.wants_write() {
            self.tls.write_tls(&mut self.unwritten)?;
        }
        while self.written < self.unwritten.len() {
            match ready!(self.stream.poll_write(cx, &self.unwritten[self.written..]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => self.written += written,
            }
        }
        self.written = 0;
        self.unwritten.clear();
        OUTGOING.set(std::mem::take(&mut self.unwritten));
        Poll::Ready(Ok(()))
    }

    /// Decrypts the bytes in `unread` or, if there are none, those of one socket read. Returns the number of bytes
    /// written to `into`; `None` at the stream's end.
    fn poll_receive(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<Option<usize>>> {
        let decrypted = if self.unread.is_empty() {
            ready!(INCOMING.with_borrow_mut(|buffer| {
                let read_size = into.len().clamp(READ_BYTES_MIN, CHUNK_BYTES);
                self.stream.poll_read(cx, &mut buffer[..read_size]).map(|read| match read? {
                    0 => Ok(None),
                    read => self.decrypt(&buffer[..read], into).map(Some),
                })
            }))
        } else {
            let unread = std::mem::take(&mut self.unread);
            self.decrypt(&unread, into).map(Some)
        };
        if decrypted.is_err() {
            // The alert tells the peer why.
            let _ = self.poll_flush(cx);
        }
        Poll::Ready(decrypted)
    }

    /// Decrypts `records` until `into` is full and the handshake has ended, and keeps the rest.
    fn decrypt(&mut self, mut records: &[u8], into: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while !records.is_empty() && (filled < into.len() || self.tls.is_handshaking()) {
            // Nothing is taken after the peer's close_notify.
            if self.tls.read_tls(&mut records)? == 0 {
                return Ok(filled);
            }
            self.tls.process_new_packets().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
            filled += self.tls.reader().read(&mut into[filled..]).unwrap_or(0);
        }
        self.unread = records.to_vec();
        Ok(filled)
    }
}

impl Stream for TlsStream {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.peer_addr()
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.stream.local_addr()
    }

    fn reset_on_drop(&mut self) {
        self.stream.reset_on_drop();
    }

    /// EOF without close_notify is a normal EOF: our protocols frame their messages, and so detect truncation.
    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        loop {
            match self.tls.reader().read(into) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                read => return Poll::Ready(read),
            }
            match ready!(self.poll_receive(cx, into))? {
                Some(0) => {}
                read => return Poll::Ready(Ok(read.unwrap_or(0))),
            }
        }
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.accepted == 0 {
            self.accepted = self.tls.writer().write(&bytes[..bytes.len().min(CHUNK_BYTES)])?;
        }
        ready!(self.poll_flush(cx))?;
        Poll::Ready(Ok(std::mem::take(&mut self.accepted)))
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tls.send_close_notify();
        ready!(self.poll_flush(cx))?;
        self.stream.poll_shutdown(cx)
    }
}
