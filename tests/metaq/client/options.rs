//! Options of producers and consumers: each has its effect and its range.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::{Either, join_all, select};
use metaq::client::{
    Action, Allocation, AutoBatch, Client, ConsumeFrom, Error, LocalTransaction, Message, NextPull, OrderlyAction,
    Position, ProducerBuilder, PullConsumerBuilder, PushConsumerBuilder,
};
use metaq::env::Millis;
use metaq::proto::body::{HeartbeatData, from_slice};
use metaq::proto::message::sys_flag;
use metaq::proto::remoting::{Command, Response, request, response};
use metaq::simulation::Simulation;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::polling::poll;
use super::scripted::{broker, found};
use super::support::{pull, push, send};
use crate::support::{Cluster, LIMIT, ScriptedServer, eventually, sent_response, stored_record};

const MS: Duration = Duration::from_millis(1);

fn producer(client: &Client) -> ProducerBuilder {
    client.producer("pg")
}

fn assert_names(option: &str, error: Option<Error>) {
    let text = error.as_ref().map(Error::to_string).unwrap_or_default();
    assert!(
        matches!(error, Some(Error::Invalid(_))) && text.starts_with(&format!("`{option}` is ")),
        "{option}: {text}"
    );
}

/// Nothing is asked of any server for an option that cannot be.
#[tokio::test]
async fn an_option_beyond_its_range_is_named() {
    let client = Client::new("127.0.0.1:1").unwrap();
    let batch = |bytes, hold| AutoBatch { bytes, hold };
    type Set<B> = fn(B) -> B;
    let producers: [(&str, Set<ProducerBuilder>); 9] = [
        ("timeout", |p| p.timeout(Duration::ZERO)),
        ("timeout", |p| p.timeout(Duration::MAX)),
        ("retries", |p| p.retries(1001)),
        ("body_max", |p| p.body_max(0)),
        ("body_max", |p| p.body_max((16 << 20) + 1)),
        ("default_queues", |p| p.default_queues(0)),
        ("default_queues", |p| p.default_queues(16_385)),
        ("in_flight_max: messages", |p| p.in_flight_max(0, 1024)),
        ("in_flight_max: bytes", |p| p.in_flight_max(1, 1023)),
    ];
    for (option, set) in producers {
        assert_names(option, set(producer(&client)).start().err());
        let transactional = set(producer(&client)).transactional(|_| async { LocalTransaction::Unknown });
        assert_names(option, transactional.err());
    }
    assert_names("auto_batch: bytes", producer(&client).auto_batch(batch(0, MS)).start().err());
    assert_names("auto_batch: hold", producer(&client).auto_batch(batch(1, Duration::ZERO)).start().err());
    assert_names("auto_batch: hold", producer(&client).auto_batch(batch(1, 30_001 * MS)).start().err());
    producer(&client).retries(1000).in_flight_max(1_000_000, u32::MAX as usize).start().unwrap();

    let pushers: [(&str, Set<PushConsumerBuilder>); 13] = [
        ("concurrency", |c| c.concurrency(0)),
        ("concurrency", |c| c.concurrency(10_001)),
        ("consume_timeout", |c| c.consume_timeout(Duration::ZERO)),
        ("max_reconsume_times", |c| c.max_reconsume_times(-1)),
        ("suspend", |c| c.suspend(9 * MS)),
        ("suspend", |c| c.suspend(30_001 * MS)),
        ("flow_control: messages", |c| c.flow_control(0, 1024, 1)),
        ("flow_control: bytes", |c| c.flow_control(1, 1023, 1)),
        ("flow_control: span", |c| c.flow_control(1, 1024, 0)),
        ("pull_batch", |c| c.pull_batch(0)),
        ("pull_batch", |c| c.pull_batch(1025)),
        ("long_poll", |c| c.long_poll(Duration::ZERO)),
        ("long_poll", |c| c.long_poll(Duration::from_secs(601))),
    ];
    for (option, set) in pushers {
        assert_names(option, set(push(&client)).concurrently(|_| async { Action::Done }).await.err());
        assert_names(option, set(push(&client)).orderly(|_| async { OrderlyAction::Done }).await.err());
    }
    for size in [0, 1025] {
        let batches = push(&client).concurrently_in_batches(size, |_| async { Action::Done });
        assert_names("size of batches", batches.await.err());
    }

    let pullers: [(&str, Set<PullConsumerBuilder>); 3] = [
        ("poll_max", |c| c.poll_max(0)),
        ("flow_control: messages", |c| c.flow_control(0, 1024)),
        ("flow_control: bytes", |c| c.flow_control(1, 0)),
    ];
    for (option, set) in pullers {
        assert_names(option, set(pull(&client)).start().await.err());
        let scheduled = set(pull(&client)).scheduled(|_, _| async { NextPull::After(MS) });
        assert_names(option, scheduled.await.err());
    }
}

