//! Reading dead letters, oldest first.

use std::collections::BTreeMap;

use anyhow::Result;
use rangemap::RangeSet;

use super::filter::Filter;
use super::marks::{DeadQueue, State};
use crate::admin::Cluster;
use crate::admin::messages::cursor::Cursor;
use crate::admin::messages::merge::Merge;
use crate::admin::messages::range::Range;
use crate::client::{MessageQueue, Received, Scanner};

/// Some of a group's dead letters.
pub struct Letters {
    /// The dead-letter queues, sorted.
    pub queues: Vec<DeadQueue>,
    pub filter: Filter,
}

impl Letters {
    pub fn names(&self) -> Vec<MessageQueue> {
        self.queues.iter().map(|dead| dead.queue.clone()).collect()
    }

    /// Passes to `take` each dead letter that matches the filter, is in one of `states` and comes after `after`.
    /// In a confirmed plan, these are only letters that it has shown. Returns `false` if `take` stopped the scan.
    pub async fn scan(
        &self,
        cluster: &Cluster,
        (states, after): (&[State], Option<&Cursor>),
        mut take: impl AsyncFnMut(Received, State) -> Result<bool>,
    ) -> Result<bool> {
        let mut ranges = match self.place_of_id(cluster).await {
            Some(only) => vec![only],
            None => self.queues.iter().flat_map(|dead| ranges_of(dead, states)).collect(),
        };
        let names = self.names();
        let shown = |queue| cluster.confirmed.as_ref().map(|shown| shown.offsets(&key_of(queue)));
        let shown = BTreeMap::from_iter(names.iter().filter_map(|queue| Some((queue, shown(queue)?))));
        for range in &mut ranges {
            if let Some(offsets) = shown.get(&range.queue) {
                let end = offsets.and_then(RangeSet::last).map_or(0, |last| last.end);
                range.to = end.clamp(range.from, range.to);
            }
        }
        if let Some(after) = after {
            for range in &mut ranges {
                after.narrow(&names, range);
            }
        }
        let Some(topic) = names.first().map(|queue| &queue.topic) else { return Ok(true) };
        let mut progress =
            cluster.progress("reading dead letters", ranges.iter().map(|range| range.len() as u64).sum());
        let mut merge = Merge::all(cluster, topic, ranges).await?;
        let mut read = 0;
        while let Some(mut letter) = merge.next().await? {
            read += 1;
            progress(read);
            let Some(dead) = self.queues.iter().find(|dead| dead.queue == *letter.queue) else { continue };
            if shown.get(&dead.queue).is_some_and(|offsets| !offsets.is_some_and(|it| it.contains(&letter.offset))) {
                continue;
            }
            letter.stored_at = dead.time_of(&letter).into();
            let state = dead.state_of(letter.offset);
            let Some(state) = state.filter(|state| states.contains(state) && self.filter.fits(&letter)) else {
                continue;
            };
            if !take(letter, state).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The position of the dead letter, if the filter's id is an offset message id. A unique message id needs a scan.
    async fn place_of_id(&self, cluster: &Cluster) -> Option<Range> {
        let place = Range::of(&cluster.admin.packed_message_by_id(self.filter.id()?).await.ok()?);
        self.queues.iter().any(|dead| dead.queue == place.queue).then_some(place)
    }
}

/// The key of a dead-letter queue in a plan's extent.
pub(super) fn key_of(queue: &MessageQueue) -> String {
    format!("{}/{}", queue.broker_name, queue.queue_id)
}

/// The offset ranges to read for these states. Ranges are merged across a gap that is smaller than one pull.
fn ranges_of(dead: &DeadQueue, states: &[State]) -> Vec<Range> {
    let mut ranges: Vec<Range> = Vec::new();
    for offsets in dead.offsets(states) {
        match ranges.last_mut().filter(|last| offsets.start - last.to < Scanner::BATCH) {
            Some(last) => last.to = offsets.end,
            None => ranges.push(Range { queue: dead.queue.clone(), from: offsets.start, to: offsets.end }),
        }
    }
    ranges
}
