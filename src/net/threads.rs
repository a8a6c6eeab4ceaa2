//! Spreads a server's connections over threads.

use std::future::Future;
use std::io;
use std::sync::Arc;

use crate::env::{Executor, Net};

/// Threads for sessions. Without any, sessions run on the thread of the server's actors.
#[derive(Default)]
pub struct SessionThreads {
    /// Each session holds a clone of its thread's `Arc`, which counts them.
    threads: Vec<(Box<dyn Executor>, Arc<()>)>,
}

impl SessionThreads {
    /// Starts `count` threads, or none for 1: a message to the log writer is cheapest on its own thread.
    pub(crate) fn start(net: &dyn Net, count: usize) -> io::Result<SessionThreads> {
        if count <= 1 {
            return Ok(SessionThreads::default());
        }
        let mut threads = Vec::new();
        for number in 0..count {
            threads.extend(net.start_thread(format!("session-{number}"))?.map(|thread| (thread, Arc::new(()))));
        }
        Ok(SessionThreads { threads })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.threads.is_empty()
    }

    /// Runs a session on the thread that has the fewest. It stays there.
    pub(crate) fn spawn(&self, session: impl Future<Output = ()> + Send + 'static) {
        let (thread, sessions) =
            self.threads.iter().min_by_key(|(_, sessions)| Arc::strong_count(sessions)).expect("there are threads");
        let counted = Arc::clone(sessions);
        thread.spawn(Box::pin(async move {
            session.await;
            drop(counted);
        }));
    }
}
