//! The memory that all connections of one server share: unwritten responses and incomplete frames.
//!
//! | unwritten responses | what sessions do |
//! | --- | --- |
//! | up to half of the bound | each buffers up to 4 MiB |
//! | above half | each buffers one response; stalled connections are closed |
//! | above the bound | only requests with short responses are served; the others wait |

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Context;
use std::time::Duration;

use parking_lot::Mutex;

use super::gauge::{Charge, Gauge};
use super::room::{FrameRoom, Room};
use crate::env::{BoxFuture, Clock, LogLimit, Pass};
use crate::proto::remoting::frame;

/// Unwritten bytes above which a session takes no more requests: the peer does not read its responses.
pub(super) const UNWRITTEN_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Replaces `UNWRITTEN_BYTES_MAX` while over half of the server's budget is used.
const UNWRITTEN_BYTES_MAX_WHEN_SHORT: usize = 4 * 1024;
/// An incomplete frame of up to this size gets no stall timer until memory is short, since nearly every read leaves a
/// partial frame.
const WATCHED_FRAME_BYTES: usize = 64 * 1024;
/// A connection is stalled if it transfers less than 1/`STALL_PARTS` of its frame or its responses in a period.
const STALL_PARTS: usize = 10;
/// How often the same warning is logged.
const LOG_EVERY: Duration = Duration::from_secs(10);

/// The bounds of a [`Budget`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct BudgetOptions {
    /// Bytes of responses that peers have not read.
    pub unwritten_bytes_max: usize,
    /// Bytes of incomplete frames.
    pub frame_bytes_max: usize,
    /// The period over which a connection's progress is measured; `None` closes no connection.
    pub stall_period: Option<Duration>,
}

impl BudgetOptions {
    /// No shared limits, for an outgoing connection: the limits of its one session suffice.
    pub(super) const NONE: BudgetOptions =
        BudgetOptions { unwritten_bytes_max: usize::MAX, frame_bytes_max: usize::MAX, stall_period: None };
}

impl Default for BudgetOptions {
    fn default() -> Self {
        let stall_period = Some(Duration::from_secs(3));
        BudgetOptions { unwritten_bytes_max: 256 << 20, frame_bytes_max: 256 << 20, stall_period }
    }
}

/// The memory budget that all listeners of one server share.
pub struct Budget {
    unwritten: Arc<Gauge>,
    room: Room,
    sessions: AtomicUsize,
    /// The server's index in the process's [`ConnectionSlots`](crate::env::ConnectionSlots).
    pub(super) server: OnceLock<usize>,
    stall_period: Option<Duration>,
    clock: Arc<dyn Clock>,
    logged: Mutex<LogLimit<&'static str>>,
}

/// One session's share of a [`Budget`].
pub(crate) struct SessionBudget {
    server: Arc<Budget>,
    unwritten: Charge,
    pub(super) room: FrameRoom,
    writing: Progress,
    reading: Progress,
}

/// Why a connection is closed for holding memory that others need.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("{reason}")]
pub(super) struct Stalled {
    reason: &'static str,
    held_bytes: usize,
}

impl Budget {
    pub(crate) fn new(clock: &Arc<dyn Clock>, options: BudgetOptions) -> Arc<Budget> {
        Arc::new(Budget {
            unwritten: Gauge::new(options.unwritten_bytes_max),
            room: Room::new(options.frame_bytes_max),
            sessions: AtomicUsize::new(0),
            server: OnceLock::new(),
            stall_period: options.stall_period,
            clock: Arc::clone(clock),
            logged: Mutex::new(LogLimit::new(LOG_EVERY)),
        })
    }

    /// The gauge of unwritten responses, for charging those that are computed before their session takes them.
    pub(crate) fn unwritten(&self) -> &Arc<Gauge> {
        &self.unwritten
    }

    /// Bytes of incomplete frames, without those that have a reservation.
    pub(crate) fn frame_bytes(&self) -> usize {
        self.room.arrived()
    }

    pub(crate) fn sessions(&self) -> usize {
        self.sessions.load(Ordering::Relaxed)
    }

    /// Whether stalled connections are being closed.
    pub(super) fn is_short(&self) -> bool {
        self.unwritten.is_half_full() || self.room.is_short()
    }

    pub(crate) fn for_session(self: &Arc<Self>) -> SessionBudget {
        self.sessions.fetch_add(1, Ordering::Relaxed);
        SessionBudget {
            server: Arc::clone(self),
            unwritten: self.unwritten.charge(0),
            room: self.room.for_connection(),
            writing: Progress::default(),
            reading: Progress::default(),
        }
    }

    pub(super) fn log_closed(&self, peer: SocketAddr, Stalled { reason, held_bytes }: Stalled) {
        if let Some(Pass { held_back }) = self.may_log(reason) {
            tracing::warn!(%peer, held_bytes, held_back, "closed a stalled connection: {reason}");
        }
    }

