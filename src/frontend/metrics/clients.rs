//! Metrics by topic, group and client.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::report::{Name, Report};
use crate::broker::clients::Connection;
use crate::frontend::Backend;
use crate::ops::admin::progress::{Wanted, progress_of};
use crate::proto::body::ConsumeType;
use crate::proto::message::{names, system};
use crate::proto::remoting::version;

const MESSAGES_IN: Name = (
    "rocketmq_messages_in_total",
    "Messages stored, by topic. A delayed or transactional message counts when it is delivered to its topic.",
);
const BYTES_IN: Name = ("rocketmq_throughput_in_total", "Bytes of the stored records.");
const MESSAGES_OUT: Name = (
    "rocketmq_messages_out_total",
    "Messages that consumers pulled or received, by topic and group. Retry topics are left out.",
);
const BYTES_OUT: Name = ("rocketmq_throughput_out_total", "Bytes of the pulled records.");
const DEAD_LETTERS: Name = ("rocketmq_send_to_dlq_messages_total", "New dead letters, by topic and group.");
const LAG: Name = (
    "rocketmq_consumer_lag_messages",
    "Messages that the group has not committed or acknowledged, by topic and group.",
);
const LAG_AGE: Name = ("rocketmq_consumer_lag_latency", "Age of the oldest uncommitted message, in ms.");
const IN_FLIGHT: Name =
    ("rocketmq_consumer_inflight_messages", "Messages delivered and not committed or acknowledged.");
const READY: Name = ("rocketmq_consumer_ready_messages", "Messages not pulled yet.");
const READY_AGE: Name = ("rocketmq_consumer_queueing_latency", "Age of the oldest message not pulled yet, in ms.");
const FAILURES: Name =
    ("metaq_consumer_failures_total", "Messages that the group sent back, or that POP delivered again.");
const RETRIES: Name = ("metaq_consumer_retry_waiting_messages", "Failed messages that wait for their next delivery.");
const MISSED: Name = (
    "metaq_consumer_missed_messages",
    "Messages that the group was owed and never got, by cause, until they are redelivered or dismissed.",
);
const PAUSED: Name = ("metaq_consumer_paused", "1 for a group that is paused.");
const RATE: Name = ("metaq_consumer_rate_limit", "Messages a second that the group may get from all brokers together.");
const PRODUCERS: Name = ("rocketmq_producer_connections", "Producer connections, once for each of their groups.");
const CONSUMERS: Name = ("rocketmq_consumer_connections", "Connections of the group's members.");

pub(super) fn add(report: &mut Report, backend: &Backend) {
    traffic(report, backend);
    lag(report, backend);
    misses(report, backend);
    connections(report, backend);
}

fn flag(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}

/// Adds the traffic metrics. As in RocketMQ, retry and dead-letter topics are left out, but a dead letter whose
/// original topic is unknown is counted under them.
fn traffic(report: &mut Report, Backend { node, tables, .. }: &Backend) {
    let statistics = &node.statistics;
    let is_traffic = |topic: &str| !names::is_retry_topic(topic) && !names::is_dlq_topic(topic);
    for (topic, counters) in statistics.all_topics().iter().filter(|(topic, _)| is_traffic(topic)) {
        let view = tables.topic_directory.get(topic);
        let kind = view.as_ref().and_then(|view| view.config().attributes.get("message.type"));
        let kind = kind.map_or_else(|| "normal".to_owned(), |kind| kind.to_lowercase());
        let labels = [("topic", &**topic), ("message_type", &kind), ("is_system", flag(statistics.is_system(topic)))];
        report.counter(MESSAGES_IN, &labels, counters.puts.sum() as f64);
        report.counter(BYTES_IN, &labels, counters.put_bytes.sum() as f64);
    }
    for totals in statistics.all_groups().iter().filter(|it| is_traffic(&it.topic) || it.dead_letters > 0) {
        let is_system = statistics.is_system(&totals.topic) || system::is_system_group(&totals.group);
        let labels = [("topic", &*totals.topic), ("consumer_group", &totals.group), ("is_system", flag(is_system))];
        report.counter(DEAD_LETTERS, &labels, totals.dead_letters as f64);
        if !is_traffic(&totals.topic) {
            continue;
        }
        for (is_retry, volume) in [(false, totals.first), (true, totals.retried)] {
            if !is_retry || volume.messages > 0 {
                let labels = [&labels[..], &[("is_retry", flag(is_retry))]].concat();
                report.counter(MESSAGES_OUT, &labels, volume.messages as f64);
                report.counter(BYTES_OUT, &labels, volume.bytes as f64);
            }
        }
        report.counter(FAILURES, &labels, totals.failures as f64);
    }
}

