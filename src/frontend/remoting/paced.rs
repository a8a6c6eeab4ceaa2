//! Queues a connection's sends that their user's rate limit delays. Its other requests overtake them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;

use super::relay::held::put;
use crate::access::Meter;
use crate::broker::flow::Permit;
use crate::env::Clock;
use crate::frontend::callers::SEND_WAIT_MAX;
use crate::proto::remoting::RawFrame;

/// Above this many queued bytes the connection is not read, which slows a sender that does not wait for responses.
const BYTES_MAX: usize = 256 << 10;

#[derive(Default)]
pub(super) struct Paced {
    sends: VecDeque<Waiting>,
    bytes: usize,
    /// The timer of the first queued send. The lock only keeps a connection `Sync`.
    timer: Option<Mutex<BoxFuture<'static, ()>>>,
}

struct Waiting {
    /// When the send may proceed, by the monotonic clock.
    due: Duration,
    /// Whether the send waits longer than `SEND_WAIT_MAX`, which only a one-way send may.
    is_late: bool,
    sender: Arc<Meter>,
    frame: Vec<u8>,
    _permit: Permit,
}

impl Paced {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.sends.is_empty()
    }

    #[inline]
    pub(super) fn is_full(&self) -> bool {
        self.bytes > BYTES_MAX || self.sends.back().is_some_and(|last| last.is_late)
    }

    #[inline]
    pub(super) fn has_sends_of(&self, sender: &Arc<Meter>) -> bool {
        self.sends.iter().any(|waiting| Arc::ptr_eq(&waiting.sender, sender))
    }

    pub(super) fn push(
        &mut self,
        clock: &dyn Clock,
        raw: &RawFrame<'_>,
        sender: Arc<Meter>,
        wait: Duration,
        permit: Permit,
    ) {
        let mut frame = Vec::new();
        put(&mut frame, raw);
        self.bytes += frame.len();
        self.sends.push_back(Waiting {
            due: clock.monotonic() + wait,
            is_late: wait > SEND_WAIT_MAX,
            sender,
            frame,
            _permit: permit,
        });
    }

    /// Removes the first frame, whether it is due or not.
    pub(super) fn pop(&mut self) -> Option<Vec<u8>> {
        let Waiting { frame, .. } = self.sends.pop_front()?;
        self.bytes -= frame.len();
        self.timer = None;
        Some(frame)
    }

    /// Removes the first frame if it is due. Otherwise the task is woken when it is.
    pub(super) fn poll_due(&mut self, clock: &dyn Clock, cx: &mut Context<'_>) -> Option<Vec<u8>> {
        let left = self.sends.front()?.due.saturating_sub(clock.monotonic());
        let is_due = left.is_zero()
            || self.timer.get_or_insert_with(|| Mutex::new(clock.sleep(left))).lock().as_mut().poll(cx).is_ready();
        if is_due { self.pop() } else { None }
    }
}
