//! Catches the signals that stop the process: SIGINT, SIGTERM and SIGHUP.

use std::future::{Future, pending};
use std::io;

use futures::future::select_all;
use tokio::signal::unix::{SignalKind, signal};

use crate::env::real::process::{is_ignored, leave_stop_signals_to_command};

/// Completes when the process is asked to stop. The signals are caught from this call on, not from the first poll: one
/// that came in between would kill the process. A signal that was ignored at the start, as SIGHUP is under `nohup`,
/// stays ignored.
pub fn stop_requested() -> impl Future<Output = io::Result<()>> {
    let kinds = [SignalKind::terminate(), SignalKind::interrupt(), SignalKind::hangup()];
    let caught: io::Result<Vec<_>> =
        kinds.into_iter().filter(|kind| !is_ignored(kind.as_raw_value())).map(signal).collect();
    leave_stop_signals_to_command();
    async move {
        let mut signals = caught?;
        if signals.is_empty() {
            return pending().await;
        }
        select_all(signals.iter_mut().map(|signal| Box::pin(signal.recv()))).await;
        Ok(())
    }
}
