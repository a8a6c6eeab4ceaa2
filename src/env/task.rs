//! Starts tasks, on tokio or in a simulation.

use std::future::Future;

use ractor::concurrency::JoinHandle;

use super::BoxFuture;

/// Starts a task. It is boxed, so that the executor's code is compiled once for all tasks, and not once for each.
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    let task: BoxFuture<'static, ()> = Box::pin(task);
    ractor::concurrency::spawn(task)
}
