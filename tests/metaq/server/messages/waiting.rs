//! Messages that are stored later than they were accepted, or kept longer than `fileReservedTime`.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use metaq::env::{Clock, Env, Millis, real};
use metaq::proto::QueueOffset;
use metaq::proto::message::ids::parse_offset_message_id;
use metaq::proto::remoting::{Command, own_request, request, response};

use crate::support::{
    Broker, Client, Message, bodies, create_group, create_topic, eventually, messages, pull_command, send_command,
};

const SEGMENT: u64 = 65_536;
/// Segments expire at once and are deleted in every hour, however full the disk is.
const KEEP_NOTHING: &str = "mappedFileSizeCommitLog=65536\nfileReservedTime=0\ncleanResourceInterval=100\n\
    cleanFileForciblyEnable=false\ndeleteWhen=0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23\n";
const HOUR_MS: i64 = 3_600_000;
const HALF: [(&str, &str); 3] = [("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", "K1")];

/// The real clock, with the wall time set ahead.
struct Ahead(Arc<dyn Clock>, Arc<AtomicI64>);

impl Clock for Ahead {
    fn now(&self) -> Millis {
        self.0.now().plus(self.1.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(duration)
    }
}

fn world() -> (Env, Arc<AtomicI64>) {
    let mut env = real::env();
    let ahead_ms = Arc::new(AtomicI64::new(0));
    env.clock = Arc::new(Ahead(env.clock, Arc::clone(&ahead_ms)));
    (env, ahead_ms)
}

/// Restarts the broker with its clock set ahead. A restart also syncs the queues, which a deletion waits for.
async fn restarted_at(broker: Broker, ahead_ms: &AtomicI64, by_ms: i64) -> Broker {
    broker.restarted_after(async |_, _| ahead_ms.store(by_ms, Ordering::Relaxed)).await
}

async fn fill_segments(client: &Client) {
    for _ in 0..3 {
        client.send("Filler", &"x".repeat(40_000), &[]).await;
    }
}

async fn wait_deleted(broker: &Broker, below: u64) {
    eventually(async || broker.backend().log.store.min().0 >= below).await;
}

fn to_queue(queue_id: i32, body: &str, properties: &[(&str, &str)]) -> Command {
    let mut send = send_command("Orders", body, properties);
    send.ext.set("e", &queue_id.to_string());
    send
}

/// Waits until a queue holds `count` messages.
async fn read(client: &Client, topic: &str, queue_id: i32, count: usize) -> Vec<Message> {
    let mut pull = pull_command("cg", topic, 0, Duration::ZERO);
    pull.ext.set("queueId", &queue_id.to_string());
    eventually(async || Some(messages(&client.ask(pull.clone()).await.body)).filter(|all| all.len() >= count)).await
}

/// The request that commits the half message which was answered so.
fn commit(half: &Command) -> Command {
    let position = parse_offset_message_id(half.ext("msgId").unwrap()).unwrap().1;
    Command::request(request::END_TRANSACTION)
        .with("producerGroup", "pg")
        .with("tranStateTableOffset", half.ext("queueOffset").unwrap())
        .with("commitLogOffset", &position.0.to_string())
        .with("commitOrRollback", "8")
}

#[tokio::test]
async fn a_message_in_a_long_level_outlives_its_segment() {
    let (env, ahead_ms) = world();
    let broker = Broker::start_in(env, &format!("{KEEP_NOTHING}messageDelayLevel=1s 7d\n")).await;
    let client = broker.client().await;
    let sent = broker.env.clock.now();
    for body in ["one", "two"] {
        client.send("Orders", body, &[("DELAY", "2"), ("TAGS", "T")]).await;
    }
    fill_segments(&client).await;
    let broker = broker.restarted().await;
    wait_deleted(&broker, SEGMENT).await;
    assert_eq!(broker.backend().log.store.stored_end("Orders", 0), 0, "delivered early");

    let broker = restarted_at(broker, &ahead_ms, 7 * 24 * HOUR_MS).await;
    let came = read(&broker.client().await, "Orders", 0, 2).await;
    assert_eq!(bodies(&came), ["one", "two"]);
    assert!(came[0].stored >= sent.plus(7 * 24 * HOUR_MS));
    assert_eq!(came[0].property("TAGS"), Some("T"));
}

#[tokio::test]
async fn open_transactions_outlive_their_segment_and_keep_their_turns() {
    let broker = Broker::start(KEEP_NOTHING).await;
    let client = broker.client().await;
    let ordered = |id| to_queue(0, "a", &[HALF[0], HALF[1], ("UNIQ_KEY", id), ("TRAN_ORDER_KEY", "order")]);
    let placed = client.get(ordered("placed")).await;
    let paid = client.get(ordered("paid")).await;
    client.get(ordered("placed")).await;
    fill_segments(&client).await;
    let broker = broker.restarted().await;
    wait_deleted(&broker, SEGMENT).await;

    let broker = broker.restarted().await;
    let client = broker.client().await;
    let mut turn = commit(&paid).with("asksTurn", "true");
    turn.ext.set("commitOrRollback", "0");
    assert_eq!(client.ask(turn.clone()).await.code, response::SYSTEM_BUSY);
    client.get(commit(&placed)).await;
    client.get(turn).await;
}

#[tokio::test]
async fn a_message_that_became_due_while_the_broker_was_down_is_delivered() {
    let (env, ahead_ms) = world();
    let broker = Broker::start_in(env, &format!("{KEEP_NOTHING}messageDelayLevel=1h\n")).await;
    let client = broker.client().await;
    for _ in 0..2 {
        client.send("Orders", "late", &[("DELAY", "1")]).await;
    }
    fill_segments(&client).await;
    let broker = restarted_at(broker, &ahead_ms, 100 * HOUR_MS).await;
    wait_deleted(&broker, SEGMENT).await;
    assert_eq!(bodies(&read(&broker.client().await, "Orders", 0, 2).await), ["late", "late"]);
}

#[tokio::test]
async fn reserve_time_keeps_a_topics_messages_for_its_hours() {
    let (env, ahead_ms) = world();
    let broker = Broker::start_in(env, KEEP_NOTHING).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 1, "+reserve.time=2")).await;
    fill_segments(&client).await;
    client.send("Orders", "kept", &[]).await;
    let segment = read(&client, "Orders", 0, 1).await[0].position as u64 / SEGMENT * SEGMENT;
    fill_segments(&client).await;

    let broker = restarted_at(broker, &ahead_ms, HOUR_MS).await;
    wait_deleted(&broker, segment).await;
    broker.env.clock.sleep(Duration::from_millis(300)).await;
    assert_eq!(bodies(&read(&broker.client().await, "Orders", 0, 1).await), ["kept"]);
    ahead_ms.store(3 * HOUR_MS, Ordering::Relaxed);
    wait_deleted(&broker, segment + SEGMENT).await;
}

