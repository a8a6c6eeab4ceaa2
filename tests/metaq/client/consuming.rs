//! Consuming concurrently.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::{Action, ConsumeFrom, Message};
use tempfile::TempDir;
use tokio::sync::Semaphore;

use super::support::{Seen, dead_letters, lag, push, send, with_messages};
use crate::support::{Cluster, LIMIT, eventually};

/// Levels of one second each.
const QUICK: &str = "messageDelayLevel=1s 1s 1s 1s 1s 1s\n";

#[tokio::test]
async fn a_listener_gets_what_its_group_wants() {
    let cluster = Cluster::with_orders(2, 2).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    for number in 0..12 {
        let tag = ["paid", "refunded", "open"][number % 3];
        producer.send(Message::new("Orders", format!("m{number}")).tag(tag)).await.unwrap();
    }
    producer.send(Message::new("Orders", b"x".repeat(20_000)).tag("paid")).await.unwrap();
    let seen = Seen::default();
    let consumer = client.push_consumer("cg").subscribe("Orders", "paid || refunded").consume_from(ConsumeFrom::First);
    let consumer = consumer.concurrently(seen.listener()).await.unwrap();
    let got = seen.wait(9).await;
    assert_eq!(got.iter().map(|message| message.message_id()).collect::<BTreeSet<_>>().len(), 9);
    assert!(got.iter().all(|message| &*message.topic == "Orders" && message.tag() != Some("open")));
    assert!(got.iter().any(|message| message.body.len() == 20_000 && message.size < 1000));
    let own = consumer.queues().into_iter().filter(|queue| queue.topic == "Orders");
    assert_eq!(own.count(), 4, "and those of the retry topic, which brokers make one after the other");
    consumer.stop(LIMIT).await.unwrap();
    // What is finished before the end is not delivered again. The open ones count as consumed too.
    assert_eq!(lag(&client).await, 0);
    let members = client.admin().consumers("cg").await.unwrap();
    assert!(members.is_none(), "the group was left: {members:?}");
}

#[tokio::test]
async fn what_fails_comes_again_after_the_delay_that_was_chosen() {
    let (_cluster, client) = with_messages(QUICK, 1, 3).await;
    let seen = Seen::default();
    let heard = seen.clone();
    let consumer = push(&client)
        .concurrently(move |message| {
            heard.add(&message);
            async move {
                match (&message.body[..], message.reconsume_times) {
                    (b"m0", 0) => Action::RetryAtLevel(1),
                    (b"m1", 0) => panic!("a listener may panic"),
                    _ => Action::Done,
                }
            }
        })
        .await
        .unwrap();
    let got = seen.wait(5).await;
    for body in ["m0", "m1"] {
        let [once, again] = &got.iter().filter(|message| message.body == body.as_bytes()).collect::<Vec<_>>()[..]
        else {
            panic!("{:?}", seen.bodies());
        };
        assert_eq!((&*again.topic, again.queue.topic.as_str(), again.reconsume_times), ("Orders", "%RETRY%cg", 1));
        assert_eq!(once.message_id(), again.message_id());
        assert!(again.stored_at >= once.stored_at + Duration::from_secs(1));
    }
    consumer.stop(LIMIT).await.unwrap();
}

/// What fails too often, or is hopeless, ends in the dead letters, and nowhere else.
#[tokio::test]
async fn hopeless_messages_end_in_the_dead_letters() {
    let (_cluster, client) = with_messages(QUICK, 1, 3).await;
    let seen = Seen::default();
    let listener = seen.deciding(|message| match &message.body[..] {
        b"m0" => Action::RetryAtLevel(1),
        b"m1" => Action::DeadLetter,
        _ => Action::Done,
    });
    let consumer = push(&client).max_reconsume_times(1).concurrently(listener).await.unwrap();
    let dead = dead_letters(&client, 2).await;
    let bodies: BTreeSet<&[u8]> = dead.iter().map(|message| &message.body[..]).collect();
    assert_eq!(bodies, BTreeSet::from([&b"m0"[..], b"m1"]));
    assert!(dead.iter().all(|message| &*message.topic == "Orders"));
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(seen.bodies().iter().filter(|body| *body == "m0").count(), 2);
}

