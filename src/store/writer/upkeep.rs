//! The log writer's background work: preparing the next segment, and writing queue files and the checkpoint. Work that
//! may block on the disk is returned as futures, which run concurrently with appends.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use futures::future::{FutureExt, Shared};

use super::LogWriter;
use super::append::KEPT_ENTRIES;
use super::lengths::Lengths;
use crate::env::trouble::Trouble;
use crate::env::{BoxFuture, Canary, Env, Millis, Threshold, offload_if_many};
use crate::files::ballast::is_out_of_space;
use crate::files::config_file::ConfigFile;
use crate::proto::PhysicalOffset;
use crate::store::Store;
use crate::store::checkpoint::{Checkpoint, CheckpointFile};
use crate::store::consume_queue::ConsumeQueue;
use crate::store::error::{Refusal, StoreError};
use crate::store::segment::Segment;

/// The most queues whose entries are written to their files in one call of [`LogWriter::maintain`].
const QUEUES_PER_PASS: usize = 512;
/// With more dirty queues than this, none keeps written entries in memory.
const KEEPING_QUEUES_MAX: usize = 4096;
/// A queue that has had no new entry for this long frees its cached entries.
const COOLING_MS: u64 = 10_000;
/// The next segment is created once this many bytes of the active one are used, or half of it. That is early, because
/// its fsyncs can wait over a second behind the log's, and a writer without a segment stalls every send.
const NEXT_SEGMENT_AFTER_BYTES: u64 = 32 << 20;
/// How often the checkpoint is written.
const CHECKPOINT_MS: u64 = 1_000;
/// How often queue files are fsynced and the table of queue lengths is saved. This bounds how much of the log recovery
/// must read.
const QUEUE_SYNC_MS: u64 = 10_000;
/// How often an idle writer retries after it failed to create a segment.
const IDLE_RETRY_MS: u64 = 2_000;

type Prepared = Result<Arc<Segment>, Arc<io::Error>>;

/// A running creation of the next segment. `number` identifies it, because its job's result may arrive after the writer
/// has awaited it directly and started the next one.
#[derive(Clone)]
struct Preparation {
    number: u64,
    segment: Shared<BoxFuture<'static, Prepared>>,
}

/// The state of the log writer's background work.
pub(super) struct Upkeep {
    next: Option<Arc<Segment>>,
    /// The creation of the next segment, while it runs. The future is shared, because the writer may have to await it
    /// too.
    preparing: Option<Preparation>,
    /// The number of segment creations started so far, which gives each one its id.
    preparations: u64,
    /// The queues whose cached entries may be freed later, each with the time of its last write and its length then.
    /// The oldest is first.
    cooling: VecDeque<(Millis, Arc<ConsumeQueue>, u64)>,
    checkpoint: CheckpointState,
    /// The snapshot of queue lengths, while an fsync of the consume queues is in progress.
    lengths: Weak<Lengths>,
    preparing_ahead: Trouble,
    /// When the last attempt to create a segment ended.
    prepared_at: Millis,
    allocating: Trouble,
    saving: Trouble,
    saving_queues: Trouble,
}

/// The state of saving the checkpoint and the table of queue lengths.
struct CheckpointState {
    /// The checkpoint's current values, which may not be saved yet.
    current: Checkpoint,
    saved: Checkpoint,
    saved_at: Millis,
    files: Option<StateFiles>,
    /// A pending fsync of the consume queues. It waits until all entries up to its log position are written to their
    /// files.
    queue_sync: Option<QueueSync>,
    queues_synced_at: Millis,
}

/// The checkpoint's file and the queue table's. The job that saves them owns them meanwhile.
pub(crate) struct StateFiles {
    pub(crate) checkpoint: CheckpointFile,
    pub(crate) queue_table: ConfigFile,
}

struct QueueSync {
    /// The lengths of all queues when the fsync was requested. Their files must hold these entries before it starts.
    lengths: Arc<Lengths>,
    store_time: Millis,
    /// How many of the queues that were dirty when the fsync was requested are still to be written.
    left: usize,
}

/// The result of a job from [`LogWriter::maintain`]. Pass it to [`LogWriter::finish_job`].
pub struct JobDone(Done);

