//! Ends a server's process with exit code 70 if one of its tasks or actors dies.

use std::future::Future;
use std::io;
use std::process::ExitCode;

use anyhow::Result;
use futures::future::{Either, LocalBoxFuture, select};

use crate::cli::support::output::tell;
use crate::cli::support::{EXIT_BUG, signals};
use crate::env::{TaskScope, real};

/// Runs all servers of the process in one task scope. A failed task sets the exit code, whatever the result of the
/// shutdown.
pub(super) async fn supervise(serving: LocalBoxFuture<'_, Result<ExitCode>>) -> Result<ExitCode> {
    let tasks = TaskScope::nested();
    let outcome = tasks.run(&*real::env().clock, serving).await;
    let Some(failure) = tasks.failure() else { return outcome? };
    if let Ok(Err(error)) = outcome {
        tell!("warning: {error:#}");
    }
    tell!("error: the server has stopped after an internal error: {failure}");
    Ok(ExitCode::from(EXIT_BUG))
}

/// Completes when the servers have to stop: at a signal, or when a task has died. Signals are caught from this call on.
pub(super) fn stop_needed() -> impl Future<Output = io::Result<()>> {
    or_task_failure(signals::stop_requested())
}

async fn or_task_failure(signal: impl Future<Output = io::Result<()>>) -> io::Result<()> {
    let tasks = TaskScope::current();
    let first = select(Box::pin(signal), Box::pin(tasks.failed())).await;
    match first {
        Either::Left((caught, _)) => caught,
        Either::Right(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;
    use crate::env::spawn;

    #[tokio::test]
    async fn a_panic_stops_the_servers_with_exit_code_70_even_if_their_stop_fails() {
        for stopped in [Ok(ExitCode::SUCCESS), Err(anyhow::anyhow!("the log writer is gone"))] {
            let mut has_stopped = false;
            let serving = async {
                spawn(async { panic!("a bug") });
                has_stopped = or_task_failure(pending()).await.is_ok();
                stopped
            };
            assert_eq!(supervise(Box::pin(serving)).await.unwrap(), ExitCode::from(70));
            assert!(has_stopped);
        }
        assert_eq!(supervise(Box::pin(ready(Ok(ExitCode::SUCCESS)))).await.unwrap(), ExitCode::SUCCESS);
    }
}
