//! The log writer's background work: preparing the next segment, and writing queue files and the checkpoint. Work that
//! may block on the disk is returned as futures, which run concurrently with appends.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use futures::future::{FutureExt, Shared};

use super::append::KEPT_ENTRIES;
use super::lengths::Lengths;
use super::LogWriter;
use crate::env::trouble::Trouble;
use crate::env::{offload_if_many, BoxFuture, Canary, Env, Millis, Threshold};
use crate::proto::PhysicalOffset;
use crate::store::checkpoint::{Checkpoint, CheckpointFile};
use crate::store::config_file::ConfigFile;
use crate::store::consume_queue::ConsumeQueue;
use crate::store::error::{is_out_of_space, Refusal, StoreError};
use crate::store::segment::Segment;
use crate::store::Store;

/// Queues whose entries go to their files in one call of [`LogWriter::maintain`] at most.
const QUEUES_PER_PASS: usize = 512;
/// With more dirty queues than this, none keeps written entries in memory.
const KEEPING_QUEUES_MAX: usize = 4096;
/// A queue that got nothing for this long gives its memory back.
const COOLING_MS: u64 = 10_000;
/// The next segment is made when so much of this one is used, or half of it. Its syncs stand behind those of the log, for a
/// second and more at full speed, and a writer without a segment holds up every send.
const NEXT_SEGMENT_AFTER_BYTES: u64 = 32 << 20;
/// How often the checkpoint is written.
const CHECKPOINT_MS: u64 = 1_000;
/// How often queue files are synced and the table of queue lengths is written: what recovery has to read again.
const QUEUE_SYNC_MS: u64 = 10_000;
/// How often an idle writer tries again to make a segment that it could not.
const IDLE_RETRY_MS: u64 = 2_000;

type Prepared = Result<Arc<Segment>, Arc<io::Error>>;

/// A segment being made. Its job's value may come back long after the writer waited for it itself, when the next one is
/// being made already.
#[derive(Clone)]
struct Preparation {
    number: u64,
    segment: Shared<BoxFuture<'static, Prepared>>,
}

/// State of the work beside appending.
pub(super) struct Upkeep {
    next: Option<Arc<Segment>>,
    /// The segment being made. Shared: the writer may have to wait for it itself.
    preparing: Option<Preparation>,
    /// Segments asked for so far; tells one preparation from the next.
    preparations: u64,
    /// Queues by the time their entries were written, with their length then.
    cooling: VecDeque<(Millis, Arc<ConsumeQueue>, u64)>,
    checkpoint: CheckpointState,
    /// Those of a queue sync that is under way.
    lengths: Weak<Lengths>,
    preparing_ahead: Trouble,
    /// When the last preparation ended.
    prepared_at: Millis,
    allocating: Trouble,
    saving: Trouble,
    saving_queues: Trouble,
}

/// What the files of the store's state hold and will hold.
struct CheckpointState {
    /// The values as they are true now.
    current: Checkpoint,
    saved: Checkpoint,
    saved_at: Millis,
    files: Option<StateFiles>,
    /// A queue sync that has begun: everything below `log_end` gets into queue files, then they are synced.
    gathering: Option<Gathering>,
    queues_synced_at: Millis,
}

/// The files themselves travel with the job that writes them.
pub(crate) struct StateFiles {
    pub(crate) checkpoint: CheckpointFile,
    pub(crate) queue_table: ConfigFile,
}

struct Gathering {
    /// The lengths of all queues when it began: what has to be in their files.
    lengths: Arc<Lengths>,
    store_time: Millis,
    /// Dirty queues that stood before the others when it began and are still to be written.
    left: usize,
}

/// A job of [`LogWriter::maintain`] has ended; goes to [`LogWriter::finish_job`].
pub struct JobDone(Done);

enum Done {
    Segment(u64, Prepared),
    Checkpoint { files: StateFiles, saved: Checkpoint, queues: Option<Gathering>, result: io::Result<()> },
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
                gathering: None,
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

    /// What was confirmed when the checkpoint was last saved.
    pub(super) fn confirmed_before(&self) -> PhysicalOffset {
        self.checkpoint.saved.confirmed()
    }

    /// To be called before entries are added to a queue.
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

    /// Takes the prepared segment, if there is one.
    pub(super) fn take_next(&mut self) -> Option<Arc<Segment>> {
        self.next.take()
    }

    /// The segment made ahead, or being made, if any.
    pub(super) async fn take_unused(&mut self) -> Option<Arc<Segment>> {
        match (self.next.take(), self.preparing.take()) {
            (None, Some(preparing)) => preparing.segment.await.ok(),
            (next, _) => next,
        }
    }

    /// The state's files and what the checkpoint has to say, for the last save.
    pub(super) fn take_state(&mut self) -> Result<(StateFiles, Checkpoint), StoreError> {
        let files = self.checkpoint.files.take().ok_or_else(|| {
            StoreError::io("save the checkpoint")(io::Error::other("an earlier save has not completed"))
        })?;
        Ok((files, self.checkpoint.current))
    }

