//! Collects the time series of one Prometheus scrape.

use std::collections::BTreeMap;

use prometheus::proto::{Bucket, Counter, Gauge, Histogram, LabelPair, Metric, MetricFamily, MetricType};
use prometheus::TextEncoder;

use crate::broker::admin::statistics::Distribution;

/// Series of one metric, at most. RocketMQ has the same limit.
const SERIES_MAX: usize = 50_000;

/// A metric's name and its help text.
pub(crate) type Name = (&'static str, &'static str);
/// Names and values.
pub(crate) type Labels<'a> = &'a [(&'static str, &'a str)];

const DROPPED: Name = ("metaq_dropped_series", "Series left out of this response because their metric has too many.");

/// RocketMQ's manual and its OTLP exporter use these names. Its Prometheus exporter appends the unit, so boards have either.
const WITH_UNIT: [(&str, &str); 5] = [
    ("rocketmq_consumer_lag_latency", "milliseconds"),
    ("rocketmq_consumer_queueing_latency", "milliseconds"),
    ("rocketmq_rpc_latency", "milliseconds"),
    ("rocketmq_storage_message_reserve_time", "milliseconds"),
    ("rocketmq_storage_size", "bytes"),
];

/// Series by metric.
#[derive(Default)]
pub(crate) struct Report {
    families: BTreeMap<&'static str, MetricFamily>,
    common: Vec<LabelPair>,
    dropped: u64,
}

impl Report {
    /// The labels that all following series begin with.
    pub(crate) fn set_common_labels(&mut self, labels: Labels<'_>) {
        self.common = labels.iter().map(pair).collect();
    }

    pub(crate) fn gauge(&mut self, name: Name, labels: Labels<'_>, value: f64) {
        let mut gauge = Gauge::default();
        gauge.set_value(value);
        self.add(name, MetricType::GAUGE, labels, |metric| metric.set_gauge(gauge));
    }

    pub(crate) fn counter(&mut self, name: Name, labels: Labels<'_>, value: f64) {
        let mut counter = Counter::default();
        counter.set_value(value);
        self.add(name, MetricType::COUNTER, labels, |metric| metric.set_counter(counter));
    }

    /// `unit` is the metric's unit in those of `values`.
    pub(crate) fn histogram(&mut self, name: Name, labels: Labels<'_>, values: &Distribution, unit: f64) {
        let mut histogram = Histogram::default();
        let mut buckets = Vec::new();
        let mut total = 0;
        for (bound, count) in &values.buckets {
            total += count;
            // The encoder adds `+Inf`.
            if *bound < u64::MAX {
                let mut bucket = Bucket::default();
                bucket.set_upper_bound(*bound as f64 / unit);
                bucket.set_cumulative_count(total);
                buckets.push(bucket);
            }
        }
        histogram.set_bucket(buckets);
        histogram.set_sample_count(total);
        histogram.set_sample_sum(values.sum as f64 / unit);
        self.add(name, MetricType::HISTOGRAM, labels, |metric| metric.set_histogram(histogram));
    }

    fn add(&mut self, (name, help): Name, kind: MetricType, labels: Labels<'_>, set_value: impl FnOnce(&mut Metric)) {
        let family = self.families.entry(name).or_insert_with(|| {
            let mut family = MetricFamily::default();
            family.set_name(name.to_owned());
            family.set_help(help.to_owned());
            family.set_field_type(kind);
            family
        });
        if family.mut_metric().len() >= SERIES_MAX {
            self.dropped += 1;
            return;
        }
        let mut metric = Metric::default();
        metric.set_label(self.common.iter().cloned().chain(labels.iter().map(pair)).collect());
        set_value(&mut metric);
        family.mut_metric().push(metric);
    }

    pub(crate) fn into_text(mut self) -> String {
        self.gauge(DROPPED, &[], self.dropped as f64);
        let mut families = Vec::new();
        for (name, family) in self.families {
            if let Some((_, unit)) = WITH_UNIT.iter().find(|(known, _)| *known == name) {
                let mut copy = family.clone();
                copy.set_name(format!("{name}_{unit}"));
                families.push(copy);
            }
            families.push(family);
        }
        TextEncoder::new().encode_to_string(&families).expect("each family has a name and a series")
    }
}

fn pair((name, value): &(&'static str, &str)) -> LabelPair {
    let mut pair = LabelPair::default();
    pair.set_name((*name).to_owned());
    pair.set_value((*value).to_owned());
    pair
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_stay_text_and_series_are_bounded() {
        let mut report = Report::default();
        report.gauge(("a", "A."), &[("group", "x\"} 1\n\\")], 2.0);
        (0..SERIES_MAX + 3).for_each(|n| report.counter(("b", "B."), &[("n", &n.to_string())], 1.0));
        let text = report.into_text();
        assert!(text.contains(r#"a{group="x\"} 1\n\\"} 2"#) && text.ends_with("metaq_dropped_series 3\n"));
    }

    #[test]
    fn buckets_are_cumulative() {
        let mut report = Report::default();
        let values = Distribution { buckets: vec![(500, 1), (2000, 2), (u64::MAX, 4)], sum: 9000 };
        report.histogram(("h", "H."), &[], &values, 1000.0);
        let lines = "h_bucket{le=\"0.5\"} 1\nh_bucket{le=\"2\"} 3\nh_bucket{le=\"+Inf\"} 7\nh_sum 9\nh_count 7\n";
        assert!(report.into_text().contains(lines));
    }
}
