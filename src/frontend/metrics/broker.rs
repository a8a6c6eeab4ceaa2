//! Metrics of the broker as a whole.

use std::sync::atomic::Ordering;

use super::report::{Name, Report};
use crate::broker::admin::statistics::{Protocol, Statistics};
use crate::frontend::{Backend, grpc};
use crate::ha::replicas::SlaveId;
use crate::ops::admin::runtime::earliest_store_time;
use crate::proto::message::system::TRANS_HALF_TOPIC;
use crate::proto::remoting::request;

const PERMISSION: Name = ("rocketmq_broker_permission", "brokerPermission: 4 allows reads, 2 writes.");
const TOPICS: Name = ("rocketmq_topic_number", "Topics, with those of the system.");
const GROUPS: Name = ("rocketmq_consumer_group_number", "Consumer groups, with those of the system.");
const SIZES: Name = ("rocketmq_message_size", "Bytes of the records that producers sent.");
const LATENCY: Name = (
    "rocketmq_rpc_latency",
    "Time that sends, pulls, receives and acks take, in ms. A receive includes its long poll.",
);
const COMMITS: Name = ("rocketmq_commit_messages_total", "Transactions committed.");
const ROLLBACKS: Name = ("rocketmq_rollback_messages_total", "Transactions rolled back.");
const HALVES: Name = ("rocketmq_half_messages", "Open transactions.");
const TIMED: Name =
    ("rocketmq_timing_messages", "Messages that wait in the timer, without those that have a delay level.");
const TIMED_IN: Name = ("rocketmq_timer_enqueue_total", "Messages that the timer took in.");
const TIMED_OUT: Name = ("rocketmq_timer_dequeue_total", "Messages that the timer delivered.");
const LOG_SIZE: Name = ("rocketmq_storage_size", "Bytes of the commit log.");
const UNFLUSHED: Name = ("rocketmq_storage_flush_behind_bytes", "Bytes of the commit log without an fsync.");
const UNDISPATCHED: Name = ("rocketmq_storage_dispatch_behind_bytes", "Bytes of the commit log not indexed yet.");
const LOG_AGE: Name = ("rocketmq_storage_message_reserve_time", "Age of the oldest message, in ms.");
const DISK: Name = ("metaq_disk_used_ratio", "Used share of the commit log's disk.");
const DISK_FREE: Name = ("metaq_disk_free_bytes", "Free space of the commit log's disk.");
const DISK_ENOUGH: Name = (
    "metaq_disk_enough_bytes",
    "diskSpaceEnoughBytes: the free space from which no disk ratio applies. With 0, they always do.",
);
const FSYNCS: Name = ("metaq_fsync_seconds", "Duration of the commit log's fsyncs.");
const FAILED_SENDS: Name =
    ("metaq_failed_messages_total", "Messages that the store did not take, and one-way sends that were refused.");
const SLAVE_LAG: Name = ("metaq_replication_lag_bytes", "Bytes of the log that a connected slave lacks.");
const SLAVE_LAG_TIME: Name = ("metaq_replication_lag_seconds", "How long a connected slave has been behind.");
const IN_SYNC: Name = ("metaq_slaves_in_sync", "Slaves that are in sync with this master.");
const KNOWN: Name = ("metaq_slaves_known", "Slaves that this master remembers.");
const POP_OPEN: Name = ("metaq_pop_open_messages", "Messages that POP consumers have received and not acknowledged.");
const POP_OPEN_MAX: Name = ("metaq_pop_open_messages_limit", "popOpenMax; one group may have a tenth of it.");
const POP_UNREPLICATED: Name =
    ("metaq_pop_unreplicated_total", "Records of receives and acks that were confirmed while too few slaves had them.");
const USED: Name = ("metaq_budget_used", "What is used of a bound, such as that of connections or topics, by budget.");
const LIMIT: Name = ("metaq_budget_limit", "The size of a bound, by budget.");
const REFUSALS: Name = ("metaq_budget_refusals_total", "Requests that did not fit a budget.");

pub(super) fn add(report: &mut Report, backend: &Backend) {
    messages(report, backend);
    storage(report, backend);
    replication(report, backend);
    pop(report, backend);
    budgets(report, backend);
}

fn open_transactions(backend: &Backend) -> usize {
    backend.log.store.queue(TRANS_HALF_TOPIC, 0).map_or(0, |halves| backend.half_messages.count(halves.max()))
}

fn messages(report: &mut Report, backend: &Backend) {
    let Backend { node, tables, timer, .. } = backend;
    let statistics = &node.statistics;
    report.gauge(PERMISSION, &[], f64::from(node.settings().config.broker_permission));
    let topics = tables.topics().len();
    let groups = tables.groups().count();
    report.gauge(TOPICS, &[], topics as f64);
    report.gauge(GROUPS, &[], groups as f64);
    report.histogram(SIZES, &[], &statistics.sizes.distribution(), 1.0);
    latencies(report, statistics);
    for (name, counter) in [
        (COMMITS, &statistics.commits),
        (ROLLBACKS, &statistics.rollbacks),
        (TIMED_IN, &statistics.broker.timed_in),
        (TIMED_OUT, &statistics.broker.timed_out),
        (FAILED_SENDS, &statistics.broker.failed_puts),
    ] {
        report.counter(name, &[], counter.sum() as f64);
    }
    if !node.role.is_slave() {
        report.gauge(HALVES, &[], open_transactions(backend) as f64);
        report.gauge(TIMED, &[], timer.pending() as f64);
    }
}