/// A listener that takes too long is dropped before its message comes again.
#[tokio::test]
async fn a_listener_that_takes_too_long_loses_its_message() {
    let (_cluster, client) = with_messages(QUICK, 1, 1).await;
    let seen = Seen::default();
    let in_hand = Arc::new(AtomicUsize::new(0));
    let most = Arc::new(AtomicUsize::new(0));
    let heard = seen.clone();
    let most_seen = Arc::clone(&most);
    struct InHand(Arc<AtomicUsize>);
    impl Drop for InHand {
        fn drop(&mut self) {
            self.0.fetch_sub(1, Ordering::SeqCst);
        }
    }
    let consumer = push(&client)
        .consume_timeout(Duration::from_millis(300))
        .concurrently(move |message| {
            let now = in_hand.fetch_add(1, Ordering::SeqCst) + 1;
            most.fetch_max(now, Ordering::SeqCst);
            let held = InHand(Arc::clone(&in_hand));
            heard.add(&message);
            async move {
                let _held = held;
                if message.reconsume_times == 0 {
                    std::future::pending::<()>().await;
                }
                Action::Done
            }
        })
        .await
        .unwrap();
    let got = seen.wait(2).await;
    assert_eq!((got[1].reconsume_times, most_seen.load(Ordering::SeqCst)), (1, 1));
    consumer.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn members_share_queues_and_take_over() {
    let cluster = Cluster::with_orders(2, 4).await;
    let one = cluster.client();
    let two = cluster.client();
    let producer = one.producer("pg").start().unwrap();
    let seen = Seen::default();
    let heard = Seen::default();
    let first_member = push(&one).concurrently(seen.listener()).await.unwrap();
    assert!(push(&one).concurrently(|_| async { Action::Done }).await.is_err(), "one each client");
    let second_member = push(&two).concurrently(heard.listener()).await.unwrap();
    let of_topic =
        |queues: Vec<metaq::client::MessageQueue>| queues.iter().filter(|queue| queue.topic == "Orders").count();
    eventually(async || of_topic(first_member.queues()) == 4 && of_topic(second_member.queues()) == 4).await;
    send(&producer, "Orders", 0..40).await;
    eventually(async || seen.all().len() + heard.all().len() >= 40).await;
    assert_eq!((seen.all().len(), heard.all().len()), (20, 20));
    first_member.stop(LIMIT).await.unwrap();
    eventually(async || of_topic(second_member.queues()) == 8).await;
    send(&producer, "Orders", 40..60).await;
    heard.wait(40).await;
    second_member.stop(LIMIT).await.unwrap();
    assert_eq!(seen.all().len() + heard.all().len(), 60, "nothing twice");
}

#[tokio::test]
async fn each_member_of_a_broadcasting_group_gets_all_and_keeps_its_place() {
    let cluster = Cluster::with_orders(1, 2).await;
    let producer = cluster.client().producer("pg").start().unwrap();
    send(&producer, "Orders", 0..4).await;
    let directories = [TempDir::new().unwrap(), TempDir::new().unwrap()];
    for (expected, more) in [(4, 4..4), (2, 4..6)] {
        send(&producer, "Orders", more).await;
        for directory in &directories {
            let client = cluster.client();
            let seen = Seen::default();
            let builder = push(&client).broadcasting().local_offsets(directory.path());
            let consumer = builder.concurrently(seen.deciding(|_| Action::Retry)).await.unwrap();
            seen.wait(expected).await;
            consumer.stop(LIMIT).await.unwrap();
            assert_eq!(seen.all().len(), expected, "no repetitions, and nobody retries: {:?}", seen.bodies());
            let file = std::fs::read_to_string(directory.path().join("cg/offsets.json")).unwrap();
            assert!(file.contains("offsetTable"), "{file}");
        }
    }
}

#[tokio::test]
async fn a_new_group_begins_where_it_is_told() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    send(&producer, "Orders", 0..2).await;
    eventually(async || {
        // A time between the two.
        let later = cluster.env.clock.now();
        let queue = client.admin().queues("Orders").await.unwrap().remove(0);
        client.admin().search_offset(&queue, later.into()).await.unwrap() == 2
    })
    .await;
    let middle = cluster.env.clock.now();
    send(&producer, "Orders", 2..4).await;
    for (group, from, expected) in [
        ("first", ConsumeFrom::First, BTreeSet::from(["m0", "m1", "m2", "m3"])),
        // The queue is so young that its first message is still there: nothing may be missed.
        ("last", ConsumeFrom::Last, BTreeSet::from(["m0", "m1", "m2", "m3"])),
        ("time", ConsumeFrom::Time(middle.into()), BTreeSet::from(["m2", "m3"])),
    ] {
        let seen = Seen::default();
        let consumer = client.push_consumer(group).subscribe("Orders", "*").consume_from(from);
        let consumer = consumer.concurrently(seen.listener()).await.unwrap();
        seen.wait(expected.len()).await;
        assert_eq!(seen.bodies().iter().map(String::as_str).collect::<BTreeSet<_>>(), expected, "{group}");
        consumer.stop(LIMIT).await.unwrap();
    }
}

