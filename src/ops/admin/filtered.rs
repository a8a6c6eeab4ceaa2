//! Applies a consumer group's filter to its lag, and detects a filter that matches nothing.

use std::ops::Range;
use std::sync::Arc;

use crate::access::shown;
use crate::broker::clients::Clients;
use crate::maps::CollectMap;
use crate::proto::QueueOffset;
use crate::proto::body::reports::{QueueProgress, Unmatched};
use crate::proto::filter::{Filter, SubscriptionData};
use crate::proto::message::{BodyCrc, Parsed, parse, properties};
use crate::store::{ConsumeQueue, QueueEntry, Store};

/// The maximum number of messages per queue that are tested against a tag filter to estimate the lag. `RECORDS_MAX` is
/// the same for SQL92 filters, which must read the records.
const ENTRIES_MAX: u64 = 4096;
const RECORDS_MAX: u64 = 128;
/// How many of a topic's newest messages are tested to detect a filter that matches nothing.
const NEWEST: u64 = 200;
const TAGS_MAX: usize = 5;

/// Returns the group's subscription to `topic`, or `None` if it has none or its members' subscriptions conflict.
pub(super) fn subscription_of(clients: &Clients, group: &str, topic: &str) -> Option<SubscriptionData> {
    let info = clients.consumers.info(group).filter(|info| info.conflicts.is_empty())?;
    let own = info.subscriptions.into_iter().find(|data| data.topic == topic);
    own.or_else(|| clients.pull_subscriptions.get(group, topic)).cloned()
}

/// A tag or SQL92 filter that excludes some messages from a group's lag. Filters that run a WebAssembly module are too
/// costly for a report, and are ignored.
#[derive(Debug)]
pub(super) struct Selection {
    filter: Filter,
    expression: String,
}

impl Selection {
    pub(super) fn of(subscription: SubscriptionData) -> Option<Selection> {
        let filter =
            Filter::of(&subscription).ok().filter(|it| *it != Filter::ALL && !matches!(it, Filter::Module(_)))?;
        Some(Selection { filter, expression: subscription.sub_string })
    }

    fn is_of_tags(&self) -> bool {
        matches!(self.filter, Filter::Tags(_))
    }

    fn tested_max(&self) -> u64 {
        if self.is_of_tags() { ENTRIES_MAX } else { RECORDS_MAX }
    }

    /// Whether the filter matches the message. A message that cannot be read is treated as matching.
    fn accepts(&self, store: &Store, entry: &QueueEntry) -> bool {
        match &self.filter {
            Filter::Sql(sql) => properties_of(store, entry).is_none_or(|text| sql.matches(&text)),
            filter => filter.matches_code(entry.tags_code),
        }
    }

    /// Subtracts the messages that the filter excludes from the lag, and moves `progress.oldest` to the first matching
    /// message.
    pub(super) fn apply(&self, progress: &mut QueueProgress, store: &Store, queue: &ConsumeQueue) {
        // A POP group's delivered but unacknowledged messages have already matched, so start after them.
        let from = if progress.is_shared { progress.pulled.max(progress.begin) } else { progress.resumes_at() } as u64;
        let end = progress.end as u64;
        let looked_at = entries(store, queue, from..end.min(from + self.tested_max()));
        let Some((last, _)) = looked_at.last() else { return };
        let matching =
            Vec::from_iter(looked_at.iter().filter(|(_, entry)| self.accepts(store, entry)).map(|(at, _)| at.0));
        let waiting = end - from;
        let is_whole = last.0 + 1 == end;
        let estimate = (matching.len() as u64 * waiting).div_ceil(looked_at.len() as u64).max(1);
        progress.left_out = (waiting - if is_whole { matching.len() as u64 } else { estimate }) as i64;
        let pulled = (progress.pulled as u64).clamp(from, end);
        progress.is_in_flight_estimated = pulled > last.0 + 1;
        let matching_pulled = match progress.is_in_flight_estimated {
            true => matching.len() as u64 * (pulled - from) / looked_at.len() as u64,
            false => matching.iter().filter(|at| **at < pulled).count() as u64,
        };
        progress.left_out_pulled = (pulled - from - matching_pulled) as i64;
        if progress.oldest >= from as i64 {
            progress.oldest = matching.first().map_or(progress.pulled.max(last.0 as i64 + 1), |first| *first as i64);
        }
    }

    /// Whether the filter excludes every message at `offsets`. More than a report would test count as not excluded.
    pub(super) fn leaves_out_all(&self, store: &Store, queue: &ConsumeQueue, offsets: Range<u64>) -> bool {
        let count = offsets.end - offsets.start;
        let looked_at = entries(store, queue, offsets.start..offsets.start + count.min(self.tested_max()));
        looked_at.len() as u64 == count && !looked_at.iter().any(|(_, entry)| self.accepts(store, entry))
    }

    /// Describes the mismatch if the filter matches none of the newest messages in `queues`. Returns `None` if it
    /// matches any.
    pub(super) fn unmatched(&self, store: &Store, queues: &[Arc<ConsumeQueue>]) -> Option<Unmatched> {
        let filled = Vec::from_iter(queues.iter().filter(|queue| queue.max() > queue.min()));
        let each = NEWEST.div_ceil(filled.len().max(1) as u64);
        let newest = |queue: &&Arc<ConsumeQueue>| {
            entries(store, queue, queue.max().0.saturating_sub(each).max(queue.min().0)..queue.max().0)
        };
        let tried = Vec::from_iter(filled.iter().flat_map(newest).map(|(_, entry)| entry));
        if tried.iter().any(|entry| self.accepts(store, entry)) {
            return None;
        }
        let by_tag = tried.iter().map(|entry| (entry.tags_code, entry)).collect_map();
        let tag = |entry: &&QueueEntry| {
            Some(shown(properties::find(&properties_of(store, entry)?, properties::TAGS)?).to_string())
        };
        Some(Unmatched {
            expression: self.expression.clone(),
            is_of_tags: self.is_of_tags(),
            messages: tried.len() as i64,
            tags: by_tag.values().take(TAGS_MAX).filter_map(tag).collect(),
        })
    }
}

/// Reads the consume queue entries at `offsets`, as far as they are on the local disk and readable.
pub(super) fn entries(store: &Store, queue: &ConsumeQueue, offsets: Range<u64>) -> Vec<(QueueOffset, QueueEntry)> {
    let mut entries = Vec::new();
    let mut from = offsets.start;
    while from < offsets.end && from >= queue.min().0 {
        let read = store.entries(queue, QueueOffset(from), (offsets.end - from) as usize, &mut entries);
        match entries.last() {
            Some((last, _)) if read.is_ok() && last.0 >= from => from = last.0 + 1,
            _ => break,
        }
    }
    entries
}

fn properties_of(store: &Store, entry: &QueueEntry) -> Option<String> {
    let mut bytes = Vec::new();
    store.record_at(entry.physical, &mut bytes).ok()?;
    let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::Trust) else { return None };
    Some(record.properties().into_owned())
}
