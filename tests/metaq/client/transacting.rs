//! Messages that are sent together with a local transaction.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::{
    ConsumeFrom, LocalTransaction, Message, MessageQueue, Received, TransactionError, TransactionProducer,
};
use metaq::proto::message::ids::parse_offset_message_id;
use metaq::proto::remoting::{Command, Response, Serialization, frame, request, response};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::support::{Cluster, LIMIT, ScriptedServer, eventually, sent_response, stored_record};

/// Producers are asked at once and often.
const EAGER: &str = "transactionTimeOut=0\ntransactionCheckInterval=100\n";

/// What a group gets of `Orders`.
async fn seen(cluster: &Cluster) -> Arc<Mutex<Vec<String>>> {
    let seen: Arc<Mutex<Vec<String>>> = Arc::default();
    let heard = Arc::clone(&seen);
    let client = cluster.client();
    let consumer = client.push_consumer("billing").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let consumer = consumer.concurrently(move |message| {
        heard.lock().push(String::from_utf8(message.body.to_vec()).unwrap());
        async { metaq::client::Action::Done }
    });
    let consumer = consumer.await.unwrap();
    tokio::spawn(async move {
        let _consumer = consumer;
        std::future::pending::<()>().await;
    });
    seen
}

fn producer(cluster: &Cluster, answer: LocalTransaction, asked: Arc<AtomicUsize>) -> TransactionProducer {
    let check = move |message: Received| {
        assert_eq!(&*message.topic, "Orders");
        asked.fetch_add(1, Ordering::SeqCst);
        async move { answer }
    };
    cluster.client().producer("order-service").transactional(check).unwrap()
}

#[tokio::test]
async fn what_the_local_transaction_says_happens() {
    let cluster = Cluster::with_orders(1, 1).await;
    let seen = seen(&cluster).await;
    let producer = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    for (body, state) in [("no", LocalTransaction::Rollback), ("yes", LocalTransaction::Commit)] {
        let order = Message::new("Orders", body).key("order-1");
        let done = producer.send(order, |half| {
            assert_eq!(half.queue.topic, "Orders");
            async move { state }
        });
        let done = done.await.unwrap();
        assert_eq!((done.state, done.told), (state, Ok(())));
    }
    let delayed = Message::new("Orders", "later").delay_level(3);
    let refusal = producer.send(delayed, |_| async { LocalTransaction::Commit }).await.unwrap_err();
    assert!(refusal.to_string().contains("cannot have a delay level"), "{refusal}");
    eventually(async || !seen.lock().is_empty()).await;
    assert_eq!(*seen.lock(), ["yes"]);
    producer.close().await;
}

#[tokio::test]
async fn a_producer_is_asked_about_what_another_one_did_not_say() {
    let cluster = Cluster::start(1, EAGER).await;
    cluster.make_topic("Orders", 1).await;
    let seen = seen(&cluster).await;
    let never = Arc::default();
    let asked = Arc::new(AtomicUsize::new(0));
    let silent = producer(&cluster, LocalTransaction::Unknown, Arc::clone(&never));
    let order = Message::new("Orders", "slow");
    let done = silent.send(order, |_| async { LocalTransaction::Unknown }).await.unwrap();
    assert_eq!((done.state, done.told), (LocalTransaction::Unknown, Ok(())));
    eventually(async || never.load(Ordering::SeqCst) > 0).await;
    silent.close().await;
    let _knows = {
        let asked = Arc::clone(&asked);
        let producer = producer(&cluster, LocalTransaction::Commit, asked);
        // It is heard of when it is connected to.
        producer.send(Message::new("Orders", "fast"), |_| async { LocalTransaction::Commit }).await.unwrap();
        producer
    };
    eventually(async || seen.lock().len() == 2).await;
    assert_eq!(*seen.lock(), ["fast", "slow"]);
    assert!(asked.load(Ordering::SeqCst) > 0);
}

