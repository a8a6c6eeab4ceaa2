//! Catches the panic of a future. By then, Rust's panic hook has written its file and line to standard error.

use std::any::Any;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::task::Poll;

/// The message of a panic that was caught.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.escape_debug())]
pub(crate) struct Panic(String);

impl Panic {
    /// Continues the panic in the calling task.
    pub(crate) fn resume(self) -> ! {
        resume_unwind(Box::new(self.0))
    }

    fn from_payload(payload: Box<dyn Any + Send>) -> Panic {
        match payload.downcast::<String>() {
            Ok(message) => Panic(*message),
            Err(other) => Panic(other.downcast_ref::<&str>().copied().unwrap_or("no message").to_owned()),
        }
    }
}

/// Turns a panic of `work` into an error.
pub(crate) fn catch_panic<T>(
    mut work: impl Future<Output = T> + Unpin,
) -> impl Future<Output = Result<T, Panic>> + Unpin {
    poll_fn(move |cx| match catch_unwind(AssertUnwindSafe(|| Pin::new(&mut work).poll(cx))) {
        Ok(polled) => polled.map(Ok),
        Err(payload) => Poll::Ready(Err(Panic::from_payload(payload))),
    })
}

/// Runs the work of one connection, so that a request which meets a bug does not stop the server.
///
/// A panic is logged and gives `None`. The caller then closes the connection, and cleans up as after any other end.
pub(crate) async fn isolate_connection<T>(peer: SocketAddr, work: impl Future<Output = T> + Unpin) -> Option<T> {
    let ended = catch_panic(work).await;
    ended.inspect_err(|panic| tracing::error!(%peer, %panic, "closed a connection after a panic")).ok()
}
