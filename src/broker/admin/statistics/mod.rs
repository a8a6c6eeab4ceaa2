//! Send and consume statistics by topic and consumer group, over the last minute, hour and day.
//!
//! Sessions cache the counters of their topics and groups, and update them without a lock. [`Statistics::on_tick`]
//! samples them.

mod latency;
mod rates;
mod requests;
mod series;
mod totals;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use super::last_hour::Values;
use crate::env::Millis;
use crate::proto::body::BrokerStatsData;
use crate::proto::message::system;

pub use rates::Rates;
pub use series::Counter;

pub(crate) use latency::Histogram;
pub(crate) use requests::{Protocol, Requests};
pub(crate) use totals::{BatchSizes, Distribution, Sizes, Volume};

use latency::{History, Latencies};
use rates::Rate;
use series::{MINUTE_STEP_MS, Series};

const DAY_MS: i64 = 86_400_000;

#[derive(Debug, Default)]
pub struct TopicCounters {
    /// Messages stored (`TOPIC_PUT_NUMS`).
    pub puts: Counter,
    /// Bytes stored (`TOPIC_PUT_SIZE`).
    pub put_bytes: Counter,
}

/// The counters of one consumer group in one topic.
#[derive(Debug, Default)]
pub struct GroupCounters {
    /// Messages read (`GROUP_GET_NUMS`).
    pub gets: Counter,
    /// Bytes read (`GROUP_GET_SIZE`).
    pub get_bytes: Counter,
    /// Total time of the reads in milliseconds (`GROUP_GET_LATENCY`).
    pub get_latency: Counter,
    /// Messages that consumers sent back for a retry (`SNDBCK_PUT_NUMS`).
    pub send_backs: Counter,
}

/// The counters of the whole broker.
#[derive(Debug, Default)]
pub struct BrokerCounters {
    /// Messages stored (`BROKER_PUT_NUMS`).
    pub puts: Counter,
    /// Messages read (`BROKER_GET_NUMS`).
    pub gets: Counter,
    /// Pulls that returned messages.
    pub found: Counter,
    /// Pulls that returned no message.
    pub missed: Counter,
    /// Messages that could not be stored.
    pub failed_puts: Counter,
    /// Timed messages that were loaded into the timer.
    pub timed_in: Counter,
    /// Messages that the timer delivered.
    pub timed_out: Counter,
}

/// The broker's rates, each over 10 s, 60 s and 600 s.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BrokerRates {
    /// Messages stored.
    pub puts: Rates,
    /// Pulls that returned messages.
    pub found: Rates,
    /// Pulls that returned no message.
    pub missed: Rates,
    /// Messages read.
    pub transferred: Rates,
    /// Timed messages that were loaded into the timer.
    pub timed_in: Rates,
    /// Messages that the timer delivered.
    pub timed_out: Rates,
}

/// A running total's value at the last two midnights and now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DayTotals {
    /// The total at the beginning of yesterday.
    pub yesterday_morning: u64,
    /// The total at the beginning of today.
    pub today_morning: u64,
    /// The current total.
    pub now: u64,
}

/// All statistics of a broker. `now` is monotonic time.
#[derive(Debug)]
pub struct Statistics {
    pub broker: BrokerCounters,
    /// From a send's hand-over to the log writer until its response, including the waits for fsync and slaves.
    pub(crate) put_latency: Histogram,
    /// The read latency of pulls that returned messages.
    pub(crate) get_latency: Histogram,
    pub(crate) requests: Requests,
    pub(crate) sizes: Sizes,
    /// Transactions that were committed.
    pub(crate) commits: Counter,
    /// Transactions that were rolled back.
    pub(crate) rollbacks: Counter,
    /// The value of `msgTraceTopicName`. This topic is treated as a system topic, whatever its name.
    trace_topic: String,
    tables: Mutex<Tables>,
}

#[derive(Debug)]
struct Tables {
    now: Millis,
    limit: usize,
    topics: BTreeMap<Arc<str>, TrackedTopic>,
    groups: BTreeMap<(Arc<str>, Arc<str>), TrackedGroup>,
    broker: [Series; 2],
    rates: [Rate; 6],
    day: i64,
    puts: DayTotals,
    gets: DayTotals,
    /// Messages read from system topics by groups that were deleted since.
    deleted_system_gets: u64,
    /// The messages that the log got on the day on which this broker became the master, and that it has not counted.
    inherited_puts: Option<u64>,
    put_latency: History,
    next_sample: Millis,
}

