//! Carries out a rebalance: acquires newly assigned queues, and releases revoked ones.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tracing::Instrument;

use super::core::{Core, Handler};
use super::owned::OwnedQueue;
use super::rebalance::State;
use super::stop::CommitError;
use super::{orderly, pull, scheduled};
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::rules::start::{Start, start};
use crate::client::status::is_permanent;
use crate::client::timing::Deadline;
use crate::env::{Canary, Retry, spawn};
use crate::proto::message::names::is_retry_topic;
use crate::proto::remoting::response;

/// How long a release waits for a running listener call. After that, a later rebalance completes the release.
const LISTENER_LIMIT: Duration = Duration::from_millis(500);
/// The pause before a stopping consumer repeats a failed commit.
const COMMIT_AGAIN_AFTER: Duration = Duration::from_millis(200);

/// A revoked queue whose release is not complete. `offset`, if set, is committed instead of the consumed offset.
pub(super) struct Leaving {
    pub owned: Arc<OwnedQueue>,
    pub offset: Option<i64>,
}

impl State {
    /// Starts consuming `queues`: locks them for an orderly consumer, finds their start offsets, and spawns their
    /// tasks.
    ///
    /// Returns false if a queue could not be acquired. A start offset is never guessed, since a wrong one would skip or
    /// repeat messages.
    pub async fn acquire(&mut self, queues: Vec<MessageQueue>) -> bool {
        let assigned = queues.len();
        let locked = if self.core.needs_locks() { self.locked(&queues).await } else { unlocked(queues) };
        let starts = locked.into_iter().map(|(queue, until)| {
            let core = Arc::clone(&self.core);
            let seek = self.seeks.get(&queue).copied();
            async move {
                let found = match seek {
                    Some(offset) => Ok((offset, None)),
                    None => find_start(&core, &queue).await,
                };
                (queue, until, found)
            }
        });
        let mut acquired = 0;
        for (queue, until, found) in join_all(starts.collect::<Vec<_>>()).await {
            match found {
                Ok((offset, committed)) => {
                    acquired += 1;
                    self.seeks.remove(&queue);
                    tracing::debug!(?queue, offset, "acquired a queue");
                    if let Some(recorder) = self.core.recorder() {
                        recorder.began(&self.core.group, &queue, offset);
                    }
                    self.begin(OwnedQueue::new(queue, offset, committed, until));
                }
                Err(error) => {
                    tracing::debug!(?queue, %error, "the start offset of a queue is not known yet");
                    self.failures.push(error);
                }
            }
        }
        acquired == assigned
    }

    async fn locked(&mut self, queues: &[MessageQueue]) -> Vec<(MessageQueue, Option<Duration>)> {
        let mut locked = Vec::new();
        for (asked, answer) in self.core.lock(queues).await {
            match answer {
                Ok(granted) => {
                    let both = asked.intersection(&granted.queues);
                    locked.extend(both.map(|queue| (queue.clone(), Some(granted.until))));
                }
                Err(error) => {
                    tracing::debug!(%error, "queues could not be locked");
                    self.failures.push(error);
                }
            }
        }
        locked
    }

    fn begin(&self, owned: OwnedQueue) {
        let owned = Arc::new(owned);
        self.core.owned().insert(owned.queue.clone(), Arc::clone(&owned));
        let core = Arc::clone(&self.core);
        let MessageQueue { topic, broker_name: broker, queue_id } = &owned.queue;
        // The span has no parent, because the queue's tasks outlive this rebalance.
        let span = tracing::debug_span!(parent: None, "queue", group = core.group, topic, broker, queue_id);
        if let Handler::Scheduled(_) = self.core.handler {
            spawn(scheduled::run(core, owned).instrument(span));
            return;
        }
        if let Handler::Orderly(_) = self.core.handler {
            let worker = orderly::run(Arc::clone(&core), Arc::clone(&owned));
            spawn(worker.instrument(span.clone()));
        }
        spawn(pull::run(core, owned).instrument(span));
    }