#[tokio::test]
async fn reserve_time_keeps_the_oldest_message_of_any_queue() {
    for first in [0, 1] {
        let (env, ahead_ms) = world();
        let broker = Broker::start_in(env, KEEP_NOTHING).await;
        let client = broker.client().await;
        client.get(create_topic("Orders", 2, "+reserve.time=2")).await;
        for queue in [first, 1 - first] {
            fill_segments(&client).await;
            client.get(to_queue(queue, "kept", &[])).await;
        }
        let segment = read(&client, "Orders", first, 1).await[0].position as u64 / SEGMENT * SEGMENT;
        fill_segments(&client).await;

        let broker = restarted_at(broker, &ahead_ms, HOUR_MS).await;
        wait_deleted(&broker, segment).await;
        broker.env.clock.sleep(Duration::from_millis(300)).await;
        assert_eq!(broker.backend().log.store.min().0, segment);
    }
}

#[tokio::test]
async fn a_message_of_a_lite_topic_that_has_ended_is_explained_as_expired() {
    let (env, ahead_ms) = world();
    let broker = Broker::start_in(env, "cleanResourceInterval=100\n").await;
    let client = broker.client().await;
    client.get(create_topic("Chat", 1, "+message.type=LITE,+lite.topic.expiration=1")).await;
    client.get(create_group(r#"{"groupName":"web","attributes":{"+lite.bind.topic":"Chat"}}"#)).await;
    client.send("Chat", "unread", &[("__LITE_TOPIC", "a"), ("KEYS", "k")]).await;

    let broker = restarted_at(broker, &ahead_ms, HOUR_MS / 2).await;
    let client = broker.client().await;
    let explain = || Command::request(own_request::GET_MESSAGE_STATES).with("topic", "Chat").with("key", "k");
    eventually(async || String::from_utf8_lossy(&client.get(explain()).await.body).contains(r#""state":"expired""#))
        .await;
}

#[tokio::test]
async fn a_transaction_cannot_ask_to_stay_open_for_longer_than_the_log_is_kept() {
    let broker = Broker::start("fileReservedTime=1\n").await;
    let client = broker.client().await;
    let half = |seconds| to_queue(0, "a", &[&HALF[..], &[("CHECK_IMMUNITY_TIME_IN_SECONDS", seconds)]].concat());
    let refused = client.ask(half("3601")).await;
    assert_eq!(refused.code, 13);
    assert!(refused.remark.unwrap().contains("CHECK_IMMUNITY_TIME_IN_SECONDS is longer than fileReservedTime"));
    client.get(half("3600")).await;
}

#[tokio::test]
async fn a_transaction_stays_open_while_its_producer_group_is_away() {
    let (env, ahead_ms) = world();
    let settings = "fileReservedTime=2\ntransactionCheckInterval=100\ntransactionCheckMax=1000\n";
    let broker = Broker::start_in(env, settings).await;
    let half = broker.client().await.get(to_queue(0, "open", &HALF)).await;

    let broker = restarted_at(broker, &ahead_ms, HOUR_MS).await;
    let client = broker.client().await;
    client.produce_as("producer", "pg").await;
    let is_given_up = || broker.backend().log.store.stored_end("TRANS_CHECK_MAX_TIME_TOPIC", 0) > 0;
    let is_checked = || !client.asked(request::CHECK_TRANSACTION_STATE).is_empty();
    eventually(async || is_given_up() || is_checked()).await;
    assert!(!is_given_up());
    client.get(commit(&half)).await;
    assert_eq!(bodies(&read(&client, "Orders", 0, 1).await), ["open"]);
}

#[tokio::test]
async fn levels_timers_commits_and_retries_go_to_a_queue_that_is_read() {
    let (env, ahead_ms) = world();
    let broker = Broker::start_in(env, "messageDelayLevel=1h\n").await;
    let client = broker.client().await;
    for topic in ["Orders", "%RETRY%cg"] {
        client.get(create_topic(topic, 8, "")).await;
    }
    client.get(to_queue(7, "level", &[("DELAY", "1")])).await;
    client.get(to_queue(6, "timer", &[("TIMER_DELAY_SEC", "3600")])).await;
    client.get(to_queue(0, "stays", &[("DELAY", "1")])).await;
    let half = client.get(to_queue(5, "commit", &HALF)).await;
    let mut retry = to_queue(7, "retry", &[("DELAY", "1")]);
    retry.ext.set("b", "%RETRY%cg");
    client.get(retry).await;
    for topic in ["Orders", "%RETRY%cg"] {
        client.get(create_topic(topic, 4, "")).await;
    }
    client.get(commit(&half)).await;

    let broker = restarted_at(broker, &ahead_ms, 2 * HOUR_MS).await;
    let client = broker.client().await;
    for (queue_id, body) in (0..).zip(["stays", "commit", "timer", "level"]) {
        assert_eq!(bodies(&read(&client, "Orders", queue_id, 1).await), [body]);
    }
    assert_eq!(bodies(&read(&client, "%RETRY%cg", 3, 1).await), ["retry"]);
}

#[tokio::test]
async fn a_commit_into_another_queue_is_found_when_a_crash_took_its_op() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 8, "")).await;
    // Recovery searches 64 messages of a queue, which have to be its last.
    for _ in 0..64 {
        client.get(to_queue(3, "earlier", &[])).await;
    }
    let half = client.get(to_queue(7, "once", &HALF)).await;
    client.get(create_topic("Orders", 4, "")).await;
    client.get(commit(&half)).await;
    client.get(create_topic("Orders", 5, "")).await;
    let store = Arc::clone(&broker.backend().log.store);
    let mut ops = Vec::new();
    store.entries(&store.queue("RMQ_SYS_TRANS_OP_HALF_TOPIC", 0).unwrap(), QueueOffset(0), 1, &mut ops).unwrap();
    drop(store);

    let crash = async |_: &Env, root: &std::path::Path| {
        let segment = root.join("commitlog").join("0".repeat(20));
        let mut bytes = std::fs::read(&segment).unwrap();
        bytes[ops[0].1.physical.0 as usize..].fill(0);
        std::fs::write(segment, bytes).unwrap();
        std::fs::write(root.join("abort"), "").unwrap();
        for later in ["checkpoint", "queueTable", "config/consumerOffset.json", "config/consumerOffset.json.bak"] {
            let _ = std::fs::remove_file(root.join(later));
        }
    };
    let broker = broker.restarted_after(crash).await;
    broker.client().await.ask(commit(&half)).await;
    let store = &broker.backend().log.store;
    assert_eq!(
        (0..8).map(|queue_id| store.stored_end("Orders", queue_id)).collect::<Vec<_>>(),
        [0, 0, 0, 65, 0, 0, 0, 0]
    );
}

#[tokio::test]
async fn both_forms_of_the_key_recall_a_message_the_bare_one_within_its_topic() {
    let (env, ahead_ms) = world();
    let broker = Broker::start_in(env, "").await;
    let client = broker.client().await;
    let at = broker.env.clock.now().plus(HOUR_MS).0.to_string();
    for (topic, key) in [("Orders", "bare"), ("Orders", "full"), ("Others", "bare"), ("Orders", "kept")] {
        client.send(topic, key, &[("TIMER_DELIVER_MS", &at), ("UNIQ_KEY", key)]).await;
    }
    for named in ["bare", "Orders+full"] {
        client.send("Orders", "0", &[("TIMER_DELIVER_MS", &at), ("TIMER_DEL_UNIQKEY", named)]).await;
    }
    let broker = restarted_at(broker, &ahead_ms, 2 * HOUR_MS).await;
    let client = broker.client().await;
    assert_eq!(bodies(&read(&client, "Orders", 0, 1).await), ["kept"]);
    assert_eq!(bodies(&read(&client, "Others", 0, 1).await), ["bare"]);
}

/// The number of delayed messages that the broker reports for `Orders`.
async fn counted(client: &Client) -> i64 {
    let report = Command::request(own_request::GET_TOPIC_REPORTS).with("topic", "Orders").with("withWaiting", "true");
    let report: serde_json::Value = serde_json::from_slice(&client.get(report).await.body).unwrap();
    report["rows"][0]["waiting"]["delayed"].as_i64().unwrap()
}

#[tokio::test]
async fn a_timed_message_counts_once_also_if_it_is_written_again_or_recalled_twice() {
    let (env, ahead_ms) = world();
    // The timer has to see each rewritten record at once, before the clock jumps again.
    let settings = "timerMaxDelaySec=2592000\nrecallMessageEnable=true\nflushDiskType=ASYNC_FLUSH\n";
    let broker = Broker::start_in(env, settings).await;
    let client = broker.client().await;
    let timed = |id| send_command("Orders", "x", &[("TIMER_DELAY_SEC", "864000"), ("UNIQ_KEY", id)]);
    client.get(timed("K1")).await;
    let handle = client.get(timed("K2")).await.ext("recallHandle").unwrap().to_owned();
    eventually(async || counted(&client).await == 2).await;
    for _ in 0..2 {
        client
            .get(Command::request(request::RECALL_MESSAGE).with("topic", "Orders").with("recallHandle", &handle))
            .await;
    }
    eventually(async || counted(&client).await == 1).await;

    // Each restart comes after the timer's window of two days. The first records then leave the range that is read.
    let mut broker = broker;
    for rolls in 1..=3 {
        let timer_end = |broker: &Broker| broker.backend().log.store.stored_end("rmq_sys_wheel_timer", 0);
        let before = timer_end(&broker);
        broker = restarted_at(broker, &ahead_ms, rolls * 49 * HOUR_MS).await;
        eventually(async || timer_end(&broker) >= before + 4).await;
        let client = broker.client().await;
        eventually(async || counted(&client).await == 1).await;
    }
}
