//! A latency histogram: recorded without a lock, read over about the last minute.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::Distribution;

/// Exclusive upper bounds of the buckets in microseconds. They include those of [`CLASSES`].
const BOUNDS_US: [u64; 23] = [
    50,
    100,
    200,
    500,
    1_000,
    2_000,
    3_000,
    5_000,
    10_000,
    20_000,
    30_000,
    50_000,
    100_000,
    200_000,
    300_000,
    500_000,
    1_000_000,
    2_000_000,
    3_000_000,
    4_000_000,
    5_000_000,
    10_000_000,
    u64::MAX,
];

/// The classes of RocketMQ's `putMessageDistributeTime`, each with its exclusive upper bound in milliseconds.
const CLASSES: [(&str, u64); 13] = [
    ("<=0ms", 1),
    ("0~10ms", 10),
    ("10~50ms", 50),
    ("50~100ms", 100),
    ("100~200ms", 200),
    ("200~500ms", 500),
    ("500ms~1s", 1_000),
    ("1~2s", 2_000),
    ("2~3s", 3_000),
    ("3~4s", 4_000),
    ("4~5s", 5_000),
    ("5~10s", 10_000),
    ("10s~", u64::MAX),
];

/// The number of histogram snapshots that are kept. They are 10 s apart, so the oldest is 60 to 70 s old.
const SAMPLES: usize = 7;

type Counts = [u64; BOUNDS_US.len()];

/// The maximum of all recorded durations.
#[derive(Debug, Default)]
pub(crate) struct Longest(AtomicU64);

impl Longest {
    pub(crate) fn record(&self, took: Duration) {
        let micros = took.as_micros() as u64;
        if micros > self.0.load(Ordering::Relaxed) {
            self.0.fetch_max(micros, Ordering::Relaxed);
        }
    }

    pub(crate) fn get(&self) -> Duration {
        Duration::from_micros(self.0.load(Ordering::Relaxed))
    }
}

/// How long requests took since the start.
#[derive(Debug, Default)]
pub(crate) struct Histogram {
    counts: [AtomicU64; BOUNDS_US.len()],
    sum_us: AtomicU64,
    pub(crate) longest: Longest,
}

impl Histogram {
    /// Records `requests` requests, each with the latency `took`.
    pub(crate) fn record(&self, took: Duration, requests: usize) {
        let micros = took.as_micros() as u64;
        let bucket = BOUNDS_US[..BOUNDS_US.len() - 1].partition_point(|bound| *bound <= micros);
        self.counts[bucket].fetch_add(requests as u64, Ordering::Relaxed);
        self.sum_us.fetch_add(micros.saturating_mul(requests as u64), Ordering::Relaxed);
        self.longest.record(took);
    }

    /// The histogram of all recorded latencies, in microseconds.
    pub(crate) fn distribution(&self) -> Distribution {
        let buckets = BOUNDS_US.into_iter().zip(self.counts()).collect();
        Distribution { buckets, sum: self.sum_us.load(Ordering::Relaxed) }
    }

    fn counts(&self) -> Counts {
        self.counts.each_ref().map(|count| count.load(Ordering::Relaxed))
    }
}

/// Earlier states of a [`Histogram`].
#[derive(Debug)]
pub(super) struct History(VecDeque<Counts>);

impl Default for History {
    fn default() -> History {
        History(VecDeque::from([Counts::default()]))
    }
}

impl History {
    /// Takes a snapshot of the histogram. Call it every 10 s.
    pub(super) fn on_tick(&mut self, histogram: &Histogram) {
        if self.0.len() == SAMPLES {
            self.0.pop_front();
        }
        self.0.push_back(histogram.counts());
    }

    /// The latencies recorded since the oldest snapshot.
    pub(super) fn recent(&self, histogram: &Histogram) -> Latencies {
        let now = histogram.counts();
        let before = self.0[0];
        Latencies { counts: std::array::from_fn(|at| now[at] - before[at]), longest: histogram.longest.get() }
    }
}

/// The latencies of about the last minute.
#[derive(Debug)]
pub(crate) struct Latencies {
    counts: Counts,
    longest: Duration,
}

impl Latencies {
    /// The milliseconds that this share of the requests stayed below, interpolated within a bucket; 0 without requests.
    pub(crate) fn quantile_ms(&self, share: f64) -> f64 {
        let mut rank = self.counts.iter().sum::<u64>() as f64 * share;
        let mut lower = 0;
        for (count, bound) in self.counts.into_iter().zip(BOUNDS_US) {
            if count > 0 && rank <= count as f64 {
                let width = bound.min(self.longest.as_micros() as u64).saturating_sub(lower);
                return (lower as f64 + width as f64 * rank / count as f64) / 1000.0;
            }
            rank -= count as f64;
            lower = bound;
        }
        0.0
    }

    /// Formats the latencies as `[<=0ms]:12 [0~10ms]:3 …`, which rocketmq-exporter parses.
    pub(crate) fn distribution(&self) -> String {
        let mut buckets = self.counts.into_iter().zip(BOUNDS_US).peekable();
        let class = |(name, bound_ms): (&str, u64)| {
            let within = std::iter::from_fn(|| buckets.next_if(|(_, bound)| *bound <= bound_ms.saturating_mul(1000)));
            format!("[{name}]:{} ", within.map(|(count, _)| count).sum::<u64>())
        };
        CLASSES.map(class).concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_and_classes_of_known_latencies() {
        let histogram = Histogram::default();
        let mut history = History::default();
        histogram.record(Duration::from_micros(70), 980);
        histogram.record(Duration::from_millis(40), 18);
        histogram.record(Duration::from_secs(12), 2);
        let recent = history.recent(&histogram);
        assert!((0.05..0.1).contains(&recent.quantile_ms(0.5)));
        assert!((30.0..50.0).contains(&recent.quantile_ms(0.99)));
        assert!((10_000.0..=12_000.0).contains(&recent.quantile_ms(0.999)));
        assert_eq!(
            recent.distribution(),
            "[<=0ms]:980 [0~10ms]:0 [10~50ms]:18 [50~100ms]:0 [100~200ms]:0 [200~500ms]:0 [500ms~1s]:0 [1~2s]:0 \
             [2~3s]:0 [3~4s]:0 [4~5s]:0 [5~10s]:0 [10s~]:2 "
        );
        (0..6).for_each(|_| history.on_tick(&histogram));
        assert!(history.recent(&histogram).quantile_ms(0.99) > 0.0, "kept for a minute");
        history.on_tick(&histogram);
        assert_eq!(history.recent(&histogram).quantile_ms(0.99), 0.0);
        assert_eq!(histogram.longest.get(), Duration::from_secs(12), "the maximum is since the start");
    }
}
