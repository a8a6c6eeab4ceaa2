//! Uploads a missing or corrupt object again, with the same name and content, while the local log still has its bytes.

use std::sync::Arc;

use bytes::Bytes;

use super::jobs::Job;
use crate::env::offload;
use crate::proto::tier::{LogRange, Name};
use crate::store::tier::{BLOCK_SIZES, Head, Packer, QueueIndex, TierError, tail};

impl Job {
    /// Uploads the object `name` again from the local log. Returns `Ok(false)` if the same bytes cannot be reproduced.
    pub(super) async fn repair(&self, name: Name) -> Result<bool, TierError> {
        let store = Arc::clone(&self.parts.log.store);
        let bytes = match name {
            Name::Tail { from, to, run } if from >= store.min().0 => {
                let (made, bytes) =
                    offload(&*self.parts.node.env.disk, async move { tail(&store, from..to, run) }).await?;
                (made == name).then_some(bytes)
            }
            Name::Pack { from, run, .. } | Name::Index { from, run } if from >= store.min().0 => {
                let [present, former] = BLOCK_SIZES;
                match self.pack_again(name, from, run, present).await? {
                    None => self.pack_again(name, from, run, former).await?,
                    made => made,
                }
            }
            _ => None,
        };
        let Some(bytes) = bytes else { return Ok(false) };
        let object = self.objects.put(name, bytes).await?;
        self.objects.read(name, 0..object.len, |bytes: Bytes| crate::store::tier::verify(&bytes)).await?;
        crate::sometimes!("a damaged object was written again from the local log");
        tracing::warn!(object = %name, "repaired a corrupt object in the bucket from the local log");
        Ok(true)
    }

    /// Rebuilds a pack or an index from the local log. Returns `None` if the result differs from the original, as it
    /// can after a topic was deleted or its retention changed.
    async fn pack_again(&self, name: Name, from: u64, run: u64, block_bytes: u64) -> Result<Option<Bytes>, TierError> {
        let store = Arc::clone(&self.parts.log.store);
        let found = store.tier.catalog(|catalog| {
            let at = catalog.range_after(from);
            let range = catalog.ranges.get(at).filter(|range| (range.from, range.run) == (from, run))?.clone();
            Some((range, at.checked_sub(1).map(|before| catalog.ranges[before].clone())))
        });
        let Some((range, before)) = found.flatten() else { return Ok(None) };
        let is_index = name == range.index().name;
        // An index also lists the queues that have no message in its range, so take them from the previous index.
        let known = match if is_index { before.as_ref() } else { Some(&range) } {
            Some(range) => self.queues_of(range).await,
            None => Ok(Vec::new()),
        };
        let known = match known {
            Err(error) if error.is_missing_or_corrupt() => return Ok(None),
            known => known?,
        };
        let job = self.clone();
        let made = async move {
            let mut packer = Packer::plan(&store, range.from..range.to, run, |topic| job.class_of(topic))?;
            packer.block_bytes = block_bytes;
            let mut repaired = None;
            while let Some((pack, bytes)) = packer.next_pack()? {
                repaired = repaired.or((pack == name).then_some(bytes));
            }
            let idle = known.iter().map(|it| (it.queue.clone(), it.next));
            let (index, made, queues) = packer.finish_with(idle.collect(), range.newest)?;
            Ok(match is_index {
                true => (made == range).then_some(index),
                false => {
                    repaired.filter(|_| queues == known && range.packs.iter().all(|pack| made.packs.contains(pack)))
                }
            })
        };
        offload(&*self.parts.node.env.disk, made).await
    }

    async fn queues_of(&self, range: &LogRange) -> Result<Vec<QueueIndex>, TierError> {
        let LogRange { from, run, .. } = *range;
        let index = range.index();
        self.objects
            .read(index.name, 0..index.len, move |bytes: Bytes| Ok(Head::decode_all(&bytes, from, run)?.1))
            .await
    }
}
