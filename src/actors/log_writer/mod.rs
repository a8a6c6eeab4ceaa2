//! The log writer: the one actor that assigns offsets and writes the log.
//!
//! Batches gather in a row beside its mailbox, and the first of them sends one `Write`: by the time that is handled,
//! all sessions that had something to read have added theirs. The same gives group commit without a timer: a `Commit`
//! sent to itself runs after every write that was queued before it, and while one sync is under way the next group
//! gathers.

mod following;
mod handle;
mod quorum;
mod reply;
mod signal;
mod timing;
mod waiting;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};

use crate::env::{spawn, BuggifySite, Canary, Env, Millis};
use crate::proto::body::ExpiredQueues;
use crate::store::{
    AppendBatch, AppendItem, AppendResult, Deduplication, FlushMode, GroupId, JobDone, LogWriter, Progress, StoreError,
    SyncDone,
};

use following::PendingLogChange;
pub use following::{Change, Replicate, Replicated};
pub use handle::LogWriterHandle;
use handle::PendingBatch;
pub(crate) use quorum::NotConfirmed;
pub use quorum::{Quorum, QuorumLimits};
use reply::Reply;
pub use reply::{Appended, Durability, Inbox, Ticket};
pub use signal::{DispatchSignal, LogSignal};
use timing::Timing;
use waiting::Waiting;

/// What the log writer is told.
pub enum LogMessage {
    /// Write the batches gathered so far.
    Write,
    /// Start a sync for everything appended so far.
    Commit,
    /// A sync has ended.
    Synced {
        /// What it covered, and whether it went well.
        done: SyncDone,
    },
    /// Slaves have said up to where they have the log.
    Replicated,
    /// Look for batches that have waited too long.
    Deadline(Millis),
    /// A master's log goes on.
    Replicate(Replicate),
    /// The log is to be changed in another way than by growing, once no sync and no job is under way.
    Operate {
        /// How.
        change: Change,
        /// Gets the outcome.
        reply: tokio::sync::oneshot::Sender<Result<(), StoreError>>,
    },
    /// These queues of the master have no record left.
    NumberOn(ExpiredQueues),
    /// Whether this log follows a master's from now on.
    SetFollowing {
        /// If it does, nothing is appended but what the master has.
        following: bool,
    },
    /// Sends that are in this table are answered with what they got first.
    SetDeduplication {
        /// It.
        table: Box<Deduplication>,
    },
    /// Somebody has deleted a topic's queues.
    TopicDeleted,
    /// Prepare the next segment, write gathered queue entries, save the checkpoint.
    Maintain,
    /// A piece of that work has ended.
    JobDone {
        /// Which, and how.
        done: JobDone,
    },
    /// Flush everything and mark the store as cleanly closed; the writer takes nothing afterwards.
    Close {
        /// Gets the outcome.
        reply: RpcReplyPort<Result<(), StoreError>>,
    },
}

/// Settings of the log writer.
#[derive(Clone, Copy, Debug)]
pub struct LogWriterOptions {
    /// When a send counts as done.
    pub flush: FlushMode,
    /// How long a send waits for its sync (`syncFlushTimeout`).
    pub sync_timeout: Duration,
    /// How long a send waits for slaves (`slaveTimeout`).
    pub slave_timeout: Duration,
    /// How often gathered work is done and, under ASYNC_FLUSH, the log is synced (`flushIntervalCommitLog`).
    pub flush_interval: Duration,
}

struct LogWriterActor;

struct Arguments {
    env: Env,
    writer: LogWriter,
    pending: Arc<Mutex<Vec<PendingBatch>>>,
    flush: FlushMode,
    timing: Arc<Timing>,
    dispatch: DispatchSignal,
    quorum: Quorum,
    signal: LogSignal,
}

/// Bytes of batches that are joined for one write; a larger batch is written alone.
const JOINED_BYTES_MAX: usize = 256 * 1024;

