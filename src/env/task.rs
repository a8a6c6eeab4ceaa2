//! Starts tasks, on tokio or in a simulation.

use std::future::Future;

use ractor::concurrency::JoinHandle;

use super::supervision::supervised;

/// Starts a task. It is boxed, so that the executor's code is compiled once for all tasks, and not once for each.
///
/// In a server, the task's panic stops that server: see [`TaskScope`](super::TaskScope).
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    ractor::concurrency::spawn(supervised(Box::pin(task)))
}