#[tokio::test]
async fn no_more_is_held_than_flow_control_allows() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let batch = (0..100).map(|number| Message::new("Orders", format!("m{number}")));
    producer.send_batch(batch.collect()).await.unwrap();
    let gate = Arc::new(Semaphore::new(0));
    let seen = Seen::default();
    let consumer = push(&client)
        .flow_control(10, 1 << 20, 2000)
        .pull_batch(4)
        .concurrency(1)
        .concurrently(seen.behind(&gate))
        .await
        .unwrap();
    seen.wait(1).await;
    let held = async || -> u64 {
        let info = client.admin().running_info("cg", client.id()).await.unwrap();
        let text = String::from_utf8(info).unwrap();
        let counts = text.split("\"cachedMsgCount\":").skip(1);
        counts.map(|rest| rest.split(',').next().unwrap().parse::<u64>().unwrap()).sum()
    };
    eventually(async || held().await > 10).await;
    assert!(held().await <= 14, "a limit of 10 and one pull of 4");
    gate.add_permits(1000);
    seen.wait(100).await;
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(lag(&client).await, 0);
}

/// Regression test: what only looks like a wanted tag, by its hash, held the group up.
#[tokio::test]
async fn a_tag_of_the_same_hash_is_passed_over() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    for _ in 0..3 {
        producer.send(Message::new("Orders", "wrong").tag("BB")).await.unwrap();
    }
    let seen = Seen::default();
    let consumer = client.push_consumer("cg").subscribe("Orders", "Aa").consume_from(ConsumeFrom::First);
    let consumer = consumer.concurrently(seen.listener()).await.unwrap();
    producer.send(Message::new("Orders", "right").tag("Aa")).await.unwrap();
    seen.wait(1).await;
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(seen.bodies(), ["right"]);
    assert_eq!(lag(&client).await, 0);
}

/// Regression test: members changed their subscriptions at once, and the broker answered none of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn subscriptions_that_change_at_once_are_all_answered() {
    let cluster = Cluster::with_orders(1, 1).await;
    let mut members = Vec::new();
    for _ in 0..4 {
        let client = cluster.client();
        let consumer = push(&client).concurrently(|_| async { Action::Done }).await.unwrap();
        members.push((client, consumer));
    }
    let changes = members.iter().enumerate().map(|(member, (_, consumer))| async move {
        for round in 0..25 {
            consumer.subscribe("Orders", &format!("tag{member} || tag{round}")).await.unwrap();
        }
    });
    tokio::time::timeout(LIMIT, futures::future::join_all(changes)).await.unwrap();
    let known = members[0].0.admin().consumers("cg").await.unwrap().unwrap();
    assert_eq!(known.connection_set.len(), 4);
}

/// Regression test: messages whose turn had not come were taken for too slow.
#[tokio::test]
async fn a_message_that_waits_for_its_turn_is_not_too_slow() {
    let (cluster, client) = with_messages(QUICK, 1, 6).await;
    let seen = Seen::default();
    let clock = Arc::clone(&cluster.env.clock);
    let heard = seen.clone();
    let consumer = push(&client)
        .consume_timeout(Duration::from_millis(300))
        .concurrency(1)
        .concurrently(move |message| {
            heard.add(&message);
            let call = clock.sleep(Duration::from_millis(100));
            async move {
                call.await;
                Action::Done
            }
        })
        .await
        .unwrap();
    seen.wait(6).await;
    consumer.stop(LIMIT).await.unwrap();
    let retry = client.admin().queues("%RETRY%cg").await.unwrap().remove(0);
    assert_eq!(client.admin().max_offset(&retry).await.unwrap(), 0, "none was handed back");
    assert_eq!(lag(&client).await, 0);
}

