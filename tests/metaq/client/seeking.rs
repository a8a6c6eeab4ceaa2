//! Consumers that go on elsewhere in a queue.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use metaq::client::{Action, Client, Error, MessageQueue, NextPull, OrderlyAction, Position, PushConsumer, Received};
use metaq::env::Millis;
use tokio::sync::Semaphore;

use super::support::{Seen, pull, push, send, with_messages};
use crate::support::{Cluster, LIMIT, eventually};

/// A cluster with one queue of ten messages.
async fn ten() -> (Cluster, Client, MessageQueue) {
    let (cluster, client) = with_messages("", 1, 10).await;
    let queue = client.admin().queues("Orders").await.unwrap().remove(0);
    (cluster, client, queue)
}

/// A listener whose calls wait while `shut`, and then fail if that is wanted.
#[derive(Clone)]
struct Listener {
    seen: Seen,
    shut: Arc<AtomicBool>,
    gate: Arc<Semaphore>,
}

impl Listener {
    fn new() -> Listener {
        Listener { seen: Seen::default(), shut: Arc::default(), gate: Arc::new(Semaphore::new(0)) }
    }

    /// Whether the message waited.
    async fn hear(self, message: Arc<Received>) -> bool {
        let waits = self.shut.load(Ordering::SeqCst);
        self.seen.add(&message);
        if waits {
            self.gate.acquire().await.unwrap().forget();
        }
        waits
    }

    fn offsets(&self) -> Vec<i64> {
        self.seen.all().iter().map(|message| message.offset).collect()
    }

    async fn wait(&self, offsets: &[i64]) {
        let sorted = || {
            let mut offsets = self.offsets();
            offsets.sort_unstable();
            offsets
        };
        let mut wanted = offsets.to_vec();
        wanted.sort_unstable();
        eventually(async || sorted().len() >= wanted.len()).await;
        assert_eq!(sorted(), wanted);
    }
}

async fn concurrently(client: &Client, listener: &Listener) -> PushConsumer {
    let listener = listener.clone();
    let builder = push(client);
    let listen = move |message| {
        let listener = listener.clone();
        // What had to wait fails.
        async move { if listener.hear(message).await { Action::Retry } else { Action::Done } }
    };
    builder.concurrently(listen).await.unwrap()
}

#[tokio::test]
async fn a_push_consumer_goes_where_it_is_told_and_its_group_with_it() {
    let (cluster, client, queue) = ten().await;
    let listener = Listener::new();
    let consumer = concurrently(&client, &listener).await;
    let mut wanted: Vec<i64> = (0..10).collect();
    listener.wait(&wanted).await;
    let committed = async || client.admin().committed("cg", &queue).await.unwrap();
    let late = Position::Time(Millis(cluster.env.clock.now().0 + 60_000).into());
    for (to, offset) in [
        (Position::Offset(7), 7),
        (Position::End, 10),
        (Position::Begin, 0),
        (late, 10),
        (Position::Time(Millis(0).into()), 0),
    ] {
        consumer.seek(&queue, to).await.unwrap();
        wanted.extend(offset..10);
        listener.wait(&wanted).await;
        let place = committed().await;
        assert!(place.is_some_and(|place| (offset..=10).contains(&place)), "{to:?}: {place:?}");
    }
    for beyond in [-1, 11] {
        let error = consumer.seek(&queue, Position::Offset(beyond)).await.unwrap_err();
        assert_eq!(error, Error::Invalid(format!("the queue has offsets 0 to 10, not {beyond}")));
    }
    let other = MessageQueue { queue_id: 1, ..queue.clone() };
    assert!(matches!(consumer.seek(&other, Position::Begin).await, Err(Error::Invalid(_))));
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(committed().await, Some(10));
    listener.wait(&wanted).await;
}

