//! The settings and state that a consumer's `RebalanceActor`, pull loops and workers share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use ractor::ActorRef;
use tokio::sync::Notify;

use super::acquire::Leaving;
use super::concurrent::PendingBatches;
use super::health::LastFailure;
use super::info::Counters;
use super::listener::Listener;
use super::listener_calls::ListenerCalls;
use super::offsets::Offsets;
use super::orderly::{SUSPEND_MAX, SUSPEND_MIN};
use super::owned::OwnedQueue;
use super::rebalance::RebalanceMessage;
use super::scheduled::Task;
use crate::audit;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::instance::Shared;
use crate::client::recorder::Recorder;
use crate::client::rules::allocation::Allocation;
use crate::client::rules::memberships::Membership;
use crate::client::rules::process_queue::Limits;
use crate::client::rules::ranges::in_range;
use crate::client::rules::start::ConsumeFrom;
use crate::client::status::Outage;
use crate::env::{Canary, Millis, debug_invariant, spawn};
use crate::proto::filter::SubscriptionData;
use crate::proto::message::names::retry_topic;

/// A consumer's options. The defaults are those of RocketMQ's clients.
#[derive(Clone)]
pub(super) struct Settings {
    pub consume_from: ConsumeFrom,
    pub allocation: Allocation,
    pub limits: Limits,
    /// The most messages that one pull requests.
    pub pull_batch: i32,
    pub pull_bytes: i32,
    /// The long-polling timeout of a pull.
    pub hold: Duration,
    /// The most messages in one listener call.
    pub consume_batch: usize,
    /// The most listener calls that run at once.
    pub concurrency: usize,
    /// The longest listener call. `None` means 15 min, or no limit for an orderly consumer.
    pub consume_timeout: Option<Duration>,
    /// Retries before dead-lettering. `None` means 16, or no limit for an orderly consumer.
    pub max_reconsume_times: Option<i32>,
    pub suspend: Duration,
    /// Whether offsets are committed automatically: every 5 s, and when a queue is released.
    pub auto_commit: bool,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            consume_from: ConsumeFrom::default(),
            allocation: Allocation::default(),
            limits: Limits { count: 1000, bytes: 100 * 1024 * 1024, span: Some(2000) },
            pull_batch: 32,
            pull_bytes: 256 * 1024,
            hold: Duration::from_secs(15),
            consume_batch: 1,
            concurrency: 20,
            consume_timeout: None,
            max_reconsume_times: None,
            suspend: Duration::from_secs(1),
            auto_commit: true,
        }
    }
}

impl Settings {
    /// Checks that every option is in its range.
    pub fn check(&self) -> Result<(), Error> {
        let millisecond = Duration::from_millis(1);
        in_range("concurrency", self.concurrency, 1..=10_000)?;
        let consume_timeout = self.consume_timeout.unwrap_or(millisecond);
        in_range("consume_timeout", consume_timeout, millisecond..=Duration::from_secs(24 * 60 * 60))?;
        in_range("max_reconsume_times", self.max_reconsume_times.unwrap_or(0), 0..=i32::MAX)?;
        in_range("suspend", self.suspend, SUSPEND_MIN..=SUSPEND_MAX)?;
        in_range("flow_control: messages", self.limits.count, 1..=1_000_000)?;
        in_range("flow_control: bytes", self.limits.bytes, 1024..=u32::MAX as usize)?;
        in_range("flow_control: span", self.limits.span.unwrap_or(1), 1..=i64::MAX)?;
        in_range("pull_batch", self.pull_batch, 1..=1024)?;
        in_range("long_poll", self.hold, millisecond..=Duration::from_secs(10 * 60))?;
        in_range("size of batches", self.consume_batch, 1..=1024)
    }
}

/// How pulled messages reach the application.
pub(super) enum Handler {
    /// A listener, many calls at a time.
    Concurrent(Listener),
    /// A listener, one call at a time for each queue, in order.
    Orderly(Listener),
    /// The application polls. The `Notify` wakes a waiting poll when messages arrive.
    Poll(Notify),
    /// A callback gets the result of each pull, and returns when to pull that queue next.
    Scheduled(Task),
}