struct State {
    env: Env,
    /// `None` once the store is closed.
    writer: Option<LogWriter>,
    flush: FlushMode,
    timing: Arc<Timing>,
    dispatch: DispatchSignal,
    /// Shared with the handles: batches in the order they came.
    pending: Arc<Mutex<Vec<PendingBatch>>>,
    /// Room for those that are being written.
    writing: Vec<PendingBatch>,
    /// Several batches as one, while they are written.
    joined: AppendBatch,
    /// Something was written that the flush mode promises to sync.
    must_sync: bool,
    waiting: Waiting,
    quorum: Quorum,
    /// Tells slaves' sessions, and the one that follows a master.
    signal: LogSignal,
    /// What is to be done to the log once no sync and no job is under way.
    pending_log_change: Option<PendingLogChange>,
    commit_queued: bool,
    /// When the next `Deadline` comes; others that are on their way do not count.
    deadline: Option<Millis>,
    upkeep_armed: bool,
    /// Jobs of the writer that have not come back.
    jobs: usize,
    closing: Option<RpcReplyPort<Result<(), StoreError>>>,
}

impl Drop for State {
    /// Nobody will write what has gathered: dropping the replies says so.
    fn drop(&mut self) {
        lock(&self.pending).clear();
    }
}

impl Actor for LogWriterActor {
    type Msg = LogMessage;
    type State = State;
    type Arguments = Arguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let Arguments { env, writer, pending, flush, timing, dispatch, quorum, signal } = arguments;
        quorum.set_writer(myself.clone());
        // The first segment is prepared before the first send comes.
        myself.cast(LogMessage::Maintain)?;
        Ok(State {
            env,
            writer: Some(writer),
            flush,
            timing,
            dispatch,
            pending,
            writing: Vec::new(),
            joined: AppendBatch::default(),
            must_sync: false,
            waiting: Waiting::default(),
            quorum,
            signal,
            pending_log_change: None,
            commit_queued: false,
            deadline: None,
            upkeep_armed: true,
            jobs: 0,
            closing: None,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            LogMessage::Write => state.write(&myself).await?,
            LogMessage::Commit => {
                state.commit_queued = false;
                state.start_sync(&myself);
            }
            LogMessage::Synced { done } => state.synced(&myself, done),
            LogMessage::Replicated => state.replicated(),
            LogMessage::Deadline(at) if state.deadline == Some(at) => state.deadline(&myself),
            LogMessage::Deadline(_) => {}
            LogMessage::Replicate(part) => state.replicate(&myself, part).await?,
            // A log that follows nobody is a master's, and nobody takes any of it back: dropping the reply says so.
            LogMessage::Operate { change, reply } if state.is_following() => {
                state.pending_log_change = Some(PendingLogChange { change, reply });
            }
            LogMessage::Operate { .. } => {}
            LogMessage::NumberOn(expired) => state.number_on(&expired),
            LogMessage::SetFollowing { following } => state.set_following(following),
            LogMessage::SetDeduplication { table } => {
                if let Some(writer) = &mut state.writer {
                    writer.set_deduplication(*table);
                    writer.forget_sends_to_deleted_topics().await;
                }
            }
            LogMessage::TopicDeleted => {
                if let Some(writer) = &mut state.writer {
                    writer.forget_sends_to_deleted_topics().await;
                }
            }
            LogMessage::Maintain => {
                state.upkeep_armed = false;
                state.maintain(&myself);
            }
            LogMessage::JobDone { done } => {
                state.jobs -= 1;
                if let Some(writer) = &mut state.writer {
                    writer.finish_job(done);
                }
            }
            LogMessage::Close { reply } => state.closing = Some(reply),
        }
        state.change_log_if_idle().await;
        state.close_if_idle().await;
        state.arm_upkeep(&myself);
        Ok(())
    }
}

