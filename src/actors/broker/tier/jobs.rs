//! The work that waits for the bucket. Objects are written first, and the changes that name them afterwards.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::try_join;
use futures::{stream, StreamExt, TryStreamExt};

use super::TierParts;
use crate::actors::state::tier::{Concern, Tier};
use crate::broker::tier::{pause_ms, Expiry, RangeContent, Work, HOUR_MS, RANGES_MAX};
use crate::env::offload;
use crate::proto::tier::{Change, KeptBackup, LogRange, Name};
use crate::store::tier::{tail, Backup, Head, Objects, Packer, QueueIndex, TierError};

/// Requests that a job has in flight.
const PUTS_MAX: usize = 2;
const DELETES_MAX: usize = 8;

#[derive(Clone)]
pub(super) struct Job {
    pub parts: TierParts,
    pub tier: Arc<Tier>,
    /// Those of the catalog.
    pub objects: Objects,
}

impl Job {
    pub(super) fn retention_ms(&self, topic: &str) -> i64 {
        let own = self.parts.tables.topic_directory.get(topic).and_then(|topic| topic.reserve_ms());
        own.unwrap_or_else(|| i64::from(self.parts.node.settings().extra.tiered_store_file_reserved_time) * HOUR_MS)
    }

    pub(super) async fn pack(&self, cut: Range<u64>) -> Result<Change, TierError> {
        let (env, store, job) = (&self.parts.node.env, Arc::clone(&self.parts.log.store), self.clone());
        if store.tier.catalog(|catalog| catalog.ranges.len()) >= Some(RANGES_MAX) {
            return Err(TierError::Other(format!(
                "the catalog is full at {RANGES_MAX} ranges; shorten the longest retention"
            )));
        }
        let (run, now) = (env.rng.next_u64(), env.clock.now());
        let class_of = move |topic: &str| (job.retention_ms(topic) / HOUR_MS).max(1).ilog2();
        let packer = offload(&*env.disk, async move { Packer::plan(&store, cut, run, class_of) }).await?;
        // The next pack is made while the last ones are on their way.
        let (sender, packs) = futures::channel::mpsc::channel(0);
        let upload =
            packs.map(|(name, bytes)| self.put_at_last(name, bytes)).buffer_unordered(PUTS_MAX).collect::<()>();
        let (packer, ()) = try_join(self.make_packs(packer, sender), async {
            upload.await;
            Ok(())
        })
        .await?;
        let (index, added) = offload(&*env.disk, async move { packer.finish(now) }).await?;
        self.put_at_last(added.range.index().name, index).await;
        self.read_back(&added.range).await?;
        Ok(Change::Add(added))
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

    /// Giving up would leave the range's other packs behind as orphans.
    async fn put_at_last(&self, name: Name, bytes: Bytes) {
        let mut failures = 0;
        while let Err(error) = self.objects.put(name, bytes.clone()).await {
            self.tier.note(Concern::Job(Work::Pack), Some(error));
            failures += 1;
            self.parts.node.env.clock.sleep(Duration::from_millis(pause_ms(failures))).await;
        }
    }

    /// Any web server may respond to a PUT with success.
    async fn read_back(&self, range: &LogRange) -> Result<(), TierError> {
        let LogRange { from, run, head_len, .. } = *range;
        let decode = move |bytes: Bytes| Head::decode(&bytes, from, run).map(drop);
        self.objects.read(range.index().name, 0..head_len.into(), decode).await
    }

    /// A master's first backup also shows whether this is the bucket that has the catalog's ranges.
    pub(super) async fn back_up(
        &self,
        mut backup: Backup,
        is_first: bool,
        changes: &mut Vec<Change>,
    ) -> Result<(), TierError> {
        let (env, store) = (&self.parts.node.env, &self.parts.log.store);
        let known = store.tier.catalog(|catalog| {
            backup.ranges =
                catalog.ranges_from(backup.start).filter(|range| range.from < backup.end).cloned().collect();
            backup.tails.clone_from(&catalog.tails);
            (catalog.uploaded_to(), catalog.next_serial, catalog.ranges.back().filter(|_| is_first).cloned())
        });
        let (mut uploaded_to, serial, newest) = known.unwrap_or_default();
        if let Some(range) = newest {
            self.tier.note_read(&self.read_back(&range).await);
        }
        let run = env.rng.next_u64();
        while uploaded_to < backup.end {
            let (store, wanted) = (Arc::clone(store), uploaded_to..backup.end);
            let (name, bytes) = offload(&*env.disk, async move { tail(&store, wanted, run) }).await?;
            let object = self.objects.put(name, bytes).await?;
            uploaded_to = name.tail().end;
            backup.tails.push(object);
            changes.push(Change::Tail(object));
        }
        let epoch = self.parts.replication.ha.epochs().last().map_or(0, |epoch| epoch.number);
        let (name, time, end) = (Name::Backup { epoch, serial, run }, backup.time, backup.end);
        let bytes = offload(&*env.disk, async move { backup.encode() }).await?;
        let object = self.objects.put(name, bytes).await?;
        self.objects.read(name, 0..object.len.min(64), |_| Ok(())).await?;
        changes.push(Change::Backup(KeptBackup { object, time, end }));
        Ok(())
    }

    pub(super) async fn expire(&self, mut expiry: Expiry) -> Result<Change, TierError> {
        for range in std::mem::take(&mut expiry.ranges) {
            let (LogRange { from, run, .. }, index) = (&range, range.index());
            let (from, run) = (*from, *run);
            let decode = move |bytes: Bytes| {
                let entry = |it: QueueIndex| (it.queue, (it.next, it.blocks.iter().map(|block| block.pack).collect()));
                Ok(Head::decode_all(&bytes, from, run)?.1.into_iter().map(entry).collect::<RangeContent>())
            };
            match self.objects.read(index.name, 0..index.len, decode).await {
                Err(error) if error.is_damage() => expiry.on_index(&range, None),
                content => expiry.on_index(&range, Some(&content?)),
            }
        }
        Ok(Change::Drop(expiry.finish()))
    }

    pub(super) async fn delete(&self, names: Vec<Name>) -> Result<Change, TierError> {
        let (backups, others): (Vec<Name>, Vec<Name>) =
            names.iter().partition(|name| matches!(name, Name::Backup { .. }));
        for names in [backups, others] {
            let deletes = stream::iter(names).map(|name| self.objects.delete(name));
            deletes.buffer_unordered(DELETES_MAX).try_collect::<()>().await?;
        }
        crate::sometimes!("objects were deleted");
        Ok(Change::Deleted(names))
    }
}
