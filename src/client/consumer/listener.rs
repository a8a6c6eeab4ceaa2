//! Message listeners: the actions that they return, and wrappers that turn a panic into a failure.

use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{CatchUnwind, OptionFuture};

use crate::client::message::Received;
use crate::client::trace::ConsumeCode;
use crate::env::BoxFuture;

/// What a concurrent listener returns for a message or batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Consumed successfully.
    Done,
    /// Failed: redeliver it with a backoff that grows from 10 s to 2 h.
    Retry,
    /// Failed: redeliver it after this delay level. 1 is 1 s, 3 is 10 s, 5 is 1 min.
    RetryAtLevel(u8),
    /// Failed permanently: send it to the group's dead-letter queue now.
    DeadLetter,
}

/// What an orderly listener returns for a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderlyAction {
    /// Consumed successfully.
    Done,
    /// Failed: pause the queue (1 s by default), then redeliver the message.
    Suspend,
    /// Failed: pause the queue for this long (10 ms to 30 s), then redeliver the message.
    SuspendFor(Duration),
    /// Failed permanently: send it to the group's dead-letter queue and continue with the next message.
    DeadLetter,
}

/// The result of a listener call, concurrent or orderly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Done,
    /// Retry after this delay level. With 0 the broker chooses it; a negative one dead-letters the messages.
    Retry(i32),
    /// Pause the queue for this long, then retry. `None` means the consumer's `suspend` option.
    Suspend(Option<Duration>),
    DeadLetter,
}

impl From<Action> for Verdict {
    fn from(action: Action) -> Verdict {
        match action {
            Action::Done => Verdict::Done,
            Action::Retry => Verdict::Retry(0),
            Action::RetryAtLevel(level) => Verdict::Retry(i32::from(level)),
            Action::DeadLetter => Verdict::DeadLetter,
        }
    }
}

impl From<OrderlyAction> for Verdict {
    fn from(action: OrderlyAction) -> Verdict {
        match action {
            OrderlyAction::Done => Verdict::Done,
            OrderlyAction::Suspend => Verdict::Suspend(None),
            OrderlyAction::SuspendFor(pause) => Verdict::Suspend(Some(pause)),
            OrderlyAction::DeadLetter => Verdict::DeadLetter,
        }
    }
}

impl ConsumeCode {
    /// The message trace's code for a listener's result. `None` means that the call timed out.
    pub(super) fn of(verdict: Option<Verdict>) -> ConsumeCode {
        match verdict {
            Some(Verdict::Done) => ConsumeCode::Success,
            Some(_) => ConsumeCode::Failed,
            None => ConsumeCode::TimedOut,
        }
    }
}

/// An application's listener.
pub(super) type Listener = Arc<dyn Fn(Vec<Arc<Received>>) -> BoxFuture<'static, Verdict> + Send + Sync>;

/// Calls application code and catches its panics. Yields `None` if `call` panics, and `Some(Err(_))` if its future
/// does.
pub(super) fn guarded<F: Future>(call: impl FnOnce() -> F) -> OptionFuture<CatchUnwind<AssertUnwindSafe<F>>> {
    let future = std::panic::catch_unwind(AssertUnwindSafe(call)).ok();
    future.map(|future| AssertUnwindSafe(future).catch_unwind()).into()
}

/// Wraps a listener that takes batches. A panic becomes the action `failed`.
pub(super) fn of_batches<F, A>(listen: impl Fn(Vec<Arc<Received>>) -> F + Send + Sync + 'static, failed: A) -> Listener
where
    F: Future<Output = A> + Send + 'static,
    A: Into<Verdict> + Copy + Send + Sync + 'static,
{
    Arc::new(move |batch| {
        let call = guarded(|| listen(batch));
        Box::pin(async move {
            let action = call.await.and_then(Result::ok).unwrap_or_else(|| {
                tracing::error!("a listener panicked; its messages are treated as failed");
                failed
            });
            action.into()
        })
    })
}

/// Wraps a listener that takes single messages.
pub(super) fn of_messages<F, A>(listen: impl Fn(Arc<Received>) -> F + Send + Sync + 'static, failed: A) -> Listener
where
    F: Future<Output = A> + Send + 'static,
    A: Into<Verdict> + Copy + Send + Sync + 'static,
{
    let listen = Arc::new(listen);
    of_batches(
        move |batch: Vec<Arc<Received>>| {
            let listen = Arc::clone(&listen);
            async move {
                let mut last = None;
                for message in batch {
                    last = Some(listen(message).await);
                }
                last.unwrap_or(failed)
            }
        },
        failed,
    )
}
