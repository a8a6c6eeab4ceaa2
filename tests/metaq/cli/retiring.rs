//! Commands that could strand messages close first, and check then. `failover/retiring.rs` has the cases with failover.

use metaq::proto::remoting::response;

use crate::support::{Question, Server, send_command, text};

fn with_consumed_topic(flags: &[&str]) -> Server {
    let server = Server::with(flags);
    server.done("topic create T -q 2");
    server.done("group create g");
    server.done("group reset g T --to begin --yes");
    server
}

#[tokio::test]
async fn a_send_during_the_question_stops_a_retirement() {
    let server = with_consumed_topic(&["--groups", "2"]);
    server.done("broker drain broker-a");
    let producer = server.client().await;
    let question = Question::of(server.command("broker retire broker-a"), "BROKER");
    producer.send("T", "by an old route", &[]).await;
    let refused = question.confirm();
    assert!(refused.code == Some(1) && refused.says("broker-a is not empty: lag 1"), "{refused:?}");
    producer.send("T", "it is open again", &[]).await;

    server.done("broker retire broker-a --ignore-group g --yes");
    assert_eq!(producer.ask(send_command("T", "too late", &[])).await.code, response::NO_PERMISSION);
    for _ in 0..2 {
        server.done("broker retire broker-a --undo --yes");
    }
}

#[test]
fn a_queue_that_gets_a_message_during_the_question_stays_readable() {
    let server = with_consumed_topic(&[]);
    let file = server.directory().join("cluster.yaml");
    std::fs::write(&file, "topics: [{name: T, queues: 1}]").unwrap();
    let question = Question::of(server.command(&format!("cluster apply {}", text(&file))), "NAME");
    server.done("send T late --queue broker-a/1");
    let applied = question.confirm();
    assert!(applied.code == Some(0) && applied.says("stay readable"), "{applied:?}");
    assert_eq!(server.done("tail T --from begin --format {body}"), "late\n");
}

#[test]
fn health_names_the_keys_that_an_interrupted_retirement_has_left() {
    let server = Server::start();
    let second = server.start_broker("b", &["--set", "brokerName=broker-b"]);
    server.until("cluster groups --format {broker}:{state}", |ran| ran.out.contains("broker-b:up"));
    server.done("topic create Fifo -q 2 --type fifo");
    second.stop();
    // The first change of `broker retire broker-b --force`.
    server.done("cluster kv put METAQ_RETIRED_BROKER_NAMES broker-b DefaultCluster");
    server.until("cluster health", |ran| ran.says("still has keys of Fifo: run `metaq broker retire broker-b`"));
    server.exits("broker retire broker-b --yes", 0, "the keys of Fifo move without a pause");
    server.done("cluster health");
}

#[test]
fn a_group_with_keys_is_not_retired() {
    let server = Server::with(&["--groups", "2"]);
    server.done("topic create Fifo -q 2 --type fifo");
    server.exits("broker retire broker-b --yes", 1, "broker-b has keys of Fifo");
    assert_eq!(server.rows("cluster groups", "{broker}:{state}"), "broker-a:up|broker-b:up");
    assert_eq!(server.rows("topic order Fifo", "{broker}:{queues}"), "broker-a:2|broker-b:2");
}
