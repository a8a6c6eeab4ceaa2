//! One sample a minute of each consumer group's lag and each topic's traffic, for the console's charts.
//!
//! The samples are kept by the minute of the wall clock, so that those of several replica groups can be added up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::env::Millis;
use crate::proto::body::reports::{MINUTE_MS, MinuteSample};

const MINUTES: usize = 60;
/// The most group or topic names sampled per metric. A further name gets no samples until another one is dropped.
const NAMES_MAX: usize = 20_000;

/// Values by the name of a group or a topic.
pub(crate) type Values = BTreeMap<Arc<str>, u64>;

/// The values that a master measures once a minute. A missing group or topic has the value 0.
#[derive(Debug, Default)]
pub(crate) struct Reading {
    /// The lag of each consumer group.
    pub lags: Values,
    /// Messages stored in the last minute, by topic.
    pub messages_in: Values,
    /// Messages delivered in the last minute, by topic.
    pub messages_out: Values,
}

/// The samples of the last 60 minutes.
#[derive(Debug, Default)]
pub(crate) struct LastHour {
    /// When each per-minute slot of the ring buffers was written.
    times: BTreeMap<usize, Millis>,
    lags: Rings,
    messages_in: Rings,
    messages_out: Rings,
}

impl LastHour {
    /// Whether the minute of `wall` has no sample yet.
    pub(crate) fn is_due(&self, wall: Millis) -> bool {
        self.times.get(&slot_of(wall)).is_none_or(|at| minute_of(*at) != minute_of(wall))
    }

    /// Stores this minute's sample, replacing the one from an hour ago.
    pub(crate) fn on_reading(&mut self, wall: Millis, reading: Reading) {
        let slot = slot_of(wall);
        self.times.insert(slot, wall);
        self.lags.write(slot, reading.lags);
        self.messages_in.write(slot, reading.messages_in);
        self.messages_out.write(slot, reading.messages_out);
    }

    pub(crate) fn forget_groups(&mut self, deleted: &BTreeSet<&str>) {
        self.lags.forget(deleted);
    }

    pub(crate) fn forget_topics(&mut self, deleted: &BTreeSet<&str>) {
        self.messages_in.forget(deleted);
        self.messages_out.forget(deleted);
    }

    /// The groups that have had a lag.
    pub(crate) fn groups(&self) -> Vec<Arc<str>> {
        self.lags.0.keys().cloned().collect()
    }

    /// The topics that have had traffic.
    pub(crate) fn topics(&self) -> Vec<Arc<str>> {
        let only_read = self.messages_out.0.keys().filter(|topic| !self.messages_in.0.contains_key(*topic));
        self.messages_in.0.keys().chain(only_read).cloned().collect()
    }

    /// The sums over these groups and topics in the hour up to `wall`, oldest first.
    pub(crate) fn samples(&self, wall: Millis, groups: &[Arc<str>], topics: &[Arc<str>]) -> Vec<MinuteSample> {
        let lags = self.lags.sums(groups);
        let messages_in = self.messages_in.sums(topics);
        let messages_out = self.messages_out.sums(topics);
        let mut samples = Vec::new();
        for (&slot, &at) in &self.times {
            let age_minutes = minute_of(wall) - minute_of(at);
            if (0..MINUTES as i64).contains(&age_minutes) {
                samples.push(MinuteSample {
                    at: at.0,
                    lag: lags[slot],
                    messages_in: messages_in[slot],
                    messages_out: messages_out[slot],
                });
            }
        }
        samples.sort_by_key(|sample| sample.at);
        samples
    }
}

fn minute_of(wall: Millis) -> i64 {
    wall.0.div_euclid(MINUTE_MS)
}

fn slot_of(wall: Millis) -> usize {
    minute_of(wall).rem_euclid(MINUTES as i64) as usize
}

/// A ring buffer of per-minute values for each name that has a value above 0. Values saturate at `u32::MAX`.
#[derive(Debug, Default)]
struct Rings(BTreeMap<Arc<str>, Box<[u32; MINUTES]>>);

impl Rings {
    fn write(&mut self, slot: usize, values: Values) {
        self.0.retain(|name, ring| {
            ring[slot] = 0;
            values.get(name).is_some_and(|value| *value > 0) || ring.iter().any(|value| *value > 0)
        });
        for (name, value) in values {
            if value > 0 && (self.0.len() < NAMES_MAX || self.0.contains_key(&name)) {
                let ring = self.0.entry(name).or_insert_with(|| Box::new([0; MINUTES]));
                ring[slot] = u32::try_from(value).unwrap_or(u32::MAX);
            }
        }
    }