/// A message whose safety is in doubt is rolled back, and nothing is done for it.
#[tokio::test]
async fn the_local_transaction_does_not_run_for_a_message_in_doubt() {
    let broker = ScriptedServer::start(|command: &Command| {
        Some(if command.code == request::SEND_MESSAGE_V2 {
            Response::error(response::FLUSH_DISK_TIMEOUT, "slow")
                .with("msgId", "7F00000100002A9F0000000000000000")
                .with("queueId", "0")
                .with("queueOffset", "7")
        } else {
            Response::success()
        })
    });
    let broker = broker.await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &broker.address)]).await;
    let client = metaq::client::Client::new(&nameserver.address).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Commit }).unwrap();
    // An earlier call may have committed the local transaction of a chosen id, so that one is left to a back-check.
    for message in [Message::new("Orders", "a"), Message::new("Orders", "a").id("order-17")] {
        let error = producer.send(message, |_| async { panic!("it must not run") }).await.unwrap_err();
        assert!(matches!(&error, TransactionError::NotSent(error) if error.unconfirmed.len() == 1), "{error}");
    }
    let ended = broker.asked(request::END_TRANSACTION);
    assert_eq!(ended.len(), 1);
    assert_eq!(ended[0].ext("commitOrRollback"), Some("12"));
    assert_eq!(ended[0].ext("tranStateTableOffset"), Some("7"));
    let sent = &broker.asked(request::SEND_MESSAGE_V2)[0];
    assert_eq!(sent.ext("f"), Some("4"), "marked as prepared");
}

/// Regression test: a header that one client could not read was never answered. Back-checks come over the connection of the client, and
/// the answers go back on it.
#[tokio::test]
async fn back_checks_are_answered_whatever_fields_they_have() {
    let full = [("topic", "H"), ("msgId", "K"), ("transactionId", "K"), ("offsetMsgId", "O"), ("bname", "broker-a")];
    let largest = i64::MAX.to_string();
    let back_check = |fields: &[(&str, &str)], body: Vec<u8>| {
        let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Command { ext: fields, ..Command::request(request::CHECK_TRANSACTION_STATE).with_body(body) }
    };
    let place = [("tranStateTableOffset", "3"), ("commitLogOffset", "4096")];
    let far = [("tranStateTableOffset", largest.as_str()), ("commitLogOffset", largest.as_str())];
    let back_checks = [
        back_check(
            &[&place[..], &full].concat(),
            stored_record(b"a", "PGROUP\u{1}order-service\u{2}UNIQ_KEY\u{1}K\u{2}"),
        ),
        back_check(&place, stored_record(b"a", "PGROUP\u{1}order-service\u{2}UNIQ_KEY\u{1}K\u{2}")),
        back_check(&far, stored_record(b"a", "PGROUP\u{1}order-service\u{2}UNIQ_KEY\u{1}K\u{2}")),
        back_check(&place[..1], stored_record(b"a", "PGROUP\u{1}order-service\u{2}UNIQ_KEY\u{1}K\u{2}")),
        back_check(&place, stored_record(b"a", "PGROUP\u{1}other\u{2}UNIQ_KEY\u{1}K\u{2}")),
        back_check(&place, b"no record".to_vec()),
    ];
    let (asking, mut answers) = asking(back_checks.to_vec()).await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &asking)]).await;
    let client = metaq::client::Client::new(&nameserver.address).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Commit }).unwrap();
    // The connection is made by the send, which is never answered.
    let sending = tokio::spawn(async move {
        let _ = producer.send(Message::new("Orders", "a"), |_| async { LocalTransaction::Unknown }).await;
    });
    let mut ended = Vec::new();
    let mut codes = std::collections::BTreeMap::new();
    while ended.len() < 3 || codes.len() < back_checks.len() {
        let command = tokio::time::timeout(LIMIT, answers.recv()).await.unwrap().unwrap();
        if command.code == request::END_TRANSACTION {
            let said = |name: &str| command.ext(name).unwrap_or_default().to_owned();
            assert_eq!((said("commitOrRollback"), said("fromTransactionCheck")), ("8".to_owned(), "true".to_owned()));
            ended.push(said("commitLogOffset"));
        } else {
            codes.insert(command.opaque, command.code);
        }
    }
    ended.sort();
    assert_eq!(ended, ["4096", "4096", &largest]);
    assert_eq!(codes.into_values().collect::<Vec<_>>(), [0, 0, 0, 1, 1, 1], "an error, not silence");
    sending.abort();
}