    /// The log is cut at `end`, behind a record stored at `store_time`: no queue's length is known on disk, and nothing that was
    /// stored later is. The state's files must be here.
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
        state.gathering = None;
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
    /// Does the small things that are due and returns the jobs that may wait for the device, mostly none: run each
    /// beside the writer and bring its value to [`LogWriter::finish_job`]. To be called every 100 ms to 1 s until
    /// [`LogWriter::is_settled`], and when [`LogWriter::wants_upkeep`] says so. `now` is monotonic.
    pub fn maintain(&mut self, now: Millis) -> Vec<BoxFuture<'static, JobDone>> {
        self.write_queues(now);
        self.cool_queues(now);
        let mut jobs = Vec::new();
        jobs.extend(self.prepare_ahead(now));
        jobs.extend(self.save_state(now));
        jobs
    }

    /// Whether the segment ahead is due, so that [`LogWriter::maintain`] should not wait for its time.
    /// Cheap: to be asked after every batch.
    pub fn wants_upkeep(&self) -> bool {
        self.wants_segment() && !self.upkeep.preparing_ahead.lasts()
    }

    /// Whether log, queues and checkpoint are on disk as they are in memory, so that neither a sync nor
    /// [`LogWriter::maintain`] has anything left to do. A segment that could not be made is tried again, so that the failure
    /// ends without a send.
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
            && state.gathering.is_none()
            && state.saved == self.checkpoint()
    }

    /// What the checkpoint has to say now.
    fn checkpoint(&self) -> Checkpoint {
        Checkpoint {
            confirm_phy_offset: self.store.log.confirmed().min(self.store.log.flushed()) as i64,
            index_msg_timestamp: Millis(self.store.index_synced.load(Ordering::Acquire)),
            ..self.upkeep.checkpoint.current
        }
    }

    /// Takes note of an ended job.
    pub fn finish_job(&mut self, done: JobDone) {
        match done.0 {
            Done::Segment(number, prepared) => self.take_prepared(number, prepared),
            Done::Checkpoint { files, saved, queues, result } => {
                // The log is what counts: without the checkpoint a recovery only reads more of it.
                // Two files: the one may find space where the other does not.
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
                    // Entries may be gone from memory and disk alike, and retention would never go on.
                    Err(error) if self.store.files.has_failed_sync() => {
                        drop(self.poison("fsync the consume queues", error))
                    }
                    Err(_) => {}
                }
            }
        }
    }

    /// Waits until the active segment has space, for [`LogWriter::finish_append`].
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

    /// There is no segment yet or enough of it is used, and the next one does not exist.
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

    /// Begins to make the next segment, or joins who is at it.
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
        // The writer may have waited for it itself, before the job's own value came back.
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
            if let Some(gathering) = &mut self.upkeep.checkpoint.gathering {
                gathering.left = gathering.left.saturating_sub(1);
            }
            let length = queue.next();
            self.upkeep.cooling.push_back((now, queue, length));
        }
        self.store.state.allow(Refusal::QueueFiles);
    }

    /// Writes the entries of one queue whose memory is full.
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
        self.gather(now);
        let flushed = self.store.log.flushed();
        self.upkeep.checkpoint.current = self.checkpoint();
        let state = &mut self.upkeep.checkpoint;
        let gathered = state
            .gathering
            .as_ref()
            .is_some_and(|queues| queues.left == 0 && queues.lengths.position.log_end <= flushed);
        let due = now.since(state.saved_at) >= CHECKPOINT_MS && state.current != state.saved;
        if !gathered && !due {
            return None;
        }
        let mut files = state.files.take()?;
        state.saved_at = now;
        let queues = if gathered { state.gathering.take() } else { None };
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
                    files.queue_table.save(&table).await?;
                    store.save_deleted_topics().await?;
                }
                files.checkpoint.save(&saved).await
            };
            let result = result.await;
            JobDone(Done::Checkpoint { files, saved, queues, result })
        }))
    }

    /// Begins a queue sync when one is due and there is something new.
    fn gather(&mut self, now: Millis) {
        let state = &mut self.upkeep.checkpoint;
        if state.gathering.is_some() || state.files.is_none() {
            return;
        }
        let new = self.position > self.store.queue_table_end.load(Ordering::Acquire);
        // With a bucket the disk may hold only seconds of the log, and a segment goes only once its entries are synced.
        let store = &self.store;
        let is_awaited = store.tier.has_bucket() && store.unwanted().0 > store.queues_synced.load(Ordering::Acquire);
        let due =
            new && now.since(state.queues_synced_at) >= if is_awaited { QUEUE_SYNC_MS / 10 } else { QUEUE_SYNC_MS };
        if due || self.store.queues_changed.swap(false, Ordering::AcqRel) {
            state.queues_synced_at = now;
            let lengths = Lengths::at(self.table_position());
            self.upkeep.lengths = Arc::downgrade(&lengths);
            let state = &mut self.upkeep.checkpoint;
            state.gathering = Some(Gathering { lengths, store_time: self.last_store_time, left: self.dirty.len() });
        }
    }
}

/// What failed, in the same words for producers, the log and `cluster health`.
fn making_segment(store: &Store) -> String {
    let directory = store.options.commit_log_dir.display();
    format!("create the next segment in {directory} (mappedFileSizeCommitLog={})", store.segment_size())
}