/// Calls that run while their consumer goes on elsewhere move nothing, whatever becomes of them.
#[tokio::test]
async fn what_ends_after_a_seek_no_longer_counts() {
    for (to, again) in [(Position::End, 0..0), (Position::Offset(4), 4..10)] {
        let (_cluster, client, queue) = ten().await;
        let listener = Listener::new();
        listener.shut.store(true, Ordering::SeqCst);
        let consumer = concurrently(&client, &listener).await;
        let mut wanted: Vec<i64> = (0..10).collect();
        listener.wait(&wanted).await;
        listener.shut.store(false, Ordering::SeqCst);
        consumer.seek(&queue, to).await.unwrap();
        wanted.extend(again.clone());
        listener.wait(&wanted).await;
        // They fail now, and are not handed back; those that came again are done.
        listener.gate.add_permits(10);
        consumer.stop(LIMIT).await.unwrap();
        assert_eq!(client.admin().committed("cg", &queue).await.unwrap(), Some(10), "{to:?}");
        let retry = client.admin().queues("%RETRY%cg").await.unwrap().remove(0);
        assert_eq!(client.admin().max_offset(&retry).await.unwrap(), 0, "{to:?}: none came to the retry topic");
    }
}

#[tokio::test]
async fn a_queue_in_order_goes_on_elsewhere_once_its_call_is_over() {
    let (_cluster, client, queue) = ten().await;
    let listener = Listener::new();
    listener.shut.store(true, Ordering::SeqCst);
    let heard = listener.clone();
    let builder = push(&client);
    let listen = move |message| {
        let heard = heard.clone();
        async move {
            heard.hear(message).await;
            OrderlyAction::Done
        }
    };
    let consumer = builder.orderly(listen).await.unwrap();
    listener.wait(&[0]).await;
    // The second seek comes while the first still waits for the call.
    consumer.seek(&queue, Position::Offset(3)).await.unwrap();
    consumer.seek(&queue, Position::Offset(8)).await.unwrap();
    assert_eq!(listener.offsets(), [0], "one call at a time");
    listener.shut.store(false, Ordering::SeqCst);
    listener.gate.add_permits(1);
    eventually(async || listener.offsets().len() == 3).await;
    assert_eq!(listener.offsets(), [0, 8, 9]);
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(client.admin().committed("cg", &queue).await.unwrap(), Some(10));
}

#[tokio::test]
async fn a_paused_consumer_stays_paused_wherever_it_goes() {
    let (cluster, client, queue) = ten().await;
    let listener = Listener::new();
    let consumer = concurrently(&client, &listener).await;
    listener.wait(&(0..10).collect::<Vec<_>>()).await;
    consumer.pause();
    consumer.seek(&queue, Position::Offset(9)).await.unwrap();
    // A queue that is given to it meanwhile is not read either.
    cluster.make_topic("Other", 1).await;
    consumer.subscribe("Other", "*").await.unwrap();
    send(&client.producer("others").start().unwrap(), "Other", 0..1).await;
    eventually(async || consumer.queues().iter().any(|queue| queue.topic == "Other")).await;
    assert_eq!(client.admin().committed("cg", &queue).await.unwrap(), Some(9));
    assert_eq!(listener.offsets().len(), 10);
    consumer.resume();
    eventually(async || listener.offsets().len() == 12).await;
    consumer.stop(LIMIT).await.unwrap();

    let mut poller = client.pull_consumer("pollers").subscribe("Orders", "*").start().await.unwrap();
    poller.pause(std::slice::from_ref(&queue));
    poller.seek(&queue, Position::Offset(9)).await.unwrap();
    assert_eq!(poller.poll(Duration::from_millis(100)).await.unwrap(), []);
    poller.resume(std::slice::from_ref(&queue));
    assert_eq!(poller.poll(LIMIT).await.unwrap()[0].offset, 9);
    poller.close().await.unwrap();
}

#[tokio::test]
async fn pulls_on_a_schedule_go_on_elsewhere() {
    let (_cluster, client, queue) = ten().await;
    let seen = Seen::default();
    let heard = seen.clone();
    let builder = pull(&client);
    let task = move |_, messages: Vec<Arc<Received>>| {
        messages.iter().for_each(|message| heard.add(message));
        // The next pull is far: a seek does not wait for it.
        async { NextPull::After(Duration::from_secs(3600)) }
    };
    let consumer = builder.scheduled(task).await.unwrap();
    seen.wait(10).await;
    consumer.seek(&queue, Position::Offset(6)).await.unwrap();
    let all = seen.wait(14).await;
    assert_eq!(all[10..].iter().map(|message| message.offset).collect::<Vec<_>>(), [6, 7, 8, 9]);
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(client.admin().committed("cg", &queue).await.unwrap(), Some(10));
}