/// A server that asks all these back-checks as soon as somebody sends something, and what it gets to hear then.
async fn asking(back_checks: Vec<Command>) -> (String, UnboundedReceiver<Command>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (hear, heard) = unbounded_channel();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut received = Vec::new();
        let mut back_checks = Some(back_checks);
        while stream.read_buf(&mut received).await.is_ok_and(|read| read > 0) {
            while let Some(frame) = frame::next(&received).unwrap() {
                let command = Command::decode(&frame).unwrap();
                let len = frame.len;
                received.drain(..len);
                if command.is_response() || command.code == request::END_TRANSACTION {
                    let _ = hear.send(command);
                    continue;
                }
                if command.code != request::SEND_MESSAGE_V2 {
                    continue;
                }
                for (opaque, mut back_check) in (1_000..).zip(back_checks.take().unwrap_or_default()) {
                    let mut out = Vec::new();
                    back_check.opaque = opaque;
                    back_check.encode(Serialization::Json, &mut out).unwrap();
                    stream.write_all(&out).await.unwrap();
                }
            }
        }
    });
    (address, heard)
}

/// As a process that starts again behind a crash, and has nothing to send yet.
#[tokio::test]
async fn a_producer_is_asked_before_it_has_sent_anything() {
    let cluster = Cluster::start(1, EAGER).await;
    cluster.make_topic("Orders", 1).await;
    let seen = seen(&cluster).await;
    let crashed = cluster.broker(0).client().await;
    crashed.send("Orders", "done", &[("TRAN_MSG", "true"), ("PGROUP", "order-service")]).await;
    let _producer = producer(&cluster, LocalTransaction::Commit, Arc::default());
    eventually(async || *seen.lock() == ["done"]).await;
}

#[tokio::test]
async fn a_slow_commit_is_published_whatever_the_back_check_would_say() {
    let cluster = Cluster::start(1, EAGER).await;
    cluster.make_topic("Orders", 1).await;
    let seen = seen(&cluster).await;
    let asked = Arc::new(AtomicUsize::new(0));
    let producer = producer(&cluster, LocalTransaction::Rollback, Arc::clone(&asked));
    let admin = cluster.client().admin();
    let halves = MessageQueue { topic: "RMQ_SYS_TRANS_HALF_TOPIC".into(), broker_name: "broker-a".into(), queue_id: 0 };
    admin.queues("Orders").await.unwrap();
    let slow = async {
        // Each back-check adds a copy of the half message.
        eventually(async || admin.max_offset(&halves).await.unwrap() > 3 || asked.load(Ordering::SeqCst) > 0).await;
        assert_eq!(asked.load(Ordering::SeqCst), 0);
        LocalTransaction::Commit
    };
    let done = producer.send(Message::new("Orders", "slow"), |_| slow).await.unwrap();
    assert_eq!(done.told, Ok(()));
    eventually(async || *seen.lock() == ["slow"]).await;
}

#[tokio::test]
async fn a_commit_that_the_broker_overrules_is_an_error() {
    let cluster = Cluster::with_orders(1, 1).await;
    let one = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    let other = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    let order = || Message::new("Orders", "a").id("order-17");
    let overtaken = async {
        other.send(order(), |_| async { LocalTransaction::Rollback }).await.unwrap();
        LocalTransaction::Commit
    };
    let error = one.send(order(), |_| overtaken).await.unwrap_err();
    assert!(matches!(error, TransactionError::Overruled { state: LocalTransaction::Commit, .. }), "{error}");
    assert!(!error.retryable());
}

