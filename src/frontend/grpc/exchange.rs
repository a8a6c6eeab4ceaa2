//! Reads a gRPC call's request and writes its responses, within the memory budgets.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h2::server::SendResponse;
use h2::{RecvStream, SendStream};
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderName, HeaderValue};
use tokio::sync::oneshot;

use crate::broker::BrokerError;
use crate::broker::flow::Permit;
use crate::net::{Charge, Gauge};
use crate::proto::grpc::frame::{self, FrameError, Frames};
use crate::proto::grpc::{Rpc, code, headers};

/// Unwritten bytes above which a connection's calls wait.
const UNWRITTEN_BYTES_MAX: usize = 4 << 20;
/// A connection is stalled if it writes less than 1/`STALL_PARTS` of its responses between two checks.
const STALL_PARTS: usize = 10;

/// Counts a connection's responses until `h2` has written them, since `h2` buffers without limit. Cheap to clone.
#[derive(Clone)]
pub(super) struct Responses {
    own: Arc<Gauge>,
    /// The unwritten bytes of all connections of the broker.
    all: Arc<Gauge>,
    written: Arc<AtomicUsize>,
}

/// Response bytes that are counted until they are dropped.
struct Counted {
    bytes: Vec<u8>,
    _charges: [Charge; 2],
    written: Arc<AtomicUsize>,
    _signal: Option<oneshot::Sender<()>>,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.written.fetch_add(self.bytes.capacity(), Ordering::Relaxed);
    }
}

impl Responses {
    pub(super) fn new(all: &Arc<Gauge>) -> Responses {
        Responses { own: Gauge::new(UNWRITTEN_BYTES_MAX), all: Arc::clone(all), written: Arc::default() }
    }

    /// Counts `bytes` until they are dropped. `signal` is dropped when they are written, or their call is reset.
    pub(super) fn count(&self, bytes: Vec<u8>, signal: Option<oneshot::Sender<()>>) -> Bytes {
        let _charges = self.charge(bytes.capacity());
        Bytes::from_owner(Counted { bytes, _charges, written: Arc::clone(&self.written), _signal: signal })
    }

    fn charge(&self, bytes: usize) -> [Charge; 2] {
        [self.own.charge(bytes), self.all.charge(bytes)]
    }

    pub(super) fn unwritten(&self) -> usize {
        self.own.used()
    }

    pub(super) fn is_full(&self) -> bool {
        self.own.is_full() || self.all.is_full()
    }

    /// Whether over half of the broker's budget is used, so that stalled connections are closed sooner.
    pub(super) fn is_short(&self) -> bool {
        self.all.is_half_full()
    }

    /// Whether too little was written since the last call.
    pub(super) fn is_stalled(&self) -> bool {
        self.written.swap(0, Ordering::Relaxed) < self.own.used().div_ceil(STALL_PARTS)
    }

    /// Polls `work` only while the connection's response budget has room. A `long` response also needs room in the
    /// broker's.
    pub(super) async fn with_room<T>(&self, long: bool, work: impl Future<Output = T>) -> T {
        let [mut own, mut all] = self.charge(0);
        let mut work = pin!(work);
        poll_fn(
            |cx| if own.poll_full(cx) || (long && all.poll_full(cx)) { Poll::Pending } else { work.as_mut().poll(cx) },
        )
        .await
    }
}

/// The client has reset the call, or the connection is gone.
#[derive(Debug)]
pub(super) struct Cancelled;

/// Writes one call's response.
pub(super) struct Responder {
    responses: Responses,
    respond: SendResponse<Bytes>,
    /// The response stream, once the headers are sent.
    stream: Option<SendStream<Bytes>>,
    is_finished: bool,
}

fn head() -> http::Response<()> {
    let mut head = http::Response::new(());
    head.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(headers::CONTENT_TYPE));
    head
}

impl Responder {
    pub(super) fn new(responses: &Responses, respond: SendResponse<Bytes>) -> Responder {
        Responder { responses: responses.clone(), respond, stream: None, is_finished: false }
    }

    /// Queues framed messages.
    pub(super) fn send(&mut self, frames: Vec<u8>) -> Result<(), Cancelled> {
        self.send_counted(self.responses.count(frames, None))
    }

    /// Queues framed messages that [`Responses::count`] has already counted.
    pub(super) fn send_counted(&mut self, frames: Bytes) -> Result<(), Cancelled> {
        let stream = match &mut self.stream {
            _ if self.is_finished => return Err(Cancelled),
            Some(stream) => stream,
            none => none.insert(self.respond.send_response(head(), false).map_err(|_| Cancelled)?),
        };
        stream.send_data(frames, false).map_err(|_| Cancelled)
    }