#[tokio::test]
async fn an_option_that_a_consumer_would_ignore_is_refused() {
    let client = Client::new("127.0.0.1:1").unwrap();
    for (option, builder) in [
        ("suspend", push(&client).suspend(10 * MS)),
        ("local_offsets", push(&client).local_offsets("offsets")),
        ("max_reconsume_times", push(&client).broadcasting().max_reconsume_times(1)),
        ("allocation", push(&client).broadcasting().allocation(Allocation::default())),
    ] {
        assert_names(option, builder.concurrently(|_| async { Action::Done }).await.err());
    }
    assert_names("allocation", pull(&client).assign(Vec::new()).allocation(Allocation::default()).start().await.err());
    assert_names("auto_commit", client.reader().auto_commit(true).start().await.err());
    let scheduled = pull(&client).flow_control(1, 1024).scheduled(|_, _| async { NextPull::After(MS) });
    assert_names("flow_control", scheduled.await.err());
    let scheduled = pull(&client).auto_commit(false).scheduled(|_, _| async { NextPull::After(MS) });
    assert_names("auto_commit(false)", scheduled.await.err());
}

/// A broker with one queue of `Orders` that answers sends as told, and a client for it.
async fn sent_to(
    answer: impl Fn(&Command) -> Option<Response> + Send + Sync + 'static,
) -> (ScriptedServer, Client, ScriptedServer) {
    let broker = ScriptedServer::start(move |command| match command.code {
        request::SEND_MESSAGE_V2 | request::SEND_BATCH_MESSAGE => answer(command),
        _ => Some(Response::success()),
    });
    let broker = broker.await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("a", &broker.address)]).await;
    let client = Client::new(&nameserver.address).unwrap();
    (broker, client, nameserver)
}

fn stored(_: &Command) -> Option<Response> {
    Some(sent_response())
}

fn order(len: usize) -> Message {
    Message::new("Orders", "x".repeat(len))
}

#[tokio::test]
async fn a_producer_tries_as_often_and_as_long_as_it_is_told() {
    let (broker, client, _nameserver) = sent_to(|_| Some(Response::error(response::SYSTEM_BUSY, "busy"))).await;
    for (number, retries) in [0, 1, 4].into_iter().enumerate() {
        let producer = client.producer(format!("pg-{number}")).retries(retries).start().unwrap();
        let before = broker.asked(request::SEND_MESSAGE_V2).len();
        producer.send(order(1)).await.unwrap_err();
        assert_eq!(broker.asked(request::SEND_MESSAGE_V2).len() - before, 1 + retries as usize);
    }
    let (_hanging, client, _nameserver) = sent_to(|_| None).await;
    let producer = producer(&client).timeout(Duration::from_secs(1)).start().unwrap();
    let error = producer.send(order(1)).await.unwrap_err();
    assert!(matches!(error.error, Error::TimedOut { limit_ms: 1..=1000, .. }), "{error}");
}

