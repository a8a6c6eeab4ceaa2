//! Back-checks and the warnings about undelivered messages, through relays and elections.

use crate::cli::missed::seek;
use crate::cluster::transactions::{UNKNOWN, answer_back_check, back_checks, member, send_half};
use crate::support::trio::Trio;
use crate::support::{Client, eventually, eventually_blocking, send_command};

async fn warns(client: &Client, what: &str) {
    eventually(async || client.runtime_info().await.values().any(|value| value.contains(what))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_new_master_knows_the_senders_and_what_was_given_up() {
    let mut trio = Trio::start(&["transactionTimeOut=0", "transactionCheckInterval=1000", "transactionCheckMax=1"]);
    trio.send("first");
    let old = trio.master();
    let relay = trio.nodes[(old + 1) % 3].broker.clone();
    let other = member(&relay, "other service").await;
    let sender = member(&relay, "shop").await;
    for number in 1..=10 {
        send_half(&sender, "given up", &format!("G{number}")).await;
    }
    answer_back_check(&sender, 10, UNKNOWN).await;
    warns(&Client::connect(&trio.nodes[old].broker).await, "given up, and are undecided: 10;").await;

    // These are not back-checked before the election.
    for number in 1..=10 {
        let key = format!("K{number}");
        let immune =
            [("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", &key), ("CHECK_IMMUNITY_TIME_IN_SECONDS", "4")];
        sender.send("Orders", "open", &immune).await;
    }
    sender.handle.close();
    trio.kill(old);
    let sender = member(&trio.nodes[trio.master()].broker, "shop").await;
    eventually(async || back_checks(&sender) == 10).await;
    assert_eq!(back_checks(&other), 0);
    warns(&sender, "given up, and are undecided: 20;").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_one_way_send_that_finds_no_master_is_counted() {
    let mut trio = Trio::start(&[]);
    let master = trio.master();
    let client = Client::connect(&trio.nodes[(master + 2) % 3].broker).await;
    trio.kill((master + 1) % 3);
    trio.kill(master);
    client.tell(send_command("Orders", "lost", &[]));
    warns(&client, "one-way sends were refused, and are lost: 1;").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_elected_master_knows_what_a_group_has_missed() {
    let mut trio = Trio::start(&["flushConsumerOffsetInterval=100"]);
    trio.until("cluster health", |ran| ran.code == Some(0) && ran.says("2 of 2 slaves in sync"));
    let old = trio.master();
    let client = Client::connect(&trio.nodes[old].broker).await;
    client.send("Orders", "passed over", &[]).await;
    seek(&trio.tools, &client, "g", 1).await;
    for node in &trio.nodes {
        let offsets = node.data.join("config/consumerOffset.json");
        eventually_blocking(|| std::fs::read_to_string(&offsets).is_ok_and(|it| it.contains(r#""missed""#)));
    }
    trio.kill(old);
    trio.until("group missed g --format {from}..{to}:{cause}", |ran| ran.out.trim() == "0..1:seek");
}