    /// Responds with one message.
    pub(super) fn respond(&mut self, message: &impl prost::Message) {
        // This fails only if the client is gone.
        let _ = self.send(frame::encode(message));
        self.finish(code::transport::OK, "");
    }

    /// Ends the response with a `grpc-status`, unless it has ended.
    pub(super) fn finish(&mut self, status: u16, message: &str) {
        if std::mem::replace(&mut self.is_finished, true) {
            return;
        }
        let mut trailers = HeaderMap::new();
        trailers.insert(const { HeaderName::from_static(headers::STATUS) }, status.into());
        if let Some(Ok(text)) = (!message.is_empty()).then(|| headers::percent_encoded(message).try_into()) {
            trailers.insert(const { HeaderName::from_static(headers::MESSAGE) }, text);
        }
        if status == code::transport::UNIMPLEMENTED {
            trailers.insert(headers::ACCEPT_ENCODING, HeaderValue::from_static(headers::GZIP));
        }
        let _ = match &mut self.stream {
            Some(stream) => stream.send_trailers(trailers),
            None => {
                let mut head = head();
                head.headers_mut().extend(trailers);
                self.respond.send_response(head, true).map(drop)
            }
        };
    }

    /// Responds to a request that is no gRPC call.
    pub(super) fn refuse_http(&mut self) {
        let mut head = http::Response::new(());
        *head.status_mut() = http::StatusCode::UNSUPPORTED_MEDIA_TYPE;
        self.is_finished = true;
        let _ = self.respond.send_response(head, true);
    }

    pub(super) fn poll_cancelled(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        match &mut self.stream {
            Some(stream) => stream.poll_reset(cx).map(drop),
            None => self.respond.poll_reset(cx).map(drop),
        }
    }
}

/// Why a request was not read.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unread {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Memory(#[from] BrokerError),
    #[error("the request is truncated, or does not have exactly one message")]
    Incomplete,
    #[error("the request was not sent in time")]
    Late,
}

/// Reads one call's messages.
pub(super) struct Reader<'a> {
    stream: &'a mut RecvStream,
    frames: Frames,
}

impl Reader<'_> {
    pub(super) fn new(stream: &mut RecvStream, len_max: usize, is_gzip: bool) -> Reader<'_> {
        Reader { stream, frames: Frames::new(len_max).with_gzip(is_gzip) }
    }

    /// The next message, or `None` at the end of the request. `permit` grows by its bytes and its decoded size.
    pub(super) async fn next<T: Rpc>(&mut self, permit: &mut Permit) -> Result<Option<T>, Unread> {
        loop {
            let buffered = self.frames.buffered();
            if let Some(bytes) = self.frames.take()? {
                let unpacked = bytes.len().saturating_sub(buffered - self.frames.buffered());
                permit.grow(unpacked + frame::weigh::<T>(&bytes)?)?;
                return Ok(Some(frame::decode(bytes)?));
            }
            match poll_fn(|cx| poll_data(self.stream, cx)).await? {
                Some(bytes) => {
                    permit.grow(bytes.len())?;
                    self.frames.push(&bytes);
                }
                None if self.frames.buffered() == 0 => return Ok(None),
                None => return Err(Unread::Incomplete),
            }
        }
    }

    /// Reads a request that must have exactly one message.
    pub(super) async fn only<T: Rpc>(&mut self, permit: &mut Permit) -> Result<T, Unread> {
        match (self.next(permit).await?, self.next::<T>(permit).await?) {
            (Some(request), None) => Ok(request),
            _ => Err(Unread::Incomplete),
        }
    }

    /// The number of buffered bytes after the last message.
    pub(super) fn buffered(&self) -> usize {
        self.frames.buffered()
    }
}

fn poll_data(stream: &mut RecvStream, cx: &mut Context<'_>) -> Poll<Result<Option<Bytes>, Unread>> {
    let bytes = ready!(stream.poll_data(cx)).transpose().map_err(|_| Unread::Incomplete)?;
    // The call's permit bounds the memory. A window that stayed closed would hold up the connection's other calls.
    let _ = stream.flow_control().release_capacity(bytes.as_ref().map_or(0, Bytes::len));
    Poll::Ready(Ok(bytes))
}

/// Reads and drops the rest of a request that was refused.
pub(super) async fn discard(stream: &mut RecvStream) {
    while let Ok(Some(_)) = poll_fn(|cx| poll_data(stream, cx)).await {}
}