impl Handler {
    /// Whether this is a pull consumer (`CONSUME_ACTIVELY`), as opposed to a push consumer.
    pub fn is_pull_consumer(&self) -> bool {
        matches!(self, Handler::Poll(_) | Handler::Scheduled(_))
    }
}

/// The shared state of one consumer.
pub(super) struct Core {
    pub client: Arc<Shared>,
    pub group: String,
    pub settings: Settings,
    pub handler: Handler,
    /// True in broadcasting mode, where each member gets all messages. False in clustering mode.
    pub broadcasting: bool,
    pub offsets: Offsets,
    pub subscriptions: Mutex<BTreeMap<String, SubscriptionData>>,
    /// The queues that the application has assigned manually. `None` if rebalancing assigns them.
    pub assigned: Mutex<Option<Vec<MessageQueue>>>,
    pub owned: Mutex<BTreeMap<MessageQueue, Arc<OwnedQueue>>>,
    /// Revoked queues whose release waits for a running listener call.
    pub leaving: Mutex<BTreeMap<MessageQueue, Leaving>>,
    pub listener_calls: ListenerCalls,
    /// The batches that wait for a concurrent listener.
    pub pending_batches: PendingBatches,
    pub actor: OnceLock<ActorRef<RebalanceMessage>>,
    /// The consumer's membership of its group. Unset if it has no group, or its queues are assigned manually.
    pub membership: OnceLock<Membership>,
    /// Whether the application has paused pulling for all queues.
    pub paused: AtomicBool,
    /// The queues that the application has paused. A pause outlasts a seek or a moved offset, but not the assignment.
    pub paused_queues: Mutex<BTreeSet<MessageQueue>>,
    pub rebalance_failure: LastFailure,
    pub outage: Mutex<Outage>,
    /// Whether a `Rebalance` message is already in the actor's mailbox.
    pub rebalance_pending: AtomicBool,
    pub counters: Counters,
    pub started_at: Millis,
}

impl Core {
    pub fn now(&self) -> Duration {
        self.client.env.clock.monotonic()
    }

    pub async fn sleep(&self, duration: Duration) {
        self.client.env.clock.sleep(duration).await;
    }