impl State {
    /// Writes what has gathered.
    async fn write(&mut self, myself: &ActorRef<LogMessage>) -> Result<(), ActorProcessingErr> {
        let mut writing = std::mem::take(&mut self.writing);
        std::mem::swap(&mut writing, &mut *lock(&self.pending));
        if let Some(refusal) = self.quorum.refusal() {
            writing.extract_if(.., |batch| batch.needs_slaves).for_each(|batch| batch.refuse(&refusal));
        }
        let is_lone = matches!(&writing[..], [only] if only.batch.items.len() == 1);
        let mut rest = writing.drain(..).peekable();
        while let Some(first) = rest.next() {
            // Through the mapping one write is as good as another.
            let joins = |bytes: usize, next: &PendingBatch| {
                self.flush == FlushMode::Sync && bytes + next.batch.bytes.len() <= JOINED_BYTES_MAX
            };
            if !rest.peek().is_some_and(|next| joins(first.batch.bytes.len(), next)) {
                self.write_one(myself, first).await;
                continue;
            }
            let mut parts = vec![first];
            self.joined.clear();
            join(&mut self.joined, &parts[0].batch);
            while let Some(next) = rest.next_if(|next| joins(self.joined.bytes.len(), next)) {
                join(&mut self.joined, &next.batch);
                parts.push(next);
            }
            self.write_joined(myself, parts).await;
        }
        drop(rest);
        self.writing = writing;
        self.after_write(myself)?;
        if let Some(writer) = self.writer.as_mut().filter(|writer| is_lone && writer.wants_pages()) {
            // The session writes its response meanwhile.
            self.env.clock.yield_now().await;
            if lock(&self.pending).is_empty() {
                writer.make_pages_ahead();
            }
        }
        Ok(())
    }

    /// Writes a batch by itself.
    async fn write_one(&mut self, myself: &ActorRef<LogMessage>, part: PendingBatch) {
        // A closed store answers by dropping the reply: nothing was stored.
        let Some(writer) = &mut self.writer else { return };
        let PendingBatch { mut batch, mut results, wait, reply, .. } = part;
        append(writer, &mut batch, &mut results).await;
        self.appended(myself, Appended { batch, results, durability: Durability::AsPromised }, wait, reply);
    }

    /// Writes the batches that have been joined.
    async fn write_joined(&mut self, myself: &ActorRef<LogMessage>, parts: Vec<PendingBatch>) {
        let Some(writer) = &mut self.writer else { return };
        let mut all = Vec::with_capacity(self.joined.items.len());
        append(writer, &mut self.joined, &mut all).await;
        let mut all = all.into_iter();
        for PendingBatch { batch, mut results, wait, reply, .. } in parts {
            results.extend(all.by_ref().take(batch.items.len()));
            self.appended(myself, Appended { batch, results, durability: Durability::AsPromised }, wait, reply);
        }
    }

    /// Answers a batch that has been written, or has it wait for its sync and for slaves.
    fn appended(&mut self, myself: &ActorRef<LogMessage>, appended: Appended, wait: bool, reply: Reply) {
        let Some(writer) = &self.writer else { return };
        let end = writer.end();
        let stored = appended.results.iter().any(Result::is_ok);
        self.must_sync |= self.flush == FlushMode::Sync && stored;
        if stored && wait {
            self.wait_or_answer(myself, end, appended, reply);
        } else {
            reply.send(appended);
        }
    }

    /// What follows a write: the sync, the index, the next segment.
    fn after_write(&mut self, myself: &ActorRef<LogMessage>) -> Result<(), ActorProcessingErr> {
        if self.quorum.is_alone() {
            self.replicated();
        }
        let must_sync = std::mem::take(&mut self.must_sync);
        let at_once = must_sync && self.env.buggify(BuggifySite::ShortBatch);
        if at_once || self.writer.as_ref().is_some_and(LogWriter::wants_sync) {
            self.start_sync(myself);
        } else if must_sync && !std::mem::replace(&mut self.commit_queued, true) {
            match self.env.buggify(BuggifySite::LateFlush) {
                true => drop(myself.send_after(Duration::from_millis(5), || LogMessage::Commit)),
                false => myself.cast(LogMessage::Commit)?,
            }
        }
        if self.flush == FlushMode::Async {
            self.dispatch.notify();
        }
        self.signal.notify();
        if self.writer.as_ref().is_some_and(LogWriter::wants_upkeep) || self.env.buggify(BuggifySite::EarlyUpkeep) {
            self.start_jobs(myself);
        }
        Ok(())
    }