    fn forget(&mut self, deleted: &BTreeSet<&str>) {
        for name in deleted {
            self.0.remove(*name);
        }
    }

    fn sums(&self, names: &[Arc<str>]) -> [i64; MINUTES] {
        let mut sums = [0_i64; MINUTES];
        for ring in names.iter().filter_map(|name| self.0.get(name)) {
            for (sum, value) in sums.iter_mut().zip(ring.iter()) {
                *sum += i64::from(*value);
            }
        }
        sums
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(number: i64) -> Millis {
        Millis(number * MINUTE_MS)
    }

    fn values(pairs: &[(&str, u64)]) -> Values {
        pairs.iter().map(|(name, value)| (Arc::<str>::from(*name), *value)).collect()
    }

    fn lagging(pairs: &[(&str, u64)]) -> Reading {
        Reading { lags: values(pairs), ..Reading::default() }
    }

    fn lags(hour: &LastHour, wall: Millis) -> Vec<i64> {
        hour.samples(wall, &hour.groups(), &[]).iter().map(|sample| sample.lag).collect()
    }

    #[test]
    fn the_last_sixty_minutes_are_kept() {
        let mut hour = LastHour::default();
        for number in 1..=100 {
            assert!(hour.is_due(minute(number)));
            hour.on_reading(minute(number), lagging(&[("g", number as u64)]));
            assert!(!hour.is_due(minute(number).plus(MINUTE_MS - 1)));
        }
        assert_eq!(lags(&hour, minute(100)), Vec::from_iter(41..=100_i64));
        assert_eq!(lags(&hour, minute(158)), [99, 100], "the clock has jumped ahead");
        assert_eq!(lags(&hour, minute(42)), [41, 42], "the clock has jumped back");
        for number in 101..=160 {
            hour.on_reading(minute(number), lagging(&[("g", 0)]));
        }
        assert!(hour.groups().is_empty(), "an hour without lag takes no memory");
    }

    #[test]
    fn only_the_given_names_count_and_deleted_ones_go() {
        let mut hour = LastHour::default();
        let reading = Reading {
            lags: values(&[("g", 1), ("h", u64::MAX)]),
            messages_in: values(&[("T", 10), ("U", 20)]),
            messages_out: values(&[("T", 100), ("V", 200)]),
        };
        hour.on_reading(minute(1), reading);
        let own = hour.samples(minute(1), &[Arc::<str>::from("g")], &[Arc::<str>::from("T")])[0];
        assert_eq!((own.lag, own.messages_in, own.messages_out), (1, 10, 100));

        hour.forget_groups(&BTreeSet::from(["g"]));
        hour.forget_topics(&BTreeSet::from(["T"]));
        let rest = hour.samples(minute(1), &hour.groups(), &hour.topics())[0];
        assert_eq!((rest.lag, rest.messages_in, rest.messages_out), (i64::from(u32::MAX), 20, 200));
    }

    #[test]
    fn the_samples_take_at_most_20_mb() {
        let many = |prefix: &str| -> Values {
            (0..=NAMES_MAX).map(|number| (Arc::<str>::from(format!("{prefix}{number}")), 1)).collect()
        };
        let mut hour = LastHour::default();
        for (number, prefix) in [(1, "a"), (2, "b")] {
            let reading = Reading { lags: many(prefix), messages_in: many(prefix), messages_out: many(prefix) };
            hour.on_reading(minute(number), reading);
        }
        let rows = hour.lags.0.len() + hour.messages_in.0.len() + hour.messages_out.0.len();
        assert_eq!(rows, 3 * NAMES_MAX);

        // An upper bound for one row: its ring buffer, 16 bytes of allocator overhead, and three times its map entry,
        // because B-tree nodes are over a third full. Group and topic names are shared `Arc`s, so they are not counted.
        let row_bytes = size_of::<[u32; MINUTES]>() + 16 + 3 * size_of::<(Arc<str>, Box<[u32; MINUTES]>)>();
        assert!(rows * row_bytes <= 20_000_000, "{rows} rows of {row_bytes} bytes");
    }
}
