//! Lets servers inside a test's process be paused and killed like a process of their own.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::mpsc;
use std::thread::JoinHandle;

use futures::StreamExt;
use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use futures::channel::oneshot;
use tokio::net::TcpSocket;
use tokio::runtime::{Builder, Handle, Runtime};

/// A thread with a runtime of its own. Dropping it drops all its tasks, and waits until they are gone.
pub(crate) struct Isolated {
    runtime: Handle,
    pauses: UnboundedSender<Pause>,
    /// Set during a pause.
    resume: Option<mpsc::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

struct Pause {
    began: oneshot::Sender<()>,
    /// Gets a message at the end of the pause, or is closed if the thread has to end.
    resumed: mpsc::Receiver<()>,
}

impl Isolated {
    pub(crate) fn start(name: &str) -> io::Result<Isolated> {
        let (pauses, asked) = unbounded();
        let (started, handle) = mpsc::channel();
        // Build the runtime on the new thread: dropping a runtime inside another one's task panics.
        let run = move || match Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                let _ = started.send(Ok(runtime.handle().clone()));
                serve(runtime, asked);
            }
            Err(error) => drop(started.send(Err(error))),
        };
        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(run)?;
        let runtime = handle.recv().map_err(io::Error::other)??;
        Ok(Isolated { runtime, pauses, resume: None, thread: Some(thread) })
    }

    /// Runs `work` on the thread, and continues its panic in the caller.
    pub(crate) async fn run<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> T {
        self.runtime.spawn(work).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }

    /// Has `value` dropped together with the tasks.
    pub(crate) fn adopt(&self, value: impl Send + 'static) {
        self.runtime.spawn(async move {
            let _value = value;
            std::future::pending::<()>().await;
        });
    }

    /// No task runs from when this returns until [`Isolated::resume`].
    pub(crate) async fn pause(&mut self) {
        if self.resume.is_some() {
            return;
        }
        let (began, has_begun) = oneshot::channel();
        let (resume, resumed) = mpsc::channel();
        self.resume = Some(resume);
        let _ = self.pauses.unbounded_send(Pause { began, resumed });
        let _ = has_begun.await;
    }

    pub(crate) fn resume(&mut self) {
        if let Some(resume) = self.resume.take() {
            let _ = resume.send(());
        }
    }
}

fn serve(runtime: Runtime, mut pauses: UnboundedReceiver<Pause>) {
    while let Some(pause) = runtime.block_on(pauses.next()) {
        let _ = pause.began.send(());
        if pause.resumed.recv().is_err() {
            return;
        }
    }
}

impl Drop for Isolated {
    fn drop(&mut self) {
        self.pauses.close_channel();
        self.resume = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// A port that refuses connections, and that the system gives to no other socket which asks for a free one.
pub(crate) struct ReservedPort {
    _bound: TcpSocket,
}

impl ReservedPort {
    pub(crate) fn bind(address: SocketAddr) -> io::Result<ReservedPort> {
        let socket = super::net::socket_for(address)?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        Ok(ReservedPort { _bound: socket })
    }
}
