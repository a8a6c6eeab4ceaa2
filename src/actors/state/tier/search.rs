//! Reads and searches that span both parts of a queue: the local log and the bucket.

use std::future::Future;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::Tier;
use super::reader::{Load, name_of};
use crate::actors::state::{Lane, Log};
use crate::env::{Millis, spawn};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::tier::{Block, Head, PositionPage, TierError, Value};
use crate::store::{Boundary, ConsumeQueue, StoreError};

impl Log {
    /// Starts loading the block that a read failed to find locally (`StoreError::InBucket`). `None` for other errors.
    pub(crate) fn begin_load(&self, lane: &Lane, error: &StoreError) -> Option<Load> {
        let StoreError::InBucket { topic, queue_id, offset } = error else { return None };
        Some(self.tier.get()?.load(lane, &self.store.queue(topic, *queue_id)?, offset.0))
    }

    /// Loads the block that a read failed to find locally, or returns any other `error`. The block stays cached while
    /// the result lives.
    pub(crate) async fn load(&self, lane: &Lane, error: StoreError) -> Result<Option<Arc<Block>>, StoreError> {
        match self.tier.get().zip(self.begin_load(lane, &error)) {
            Some((tier, load)) => tier.wait(load).await,
            None => Err(error),
        }
    }

    /// Runs `read` on a thread that may block. If it needs a block from the bucket, loads that and runs it again.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        lane: &Lane,
        read: impl FnOnce() -> Result<T, StoreError> + Clone + Send + 'static,
    ) -> Result<T, StoreError> {
        let _block = match lane.run(read.clone()).await {
            Err(error) => self.load(lane, error).await?,
            found => return found,
        };
        lane.run(read).await
    }

    /// Prefetches the messages after `read`, from the bucket or the disk. Call it after a read that hit the disk or
    /// began a block of the bucket.
    pub(crate) fn read_ahead(&self, queue: &Arc<ConsumeQueue>, read: Range<u64>) {
        if let Some(tier) = self.tier.get().filter(|_| read.start < queue.min().0) {
            tier.read_ahead(queue, read.start);
        } else if let Some(job) = self.store.preload_job(queue, read) {
            spawn(job);
        }
    }

    /// Like [`Store::offset_by_time`](crate::store::Store::offset_by_time), but also searches the queue's part in the
    /// bucket.
    pub(crate) async fn offset_by_time(
        &self,
        lane: &Lane,
        queue: &Arc<ConsumeQueue>,
        time: Millis,
        boundary: Boundary,
    ) -> Result<QueueOffset, StoreError> {
        let store = Arc::clone(&self.store);
        let own = Arc::clone(queue);
        let local = lane.run(move || store.offset_by_time(&own, time, boundary)).await?;
        let oldest = self.store.oldest(queue);
        let Some(tier) = self.tier.get().filter(|_| local <= queue.min() && oldest < queue.min()) else {
            return Ok(local);
        };
        let after = u64::from(boundary == Boundary::Upper);
        let own = Arc::clone(queue);
        let found = tier.run(lane, |tier| async move { tier.first_from(&own, time.plus(after as i64)).await }).await?;
        let found = found.map_or(u64::MAX, |(offset, _)| offset.saturating_sub(after));
        Ok(QueueOffset(found).max(oldest).min(local))
    }

    /// When the oldest message of a queue was stored.
    pub(crate) async fn earliest_store_time(
        &self,
        lane: &Lane,
        queue: &Arc<ConsumeQueue>,
    ) -> Result<Option<Millis>, StoreError> {
        let store = Arc::clone(&self.store);
        let own = Arc::clone(queue);
        let oldest = self.store.oldest(queue);
        let Some(tier) = self.tier.get().filter(|_| oldest < queue.min()) else {
            return lane.run(move || store.earliest_store_time(&own)).await;
        };
        let block = tier.wait(tier.load(lane, queue, oldest.0)).await?;
        Ok(block.and_then(|block| block.first_from(Millis(i64::MIN))).map(|(_, time)| time))
    }

    /// Returns the record that a local lookup has found or, if the local log lacks it, fetches it from the bucket.
    pub(crate) async fn or_from_bucket(
        &self,
        lane: &Lane,
        local: Result<Vec<u8>, StoreError>,
    ) -> Result<Vec<u8>, StoreError> {
        let (Err(StoreError::NoRecord { at }), Some(tier)) = (&local, self.tier.get()) else { return local };
        let at = *at;
        if at >= self.store.min() && self.store.tier.catalog(|catalog| at.0 < catalog.to) != Some(true) {
            return local;
        }
        tier.run(lane, |tier| async move { tier.record_at(at).await }).await?.ok_or(StoreError::NoRecord { at })
    }
}

impl Tier {
    async fn run<T: Send + 'static, F: Future<Output = Result<T, TierError>> + Send + 'static>(
        self: &Arc<Self>,
        lane: &Lane,
        work: impl FnOnce(Arc<Tier>) -> F,
    ) -> Result<T, StoreError> {
        let (Ok(outcome) | Err(outcome)) = self.spawn(lane, work(Arc::clone(self)));
        self.wait(outcome).await
    }

    /// The offset of the first message in the bucket that was stored at or after `time`. If there is none, the offset
    /// after the bucket's last message.
    async fn first_from(&self, queue: &ConsumeQueue, time: Millis) -> Result<Option<(u64, Millis)>, TierError> {
        let Some(kept) = self.store.in_bucket(queue)? else { return Ok(None) };
        let range = self.store.whole_catalog(|catalog| {
            let first = catalog.times(self.env.clock.now()).partition_point(|newest| *newest < time);
            let first = first.max(catalog.range_after(kept.since));
            catalog.ranges.get(first).cloned()
        })?;
        let Some(range) = range else { return Ok(Some((kept.next, time))) };
        let Some(index) = self.queue_index(&range, &name_of(queue)).await? else {
            return Ok(Some((kept.lowest, time)));
        };
        match index.blocks.iter().find(|block| block.newest >= time) {
            Some(entry) => Ok(self.block(queue, &range, *entry).await?.first_from(time)),
            None => Ok(Some((index.next, time))),
        }
    }

    async fn record_at(&self, at: PhysicalOffset) -> Result<Option<Vec<u8>>, TierError> {
        let range = self.store.whole_catalog(|catalog| catalog.ranges_from(at.0).next().cloned())?;
        let Some(range) = range.filter(|range| range.from <= at.0) else { return Ok(None) };
        let head = self.head(&range).await?;
        let Some((first, place)) = Head::page_of(&head.position_pages, &at.0) else { return Ok(None) };
        let decode = |bytes: Bytes| Ok(Value::Positions(Arc::new(PositionPage::decode(&bytes)?)));
        let Value::Positions(page) = self.of_index(&range, place.behind(range.head_len), decode).await? else {
            return Ok(None);
        };
        let Some((name, offset)) = page.find(*first, at.0) else { return Ok(None) };
        // Give up if the queue is gone or has that offset locally: the message has expired, or its topic was deleted.
        let Some(queue) = self.store.queue(&name.0, name.1).filter(|queue| queue.min().0 > *offset) else {
            return Ok(None);
        };
        if self.store.in_bucket(&queue)?.is_none_or(|kept| kept.since > at.0) {
            return Ok(None);
        }
        let index = self.queue_index(&range, name).await?;
        let Some(entry) = index.iter().flat_map(|index| &index.blocks).find(|block| block.first == *offset) else {
            return Ok(None);
        };
        Ok(self.block(&queue, &range, *entry).await?.record_at(at).map(<[u8]>::to_vec))
    }
}