/// Regression test: a broadcasting member forgot its place in the queues of a broker that was away.
#[tokio::test]
async fn a_broker_that_is_away_does_not_lose_a_member_its_place() {
    let mut cluster = Cluster::with_orders(2, 1).await;
    let producer = cluster.client().producer("pg").start().unwrap();
    let directory = TempDir::new().unwrap();
    let file = || std::fs::read_to_string(directory.path().join("cg/offsets.json")).unwrap();
    for round in 0..2 {
        send(&producer, "Orders", 0..6).await;
        let client = cluster.client();
        let seen = Seen::default();
        let builder = push(&client).broadcasting().local_offsets(directory.path());
        let consumer = builder.concurrently(seen.listener()).await.unwrap();
        seen.wait(6).await;
        consumer.stop(LIMIT).await.unwrap();
        if round == 0 {
            assert!(file().contains("broker-b"), "{}", file());
            cluster.stop_broker(1).await;
        }
    }
    assert!(file().contains("broker-b"), "{}", file());
}

/// Regression test: what ended while the consumer stopped came again.
#[tokio::test]
async fn calls_that_end_within_the_grace_count() {
    let (_cluster, client) = with_messages("", 1, 10).await;
    let gate = Arc::new(Semaphore::new(0));
    let seen = Seen::default();
    let consumer = push(&client).concurrently(seen.behind(&gate)).await.unwrap();
    seen.wait(10).await;
    let stopping = tokio::spawn(consumer.stop(LIMIT));
    tokio::task::yield_now().await;
    gate.add_permits(10);
    stopping.await.unwrap().unwrap();
    assert_eq!(lag(&client).await, 0);
}

/// Regression test: a tag was added, and for a while its messages were passed over.
#[tokio::test]
async fn messages_of_a_new_tag_come_at_once() {
    let cluster = Cluster::with_orders(1, 1).await;
    cluster.make_topic("Other", 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let seen = Seen::default();
    let consumer = client.push_consumer("cg").subscribe("Orders", "A").consume_from(ConsumeFrom::First);
    let consumer = consumer.concurrently(seen.listener()).await.unwrap();
    producer.send(Message::new("Orders", "a1").tag("A")).await.unwrap();
    producer.send(Message::new("Orders", "b0").tag("B")).await.unwrap();
    seen.wait(1).await;
    consumer.subscribe("Orders", "A || B").await.unwrap();
    producer.send(Message::new("Orders", "b1").tag("B")).await.unwrap();
    seen.wait(2).await;
    consumer.subscribe("Other", "*").await.unwrap();
    consumer.unsubscribe("Orders").await.unwrap();
    producer.send(Message::new("Other", "c1")).await.unwrap();
    eventually(async || seen.bodies().contains(&"c1".to_owned())).await;
    eventually(async || consumer.queues().iter().all(|queue| queue.topic != "Orders")).await;
    assert_eq!(seen.bodies().iter().filter(|body| *body == "b1").count(), 1, "{:?}", seen.bodies());
    assert!(consumer.subscribe("Orders", "||").await.is_err());
    consumer.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn a_running_group_can_be_reset() {
    let (_cluster, client) = with_messages("", 2, 10).await;
    let seen = Seen::default();
    let heard = seen.clone();
    let consumer = push(&client)
        .long_poll(Duration::from_millis(500))
        .concurrently_in_batches(4, move |batch| {
            batch.iter().for_each(|message| heard.add(message));
            async { Action::Done }
        })
        .await
        .unwrap();
    seen.wait(10).await;
    let offsets = client.admin().reset("cg", "Orders", metaq::client::ResetTo::Begin).await.unwrap();
    assert_eq!(offsets.values().copied().collect::<Vec<_>>(), [0, 0]);
    seen.wait(20).await;
    consumer.stop(LIMIT).await.unwrap();
    let mut counts = BTreeMap::new();
    seen.bodies().into_iter().for_each(|body| *counts.entry(body).or_insert(0) += 1);
    assert!(counts.values().all(|count| *count == 2), "{counts:?}");
    assert_eq!(lag(&client).await, 0);
}
