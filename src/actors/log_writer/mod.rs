//! `LogWriterActor`, the only writer of the commit log. It assigns offsets, appends records and runs group commit.
//!
//! 1. Sessions add their batches to a pending queue beside the mailbox. Only the first batch sends a `Write`, so one
//!    message serves all batches that arrive before the actor handles it.
//! 2. `Write` appends the batches. Under SYNC_FLUSH it then requests an fsync from the [`SyncThread`].
//! 3. Batches that are appended while an fsync runs share the next one. This gives group commit without a timer.
//! 4. A batch gets its reply once it is as durable as the settings require: after `Synced` under SYNC_FLUSH, and after
//!    `Replicated` if sends wait for slaves. If it needs neither, it gets the reply in step 2.
//!
//! Records that are this durable are *confirmed*. Consumers read only those, whereas slaves copy all that is appended.
//!
//! In *slave mode* the writer refuses batches, and appends the master's bytes instead (`Replicate`).
//!
//! The writer's thread can block on the disk: for the file system's journal when it creates or appends to a file, and
//! for the last page of an idle queue that has left the cache. It also reads the log during a start, a promotion, a
//! slave's truncation and a repair.

mod copies;
mod following;
mod handle;
mod quorum;
mod reply;
mod signal;
mod sync_thread;
mod timing;
mod waiting;

#[cfg(all(test, feature = "client"))]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};

use crate::env::{BuggifySite, Canary, Env, Millis, spawn};
use crate::proto::body::ExpiredQueues;
use crate::proto::message::{lite, patch_offsets, seal};
use crate::store::{
    AppendBatch, AppendItem, AppendResult, Deduplication, FlushMode, GroupId, JobDone, LogWriter, Progress, StoreError,
    SyncDone,
};

use following::PendingLogChange;
pub use following::{Change, Replicate};
pub use handle::LogWriterHandle;
use handle::PendingBatch;
pub(crate) use quorum::NotConfirmed;
pub use quorum::{Quorum, QuorumLimits};
use reply::Reply;
pub use reply::{Appended, Durability, Inbox, Ticket};
pub use signal::{DispatchSignal, LogSignal};
use sync_thread::SyncThread;
use timing::Timing;
use waiting::Waiting;

/// Messages of the `LogWriterActor`.
pub enum LogMessage {
    /// Appends all batches in the pending queue.
    Write,
    /// An fsync has finished.
    Synced {
        /// The position that the fsync covered, and its result.
        done: SyncDone,
    },
    /// A slave has acknowledged, or the quorum has changed. Advances the confirmed position, and replies to the batches
    /// that enough replicas now have.
    Replicated,
    /// Times out the batches that have waited too long for an fsync or for slaves. Carries its scheduled time.
    Deadline(Millis),
    /// In slave mode: appends bytes of the master's log.
    Replicate(Replicate),
    /// In slave mode: applies a change such as a truncation, once no fsync or background job is running.
    Operate {
        /// The change to apply.
        change: Change,
        /// Gets the result of the change.
        reply: tokio::sync::oneshot::Sender<Result<(), StoreError>>,
    },
    /// In slave mode: adopts the master's next offsets for queues whose records have all expired.
    NumberOn(ExpiredQueues),
    /// Switches slave mode on or off.
    SetFollowing {
        /// If `true`, only the master's records are appended.
        following: bool,
    },
    /// Replaces the deduplication table, as a promotion does.
    SetDeduplication {
        /// The recent sends. A repeat of one gets the original result, and is not stored again.
        table: Box<Deduplication>,
    },
    /// A topic's queues were deleted. Removes its sends from the deduplication table.
    TopicDeleted,
    /// Starts the periodic fsync and the background jobs: preparing the next segment, writing buffered consume queue
    /// entries, and saving the checkpoint.
    Maintain,
    /// A background job has finished.
    JobDone {
        /// The job and its result.
        done: JobDone,
    },
    /// Flushes everything and marks the store as cleanly closed. No append succeeds afterwards.
    Close {
        /// Gets the result of closing the store.
        reply: RpcReplyPort<Result<(), StoreError>>,
    },
}

/// Settings of the log writer.
#[derive(Clone, Copy, Debug)]
pub struct LogWriterOptions {
    /// Whether a send waits for an fsync (`flushDiskType`).
    pub flush: FlushMode,
    /// How long a send waits for its fsync (`syncFlushTimeout`).
    pub sync_timeout: Duration,
    /// How long a send waits for slaves (`slaveTimeout`).
    pub slave_timeout: Duration,
    /// How often the background jobs run and, under ASYNC_FLUSH, the log is fsynced (`flushIntervalCommitLog`).
    pub flush_interval: Duration,
}