#[derive(Debug)]
struct TrackedTopic {
    counters: Arc<TopicCounters>,
    series: [Series; 2],
    is_system: bool,
}

#[derive(Debug)]
struct TrackedGroup {
    counters: Arc<GroupCounters>,
    series: [Series; 4],
    dead_letters: u64,
    /// The part of the group's reads that were POP redeliveries.
    retried: Volume,
    is_system: bool,
}

impl Statistics {
    /// Creates empty statistics that track at most `limit` topics and `limit` pairs of topic and group. Traffic of
    /// further ones appears only in the broker-wide counters.
    pub fn new(now: Millis, limit: usize) -> Statistics {
        let broker = BrokerCounters::default();
        let series = [&broker.puts, &broker.gets].map(|counter| Series::new(now, counter));
        let tables = Tables {
            now,
            limit,
            topics: BTreeMap::new(),
            groups: BTreeMap::new(),
            broker: series,
            rates: Default::default(),
            day: 0,
            puts: DayTotals::default(),
            gets: DayTotals::default(),
            deleted_system_gets: 0,
            inherited_puts: None,
            put_latency: History::default(),
            next_sample: now.plus(MINUTE_STEP_MS),
        };
        Statistics {
            broker,
            put_latency: Default::default(),
            get_latency: Default::default(),
            requests: Requests::default(),
            sizes: Default::default(),
            commits: Default::default(),
            rollbacks: Default::default(),
            trace_topic: Default::default(),
            tables: Mutex::new(tables),
        }
    }

    /// Sets the name of the trace topic, which is treated as a system topic.
    pub(crate) fn with_trace_topic(self, topic: &str) -> Statistics {
        Statistics { trace_topic: topic.to_owned(), ..self }
    }

    pub(crate) fn is_system(&self, topic: &str) -> bool {
        system::is_system_topic(topic) || topic == self.trace_topic
    }

    /// Returns the counters of a topic, creating them if needed. The caller caches and updates them.
    pub fn topic(&self, topic: &str) -> Arc<TopicCounters> {
        let mut tables = self.tables();
        let now = tables.now;
        let full = tables.topics.len() >= tables.limit;
        if let Some(tracked) = tables.topics.get(topic) {
            return tracked.counters.clone();
        }
        let counters = Arc::<TopicCounters>::default();
        if !full {
            let series = [&counters.puts, &counters.put_bytes].map(|counter| Series::new(now, counter));
            tables.topics.insert(
                topic.into(),
                TrackedTopic { counters: counters.clone(), series, is_system: self.is_system(topic) },
            );
        }
        counters
    }

    /// Returns the counters of a group in a topic, creating them if needed. The caller caches and updates them.
    pub fn group(&self, topic: &str, group: &str) -> Arc<GroupCounters> {
        let mut tables = self.tables();
        let now = tables.now;
        let full = tables.groups.len() >= tables.limit;
        let key = (Arc::from(topic), Arc::from(group));
        if let Some(tracked) = tables.groups.get(&key) {
            return tracked.counters.clone();
        }
        let counters = Arc::<GroupCounters>::default();
        if !full {
            let series = counters.all().map(|counter| Series::new(now, counter));
            tables.groups.insert(
                key,
                TrackedGroup {
                    counters: counters.clone(),
                    series,
                    dead_letters: 0,
                    retried: Volume::default(),
                    is_system: self.is_system(topic),
                },
            );
        }
        counters
    }

    /// Drops the statistics of a deleted topic. Updates to counters that a caller still holds are ignored.
    #[cfg(test)]
    pub fn forget_topic(&self, topic: &str) {
        self.forget_topics(&BTreeSet::from([topic]));
    }

    pub(crate) fn forget_topics(&self, deleted: &BTreeSet<&str>) {
        let mut tables = self.tables();
        deleted.iter().for_each(|topic| drop(tables.topics.remove(*topic)));
        tables.groups.retain(|(of, _), _| !deleted.contains(&**of));
    }

    /// Drops the statistics of a deleted group.
    #[cfg(test)]
    pub fn forget_group(&self, group: &str) {
        self.forget_groups(&BTreeSet::from([group]));
    }

