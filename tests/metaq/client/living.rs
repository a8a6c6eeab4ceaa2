//! How the library lives in a process: beside others of its kind.

use std::time::Duration;

use futures::poll;
use metaq::Embedded;
use metaq::client::{Action, Client, ConsumeFrom, Error, Message};
use tempfile::TempDir;

use super::support::{push, send};
use crate::support::{ANY_DISK_SPACE, Cluster, LIMIT};

#[tokio::test]
async fn two_clients_in_one_process_have_two_clusters() {
    let folders = [TempDir::new().unwrap(), TempDir::new().unwrap()];
    let mut clusters = Vec::new();
    for (number, folder) in folders.iter().enumerate() {
        let settings = format!("{}autoCreateTopicEnable=true", ANY_DISK_SPACE);
        let cluster = Embedded::start(folder.path(), &settings).await.unwrap();
        let client = Client::new(cluster.nameserver()).unwrap();
        let producer = client.producer("shop").start().unwrap();
        let sent = producer.send(Message::new("Orders", format!("of cluster {number}"))).await.unwrap();
        assert_eq!(sent.offset, 0, "it is the first one there");
        clusters.push((cluster, client, producer));
    }
    for (number, (cluster, client, producer)) in clusters.into_iter().enumerate() {
        let group = client.pull_consumer("audit").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
        let mut consumer = group.start().await.unwrap();
        let messages = consumer.poll(LIMIT).await.unwrap();
        assert_eq!(messages[0].body, format!("of cluster {number}").as_bytes());
        assert!(consumer.poll(Duration::from_millis(50)).await.unwrap().is_empty());
        consumer.close().await.unwrap();
        producer.close().await;
        client.close().await;
        cluster.stop().await.unwrap();
    }
}

#[tokio::test]
async fn a_cluster_in_a_process_refuses_settings_that_are_none() {
    let folder = TempDir::new().unwrap();
    let error = Embedded::start(folder.path(), "flushDiskTyp=SYNC_FLUSH").await.err().unwrap();
    assert!(error.to_string().contains("flushDiskTyp"), "{error}");
}

/// A producer that was closed took its successor's place along when it was dropped, and a consumer of assigned queues that
/// of the group's member.
#[tokio::test]
async fn nobody_takes_anothers_place_along() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let first = client.producer("pg").start().unwrap();
    first.close().await;
    let second = client.producer("pg").start().unwrap();
    drop(first);
    assert!(matches!(client.producer("pg").start(), Err(Error::Invalid(_))), "the second one is still there");
    drop(second);
    client.producer("pg").start().unwrap();

    let member = client.push_consumer("cg").subscribe("Orders", "*").concurrently(|_| async { Action::Done });
    let member = member.await.unwrap();
    let queues = client.admin().queues("Orders").await.unwrap();
    client.pull_consumer("cg").assign(queues).start().await.unwrap().close().await.unwrap();
    assert!(client.admin().consumers("cg").await.unwrap().is_some(), "the member is still there");
    member.stop(LIMIT).await.unwrap();
    assert!(client.admin().consumers("cg").await.unwrap().is_none());
}

/// A start that was given up left a consumer behind that nobody could stop, and that kept its group from every other one.
#[tokio::test]
async fn a_consumer_whose_start_is_given_up_is_gone() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let (heard, mut hears) = tokio::sync::mpsc::unbounded_channel();
    let start = |who: usize| {
        let heard = heard.clone();
        let group = push(&client);
        group.concurrently(move |_| {
            let heard = heard.clone();
            async move {
                heard.send(who).unwrap();
                Action::Done
            }
        })
    };
    for looks in 1..=5 {
        let mut given_up = Box::pin(start(looks));
        for _ in 0..looks {
            if poll!(&mut given_up).is_ready() {
                break;
            }
            tokio::task::yield_now().await;
        }
    }
    let consumer = start(0).await.unwrap();
    send(&client.producer("pg").start().unwrap(), "Orders", 0..20).await;
    for _ in 0..20 {
        assert_eq!(hears.recv().await, Some(0));
    }
    // Dropped, it is as good as gone for the next one.
    drop(consumer);
    start(0).await.unwrap().stop(LIMIT).await.unwrap();
}