    /// Revokes queues, commits their offsets and unlocks them. An offset given with a queue is committed instead of the
    /// consumed one. If an orderly or scheduled call runs beyond [`LISTENER_LIMIT`], its queue waits in
    /// `Core::leaving`.
    pub async fn release(&mut self, queues: Vec<(Arc<OwnedQueue>, Option<i64>)>) {
        let leaving = self.revoke(queues);
        let uncommitted = self.finish_release(leaving, LISTENER_LIMIT, Duration::ZERO).await;
        self.core.warn_of(uncommitted.as_ref());
    }

    fn revoke(&self, queues: Vec<(Arc<OwnedQueue>, Option<i64>)>) -> Vec<Leaving> {
        let mut leaving = Vec::new();
        for (owned, offset) in queues {
            if owned.revoke() {
                let mut table = self.core.owned();
                if table.get(&owned.queue).is_some_and(|current| Arc::ptr_eq(current, &owned)) {
                    table.remove(&owned.queue);
                }
                leaving.push(Leaving { owned, offset });
            }
        }
        leaving
    }

    /// Completes the releases that waited for a listener call. Returns false if some calls still run.
    pub async fn finish_leaving(&mut self) -> bool {
        let leaving = std::mem::take(&mut *self.core.leaving()).into_values().collect();
        let uncommitted = self.finish_release(leaving, Duration::ZERO, Duration::ZERO).await;
        self.core.warn_of(uncommitted.as_ref());
        self.core.leaving().is_empty()
    }

    /// Waits up to `limit` for each queue's listener call, then commits and unlocks. A failed commit is repeated for
    /// `patience`. Returns the offsets that were not committed.
    async fn finish_release(
        &mut self,
        leaving: Vec<Leaving>,
        limit: Duration,
        patience: Duration,
    ) -> Option<CommitError> {
        let core = &self.core;
        let released = leaving.into_iter().map(|leaving| async move {
            let idle = match limit {
                Duration::ZERO => leaving.owned.busy.try_lock().is_ok(),
                limit => core.client.env.clock.timeout(limit, leaving.owned.busy.lock()).await.is_some(),
            };
            let uncommitted = if idle { core.commit_on_release(&leaving, patience).await } else { None };
            (leaving, idle, uncommitted)
        });
        let released = join_all(released.collect::<Vec<_>>()).await;
        let mut unlocked = Vec::new();
        let mut failed = Vec::new();
        for (leaving, idle, uncommitted) in released {
            failed.extend(uncommitted);
            if !idle {
                self.core.leaving().insert(leaving.owned.queue.clone(), leaving);
            } else if self.core.may_act(&leaving.owned) && self.core.needs_locks() {
                unlocked.push(leaving.owned.queue.clone());
            }
        }
        if !unlocked.is_empty() {
            self.core.unlock(&unlocked).await;
        }
        failed.into_iter().reduce(CommitError::and)
    }

    /// Shuts the consumer down. Waits up to `grace` for running listener calls and cancels the rest. Then commits
    /// offsets, unlocks the queues and leaves the group, so that other members can take over at once. A failed commit is
    /// repeated for the rest of `grace`.
    pub async fn stop(&mut self, grace: Duration) -> Result<(), CommitError> {
        let core = Arc::clone(&self.core);
        let clock = &*core.client.env.clock;
        let deadline = Deadline::after(clock, grace);
        core.listener_calls.stop();
        if clock.timeout(grace, core.listener_calls.idle()).await.is_none() {
            tracing::warn!(
                group = core.group,
                "cancelled listeners that were still running; their messages will be redelivered"
            );
            // The broker frees the locks of a member that leaves, so no call may continue.
            core.listener_calls.end_calls();
        }
        let owned = core.owned().values().map(|owned| (Arc::clone(owned), None)).collect();
        let mut leaving = self.revoke(owned);
        leaving.extend(std::mem::take(&mut *core.leaving()).into_values());
        let mut failed = Vec::from_iter(self.finish_release(leaving, 2 * LISTENER_LIMIT, deadline.left(clock)).await);
        core.listener_calls.end_calls();
        let blocked = std::mem::take(&mut *core.leaving());
        for leaving in blocked.values() {
            let cause = Error::Invalid("a listener call blocks its thread, and cannot be cancelled".into());
            failed.extend(core.uncommitted(leaving, cause).await);
        }
        if let Err(cause) = core.offsets.save().await {
            failed.push(CommitError { offsets: core.offsets.local(), cause });
        }
        let uncommitted = failed.into_iter().reduce(CommitError::and);
        core.warn_of(uncommitted.as_ref());
        if let Some(membership) = core.membership.get() {
            core.client.leave_consumers(&core.group, *membership).await;
        }
        uncommitted.map_or(Ok(()), Err)
    }
}