#[tokio::test]
async fn a_key_waits_for_the_transaction_of_a_crashed_process_and_a_repeat_publishes_it_once() {
    let cluster = Cluster::start(1, "deduplicationWindowMs=600000\ntransactionTimeOut=600000\n").await;
    cluster.make_topic("Orders", 4).await;
    let step = |name: &str| Message::new("Orders", name.to_owned()).id(format!("order-17-{name}"));
    let crashed = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    crashed.send_ordered(step("placed"), "order-17", |_| async { LocalTransaction::Unknown }).await.unwrap();
    crashed.close().await;

    let hasty = cluster.client().producer("order-service").timeout(Duration::from_secs(1));
    let hasty = hasty.transactional(|_| async { LocalTransaction::Unknown }).unwrap();
    let early = hasty.send_ordered(step("changed"), "order-17", |_| async { panic!("it is not its turn") });
    assert_eq!(early.await.unwrap_err(), TransactionError::Blocked);

    // The blocked call has left nothing that blocks the key in turn.
    let restarted = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    let other = Message::new("Orders", "other");
    restarted.send_ordered(other, "order-18", |_| async { LocalTransaction::Rollback }).await.unwrap();
    let mut queue = None;
    for (name, is_duplicate) in [("placed", true), ("paid", false), ("placed", true), ("shipped", false)] {
        let done =
            restarted.send_ordered(step(name), "order-17", |_| async { LocalTransaction::Commit }).await.unwrap();
        assert_eq!((done.half.is_duplicate, done.told), (is_duplicate, Ok(())), "{name}");
        assert_eq!(queue.get_or_insert(done.half.queue.clone()), &done.half.queue);
    }
    let client = cluster.client();
    let mut reader =
        client.reader().assign(Vec::from_iter(queue)).consume_from(ConsumeFrom::First).start().await.unwrap();
    let ids = Vec::from_iter(reader.poll(LIMIT).await.unwrap().iter().map(|message| message.message_id()));
    assert_eq!(ids, ["order-17-placed", "order-17-paid", "order-17-shipped"]);
}

/// Two processes run one id. One gives up waiting, and its rollback arrives after the other has had its turn.
#[tokio::test]
async fn a_blocked_call_does_not_roll_back_a_transaction_that_has_had_its_turn() {
    let scripted = ScriptedServer::start(|command| {
        Some(match command.code {
            request::END_TRANSACTION => Response::error(response::SYSTEM_BUSY, "").with("reason", "TRANSACTION_WAITS"),
            _ => sent_response().with("takesTurns", "true"),
        })
    });
    let scripted = scripted.await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &scripted.address)]).await;
    let client = metaq::client::Client::new(&nameserver.address).unwrap();
    let blocked = client.producer("order-service").timeout(Duration::from_secs(1));
    let blocked = blocked.transactional(|_| async { LocalTransaction::Unknown }).unwrap();
    let order = || Message::new("Orders", "a").id("order-17");
    let early = blocked.send_ordered(order(), "key", |_| async { panic!("it is not its turn") });
    assert_eq!(early.await.unwrap_err(), TransactionError::Blocked);
    let mut rollback = scripted.asked(request::END_TRANSACTION).pop().unwrap();
    assert_eq!(rollback.ext("commitOrRollback"), Some("12"));

    let cluster = Cluster::with_orders(1, 1).await;
    let late = cluster.broker(0).client().await;
    let other = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    let done = other.send_ordered(order(), "key", |half| {
        let (_, position) = parse_offset_message_id(&half.offset_message_id).unwrap();
        rollback.ext.set("commitLogOffset", &position.0.to_string());
        rollback.ext.set("tranStateTableOffset", &half.offset.to_string());
        async move {
            late.get(rollback).await;
            LocalTransaction::Commit
        }
    });
    assert_eq!(done.await.unwrap().told, Ok(()));
}

