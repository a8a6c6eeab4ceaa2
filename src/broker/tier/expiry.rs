//! Expires messages in the object storage bucket by their topic's current retention. It handles one uploaded range of
//! the commit log at a time, and only ranges that the local disk no longer has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::env::Millis;
use crate::proto::tier::{Catalog, Dropped, Kept, LogRange, QueueName};

/// The most uploaded log ranges whose indexes one step of expiry reads.
const RANGES_MAX: usize = 8;

/// The contents of an uploaded log range: for each queue, its next offset and the numbers of the pack objects that hold
/// its messages.
pub(crate) type RangeContent = BTreeMap<QueueName, (u64, BTreeSet<u16>)>;

/// One step of expiry in the bucket. The caller passes the index of each of `ranges` to [`Expiry::on_index`] in turn.
#[derive(Debug)]
pub(crate) struct Expiry {
    pub ranges: Vec<LogRange>,
    /// The queues that have messages in the bucket, each with the log position up to which those have expired.
    queues: BTreeMap<QueueName, (Kept, u64)>,
    raised: BTreeSet<QueueName>,
    catalog_to: u64,
    dropped: Dropped,
}

/// The bucket's queues whose topics were deleted. `deletions` gives each topic with the log's end at its deletion.
pub(crate) fn deleted_queues<'a>(
    catalog: &Catalog,
    deletions: impl Iterator<Item = (&'a Arc<str>, u64)>,
) -> Vec<QueueName> {
    let of_topic = |(topic, at): (&Arc<str>, u64)| {
        let queues = catalog.queues.range((Arc::clone(topic), 0)..=(Arc::clone(topic), u32::MAX));
        queues.filter(move |(_, kept)| kept.since < at).map(|(name, _)| name.clone())
    };
    deletions.flat_map(of_topic).collect()
}

impl Expiry {
    /// Plans the next step of expiry; `None` if nothing is due. The log below `left_to` is needed neither locally nor
    /// by a backup in progress.
    pub(crate) fn plan(
        catalog: &Catalog,
        left_to: u64,
        now: Millis,
        retention_ms: impl Fn(&str) -> i64,
    ) -> Option<Expiry> {
        let end_of = |count: usize| count.checked_sub(1).map_or(0, |last| catalog.ranges[last].to);
        let left_to = end_of(catalog.range_after(left_to));
        let times = catalog.times(now);
        let expired_to = |topic: &str| {
            let limit = now.plus(-retention_ms(topic));
            end_of(times.partition_point(|time| *time <= limit)).min(left_to)
        };
        let living = catalog.queues.iter().filter(|(_, kept)| !kept.is_empty());
        let mut queues = BTreeMap::new();
        queues.extend(living.map(|(name, kept)| (name.clone(), (*kept, expired_to(&name.0)))));

        let unswept = catalog.unswept.start..catalog.unswept.end.min(left_to);
        let due = queues.values().map(|(kept, to)| kept.since..*to).chain([unswept.clone()]);
        let first = due.filter(|due| !due.is_empty()).min_by_key(|due| (due.start, u64::MAX - due.end));
        let examined = first.iter().flat_map(|due| catalog.ranges_from(due.start).take_while(|it| it.to <= due.end));
        let ranges: Vec<_> = examined.take(RANGES_MAX).cloned().collect();
        let swept_to = ranges.last().filter(|_| !unswept.is_empty()).map_or(0, |last| last.to);

        let dropped = Dropped { left_to, swept_to, ..Dropped::default() };
        let expiry = Expiry { ranges, queues, raised: BTreeSet::new(), catalog_to: catalog.to, dropped };
        let has_work =
            !expiry.ranges.is_empty() || left_to > catalog.whole_from || catalog.range_after(expiry.needed_from()) > 0;
        crate::sometimes!(
            now < catalog.paused_until && expiry.queues.values().any(|(kept, to)| kept.since < *to),
            "expired messages stayed in the bucket after a restore"
        );
        (has_work && now >= catalog.paused_until).then_some(expiry)
    }

    /// Expires the messages of one uploaded log range, given its index. `content` is `None` if the index is missing or
    /// corrupt: the messages still expire, and the range's data objects are deleted only with the whole range.
    pub(crate) fn on_index(&mut self, range: &LogRange, content: Option<&RangeContent>) {
        for (name, (kept, expired_to)) in &mut self.queues {
            if !kept.is_empty() && kept.since < range.to && range.to <= *expired_to {
                let next = content.and_then(|content| content.get(name)).map_or(0, |(next, _)| *next);
                kept.lowest = if range.to == self.catalog_to { kept.next } else { kept.lowest.max(next) };
                kept.since = range.to;
                self.raised.insert(name.clone());
            }
        }
        let Some(content) = content else { return };
        let lives = |name: &QueueName| self.queues.get(name).is_some_and(|(kept, _)| kept.since < range.to);
        let needed: BTreeSet<_> = content.iter().filter(|(name, _)| lives(name)).flat_map(|(_, it)| &it.1).collect();
        let dead = range.packs.iter().filter(|pack| !pack.is_rest && !needed.contains(&pack.number));
        self.dropped.packs.extend(dead.map(|pack| (range.from, pack.number)));
    }

    pub(crate) fn finish(self) -> Dropped {
        let raised = self.raised.iter().map(|name| (name.clone(), self.queues[name].0)).collect();
        Dropped { raised, ranges_to: self.needed_from(), ..self.dropped }
    }

    fn needed_from(&self) -> u64 {
        let living = self.queues.values().filter(|(kept, _)| !kept.is_empty());
        living.map(|(kept, _)| kept.since).fold(self.dropped.left_to, u64::min)
    }
}