fn latencies(report: &mut Report, statistics: &Statistics) {
    let remoting =
        statistics.requests.all(Protocol::Remoting).chain([(request::PULL_MESSAGE, &statistics.get_latency)]);
    let grpc = statistics.requests.all(Protocol::Grpc);
    for (protocol, (code, latency)) in remoting.map(|it| ("remoting", it)).chain(grpc.map(|it| ("grpc", it))) {
        let name = request::name(code).unwrap_or_default().to_lowercase();
        let waits = (code == request::POP_MESSAGE).to_string();
        let labels = [("protocol_type", protocol), ("request_code", &name), ("is_long_polling", &waits)];
        report.histogram(LATENCY, &labels, &latency.distribution(), 1e3);
    }
}

fn storage(report: &mut Report, Backend { node, log, .. }: &Backend) {
    let store = &log.store;
    let end = log.store.end().0;
    for (name, value) in [
        (LOG_SIZE, end.saturating_sub(store.min().0)),
        (UNFLUSHED, end.saturating_sub(store.flushed().0)),
        (UNDISPATCHED, end.saturating_sub(store.dispatched().0)),
        (LOG_AGE, earliest_store_time(store).map_or(0, |time| node.wall().since(time))),
    ] {
        report.gauge(name, &[("storage_type", "local"), ("storage_medium", "disk")], value as f64);
    }
    if let Ok(space) = node.env.disk.space(&store.options().commit_log_dir) {
        report.gauge(DISK, &[], 1.0 - space.available as f64 / space.total.max(1) as f64);
        report.gauge(DISK_FREE, &[], space.available as f64);
        report.gauge(DISK_ENOUGH, &[], node.settings().config.enough_free_bytes().unwrap_or(0) as f64);
    }
    report.histogram(FSYNCS, &[], &log.writer.syncs().distribution(), 1e6);
}

fn replication(report: &mut Report, backend: &Backend) {
    let status = backend.replication.ha.status();
    if status.is_slave {
        return;
    }
    let (in_sync, known) = match backend.node.member().and_then(|member| member.standing().group) {
        Some(group) => {
            (group.trusted().count(), group.members.values().filter(|it| !it.learner).count().saturating_sub(1))
        }
        None => (status.in_sync, backend.replication.group.get().slaves.len()),
    };
    report.gauge(IN_SYNC, &[], in_sync.saturating_sub(1) as f64);
    report.gauge(KNOWN, &[], known as f64);
    for slave in status.slaves {
        let name = match slave.id {
            SlaveId::Broker(id) => id.to_string(),
            SlaveId::Machine(address) => address.to_string(),
        };
        let Some(behind) = slave.behind else { continue };
        report.gauge(SLAVE_LAG, &[("slave", &name)], behind as f64);
        report.gauge(SLAVE_LAG_TIME, &[("slave", &name)], slave.behind_ms as f64 / 1e3);
    }
}

/// Adds the POP metrics. Only a master has the current POP state.
fn pop(report: &mut Report, Backend { node, tables, .. }: &Backend) {
    if tables.is_master() {
        report.gauge(POP_OPEN, &[], tables.ledgers.read(|book| book.open()).unwrap_or(0) as f64);
        report.gauge(POP_OPEN_MAX, &[], node.settings().config.pop_open_max as f64);
        report.counter(POP_UNREPLICATED, &[], tables.ledgers.unreplicated.load(Ordering::Relaxed) as f64);
    }
}

fn budgets(report: &mut Report, backend: &Backend) {
    let node = &backend.node;
    let settings = backend.node.settings();
    let config = &settings.config;
    let mut budgets = vec![
        ("send_bytes", node.flow.used(), config.in_flight_bytes_per_broker),
        ("request_bytes", node.other_flow.used(), config.in_flight_request_bytes_per_broker),
        ("grpc_request_bytes", backend.grpc.requests.used(), grpc::Clients::request_bytes_max(node)),
        ("long_polls", backend.long_polls.waiting(), config.parked_pulls_max),
        ("half_messages", open_transactions(backend), config.half_messages_max),
        ("topics", backend.tables.topics().len(), config.topics_max),
    ];
    budgets.push(("offsets", backend.tables.offsets().len(), config.offsets_max));
    let descriptors = node.env.descriptors();
    let forwarding = descriptors.forwarding.load(Ordering::Relaxed);
    budgets.push(("forwarding_connections", forwarding, descriptors.slot_bounds(0).of_process));
    if let Some(shared) = backend.budget.get() {
        budgets.extend([
            ("connections", shared.sessions(), config.sessions_max),
            ("response_bytes", shared.unwritten().used(), node.settings().config.unwritten_bytes_per_broker),
            ("frame_bytes", shared.frame_bytes(), config.in_flight_bytes_per_broker),
        ]);
    }
    for (budget, used, limit) in budgets {
        report.gauge(USED, &[("budget", budget)], used as f64);
        report.gauge(LIMIT, &[("budget", budget)], limit as f64);
    }
    for (budget, flow) in [("send_bytes", &node.flow), ("request_bytes", &node.other_flow)] {
        report.counter(REFUSALS, &[("budget", budget)], flow.refused() as f64);
    }
}
