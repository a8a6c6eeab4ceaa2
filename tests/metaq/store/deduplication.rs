//! De-duplication against a model that remembers everything, over restarts.

use std::sync::atomic::Ordering;

use metaq::env::Millis;
use metaq::proto::message::NewRecord;
use metaq::proto::message::op::OP_FLAG_ROLLBACK;
use metaq::proto::message::system::{TRANS_HALF_TOPIC, TRANS_OP_HALF_TOPIC};
use metaq::store::deduplication::Repeated;
use metaq::store::{AppendBatch, Deduplication, FlushMode, Stored, UniqueSend, deduplication};

use super::support::{Dice, Running, START, World, message};

const WINDOW_MS: i64 = 10_000;
const KEYS_MAX: usize = 6;
const TOPICS: [&str; 2] = ["orders", "payments"];

/// A send: its topic, its key, the queue that this attempt goes to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Attempt {
    topic: &'static str,
    key: u64,
    queue_id: i32,
}

/// All that was stored, in the order of the log.
#[derive(Default)]
struct Model {
    stored: Vec<(Attempt, Stored, Millis)>,
}

impl Model {
    /// The first result of a send, if it is to be known.
    fn known(&self, attempt: &Attempt, now: Millis) -> Option<(Stored, i32)> {
        let newest = self.stored.len().saturating_sub(KEYS_MAX);
        let same = |other: &Attempt| (other.topic, other.key) == (attempt.topic, attempt.key);
        let found = self.stored[newest..].iter().rev().find(|(other, ..)| same(other));
        let within = found.filter(|(.., at)| now.since(*at) <= WINDOW_MS as u64);
        within.map(|(other, stored, _)| (*stored, other.queue_id))
    }
}

fn window_of(topic: &str) -> i64 {
    if TOPICS.contains(&topic) { WINDOW_MS } else { 0 }
}

async fn open(world: &World) -> Running {
    open_with(world, KEYS_MAX).await
}

async fn open_with(world: &World, keys_max: usize) -> Running {
    let mut running = world.open().await;
    let now = world.env().clock.now();
    let windows = deduplication::Windows { of: window_of, longest_ms: WINDOW_MS };
    let table = deduplication::rebuild(&running.store, &windows, keys_max, now).unwrap();
    running.writer.set_deduplication(table);
    running
}

/// Sends a unit of attempts, as a client batch if there are several.
async fn send(running: &mut Running, attempts: &[Attempt]) -> Vec<Stored> {
    let mut batch = AppendBatch::default();
    let group = batch.next_group();
    for Attempt { topic, key, queue_id } in attempts {
        let properties = format!("UNIQ_KEY\u{1}{key}\u{2}");
        running.add(&mut batch, &message(topic, *queue_id, b"body", &properties));
        let item = batch.items.last_mut().unwrap();
        item.group = group;
        item.unique = UniqueSend::new(topic, &key.to_string(), window_of(topic), *queue_id);
    }
    running.append(&mut batch).await.into_iter().map(Result::unwrap).collect()
}

async fn send_half(running: &mut Running, key: &str) -> Stored {
    let mut batch = AppendBatch::default();
    running.add(&mut batch, &message("RMQ_SYS_TRANS_HALF_TOPIC", 0, b"half", ""));
    batch.items.last_mut().unwrap().unique = UniqueSend::half("pg", "orders", key, WINDOW_MS, 0);
    running.append(&mut batch).await.remove(0).unwrap()
}

#[tokio::test]
async fn sends_get_what_the_model_says() {
    let mut repeated = 0;
    let mut evicted = 0;
    let mut over = 0;
    for seed in 0..40 {
        let mut dice = Dice(seed);
        let world = World::new(FlushMode::Async);
        let mut model = Model::default();
        let mut running = open(&world).await;
        for step in 0..60 {
            let now = Millis(world.clock.0.load(Ordering::SeqCst));
            match dice.roll(12) {
                0 => {
                    // The process dies: nothing is closed.
                    drop(running);
                    running = open(&world).await;
                }
                1 | 2 => drop(world.clock.0.fetch_add(dice.roll(6_000) as i64, Ordering::SeqCst)),
                what => {
                    let topic = TOPICS[dice.roll(2) as usize];
                    let key = dice.roll(7);
                    let queue_id = dice.roll(2) as i32;
                    let count = if what == 3 { 2 } else { 1 };
                    let unit: Vec<_> = (0..count).map(|at| Attempt { topic, key: key + at, queue_id }).collect();
                    let firsts: Vec<_> = unit.iter().filter_map(|one| model.known(one, now)).collect();
                    let in_a_row = firsts.windows(2).all(|pair| {
                        let (a, a_queue) = pair[0];
                        let (b, b_queue) = pair[1];
                        a_queue == b_queue && b.queue_offset.0 == a.queue_offset.0 + 1
                    });
                    let results = send(&mut running, &unit).await;
                    if firsts.len() == unit.len() && in_a_row {
                        repeated += 1;
                        for (result, (first, queue)) in results.iter().zip(&firsts) {
                            let place = (
                                result.physical,
                                result.queue_offset,
                                result.repeated.map(|repeated| repeated.queue_id),
                            );
                            let wanted = (first.physical, first.queue_offset, Some(*queue as u32));
                            assert_eq!(place, wanted, "seed {seed} step {step}");
                        }
                        continue;
                    }
                    let was_there =
                        |one: &Attempt| model.stored.iter().any(|(o, ..)| (o.topic, o.key) == (one.topic, one.key));
                    evicted += usize::from(unit.iter().any(was_there));
                    over += usize::from(now.0 > START + WINDOW_MS);
                    for (attempt, result) in unit.into_iter().zip(results) {
                        assert_eq!(result.repeated, None, "seed {seed} step {step}: {attempt:?}");
                        model.stored.push((attempt, result, now));
                    }
                }
            }
        }
        for topic in TOPICS {
            for queue_id in 0..2 {
                let here = |one: &Attempt| (one.topic, one.queue_id) == (topic, queue_id);
                let stored = model.stored.iter().filter(|(one, ..)| here(one)).count();
                assert_eq!(running.bodies(topic, queue_id as u32).len(), stored, "seed {seed}");
            }
        }
    }
    assert!(repeated > 100 && evicted > 100 && over > 100, "all of it happened: {repeated} {evicted} {over}");
}

