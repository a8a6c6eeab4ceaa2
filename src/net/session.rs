//! One connection: a plain task with a hand-written poll loop.
//!
//! A session costs nothing while it idles: bytes are read into a buffer that all sessions of the thread share, and what
//! remains of an incomplete frame is all that a connection keeps.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::stream::StreamExt;
use tokio::sync::mpsc;

use super::budget::{SessionBudget, Stalled, UNWRITTEN_BYTES_MAX};
use super::calls::Calls;
use super::connection::Outbound;
use super::{CallError, ConnectionHandle, Output, Request, Service};
use crate::env::{BoxFuture, Clock, Identity, Stream, isolate_connection};
use crate::proto::foreign;
use crate::proto::remoting::frame::{self, FrameError};
use crate::proto::remoting::{Command, Head, HeadError, RawFrame, Serialization, with_lossy_values};

/// The size of one read. With 16 KiB, one client with 64 sends in flight costs 13 % more CPU. With 256 KiB all its
/// sends arrive at once, and client and server wait for each other in turn.
const READ_BYTES: usize = 64 * 1024;
/// The size of one read while frames exceed [`LARGE_FRAME`] bytes, as batches do. Each read causes a write that wakes
/// the client, so a smaller size costs CPU. With 256 KiB, client and server wait for each other in turn.
const READ_BYTES_OF_LARGE: usize = 144 * 1024;
const LARGE_FRAME: usize = 8 * 1024;
/// The longest body that is pushed to a peer while the server's budget for unwritten responses is used up.
const SHORT_BODY_BYTES: usize = 4 * 1024;
/// The number of pending requests, long polls included, at which a session stops reading.
const WAITING_MAX: usize = 64 * 1024;
/// Rounds of reading and writing before other tasks get their turn.
const ROUNDS: usize = 16;
/// How long a closing session waits for its peer to read the last responses.
const LINGER: Duration = Duration::from_secs(5);

/// The largest output buffer that is kept for reuse by the thread's next session.
const SPARE_BYTES_MAX: usize = 1024 * 1024;

thread_local! {
    static READ_BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES_OF_LARGE]);
    /// An output buffer that the thread's sessions share, so that a busy one need not grow its own for every burst, and
    /// an idle one holds none.
    static SPARE_OUTPUT: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Why a session ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum End {
    /// The connection broke.
    #[error("{0}")]
    Broken(std::io::Error),
    /// The peer ended its stream.
    #[error("the peer closed it")]
    Closed,
    /// This side has closed the connection.
    #[error("closed by this side")]
    Requested,
    /// The peer sent malformed input.
    #[error("malformed input: {0}")]
    Malformed(Malformed),
    /// The peer holds memory that other connections need.
    #[error("{0}")]
    Stalled(Stalled),
    /// The session's task has panicked.
    #[error("its task has panicked")]
    Panicked,
}

/// Input from a peer that is too malformed for a response.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub struct Malformed {
    /// The kind of error, without numbers: one of a few fixed texts.
    pub kind: &'static str,
    /// The full description of the error.
    pub what: String,
}

pub(super) struct Session<S: Service> {
    pub stream: Box<dyn Stream>,
    pub service: Arc<S>,
    pub handle: ConnectionHandle,
    pub outbound: mpsc::Receiver<Outbound>,
    pub clock: Arc<dyn Clock>,
    /// Monotonic milliseconds of the last byte read or written; the listener closes idle sessions by it.
    pub last_active: Arc<AtomicU64>,
    /// This session's share of the server's memory for incomplete frames and unwritten responses.
    pub budget: SessionBudget,
    /// Signs the requests on a connection that this process has opened.
    pub identity: Option<Arc<dyn Identity>>,
}

impl<S: Service> Session<S> {
    /// Serves the connection until it ends.
    pub async fn run(self) -> End {
        let peer = match self.stream.peer_addr() {
            Ok(peer) => peer,
            Err(error) => return End::Broken(error),
        };
        let mut state = self.service.connected(self.handle.clone(), peer);
        self.service.inspect_stream(&mut state, &*self.stream);
        let mut running = Running {
            session: self,
            state,
            output: Output::default(),
            written: 0,
            partial: Vec::new(),
            backlog: false,
            delayed: false,
            has_framed: false,
            large: false,
            calls: Calls::new(),
            next_opaque: 1,
            serialization: Serialization::Json,
            closing: false,
            linger: None,
            active: false,
        };
        let end = isolate_connection(peer, poll_fn(|cx| running.poll(cx))).await.unwrap_or(End::Panicked);
        running.session.service.disconnected(running.state);
        end
    }
}

