//! [`LogWriterHandle`], through which sessions and actors queue batches for the log writer.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use ractor::ActorRef;
use tokio::sync::oneshot;

use super::following::{Change, Replicate, Replicated};
use super::reply::{Appended, Durability, Inbox, Reply, Ticket};
use super::timing::Timing;
use super::{Arguments, DispatchSignal, LogMessage, LogSignal, LogWriterActor, LogWriterOptions, Quorum};
use crate::broker::admin::statistics::Histogram;
use crate::env::{Canaries, Env, Point, spawn_actor};
use crate::ha::part_buffer::PartBuffer;
use crate::proto::PhysicalOffset;
use crate::proto::body::ExpiredQueues;
use crate::store::{AppendBatch, AppendResult, Deduplication, LogWriter, Refusal, Split, StoreError};

/// A batch that waits to be written.
pub(super) struct PendingBatch {
    pub batch: AppendBatch,
    /// An empty buffer for the results, which a session reuses.
    pub results: Vec<AppendResult>,
    /// Whether the reply waits for the fsync and the slaves that the settings require.
    pub wait: bool,
    /// Whether the batch is refused while too few slaves are in sync.
    pub needs_slaves: bool,
    pub reply: Reply,
}

impl PendingBatch {
    /// Fails every record of the batch with `error`, without writing any.
    pub(super) fn refuse(self, error: &StoreError) {
        let PendingBatch { batch, mut results, reply, .. } = self;
        results.resize_with(batch.items.len(), || Err(error.clone()));
        reply.send(Appended { batch, results, durability: Durability::AsPromised });
    }
}

/// Sends batches to the log writer. Cheap to clone.
#[derive(Clone)]
pub struct LogWriterHandle {
    actor: ActorRef<LogMessage>,
    pending: Arc<Mutex<Vec<PendingBatch>>>,
    timing: Arc<Timing>,
    faults: Canaries,
}

impl LogWriterHandle {
    /// Starts the log writer under `supervisor`.
    ///
    /// # Errors
    /// If the actor cannot be spawned.
    pub async fn start<M: ractor::Message>(
        env: &Env,
        writer: LogWriter,
        options: LogWriterOptions,
        dispatch: DispatchSignal,
        (quorum, signal): (Quorum, LogSignal),
        supervisor: &ActorRef<M>,
    ) -> anyhow::Result<Self> {
        let pending = Arc::default();
        let faults = env.canaries();
        let env = env.clone();
        let queue = Arc::clone(&pending);
        let flush = options.flush;
        let timing = Arc::<Timing>::default();
        timing.set(&options);
        let arguments =
            Arguments { env, writer, pending: queue, flush, timing: Arc::clone(&timing), dispatch, quorum, signal };
        let actor = spawn_actor(LogWriterActor, arguments, Some(supervisor.get_cell())).await?;
        Ok(LogWriterHandle { actor, pending, timing, faults })
    }

    /// Changes the writer's timeouts and flush interval. The flush mode in `options` is ignored.
    pub(crate) fn set_timing(&self, options: &LogWriterOptions) {
        self.timing.set(options);
    }

    /// How long the fsyncs of the commit log have taken.
    pub(crate) fn syncs(&self) -> &Histogram {
        &self.timing.syncs
    }

    /// Queues a batch. With `wait`, the reply waits for the fsync and the slaves that the settings require. Without it,
    /// the reply comes once the batch is written.
    ///
    /// The receiver fails if the writer has stopped. The batch may or may not be stored then.
    pub fn append(&self, batch: AppendBatch, wait: bool) -> oneshot::Receiver<Appended> {
        let (reply, appended) = oneshot::channel();
        self.enqueue(PendingBatch { batch, results: Vec::new(), wait, needs_slaves: true, reply: Reply::Once(reply) });
        appended
    }

    /// [`LogWriterHandle::append`] with `wait`, for the broker's own records. `point` names the caller, so that the
    /// simulator can inject a refusal.
    pub(crate) fn append_at(&self, point: Point, batch: AppendBatch) -> oneshot::Receiver<Appended> {
        self.append_own(point, batch, true)
    }

    /// Like [`LogWriterHandle::append_at`], but the batch is stored even if too few slaves are in sync.
    pub(crate) fn append_regardless(&self, point: Point, batch: AppendBatch) -> oneshot::Receiver<Appended> {
        self.append_own(point, batch, false)
    }