enum Done {
    Segment(u64, Prepared),
    Checkpoint { files: StateFiles, saved: Checkpoint, queues: Option<QueueSync>, result: io::Result<()> },
}

impl Upkeep {
    pub(super) fn new(files: StateFiles, checkpoint: Checkpoint, env: &Env) -> Upkeep {
        let now = env.clock.monotonic_ms();
        Upkeep {
            next: None,
            preparing: None,
            preparations: 0,
            cooling: VecDeque::new(),
            checkpoint: CheckpointState {
                current: checkpoint,
                saved: checkpoint,
                saved_at: now,
                files: Some(files),
                queue_sync: None,
                queues_synced_at: now,
            },
            lengths: Weak::new(),
            preparing_ahead: Trouble::blocking_writes_in(env),
            prepared_at: now,
            allocating: Trouble::blocking_writes_in(env),
            saving: Trouble::listed_in(env),
            saving_queues: Trouble::listed_in(env),
        }
    }

    /// The confirmed position in the last saved checkpoint.
    pub(super) fn confirmed_before(&self) -> PhysicalOffset {
        self.checkpoint.saved.confirmed()
    }

    /// Saves the queue's length for a running snapshot of queue lengths. Call it before adding entries to the queue.
    #[inline]
    pub(super) fn before_push(&self, queue: &ConsumeQueue) {
        if let Some(lengths) = self.lengths.upgrade() {
            lengths.note(queue);
        }
    }

    /// The prepared segment, if there is one.
    pub(super) fn next(&self) -> Option<&Arc<Segment>> {
        self.next.as_ref()
    }

    /// Whether the last attempt to create the next segment has failed.
    pub(super) fn cannot_prepare(&self) -> bool {
        self.preparing_ahead.lasts()
    }

    /// Takes the prepared segment, if there is one.
    pub(super) fn take_next(&mut self) -> Option<Arc<Segment>> {
        self.next.take()
    }

    /// Takes the preallocated next segment, if any. Waits for it if it is still being created.
    pub(super) async fn take_unused(&mut self) -> Option<Arc<Segment>> {
        match (self.next.take(), self.preparing.take()) {
            (None, Some(preparing)) => preparing.segment.await.ok(),
            (next, _) => next,
        }
    }

    /// Takes the files of the checkpoint and the queue table, with the checkpoint's current values, for the final save
    /// at shutdown.
    pub(super) fn take_state(&mut self) -> Result<(StateFiles, Checkpoint), StoreError> {
        let files = self.checkpoint.files.take().ok_or_else(|| {
            StoreError::io("save the checkpoint")(io::Error::other("an earlier save has not completed"))
        })?;
        Ok((files, self.checkpoint.current))
    }

    /// Lowers and saves the checkpoint for a truncation of the log at `end`. `store_time` is that of the last record
    /// that stays. Cancels any pending fsync of the queues, and uses `queue_table`, whose stale content was removed,
    /// for later saves of the queue lengths. Fails while a save is running.
    pub(super) async fn begin_again(
        &mut self,
        queue_table: ConfigFile,
        end: u64,
        store_time: Millis,
    ) -> io::Result<()> {
        let state = &mut self.checkpoint;
        let checkpoint = &mut state.current;
        checkpoint.physic_msg_timestamp = checkpoint.physic_msg_timestamp.min(store_time);
        checkpoint.logics_msg_timestamp = checkpoint.logics_msg_timestamp.min(store_time);
        checkpoint.confirm_phy_offset = checkpoint.confirm_phy_offset.min(end as i64);
        state.queue_sync = None;
        let Some(files) = &mut state.files else { return Err(io::Error::other("an earlier save has not completed")) };
        files.queue_table = queue_table;
        files.checkpoint.save(checkpoint).await?;
        state.saved = *checkpoint;
        Ok(())
    }

    /// The log has been synced up to a record stored at `store_time`.
    pub(super) fn on_flushed(&mut self, store_time: Millis) {
        let physic = &mut self.checkpoint.current.physic_msg_timestamp;
        *physic = store_time.max(*physic);
    }
}