#[tokio::test]
async fn a_producer_makes_messages_as_it_is_told() {
    let (broker, client, _nameserver) = sent_to(stored).await;
    let compressed = || {
        let sends = broker.asked(request::SEND_MESSAGE_V2);
        let flags: i32 = sends.last().unwrap().ext("f").unwrap().parse().unwrap();
        flags & sys_flag::COMPRESSED != 0
    };
    for (number, (above, len, expected)) in
        [(Some(100), 99, false), (Some(100), 100, true), (None, 100_000, false)].into_iter().enumerate()
    {
        let producer = client.producer(format!("pg-{number}")).compress_above(above).start().unwrap();
        producer.send(order(len)).await.unwrap();
        assert_eq!(compressed(), expected, "{len} bytes, {above:?}");
    }
    let producer = client.producer("short").body_max(100).default_queues(7).start().unwrap();
    producer.send(order(100)).await.unwrap();
    assert_eq!(broker.asked(request::SEND_MESSAGE_V2).last().unwrap().ext("d"), Some("7"));
    let sends = [producer.send(order(101)).await.err(), producer.send_batch(vec![order(60), order(60)]).await.err()];
    for error in sends.map(Option::unwrap) {
        assert!(matches!(&error.error, Error::Invalid(what) if what.contains("more than 100")), "{error}");
    }
}

#[tokio::test]
async fn no_more_is_under_way_than_the_producer_may_have() {
    let limited = |(messages, bytes, under_way)| async move {
        let (broker, client, _nameserver) = sent_to(|_| None).await;
        // Long enough for a loaded machine to send what may be sent.
        let producer = producer(&client).timeout(Duration::from_secs(3)).in_flight_max(messages, bytes);
        let producer = producer.start().unwrap();
        // These are not polled any further, so they keep their room whichever time runs out first.
        let mut first = join_all((0..under_way).map(|_| producer.send(order(1024))));
        let sent = async || broker.asked(request::SEND_MESSAGE_V2).len() == under_way;
        assert!(matches!(select(Box::pin(eventually(sent)), &mut first).await, Either::Left(_)));
        assert!(matches!(producer.send(order(1024)).await.unwrap_err().error, Error::Busy { .. }));
        assert_eq!(broker.asked(request::SEND_MESSAGE_V2).len(), under_way);
    };
    join_all([(2, 1 << 20, 2), (100, 3 * 1024, 3)].map(limited)).await;
}

#[tokio::test]
async fn a_batch_is_sent_when_it_is_full_or_held_long_enough() {
    let (broker, client, _nameserver) = sent_to(stored).await;
    let batch = |bytes, hold| AutoBatch { bytes, hold };
    // Three messages of 300 bytes do not fit, two do: with half a minute to wait only a full batch is sent.
    let full = client.producer("full").auto_batch(batch(1000, 30_000 * MS)).start().unwrap();
    let sends: Vec<_> = (0..3)
        .map(|_| {
            let full = full.clone();
            tokio::spawn(async move { full.send(order(300)).await })
        })
        .collect();
    let sent = eventually(async || broker.asked(request::SEND_BATCH_MESSAGE).pop()).await;
    assert!((600..1000).contains(&sent.body.len()), "{} bytes", sent.body.len());
    sends.iter().for_each(|send| send.abort());
    let held = client.producer("held").auto_batch(batch(1000, 200 * MS)).start().unwrap();
    let clock = &client.env().clock;
    let began = clock.monotonic();
    held.send(order(300)).await.unwrap();
    assert!(clock.monotonic() - began >= 200 * MS);
}

#[tokio::test]
async fn a_new_topic_has_the_queues_its_first_producer_wants() {
    let cluster = Cluster::start(1, "").await;
    let client = cluster.client();
    producer(&client).default_queues(2).start().unwrap().send(order(1)).await.unwrap();
    let queues = eventually(async || client.admin().queues("Orders").await.ok()).await;
    assert_eq!(queues.len(), 2);
}

