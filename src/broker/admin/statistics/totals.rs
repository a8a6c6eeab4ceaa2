//! Totals since the start, which only metrics report.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::{Statistics, TopicCounters, TrackedGroup};
use crate::proto::body::reports::TopicFigures;
use crate::proto::message::system::TOOLS_GROUP;

/// Inclusive upper bounds of message sizes in bytes, as in RocketMQ.
const SIZE_BOUNDS: [u64; 7] = [1 << 10, 4 << 10, 512 << 10, 1 << 20, 2 << 20, 4 << 20, u64::MAX];

/// A histogram's contents.
pub(crate) struct Distribution {
    /// Each bucket's upper bound and count (not cumulative). The last bound is `u64::MAX`.
    pub buckets: Vec<(u64, u64)>,
    pub sum: u64,
}

/// The sizes of the messages of one batch of sends.
#[derive(Default)]
pub(crate) struct BatchSizes {
    counts: [u64; SIZE_BOUNDS.len()],
    bytes: u64,
}

impl BatchSizes {
    #[inline]
    pub(crate) fn add(&mut self, bytes: u64) {
        self.counts[SIZE_BOUNDS.iter().position(|bound| bytes <= *bound).unwrap_or(0)] += 1;
        self.bytes += bytes;
    }
}

/// The sizes of all messages that producers have sent.
#[derive(Debug, Default)]
pub(crate) struct Sizes {
    counts: [AtomicU64; SIZE_BOUNDS.len()],
    bytes: AtomicU64,
}

impl Sizes {
    pub(crate) fn add(&self, batch: &BatchSizes) {
        for (total, count) in self.counts.iter().zip(batch.counts).filter(|(_, count)| *count > 0) {
            total.fetch_add(count, Ordering::Relaxed);
        }
        self.bytes.fetch_add(batch.bytes, Ordering::Relaxed);
    }

    pub(crate) fn distribution(&self) -> Distribution {
        let counts = self.counts.iter().map(|count| count.load(Ordering::Relaxed));
        Distribution { buckets: SIZE_BOUNDS.into_iter().zip(counts).collect(), sum: self.bytes.load(Ordering::Relaxed) }
    }
}

/// Messages, and the bytes of their records.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Volume {
    pub messages: u64,
    pub bytes: u64,
}

/// The delivery totals of one consumer group in one topic.
pub(crate) struct GroupTotals {
    pub topic: Arc<str>,
    pub group: Arc<str>,
    /// First deliveries, without retries.
    pub first: Volume,
    pub retried: Volume,
    pub dead_letters: u64,
    pub failures: u64,
}

impl TrackedGroup {
    /// The number of failed deliveries: send-backs by pulling consumers, plus POP redeliveries.
    fn failures(&self) -> u64 {
        self.counters.send_backs.sum() + self.retried.messages
    }
}

impl Statistics {
    /// Counts a message of `topic` that goes to the group's dead-letter queue, if there is room to track the pair.
    pub(crate) fn count_dead_letter(&self, topic: &str, group: &str) {
        self.group(topic, group);
        if let Some(tracked) = self.tables().groups.get_mut(&(topic.into(), group.into())) {
            tracked.dead_letters += 1;
        }
    }

    /// Counts the messages that a POP request delivers. `retried` is the part of `all` that is redelivered.
    pub(crate) fn count_received(&self, topic: &str, group: &str, all: Volume, retried: Volume) {
        let counters = self.group(topic, group);
        // Update both under the lock, so that a metrics scrape never counts a retry as a first delivery.
        let mut tables = (retried.messages > 0).then(|| self.tables());
        counters.gets.add(all.messages);
        counters.get_bytes.add(all.bytes);
        let tracked = tables.as_mut().and_then(|tables| tables.groups.get_mut(&(topic.into(), group.into())));
        if let Some(tracked) = tracked.filter(|tracked| Arc::ptr_eq(&tracked.counters, &counters)) {
            tracked.retried.messages += retried.messages;
            tracked.retried.bytes += retried.bytes;
        }
    }

    /// The number of failed deliveries of a topic's messages to a group.
    pub(crate) fn failures(&self, topic: &str, group: &str) -> u64 {
        self.tables().groups.get(&(topic.into(), group.into())).map_or(0, TrackedGroup::failures)
    }

    /// The number of a topic's messages that were delivered to a group.
    pub(crate) fn delivered(&self, topic: &str, group: &str) -> u64 {
        self.tables().groups.get(&(topic.into(), group.into())).map_or(0, |tracked| tracked.counters.gets.sum())
    }

    /// The rates and the day's counts of a topic, over all its groups.
    pub(crate) fn traffic(&self, topic: &str) -> TopicFigures {
        let tables = self.tables();
        let mut figures = TopicFigures::default();
        if let Some(tracked) = tables.topics.get(topic) {
            let stored = tracked.series[0].data(tables.now, &tracked.counters.puts);
            figures.in_per_second = stored.stats_minute.tps;
            figures.in_day = stored.stats_day.sum;
        }
        let groups = tables.groups.range((topic.into(), "".into())..).take_while(|((of, _), _)| &**of == topic);
        for (_, tracked) in groups.filter(|((_, group), _)| &**group != TOOLS_GROUP) {
            let given = tracked.series[0].data(tables.now, &tracked.counters.gets);
            figures.out_per_second += given.stats_minute.tps;
            figures.out_day += given.stats_day.sum;
        }
        figures
    }

    pub(crate) fn all_topics(&self) -> Vec<(Arc<str>, Arc<TopicCounters>)> {
        self.tables().topics.iter().map(|(topic, tracked)| (Arc::clone(topic), Arc::clone(&tracked.counters))).collect()
    }

    pub(crate) fn all_groups(&self) -> Vec<GroupTotals> {
        let tables = self.tables();
        let totals = tables.groups.iter().map(|((topic, group), tracked)| GroupTotals {
            topic: Arc::clone(topic),
            group: Arc::clone(group),
            first: Volume {
                messages: tracked.counters.gets.sum() - tracked.retried.messages,
                bytes: tracked.counters.get_bytes.sum() - tracked.retried.bytes,
            },
            retried: tracked.retried,
            dead_letters: tracked.dead_letters,
            failures: tracked.failures(),
        });
        totals.collect()
    }
}
