//! The `TierActor`'s jobs that access the bucket. Objects are uploaded before the catalog changes that refer to them.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::try_join;
use futures::{StreamExt, TryStreamExt, stream};

use super::TierParts;
use crate::actors::state::tier::{Concern, Tier};
use crate::broker::tier::{Expiry, HOUR_MS, RANGES_MAX, Work};
use crate::env::{Millis, Retry, invariant, offload};
use crate::maps::CollectMap;
use crate::proto::tier::{Added, Catalog, Change, KeptBackup, LogRange, Name};
use crate::store::tier::{Backup, Head, Objects, Packer, QueueIndex, TierError, tail};

/// The most PUT requests that a job has in flight.
const PUTS_MAX: usize = 2;
const DELETES_MAX: usize = 8;
/// An upload job gives up after this many failures of one PUT, so that the jobs that delete can free a full bucket.
const PUT_FAILURES_MAX: u32 = 5;

#[derive(Clone)]
pub(super) struct Job {
    pub parts: TierParts,
    pub tier: Arc<Tier>,
    /// The bucket's objects under this catalog's id.
    pub objects: Objects,
}

impl Job {
    /// The retention of `topic` by its attribute or the broker's setting. The bucket's retention policy may keep
    /// messages longer.
    pub(super) fn retention_ms(&self, topic: &str) -> i64 {
        let own = self.parts.tables.topic_directory.get(topic).and_then(|topic| topic.reserve_ms());
        own.unwrap_or_else(|| i64::from(self.parts.node.settings().config.tiered_store_file_reserved_time) * HOUR_MS)
    }

    /// The retention class of `topic`: the binary logarithm of its retention in hours. Topics of one class share pack
    /// objects.
    pub(super) fn class_of(&self, topic: &str) -> u32 {
        (self.retention_ms(topic) / HOUR_MS).max(1).ilog2()
    }

    pub(super) async fn pack(&self, cut: Range<u64>) -> Result<Change, TierError> {
        let env = &self.parts.node.env;
        let store = Arc::clone(&self.parts.log.store);
        invariant!(cut.end <= store.confirmed().0, "INV-TIER-2: a range reaches above the confirmed position");
        let job = self.clone();
        if store.tier.catalog(|catalog| catalog.ranges.len()) >= Some(RANGES_MAX) {
            return Err(TierError::Other(format!(
                "the catalog is full at {RANGES_MAX} ranges; shorten the longest retention"
            )));
        }
        let run = env.rng.next_u64();
        let now = env.clock.now();
        let class_of = move |topic: &str| job.class_of(topic);
        let packer = offload(&*env.disk, async move { Packer::plan(&store, cut, run, class_of) }).await?;
        let mut names = Vec::new();
        let added = self.upload(packer, now, &mut names).await;
        if added.is_err() {
            // Delete the partial upload. Objects that remain are orphans, which `metaq tier check` finds.
            let _ = self.delete_all(names).await;
        }
        added.map(Change::Add)
    }

    /// Uploads one range of the log: the objects with its messages (packs), and their index. Adds each object to
    /// `names` before writing it, for cleanup after a failure.
    async fn upload(&self, packer: Packer, now: Millis, names: &mut Vec<Name>) -> Result<Added, TierError> {
        // Build the next pack while the previous ones are uploading.
        let (sender, packs) = futures::channel::mpsc::channel::<(Name, Bytes)>(0);
        let puts = packs.inspect(|(name, _)| names.push(*name)).map(|(name, bytes)| self.put_with_retries(name, bytes));
        let puts = puts.buffer_unordered(PUTS_MAX).try_collect::<()>();
        let (packer, ()) = try_join(self.make_packs(packer, sender), puts).await?;
        let (index, added) = offload(&*self.parts.node.env.disk, async move { packer.finish(now) }).await?;
        names.push(added.range.index().name);
        self.put_with_retries(added.range.index().name, index).await?;
        self.read_back(&added.range).await?;
        Ok(added)
    }

    async fn make_packs(
        &self,
        mut packer: Packer,
        mut sender: futures::channel::mpsc::Sender<(Name, Bytes)>,
    ) -> Result<Packer, TierError> {
        loop {
            let pack;
            (pack, packer) = offload(&*self.parts.node.env.disk, async move { (packer.next_pack(), packer) }).await;
            let Some(pack) = pack? else { return Ok(packer) };
            let _ = futures::SinkExt::send(&mut sender, pack).await;
        }
    }

    async fn put_with_retries(&self, name: Name, bytes: Bytes) -> Result<(), TierError> {
        let mut retry = Retry::every(&self.parts.node.env.clock, Duration::from_secs(1))
            .with_backoff(2, Duration::from_secs(8))
            .at_most(PUT_FAILURES_MAX - 1);
        loop {
            match self.objects.put(name, bytes.clone()).await {
                Err(error) if error.may_pass() && !retry.is_over() => {
                    self.tier.note(Concern::Job(Work::Pack), Some(error))
                }
                result => return result.map(drop),
            }
            retry.pause().await;
        }
    }