    pub(crate) fn forget_groups(&self, deleted: &BTreeSet<&str>) {
        let Tables { groups, deleted_system_gets, .. } = &mut *self.tables();
        groups.retain(|(_, of), tracked| {
            if deleted.contains(&**of) && tracked.is_system {
                *deleted_system_gets += tracked.counters.gets.sum();
            }
            !deleted.contains(&**of)
        });
    }

    /// Samples the counters. Call it every second. `day` is the number of the local day: when it changes, the daily
    /// totals roll over.
    #[cfg(feature = "internals")]
    pub fn on_tick(&self, now: Millis, day: i64) {
        if self.sample_broker(now, day).is_some() {
            self.sample_rows(now);
        }
    }

    /// Samples the broker-wide counters: the first part of [`Statistics::on_tick`]. If [`Statistics::sample_rows`] is
    /// due too, returns the number of tracked topics and pairs of topic and group.
    pub(crate) fn sample_broker(&self, now: Millis, day: i64) -> Option<usize> {
        let broker = &self.broker;
        let mut tables = self.tables();
        tables.now = now;
        if day != tables.day {
            tables.new_day(broker, day);
        }
        let growing = [
            broker.puts.sum(),
            broker.found.calls(),
            broker.missed.calls(),
            broker.gets.sum(),
            broker.timed_in.sum(),
            broker.timed_out.sum(),
        ];
        tables.rates.iter_mut().zip(growing).for_each(|(rate, value)| rate.note(now, value));
        if now < tables.next_sample {
            return None;
        }
        tables.next_sample = now.plus(MINUTE_STEP_MS);
        tables.put_latency.on_tick(&self.put_latency);
        for (series, counter) in tables.broker.iter_mut().zip([&broker.puts, &broker.gets]) {
            series.on_tick(now, counter);
        }
        Some(tables.topics.len() + tables.groups.len())
    }

    /// Samples the counters of topics and groups.
    pub(crate) fn sample_rows(&self, now: Millis) {
        self.in_steps(
            |tables| &mut tables.topics,
            |_, TrackedTopic { counters, series, .. }| {
                series.iter_mut().zip(counters.all()).for_each(|(series, counter)| series.on_tick(now, counter));
            },
        );
        self.in_steps(
            |tables| &mut tables.groups,
            |_, TrackedGroup { counters, series, .. }| {
                series.iter_mut().zip(counters.all()).for_each(|(series, counter)| series.on_tick(now, counter));
            },
        );
    }

    /// The number of topics, and of pairs of topic and group.
    pub(crate) fn rows(&self) -> usize {
        let tables = self.tables();
        tables.topics.len() + tables.groups.len()
    }

    /// Messages stored, and messages read, in the last minute by topic. System topics and reads by admin tools are left
    /// out.
    pub(crate) fn last_minute(&self) -> (Values, Values) {
        let in_a_minute = |series: &Series| (series.rate() * 60.0).round() as u64;
        let mut stored = Values::new();
        self.in_steps(
            |tables| &mut tables.topics,
            |topic: &Arc<str>, tracked: &mut TrackedTopic| {
                if !tracked.is_system {
                    stored.insert(Arc::clone(topic), in_a_minute(&tracked.series[0]));
                }
            },
        );
        let mut read = Values::new();
        self.in_steps(
            |tables| &mut tables.groups,
            |key: &(Arc<str>, Arc<str>), tracked: &mut TrackedGroup| {
                let (topic, group) = key;
                if !tracked.is_system && &**group != system::TOOLS_GROUP {
                    *read.entry(Arc::clone(topic)).or_default() += in_a_minute(&tracked.series[0]);
                }
            },
        );
        (stored, read)
    }

    /// Visits all entries of a table, releasing the lock after every few.
    fn in_steps<K: Ord + Clone, V>(
        &self,
        table: impl Fn(&mut Tables) -> &mut BTreeMap<K, V>,
        mut visit: impl FnMut(&K, &mut V),
    ) {
        const ROWS_IN_A_STEP: usize = 128;
        let mut from = Unbounded;
        loop {
            let mut tables = self.tables();
            let mut last = None;
            for (key, row) in table(&mut tables).range_mut((from, Unbounded)).take(ROWS_IN_A_STEP) {
                visit(key, row);
                last = Some(key);
            }
            let Some(last) = last else { return };
            from = Excluded(last.clone());
        }
    }

