//! Loads blocks from the bucket into the store's cache.
//!
//! Each load runs in its own task, and blocks no thread. It continues if its reader times out, so a retry finds the
//! block in the cache.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::channel::oneshot;
use futures::future::{FutureExt, Shared};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::Tier;
use crate::actors::state::Lane;
use crate::broker::tier::Readers;
use crate::env::{Millis, spawn};
use crate::proto::tier::{LogRange, Name, QueueName};
use crate::store::tier::{Block, BlockEntry, Flaw, Head, Key, QueueIndex, TierError, Value};
use crate::store::{ConsumeQueue, StoreError};

const GETS_MAX: usize = 16;
/// The most loads and searches in the bucket that may be running or waiting.
const TASKS_MAX: usize = 256;
/// The most GETs for read-ahead. The rest of `GETS_MAX` is left to readers that are waiting.
const AHEAD_GETS_MAX: usize = 12;
/// How long a request waits for the bucket. Most clients time out after 3 s.
const WAIT: Duration = Duration::from_millis(2_500);
/// How long the position of a queue's last read is remembered, as a hint for the next search.
const PLACE_MS: u64 = 30_000;

type Outcome<T> = oneshot::Receiver<Result<T, TierError>>;
/// The shared result of loading a block from the bucket. `None` if the offset has expired meanwhile.
pub(crate) type Load = Shared<Outcome<Option<Arc<Block>>>>;

pub(super) struct Reads {
    gets: Semaphore,
    pub ahead_gets: Arc<Semaphore>,
    tasks: Arc<Semaphore>,
    /// The loads in progress, by the queue's serial number and the offset.
    loads: Mutex<BTreeMap<(u32, u64), Load>>,
    /// A lock for each cache entry that is being fetched, so that other readers wait instead of fetching it again.
    pub fetching: Mutex<BTreeMap<Key, Weak<futures::lock::Mutex<()>>>>,
    /// The last load of each queue, by serial number: its offset, the start of its log range, and its time.
    places: Mutex<BTreeMap<u32, (u64, u64, Millis)>>,
    pub readers: Mutex<Readers>,
    pub reading_ahead: Mutex<BTreeSet<u32>>,
}

impl Default for Reads {
    fn default() -> Reads {
        let [ahead_gets, tasks] = [AHEAD_GETS_MAX, TASKS_MAX].map(|permits| Arc::new(Semaphore::new(permits)));
        Reads {
            gets: Semaphore::new(GETS_MAX),
            ahead_gets,
            tasks,
            loads: Default::default(),
            fetching: Default::default(),
            places: Default::default(),
            readers: Default::default(),
            reading_ahead: Default::default(),
        }
    }
}

impl Tier {
    /// Begins to load the block that a read from `offset` on needs.
    pub(crate) fn load(self: &Arc<Self>, lane: &Lane, queue: &Arc<ConsumeQueue>, offset: u64) -> Load {
        let key = (queue.serial(), offset);
        let mut loads = self.reads.loads.lock();
        if let Some(load) = loads.get(&key) {
            return load.clone();
        }
        let tier = Arc::clone(self);
        let queue = Arc::clone(queue);
        let loaded = async move {
            let block = tier.block_at(&queue, offset).await;
            tier.reads.loads.lock().remove(&key);
            block
        };
        match self.spawn(lane, loaded) {
            Ok(load) => loads.entry(key).or_insert(load.shared()).clone(),
            Err(refused) => refused.shared(),
        }
    }

    /// Waits for a task that reads the bucket, for at most [`WAIT`].
    pub(crate) async fn wait<T>(
        &self,
        task: impl Future<Output = Result<Result<T, TierError>, oneshot::Canceled>>,
    ) -> Result<T, StoreError> {
        let what = match self.env.clock.timeout(WAIT, task).await {
            Some(Ok(Ok(result))) => return Ok(result),
            Some(Ok(Err(TierError::Store(error)))) => return Err(error),
            Some(Ok(Err(error))) => error.to_string(),
            _ => "it has not responded yet".to_owned(),
        };
        crate::sometimes!("a read from the bucket failed or took too long");
        Err(StoreError::Bucket { what: what.into() })
    }

