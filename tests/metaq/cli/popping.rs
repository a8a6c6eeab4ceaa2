//! What the command line does for POP consumers.

use std::time::Duration;

use metaq::client::{Client, ConsumeFrom};
use serde_json::json;

use crate::support::Server;

#[test]
fn a_groups_mode_is_set_and_listed() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    server.fails("group mode billing Orders pop", 1, &["billing", "group create billing"]);
    server.done("group create billing");
    server.fails("group mode billing Orders pull --share 1", 2, &["only to the mode `pop`"]);
    assert_eq!(server.json("group mode billing"), json!([]));
    let listed = |mode, share| json!([{ "topic": "Orders", "broker": "broker-a", "mode": mode, "share": share }]);
    server.done("mqadmin setConsumeMode -c DefaultCluster -t Orders -g billing -m POP -q 2");
    assert_eq!(server.json("group mode billing"), listed("pop", Some(2)));
    server.done("group mode billing Orders pull");
    assert_eq!(server.json("group mode billing Orders"), listed("pull", None));
}

#[tokio::test]
async fn the_highest_priority_is_received_first_and_shown_in_flight() {
    let server = Server::start();
    server.done("topic create Jobs -q 3 --type priority");
    server.done("send Jobs low --priority 0");
    server.done("send Jobs high --priority 9");
    let client = Client::new(server.nameserver()).unwrap();
    let builder = client.simple_consumer("workers").subscribe("Jobs", "*").consume_from(ConsumeFrom::First);
    let consumer = builder.batch_size(1).start().await.unwrap();
    assert_eq!(consumer.receive(Duration::from_secs(20)).await.unwrap()[0].body, "high");

    let lag = server.run("group lag workers");
    assert!(lag.out.contains("LAG  IN FLIGHT") && lag.err.contains("total lag: 2 messages, 1 in flight,"), "{lag:?}");
    let queues = server.json("group lag workers");
    assert_eq!([0, 1, 2].map(|queue| queues[queue]["inFlight"].as_i64().unwrap()), [0, 0, 1]);
}
