//! Session threads, and offloading of async work to the blocking pool.

use std::io;

use futures::channel::oneshot;
use futures::future::select;
use tokio::runtime::{Builder, Handle};

use crate::env::supervision::supervised;
use crate::env::{BoxFuture, Executor, TaskScope};

/// A thread with a runtime of its own. Tasks do not move between threads, so a connection keeps its caches and buffers.
pub(super) struct Thread {
    runtime: Handle,
    _running: oneshot::Sender<()>,
}

impl Thread {
    pub(super) fn start(name: String) -> io::Result<Thread> {
        let (running, dropped) = oneshot::channel::<()>();
        let (started, handle) = std::sync::mpsc::channel();
        // Build the runtime on the new thread: dropping a runtime inside another one's task panics.
        std::thread::Builder::new().name(name).spawn(move || {
            match Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => {
                    let _ = started.send(Ok(runtime.handle().clone()));
                    let _ = runtime.block_on(dropped);
                }
                Err(error) => drop(started.send(Err(error))),
            }
        })?;
        Ok(Thread { runtime: handle.recv().map_err(io::Error::other)??, _running: running })
    }
}

impl Executor for Thread {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.runtime.spawn(supervised(task));
    }
}

/// Runs `work` on one of the runtime's blocking threads. Its timers and the tasks that it spawns are the runtime's.
pub(super) async fn offload(work: BoxFuture<'static, ()>) {
    let (_waiting, dropped) = oneshot::channel::<()>();
    let runtime = Handle::current();
    let scope = TaskScope::current();
    // The span names the replica group in the log.
    let work = Box::pin(tracing::Instrument::in_current_span(work));
    let ended = tokio::task::spawn_blocking(move || drop(runtime.block_on(select(dropped, scope.enter(work))))).await;
    if let Some(panic) = ended.err().and_then(|error| error.try_into_panic().ok()) {
        std::panic::resume_unwind(panic);
    }
}