/// This broker does not know order keys, as Apache's does not.
#[tokio::test]
async fn a_key_waits_until_a_failed_commit_has_been_repeated() {
    let ends = AtomicUsize::new(0);
    let broker = ScriptedServer::start(move |command| {
        let fails = command.code == request::END_TRANSACTION && ends.fetch_add(1, Ordering::SeqCst) < 2;
        Some(if fails { Response::error(response::SYSTEM_BUSY, "busy") } else { sent_response() })
    });
    let broker = broker.await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &broker.address)]).await;
    let client = metaq::client::Client::new(&nameserver.address).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Commit }).unwrap();
    let placed = producer.send_ordered(Message::new("Orders", "placed"), "key", |_| async { LocalTransaction::Commit });
    assert!(placed.await.unwrap().told.is_err());
    let paid = producer.send_ordered(Message::new("Orders", "paid"), "key", |_| async {
        assert_eq!(broker.asked(request::END_TRANSACTION).len(), 3);
        LocalTransaction::Commit
    });
    assert_eq!(paid.await.unwrap().told, Ok(()));
}

#[tokio::test]
async fn the_wait_for_an_earlier_call_does_not_shorten_the_send() {
    let cluster = Cluster::with_orders(1, 1).await;
    let (timeout, local) = (Duration::from_secs(1), Duration::from_millis(200));
    let producer = cluster.client().producer("order-service").timeout(timeout);
    let producer = producer.transactional(|_| async { LocalTransaction::Unknown }).unwrap();
    let send = || {
        producer.send_ordered(Message::new("Orders", "a"), "key", move |_| async move {
            tokio::time::sleep(local).await;
            LocalTransaction::Unknown
        })
    };
    let began = std::time::Instant::now();
    let (first, second) = tokio::join!(send(), send());
    assert_eq!((first.unwrap().told, second.unwrap_err()), (Ok(()), TransactionError::Blocked));
    assert!(began.elapsed() >= timeout + local / 2);
}

#[tokio::test]
async fn the_repeat_of_a_transaction_that_was_given_up_is_published() {
    let cluster = Cluster::start(1, &format!("{EAGER}transactionCheckMax=1\ndeduplicationWindowMs=600000\n")).await;
    cluster.make_topic("Orders", 1).await;
    let seen = seen(&cluster).await;
    let producer = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    let order = || Message::new("Orders", "a").id("order-17");
    // It is a duplicate until the broker gives it up.
    let is_new = async || {
        let done = producer.send(order(), |_| async { LocalTransaction::Unknown }).await.unwrap();
        !done.half.is_duplicate
    };
    assert!(is_new().await);
    eventually(is_new).await;
    eventually(async || producer.send(order(), |_| async { LocalTransaction::Commit }).await.is_ok()).await;
    eventually(async || *seen.lock() == ["a"]).await;
}

#[tokio::test]
async fn an_id_in_another_topic_is_another_transaction() {
    let cluster = Cluster::with_orders(1, 1).await;
    cluster.make_topic("Payments", 1).await;
    let producer = producer(&cluster, LocalTransaction::Unknown, Arc::default());
    let message = |topic: &str| Message::new(topic, "a").id("order-17");
    let nested =
        async { producer.send(message("Payments"), |_| async { LocalTransaction::Commit }).await.unwrap().state };
    assert_eq!(producer.send(message("Orders"), |_| nested).await.unwrap().told, Ok(()));
}

/// Apache's broker would publish the message once for each of them.
#[tokio::test]
async fn a_commit_without_a_response_is_not_repeated_to_a_broker_without_turns() {
    let broker = ScriptedServer::start(|command| (command.code != request::END_TRANSACTION).then(sent_response)).await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &broker.address)]).await;
    let client = metaq::client::Client::new(&nameserver.address).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Commit }).unwrap();
    let send = |state| producer.send_ordered(Message::new("Orders", "a"), "key", move |_| async move { state });
    assert!(send(LocalTransaction::Commit).await.unwrap().told.unwrap_err().outcome_unknown());
    send(LocalTransaction::Unknown).await.unwrap();
    assert_eq!(broker.asked(request::END_TRANSACTION).len(), 1);
}