    /// Starts a sync unless one is under way; the end of that one starts the next.
    fn start_sync(&mut self, myself: &ActorRef<LogMessage>) {
        if self.pending_log_change.is_some() {
            return;
        }
        if let Some(sync) = self.writer.as_mut().and_then(LogWriter::start_sync) {
            let myself = myself.clone();
            let clock = Arc::clone(&self.env.clock);
            let timing = Arc::clone(&self.timing);
            spawn(async move {
                let begun = clock.monotonic();
                let done = sync.await;
                timing.syncs.record(clock.monotonic().saturating_sub(begun), 1);
                // If the writer is gone nobody waits for this any more.
                let _ = myself.cast(LogMessage::Synced { done });
            });
        }
    }

    fn synced(&mut self, myself: &ActorRef<LogMessage>, done: SyncDone) {
        let Some(writer) = &mut self.writer else { return };
        match writer.finish_sync(done) {
            Ok(flushed) => {
                self.dispatch.notify();
                self.signal.notify();
                self.waiting.on_flushed(flushed, self.quorum_position());
                self.arm_deadline(myself);
                // Also if no send waits here: a master waits for its slave, and consumers for everything.
                if self.flush == FlushMode::Sync {
                    self.start_sync(myself);
                }
            }
            Err(error) => {
                tracing::error!(%error, "an fsync failed: the store takes no more writes until the broker is restarted");
                self.waiting.fail();
            }
        }
    }

    fn maintain(&mut self, myself: &ActorRef<LogMessage>) {
        self.start_jobs(myself);
        if self.flush == FlushMode::Sync || !self.env.canary(Canary::NeverSynced) {
            self.start_sync(myself);
        }
    }

    /// Has the writer's work that may wait for the device done beside it.
    fn start_jobs(&mut self, myself: &ActorRef<LogMessage>) {
        let Some(writer) = self.writer.as_mut().filter(|_| self.pending_log_change.is_none()) else { return };
        for job in writer.maintain(self.env.clock.monotonic_ms()) {
            self.jobs += 1;
            let myself = myself.clone();
            spawn(async move {
                let done = job.await;
                let _ = myself.cast(LogMessage::JobDone { done });
            });
        }
    }

    /// Upkeep goes on for as long as something is left to do; an idle broker has none.
    fn arm_upkeep(&mut self, myself: &ActorRef<LogMessage>) {
        if !self.upkeep_armed && self.writer.as_ref().is_some_and(|writer| !writer.is_settled()) {
            self.upkeep_armed = true;
            myself.send_after(self.timing.flush_interval.get(), || LogMessage::Maintain);
        }
    }

    /// Closes the store once it was asked for and no work of the writer is under way.
    async fn close_if_idle(&mut self) {
        let busy =
            !lock(&self.pending).is_empty() || self.jobs > 0 || self.writer.as_ref().is_some_and(LogWriter::is_syncing);
        if busy || self.closing.is_none() {
            return;
        }
        let result = match self.writer.take() {
            Some(writer) => writer.close().await,
            None => Ok(()),
        };
        match &result {
            // Everything is on disk now, so what still waited is as durable as promised.
            Ok(()) => self.waiting.finish(),
            Err(_) => self.waiting.fail(),
        }
        if let Some(reply) = self.closing.take() {
            let _ = reply.send(result);
        }
    }
}

/// Appends a batch, waiting for a new segment if it needs one. One result per item.
async fn append(writer: &mut LogWriter, batch: &mut AppendBatch, results: &mut Vec<AppendResult>) {
    if writer.append(batch, results) == Progress::NeedsSegment {
        writer.finish_append(batch, results).await;
    }
}

/// Adds the records of `batch` to `joined`, its units behind those that are there.
fn join(joined: &mut AppendBatch, batch: &AppendBatch) {
    let base = joined.bytes.len();
    let first = joined.next_group().0;
    let before = batch.items.first().map_or(0, |item| item.group.0);
    joined.bytes.extend_from_slice(&batch.bytes);
    joined.items.extend(batch.items.iter().map(|item| AppendItem {
        start: base + item.start,
        group: GroupId(first.wrapping_add(item.group.0.wrapping_sub(before))),
        ..item.clone()
    }));
}

/// The row of batches, whatever became of a thread that held it.
fn lock(pending: &Mutex<Vec<PendingBatch>>) -> MutexGuard<'_, Vec<PendingBatch>> {
    pending.lock().unwrap_or_else(PoisonError::into_inner)
}