    fn log_reached(&self, what: &'static str) {
        if self.may_log(what).is_some() {
            tracing::warn!("{what}");
        }
    }

    fn may_log(&self, kind: &'static str) -> Option<Pass> {
        self.logged.lock().pass(kind, self.clock.monotonic_ms())
    }
}

impl SessionBudget {
    /// Unwritten bytes above which this session takes no more requests.
    pub fn unwritten_max(&self) -> usize {
        if self.is_short_of_output() { UNWRITTEN_BYTES_MAX_WHEN_SHORT } else { UNWRITTEN_BYTES_MAX }
    }

    pub fn is_short_of_output(&self) -> bool {
        self.unwritten.gauge().is_half_full()
    }

    /// Whether long responses have to wait.
    pub fn is_full(&self) -> bool {
        self.unwritten.gauge().is_full()
    }

    /// Like [`SessionBudget::is_full`]. If the budget is full, the task is woken once it no longer is.
    pub fn poll_full(&mut self, cx: &mut Context<'_>) -> bool {
        self.unwritten.poll_full(cx)
    }

    pub fn on_written(&mut self, bytes: usize) {
        self.writing.on_moved(bytes);
        // Writes count as read progress too, since a session does not read while its responses are backed up.
        self.reading.on_moved(bytes);
    }

    pub fn on_read(&mut self, bytes: usize) {
        self.reading.on_moved(bytes);
    }

    /// Releases the reservation of the frame that the session kept between reads, once it is complete and dispatched.
    pub fn on_frame_done(&mut self) {
        self.room.next_frame();
        self.reading = Progress::default();
    }

    /// Charges an output buffer of `capacity` with `unwritten` bytes, at the end of a poll. Fails if the peer is
    /// stalled.
    pub(super) fn hold_output(
        &mut self,
        capacity: usize,
        unwritten: usize,
        cx: &mut Context<'_>,
    ) -> Result<(), Stalled> {
        self.unwritten.set(capacity);
        let is_short = self.is_short_of_output();
        if capacity > 0 && is_short {
            crate::sometimes!("unwritten responses were above half of their budget");
            self.server.log_reached(if self.is_full() {
                "unwritten responses have used up their budget; pulls and queries wait"
            } else {
                "unwritten responses use over half of their budget; each connection gets one at a time"
            });
        }
        if self.writing.poll_stalled(&self.server, unwritten, is_short, cx) {
            return Err(Stalled { reason: "the peer does not read its responses", held_bytes: capacity });
        }
        Ok(())
    }

    /// Charges the incomplete frame `partial`, at the end of a poll. Fails if the peer is stalled. `is_delayed` means
    /// that the server, not the peer, keeps the session from reading.
    pub(super) fn hold_input(&mut self, partial: &[u8], is_delayed: bool, cx: &mut Context<'_>) -> Result<(), Stalled> {
        self.room.hold(partial.len());
        let is_short = !partial.is_empty() && self.server.room.is_short();
        if is_short {
            crate::sometimes!("room for incomplete frames was short");
            self.server.log_reached("incomplete frames use over half of their budget; large frames are read in turn");
        }
        let is_watched = (is_short || partial.len() > WATCHED_FRAME_BYTES) && !is_delayed && !self.room.is_waiting();
        let due = if is_watched { frame::announced_len(partial).ok().flatten().unwrap_or(partial.len()) } else { 0 };
        if self.reading.poll_stalled(&self.server, due, is_short, cx) {
            return Err(Stalled { reason: "the peer does not complete its frame", held_bytes: partial.len() });
        }
        Ok(())
    }
}

impl Drop for SessionBudget {
    fn drop(&mut self) {
        self.server.sessions.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Bytes that a connection moves in one direction, period by period.
#[derive(Default)]
struct Progress {
    /// The end of the current period, and the bytes that were due when it began.
    period: Option<(BoxFuture<'static, ()>, usize)>,
    moved: usize,
}

impl Progress {
    fn on_moved(&mut self, bytes: usize) {
        self.moved = self.moved.saturating_add(bytes);
    }

    /// Whether a period has ended with too little moved while the budget `is_short`. With nothing `due` no timer runs.
    fn poll_stalled(&mut self, server: &Budget, due: usize, is_short: bool, cx: &mut Context<'_>) -> bool {
        let period = if due > 0 { server.stall_period } else { None };
        let Some(period) = period else {
            self.period = None;
            return false;
        };
        loop {
            let (end, was_due) = self.period.get_or_insert_with(|| {
                self.moved = 0;
                (server.clock.sleep(period), due)
            });
            if end.as_mut().poll(cx).is_pending() {
                return false;
            }
            let is_slow = self.moved < was_due.div_ceil(STALL_PARTS);
            self.period = None;
            if is_slow && is_short {
                return true;
            }
        }
    }
}
