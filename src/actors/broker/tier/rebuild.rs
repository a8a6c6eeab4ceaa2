//! Rebuilds the catalog from the bucket's objects, when the catalog in the log is corrupt.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::proto::tier::{Added, Catalog, Change, Dropped, Kept, KeptBackup, LogRange, Name, Object, Trash};
use crate::store::Store;
use crate::store::tier::{Backup, Head, Objects, QueueIndex, TierError};

/// Builds a catalog from the bucket's objects. Fails if the bucket may lack messages, since consumers would skip them.
/// `progress` gets the number of index reads done, and their total.
pub(super) async fn rebuild(
    store: &Store,
    objects: &Objects,
    id: u64,
    progress: impl Fn(u64, u64),
) -> Result<Catalog, TierError> {
    let listed = objects.list("").await?;
    let listed: Vec<_> =
        listed.iter().filter_map(|it| Some(Object { name: Name::parse(&it.name)?, len: it.len })).collect();
    let names: BTreeSet<_> = listed.iter().map(|object| object.name).collect();
    let indexes: Vec<_> = listed.iter().filter(|object| matches!(object.name, Name::Index { .. })).collect();
    let log_min = store.min().0;
    let safe = store.confirmed().min(store.flushed()).0;
    let total = 2 * indexes.len() as u64;

    // A chain is a sequence of uploaded log ranges, each beginning where the previous one ends. For each end position,
    // this map holds the start of the longest chain that ends there, and that chain's last range. Ranges left by
    // abandoned uploads form chains that end early.
    let mut chains = BTreeMap::<u64, (u64, LogRange)>::new();
    for (done, index) in (0..).zip(&indexes) {
        let (range, _) = read_index(objects, **index).await?;
        let start = chains.get(&range.from).map_or(range.from, |(start, _)| *start);
        let present = |range: &LogRange| range.objects().filter(|object| names.contains(&object.name)).count();
        let is_better = |(other, known): &(u64, LogRange)| (start, present(known)) < (*other, present(&range));
        if range.to <= safe && chains.get(&range.to).is_none_or(is_better) {
            chains.insert(range.to, (start, range));
        }
        progress(done, total);
    }
    let (to, start) = chains.last_key_value().map_or((0, 0), |(to, (start, _))| (*to, *start));
    let stray = chains.range(..=start).next_back().map(|(_, (_, range))| range);
    if let Some(hole) = stray.map(|range| range.to).or((to < log_min).then_some(to)) {
        let or_remove = |it: &LogRange| format!("; if {} and all before it have expired, remove them", it.index().name);
        return Err(TierError::Other(format!(
            "cannot rebuild the catalog: {} has no index for the log from {hole} on; check tieredStoreUrl{}; or give the \
             bucket up with tieredStoreUrl=forget",
            objects.prefix(),
            stray.map(or_remove).unwrap_or_default()
        )));
    }
    let chain: Vec<_> = std::iter::successors(chains.get(&to), |(_, range)| chains.get(&range.from)).collect();

    let now = store.env.clock.now();
    let deletions = store.deletions().await;
    let mut catalog = Catalog::new(id, start, now);
    for (done, (_, range)) in (total / 2..).zip(chain.into_iter().rev()) {
        let (mut range, queues) = read_index(objects, range.index()).await?;
        let gone =
            Vec::from_iter(range.packs.iter().filter(|it| !names.contains(&range.pack_name(it.number))).copied());
        let count = range.packs.len();
        range.packs.retain(|pack| !gone.contains(pack));
        let left_to = if range.packs.len() < count { range.to } else { 0 };
        let to = range.to;
        let is_gone =
            |index: &&QueueIndex| index.blocks.iter().any(|block| gone.iter().any(|pack| pack.number == block.pack));
        let raised = queues
            .iter()
            .filter(is_gone)
            .map(|it| (it.queue.clone(), Kept { since: to, lowest: it.next, next: it.next }));
        // A new topic continues a deleted one's offsets, so only the log position tells their messages apart.
        let is_deleted = |QueueIndex { queue: (topic, id), blocks, .. }: &&QueueIndex| {
            let deleted_at = deletions.get(topic).map_or(0, |at| at.0).max(store.old_end_position(topic, *id));
            blocks.first().is_some_and(|block| block.position < deleted_at)
        };
        let deleted = queues.iter().filter(is_deleted).map(|it| it.queue.clone()).collect();
        let dropped = Dropped { raised: raised.collect(), deleted, left_to, ..Dropped::default() };
        catalog.apply(Change::Add(Added::of(range, now, &queues)), 0);
        catalog.apply(Change::Drop(dropped), 0);
        progress(done, total);
    }
    // Drop the queues of deleted topics, which the local store does not have.
    let deleted =
        catalog.queues.keys().filter(|(topic, id)| store.stored_end(topic, *id as i32) == 0).cloned().collect();
    catalog.apply(Change::Drop(Dropped { deleted, ..Dropped::default() }), 0);

    for object in listed {
        match object.name {
            Name::Backup { .. } => {
                let Backup { time, end, .. } =
                    objects.read(object.name, 0..object.len, |it: Bytes| Backup::decode(&it)).await?;
                catalog.apply(Change::Backup(KeptBackup { object, time, end }), 0);
            }
            Name::Tail { .. } => {
                catalog.bytes = catalog.bytes.saturating_add(object.len);
                catalog.trash.push_back(Trash { object, dropped_at: 0 });
            }
            _ => {}
        }
    }
    Ok(catalog)
}

async fn read_index(objects: &Objects, index: Object) -> Result<(LogRange, Vec<QueueIndex>), TierError> {
    let Name::Index { from, run } = index.name else {
        return Err(TierError::Other(format!("{} is not an index object", index.name)));
    };
    objects.read(index.name, 0..index.len, move |bytes: Bytes| Head::decode_all(&bytes, from, run)).await
}