    /// Spawns `work`, which runs once the connection has a permit for the bucket. If there are too many tasks, returns
    /// `Err` with an outcome that has already failed.
    pub(super) fn spawn<T: Send + 'static>(
        self: &Arc<Self>,
        lane: &Lane,
        work: impl Future<Output = Result<T, TierError>> + Send + 'static,
    ) -> Result<Outcome<T>, Outcome<T>> {
        let (done, outcome) = oneshot::channel();
        let tier = Arc::clone(self);
        let turns = Arc::clone(&lane.fetches);
        let Ok(task) = Arc::clone(&self.reads.tasks).try_acquire_owned() else {
            let _ = done.send(Err(TierError::Other("too many reads wait for it".to_owned())));
            return Err(outcome);
        };
        spawn(async move {
            let _task = task;
            let _turn = turns.acquire().await;
            let result = work.await;
            if !matches!(result, Err(TierError::Store(_))) {
                tier.note_read(&result);
            }
            let _ = done.send(result);
        });
        Ok(outcome)
    }

    /// Whether `key` is cached or being fetched. The check counts as a use of the cache entry.
    pub(super) fn is_loaded_or_loading(&self, key: Key) -> bool {
        let is_cached = self.store.tier.cache().get(key).is_some();
        is_cached || self.reads.fetching.lock().contains_key(&key)
    }

    pub(super) async fn block_at(&self, queue: &ConsumeQueue, offset: u64) -> Result<Option<Arc<Block>>, TierError> {
        let Some(kept) = self.store.in_bucket(queue)?.filter(|kept| (kept.lowest..kept.next).contains(&offset)) else {
            return Ok(None);
        };
        let block = match self.find(queue, offset).await? {
            Some((range, blocks)) => {
                let entry = blocks[0];
                if !self.is_loaded_or_loading(Key::Block(queue.serial(), entry.end)) {
                    self.reads.readers.lock().on_missed(queue.serial(), entry.first..entry.end);
                }
                let of_pack = blocks.iter().take_while(|it| it.pack == entry.pack);
                self.block_before(queue, &range, entry, of_pack.last().map_or(entry.end, |it| it.end)).await?
            }
            None => {
                let hole = Arc::new(Block::hole(offset));
                self.store.tier.cache().insert(Key::Block(queue.serial(), kept.next), Value::Block(Arc::clone(&hole)));
                hole
            }
        };
        block.extend_to(offset);
        Ok(Some(block))
    }

    pub(super) async fn block(
        &self,
        queue: &ConsumeQueue,
        range: &LogRange,
        entry: BlockEntry,
    ) -> Result<Arc<Block>, TierError> {
        self.block_before(queue, range, entry, entry.end).await
    }

    /// Loads the block of `entry`. `pack_end`, the queue's first offset after the block's pack object, is only for the
    /// error text.
    async fn block_before(
        &self,
        queue: &ConsumeQueue,
        range: &LogRange,
        entry: BlockEntry,
        pack_end: u64,
    ) -> Result<Arc<Block>, TierError> {
        let key = Key::Block(queue.serial(), entry.end);
        let name = name_of(queue);
        let decode = move |bytes: Bytes| Ok(Value::Block(Arc::new(Block::decode(&bytes, &name, &entry)?)));
        let last = entry.end.saturating_sub(1);
        let more =
            || if pack_end > entry.end { format!(", and further ones up to {}", pack_end - 1) } else { String::new() };
        let holds =
            || format!("offsets {} to {last} of queue {} of {}{}", entry.first, queue.id(), queue.topic(), more());
        let value = self.cached(key, range.pack_name(entry.pack), entry.place.behind(0), decode).await;
        match value.map_err(|error| error.holding(&holds()))? {
            Value::Block(block) => Ok(block),
            _ => unreachable!("a key has one kind of value"),
        }
    }

    /// Finds the queue's first block in the bucket that ends above `offset`. Returns its log range (a stretch of the
    /// commit log that was uploaded together), and the queue's blocks in that range from the found one on.
    ///
    /// A queue's offsets rise from range to range. If `near` gives a log position below the block, the search starts
    /// there, with steps that double. Otherwise it tries the oldest range and then bisects.
    pub(super) async fn locate(
        &self,
        queue: &ConsumeQueue,
        mut offset: u64,
        near: Option<u64>,
    ) -> Result<Option<(LogRange, Vec<BlockEntry>)>, TierError> {
        let Some(kept) = self.store.in_bucket(queue)? else { return Ok(None) };
        let mut from = kept.since.max(near.unwrap_or(0));
        while offset < kept.next {
            let mut to = u64::MAX;
            let mut found = None;
            let mut step = 0;
            while let Some(range) = self.range_between(from..to, step) {
                match self.queue_index(&range, &name_of(queue)).await?.filter(|index| index.next > offset) {
                    Some(index) => (to, found, step) = (range.from, Some((range, index)), usize::MAX),
                    None if near.is_some() => (from, step) = (range.to, step.saturating_mul(2).saturating_add(1)),
                    None => (from, step) = (range.to, usize::MAX),
                }
            }
            let Some((range, mut index)) = found else { break };
            index.blocks.retain(|block| block.end > offset);
            if !index.blocks.is_empty() {
                return Ok(Some((range, index.blocks)));
            }
            // These offsets expired while their index was missing, so continue after them.
            offset = index.next;
            from = range.to;
        }
        Ok(None)
    }

    /// Picks the next uploaded log range for a search to probe. Of the ranges within the log positions `positions`, it
    /// is the one `step` places after the first, or the middle one if that comes earlier.
    fn range_between(&self, positions: Range<u64>, step: usize) -> Option<LogRange> {
        let pick = self.store.tier.catalog(|catalog| {
            let low = catalog.range_after(positions.start);
            let high = catalog.range_after(positions.end);
            (low < high).then(|| catalog.ranges[low + step.min((high - low) / 2)].clone())
        });
        pick.flatten()
    }

    /// Like [`Tier::locate`], but starts the search at the position of the queue's last read.
    pub(super) async fn find(
        &self,
        queue: &ConsumeQueue,
        offset: u64,
    ) -> Result<Option<(LogRange, Vec<BlockEntry>)>, TierError> {
        let last = self.reads.places.lock().get(&queue.serial()).copied().filter(|(at, ..)| *at <= offset);
        let found = self.locate(queue, offset, last.map(|(_, position, _)| position)).await?;
        let mut places = self.reads.places.lock();
        let now = self.env.clock.monotonic_ms();
        places.retain(|_, (.., at)| now.since(*at) < PLACE_MS);
        places.extend(found.iter().map(|(range, _)| (queue.serial(), (offset, range.from, now))));
        Ok(found)
    }

    pub(super) async fn queue_index(
        &self,
        range: &LogRange,
        queue: &QueueName,
    ) -> Result<Option<QueueIndex>, TierError> {
        let head = self.head(range).await?;
        let Some((_, place)) = Head::page_of(&head.queue_pages, queue) else { return Ok(None) };
        let decode = |bytes: Bytes| Ok(Value::Queues(Arc::new(QueueIndex::decode_page(&bytes)?)));
        match self.of_index(range, place.behind(range.head_len), decode).await? {
            Value::Queues(page) => Ok(page.binary_search_by(|it| it.queue.cmp(queue)).ok().map(|at| page[at].clone())),
            _ => Err(TierError::Flawed {
                object: range.index().name.to_string(),
                flaw: Flaw::Corrupt("its pages overlap"),
            }),
        }
    }

    pub(super) async fn head(&self, range: &LogRange) -> Result<Arc<Head>, TierError> {
        let LogRange { from, run, .. } = *range;
        let decode = move |bytes: Bytes| Ok(Value::Head(Arc::new(Head::decode(&bytes, from, run)?)));
        match self.of_index(range, 0..range.head_len.into(), decode).await? {
            Value::Head(head) => Ok(head),
            _ => unreachable!("pages lie behind the head"),
        }
    }

    pub(super) async fn of_index(
        &self,
        range: &LogRange,
        part: Range<u64>,
        decode: impl Fn(Bytes) -> Result<Value, Flaw> + Clone + Send + Sync + 'static,
    ) -> Result<Value, TierError> {
        self.cached(Key::Index(range.run, part.start), range.index().name, part, decode).await
    }

    pub(super) async fn get<T: Send + 'static>(
        &self,
        name: Name,
        part: Range<u64>,
        decode: impl Fn(Bytes) -> Result<T, Flaw> + Clone + Send + Sync + 'static,
    ) -> Result<T, TierError> {
        let _get = self.reads.gets.acquire().await;
        let id = self.store.tier.catalog(|catalog| catalog.id);
        self.objects.of(id.unwrap_or_default()).read(name, part, decode).await
    }

    async fn cached(
        &self,
        key: Key,
        name: Name,
        part: Range<u64>,
        decode: impl Fn(Bytes) -> Result<Value, Flaw> + Clone + Send + Sync + 'static,
    ) -> Result<Value, TierError> {
        let cached = || self.store.tier.cache().get(key);
        if let Some(value) = cached() {
            return Ok(value);
        }
        let gate = {
            let mut fetching = self.reads.fetching.lock();
            let gate = fetching.get(&key).and_then(Weak::upgrade).unwrap_or_default();
            fetching.insert(key, Arc::downgrade(&gate));
            gate
        };
        let fetched = async {
            let _alone = gate.lock().await;
            if let Some(value) = cached() {
                return Ok(value);
            }
            let value = self.get(name, part, decode).await?;
            self.store.tier.cache().insert(key, value.clone());
            Ok(value)
        };
        let fetched = fetched.await;
        drop(gate);
        self.reads.fetching.lock().retain(|_, gate| gate.strong_count() > 0);
        fetched
    }
}

pub(super) fn name_of(queue: &ConsumeQueue) -> QueueName {
    (Arc::clone(queue.topic()), queue.id())
}