struct Running<S: Service> {
    session: Session<S>,
    state: S::Connection,
    output: Output,
    /// How much of `output.bytes` is on the wire.
    written: usize,
    /// The beginning of a frame whose rest has not come yet.
    partial: Vec<u8>,
    /// `partial` may hold complete frames.
    backlog: bool,
    /// Whether the first frame in `partial` waits for the server's budget.
    delayed: bool,
    /// The peer has sent a frame, so it speaks this protocol.
    has_framed: bool,
    /// The last frame had more than [`LARGE_FRAME`] bytes.
    large: bool,
    /// Requests to the peer that wait for their responses.
    calls: Calls,
    next_opaque: i32,
    /// The header serialization that the peer used last. Requests to the peer use the same.
    serialization: Serialization,
    closing: bool,
    linger: Option<BoxFuture<'static, ()>>,
    /// Something was read or written in this turn.
    active: bool,
}

impl<S: Service> Running<S> {
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        if self.output.bytes.capacity() == 0 {
            self.output.bytes = SPARE_OUTPUT.take();
        }
        let end = self.rounds(cx);
        if end.is_pending() {
            self.calls.poll_timeouts(&*self.session.clock, cx);
        }
        if std::mem::take(&mut self.active) {
            self.session.last_active.store(self.session.clock.monotonic().as_millis() as u64, Ordering::Relaxed);
        }
        if self.output.bytes.is_empty() {
            let buffer = std::mem::take(&mut self.output.bytes);
            if buffer.capacity() <= SPARE_BYTES_MAX {
                SPARE_OUTPUT.set(buffer);
            }
        }
        match end {
            Poll::Pending => {
                self.hold(cx).map_or_else(|stalled| Poll::Ready(End::Stalled(stalled)), |()| Poll::Pending)
            }
            ended => ended,
        }
    }

    /// Charges the server's budget with what this session keeps until its next turn.
    fn hold(&mut self, cx: &mut Context<'_>) -> Result<(), Stalled> {
        let unwritten = self.unwritten();
        let budget = &mut self.session.budget;
        if self.output.bytes.capacity() > 2 * unwritten && budget.is_short_of_output() {
            self.output.bytes = self.output.bytes[std::mem::take(&mut self.written)..].to_vec();
        }
        budget.hold_output(self.output.bytes.capacity(), unwritten, cx)?;
        budget.hold_input(&self.partial, self.delayed, cx)
    }

    fn unwritten(&self) -> usize {
        self.output.bytes.len() - self.written
    }

    fn rounds(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        for _ in 0..ROUNDS {
            let mut progress = self.take_outbound(cx);
            if self.session.handle.reset_requested() {
                self.session.stream.reset_on_drop();
                return Poll::Ready(End::Requested);
            }
            progress |= self.take_answers(cx);
            let outstanding = self.output.outstanding;
            match self.write(cx) {
                Ok(wrote) => progress |= wrote,
                Err(end) => return Poll::Ready(end),
            }
            let unwritten = self.unwritten();
            if self.closing || self.session.handle.close_requested() {
                let is_done = unwritten == 0 && self.output.pending.is_empty() && self.output.outstanding == 0;
                if is_done || unwritten > 0 && self.has_lingered(cx) {
                    return Poll::Ready(End::Requested);
                }
            } else if self.takes_requests(cx) {
                let read = if self.backlog { self.dispatch_backlog() } else { self.read(cx) };
                match read {
                    Ok(read) => progress |= read,
                    Err(end) => return Poll::Ready(end),
                }
                if self.output.outstanding > outstanding {
                    // Yield, so that other tasks start on the requests just dispatched, and their responses are
                    // prepared while more is read.
                    self.active = true;
                    break;
                }
            } else if self.is_evicted(cx) {
                return Poll::Ready(End::Requested);
            }
            if !progress {
                return Poll::Pending;
            }
            self.active = true;
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    fn takes_requests(&mut self, cx: &mut Context<'_>) -> bool {
        self.delayed = self.delayed && self.session.budget.poll_full(cx);
        !self.delayed
            && self.unwritten() < self.session.budget.unwritten_max()
            && self.output.waiting() < WAITING_MAX
            && self.session.service.takes_requests(&self.state)
    }

    /// Whether the connection was evicted from its slot. A read would notice that too.
    fn is_evicted(&self, cx: &Context<'_>) -> bool {
        self.session.handle.slot.as_ref().is_some_and(|slot| {
            slot.watch(cx.waker());
            slot.is_evicted()
        })
    }

    /// Whether to refuse a request to the peer, because it or other peers have too many unread bytes.
    fn is_backed_up(&self, request: &Request) -> bool {
        let budget = &self.session.budget;
        let unread_max = if budget.is_short_of_output() { budget.unwritten_max() } else { S::UNREAD_BYTES_MAX };
        self.unwritten() > unread_max || budget.is_full() && request.body().len() > SHORT_BODY_BYTES
    }

    /// Whether [`LINGER`] has passed since the first call of this method.
    fn has_lingered(&mut self, cx: &mut Context<'_>) -> bool {
        self.linger.get_or_insert_with(|| self.session.clock.sleep(LINGER)).as_mut().poll(cx).is_ready()
    }

    /// Encodes the queued requests to the peer.
    fn take_outbound(&mut self, cx: &mut Context<'_>) -> bool {
        let mut progress = false;
        while let Poll::Ready(Some(outbound)) = self.session.outbound.poll_recv(cx) {
            progress = true;
            let (mut request, call) = match outbound {
                Outbound::OneWay(request) => (request, None),
                Outbound::Call(request, call) => (request, Some(call)),
                Outbound::Wake => continue,
                Outbound::Close => {
                    self.closing = true;
                    continue;
                }
            };
            if self.is_backed_up(&request) {
                if let Some(call) = call {
                    let _ = call.reply.send(Err(CallError::Busy));
                }
                continue;
            }
            if let Some(identity) = &self.session.identity {
                request.sign(&**identity);
            }
            let number = self.next_opaque;
            request.command.opaque = number;
            self.next_opaque = number.wrapping_add(1);
            if let Some(call) = call {
                self.calls.insert(number, call, &*self.session.clock);
            }
            let written = request.command.encode_with(request.body(), self.serialization, &mut self.output.bytes);
            if let Err(error) = written {
                tracing::warn!(connection = self.session.handle.id().0, %error, "a request to the peer was not sent");
            }
        }
        progress
    }

    /// Moves the responses that have become ready into the output buffer.
    fn take_answers(&mut self, cx: &mut Context<'_>) -> bool {
        let mut progress = self.session.service.answer(&mut self.state, cx, &mut self.output);
        let Running { output: Output { bytes, pending, held, .. }, written, .. } = self;
        let budget = &mut self.session.budget;
        // One message can wake thousands of long polls, which the budget has not seen yet.
        let held = (!held.is_empty() && !budget.poll_full(cx)).then_some(held);
        for answers in std::iter::once(pending).chain(held).filter(|answers| !answers.is_empty()) {
            while bytes.len() - *written < budget.unwritten_max() {
                let Poll::Ready(Some(answer)) = answers.poll_next_unpin(cx) else { break };
                progress = true;
                if let Some(answer) = answer {
                    answer(bytes);
                }
            }
        }
        progress
    }

    fn write(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        let mut progress = false;
        while self.written < self.output.bytes.len() {
            match self.session.stream.poll_write(cx, &self.output.bytes[self.written..]) {
                Poll::Ready(Ok(0)) => return Err(End::Broken(std::io::ErrorKind::WriteZero.into())),
                Poll::Ready(Ok(bytes)) => {
                    self.written += bytes;
                    self.session.budget.on_written(bytes);
                    progress = true;
                }
                Poll::Ready(Err(error)) => return Err(End::Broken(error)),
                Poll::Pending => {
                    // Drop the written prefix, since the buffer of a peer that always lags never becomes empty.
                    if self.written >= UNWRITTEN_BYTES_MAX {
                        self.output.bytes.drain(..std::mem::take(&mut self.written));
                    }
                    return Ok(progress);
                }
            }
        }
        if progress {
            self.written = 0;
            self.output.bytes.clear();
        }
        Ok(progress)
    }

    fn read(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        let Some(allowed) = self.session.budget.room.allowance(&self.partial, cx) else { return Ok(false) };
        READ_BUFFER.with_borrow_mut(|buffer| {
            let read_size =
                if self.large || self.partial.len() > LARGE_FRAME { READ_BYTES_OF_LARGE } else { READ_BYTES };
            let read = match self.session.stream.poll_read(cx, &mut buffer[..read_size.min(allowed)]) {
                Poll::Ready(Ok(0)) => return Err(End::Closed),
                Poll::Ready(Ok(read)) => read,
                Poll::Ready(Err(error)) => return Err(End::Broken(error)),
                Poll::Pending => return Ok(false),
            };
            self.session.budget.on_read(read);
            let mut used = self.complete(&buffer[..read])?;
            if self.partial.is_empty() {
                used += self.requests(&buffer[used..read])?;
            }
            self.partial.extend_from_slice(&buffer[used..read]);
            self.session.service.submit(&mut self.state, &mut self.output);
            Ok(true)
        })
    }

    /// Appends only the missing bytes to the incomplete frame, and dispatches it once it is complete, so that the
    /// following frames need no copy. Returns the number of bytes consumed.
    fn complete(&mut self, bytes: &[u8]) -> Result<usize, End> {
        /// The size of a frame's length prefix.
        const LENGTH_LEN: usize = 4;
        let mut used = 0;
        while !self.partial.is_empty() && used < bytes.len() {
            let announced = frame::announced_len(&self.partial).map_err(|error| self.frame_error(error))?;
            let lacks = announced.unwrap_or(LENGTH_LEN).saturating_sub(self.partial.len());
            let taken = lacks.min(bytes.len() - used);
            self.partial.extend_from_slice(&bytes[used..used + taken]);
            used += taken;
            if taken == lacks && announced.is_some() {
                let whole = std::mem::take(&mut self.partial);
                if self.requests(&whole)? < whole.len() {
                    self.partial = whole;
                    break;
                }
                self.session.budget.on_frame_done();
            }
        }
        Ok(used)
    }

    /// Resumes dispatching the buffered requests, once earlier responses have been written.
    fn dispatch_backlog(&mut self) -> Result<bool, End> {
        let mut partial = std::mem::take(&mut self.partial);
        let used = self.requests(&partial)?;
        if used > 0 {
            // A copy, since the buffer may have held a large frame.
            partial = partial[used..].to_vec();
            self.session.budget.on_frame_done();
        }
        self.partial = partial;
        self.session.service.submit(&mut self.state, &mut self.output);
        Ok(true)
    }

    /// Dispatches complete frames until their responses fill the buffer. Returns the number of bytes consumed.
    fn requests(&mut self, bytes: &[u8]) -> Result<usize, End> {
        let mut used = 0;
        // A `Head` is large, so one is reused for all frames of a read.
        let mut head = Head::default();
        loop {
            self.backlog = self.unwritten() >= self.session.budget.unwritten_max();
            if self.backlog {
                return Ok(used);
            }
            match frame::next(&bytes[used..]) {
                Ok(Some(frame)) => {
                    self.frame(&mut head, &frame)?;
                    if self.delayed {
                        self.backlog = true;
                        return Ok(used);
                    }
                    used += frame.len;
                }
                Ok(None) => return Ok(used),
                Err(error) => return Err(self.frame_error(error)),
            }
        }
    }

    /// Names the peer's protocol if its first bytes are those of a well-known one.
    fn frame_error(&self, error: FrameError) -> End {
        let protocol = match error {
            FrameError::TooLong(beginning) if !self.has_framed => foreign::refusal(&beginning.to_be_bytes()),
            _ => None,
        };
        match protocol {
            Some(refusal) => malformed(refusal, refusal.to_owned()),
            None => malformed(error.kind(), error.to_string()),
        }
    }

    /// Dispatches one frame, or sets `delayed` and leaves it for later.
    fn frame<'a>(&mut self, head: &mut Head<'a>, frame: &RawFrame<'a>) -> Result<(), End> {
        match head.read(frame.serialization, frame.header) {
            Ok(()) => self.dispatch(head, frame),
            Err(HeadError::NotUtf8) if frame.serialization == Serialization::RocketMq => self.lossy_frame(frame),
            Err(error) => Err(unreadable(error)),
        }
    }

    /// Dispatches a frame whose header is not UTF-8, with the invalid bytes replaced. Go and C++ clients pass on their
    /// application's bytes, such as a key in GBK.
    #[cold]
    fn lossy_frame(&mut self, frame: &RawFrame<'_>) -> Result<(), End> {
        let other_bytes = frame.len - frame.header.len();
        let header = with_lossy_values(frame.header).filter(|it| other_bytes + it.len() <= frame::MAX_FRAME_LEN);
        let header = header.ok_or_else(|| unreadable(HeadError::NotUtf8))?;
        let head = Head::parse(frame.serialization, &header).map_err(unreadable)?;
        self.dispatch(&head, &RawFrame { header: &header, len: other_bytes + header.len(), ..*frame })
    }

    #[inline]
    fn dispatch(&mut self, head: &Head<'_>, frame: &RawFrame<'_>) -> Result<(), End> {
        self.serialization = frame.serialization;
        self.large = frame.len > LARGE_FRAME;
        self.has_framed = true;
        if !head.is_response() {
            if self.session.budget.is_full() && !self.session.service.has_short_response(head.code) {
                self.delayed = true;
                return Ok(());
            }
            return self
                .session
                .service
                .request(&mut self.state, head, frame, &mut self.output)
                .map_err(|what| malformed("a request that cannot be read", what));
        }
        // A response without a caller came too late, and the caller has already got a timeout.
        if let Some(call) = self.calls.answered(head.opaque) {
            let _ = call.reply.send(Ok(Command::of(head, frame)));
        }
        Ok(())
    }
}

fn unreadable(error: HeadError) -> End {
    malformed("a header that cannot be read", format!("header cannot be read: {error}"))
}

fn malformed(kind: &'static str, what: String) -> End {
    End::Malformed(Malformed { kind, what })
}
