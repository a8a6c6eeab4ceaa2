//! Starts tasks, on tokio or in a simulation.

use std::future::Future;
use std::time::Duration;

use ractor::concurrency::JoinHandle;
use ractor::{ACTIVE_STATES, ActorRef};
use tokio::time::Instant;

use super::supervision::supervised;

/// Starts a task. It is boxed, so that the executor's code is compiled once for all tasks, and not once for each.
///
/// In a server, the task's panic stops that server: see [`TaskScope`](super::TaskScope).
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    ractor::concurrency::spawn(supervised(Box::pin(task)))
}

/// Sends an actor a message after each `period`, until the actor stops.
///
/// In a build with the feature `sim`, ractor's own `send_interval` reads the system's clock. It would then not follow the
/// time of `metaq::simulation`, which is tokio's.
pub(crate) fn send_every<M: ractor::Message>(actor: &ActorRef<M>, period: Duration, message: fn() -> M) {
    let actor = actor.clone();
    spawn(async move {
        let mut next = Instant::now();
        while ACTIVE_STATES.contains(&actor.get_status()) {
            next += period;
            let left = next.saturating_duration_since(Instant::now());
            if !left.is_zero() {
                ractor::concurrency::sleep(left).await;
            }
            if actor.send_message(message()).is_err() {
                return;
            }
        }
    });
}
