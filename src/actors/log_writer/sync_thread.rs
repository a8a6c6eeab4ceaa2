//! The thread that fsyncs the commit log.
//!
//! When an fsync ends, this thread starts the next one itself. The disk would otherwise idle until the writer's thread,
//! which may be serving connections, had woken up and answered.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use ractor::ActorRef;
use tokio::sync::mpsc;

use super::LogMessage;
use super::timing::Timing;
use crate::env::{BoxFuture, BuggifySite, Env, spawn};
use crate::store::SyncDone;

/// An fsync from [`LogWriter::start_sync`](crate::store::LogWriter::start_sync).
type LogSync = BoxFuture<'static, SyncDone>;

/// Runs one fsync at a time, and reports each with `Synced`. The thread ends once this handle is dropped.
pub(super) struct SyncThread {
    /// The fsync that runs next.
    next: Arc<Mutex<Option<LogSync>>>,
    wake: mpsc::Sender<()>,
}

impl SyncThread {
    pub(super) fn start(env: &Env, timing: Arc<Timing>, writer: ActorRef<LogMessage>) -> SyncThread {
        let next = Arc::<Mutex<Option<LogSync>>>::default();
        let (wake, mut woken) = mpsc::channel(1);
        let thread = SyncThread { next: Arc::clone(&next), wake };
        let disk = Arc::clone(&env.disk);
        let env = env.clone();
        spawn(disk.offload(Box::pin(async move {
            while woken.recv().await.is_some() {
                if env.buggify(BuggifySite::LateFlush) {
                    env.clock.sleep(Duration::from_millis(5)).await;
                }
                let Some(sync) = next.lock().take() else { continue };
                let timed = timing.time_sync(&env);
                let done = sync.await;
                drop(timed);
                // The cast fails only if the writer has stopped.
                let _ = writer.cast(LogMessage::Synced { done });
            }
        })));
        thread
    }

    /// Runs `sync` as soon as the disk is free. It replaces an fsync that has not begun, since it covers more.
    pub(super) fn request(&self, sync: LogSync) {
        let replaced = self.next.lock().replace(sync);
        crate::sometimes!(replaced.is_some(), "an fsync took in a later write while it waited for the disk");
        // A full channel means that the thread has yet to look.
        let _ = self.wake.try_send(());
    }
}
