//! A latency histogram of fixed size, accurate to 1 %.

/// Longer durations count as this one, a little over an hour.
const NANOS_MAX: u64 = 1 << 42;
const SIGNIFICANT_DIGITS: u8 = 2;

/// A histogram of nanoseconds that also keeps their exact maximum.
#[derive(Clone)]
pub struct Histogram {
    counts: hdrhistogram::Histogram<u64>,
    max: u64,
}

impl Default for Histogram {
    fn default() -> Self {
        let counts = hdrhistogram::Histogram::new_with_max(NANOS_MAX, SIGNIFICANT_DIGITS);
        Histogram { counts: counts.expect("the constant bounds are valid"), max: 0 }
    }
}

impl Histogram {
    /// Adds `count` durations of `nanos`.
    pub fn record(&mut self, nanos: u64, count: u64) {
        self.counts.saturating_record_n(nanos, count);
        self.max = self.max.max(nanos);
    }

    /// The duration at `quantile`, in nanoseconds; 0 if the histogram is empty.
    pub fn quantile(&self, quantile: f64) -> u64 {
        self.counts.value_at_quantile(quantile).min(self.max)
    }

    /// The longest duration.
    pub fn max(&self) -> u64 {
        self.max
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_duration_is_exact_to_one_percent() {
        for nanos in (0..42).flat_map(|bit| [(1 << bit) - 1, 1 << bit, (1 << bit) + 1]) {
            let mut histogram = Histogram::default();
            histogram.record(nanos, 3);
            histogram.record(NANOS_MAX, 1);
            let median = histogram.quantile(0.5);
            assert!((nanos..=nanos + nanos / 100).contains(&median), "{nanos} became {median}");
        }
    }

    #[test]
    fn quantiles() {
        let mut histogram = Histogram::default();
        assert_eq!(histogram.quantile(0.5), 0);
        for nanos in 1..=100 {
            histogram.record(nanos, 1);
        }
        assert_eq!([0.5, 0.99, 0.999, 1.0].map(|q| histogram.quantile(q)), [50, 99, 100, 100]);
        histogram.record(u64::MAX, 100);
        assert_eq!(histogram.quantile(0.4), 80);
        assert_eq!(histogram.max(), u64::MAX);
    }
}
