//! Read-ahead from the bucket: loads the blocks that a reader will need next. Adjacent blocks of an object share one
//! GET.

use std::sync::Arc;

use bytes::Bytes;

use super::Tier;
use super::reader::name_of;
use crate::env::spawn;
use crate::proto::tier::LogRange;
use crate::store::ConsumeQueue;
use crate::store::tier::{Block, BlockEntry, Flaw, Key, TierError, Value};

/// The most queues with a read-ahead in progress.
const TASKS_MAX: usize = 64;
/// The most log ranges (stretches of the commit log that were uploaded together) that one read-ahead covers. A topic
/// with few messages has only one block in each.
const RANGES_MAX: usize = 8;
const GET_BYTES_MAX: u32 = 1 << 20;

impl Tier {
    /// Starts loading the next blocks of `queue` in the background, when a reader has begun the block that contains
    /// `offset`.
    pub(crate) fn read_ahead(self: &Arc<Self>, queue: &Arc<ConsumeQueue>, offset: u64) {
        let (block, cache_bytes) = {
            let mut cache = self.store.tier.cache();
            (cache.block(queue.serial(), offset), cache.bytes_max())
        };
        let Some((offsets, bytes)) = block.map(|block| (block.offsets(), block.size())) else { return };
        let now = self.env.clock.monotonic_ms();
        let window = self.reads.readers.lock().on_begun(queue.serial(), offsets.clone(), bytes, cache_bytes, now);
        let mut running = self.reads.reading_ahead.lock();
        if running.len() >= TASKS_MAX || !running.insert(queue.serial()) {
            return;
        }
        let tier = Arc::clone(self);
        let queue = Arc::clone(queue);
        spawn(async move {
            // Ignore an error: the reader gets it when it reaches that block.
            let _ = tier.fill_window(&queue, offsets.end, window).await;
            tier.reads.reading_ahead.lock().remove(&queue.serial());
        });
    }

    /// Loads the queue's blocks within `window` bytes from `offset` that are not cached yet. Does nothing while the
    /// first half of the window is cached, because otherwise each GET would fetch only one block.
    async fn fill_window(
        self: &Arc<Self>,
        queue: &Arc<ConsumeQueue>,
        offset: u64,
        window: usize,
    ) -> Result<(), TierError> {
        let mut room = window;
        let mut is_due = false;
        let mut found = self.find(queue, offset).await?;
        for _ in 0..RANGES_MAX {
            let Some((range, blocks)) = found else { break };
            let mut missing = Vec::new();
            let mut is_full = false;
            for entry in &blocks {
                let left = room.checked_sub(entry.content_len as usize).filter(|_| entry.first < queue.min().0);
                let Some(left) = left.filter(|_| is_due || room >= window / 2) else {
                    is_full = true;
                    break;
                };
                room = left;
                if !self.is_loaded_or_loading(Key::Block(queue.serial(), entry.end)) {
                    is_due = true;
                    missing.push(*entry);
                }
            }
            for run in missing.chunk_by(share_a_get) {
                self.begin_get(queue, &range, run.to_vec()).await;
            }
            let Some(last) = blocks.last().filter(|_| !is_full) else { break };
            found = self.locate(queue, last.end, Some(range.from)).await?;
        }
        Ok(())
    }

    /// Starts one GET for a run of adjacent blocks. A reader that needs one of them meanwhile waits for this GET.
    async fn begin_get(self: &Arc<Self>, queue: &Arc<ConsumeQueue>, range: &LogRange, run: Vec<BlockEntry>) {
        let permit = Arc::clone(&self.reads.ahead_gets).acquire_owned().await;
        let keys = Vec::from_iter(run.iter().map(|entry| Key::Block(queue.serial(), entry.end)));
        let gate = Arc::<futures::lock::Mutex<()>>::default();
        let alone = gate.try_lock_owned();
        self.reads.fetching.lock().extend(keys.iter().map(|key| (*key, Arc::downgrade(&gate))));
        drop(gate);
        let part = run[0].place.behind(0).start..run[run.len() - 1].place.behind(0).end;
        let pack = range.pack_name(run[0].pack);
        let name = name_of(queue);
        let decode = move |bytes: Bytes| {
            let block =
                |entry: &BlockEntry| Block::decode(&bytes[(entry.place.at - run[0].place.at) as usize..], &name, entry);
            run.iter().map(block).collect::<Result<Vec<_>, Flaw>>()
        };
        let tier = Arc::clone(self);
        spawn(async move {
            for (key, block) in keys.into_iter().zip(tier.get(pack, part, decode).await.unwrap_or_default()) {
                tier.store.tier.cache().insert(key, Value::Block(Arc::new(block)));
            }
            drop((alone, permit));
            tier.reads.fetching.lock().retain(|_, gate| gate.strong_count() > 0);
        });
    }
}

fn share_a_get(one: &BlockEntry, next: &BlockEntry) -> bool {
    let is_adjacent = one.pack == next.pack && one.place.behind(0).end == u64::from(next.place.at);
    is_adjacent && one.place.at / GET_BYTES_MAX == next.place.at / GET_BYTES_MAX
}