/// Assigns offsets, appends to the commit log, and runs group commit.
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

/// Under SYNC_FLUSH, batches are joined into writes of up to this size. A larger batch is written alone.
const JOINED_BYTES_MAX: usize = 256 * 1024;

struct State {
    env: Env,
    /// `None` once the store is closed.
    writer: Option<LogWriter>,
    flush: FlushMode,
    timing: Arc<Timing>,
    dispatch: DispatchSignal,
    /// The pending queue, shared with the handles: batches in the order of their arrival.
    pending: Arc<Mutex<Vec<PendingBatch>>>,
    /// An empty buffer that each `Write` swaps with `pending`, to avoid an allocation.
    writing: Vec<PendingBatch>,
    /// A reused buffer in which several batches are joined for one write.
    joined: AppendBatch,
    /// Whether records were appended that need an fsync, and none is requested yet.
    must_sync: bool,
    waiting: Waiting,
    quorum: Quorum,
    /// Wakes the replication tasks when the log changes.
    signal: LogSignal,
    /// A change such as a truncation. No new fsync or background job starts while it waits.
    pending_log_change: Option<PendingLogChange>,
    sync_thread: SyncThread,
    /// The time of the scheduled `Deadline`. One with another time is stale, and is ignored.
    deadline: Option<Millis>,
    upkeep_armed: bool,
    /// The number of running background jobs.
    jobs: usize,
    closing: Option<RpcReplyPort<Result<(), StoreError>>>,
}