    pub fn owned(&self) -> MutexGuard<'_, BTreeMap<MessageQueue, Arc<OwnedQueue>>> {
        self.owned.lock()
    }

    pub fn leaving(&self) -> MutexGuard<'_, BTreeMap<MessageQueue, Leaving>> {
        self.leaving.lock()
    }

    pub fn subscriptions(&self) -> MutexGuard<'_, BTreeMap<String, SubscriptionData>> {
        self.subscriptions.lock()
    }

    pub fn subscription(&self, topic: &str) -> Option<SubscriptionData> {
        self.subscriptions().get(topic).cloned()
    }

    pub fn retry_topic(&self) -> String {
        retry_topic(&self.group)
    }

    /// Whether queues are consumed in order, each under a lock of its broker.
    pub fn needs_locks(&self) -> bool {
        matches!(self.handler, Handler::Orderly(_)) && !self.broadcasting
    }

    pub fn max_reconsume_times(&self) -> i32 {
        let default = if matches!(self.handler, Handler::Orderly(_)) { i32::MAX } else { 16 };
        self.settings.max_reconsume_times.unwrap_or(default)
    }

    /// The recorder for `metaq audit`, if the client has one and the brokers keep this consumer's offsets. A
    /// broadcasting or groupless consumer is not recorded, because its messages say nothing about a group's progress.
    pub fn recorder(&self) -> Option<&Recorder> {
        if matches!(self.offsets, Offsets::Brokers) { self.client.recorder.get() } else { None }
    }

    /// Whether the application has paused this queue, or all.
    pub fn is_paused(&self, queue: &MessageQueue) -> bool {
        self.paused.load(Ordering::Acquire) || self.paused_queues.lock().contains(queue)
    }

    /// Records the consumer's configuration for the audit. `moved` means that a seek or a reset has changed its
    /// position.
    pub fn record_setup(&self, filtered: bool, moved: bool) {
        if let Some(recorder) = self.recorder() {
            recorder.consumer(audit::file::Consumer {
                group: self.group.as_str().into(),
                in_order: !matches!(self.handler, Handler::Concurrent(_)),
                filtered,
                moved,
                from_first: matches!(self.settings.consume_from, ConsumeFrom::First),
            });
        }
    }

    pub fn is_stopping(&self) -> bool {
        self.listener_calls.is_stopping()
    }

    /// Sends a message to the `RebalanceActor`. Does nothing if the actor is not running.
    pub fn tell(&self, message: RebalanceMessage) {
        if let Some(actor) = self.actor.get() {
            let _ = actor.cast(message);
        }
    }

    /// Requests a rebalance. Requests are merged until the actor starts it.
    pub fn rebalance(&self) {
        if !self.rebalance_pending.swap(true, Ordering::AcqRel) {
            self.tell(RebalanceMessage::Rebalance);
        }
    }

    /// Asks for a rebalance after a pause.
    pub fn rebalance_after(self: &Arc<Self>, pause: Duration) {
        let core = Arc::downgrade(self);
        let clock = Arc::clone(&self.client.env.clock);
        spawn(async move {
            clock.sleep(pause).await;
            if let Some(core) = core.upgrade() {
                core.rebalance();
            }
        });
    }

    /// Commits a queue's consumed offset, unless it is unchanged. Waits for an earlier commit of the queue first.
    pub async fn commit(&self, owned: &OwnedQueue) -> Result<(), Error> {
        let committed = owned.committed.lock().await;
        // The release of a revoked queue commits its final offset, which must not be overwritten.
        if owned.is_dropped() {
            return Ok(());
        }
        self.commit_under(owned, None, committed).await
    }

    /// Commits the final offset of a revoked queue: `to` if given, otherwise its consumed offset.
    pub async fn commit_last(&self, owned: &OwnedQueue, to: Option<i64>) -> Result<(), Error> {
        self.commit_under(owned, to, owned.committed.lock().await).await
    }

    async fn commit_under(
        &self,
        owned: &OwnedQueue,
        to: Option<i64>,
        mut committed: tokio::sync::MutexGuard<'_, Option<i64>>,
    ) -> Result<(), Error> {
        let offset = to.unwrap_or_else(|| {
            let process = owned.process();
            if self.client.env.canary(Canary::ClientCommitsPulled) {
                return process.pulled_to();
            }
            let progress = process.progress();
            debug_invariant!(
                process.ends().is_none_or(|(first, _)| progress <= first),
                "INV-CLI-1: a commit passes a message that is not consumed"
            );
            progress
        });
        let is_in_doubt = owned.commit_in_doubt.swap(false, Ordering::AcqRel);
        if *committed == Some(offset) && !is_in_doubt {
            return Ok(());
        }
        let written = self.write_offset(&owned.queue, offset).await;
        // Nothing repeats a manual commit, so its failure would stay in the status. Its caller gets the error.
        self.note(&owned.commit_failure, written.as_ref().err().filter(|_| self.auto_commits()));
        if written.is_err() {
            // The broker may have this offset or the one before, so the next commit is sent in any case.
            owned.commit_in_doubt.store(true, Ordering::Release);
            return written;
        }
        *committed = Some(offset);
        Ok(())
    }

    /// Writes an offset to the group's offset store, and records that for the audit.
    pub async fn write_offset(&self, queue: &MessageQueue, offset: i64) -> Result<(), Error> {
        if let Some(recorder) = self.recorder() {
            recorder.committing(&self.group, queue, offset);
        }
        self.offsets.write(&self.client, &self.group, queue, offset).await?;
        if let Some(recorder) = self.recorder() {
            recorder.committed(&self.group, queue, offset);
        }
        Ok(())
    }
}
