//! How batches get to the log writer.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ractor::{Actor, ActorRef};
use tokio::sync::oneshot;

use super::following::{Change, Replicate, Replicated};
use super::reply::{Appended, Durability, Inbox, Reply, Ticket};
use super::timing::Timing;
use super::{lock, Arguments, DispatchSignal, LogMessage, LogSignal, LogWriterActor, LogWriterOptions, Quorum};
use crate::broker::admin::statistics::Histogram;
use crate::env::{Canaries, Env, Point};
use crate::ha::part_buffer::PartBuffer;
use crate::proto::body::ExpiredQueues;
use crate::proto::PhysicalOffset;
use crate::store::{AppendBatch, AppendResult, Deduplication, LogWriter, Refusal, StoreError};

/// A batch that waits to be written.
pub(super) struct PendingBatch {
    pub batch: AppendBatch,
    /// Room for the results.
    pub results: Vec<AppendResult>,
    /// Whether the answer waits for what the flush mode promises.
    pub wait: bool,
    /// Whether it is refused while too few slaves are in sync.
    pub needs_slaves: bool,
    pub reply: Reply,
}

impl PendingBatch {
    /// Answers that none of it is stored.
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
    /// Starts the log writer. Its end is reported to `supervisor`.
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
        let row = Arc::clone(&pending);
        let flush = options.flush;
        let timing = Arc::<Timing>::default();
        timing.set(&options);
        let arguments =
            Arguments { env, writer, pending: row, flush, timing: Arc::clone(&timing), dispatch, quorum, signal };
        let (actor, _) = Actor::spawn_linked(None, LogWriterActor, arguments, supervisor.get_cell()).await?;
        Ok(LogWriterHandle { actor, pending, timing, faults })
    }

    /// The writer goes by the durations of `options` from now on. Its flush mode stays.
    pub(crate) fn set_timing(&self, options: &LogWriterOptions) {
        self.timing.set(options);
    }

    /// How long the fsyncs of the commit log have taken.
    pub(crate) fn syncs(&self) -> &Histogram {
        &self.timing.syncs
    }

    /// Hands a batch over; with `wait` it is answered once it is as durable as the flush mode promises, else once it is
    /// written. The receiver fails if the writer has stopped: then nothing is known about the batch.
    pub fn append(&self, batch: AppendBatch, wait: bool) -> oneshot::Receiver<Appended> {
        let (reply, appended) = oneshot::channel();
        self.enqueue(PendingBatch { batch, results: Vec::new(), wait, needs_slaves: true, reply: Reply::Once(reply) });
        appended
    }

    /// [`LogWriterHandle::append`] with `wait`, for one of the broker's own appends.
    pub(crate) fn append_at(&self, point: Point, batch: AppendBatch) -> oneshot::Receiver<Appended> {
        self.append_own(point, batch, true)
    }

    /// The same for records that are stored however many slaves are in sync.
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

    /// [`LogWriterHandle::append`] for who has many batches on their way: nothing is allocated, and the answer comes to
    /// `inbox` under `ticket`. `results` is room for the results.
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

    fn enqueue(&self, batch: PendingBatch) {
        let mut pending = lock(&self.pending);
        pending.push(batch);
        let first = pending.len() == 1;
        drop(pending);
        if first && self.actor.cast(LogMessage::Write).is_err() {
            // The writer is gone: dropping the replies says so.
            lock(&self.pending).clear();
        }
    }

    /// Appends the whole records at the start of `bytes`, which a master has at `at`, where this log ends; the rest comes
    /// back. `confirmed` is up to where the master lets consumers read. `None` if the writer has stopped.
    pub async fn replicate(
        &self,
        at: PhysicalOffset,
        bytes: PartBuffer,
        confirmed: Option<PhysicalOffset>,
    ) -> Option<Replicated> {
        let (reply, replicated) = oneshot::channel();
        self.actor.cast(LogMessage::Replicate(Replicate { at, bytes, confirmed, reply })).ok()?;
        replicated.await.ok()
    }

    /// Changes the log in another way than by making it longer. `None` if the writer has stopped.
    ///
    /// # Errors
    /// The store's.
    pub async fn operate(&self, change: Change) -> Option<Result<(), StoreError>> {
        let (reply, done) = oneshot::channel();
        self.actor.cast(LogMessage::Operate { change, reply }).ok()?;
        done.await.ok()
    }

    /// Whether the log follows a master's from now on: nothing is appended then but what the master has.
    pub fn set_following(&self, following: bool) {
        // A writer that is gone takes nothing anyway.
        let _ = self.actor.cast(LogMessage::SetFollowing { following });
    }

    /// See [`LogWriter::number_on`]; only while the log follows a master's.
    pub fn number_on(&self, expired: ExpiredQueues) {
        let _ = self.actor.cast(LogMessage::NumberOn(expired));
    }

    /// A topic was deleted: its sends are forgotten, and an idle writer takes up its upkeep, as after any message.
    pub fn topic_deleted(&self) {
        let _ = self.actor.cast(LogMessage::TopicDeleted);
    }

    /// Sends that are in this table are answered with what they got first, from the next one on.
    pub fn set_deduplication(&self, table: Deduplication) {
        // A writer that is gone takes nothing anyway.
        let _ = self.actor.cast(LogMessage::SetDeduplication { table: Box::new(table) });
    }

    /// The log is this broker's own from when this returns on: no byte of a former master's is appended any more.
    pub async fn stop_following(&self) {
        self.set_following(false);
        // Its mailbox is FIFO: the answer to this, a refusal, comes after the change.
        let _ = self.replicate(PhysicalOffset(0), PartBuffer::default(), None).await;
    }

    /// Flushes everything and marks the store as cleanly closed. No append succeeds afterwards.
    ///
    /// # Errors
    /// The store's error, or a text that says that the writer did not answer within `limit`.
    pub async fn close(&self, limit: Duration) -> anyhow::Result<()> {
        match self.actor.call(|reply| LogMessage::Close { reply }, Some(limit)).await? {
            ractor::rpc::CallResult::Success(result) => Ok(result?),
            _ => anyhow::bail!("the log writer did not close the store within {limit:?}"),
        }
    }
}
