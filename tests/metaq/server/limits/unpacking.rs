//! Small bodies that unpack to large ones.

use std::collections::BTreeSet;
use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use flate2::write::ZlibEncoder;
use futures::FutureExt;
use metaq::client::{Action, ConsumeFrom, NextPull, OrderlyAction, Received, UnpackError};
use metaq::env::Millis;
use metaq::proto::remoting::requests::{SendHeader, SendNames};
use metaq::proto::remoting::{Command, Text, request};
use parking_lot::Mutex;

use crate::support::{Cluster, Ended, LIMIT, Tools, eventually, run_command_async, under_ulimit};

/// Two do not fit one batch of 64 MiB, and seven not the 256 MiB of a consumer or a query.
const BODY_BYTES: usize = 40 << 20;
static PACKED: LazyLock<Vec<u8>> = LazyLock::new(|| packed(BODY_BYTES));

fn packed(bytes: usize) -> Vec<u8> {
    let mut encoder = ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(&vec![b'x'; bytes]).unwrap();
    encoder.finish().unwrap()
}

async fn send(cluster: &Cluster, queue_id: i32, body: &[u8]) {
    let header = SendHeader {
        producer_group: "pg".into(),
        topic: "Orders".into(),
        default_topic: "TBW102".into(),
        default_topic_queue_nums: 1,
        queue_id,
        sys_flag: 0x301,
        properties: Text::plain("KEYS\u{1}k\u{2}"),
        ..SendHeader::default()
    };
    let code = request::SEND_MESSAGE_V2;
    let command = Command::request(code).with_ext(&(SendNames::of(code), &header)).with_body(body.to_vec());
    cluster.broker(0).client().await.get(command).await;
}

async fn cluster_with(queues: i32, messages: i32) -> Cluster {
    let cluster = Cluster::start(1, "maxTransferBytesOnMessageInMemory=4000000\n").await;
    cluster.make_topic("Orders", queues).await;
    for number in 0..messages {
        send(&cluster, number % queues, &PACKED).await;
    }
    cluster
}

/// What listeners were given, and how many bodies they held at once.
#[derive(Default)]
struct Seen {
    places: Mutex<BTreeSet<(i32, i64)>>,
    held: AtomicUsize,
    held_max: AtomicUsize,
}

impl Seen {
    async fn hold(self: Arc<Self>, messages: Vec<Arc<Received>>) {
        let held = self.held.fetch_add(messages.len(), Ordering::Relaxed) + messages.len();
        self.held_max.fetch_max(held, Ordering::Relaxed);
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        self.held.fetch_sub(messages.len(), Ordering::Relaxed);
        let whole = messages.iter().filter(|message| message.body.len() == BODY_BYTES && message.body_error.is_none());
        self.places.lock().extend(whole.map(|message| (message.queue.queue_id, message.offset)));
    }

    /// Waits for `messages`; returns the most that were held at once.
    async fn all(&self, messages: usize) -> usize {
        eventually(async || self.places.lock().len() == messages).await;
        self.held_max.load(Ordering::Relaxed)
    }
}

#[tokio::test]
async fn a_poll_unpacks_one_bounded_batch() {
    let cluster = cluster_with(1, 3).await;
    let client = cluster.client();
    let builder = client.pull_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let mut consumer = builder.start().await.unwrap();
    for offset in 0..3 {
        let polled = consumer.poll(LIMIT).await.unwrap();
        let found: Vec<_> = polled.iter().map(|message| (message.offset, message.body.len())).collect();
        assert_eq!(found, [(offset, BODY_BYTES)]);
    }
}

#[tokio::test]
async fn concurrent_calls_share_one_bound() {
    let cluster = cluster_with(1, 8).await;
    let seen = Arc::<Seen>::default();
    let client = cluster.client();
    let by_listener = Arc::clone(&seen);
    let builder = client.push_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let listener = move |messages| Arc::clone(&by_listener).hold(messages).map(|()| Action::Done);
    let _consumer = builder.concurrently_in_batches(4, listener).await.unwrap();
    assert!(seen.all(8).await <= 6);
}

#[tokio::test]
async fn orderly_calls_share_one_bound() {
    let cluster = cluster_with(8, 8).await;
    let seen = Arc::<Seen>::default();
    let client = cluster.client();
    let by_listener = Arc::clone(&seen);
    let builder = client.push_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let listener = move |message| Arc::clone(&by_listener).hold(vec![message]).map(|()| OrderlyAction::Done);
    let _consumer = builder.orderly(listener).await.unwrap();
    assert!(seen.all(8).await <= 6);
}

#[tokio::test]
async fn a_scheduled_pull_unpacks_one_bounded_batch() {
    let cluster = cluster_with(1, 3).await;
    let seen = Arc::<Seen>::default();
    let client = cluster.client();
    let by_task = Arc::clone(&seen);
    let builder = client.pull_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let task =
        move |_, messages| Arc::clone(&by_task).hold(messages).map(|()| NextPull::After(Duration::from_millis(5)));
    let _consumer = builder.scheduled(task).await.unwrap();
    assert_eq!(seen.all(3).await, 1);
}

#[tokio::test]
async fn a_query_leaves_packed_what_passes_its_bound() {
    let cluster = cluster_with(1, 8).await;
    let admin = cluster.client().admin();
    let found = eventually(async || {
        let found = admin.messages_by_key("Orders", "k", Millis(0).into(), Millis(i64::MAX).into(), 64).await.unwrap();
        (found.len() == 8).then_some(found)
    })
    .await;
    assert!(found[..6].iter().all(|message| message.body.len() == BODY_BYTES && message.body_error.is_none()));
    assert!(found[6..].iter().all(|left| left.body == *PACKED && left.body_error == Some(UnpackError::Deferred)));
    let last = found[7].unpacked();
    assert_eq!((last.body.len(), &last.body_error), (BODY_BYTES, &None));
}

/// Runs a command that has to succeed with 768 MiB of data at most; returns its standard output and error.
async fn run_within_memory(cluster: &Cluster, args: &str) -> (String, String) {
    let command = under_ulimit("-d 786432", &Tools::new(cluster.nameserver()).command(args));
    let Ended { code, out, err } = run_command_async(command).await;
    assert_eq!(code, Some(0), "{args}: {err}");
    (out, err)
}

#[tokio::test]
async fn commands_stay_within_memory_and_say_what_is_packed() {
    let cluster = cluster_with(24, 24).await;
    for tail in ["tail Orders --from begin", "tail Orders --from begin -g cg"] {
        let (out, err) = run_within_memory(&cluster, &format!("{tail} --max 1 --format {{offset}}")).await;
        assert!(out == "0\n" && !err.contains("warning"), "{out} {err}");
    }
    let (_, err) = run_within_memory(&cluster, "message find Orders --key k").await;
    assert!(err.contains("is shown compressed"), "{err}");

    send(&cluster, 0, &packed(65 << 20)).await;
    let (_, err) = run_within_memory(&cluster, "tail Orders --queue 0 --from 1 --format {offset}").await;
    assert!(err.contains("is shown compressed") && err.contains("more than 67108864 bytes"), "{err}");
}
