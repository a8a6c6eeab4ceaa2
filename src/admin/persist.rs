//! Retries a step of a command through elections and other transient failures.

use std::time::Duration;

use anyhow::Result;

use super::failure::{self, Kind, story};
use super::{Cluster, note};
use crate::env::Retry;

/// How long a failing step is retried. It is longer than an election takes.
pub(crate) const FAILING_LIMIT: Duration = Duration::from_secs(60);

/// Repeats `step` until it returns `None`. `Some` names what the step is still waiting for, which is shown to the user.
pub(crate) async fn persist(cluster: &Cluster, mut step: impl AsyncFnMut() -> Result<Option<String>>) -> Result<()> {
    let mut retry = Retry::every(&cluster.env.clock, Duration::from_millis(500)).within(FAILING_LIMIT);
    loop {
        let line = match step().await {
            Ok(None) => return Ok(()),
            Ok(Some(awaited)) => {
                retry.reset();
                format!("  waiting for {awaited}")
            }
            Err(error) if failure::kind(&error) == Kind::Usage || retry.is_over() => return Err(error),
            Err(error) => format!("warning: {}; trying again", story(&error)),
        };
        if retry.is_new_reason(&line) {
            note!(cluster, "{line}");
        }
        retry.pause().await;
    }
}

/// Retries `step` while its outcome is unknown. A refusal is returned at once.
pub(crate) async fn ask_again<T>(cluster: &Cluster, mut step: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let mut final_outcome = None;
    persist(cluster, async || {
        match step().await {
            Err(error) if failure::is_transient(&error) => return Err(error),
            outcome => final_outcome = Some(outcome),
        }
        Ok(None)
    })
    .await?;
    final_outcome.expect("the last step was judged")
}
