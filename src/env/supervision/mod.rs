//! What a panic does in a server: it fails the server's [`TaskScope`], unless [`isolate_connection`] catches it first.
//!
//! A server starts inside a scope of its own. Each task, actor and offloaded job inherits the scope of the code that starts
//! it, so none has to be registered. The client library's tasks have no scope in an application.
//!
//! | a panic in | effect |
//! | --- | --- |
//! | an actor, an accept loop, or a task that outlives its request | The server stops. |
//! | one connection, on any thread | It is closed. What its request has changed stays. |
//! | an API operation, or a scrape of metrics | The response is 500. |
//! | a task of openraft, which asserts on what peers send | It is logged. If Raft has ended, it starts again. |
//! | a broker of a standby | That broker starts again. The server stops if no other copy runs. |
//! | an offloaded job, a cold read or an fsync | The task that waits gets it; from an fsync, as an I/O error. |
//!
//! The process logs the reason, has 30 s to stop, and exits with code 70. A program that embeds a server learns the
//! reason from `Embedded::failed`, and stops the server itself. In the simulator, every panic fails the run.

mod actor;
mod panic;
#[cfg(all(test, feature = "tokio"))]
mod tests;

use std::cell::RefCell;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{Either, select};

pub(crate) use self::actor::{StartError, spawn_actor};
pub(crate) use self::panic::{catch_panic, isolate_connection};
use super::{BoxFuture, Clock, Published};

/// How long a start or stop may go on after a failure. It may be waiting for the task that has died.
const GRACE: Duration = Duration::from_secs(30);

thread_local! {
    /// The scope of the task that this thread is polling.
    static CURRENT: RefCell<Option<TaskScope>> = const { RefCell::new(None) };
}

/// A task or actor has died, so its server has to stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct TaskFailure(String);

/// The tasks and actors of one server or process. It keeps their first failure for its owner, who then stops the server.
#[derive(Clone, Default)]
pub(crate) struct TaskScope(Arc<Inner>);

#[derive(Default)]
struct Inner {
    failure: Published<Option<TaskFailure>>,
    parent: Option<TaskScope>,
}

impl TaskScope {
    /// A new scope whose failure also fails the caller's scope.
    pub(crate) fn nested() -> TaskScope {
        TaskScope(Arc::new(Inner { failure: Published::default(), parent: inherited() }))
    }

    /// The caller's scope. Outside any, this is a new scope without an owner, whose failures are only logged.
    pub(crate) fn current() -> TaskScope {
        inherited().unwrap_or_default()
    }

    /// Runs a server's start or stop in this scope.
    ///
    /// # Errors
    /// If `work` panics, or is still running [`GRACE`] after the scope has failed.
    pub(crate) async fn run<T>(
        &self,
        clock: &dyn Clock,
        work: impl Future<Output = T> + Unpin,
    ) -> Result<T, TaskFailure> {
        let stuck = pin!(async {
            let failure = self.failed().await;
            clock.sleep(GRACE).await;
            failure
        });
        let outcome = select(catch_panic(self.enter(work)), stuck).await;
        match outcome {
            Either::Left((ended, _)) => {
                ended.map_err(|panic| self.fail(format!("the main task has panicked: {panic}")))
            }
            Either::Right((failure, _)) => Err(failure),
        }
    }

    /// Logs a failure, and reports it to the owners of this scope and of those around it.
    pub(crate) fn fail(&self, reason: String) -> TaskFailure {
        tracing::error!("{reason}");
        let failure = TaskFailure(reason);
        self.publish(&failure);
        failure
    }

    /// The first failure, if there was one.
    pub(crate) fn failure(&self) -> Option<TaskFailure> {
        self.0.failure.borrow().clone()
    }

    /// Completes with the first failure.
    pub(crate) async fn failed(&self) -> TaskFailure {
        let mut failure = self.0.failure.subscribe();
        failure.wait_for(Option::clone).await
    }

    /// Makes this the current scope during each poll of `work`.
    pub(super) fn enter<T, F>(&self, mut work: F) -> impl Future<Output = T> + Unpin + use<T, F>
    where
        F: Future<Output = T> + Unpin,
    {
        let mut scope = Some(self.clone());
        poll_fn(move |cx| {
            let _entered = Entered::swap_in(&mut scope);
            Pin::new(&mut work).poll(cx)
        })
    }

    /// The outer scopes come first, so that a process knows of the failure before its server has stopped.
    fn publish(&self, failure: &TaskFailure) {
        if let Some(parent) = &self.0.parent {
            parent.publish(failure);
        }
        self.0.failure.send_modify(|first| {
            first.get_or_insert_with(|| failure.clone());
        });
    }
}

/// Prepares a task for an executor. The task runs in the caller's scope, and its panic fails that scope.
pub(super) fn supervised(task: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
    let Some(scope) = inherited() else { return task };
    let mut task = catch_panic(scope.enter(task));
    Box::pin(poll_fn(move |cx| {
        Pin::new(&mut task).poll(cx).map(|ended| {
            if let Err(panic) = ended {
                scope.fail(format!("a task has panicked: {panic}"));
            }
        })
    }))
}

fn inherited() -> Option<TaskScope> {
    CURRENT.with_borrow(Option::clone)
}

/// Swaps a task's scope with the thread's for one poll, and back also after a panic. A clone for each poll would have all
/// threads write one reference count.
struct Entered<'a>(&'a mut Option<TaskScope>);

impl<'a> Entered<'a> {
    fn swap_in(scope: &'a mut Option<TaskScope>) -> Self {
        *scope = CURRENT.replace(scope.take());
        Entered(scope)
    }
}

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        *self.0 = CURRENT.replace(self.0.take());
    }
}
