//! Consuming in order.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metaq::client::{Client, Message, OrderlyAction, Received};
use parking_lot::Mutex;

use super::support::{Seen, dead_letters, lag, push, send, with_messages};
use crate::support::{Cluster, LIMIT, eventually};

/// Regression test: messages were consumed out of order right after the start.
#[tokio::test]
async fn keys_are_consumed_in_order_though_some_fail() {
    let cluster = Cluster::with_orders(2, 2).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    for number in 0..30 {
        let key = format!("k{}", number % 3);
        producer.send_ordered(Message::new("Orders", format!("{number}")).key(&key), &key).await.unwrap();
    }
    let seen = Seen::default();
    let heard = seen.clone();
    let consumer = push(&client)
        .orderly(move |message| {
            let fails = message.body.ends_with(b"7") && message.reconsume_times < 2;
            if !fails {
                heard.add(&message);
            }
            async move {
                if fails {
                    OrderlyAction::SuspendFor(Duration::from_millis(20))
                } else {
                    OrderlyAction::Done
                }
            }
        })
        .await
        .unwrap();
    let got = seen.wait(30).await;
    let mut by_key: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for message in &got {
        let number = String::from_utf8_lossy(&message.body).parse().unwrap();
        by_key.entry(message.keys().next().unwrap().to_owned()).or_default().push(number);
    }
    for (key, numbers) in by_key {
        assert!(numbers.is_sorted() && numbers.len() == 10, "{key}: {numbers:?}");
    }
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(lag(&client).await, 0);
}

/// Regression test: a message over its limit came back for ever.
#[tokio::test]
async fn a_message_over_its_limit_makes_room() {
    let (_cluster, client) = with_messages("", 1, 4).await;
    let seen = Seen::default();
    let listener = seen.deciding(|message| match &message.body[..] {
        b"m1" => OrderlyAction::Suspend,
        b"m2" => OrderlyAction::DeadLetter,
        _ => OrderlyAction::Done,
    });
    let builder = push(&client).max_reconsume_times(1).suspend(Duration::from_millis(20));
    let consumer = builder.orderly(listener).await.unwrap();
    seen.wait(5).await;
    assert_eq!(seen.bodies(), ["m0", "m1", "m1", "m2", "m3"]);
    let dead = dead_letters(&client, 2).await;
    assert_eq!((&dead[0].body[..], &dead[1].body[..]), (&b"m1"[..], &b"m2"[..]));
    consumer.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn a_call_that_hangs_is_cancelled_and_counts_as_failed() {
    let (_cluster, client) = with_messages("", 1, 2).await;
    let seen = Seen::default();
    let heard = seen.clone();
    let listener = move |message: Arc<Received>| {
        heard.add(&message);
        async move { if message.body == "m0" { std::future::pending().await } else { OrderlyAction::Done } }
    };
    let short = Duration::from_millis(20);
    let builder = push(&client).consume_timeout(short).suspend(short).max_reconsume_times(1);
    let consumer = builder.orderly(listener).await.unwrap();
    seen.wait(3).await;
    assert_eq!(seen.bodies(), ["m0", "m0", "m1"]);
    assert_eq!(dead_letters(&client, 1).await[0].body, "m0");
    consumer.stop(LIMIT).await.unwrap();
}

/// Regression test: an orderly stop left its locks behind, and the next member waited a minute.
#[tokio::test]
async fn a_stopped_member_leaves_no_locks() {
    let cluster = Cluster::with_orders(1, 4).await;
    let clients = [cluster.client(), cluster.client()];
    let producer = clients[0].producer("pg").start().unwrap();
    let working: Arc<Mutex<BTreeMap<i32, usize>>> = Arc::default();
    let seen = Seen::default();
    let start = async |client: &Client, number: usize| {
        let seen = seen.clone();
        let working = Arc::clone(&working);
        let listener = move |message: Arc<Received>| {
            let seen = seen.clone();
            let working = Arc::clone(&working);
            async move {
                let queue = message.queue.queue_id;
                let other = working.lock().insert(queue, number);
                assert_eq!(other, None, "two members work on queue {queue}");
                tokio::task::yield_now().await;
                seen.add(&message);
                working.lock().remove(&queue);
                OrderlyAction::Done
            }
        };
        push(client).orderly(listener).await.unwrap()
    };
    let one = start(&clients[0], 1).await;
    let two = start(&clients[1], 2).await;
    let of_topic =
        |queues: Vec<metaq::client::MessageQueue>| queues.iter().filter(|queue| queue.topic == "Orders").count();
    send(&producer, "Orders", 0..40).await;
    eventually(async || of_topic(one.queues()) == 2 && of_topic(two.queues()) == 2).await;
    send(&producer, "Orders", 40..80).await;
    seen.wait(80).await;
    one.stop(LIMIT).await.unwrap();
    eventually(async || of_topic(two.queues()) == 4).await;
    send(&producer, "Orders", 80..100).await;
    seen.wait(100).await;
    two.stop(LIMIT).await.unwrap();
    let mut last = BTreeMap::new();
    for message in seen.all() {
        let before = last.insert(message.queue.clone(), message.offset);
        assert!(before.is_none_or(|before| before < message.offset), "order is kept across the handing over");
    }
    assert_eq!(seen.all().len(), 100);
}
