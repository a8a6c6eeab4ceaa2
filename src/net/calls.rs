//! A connection's outgoing requests that wait for their responses, and their timeouts.

use std::collections::BTreeMap;
use std::task::Context;
use std::time::Duration;

use tokio::sync::oneshot;

use super::CallError;
use crate::env::{BoxFuture, Clock};
use crate::proto::remoting::Command;

/// The table size below which abandoned requests are not swept.
const SWEPT_MIN: usize = 16;

/// A caller that waits for a response.
pub(super) struct Call {
    /// The deadline, on the node's monotonic clock.
    pub until: Duration,
    pub reply: oneshot::Sender<Result<Command, CallError>>,
}

/// The pending requests of one connection, by request id (`opaque`).
///
/// They share one timer, set to the earliest deadline. A timer for each would cost more than all other work for a
/// request.
pub(super) struct Calls {
    waiting: BTreeMap<i32, Call>,
    /// The table size at which abandoned requests are swept next.
    swept_at: usize,
    timer: Option<(Duration, BoxFuture<'static, ()>)>,
}

impl Calls {
    pub fn new() -> Calls {
        Calls { waiting: BTreeMap::new(), swept_at: SWEPT_MIN, timer: None }
    }

    /// Adds a pending request. Entries of callers that gave up are swept whenever the table has doubled, which is cheap
    /// and keeps it within twice the live requests.
    pub fn insert(&mut self, number: i32, call: Call, clock: &dyn Clock) {
        if self.waiting.len() >= self.swept_at {
            self.waiting.retain(|_, call| !call.reply.is_closed());
            self.swept_at = (self.waiting.len() * 2).max(SWEPT_MIN);
        }
        self.set_timer(call.until, clock);
        self.waiting.insert(number, call);
    }

    /// Removes and returns the caller that waits for this response. `None` if the response came too late.
    pub fn answered(&mut self, number: i32) -> Option<Call> {
        self.waiting.remove(&number)
    }

    /// Fails the requests whose deadline has passed, and has the task woken at the next deadline.
    pub fn poll_timeouts(&mut self, clock: &dyn Clock, cx: &mut Context<'_>) {
        while let Some((_, timer)) = &mut self.timer {
            if timer.as_mut().poll(cx).is_pending() {
                return;
            }
            self.timer = None;
            let now = clock.monotonic();
            let late = self.waiting.iter().filter(|(_, call)| call.until <= now).map(|(number, _)| *number);
            for number in late.collect::<Vec<_>>() {
                if let Some(call) = self.waiting.remove(&number) {
                    let _ = call.reply.send(Err(CallError::TimedOut));
                }
            }
            if let Some(next) = self.waiting.values().map(|call| call.until).min() {
                self.set_timer(next, clock);
            }
        }
    }

    /// Sets the timer to `time`, unless it fires earlier.
    fn set_timer(&mut self, time: Duration, clock: &dyn Clock) {
        if self.timer.as_ref().is_none_or(|(at, _)| time < *at) {
            self.timer = Some((time, clock.sleep(time.saturating_sub(clock.monotonic()))));
        }
    }
}