#[tokio::test]
async fn what_is_gone_is_stored_again() {
    let world = World::new(FlushMode::Async);
    let mut running = open(&world).await;
    let attempt = [Attempt { topic: "orders", key: 1, queue_id: 0 }];
    let first = send(&mut running, &attempt).await;
    assert_eq!(send(&mut running, &attempt).await[0].repeated.unwrap().queue_id, 0);
    running.store.delete_topic("orders").await.unwrap();
    let again = send(&mut running, &attempt).await;
    assert_eq!(
        (again[0].queue_offset.0, again[0].repeated),
        (1, None),
        "a new topic of that name knows no earlier send"
    );
    assert!(again[0].physical > first[0].physical);
    assert_eq!(send(&mut running, &attempt).await[0].physical, again[0].physical);
}

#[tokio::test]
async fn without_a_window_or_a_table_every_send_is_stored() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    assert_eq!(UniqueSend::new("orders", "k", 0, 0), None);
    let attempt = [Attempt { topic: "orders", key: 1, queue_id: 0 }];
    for offset in 0..3 {
        assert_eq!(send(&mut running, &attempt).await[0].queue_offset.0, offset);
    }
    running.writer.set_deduplication(Deduplication::new(KEYS_MAX));
    let stored = send(&mut running, &attempt).await[0].queue_offset.0;
    assert_eq!((stored, send(&mut running, &attempt).await[0].queue_offset.0), (3, 3));
}

/// A message that waits lies in a topic of the broker's until then, and is known by where it was sent.
#[tokio::test]
async fn what_waits_is_known_after_a_restart() {
    let world = World::new(FlushMode::Async);
    let mut running = open(&world).await;
    let real = "REAL_TOPIC\u{1}orders\u{2}REAL_QID\u{1}1\u{2}";
    let mut stored = Vec::new();
    for (topic, queue_id, properties) in [
        ("SCHEDULE_TOPIC_XXXX", 2, "UNIQ_KEY\u{1}7\u{2}DELAY\u{1}3\u{2}"),
        ("rmq_sys_wheel_timer", 0, "UNIQ_KEY\u{1}8\u{2}TIMER_OUT_MS\u{1}5000\u{2}"),
        ("RMQ_SYS_TRANS_HALF_TOPIC", 0, "UNIQ_KEY\u{1}9\u{2}PGROUP\u{1}pg\u{2}"),
        // What the broker put there by itself, of messages that were sent longer ago.
        ("rmq_sys_wheel_timer", 0, "UNIQ_KEY\u{1}10\u{2}TIMER_OUT_MS\u{1}5000\u{2}TIMER_QUEUE_OFFSET\u{1}3\u{2}"),
        ("RMQ_SYS_TRANS_HALF_TOPIC", 0, "UNIQ_KEY\u{1}11\u{2}PGROUP\u{1}pg\u{2}TRAN_PREPARED_QUEUE_OFFSET\u{1}3\u{2}"),
    ] {
        let properties = format!("{properties}{real}");
        let sent = message(topic, queue_id, b"later", &properties);
        stored.push(running.send_with(&sent).await.unwrap());
    }
    drop(running);
    let mut running = open(&world).await;
    let mut again = Vec::new();
    for key in [7, 8, 10] {
        again.extend(send(&mut running, &[Attempt { topic: "orders", key, queue_id: 0 }]).await);
    }
    let repeated = |out_ms| Some(Repeated { queue_id: 1, out_ms });
    assert_eq!((again[0].physical, again[0].repeated), (stored[0].physical, repeated(None)));
    assert_eq!((again[1].physical, again[1].repeated), (stored[1].physical, repeated(Some(5000))));
    assert_eq!(again[2].repeated, None);
    for (key, known) in [("9", Some(stored[2].physical)), ("11", None)] {
        let result = send_half(&mut running, key).await;
        assert_eq!(result.repeated.map(|_| result.physical), known, "{key}");
    }
    assert_ne!(UniqueSend::half("pg", "orders", "9", WINDOW_MS, 0), UniqueSend::new("orders", "9", WINDOW_MS, 0));
}