/// What a consumer asks of its broker.
#[tokio::test]
async fn a_consumer_asks_as_it_is_told() {
    let from_time = ConsumeFrom::Time(Millis(1_234).into());
    for (from, told, begins) in [
        (ConsumeFrom::First, "CONSUME_FROM_FIRST_OFFSET", "0"),
        (ConsumeFrom::Last, "CONSUME_FROM_LAST_OFFSET", "9"),
        (from_time, "CONSUME_FROM_TIMESTAMP", "5"),
    ] {
        let (nameserver, broker) = broker(|command| match command.code {
            request::QUERY_CONSUMER_OFFSET => Some(Response::error(response::QUERY_NOT_FOUND, "new")),
            request::GET_MAX_OFFSET => Some(Response::success().with("offset", "9")),
            request::SEARCH_OFFSET_BY_TIMESTAMP => {
                assert_eq!(command.ext("timestamp"), Some("1234"));
                Some(Response::success().with("offset", "5"))
            }
            _ => None,
        })
        .await;
        let client = Client::new(&nameserver.address).unwrap();
        let consumer = push(&client).consume_from(from).pull_batch(7).long_poll(1_234 * MS).max_reconsume_times(5);
        let _consumer = consumer.concurrently(|_| async { Action::Done }).await.unwrap();
        let pull = eventually(async || broker.asked(request::PULL_MESSAGE).pop()).await;
        let asked = ["queueOffset", "maxMsgNums", "suspendTimeoutMillis"].map(|name| pull.ext(name).unwrap());
        assert_eq!(asked, [begins, "7", "1234"]);
        // Regression test: what comes until the first regular commit would be passed over by the next start, were it not the first.
        let commits = broker.asked(request::UPDATE_CONSUMER_OFFSET);
        let committed = commits.first().and_then(|commit| commit.ext("commitOffset"));
        assert_eq!(committed, (from != ConsumeFrom::First).then_some(begins));
        let heartbeat = broker.asked(request::HEART_BEAT).pop().unwrap();
        let text = String::from_utf8_lossy(&heartbeat.body).into_owned();
        assert!(text.contains(told), "{text}");
        assert_eq!(from_slice::<HeartbeatData>(&heartbeat.body).unwrap().client_id, client.id());
    }
}

/// Calls of a listener that all wait at a gate.
#[derive(Clone)]
struct Gate {
    open: Arc<Semaphore>,
    inside: Arc<AtomicUsize>,
    most: Arc<AtomicUsize>,
    passed: Arc<AtomicUsize>,
}

impl Gate {
    fn shut() -> Gate {
        Gate { open: Arc::new(Semaphore::new(0)), inside: Arc::default(), most: Arc::default(), passed: Arc::default() }
    }

    async fn pass(self) -> Action {
        let inside = self.inside.fetch_add(1, Ordering::SeqCst) + 1;
        self.most.fetch_max(inside, Ordering::SeqCst);
        self.open.acquire().await.unwrap().forget();
        self.inside.fetch_sub(1, Ordering::SeqCst);
        self.passed.fetch_add(1, Ordering::SeqCst);
        Action::Done
    }
}

#[tokio::test]
async fn so_many_calls_run_at_a_time_as_the_consumer_is_told() {
    let cluster = Cluster::with_orders(1, 2).await;
    let client = cluster.client();
    send(&producer(&client).start().unwrap(), "Orders", 0..12).await;
    let gate = Gate::shut();
    let at = gate.clone();
    let consumer = push(&client).concurrency(3).concurrently(move |_| at.clone().pass()).await.unwrap();
    for passed in 0..=9 {
        eventually(async || {
            let there = (gate.passed.load(Ordering::SeqCst), gate.inside.load(Ordering::SeqCst));
            there == (passed, 3)
        })
        .await;
        gate.open.add_permits(1);
    }
    gate.open.add_permits(2);
    eventually(async || gate.passed.load(Ordering::SeqCst) == 12).await;
    assert_eq!(gate.most.load(Ordering::SeqCst), 3);
    consumer.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn a_call_gets_so_many_messages_as_the_consumer_is_told() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let batch = (0..10).map(|number| Message::new("Orders", format!("m{number}"))).collect();
    producer(&client).start().unwrap().send_batch(batch).await.unwrap();
    let sizes: Arc<Mutex<Vec<usize>>> = Arc::default();
    let noted = Arc::clone(&sizes);
    let consumer = push(&client).concurrently_in_batches(4, move |batch| {
        noted.lock().push(batch.len());
        async { Action::Done }
    });
    let consumer = consumer.await.unwrap();
    eventually(async || sizes.lock().iter().sum::<usize>() == 10).await;
    consumer.stop(LIMIT).await.unwrap();
    sizes.lock().sort_unstable();
    assert_eq!(*sizes.lock(), [2, 4, 4]);
}

