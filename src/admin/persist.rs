//! Repeats a step of a command through elections and other passing failures.

use std::time::Duration;

use anyhow::Result;

use super::failure::{self, story, Kind};
use super::{note, Cluster};
use crate::env::Retry;

/// Steps may fail for so long, which outlasts an election.
pub(crate) const FAILING_LIMIT: Duration = Duration::from_secs(60);

/// Repeats a step until it awaits nothing, and says what it awaits.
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

/// Repeats a step whose outcome is unknown. A refusal ends it at once.
pub(crate) async fn ask_again<T>(cluster: &Cluster, mut step: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let mut judged = None;
    persist(cluster, async || {
        match step().await {
            Err(error) if failure::is_passing(&error) => return Err(error),
            outcome => judged = Some(outcome),
        }
        Ok(None)
    })
    .await?;
    judged.expect("the last step was judged")
}
