//! Metrics against known counts, health checks, and which port serves what.

use std::net::TcpListener;

use tempfile::TempDir;

use crate::support::{ANY, Process, Server, eventually_blocking, run, serve};

/// The sum of a metric's series that have these labels.
fn sum(text: &str, name: &str, labels: &[&str]) -> f64 {
    let is_wanted =
        |series: &str| series.split('{').next() == Some(name) && labels.iter().all(|it| series.contains(it));
    let lines = text.lines().filter_map(|line| line.rsplit_once(' ')).filter(|(series, _)| is_wanted(series));
    lines.map(|(_, value)| value.parse::<f64>().unwrap()).reduce(|a, b| a + b).unwrap_or(f64::NAN)
}

#[test]
fn metrics_have_the_known_counts() {
    let up = Server::with_http(&["--slaves", "1", "--set", "flushDiskType=SYNC_FLUSH"]);
    up.done("topic create Orders -q 1");
    up.done(&format!("send Orders a b c d {} --compress none", "e".repeat(2000)));
    up.done("tail Orders -g billing --from begin");
    up.done("send Orders f g");
    up.done("send Later h --delay 3h");
    let orders = r#"topic="Orders""#;
    let billing = r#"consumer_group="billing""#;
    let master = r#"broker_id="0""#;
    eventually_blocking(|| sum(&up.http().get("/metrics").body, "rocketmq_timing_messages", &[]) == 1.0);
    let text = up.http().get("/metrics").body;
    for (name, labels, expected) in [
        ("rocketmq_messages_in_total", &[orders, r#"node_id="broker-a""#, r#"is_system="false""#][..], 7.0),
        ("rocketmq_messages_out_total", &[orders, billing], 5.0),
        ("rocketmq_consumer_lag_messages", &[orders, billing], 2.0),
        ("rocketmq_consumer_ready_messages", &[orders, billing], 2.0),
        ("rocketmq_consumer_inflight_messages", &[orders, billing], 0.0),
        ("rocketmq_send_to_dlq_messages_total", &[orders, billing], 0.0),
        ("rocketmq_message_size_bucket", &[master, r#"le="1024""#], 7.0),
        ("rocketmq_message_size_count", &[master], 8.0),
        ("rocketmq_rpc_latency_count", &[master, "send_message"], 8.0),
        ("rocketmq_rpc_latency_milliseconds_count", &[master, "send_message"], 8.0),
        ("rocketmq_half_messages", &[], 0.0),
        ("metaq_slaves_in_sync", &[], 1.0),
        ("metaq_registered_brokers", &[], 2.0),
        ("metaq_ready", &[], 1.0),
    ] {
        assert_eq!(sum(&text, name, labels), expected, "{name}\n{text}");
    }
    assert_eq!(sum(&text, "rocketmq_message_size_sum", &[]), sum(&text, "rocketmq_throughput_in_total", &[]));
    assert!(sum(&text, "rocketmq_consumer_lag_latency", &[orders, billing]) > 0.0);
    // The eight sends go in six rounds, each of which waits for an fsync.
    assert!(sum(&text, "metaq_fsync_seconds_count", &[master]) >= 6.0);
    assert!(sum(&text, "process_resident_memory_bytes", &[]) > 1e6);
}

#[test]
fn a_broker_that_refuses_sends_is_alive_and_not_ready() {
    let up = Server::with_http(&[]);
    let statuses = || ["/healthz", "/readyz"].map(|path| up.http().get(path).status);
    assert_eq!(statuses(), [200, 200]);
    up.http().data(
        "PATCH",
        "/brokers/broker-a/settings",
        r#"{"settings":["startAcceptSendRequestTimeStamp=9999999999999"]}"#,
    );
    assert_eq!(statuses(), [200, 503]);
    let health = up.http().data("GET", "/health", "");
    assert_eq!(health[1]["what"], up.http().get("/readyz").body.trim());
}

#[test]
fn a_check_gets_its_padding_back() {
    let padding = format!("metaq-padding: {}", "x".repeat(4096));
    let response = Server::with_http(&[]).http().ask("HEAD /healthz", &[&padding], "");
    assert!(response.status == 200 && response.head.contains(&padding), "{response:?}");
}

#[test]
fn apaches_exporter_setting_serves_no_console() {
    let up = Server::with_http(&["--set", "metricsExporterType=PROM", "--set", "metricsPromExporterPort=0"]);
    let exporter = up.process.http_port("metrics");
    let paths = ["/metrics", "/healthz", "/readyz", "/", "/api/v1/topics"];
    assert_eq!(paths.map(|path| exporter.get(path).status), [200, 200, 200, 404, 404]);
    assert!(run(&["broker", "-p", "--set", "metricsExporterType=OTLP_GRPC"]).says("DISABLE or PROM"));
}

#[test]
fn a_chosen_port_that_is_taken_stops_the_start() {
    let data = TempDir::new().unwrap();
    let taken = TcpListener::bind(ANY).unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let refused = Process::spawn(serve::up(data.path(), &["--http", &address])).ended();
    assert!(refused.code == Some(1) && refused.says(&address), "{refused:?}");
    assert!(!Server::in_directory(data.path(), &[]).end(libc::SIGTERM).says("console"));
}