#[tokio::test]
async fn a_queue_stands_still_so_long_as_the_consumer_is_told() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    send(&producer(&client).start().unwrap(), "Orders", 0..1).await;
    let calls = Arc::new(Mutex::new(Vec::new()));
    let clock = Arc::clone(&cluster.env.clock);
    let noted = Arc::clone(&calls);
    let consumer = push(&client).suspend(150 * MS).orderly(move |_| {
        noted.lock().push(clock.monotonic());
        async { OrderlyAction::Suspend }
    });
    let consumer = consumer.await.unwrap();
    eventually(async || calls.lock().len() > 2).await;
    consumer.stop(LIMIT).await.unwrap();
    let calls = calls.lock();
    let pauses: Vec<_> = calls.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!(pauses.iter().all(|pause| *pause >= 150 * MS) && pauses[0] < 900 * MS, "{pauses:?}");
}

/// Messages of its queues that a member holds.
async fn held(client: &Client) -> usize {
    let info = client.admin().running_info("cg", client.id()).await.unwrap();
    let text = String::from_utf8(info).unwrap();
    let counts = text.split("\"cachedMsgCount\":").skip(1);
    counts.map(|rest| rest.split(',').next().unwrap().parse::<usize>().unwrap()).sum()
}

#[tokio::test]
async fn no_more_is_held_than_each_limit_allows() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let batch = (0..100).map(|number| Message::new("Orders", format!("m{number:02}")));
    producer(&client).start().unwrap().send_batch(batch.collect()).await.unwrap();
    let size = {
        let mut reader = pull(&client).poll_max(1).start().await.unwrap();
        let size = reader.poll(LIMIT).await.unwrap()[0].size;
        drop(reader);
        size
    };
    for (messages, bytes, span) in [(10, 1 << 20, 2000), (1000, 11 * size - 1, 2000), (1000, 1 << 20, 10)] {
        let client = cluster.client();
        let gate = Gate::shut();
        let at = gate.clone();
        let consumer = push(&client).flow_control(messages, bytes, span).pull_batch(4).concurrency(1);
        let consumer = consumer.concurrently(move |_| at.clone().pass()).await.unwrap();
        eventually(async || held(&client).await > 10).await;
        assert!(held(&client).await <= 14, "a limit of ten and one pull of four");
        consumer.stop(Duration::ZERO).await.unwrap();
    }
    let client = cluster.client();
    let consumer = pull(&client).flow_control(40, 1 << 20).start().await.unwrap();
    eventually(async || held(&client).await > 40).await;
    assert!(held(&client).await <= 72, "a limit of forty and one pull of 32");
    drop(consumer);
}

#[tokio::test]
async fn members_share_queues_as_they_are_told() {
    let cluster = Cluster::with_orders(1, 4).await;
    let client = cluster.client();
    let all = client.admin().queues("Orders").await.unwrap();
    let wanted = vec![all[1].clone(), all[3].clone()];
    let allocation = Allocation::Config(wanted.clone());
    let of_topic = |queues: Vec<metaq::client::MessageQueue>| -> Vec<_> {
        queues.into_iter().filter(|queue| queue.topic == "Orders").collect()
    };
    let consumer = push(&client).allocation(allocation.clone()).concurrently(|_| async { Action::Done });
    let consumer = consumer.await.unwrap();
    assert_eq!(of_topic(consumer.queues()), wanted);
    consumer.stop(LIMIT).await.unwrap();
    let poller = client.pull_consumer("pollers").subscribe("Orders", "*").allocation(allocation).start().await.unwrap();
    let positions: BTreeMap<_, _> = poller.positions().into_iter().collect();
    assert_eq!(positions.into_keys().collect::<Vec<_>>(), wanted);
    poller.close().await.unwrap();
}

