//! A [`Stream`] with tokio's I/O traits, for `h2`.

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::env::Stream;
use crate::proto::grpc::authority::AuthorityFilter;

/// The maximum size of one read, or of one coalesced write.
const CHUNK_BYTES: usize = 64 << 10;
/// After so many bytes without a pause, other tasks get a turn.
const TURN_BYTES: usize = 256 << 10;

thread_local! {
    static INCOMING: RefCell<Vec<u8>> = RefCell::new(vec![0; CHUNK_BYTES]);
    static OUTGOING: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

pub(crate) struct Http2Io {
    stream: Box<dyn Stream>,
    /// The filter for the `:authority` header; only on the server side.
    filter: Option<AuthorityFilter>,
    /// What was read, and how much of it `h2` has taken.
    arrived: Vec<u8>,
    taken: usize,
    read_in_turn: usize,
}

impl Http2Io {
    pub(crate) fn of_client(stream: Box<dyn Stream>) -> Http2Io {
        Http2Io { stream, filter: None, arrived: Vec::new(), taken: 0, read_in_turn: 0 }
    }

    /// Waits for the client's first bytes: `h2` begins with a write, but only a read shows whether the client uses TLS.
    pub(crate) async fn of_server(stream: Box<dyn Stream>) -> io::Result<Http2Io> {
        let mut io = Http2Io { filter: Some(AuthorityFilter::default()), ..Http2Io::of_client(stream) };
        match std::future::poll_fn(|cx| io.poll_arrive(cx)).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(io),
        }
    }

    fn poll_arrive(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let read_before = std::mem::take(&mut self.read_in_turn);
        if read_before >= TURN_BYTES {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        INCOMING.with_borrow_mut(|buffer| {
            let read = ready!(self.stream.poll_read(cx, buffer))?;
            self.read_in_turn = read_before + read;
            self.arrived.reserve(read);
            match &mut self.filter {
                Some(filter) => filter.filter(&buffer[..read], &mut self.arrived),
                None => self.arrived.extend_from_slice(&buffer[..read]),
            }
            Poll::Ready(Ok(read))
        })
    }
}

impl AsyncRead for Http2Io {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        while this.arrived.is_empty() && ready!(this.poll_arrive(cx))? > 0 {}
        let len = into.remaining().min(this.arrived.len() - this.taken);
        into.put_slice(&this.arrived[this.taken..][..len]);
        this.taken += len;
        if this.taken == this.arrived.len() {
            this.arrived = Vec::new();
            this.taken = 0;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Http2Io {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.stream.poll_write(cx, bytes)
    }

    /// Coalesces a frame's header and payload, which would otherwise be two packets.
    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if let [whole] = parts {
            return self.stream.poll_write(cx, whole);
        }
        OUTGOING.with_borrow_mut(|joined| {
            joined.clear();
            for part in parts {
                joined.extend_from_slice(&part[..part.len().min(CHUNK_BYTES - joined.len())]);
            }
            self.stream.poll_write(cx, joined)
        })
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.poll_shutdown(cx)
    }
}
