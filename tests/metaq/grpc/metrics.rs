//! The labels of traffic and latencies.

use metaq::proto::remoting::version;

use super::*;
use crate::support::heartbeat;

/// The sum of the series that have this name and these labels.
fn sum(broker: &Broker, name: &str, labels: &[(&str, &str)]) -> u64 {
    let has_labels = |line: &str| labels.iter().all(|(label, value)| line.contains(&format!(r#"{label}="{value}""#)));
    let text = broker.handle().metrics();
    let lines = text.lines().filter(|line| line.starts_with(name) && has_labels(line));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

#[tokio::test]
async fn metrics_tell_protocols_retries_and_versions_as_apaches_do() {
    for (topics, used, unused) in [(Topics::Local, "grpc", "remoting"), (Topics::Forwarded, "remoting", "grpc")] {
        let scene = Scene::start(topics, "").await;
        let broker = scene.holders().next().unwrap();
        scene.send(plain("a")).await;
        scene.send(plain("b")).await;
        let first = scene.receive(&scene.receiving()).await;
        assert_eq!(scene.code(&changing(&first[0], 0)).await, code::OK);
        let again = scene.receive(&scene.waiting()).await;
        assert_eq!(scene.code(&acking(&again)).await, code::OK);

        let out = |name| ["false", "true"].map(|flag| sum(broker, name, &[("topic", TOPIC), ("is_retry", flag)]));
        let stored = sum(broker, "rocketmq_throughput_in_total", &[("topic", TOPIC)]);
        assert_eq!(out("rocketmq_messages_out_total"), [2, 1]);
        assert_eq!(out("rocketmq_throughput_out_total"), [stored, stored / 2]);
        let counts = |protocol| {
            ["send_message_v2", "pop_message", "change_message_invisibletime", "ack_message"].map(|code| {
                sum(broker, "rocketmq_rpc_latency_count", &[("protocol_type", protocol), ("request_code", code)])
            })
        };
        // A call is recorded after its response.
        eventually(async || counts(used).iter().sum::<u64>() >= 6).await;
        assert_eq!((counts(used), counts(unused)), ([2, 2, 1, 1], [0; 4]));

        let client = scene.remoting().await;
        client.get(Command { version: version::V5_3_1, ..heartbeat("c", "pulling", TOPIC, ("*", 1)) }).await;
        assert_eq!(sum(broker, "rocketmq_consumer_connections", &[("version", "v5_3_1")]), 1);
    }
}
