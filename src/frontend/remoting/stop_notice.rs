//! Fails pulls, POP requests and notifications shortly before a broker closes its ports.
//!
//! Java's client can miss a closed connection, and then waits 30 s for each of these requests. After an error it pauses
//! for about 3 s, so it has none outstanding when the connection closes.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{Either, select};

use super::owed::Later;
use super::responses::ReplyTo;
use crate::env::Changes;
use crate::proto::remoting::{Response, request, response};

/// How long a stopping broker keeps serving, so that the requests on their way get a response too.
pub(super) const NOTICE: Duration = Duration::from_millis(200);

/// Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct StopNotice(Arc<State>);

#[derive(Default)]
struct State {
    given: Changes,
    has_consumers: AtomicBool,
}

/// Whether requests of this code can wait for messages.
pub(super) fn is_poll(code: i32) -> bool {
    use request::{LITE_PULL_MESSAGE, NOTIFICATION, POP_LITE_MESSAGE, POP_MESSAGE, PULL_MESSAGE};
    matches!(code, PULL_MESSAGE | LITE_PULL_MESSAGE | POP_MESSAGE | POP_LITE_MESSAGE | NOTIFICATION)
}

fn refusal() -> Response {
    Response::error(response::SYSTEM_ERROR, "the broker is stopping")
}

impl StopNotice {
    /// Fails the polls that wait, and all later ones.
    pub(super) fn give(&self) {
        self.0.given.add();
    }

    /// Whether any client has polled.
    pub(super) fn has_consumers(&self) -> bool {
        self.0.has_consumers.load(Ordering::Relaxed)
    }

    /// Admits a new poll. The error is the response to send.
    #[inline]
    pub(super) fn admit(&self) -> Result<(), Response> {
        // Reading first keeps the threads from writing one cache line for each pull.
        if !self.has_consumers() {
            self.0.has_consumers.store(true, Ordering::Relaxed);
        }
        if self.0.given.count() == 0 { Ok(()) } else { Err(refusal()) }
    }

    /// Wraps a poll's `answer`, so that the notice cancels it and sends an error instead.
    pub(super) fn guard(&self, reply: ReplyTo, answer: Later) -> Later {
        let state = Arc::clone(&self.0);
        Box::pin(async move {
            match select(pin!(state.given.reached(1)), answer).await {
                Either::Left(_) => reply.answer(refusal()),
                Either::Right((answer, _)) => answer,
            }
        })
    }
}
