//! Collects the time series of one Prometheus scrape.
//!
//! A series is encoded soon after it is added. As a structure, with two allocations for each label, it takes several times
//! the memory of its text.

use std::collections::BTreeMap;

use prometheus::TextEncoder;
use prometheus::proto::{Bucket, Counter, Gauge, Histogram, LabelPair, Metric, MetricFamily, MetricType};
use ring::hmac;

use crate::broker::admin::statistics::Distribution;

/// Maximum number of series of one metric. RocketMQ has the same limit.
const SERIES_MAX: usize = 50_000;
/// Series of one metric that are encoded together.
const BATCH: usize = 64;

/// A metric's name and its help text.
pub(crate) type Name = (&'static str, &'static str);
/// Label names and values.
pub(crate) type Labels<'a> = &'a [(&'static str, &'a str)];

/// The labels whose values only a user with a login may see.
const PRIVATE_LABELS: [&str; 3] = ["topic", "consumer_group", "user"];

const DROPPED: Name =
    ("metaq_dropped_series", "Series left out of this response because their metric has more than 50,000.");

/// Metrics that are also exported with a unit suffix. RocketMQ's manual and OTLP exporter use the bare names, and its
/// Prometheus exporter appends the unit, so dashboards use either.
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
    families: BTreeMap<&'static str, Family>,
    common: Vec<LabelPair>,
    /// The key of the pseudonyms, if the values of the [`PRIVATE_LABELS`] are hidden.
    pseudonyms: Option<hmac::Key>,
    dropped: u64,
}

impl Report {
    /// Sets the labels with which all following series begin.
    pub(crate) fn set_common_labels(&mut self, labels: Labels<'_>) {
        self.common = labels.iter().map(pair).collect();
    }

    /// With a key, all following series have pseudonyms for topics, groups and users. The series stay apart, so alerts
    /// on them still fire.
    pub(super) fn set_pseudonyms(&mut self, key: Option<hmac::Key>) {
        self.pseudonyms = key;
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

    /// Adds a histogram. The bounds and the sum of `values` are divided by `unit`.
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
        let family = self.families.entry(name).or_insert_with(|| Family::new((name, help), kind));
        if family.series >= SERIES_MAX {
            self.dropped += 1;
            return;
        }
        let shown = |label @ &(name, value): &(&'static str, &str)| match &self.pseudonyms {
            Some(key) if PRIVATE_LABELS.contains(&name) && !value.is_empty() => pair(&(name, &pseudonym(key, value))),
            _ => pair(label),
        };
        let mut metric = Metric::default();
        metric.set_label(self.common.iter().cloned().chain(labels.iter().map(shown)).collect());
        set_value(&mut metric);
        family.push(metric);
    }

    pub(crate) fn into_text(mut self) -> String {
        self.gauge(DROPPED, &[], self.dropped as f64);
        for family in self.families.values_mut() {
            family.encode_batch();
        }
        let texts = Vec::from_iter(self.families.into_values().flat_map(|family| family.texts).map(|(_, text)| text));
        let mut all = String::with_capacity(texts.iter().map(String::len).sum());
        // Each part is freed as soon as it is copied.
        all.extend(texts);
        all
    }
}

/// The series of one metric.
struct Family {
    /// The series that are not encoded yet.
    batch: MetricFamily,
    /// Each name of the metric, with the text of the encoded series under that name.
    texts: Vec<(String, String)>,
    series: usize,
}

impl Family {
    fn new((name, help): Name, kind: MetricType) -> Family {
        let mut batch = MetricFamily::default();
        batch.set_help(help.to_owned());
        batch.set_field_type(kind);
        let with_unit = WITH_UNIT.iter().find(|(known, _)| *known == name).map(|(_, unit)| format!("{name}_{unit}"));
        let texts = with_unit.into_iter().chain([name.to_owned()]).map(|name| (name, String::new())).collect();
        Family { batch, texts, series: 0 }
    }

    fn push(&mut self, metric: Metric) {
        if self.batch.mut_metric().len() >= BATCH {
            self.encode_batch();
        }
        self.batch.mut_metric().push(metric);
        self.series += 1;
    }

    fn encode_batch(&mut self) {
        for (name, text) in &mut self.texts {
            self.batch.set_name(name.clone());
            let encoded = TextEncoder::new()
                .encode_to_string(std::slice::from_ref(&self.batch))
                .expect("each batch has a name and a series");
            // The `# HELP` and `# TYPE` lines may appear only once.
            let is_first = text.is_empty();
            text.extend(encoded.split_inclusive('\n').skip_while(|line| !is_first && line.starts_with('#')));
        }
        self.batch.mut_metric().clear();
    }
}

fn pseudonym(key: &hmac::Key, name: &str) -> String {
    let digest = hmac::sign(key, name.as_bytes());
    let start = digest.as_ref().first_chunk().expect("a digest has 32 bytes");
    format!("hidden:{:016x}", u64::from_be_bytes(*start))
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
    fn series_become_text_in_batches_under_one_header_for_each_name() {
        let mut report = Report::default();
        let name = "rocketmq_storage_size";
        (0..3 * BATCH).for_each(|n| report.gauge((name, "S."), &[("n", &n.to_string())], 1.0));
        assert_eq!(report.families.get_mut(name).unwrap().batch.mut_metric().len(), BATCH);
        let family = |name: &str| {
            let series = String::from_iter((0..3 * BATCH).map(|n| format!("{name}{{n=\"{n}\"}} 1\n")));
            format!("# HELP {name} S.\n# TYPE {name} gauge\n{series}")
        };
        assert!(report.into_text().ends_with(&(family("rocketmq_storage_size_bytes") + &family(name))));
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