    /// Fails if the bucket has none of the catalog's newest objects. Uploading to the wrong bucket would split the log
    /// between two.
    pub(super) async fn recognize_bucket(&self) -> Result<(), TierError> {
        let newest = |catalog: &Catalog| {
            let log = catalog.ranges.back().map(LogRange::index).into_iter().chain(catalog.tails.last().copied());
            let log = Vec::from_iter(log);
            // A missing backup alone proves nothing: a restored catalog may name one that has been deleted.
            let backup = catalog.backups.last().filter(|_| !log.is_empty()).map(|backup| backup.object);
            Vec::from_iter(log.into_iter().chain(backup))
        };
        let mut missing = None;
        for object in self.parts.log.store.tier.catalog(newest).unwrap_or_default() {
            match self.objects.read(object.name, 0..object.len.min(64), |_| Ok(())).await {
                Err(error) if error.is_missing_or_corrupt() => missing = missing.or(Some(error)),
                found => {
                    return found.map(|()| missing.iter().for_each(|it| self.tier.note(Concern::Damage, Some(it))));
                }
            }
        }
        // A recovered catalog may be old, and the former master may have deleted those objects since. Its policy stays.
        let is_recovered = self.parts.node.member().and_then(|member| member.group()?.recovered_at).is_some();
        if missing.is_some() && is_recovered && !self.objects.list_policies().await?.is_empty() {
            missing.iter().for_each(|it| self.tier.note(Concern::Damage, Some(it)));
            return Ok(());
        }
        missing.map_or(Ok(()), |error| {
            Err(TierError::Other(format!(
                "this is not the bucket that the store has written to ({error}); check tieredStoreUrl, which has to be the same \
                 place for all brokers of a name. If the objects are lost for good, start once with tieredStoreUrl=forget"
            )))
        })
    }

    /// Reads the uploaded index back, since any web server may respond to a PUT with success.
    async fn read_back(&self, range: &LogRange) -> Result<(), TierError> {
        let LogRange { from, run, head_len, .. } = *range;
        let decode = move |bytes: Bytes| Head::decode(&bytes, from, run).map(drop);
        self.objects.read(range.index().name, 0..head_len.into(), decode).await
    }

    pub(super) async fn back_up(&self, mut backup: Backup, changes: &mut Vec<Change>) -> Result<(), TierError> {
        let env = &self.parts.node.env;
        let store = &self.parts.log.store;
        invariant!(backup.end <= store.confirmed().0, "INV-TIER-2: a backup reaches above the confirmed position");
        let known = store.tier.catalog(|catalog| {
            backup.ranges =
                catalog.ranges_from(backup.start).filter(|range| range.from < backup.end).cloned().collect();
            backup.tails.clone_from(&catalog.tails);
            (catalog.uploaded_to(), catalog.next_serial)
        });
        let (mut uploaded_to, serial) = known.unwrap_or_default();
        let run = env.rng.next_u64();
        while uploaded_to < backup.end {
            let store = Arc::clone(store);
            let missing_range = uploaded_to..backup.end;
            let (name, bytes) = offload(&*env.disk, async move { tail(&store, missing_range, run) }).await?;
            let object = self.objects.put(name, bytes).await?;
            // Read the object back: the catalog must not list one that the server has not stored.
            self.objects.read(name, 0..object.len.min(64), |_| Ok(())).await?;
            uploaded_to = name.tail().end;
            backup.tails.push(object);
            changes.push(Change::Tail(object));
        }
        let name = self.next_backup_name(serial, run);
        let time = backup.time;
        let end = backup.end;
        let bytes = offload(&*env.disk, async move { backup.encode() }).await?;
        let object = self.objects.put(name, bytes).await?;
        self.objects.read(name, 0..object.len.min(64), |_| Ok(())).await?;
        changes.push(Change::Backup(KeptBackup { object, time, end }));
        Ok(())
    }

    /// Reads the indexes of the uploaded log ranges that have expired, and returns the catalog change that drops those
    /// ranges. A range with a corrupt index is dropped only if `is_overdue`: without the index, the minimum offsets of
    /// its queues cannot be raised.
    pub(super) async fn expire(&self, mut expiry: Expiry, is_overdue: bool) -> Result<Change, TierError> {
        for range in std::mem::take(&mut expiry.ranges) {
            let LogRange { from, run, .. } = &range;
            let index = range.index();
            let from = *from;
            let run = *run;
            let decode = move |bytes: Bytes| {
                let entry = |it: QueueIndex| (it.queue, (it.next, it.blocks.iter().map(|block| block.pack).collect()));
                Ok(Head::decode_all(&bytes, from, run)?.1.into_iter().map(entry).collect_map())
            };
            match self.objects.read(index.name, 0..index.len, decode).await {
                Err(error) if error.is_missing_or_corrupt() && is_overdue => expiry.on_index(&range, None),
                content => expiry.on_index(&range, Some(&content?)),
            }
        }
        Ok(Change::Drop(expiry.finish()))
    }

    pub(super) async fn delete(&self, names: Vec<Name>) -> Result<Change, TierError> {
        let (backups, others): (Vec<Name>, Vec<Name>) =
            names.iter().partition(|name| matches!(name, Name::Backup { .. }));
        self.delete_all(backups).await?;
        self.delete_all(others).await?;
        crate::sometimes!("objects were deleted");
        Ok(Change::Deleted(names))
    }

    pub(super) async fn delete_all(&self, names: Vec<Name>) -> Result<(), TierError> {
        stream::iter(names).map(|name| self.objects.delete(name)).buffer_unordered(DELETES_MAX).try_collect().await
    }
}
