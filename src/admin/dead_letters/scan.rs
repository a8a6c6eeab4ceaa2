//! Reading dead letters, oldest first.

use anyhow::Result;

use super::filter::Filter;
use super::DeadQueue;
use crate::admin::messages::merge::Merge;
use crate::admin::messages::range::Range;
use crate::admin::Cluster;
use crate::client::Received;

/// Gives each message that fits to `take`, until it wants no more.
///
/// # Errors
/// Those of `take`, and of reading.
pub async fn scan(
    cluster: &Cluster,
    queues: &[DeadQueue],
    filter: &Filter,
    mut take: impl AsyncFnMut(Received) -> Result<bool>,
) -> Result<()> {
    let part = |queue: &DeadQueue| Range { queue: queue.queue.clone(), from: queue.min, to: queue.max };
    let mut ranges: Vec<_> = queues.iter().map(part).collect();
    if let Some(only) =
        place_of(cluster, filter).await.filter(|only| ranges.iter().any(|range| range.queue == only.queue))
    {
        ranges = vec![only];
    }
    let Some(DeadQueue { queue, .. }) = queues.first() else { return Ok(()) };
    let total = ranges.iter().map(|range| range.len() as u64).sum();
    let mut progress = cluster.progress("reading dead letters", total);
    let mut merge = Merge::all(cluster, &queue.topic, ranges).await?;
    let mut read = 0;
    while let Some(message) = merge.next().await? {
        read += 1;
        progress(read);
        if filter.fits(&message) && !take(message).await? {
            break;
        }
    }
    Ok(())
}

/// Where the message is whose offset id the filter names. A unique id has to be searched for.
async fn place_of(cluster: &Cluster, filter: &Filter) -> Option<Range> {
    cluster.admin.packed_message_by_id(filter.id()?).await.ok().as_ref().map(Range::of)
}
