//! Shuts a consumer down, explicitly or when the application drops it.
//!
//! An explicit stop waits for running calls, and repeats failed commits for the rest of its grace. It returns the
//! queues whose offset no broker has confirmed. A dropped consumer tries each commit once, and logs a warning.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;

use super::core::Core;
use super::rebalance::RebalanceMessage;
use crate::client::MessageQueue;
use crate::client::error::Error;

/// A consumer has stopped without committing all that it had consumed. The group gets those messages again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the offsets of {} queues were not committed, so consumed messages may come again: {cause}", .offsets.len())]
#[non_exhaustive]
pub struct CommitError {
    /// The offset that each of these queues should have had. A commit that timed out may have reached its broker.
    pub offsets: BTreeMap<MessageQueue, i64>,
    /// Why the first of them was not committed.
    pub cause: Error,
}

impl CommitError {
    pub(super) fn and(mut self, other: CommitError) -> CommitError {
        self.offsets.extend(other.offsets);
        self
    }
}

/// The application's handle to a consumer. Dropping it stops the consumer without waiting for running listener calls.
pub(super) struct StopOnDrop(pub Arc<Core>);

impl Deref for StopOnDrop {
    type Target = Arc<Core>;

    fn deref(&self) -> &Arc<Core> {
        &self.0
    }
}

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        if !self.is_stopping() {
            self.abandon();
        }
    }
}

impl Core {
    /// Waits up to `grace` for running listener calls, releases all queues, and leaves the group.
    pub async fn stop(&self, grace: Duration) -> Result<(), CommitError> {
        let (done, stopped) = oneshot::channel();
        self.tell(RebalanceMessage::Stop { grace, done });
        // An error means that the actor has stopped already.
        stopped.await.unwrap_or_else(|_| Err(CommitError { offsets: BTreeMap::new(), cause: Error::Closed }))
    }

    /// Starts a shutdown without a grace period, and does not wait for it.
    fn abandon(&self) {
        self.listener_calls.stop();
        if self.actor.get().is_some() {
            let (done, _) = oneshot::channel();
            self.tell(RebalanceMessage::Stop { grace: Duration::ZERO, done });
        } else if let Some(membership) = self.membership.get() {
            // The start was cancelled before the actor was spawned.
            self.client.forget_consumer(&self.group, *membership);
        }
    }
}