impl Core {
    /// Whether this consumer may still commit or unlock the queue. False only if it needs the queue's lock and has lost
    /// it.
    pub fn may_act(&self, owned: &OwnedQueue) -> bool {
        !self.needs_locks() || owned.is_locked(self.now())
    }

    /// Commits a revoked queue's final offset, and repeats a failed commit for `patience`. Returns what is left.
    async fn commit_on_release(&self, leaving: &Leaving, patience: Duration) -> Option<CommitError> {
        if !self.auto_commits() || self.client.env.canary(Canary::ClientPartsWithoutCommit) {
            return None;
        }
        let to = if self.client.env.canary(Canary::ClientSeeksAlone) { None } else { leaving.offset };
        let mut retry = Retry::every(&self.client.env.clock, COMMIT_AGAIN_AFTER).within(patience);
        loop {
            let cause = if self.may_act(&leaving.owned) {
                self.commit_last(&leaving.owned, to).await.err()?
            } else {
                Error::Invalid("the queue's lock was lost".into())
            };
            let may_pass =
                cause.retryable() && !is_permanent(&cause) && cause.code() != Some(response::TOPIC_NOT_EXIST);
            let uncommitted = self.uncommitted(leaving, cause).await?;
            if !may_pass || retry.is_over() {
                return Some(uncommitted);
            }
            self.client.refresh_soon(&leaving.owned.queue.topic);
            retry.pause().await;
        }
    }

    /// The error for a queue whose final commit failed because of `cause`. `None` if nothing was left to commit.
    async fn uncommitted(&self, Leaving { owned, offset }: &Leaving, cause: Error) -> Option<CommitError> {
        let offset = offset.unwrap_or_else(|| owned.process().progress());
        let is_left = self.auto_commits() && *owned.committed.lock().await != Some(offset);
        is_left.then(|| CommitError { offsets: [(owned.queue.clone(), offset)].into(), cause })
    }

    fn warn_of(&self, uncommitted: Option<&CommitError>) {
        if let Some(error) = uncommitted {
            tracing::warn!(group = self.group, "{error}");
        }
    }

    /// Commits the consumed offsets of all owned queues, if auto-commit is on.
    pub async fn commit_owned(&self) {
        if !self.auto_commits() {
            return;
        }
        let owned: Vec<_> = self.owned().values().cloned().collect();
        let commits = owned.iter().filter(|owned| self.may_act(owned) && !owned.is_dropped());
        let commits = commits.map(|owned| async move { (owned, self.commit(owned).await) });
        for (owned, result) in join_all(commits).await {
            if let Err(error) = result {
                tracing::debug!(queue = ?owned.queue, %error, "an offset was not committed");
            }
        }
        if let Err(error) = self.offsets.save().await {
            tracing::error!(%error, "cannot save offsets");
        }
    }
}

fn unlocked(queues: Vec<MessageQueue>) -> Vec<(MessageQueue, Option<Duration>)> {
    queues.into_iter().map(|queue| (queue, None)).collect()
}

/// Returns a queue's start offset and its committed offset. With auto-commit, a start at the queue's end or at a time
/// is committed at once. Otherwise a restart before the first commit could skip the messages that arrived meanwhile.
async fn find_start(core: &Core, queue: &MessageQueue) -> Result<(i64, Option<i64>), Error> {
    let committed = core.offsets.read(&core.client, &core.group, queue, core.settings.consume_from).await?;
    if let Some(recorder) = core.recorder() {
        recorder.fetched_offset(&core.group, queue, committed);
    }
    let offset = match start(core.settings.consume_from, committed, is_retry_topic(&queue.topic)) {
        Start::At(offset) => return Ok((offset, committed)),
        Start::End => core.client.max_offset(queue).await?,
        Start::Search(time) => core.client.search_offset(queue, time).await?,
    };
    if core.auto_commits() {
        core.write_offset(queue, offset).await?;
        return Ok((offset, Some(offset)));
    }
    Ok((offset, None))
}