/// Only masters report lag, so that a sum over brokers counts it once.
fn lag(report: &mut Report, Backend { node, log, tables, retries, .. }: &Backend) {
    if node.role.is_slave() {
        return;
    }
    for (group, waiting) in retries.count(node, log, tables, None) {
        report.gauge(RETRIES, &[("consumer_group", &group)], waiting as f64);
    }
    let groups = Vec::from_iter(tables.groups().iter().map(|group| (Arc::clone(group.name()), group.limit())));
    for (group, limit) in groups {
        if limit.is_paused {
            report.gauge(PAUSED, &[("consumer_group", &group)], 1.0);
        }
        if let Some(rate) = limit.rate {
            report.gauge(RATE, &[("consumer_group", &group)], f64::from(rate));
        }
        for progress in progress_of(tables, &log.store, &group, Wanted::All) {
            let topic = progress.topic();
            let lag = progress.lag(&log.store, node.wall());
            let labels = [
                ("consumer_group", &*group),
                ("topic", topic),
                ("is_retry", flag(names::is_retry_topic(topic))),
                ("is_system", flag(node.statistics.is_system(topic) || system::is_system_group(&group))),
            ];
            for (name, value) in [
                (LAG, lag.in_flight + lag.ready),
                (LAG_AGE, lag.age_ms),
                (IN_FLIGHT, lag.in_flight),
                (READY, lag.ready),
                (READY_AGE, lag.ready_age_ms),
            ] {
                report.gauge(name, &labels, value as f64);
            }
        }
    }
}

/// Adds the metrics of missed messages, only at a master: slaves have a copy, which a sum over brokers would count
/// again.
fn misses(report: &mut Report, Backend { node, tables, .. }: &Backend) {
    if node.role.is_slave() {
        return;
    }
    let counts = tables.offsets().miss_counts();
    for ((group, topic, cause), messages) in counts {
        let labels = [("consumer_group", &*group), ("topic", &topic), ("cause", cause.name())];
        report.gauge(MISSED, &labels, messages as f64);
    }
}

fn connections(report: &mut Report, backend: &Backend) {
    let mut producers = BTreeMap::<_, u32>::new();
    let mut consumers = BTreeMap::<_, u32>::new();
    let remoting: BTreeSet<_> = backend.connections().keys().copied().collect();
    let kind = |connection: Connection| {
        if remoting.contains(&connection.id) {
            (connection.language.name(), version::name(connection.version), "remoting")
        } else {
            // An SDK's version is not one of RocketMQ's version numbers.
            (connection.language.name(), "unknown".to_owned(), "grpc")
        }
    };
    let clients = backend.tables.clients();
    for producer in clients.producers.iter().flat_map(|(_, members)| members) {
        *producers.entry(kind(producer.connection)).or_default() += 1;
    }
    for (group, info) in clients.consumers.names().filter_map(|group| Some((group, clients.consumers.info(group)?))) {
        let mode = match info.consume_type {
            ConsumeType::ConsumePassively => "push",
            ConsumeType::ConsumeActively => "pull",
            ConsumeType::ConsumePop => "pop",
        };
        for member in info.members {
            *consumers.entry((Arc::clone(group), mode, kind(member.connection))).or_default() += 1;
        }
    }
    drop(clients);

    let shown = |(language, version, protocol): (&str, String, &'static str)| {
        (language.to_lowercase(), version.to_lowercase(), protocol)
    };
    for (kind, count) in producers {
        let (language, version, protocol) = shown(kind);
        let labels = [("language", &*language), ("version", &version), ("protocol_type", protocol)];
        report.gauge(PRODUCERS, &labels, f64::from(count));
    }
    for ((group, mode, kind), count) in consumers {
        let (language, version, protocol) = shown(kind);
        let labels = [
            ("consumer_group", &*group),
            ("language", &language),
            ("version", &version),
            ("consume_mode", mode),
            ("protocol_type", protocol),
            ("is_system", flag(system::is_system_group(&group))),
        ];
        report.gauge(CONSUMERS, &labels, f64::from(count));
    }
}