impl Drop for State {
    /// Drops the pending batches, which tells their callers that the writer has stopped.
    fn drop(&mut self) {
        self.pending.lock().clear();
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
        // Prepare the first segment before the first send arrives.
        myself.cast(LogMessage::Maintain)?;
        let sync_thread = SyncThread::start(&env, Arc::clone(&timing), myself);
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
            sync_thread,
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
            LogMessage::Write => state.write(&myself).await,
            LogMessage::Synced { done } => state.synced(&myself, done),
            LogMessage::Replicated => state.replicated(),
            LogMessage::Deadline(at) if state.deadline == Some(at) => state.deadline(&myself),
            LogMessage::Deadline(_) => {}
            LogMessage::Replicate(part) => state.replicate(&myself, part).await,
            // Only a slave's log may be truncated. At a master the request is refused by dropping its reply.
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
    /// Appends all batches in the pending queue.
    async fn write(&mut self, myself: &ActorRef<LogMessage>) {
        let mut writing = std::mem::take(&mut self.writing);
        std::mem::swap(&mut writing, &mut *self.pending.lock());
        if let Some(refusal) = self.quorum.refusal() {
            writing.extract_if(.., |batch| batch.needs_slaves).for_each(|batch| batch.refuse(&refusal));
        }
        let is_lone = matches!(&writing[..], [only] if only.batch.items.len() == 1);
        let mut rest = writing.drain(..).peekable();
        while let Some(first) = rest.next() {
            // Joining batches saves system calls under SYNC_FLUSH. ASYNC_FLUSH needs none for small batches, which it
            // copies into the memory-mapped segment.
            //
            // A full disk refuses sends, but accepts batches that let retention free space (`makes_room`). A write is
            // accepted or refused as a whole, so the two kinds are never joined.
            let makes_room = first.batch.makes_room;
            let joins = |bytes: usize, next: &PendingBatch| {
                self.flush == FlushMode::Sync
                    && !copies::are_wanted(&self.env)
                    && next.batch.makes_room == makes_room
                    && bytes + next.batch.bytes.len() <= JOINED_BYTES_MAX
            };
            if !rest.peek().is_some_and(|next| joins(first.batch.bytes.len(), next)) {
                self.write_one(myself, first).await;
                continue;
            }
            let mut parts = vec![first];
            self.joined.clear();
            self.joined.makes_room = makes_room;
            join(&mut self.joined, &parts[0].batch);
            while let Some(next) = rest.next_if(|next| joins(self.joined.bytes.len(), next)) {
                join(&mut self.joined, &next.batch);
                parts.push(next);
            }
            self.write_joined(myself, parts).await;
        }
        drop(rest);
        self.writing = writing;
        self.after_write(myself);
        if let Some(writer) = self.writer.as_mut().filter(|writer| is_lone && writer.wants_pages()) {
            // Let the session send its response first. Then use the idle time to prepare pages for the next appends.
            self.env.clock.yield_now().await;
            if self.pending.lock().is_empty() {
                writer.make_pages_ahead();
            }
        }
    }

    /// Appends one batch without joining it with others.
    async fn write_one(&mut self, myself: &ActorRef<LogMessage>, part: PendingBatch) {
        // The store is closed. Dropping the reply tells the caller.
        let Some(writer) = &mut self.writer else { return };
        let PendingBatch { mut batch, mut results, wait, reply, .. } = part;
        append(writer, &mut batch, &mut results).await;
        if copies::are_wanted(&self.env) {
            append(writer, &mut copies::of(&batch, &results), &mut Vec::new()).await;
        }
        self.appended(myself, Appended { batch, results, durability: Durability::AsPromised }, wait, reply);
    }

    /// Appends `self.joined`, and splits the results among `parts`, the batches that it was joined from.
    async fn write_joined(&mut self, myself: &ActorRef<LogMessage>, parts: Vec<PendingBatch>) {
        let Some(writer) = &mut self.writer else { return };
        let mut all = Vec::with_capacity(self.joined.items.len());
        append(writer, &mut self.joined, &mut all).await;
        let mut all = all.into_iter();
        let mut base = 0;
        for PendingBatch { mut batch, mut results, wait, reply, .. } in parts {
            results.extend(all.by_ref().take(batch.items.len()));
            patch_as_written(&mut batch, &results, &self.joined.bytes[base..]);
            base += batch.bytes.len();
            self.appended(myself, Appended { batch, results, durability: Durability::AsPromised }, wait, reply);
        }
    }

    /// Replies to an appended batch, or queues it to wait for its fsync and for slaves.
    fn appended(&mut self, myself: &ActorRef<LogMessage>, appended: Appended, wait: bool, reply: Reply) {
        let Some(writer) = &self.writer else { return };
        let end = writer.end();
        let stored = appended.results.iter().any(Result::is_ok);
        self.must_sync |= self.needs_sync(&appended.batch) && stored;
        if stored && wait {
            self.wait_or_reply(myself, end, appended, reply);
        } else {
            reply.send(appended);
        }
    }

    /// After an append: requests the fsync, wakes the indexer and replication, and starts background jobs that are due.
    fn after_write(&mut self, myself: &ActorRef<LogMessage>) {
        if std::mem::take(&mut self.must_sync) || self.writer.as_ref().is_some_and(LogWriter::wants_sync) {
            self.request_sync();
        }
        if self.quorum.is_alone() {
            self.replicated();
        }
        if self.flush == FlushMode::Async {
            self.dispatch.notify();
        }
        self.signal.notify();
        if self.writer.as_ref().is_some_and(LogWriter::wants_upkeep) || self.env.buggify(BuggifySite::EarlyUpkeep) {
            self.start_jobs(myself);
        }
    }

    /// Requests an fsync of everything appended so far.
    fn request_sync(&mut self) {
        if self.pending_log_change.is_some() {
            return;
        }
        if let Some(sync) = self.writer.as_mut().and_then(LogWriter::start_sync) {
            self.sync_thread.request(sync);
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
            self.request_sync();
        }
    }

    /// Spawns the background jobs that are due, so that appends do not wait for their disk I/O.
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

    /// Schedules the next `Maintain` if there is work left. An idle writer has no timer.
    fn arm_upkeep(&mut self, myself: &ActorRef<LogMessage>) {
        if !self.upkeep_armed && self.writer.as_ref().is_some_and(|writer| !writer.is_settled()) {
            self.upkeep_armed = true;
            myself.send_after(self.timing.flush_interval.get(), || LogMessage::Maintain);
        }
    }

    /// After a `Close`: closes the store once no batch, fsync or background job is outstanding.
    async fn close_if_idle(&mut self) {
        let busy =
            !self.pending.lock().is_empty() || self.jobs > 0 || self.writer.as_ref().is_some_and(LogWriter::is_syncing);
        if busy || self.closing.is_none() {
            return;
        }
        let result = match self.writer.take() {
            Some(writer) => writer.close().await,
            None => Ok(()),
        };
        match &result {
            // Closing has fsynced everything, so no batch has to wait for the disk any more.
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

/// Adds the records of `batch` to `joined`, and renumbers their groups so that those of different batches stay apart.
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

/// Gives the records of `batch` the offsets, store times and seals that the writer put into their joined copies. `written`
/// begins with those copies.
fn patch_as_written(batch: &mut AppendBatch, results: &[AppendResult], written: &[u8]) {
    for (item, result) in batch.items.iter().zip(results) {
        let Some(stored) = result.as_ref().ok().filter(|stored| stored.repeated.is_none()) else { continue };
        let range = item.start..item.start + item.len;
        let record = &mut batch.bytes[range.clone()];
        patch_offsets(record, stored.queue_offset, stored.physical, stored.store_time);
        // The seal ends a record, unless that has lite numbers too.
        let from = if lite::is_marked(record) { 0 } else { item.len - seal::SIZE };
        record[from..].copy_from_slice(&written[range][from..]);
    }
}
