//! `metaq group explain` for clients whose heartbeats reach the master through slaves too.

use serde_json::Value;

use crate::support::trio::Trio;
use crate::support::{Client, heartbeat};

/// The connections of one process, which sends its heartbeat to every member.
async fn join(trio: &Trio) -> Vec<Client> {
    let mut connections = Vec::new();
    for node in &trio.nodes {
        let client = Client::connect(&node.broker).await;
        client.get(heartbeat("one-id", "billing", "Orders", ("*", 1))).await;
        connections.push(client);
    }
    connections
}

/// The addresses that the finding `sameClientId` names.
fn twins(trio: &Trio) -> usize {
    let explained = trio.until("group explain billing --json", |ran| ran.out.contains("findings")).out;
    let explained: Value = serde_json::from_str(&explained).unwrap();
    let finding = explained["findings"].as_array().unwrap().iter().find(|it| it["cause"] == "sameClientId");
    finding.map_or(0, |it| it["evidence"].as_array().unwrap().len())
}

#[tokio::test(flavor = "multi_thread")]
async fn one_consumer_of_three_nodes_is_one_process_and_two_are_two() {
    let trio = Trio::start(&[]);
    trio.send("first");
    let _first = join(&trio).await;
    assert_eq!(twins(&trio), 0);
    let _second = join(&trio).await;
    assert_eq!(twins(&trio), 2);
}
