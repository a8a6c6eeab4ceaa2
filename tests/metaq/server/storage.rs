//! The store and its disk, below a running broker.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::{FutureExt, join, join_all};
use metaq::proto::remoting::requests::ViewMessageById;
use metaq::proto::remoting::{Command, Language, request, response};

use crate::store::support::failing_world;
use crate::support::{
    Broker, Client, LIMIT, bodies, commit_offset, eventually, messages, pull_command, query_by_key, query_offset,
    send_command,
};

/// Asks until the index has come as far as the key.
async fn found(client: &Client, key: &str) -> Command {
    eventually(async || Some(client.ask(query_by_key("Orders", key, false)).await).filter(|answer| answer.code == 0))
        .await
}

/// Regression test: after one unexpected error inside append, all later sends were refused as busy for ever.
#[tokio::test]
async fn a_failed_append_fails_alone() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "mappedFileSizeCommitLog=65536\n").await;
    let client = broker.client().await;
    let body = "x".repeat(20_000);
    faults.allocations_fail.store(true, Ordering::Relaxed);
    let mut sent = 0;
    let refused = loop {
        let answer = client.ask(send_command("Orders", &body, &[])).await;
        if answer.code != response::SUCCESS {
            break answer;
        }
        sent += 1;
        assert!(sent < 20, "no segment was needed");
    };
    assert!(refused.remark.is_some_and(|remark| remark.contains("segment")));
    faults.allocations_fail.store(false, Ordering::Relaxed);
    for n in 0..5 {
        assert_eq!(client.send("Orders", &body, &[]).await.queue_offset, sent + n);
    }
    eventually(async || broker.backend().node.flow.used() == 0).await;
}

/// Regression test: a clean stop while dispatch was behind lost messages for consumers. Here nothing of what was just sent is in
/// the index yet.
#[tokio::test]
async fn a_stop_right_after_sends_loses_nothing() {
    for flush in ["ASYNC_FLUSH", "SYNC_FLUSH"] {
        let broker = Broker::start(&format!("flushDiskType={flush}\n")).await;
        let client = broker.client().await;
        client.send("Orders", "0", &[("KEYS", "k0")]).await;
        join_all((1..100).map(|n| {
            let body = n.to_string();
            let key = format!("k{n}");
            let client = &client;
            async move { client.send("Orders", &body, &[("KEYS", &key)]).await }
        }))
        .await;

        let broker = broker.restarted().await;
        let client = broker.client().await;
        let mut came = Vec::new();
        while came.len() < 100 {
            came.extend(client.wait_messages("cg", "Orders", came.len() as i64).await);
        }
        assert!(came.iter().zip(0..).all(|(message, offset)| message.queue_offset == offset), "{flush}");
        let mut numbers: Vec<i32> = came.iter().map(|message| message.body.parse().unwrap()).collect();
        numbers.sort_unstable();
        assert_eq!(numbers, (0..100).collect::<Vec<_>>(), "{flush}");
        for n in [0, 50, 99] {
            assert_eq!(bodies(&messages(&found(&client, &format!("k{n}")).await.body)), [n.to_string()], "{flush}");
        }
    }
}

/// Regression test: under SYNC_FLUSH a message sent without waiting was not consumable until another one came.
#[tokio::test]
async fn a_send_that_does_not_wait_is_consumable_without_more() {
    let broker = Broker::start("allowUnconfirmedSends=true\n").await;
    let client = broker.client().await;
    client.send("Orders", "alone", &[("WAIT", "false")]).await;
    let pull = client.pull("cg", "Orders", 0, Duration::from_secs(5)).await;
    assert_eq!(bodies(&messages(&pull.body)), ["alone"]);
}

/// Regression test: the broker died when its disk turned read-only.
#[tokio::test]
async fn a_read_only_disk_refuses_sends_and_serves_reads() {
    for flush in ["ASYNC_FLUSH", "SYNC_FLUSH"] {
        let (env, faults) = failing_world();
        let broker = Broker::start_in(env, &format!("flushDiskType={flush}\nflushIntervalCommitLog=10\n")).await;
        let client = broker.client().await;
        client.send("Orders", "old", &[("KEYS", "k")]).await;
        let old = client.wait_messages("cg", "Orders", 0).await.remove(0);
        found(&client, "k").await;
        faults.writes_fail.store(true, Ordering::Relaxed);
        faults.syncs_fail.store(true, Ordering::Relaxed);

        // Under ASYNC_FLUSH it shows with the next flush, of the log or of the consume queues.
        let unavailable = |answer: &Command| answer.code == response::SERVICE_NOT_AVAILABLE;
        let send = send_command("Orders", "new", &[]);
        // The queues' files may be first to fail; the log is the more serious reason, and is told once it is known.
        let told = |answer: &Command| answer.remark.as_ref().is_some_and(|remark| remark.contains("fsync"));
        eventually(async || Some(client.ask(send.clone()).await).filter(|answer| unavailable(answer) && told(answer)))
            .await;
        assert!(unavailable(&client.ask(send).await), "it stays unwritable");

        assert_eq!(client.wait_messages("cg", "Orders", 0).await[0], old);
        assert_eq!(messages(&found(&client, "k").await.body), std::slice::from_ref(&old));
        let view = ViewMessageById { offset: old.position, topic: None };
        let viewed = client.get(Command::request(request::VIEW_MESSAGE_BY_ID).with_ext(&view)).await;
        assert_eq!(messages(&viewed.body), [old]);
        assert_eq!(broker.handle().failed().now_or_never(), None, "the broker stays up");
    }
}

/// Regression test: consumers jumped to 0 when the broker was stopped while they were reading.
#[tokio::test]
async fn a_stop_while_reading_moves_no_offset() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.join("c", "cg", "Orders", Language::Java).await;
    for n in 0..5 {
        client.send("Orders", &n.to_string(), &[]).await;
    }
    client.read_to("cg", 5).await;
    client.get(commit_offset("cg", 5)).await;
    let waits = client.handle.call(&*client.env.clock, pull_command("cg", "Orders", 5, LIMIT), LIMIT);
    let (ended, broker) = join(waits, async {
        let backend = broker.backend();
        eventually(async || backend.long_polls.waiting() == 1).await;
        broker.restarted().await
    })
    .await;
    if let Ok(answer) = ended {
        let moves = [response::PULL_OFFSET_MOVED, response::SUCCESS].contains(&answer.code);
        assert!(!moves, "a stop is not an answer about offsets: {answer:?}");
    }
    let answer = broker.client().await.get(query_offset("cg", false)).await;
    assert_eq!(answer.ext("offset"), Some("5"));
}