#[tokio::test]
async fn offsets_are_committed_only_as_told() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    send(&producer(&client).start().unwrap(), "Orders", 0..3).await;
    let queue = client.admin().queues("Orders").await.unwrap().remove(0);
    // Of a queue so young the broker says 0 for a group that has nothing there.
    for (commits, expected) in [(false, Some(0)), (true, Some(3))] {
        let mut consumer = pull(&client).auto_commit(commits).start().await.unwrap();
        let mut got = 0;
        while got < 3 {
            got += consumer.poll(LIMIT).await.unwrap().len();
        }
        consumer.close().await.unwrap();
        assert_eq!(client.admin().committed("cg", &queue).await.unwrap(), expected);
    }
}

#[tokio::test]
async fn without_auto_commit_neither_a_start_nor_a_moved_offset_nor_a_seek_is_committed() {
    let (nameserver, broker) = broker(|command| match (command.code, command.ext("queueOffset")) {
        (request::QUERY_CONSUMER_OFFSET, _) => Some(Response::error(response::QUERY_NOT_FOUND, "new")),
        (request::GET_MIN_OFFSET, _) => Some(Response::success().with("offset", "0")),
        (request::GET_MAX_OFFSET, _) => Some(Response::success().with("offset", "7")),
        (request::PULL_MESSAGE, Some("7")) => {
            Some(Response { code: response::PULL_OFFSET_MOVED, ..found(0, Vec::new()) })
        }
        (request::PULL_MESSAGE, Some("0")) => Some(found(1, stored_record(b"m0", ""))),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let queue = client.admin().queues("Orders").await.unwrap().remove(0);
    let mut consumer = pull(&client).consume_from(ConsumeFrom::Last).auto_commit(false).start().await.unwrap();
    assert_eq!(poll(&mut consumer, 1).await, ["m0"]);
    consumer.commit().await.unwrap();
    consumer.seek(&queue, Position::Offset(3)).await.unwrap();
    consumer.close().await.unwrap();

    let commits = broker.asked(request::UPDATE_CONSUMER_OFFSET);
    assert_eq!(Vec::from_iter(commits.iter().map(|commit| commit.ext("commitOffset"))), [Some("1")]);
}

/// The time is simulated, since the periodic commit comes only after 5 s.
#[test]
fn only_a_consumer_with_auto_commit_commits_periodically() {
    const SECOND: Duration = Duration::from_secs(1);
    Simulation::new().seeds(0..1).faults(0).duration(2 * SECOND).settle_within(20 * SECOND).run(|world| {
        let has_ended = Rc::new(Cell::new(false));
        world.service("billing", Rc::clone(&has_ended), async |client, has_ended| {
            client.admin().create_topic("Orders", 1).await?;
            client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
            let queue = client.admin().queues("Orders").await?.remove(0);
            let builder = |group: &str| client.pull_consumer(group).subscribe("Orders", "*");
            let mut manual = builder("manual").consume_from(ConsumeFrom::First).auto_commit(false).start().await?;
            let mut automatic = builder("automatic").consume_from(ConsumeFrom::First).start().await?;
            for consumer in [&mut manual, &mut automatic] {
                while consumer.poll(SECOND).await?.is_empty() {}
                // This poll marks the message as consumed.
                consumer.poll(MS).await?;
            }

            while client.admin().committed("automatic", &queue).await? != Some(1) {
                manual.poll(SECOND).await?;
            }
            manual.poll(SECOND).await?;
            assert_ne!(client.admin().committed("manual", &queue).await?, Some(1));
            manual.commit().await?;
            assert_eq!(client.admin().committed("manual", &queue).await?, Some(1));
            has_ended.set(true);
            Ok(())
        });
        world.check(move || if has_ended.get() { Ok(()) } else { Err("no periodic commit has come".into()) });
    });
}
