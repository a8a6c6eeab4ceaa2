//! Queue locks over TCP: over a restart, and as a fence around a group's offsets.

use std::time::Duration;

use metaq::proto::body::{LockBatchRequestBody, to_vec};
use metaq::proto::remoting::{Command, Language, request, response};

use crate::support::{Broker, Client, Cluster, commit_offset, eventually, query_offset};

/// How many of the queues of `Orders` a client is given.
async fn lock(client: &Client, id: &str, queues: i32) -> usize {
    client.lock(id, "cg", "Orders", 0..queues).await
}

async fn commit(client: &Client, offset: i64) -> i32 {
    client.ask(commit_offset("cg", offset)).await.code
}

/// A broker with ten messages in one queue, and a member of a group.
pub(super) async fn with_messages(settings: &str) -> (Broker, Client) {
    let broker = Broker::start(settings).await;
    let client = broker.client().await;
    for n in 0..10 {
        client.send("Orders", &n.to_string(), &[]).await;
    }
    client.join("a", "cg", "Orders", Language::Java).await;
    (broker, client)
}

/// Regression test: a broker that restarted gave a queue to another one while its owner still worked on it.
#[tokio::test]
async fn locks_survive_a_restart() {
    let (broker, a) = with_messages("").await;
    assert_eq!(lock(&a, "a", 2).await, 2);
    assert_eq!(lock(&broker.client().await, "b", 3).await, 1, "one is free");
    let broker = broker.restarted().await;
    let a = broker.client().await;
    let b = broker.client().await;
    assert_eq!(lock(&b, "b", 3).await, 1);
    assert_eq!(lock(&a, "a", 3).await, 2, "whoever held them goes on at once");
}

#[tokio::test]
async fn a_sync_master_without_its_slave_grants_locks_once_a_nameserver_confirms_it() {
    let cluster = Cluster::start(1, "brokerRole=SYNC_MASTER\n").await;
    let client = cluster.broker(0).client().await;
    eventually(async || lock(&client, "a", 1).await == 1).await;
}

#[tokio::test]
async fn of_a_locked_queue_nobody_but_its_holder_commits() {
    let (broker, a) = with_messages("").await;
    let b = broker.client().await;
    let nobody = broker.client().await;
    b.join("b", "cg", "Orders", Language::Java).await;
    a.pull("cg", "Orders", 0, Duration::ZERO).await;
    assert_eq!((lock(&a, "a", 1).await, commit(&a, 3).await), (1, response::SUCCESS));
    assert_eq!(commit(&b, 9).await, response::SUCCESS, "ignored, as RocketMQ's clients expect it");
    assert_eq!(commit(&nobody, 9).await, response::SYSTEM_ERROR, "perhaps a former holder that came back");
    assert_eq!(b.committed("cg").await, 3);
    // The holder on a new connection, before its heartbeat: renewing the lock says who it is.
    let again = broker.client().await;
    assert_eq!(commit(&again, 4).await, response::SYSTEM_ERROR);
    assert_eq!((lock(&again, "a", 1).await, commit(&again, 5).await), (1, response::SUCCESS));
    assert_eq!(b.committed("cg").await, 5);
}

#[tokio::test]
async fn a_tool_may_give_a_locked_queue_its_first_offset_once() {
    let (broker, a) = with_messages("").await;
    let tool = broker.client().await;
    assert_eq!(lock(&a, "a", 1).await, 1);
    assert_eq!(commit(&tool, 1).await, response::SYSTEM_ERROR, "it would skip a message");
    assert_eq!(commit(&tool, 0).await, response::SUCCESS);
    assert_eq!(tool.get(query_offset("cg", false)).await.ext("offset"), Some("0"));
    a.read_to("cg", 3).await;
    assert_eq!(commit(&a, 3).await, response::SUCCESS);
    assert_eq!(commit(&tool, 0).await, response::SYSTEM_ERROR, "it would undo the holder's commit");
    assert_eq!(tool.committed("cg").await, 3);
}

#[tokio::test]
async fn a_lock_takes_no_more_than_its_share_of_memory() {
    let broker = Broker::start("").await;
    let body = LockBatchRequestBody { client_id: "c".repeat(513), ..LockBatchRequestBody::default() };
    let refused = broker.client().await.ask(Command::request(request::LOCK_BATCH_MQ).with_body(to_vec(&body))).await;
    assert_eq!(refused.code, response::INVALID_PARAMETER);
}