    /// The statistics for VIEW_BROKER_STATS_DATA. `key` is the topic's name for a topic's statistics, `topic@group` for
    /// a group's, and the cluster's name for the broker's.
    pub fn view(&self, name: &str, key: &str, cluster: &str) -> Option<BrokerStatsData> {
        let tables = self.tables();
        let topic = |index: usize| {
            let TrackedTopic { counters, series, .. } = tables.topics.get(key)?;
            Some(series[index].data(tables.now, counters.all()[index]))
        };
        let group = |index: usize| {
            let (topic, group) = key.split_once('@')?;
            let TrackedGroup { counters, series, .. } = tables.groups.get(&(topic.into(), group.into()))?;
            Some(series[index].data(tables.now, counters.all()[index]))
        };
        let counters = [&self.broker.puts, &self.broker.gets];
        let broker = |index: usize| (key == cluster).then(|| tables.broker[index].data(tables.now, counters[index]));
        match name {
            "TOPIC_PUT_NUMS" => topic(0),
            "TOPIC_PUT_SIZE" => topic(1),
            "GROUP_GET_NUMS" => group(0),
            "GROUP_GET_SIZE" => group(1),
            "GROUP_GET_LATENCY" => group(2),
            "SNDBCK_PUT_NUMS" => group(3),
            "BROKER_PUT_NUMS" => broker(0),
            "BROKER_GET_NUMS" => broker(1),
            _ => None,
        }
    }

    /// Messages stored per second in a topic, over the last minute.
    pub fn put_rate(&self, topic: &str) -> f64 {
        self.tables().topics.get(topic).map_or(0.0, |tracked| tracked.series[0].rate())
    }

    /// Whether a message was stored in the topic since the start.
    pub(crate) fn has_puts(&self, topic: &str) -> bool {
        self.tables().topics.get(topic).is_some_and(|tracked| tracked.counters.puts.sum() > 0)
    }

    /// Messages read per second by a group in a topic, over the last minute.
    pub fn get_rate(&self, topic: &str, group: &str) -> f64 {
        self.tables().groups.get(&(topic.into(), group.into())).map_or(0.0, |tracked| tracked.series[0].rate())
    }

    pub fn rates(&self) -> BrokerRates {
        let [puts, found, missed, transferred, timed_in, timed_out] = self.tables().rates.each_ref().map(Rate::rates);
        BrokerRates { puts, found, missed, transferred, timed_in, timed_out }
    }

    /// The put latencies of about the last minute.
    pub(crate) fn recent_put_latencies(&self) -> Latencies {
        self.tables().put_latency.recent(&self.put_latency)
    }

    /// Messages stored, and messages read, by day. As in RocketMQ, system topics do not count: traces are left out, and a
    /// delayed or transactional message counts once, when it reaches its own topic.
    pub fn day_totals(&self) -> (DayTotals, DayTotals) {
        let tables = self.tables();
        let [puts, gets] = tables.without_system_topics(&self.broker);
        let until = |now: u64, totals: DayTotals| DayTotals { now: now.max(totals.today_morning), ..totals };
        (until(puts, tables.puts), until(gets, tables.gets))
    }

    /// The messages that this broker has counted today; `None` once it has [inherited](Statistics::inherit) the others.
    pub(crate) fn own_puts_today(&self) -> Option<u64> {
        let (puts, _) = self.day_totals();
        self.tables().inherited_puts.is_none().then_some(puts.now - puts.today_morning)
    }

    /// Adds the messages of today from before a restart or an election.
    pub(crate) fn inherit(&self, puts: u64) {
        self.tables().inherited_puts = Some(puts);
    }

    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock()
    }
}

/// The number of the local day, for [`Statistics::on_tick`].
pub fn local_day(wall: Millis, utc_offset_seconds: i32) -> i64 {
    wall.plus(i64::from(utc_offset_seconds) * 1000).0.div_euclid(DAY_MS)
}

/// When that day began.
pub(crate) fn midnight(day: i64, utc_offset_seconds: i32) -> Millis {
    Millis(day * DAY_MS - i64::from(utc_offset_seconds) * 1000)
}