impl LogWriter {
    /// Does the quick work that is due, and returns any jobs that may block on the disk. Run each concurrently with the
    /// writer, and pass its result to [`LogWriter::finish_job`]. Call this every 100 ms to 1 s until
    /// [`LogWriter::is_settled`], and whenever [`LogWriter::wants_upkeep`]. `now` is monotonic.
    pub fn maintain(&mut self, now: Millis) -> Vec<BoxFuture<'static, JobDone>> {
        self.write_queues(now);
        self.cool_queues(now);
        let mut jobs = Vec::new();
        jobs.extend(self.prepare_ahead(now));
        jobs.extend(self.save_state(now));
        jobs
    }

    /// Whether the next segment is due, so that [`LogWriter::maintain`] should be called at once. It is cheap enough to
    /// call after every batch.
    pub fn wants_upkeep(&self) -> bool {
        self.wants_segment() && !self.upkeep.preparing_ahead.lasts()
    }

    /// Whether the log, the queues and the checkpoint are all on disk, so that neither an fsync nor
    /// [`LogWriter::maintain`] has work left. It is `false` while creating a segment fails, so that the retries
    /// continue without a send.
    pub fn is_settled(&self) -> bool {
        self.is_saved() && !(self.upkeep.preparing_ahead.lasts() && self.upkeep.next.is_none())
    }

    fn is_saved(&self) -> bool {
        let store = &self.store;
        let state = &self.upkeep.checkpoint;
        store.log.flushed().min(store.queue_table_end.load(Ordering::Acquire)) >= self.position
            && self.dirty.is_empty()
            && self.upkeep.cooling.is_empty()
            && !store.queues_changed.load(Ordering::Acquire)
            && state.queue_sync.is_none()
            && state.saved == self.checkpoint()
    }

    /// The checkpoint with its current values.
    fn checkpoint(&self) -> Checkpoint {
        Checkpoint {
            confirm_phy_offset: self.store.log.confirmed().min(self.store.log.flushed()) as i64,
            index_msg_timestamp: Millis(self.store.index_synced.load(Ordering::Acquire)),
            ..self.upkeep.checkpoint.current
        }
    }

    /// Applies the result of a job from [`LogWriter::maintain`].
    pub fn finish_job(&mut self, done: JobDone) {
        match done.0 {
            Done::Segment(number, prepared) => self.take_prepared(number, prepared),
            Done::Checkpoint { files, saved, queues, result } => {
                // A failed save loses no data: recovery only reads more of the log. Track the two files separately,
                // since one may find disk space when the other does not.
                match queues {
                    Some(_) => self.upkeep.saving_queues.note("save the queue lengths", &result),
                    None => self.upkeep.saving.note("save the checkpoint", &result),
                }
                let state = &mut self.upkeep.checkpoint;
                state.files = Some(files);
                match result {
                    Ok(()) => {
                        state.saved = saved;
                        if let Some(queues) = queues {
                            self.store.queue_table_end.fetch_max(queues.lengths.position.log_end, Ordering::AcqRel);
                        }
                    }
                    // After a failed fsync, queue entries may be lost from both memory and disk, and retention could
                    // never advance. Stop all writes.
                    Err(error) if self.store.files.has_failed_sync() => {
                        drop(self.poison("fsync the consume queues", error))
                    }
                    Err(_) => {}
                }
            }
        }
    }

    /// Waits until the active segment's space is allocated, or else until the next segment is ready.
    pub(super) async fn make_room(&mut self) -> Result<(), StoreError> {
        if let Some(active) = self.active.clone().filter(|active| !active.is_allocated()) {
            let allocated = active.allocate().await;
            self.upkeep.allocating.note(making_segment(&self.store), &allocated);
            allocated.map_err(|error| self.no_segment(&error))?;
        } else if self.upkeep.next.is_none() {
            let Preparation { number, segment } = self.prepare();
            let prepared = segment.await;
            if let Err(error) = &prepared {
                let refused = self.no_segment(error);
                self.upkeep.preparing_ahead.note(making_segment(&self.store), &prepared);
                self.upkeep.preparing = None;
                return Err(refused);
            }
            self.take_prepared(number, prepared);
        }
        Ok(())
    }

    /// Whether to start creating the next segment: none is ready or in progress, and the active one is missing or used
    /// far enough.
    fn wants_segment(&self) -> bool {
        let enough = NEXT_SEGMENT_AFTER_BYTES.min(self.store.segment_size() / 2);
        let used = self.active.as_ref().is_none_or(|active| self.position - active.base() >= enough);
        let awaits_size = self.following && self.store.may_change_segment_size();
        used && !awaits_size && self.upkeep.next.is_none() && self.upkeep.preparing.is_none()
    }

    fn prepare_ahead(&mut self, now: Millis) -> Option<BoxFuture<'static, JobDone>> {
        let has_just_failed = self.upkeep.preparing_ahead.lasts() && now.since(self.upkeep.prepared_at) < IDLE_RETRY_MS;
        (self.wants_segment() && !(has_just_failed && self.is_saved())).then(|| {
            let Preparation { number, segment } = self.prepare();
            segment.map(move |prepared| JobDone(Done::Segment(number, prepared))).boxed()
        })
    }

    /// Starts to create the next segment, or returns the creation that is already running.
    fn prepare(&mut self) -> Preparation {
        if let Some(preparing) = &self.upkeep.preparing {
            return preparing.clone();
        }
        let base = self.active.as_ref().map_or(self.position, |active| active.end());
        let directory = self.store.options.commit_log_dir.clone();
        let made = Segment::create(self.store.env.clone(), directory, base, self.store.segment_size());
        let segment = made.map(|made| made.map(Arc::new).map_err(Arc::new)).boxed().shared();
        self.upkeep.preparations += 1;
        let preparation = Preparation { number: self.upkeep.preparations, segment };
        self.upkeep.preparing = Some(preparation.clone());
        preparation
    }

    fn take_prepared(&mut self, number: u64, prepared: Prepared) {
        // Ignore a stale result: the writer may have awaited this segment directly before its job returned.
        if self.upkeep.preparing.take_if(|preparing| preparing.number == number).is_none() {
            return;
        }
        self.upkeep.preparing_ahead.note(making_segment(&self.store), &prepared);
        self.upkeep.prepared_at = self.store.env.clock.monotonic_ms();
        self.store.no_space.fetch_or(prepared.as_ref().is_err_and(|error| is_out_of_space(error)), Ordering::AcqRel);
        self.upkeep.next = prepared.ok();
    }

    /// The error for a batch that found no segment. Nothing was written, so the next batch may try again.
    fn no_segment(&self, error: &io::Error) -> StoreError {
        if is_out_of_space(error) {
            self.store.no_space.store(true, Ordering::Release);
        }
        let reason = format!("cannot {}: {error}", making_segment(&self.store)).into();
        StoreError::Refused { refusal: Refusal::NoSegment, reason }
    }

    /// Writes the entries of dirty queues to their files.
    fn write_queues(&mut self, now: Millis) {
        let keep = if self.dirty.len() > KEEPING_QUEUES_MAX { 0 } else { KEPT_ENTRIES };
        let queues_max = self.store.env.threshold(Threshold::QueuesPerPass, QUEUES_PER_PASS);
        crate::sometimes!(self.dirty.len() > queues_max, "more queues were dirty than one pass writes");
        for _ in 0..self.dirty.len().min(queues_max) {
            let Some(queue) = self.dirty.pop_front() else { break };
            if let Err(error) = self.store.write_entries(&queue, keep) {
                self.dirty.push_front(queue);
                self.refuse_queue_files(&error);
                return;
            }
            if let Some(queue_sync) = &mut self.upkeep.checkpoint.queue_sync {
                queue_sync.left = queue_sync.left.saturating_sub(1);
            }
            let length = queue.next();
            self.upkeep.cooling.push_back((now, queue, length));
        }
        self.store.state.allow(Refusal::QueueFiles);
    }

    /// Writes the entries of one queue that has reached its limit of unwritten entries.
    pub(super) fn write_queue(&mut self, queue: &Arc<ConsumeQueue>) {
        if let Err(error) = self.store.write_entries(queue, KEPT_ENTRIES) {
            self.refuse_queue_files(&error);
        }
    }

    fn refuse_queue_files(&self, error: &io::Error) {
        let root = self.store.options.root.display();
        self.store.state.refuse(Refusal::QueueFiles, || format!("cannot write consume queues in {root}: {error}"));
    }

    fn cool_queues(&mut self, now: Millis) {
        let cooled = |(written, ..): &(Millis, Arc<ConsumeQueue>, u64)| now.since(*written) >= COOLING_MS;
        while self.upkeep.cooling.front().is_some_and(cooled) {
            let Some((_, queue, length)) = self.upkeep.cooling.pop_front() else { break };
            if queue.next() == length {
                queue.rest();
            }
        }
    }

    /// Writes the checkpoint, and with it, every now and then, syncs queue files and writes the table of their lengths.
    fn save_state(&mut self, now: Millis) -> Option<BoxFuture<'static, JobDone>> {
        self.request_queue_sync(now);
        let flushed = self.store.log.flushed();
        self.upkeep.checkpoint.current = self.checkpoint();
        let state = &mut self.upkeep.checkpoint;
        let gathered = state
            .queue_sync
            .as_ref()
            .is_some_and(|queues| queues.left == 0 && queues.lengths.position.log_end <= flushed);
        let due = now.since(state.saved_at) >= CHECKPOINT_MS && state.current != state.saved;
        if !gathered && !due {
            return None;
        }
        let mut files = state.files.take()?;
        state.saved_at = now;
        let queues = if gathered { state.queue_sync.take() } else { None };
        if let Some(queues) = &queues {
            state.current.logics_msg_timestamp = queues.store_time.max(state.current.logics_msg_timestamp);
        }
        let saved = state.current;
        let store = Arc::clone(&self.store);
        let to_sync = queues.as_ref().map(|queues| (store.files.take_unsynced(), Arc::clone(&queues.lengths)));
        Some(Box::pin(async move {
            let result = async {
                if let Some((unsynced, lengths)) = to_sync {
                    let log_end = lengths.position.log_end;
                    let read = Arc::clone(&store);
                    let encode = move || lengths.table(&read.queues.all()).encode();
                    let table = offload_if_many(&*store.env.disk, store.queues.len(), encode).await;
                    if !store.env.canary(Canary::QueuesNotSynced) {
                        store.files.sync(unsynced).await?;
                    }
                    store.queues_synced.fetch_max(log_end, Ordering::AcqRel);
                    let table = table.map_err(io::Error::other)?;
                    store.save_old_ends().await?;
                    files.queue_table.save(&table).await?;
                    store.save_deleted_topics().await?;
                }
                files.checkpoint.save(&saved).await
            };
            let result = result.await;
            JobDone(Done::Checkpoint { files, saved, queues, result })
        }))
    }

    /// Requests an fsync of the consume queues, with a snapshot of their lengths, if one is due and something has
    /// changed.
    fn request_queue_sync(&mut self, now: Millis) {
        let state = &mut self.upkeep.checkpoint;
        if state.queue_sync.is_some() || state.files.is_none() {
            return;
        }
        let new = self.position > self.store.queue_table_end.load(Ordering::Acquire);
        // Fsync more often when retention waits for it. With object storage the disk may hold only seconds of log, and
        // a segment is deleted only after its entries are fsynced.
        let store = &self.store;
        let is_awaited = store.tier.has_bucket() && store.unwanted().0 > store.queues_synced.load(Ordering::Acquire);
        let due =
            new && now.since(state.queues_synced_at) >= if is_awaited { QUEUE_SYNC_MS / 10 } else { QUEUE_SYNC_MS };
        if due || self.store.queues_changed.swap(false, Ordering::AcqRel) {
            state.queues_synced_at = now;
            let lengths = Lengths::at(self.table_position());
            self.upkeep.lengths = Arc::downgrade(&lengths);
            let state = &mut self.upkeep.checkpoint;
            state.queue_sync = Some(QueueSync { lengths, store_time: self.last_store_time, left: self.dirty.len() });
        }
    }
}

/// Describes the creation of the next segment, so that its errors read the same for producers, in the log and in
/// `cluster health`.
fn making_segment(store: &Store) -> String {
    let directory = store.options.commit_log_dir.display();
    format!("create the next segment in {directory} (mappedFileSizeCommitLog={})", store.segment_size())
}