    fn append_own(&self, point: Point, batch: AppendBatch, needs_slaves: bool) -> oneshot::Receiver<Appended> {
        let (reply, appended) = oneshot::channel();
        let batch = PendingBatch { batch, results: Vec::new(), wait: true, needs_slaves, reply: Reply::Once(reply) };
        if self.faults.refuses(point) {
            batch.refuse(&StoreError::Refused { refusal: Refusal::NoSegment, reason: "an injected refusal".into() });
        } else {
            self.enqueue(batch);
        }
        appended
    }

    /// [`LogWriterHandle::append`] without allocations, for a session with many batches in flight. The reply arrives in
    /// `inbox` under `ticket`. `results` is an empty buffer for the results.
    pub fn append_for(
        &self,
        inbox: &Arc<Inbox>,
        ticket: Ticket,
        batch: AppendBatch,
        results: Vec<AppendResult>,
        wait: bool,
    ) {
        self.enqueue(PendingBatch { batch, results, wait, needs_slaves: true, reply: Reply::to_inbox(inbox, ticket) });
    }

    /// Adds a batch to the pending queue. Only the first batch in the queue wakes the writer.
    fn enqueue(&self, batch: PendingBatch) {
        let mut pending = self.pending.lock();
        pending.push(batch);
        let first = pending.len() == 1;
        drop(pending);
        if first && self.actor.cast(LogMessage::Write).is_err() {
            // The writer has stopped. Dropping the replies tells the callers.
            self.pending.lock().clear();
        }
    }

    /// At a slave: appends the complete records in `bytes`, and returns the rest. `at` is their position in the
    /// master's log, and must be the end of this one. `confirmed` is the master's confirmed position. Returns `None` if
    /// the writer has stopped.
    pub async fn replicate(
        &self,
        at: PhysicalOffset,
        bytes: PartBuffer,
        confirmed: Option<PhysicalOffset>,
        split: Split,
    ) -> Option<Replicated> {
        let (reply, replicated) = oneshot::channel();
        self.actor.cast(LogMessage::Replicate(Replicate { at, bytes, confirmed, split, reply })).ok()?;
        replicated.await.ok()
    }

    /// Applies a [`Change`] to a slave's log. Returns `None` if the writer has stopped or is not in slave mode.
    ///
    /// # Errors
    /// If the store refuses the change, or the disk fails.
    pub async fn operate(&self, change: Change) -> Option<Result<(), StoreError>> {
        let (reply, done) = oneshot::channel();
        self.actor.cast(LogMessage::Operate { change, reply }).ok()?;
        done.await.ok()
    }

    /// Switches slave mode on or off. In slave mode the writer appends only the master's records.
    pub fn set_following(&self, following: bool) {
        // The cast fails only if the writer has stopped.
        let _ = self.actor.cast(LogMessage::SetFollowing { following });
    }

    /// In slave mode: adopts the master's next offsets for queues whose records have all expired. See
    /// [`LogWriter::number_on`].
    pub fn number_on(&self, expired: ExpiredQueues) {
        let _ = self.actor.cast(LogMessage::NumberOn(expired));
    }

    /// Removes the sends to deleted topics from the deduplication table. Like any message, it also makes an idle writer
    /// resume its background work.
    pub fn topic_deleted(&self) {
        let _ = self.actor.cast(LogMessage::TopicDeleted);
    }

    /// Replaces the deduplication table. A repeat of a send in the table gets the original result.
    pub fn set_deduplication(&self, table: Deduplication) {
        // The cast fails only if the writer has stopped.
        let _ = self.actor.cast(LogMessage::SetDeduplication { table: Box::new(table) });
    }

    /// Leaves slave mode. When this returns, no more bytes of the former master are appended.
    pub async fn stop_following(&self) {
        self.set_following(false);
        // An empty request serves as a barrier: the mailbox is FIFO, so its refusal comes after the switch.
        let _ = self.replicate(PhysicalOffset(0), PartBuffer::default(), None, Split::Nowhere).await;
    }

    /// Flushes everything and marks the store as cleanly closed. No append succeeds afterwards.
    ///
    /// # Errors
    /// If the store fails to close, or the writer does not respond within `limit`.
    pub async fn close(&self, limit: Duration) -> anyhow::Result<()> {
        match self.actor.call(|reply| LogMessage::Close { reply }, Some(limit)).await? {
            ractor::rpc::CallResult::Success(result) => Ok(result?),
            _ => anyhow::bail!("the log writer did not close the store within {limit:?}"),
        }
    }
}