impl Tables {
    /// Messages stored and read since the start, without system topics. Their counts are subtracted from the
    /// broker-wide totals here, so that sends and pulls need not update a second counter.
    fn without_system_topics(&self, broker: &BrokerCounters) -> [u64; 2] {
        let puts = self.topics.values().filter(|topic| topic.is_system).map(|topic| topic.counters.puts.sum());
        let gets = self.groups.values().filter(|group| group.is_system).map(|group| group.counters.gets.sum());
        let puts = puts.sum::<u64>();
        let gets = gets.sum::<u64>() + self.deleted_system_gets;
        let inherited = self.inherited_puts.unwrap_or(0);
        [broker.puts.sum().saturating_sub(puts) + inherited, broker.gets.sum().saturating_sub(gets)]
    }

    fn new_day(&mut self, broker: &BrokerCounters, day: i64) {
        // `day` is 0 until the first tick. That tick only records the day, and does not roll the daily totals over.
        if self.day != 0 {
            let [puts, gets] = self.without_system_topics(broker);
            for (totals, now) in [(&mut self.puts, puts), (&mut self.gets, gets)] {
                totals.yesterday_morning = totals.today_morning;
                totals.today_morning = now;
            }
        }
        self.day = day;
    }
}

impl TopicCounters {
    fn all(&self) -> [&Counter; 2] {
        [&self.puts, &self.put_bytes]
    }
}

impl GroupCounters {
    fn all(&self) -> [&Counter; 4] {
        [&self.gets, &self.get_bytes, &self.get_latency, &self.send_backs]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_keys() {
        let statistics = Statistics::new(Millis(0), 10);
        statistics.topic("T").puts.add(30);
        statistics.topic("T").put_bytes.add(600);
        statistics.group("T", "g").gets.add(20);
        statistics.broker.puts.add(30);
        for second in 1..=10 {
            statistics.on_tick(Millis(second * 1000), 1);
        }
        let sum = |name, key| statistics.view(name, key, "C").map(|data| data.stats_minute.sum);
        assert_eq!(sum("TOPIC_PUT_NUMS", "T"), Some(30));
        assert_eq!(sum("TOPIC_PUT_SIZE", "T"), Some(600));
        assert_eq!(sum("GROUP_GET_NUMS", "T@g"), Some(20));
        assert_eq!(sum("SNDBCK_PUT_NUMS", "T@g"), Some(0));
        assert_eq!(sum("BROKER_PUT_NUMS", "C"), Some(30));
        for (name, key) in [("TOPIC_PUT_NUMS", "U"), ("GROUP_GET_NUMS", "T"), ("BROKER_PUT_NUMS", "D"), ("X", "T")] {
            assert_eq!(sum(name, key), None, "{name} {key}");
        }
        assert_eq!((statistics.put_rate("T"), statistics.get_rate("T", "g")), (3.0, 2.0));
        let (stored, read) = statistics.last_minute();
        assert_eq!((stored["T"], read["T"]), (180, 120));
        statistics.forget_group("g");
        assert_eq!((statistics.put_rate("T"), statistics.get_rate("T", "g")), (3.0, 0.0));
        statistics.forget_topic("T");
        assert_eq!(statistics.put_rate("T"), 0.0);
    }

    #[test]
    fn topics_and_groups_are_bounded() {
        let statistics = Statistics::new(Millis(0), 1);
        for topic in ["T", "U"] {
            statistics.topic(topic).puts.add(1);
            statistics.group(topic, "g").gets.add(1);
        }
        assert!(statistics.view("TOPIC_PUT_NUMS", "T", "C").is_some());
        assert!(statistics.view("TOPIC_PUT_NUMS", "U", "C").is_none());
        assert!(statistics.view("GROUP_GET_NUMS", "U@g", "C").is_none());
    }

    #[test]
    fn days_begin_at_local_midnight() {
        let hour = 3_600_000;
        assert_eq!(local_day(Millis(23 * hour), 0), 0);
        assert_eq!(local_day(Millis(23 * hour), 3600), 1);
        assert_eq!(local_day(Millis(hour), -7200), -1);
        let statistics = Statistics::new(Millis(0), 1);
        for day in 5..8 {
            statistics.on_tick(Millis(day), day);
            statistics.broker.puts.add(10);
        }
        let (puts, gets) = statistics.day_totals();
        assert_eq!(puts, DayTotals { yesterday_morning: 10, today_morning: 20, now: 30 });
        assert_eq!(gets, DayTotals::default());
    }
}