#[tokio::test]
async fn every_key_of_a_long_queue_is_known_after_a_restart() {
    // More than the 1,024 entries that a rebuild reads at a time.
    const KEYS: usize = 1_100;
    let mut world = World::new(FlushMode::Async);
    world.options.segment_size = 1 << 20;
    world.options.queue_file_size = 40_000;
    world.options.index_entries = 2_000;
    let attempts: Vec<_> = (0..KEYS as u64).map(|key| Attempt { topic: "orders", key, queue_id: 0 }).collect();
    let mut running = open_with(&world, KEYS).await;
    for attempt in &attempts {
        send(&mut running, &[*attempt]).await;
    }
    drop(running);
    let mut running = open_with(&world, KEYS).await;
    for attempt in attempts {
        assert_eq!(send(&mut running, &[attempt]).await[0].queue_offset.0, attempt.key, "the first copy's offset");
    }
    assert_eq!(running.bodies("orders", 0).len(), KEYS);
}

#[tokio::test]
async fn a_rollback_in_the_millisecond_of_its_half_message_is_stored_and_frees_the_key() {
    let world = World::new(FlushMode::Async);
    let mut running = open(&world).await;
    send_half(&mut running, "9").await;
    let mut batch = AppendBatch::default();
    running.add(&mut batch, &message(TRANS_OP_HALF_TOPIC, 0, b"0,", ""));
    batch.items[0].unique = Some(UniqueSend::rollback("pg", "orders", "9"));
    assert_eq!(running.append(&mut batch).await.remove(0).unwrap().repeated, None);
    assert_eq!(send_half(&mut running, "9").await.repeated, None);
}

/// The offset 0 of `orders`, as that of the half message `undone`.
const ORDINARY: [Attempt; 1] = [Attempt { topic: "orders", key: 1, queue_id: 0 }];

/// A closed store with an ordinary send and two back-checked transactions: `undone` is rolled back, `done` committed.
async fn with_transactions() -> World {
    let world = World::new(FlushMode::Async);
    let mut running = open(&world).await;
    let half =
        |key: &str| format!("UNIQ_KEY\u{1}{key}\u{2}PGROUP\u{1}pg\u{2}REAL_TOPIC\u{1}orders\u{2}REAL_QID\u{1}0\u{2}");
    let copy = |key: &str, offset: u64| format!("{}TRAN_PREPARED_QUEUE_OFFSET\u{1}{offset}\u{2}", half(key));
    for properties in [half("undone"), half("done"), copy("undone", 0), copy("done", 1)] {
        running.send_with(&message(TRANS_HALF_TOPIC, 0, b"half", &properties)).await.unwrap();
    }
    // It names only the copy.
    let rollback = NewRecord { flag: OP_FLAG_ROLLBACK, ..message(TRANS_OP_HALF_TOPIC, 0, b"2,", "") };
    running.send_with(&rollback).await.unwrap();
    send(&mut running, &ORDINARY).await;
    running.send("orders", 0, b"without a key").await.unwrap();
    // The committed message has the offset 2 too.
    running.send_with(&message("orders", 0, b"half", &copy("done", 1))).await.unwrap();
    running.close().await;
    world
}

#[tokio::test]
async fn after_a_restart_only_the_key_of_a_transaction_that_was_rolled_back_is_free() {
    let world = with_transactions().await;
    let mut running = open(&world).await;
    assert!(send(&mut running, &ORDINARY).await[0].repeated.is_some());
    assert!(send_half(&mut running, "done").await.repeated.is_some());
    assert_eq!(send_half(&mut running, "undone").await.repeated, None);
}

#[tokio::test]
async fn a_failed_read_fails_the_rebuild_of_the_keys_rather_than_change_them() {
    let world = with_transactions().await;
    let faults = &world.disk.faults;
    let windows = deduplication::Windows { of: window_of, longest_ms: WINDOW_MS };
    for read in 1.. {
        let running = world.open().await;
        running.store.set_memory_window(0);
        let failing = faults.calls.load(Ordering::Relaxed) + read;
        faults.failing_call.store(failing, Ordering::Relaxed);
        let rebuilt = deduplication::rebuild(&running.store, &windows, KEYS_MAX, Millis(START));
        faults.failing_call.store(0, Ordering::Relaxed);
        if faults.calls.load(Ordering::Relaxed) < failing {
            assert!(read > 1 && rebuilt.unwrap().len() == 2);
            break;
        }
        assert!(rebuilt.ok().is_none_or(|table| table.len() == 2), "read {read}");
        running.close().await;
    }
}
