//! Sending.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::{AutoBatch, Client, Durability, Error, Message, MessageQueue};
use metaq::proto::body::to_vec;
use metaq::proto::message::{BodyCrc, Parsed, parse, properties};
use metaq::proto::remoting::{Command, Response, request, response};

use crate::support::{Cluster, LIMIT, ScriptedServer, bodies, free_port, pull_command, route, sent_response};

#[tokio::test]
async fn a_send_that_waits_in_vain_for_a_master_does_not_blame_the_nameservers() {
    let asked = AtomicUsize::new(0);
    let masterless = to_vec(&route([("broker-a", 1, "127.0.0.1:1")].into_iter()));
    // The deadline cuts the third request off.
    let nameserver = ScriptedServer::start(move |_| {
        (asked.fetch_add(1, Ordering::SeqCst) < 2).then(|| Response::success().with_body(masterless.clone()))
    });
    let nameserver = nameserver.await;
    let client = Client::new(&nameserver.address).unwrap();
    let producer = client.producer("pg").timeout(Duration::from_millis(2_500)).start().unwrap();
    let error = producer.send(Message::new("Orders", "a")).await.unwrap_err();
    assert_eq!(error.error, Error::NoRoute { topic: "Orders".into() });
}

#[tokio::test]
async fn a_message_arrives_as_it_was_sent() {
    let cluster = Cluster::start(1, "").await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let message = Message::new("Orders", "a book").tag("paid").key("k1").key("k2").property("region", "eu").flag(7);
    let sent = producer.send(message).await.unwrap();
    assert_eq!((sent.is_duplicate, sent.offset, sent.failed_attempts.len()), (false, 0, 0));

    let broker = cluster.broker(0).client().await;
    let mut pull = pull_command("cg", "Orders", 0, LIMIT);
    pull.ext.set("queueId", &sent.queue.queue_id.to_string());
    let answer = broker.get(pull).await;
    let Ok(Parsed::Record(record)) = parse(&answer.body, BodyCrc::Verify) else { panic!("no record") };
    assert_eq!((record.body(), record.flag()), (&b"a book"[..], 7));
    let text = record.properties();
    for (name, value) in [("TAGS", "paid"), ("KEYS", "k1 k2"), ("region", "eu"), ("UNIQ_KEY", &sent.message_id)] {
        assert_eq!(properties::find(&text, name), Some(value));
    }
    assert_eq!(client.admin().message_by_id(&sent.offset_message_id).await.unwrap().body, "a book");
}

#[tokio::test]
async fn a_message_with_a_time_can_be_taken_back_until_it_comes() {
    let cluster = Cluster::start(1, "").await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let sent = producer.send(Message::new("Orders", "a reminder").delay(Duration::from_secs(60))).await.unwrap();
    let handle = sent.recall_handle.unwrap();
    assert_eq!(producer.recall("Orders", &handle).await.unwrap(), sent.message_id);
    let error = producer.recall("Orders", "nonsense").await.unwrap_err();
    assert!(matches!(error, Error::Invalid(_)), "{error}");
    let over = producer.send(Message::new("Orders", "at once").deliver_at(metaq::env::Millis(1).into())).await.unwrap();
    assert_eq!(over.recall_handle, None);
}

#[tokio::test]
async fn what_cannot_be_sent_is_refused_here() {
    let cluster = Cluster::start(1, "").await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let long = "x".repeat(32_700);
    for message in [
        Message::new("no blanks", "a"),
        Message::new("Orders", ""),
        Message::new("Orders", "a").property("", "b"),
        Message::new("Orders", "a").property("a", "b\u{1}c"),
        Message::new("Orders", "a").property("UNIQ_KEY", "mine"),
        Message::new("Orders", "a").key("order 17"),
        Message::new("Orders", "a").id(""),
        Message::new("Orders", "a").id("order 17"),
        Message::new("Orders", "a").id("x".repeat(129)),
        // Regression test: properties of 40,000 bytes were stored damaged.
        Message::new("Orders", "a").property("p", &long),
    ] {
        let error = producer.send(message.clone()).await.unwrap_err();
        assert!(matches!(error.error, Error::Invalid(_)) && !error.retryable() && !error.may_be_stored(), "{error}");
        producer.send_batch(vec![message]).await.unwrap_err();
    }
    assert!(client.producer("pg").start().is_err(), "the group has a producer here");
    drop(producer);
    client.producer("pg").start().unwrap();
}

/// Regression test: a queue of another topic was taken.
#[tokio::test]
async fn a_queue_of_another_topic_is_refused() {
    let cluster = Cluster::start(1, "").await;
    let producer = cluster.client().producer("pg").start().unwrap();
    let queue = producer.send(Message::new("T2", "a")).await.unwrap().queue;
    let error = producer.send_to(Message::new("T1", "a"), &queue).await.unwrap_err();
    assert!(matches!(error.error, Error::Invalid(_)), "{error}");
    assert_eq!(producer.send_to(Message::new("T2", "a"), &queue).await.unwrap().queue, queue);
}

#[tokio::test]
async fn queues_take_turns_and_keys_keep_their_queue() {
    let cluster = Cluster::with_orders(2, 4).await;
    let producer = cluster.client().producer("pg").start().unwrap();
    let mut used = BTreeSet::new();
    for _ in 0..8 {
        used.insert(producer.send(Message::new("Orders", "a")).await.unwrap().queue);
    }
    assert_eq!(used.into_iter().collect::<Vec<_>>(), producer.queues("Orders").await.unwrap());
    let queue = producer.send_ordered(Message::new("Orders", "a"), "key").await.unwrap().queue;
    for _ in 0..3 {
        assert_eq!(producer.send_ordered(Message::new("Orders", "a"), "key").await.unwrap().queue, queue);
    }
    let chosen = producer.send_with(Message::new("Orders", "a"), |queues, _| queues.len() - 1).await.unwrap().queue;
    assert_eq!((chosen.broker_name.as_str(), chosen.queue_id), ("broker-b", 3));
    assert!(producer.send_with(Message::new("Orders", "a"), |queues, _| queues.len()).await.is_err());
}

/// Regression test: a broker that hangs used up the whole time-out.
#[tokio::test]
async fn a_hanging_broker_leaves_time_for_another() {
    let hanging = ScriptedServer::start(|_| None).await;
    let working = ScriptedServer::start(|_| Some(sent_response())).await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("a", &hanging.address), ("b", &working.address)]).await;
    let client = Client::new(&nameserver.address).unwrap();
    let producer = client.producer("pg").timeout(Duration::from_secs(2)).start().unwrap();
    let mut failed = Vec::new();
    for _ in 0..2 {
        failed.extend(producer.send(Message::new("Orders", "a")).await.unwrap().failed_attempts);
    }
    assert_eq!(failed.len(), 1, "the second send avoids the broker that hangs");
    assert!(failed[0].broker == "a" && failed[0].took >= Duration::from_millis(900), "{failed:?}");
    let keys = |server: &ScriptedServer| -> Vec<String> {
        let sends = server.asked(request::SEND_MESSAGE_V2);
        sends.iter().map(|send| properties::find(send.ext("i").unwrap(), "UNIQ_KEY").unwrap().to_owned()).collect()
    };
    assert!(keys(&working).contains(&keys(&hanging)[0]), "all attempts share the message id");
}

#[tokio::test]
async fn errors_say_what_is_known() {
    let busy = ScriptedServer::start(|_| Some(Response::error(response::SYSTEM_BUSY, "busy"))).await;
    let illegal = ScriptedServer::start(|_| Some(Response::error(response::MESSAGE_ILLEGAL, "bad"))).await;
    let hanging = ScriptedServer::start(|_| None).await;
    for (server, retryable, unknown, tries) in
        [(&busy, true, false, 3), (&illegal, false, false, 1), (&hanging, true, true, 1)]
    {
        let nameserver = ScriptedServer::nameserver("Orders", &[("a", &server.address)]).await;
        let client = Client::new(&nameserver.address).unwrap();
        let producer = client.producer("pg").timeout(Duration::from_secs(1)).start().unwrap();
        let error = producer.send(Message::new("Orders", "a")).await.unwrap_err();
        assert_eq!((error.retryable(), error.may_be_stored()), (retryable, unknown), "{error}");
        assert_eq!(server.asked(request::SEND_MESSAGE_V2).len(), tries, "{error}");
        let error = producer.send(Message::new("Unknown", "a")).await.unwrap_err();
        assert_eq!(error.error, Error::NoRoute { topic: "Unknown".into() });
    }
    let client = Client::new("127.0.0.1:1").unwrap();
    let error = client.producer("pg").start().unwrap().send(Message::new("Orders", "a")).await.unwrap_err();
    assert!(matches!(error.error, Error::NoNameServer { .. }) && !error.may_be_stored(), "{error}");
}

/// An ordered send is not repeated once it may be stored; its order would be lost.
#[tokio::test]
async fn ordered_sends_are_repeated_only_where_nothing_was_stored() {
    let codes = [response::SYSTEM_BUSY, response::SYSTEM_ERROR];
    for (code, tries) in codes.into_iter().zip([3, 1]) {
        let server = ScriptedServer::start(move |_| Some(Response::error(code, "no"))).await;
        let nameserver = ScriptedServer::nameserver("Orders", &[("a", &server.address)]).await;
        let client = Client::new(&nameserver.address).unwrap();
        let producer = client.producer("pg").start().unwrap();
        producer.send_ordered(Message::new("Orders", "a"), "key").await.unwrap_err();
        assert_eq!(server.asked(request::SEND_MESSAGE_V2).len(), tries);
    }
}

#[tokio::test]
async fn an_unconfirmed_message_is_an_error_that_says_where_it_is() {
    for (code, durability) in
        [(10, Durability::NotFlushed), (12, Durability::NotReplicated), (11, Durability::NoReplica)]
    {
        let server = ScriptedServer::start(move |_| Some(Response { code, ..sent_response() })).await;
        let nameserver = ScriptedServer::nameserver("Orders", &[("a", &server.address)]).await;
        let client = Client::new(&nameserver.address).unwrap();
        let producer = client.producer("pg").auto_batch(AutoBatch::default()).start().unwrap();
        let send = || producer.send(Message::new("Orders", "a"));
        let (first, second) = tokio::join!(send(), send());
        for (error, offset) in [(first.unwrap_err(), 7), (second.unwrap_err(), 8)] {
            assert_eq!(error.error, Error::Unconfirmed { address: server.address.clone(), durability });
            assert_eq!(Vec::from_iter(error.unconfirmed.iter().map(|sent| sent.offset)), [offset]);
            assert!(error.may_be_stored() && error.attempts.len() == 1, "{error}");
        }
    }
}

#[tokio::test]
async fn every_kind_of_send_stores_a_chosen_id_once() {
    let cluster = Cluster::start(2, "deduplicationWindowMs=600000\n").await;
    cluster.make_topic("Orders", 2).await;
    let send_all = async |client: Client| {
        let producer = client.producer("pg").auto_batch(AutoBatch::default()).start().unwrap();
        let message = |id: &str| Message::new("Orders", "a").id(id);
        let (one, other) = tokio::join!(producer.send(message("one")), producer.send(message("other")));
        let mut all = vec![one.unwrap(), other.unwrap()];
        all.push(producer.send_ordered(message("ordered"), "key").await.unwrap());
        all.push(producer.send(message("timed").delay(Duration::from_secs(600))).await.unwrap());
        all.extend(producer.send_batch(vec![message("first"), message("second")]).await.unwrap());
        producer.send_batch(vec![message("same"), message("same")]).await.unwrap_err();
        all
    };
    let first = send_all(cluster.client()).await;
    let ids = Vec::from_iter(first.iter().map(|sent| &sent.message_id));
    assert_eq!(ids, ["one", "other", "ordered", "timed", "first", "second"]);
    for (first, again) in first.iter().zip(send_all(cluster.client()).await) {
        assert_eq!((first.is_duplicate, again.is_duplicate), (false, true), "{}", first.message_id);
        assert_eq!((&first.queue, first.offset), (&again.queue, again.offset));
    }
}

#[tokio::test]
async fn an_attempt_that_reaches_no_broker_uses_up_only_time() {
    let away = format!("127.0.0.1:{}", free_port());
    let back = ScriptedServer::start(|_| Some(sent_response())).await;
    let (before, after) = (away.clone(), back.address.clone());
    // The route is fetched again after 500 ms, which is later than the third attempt.
    let say = move |asked| route([("a", 0, if asked == 0 { &*before } else { &*after })].into_iter());
    let nameserver = ScriptedServer::nameserver_saying("Orders", say).await;
    let client = Client::new(&nameserver.address).unwrap();
    let producer = client.producer("pg").timeout(LIMIT).start().unwrap();
    let sent = producer.send_ordered(Message::new("Orders", "a"), "key").await.unwrap();
    let [attempt] = &sent.failed_attempts[..] else { panic!("{sent:?}") };
    assert!(matches!(&attempt.error, Error::Unreachable { address, .. } if *address == away), "{attempt:?}");
}

#[tokio::test]
async fn a_dead_broker_is_replaced_and_comes_back() {
    let mut cluster = Cluster::with_orders(2, 1).await;
    let producer = cluster.client().producer("pg").start().unwrap();
    for _ in 0..4 {
        producer.send(Message::new("Orders", "a")).await.unwrap();
    }
    cluster.stop_broker(0).await;
    for _ in 0..8 {
        let sent = producer.send(Message::new("Orders", "b")).await.unwrap();
        assert_eq!(sent.queue.broker_name, "broker-b");
    }
}

/// While a slave was promoted, a client learned that there was no master, and said so to every send for 30 s.
#[tokio::test]
async fn a_master_that_is_being_replaced_is_waited_for() {
    let broker = ScriptedServer::start(|_| Some(sent_response())).await;
    let address = broker.address.clone();
    let say = move |asked| route([("broker-a", i64::from(asked < 2), &*address)].into_iter());
    let nameserver = ScriptedServer::nameserver_saying("Orders", say).await;
    let client = Client::new(&nameserver.address).unwrap();
    let producer = client.producer("pg").timeout(LIMIT).start().unwrap();
    let any = Message::new("Orders", "a");
    let ordered = Message::new("Orders", "b");
    let (any, ordered) = tokio::join!(producer.send(any), producer.send_ordered(ordered, "key"));
    assert_eq!(any.unwrap().queue.broker_name, "broker-a");
    assert_eq!(ordered.unwrap().queue.broker_name, "broker-a");
    assert_eq!(nameserver.asked(request::GET_ROUTEINFO_BY_TOPIC).len(), 3, "not more often than makes sense");
}

#[tokio::test]
async fn batches_are_stored_in_a_row_with_ids_of_their_own() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let batch: Vec<_> =
        (0..3).map(|number| Message::new("Orders", format!("m{number}")).key(format!("k{number}"))).collect();
    let sent = producer.send_batch(batch).await.unwrap();
    assert_eq!(sent.iter().map(|sent| sent.offset).collect::<Vec<_>>(), [0, 1, 2]);
    for (number, sent) in sent.iter().enumerate() {
        let stored = client.admin().message_by_id(&sent.offset_message_id).await.unwrap();
        assert_eq!(stored.body, format!("m{number}").as_bytes());
        // Regression test: properties of a message and of its batch ran into each other.
        assert_eq!(
            (stored.message_id(), stored.keys().collect::<Vec<_>>()),
            (sent.message_id.clone(), vec![&*format!("k{number}")])
        );
    }
    let mixed = vec![Message::new("Orders", "a"), Message::new("Other", "a")];
    let delayed = vec![Message::new("Orders", "a").delay_level(1)];
    for batch in [vec![], mixed, delayed] {
        assert!(matches!(producer.send_batch(batch).await.unwrap_err().error, Error::Invalid(_)));
    }
}

#[tokio::test]
async fn batches_gather_by_themselves() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let batch = AutoBatch { bytes: 2000, hold: Duration::from_millis(50) };
    let producer = client.producer("pg").auto_batch(batch).start().unwrap();
    let sends = (0..40).map(|number| producer.send(Message::new("Orders", format!("m{number:02}"))));
    let sent = futures::future::join_all(sends).await;
    let mut offsets: Vec<_> = sent.iter().map(|sent| sent.as_ref().unwrap().offset).collect();
    offsets.sort_unstable();
    assert_eq!(offsets, (0..40).collect::<Vec<_>>());
    for (number, sent) in sent.iter().enumerate() {
        let id = &sent.as_ref().unwrap().offset_message_id;
        assert_eq!(client.admin().message_by_id(id).await.unwrap().body, format!("m{number:02}").as_bytes());
    }
    assert_eq!(producer.send(Message::new("Orders", "late").delay_level(1)).await.unwrap().failed_attempts, []);
}

#[tokio::test]
async fn one_way_and_delayed_messages_arrive() {
    let cluster = Cluster::start(1, "messageDelayLevel=1s\n").await;
    cluster.make_topic("Orders", 1).await;
    let producer = cluster.client().producer("pg").start().unwrap();
    producer.send(Message::new("Orders", "later").delay_level(1)).await.unwrap();
    producer.send_oneway(Message::new("Orders", "now")).await.unwrap();
    let broker = cluster.broker(0).client().await;
    assert_eq!(bodies(&broker.wait_messages("cg", "Orders", 0).await), ["now"]);
    assert_eq!(bodies(&broker.wait_messages("cg", "Orders", 1).await), ["later"]);
}

/// A send whose future is dropped, as by a time-out of the application's, blocks nothing.
#[tokio::test]
async fn sends_may_be_given_up() {
    let hanging = ScriptedServer::start(|command: &Command| {
        let first = command.body == b"first";
        (command.code == request::SEND_MESSAGE_V2 && !first).then(sent_response)
    })
    .await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("a", &hanging.address)]).await;
    let client = Client::new(&nameserver.address).unwrap();
    let producer = client.producer("pg").in_flight_max(1, 1024).start().unwrap();
    let given_up =
        tokio::time::timeout(Duration::from_millis(200), producer.send(Message::new("Orders", "first"))).await;
    assert!(given_up.is_err());
    producer.send(Message::new("Orders", "second")).await.unwrap();
    let producer = client.producer("hasty").timeout(Duration::from_millis(200)).start().unwrap();
    let queue = MessageQueue { topic: "Orders".into(), broker_name: "gone".into(), queue_id: 0 };
    let error = producer.send_to(Message::new("Orders", "x"), &queue).await.unwrap_err();
    assert_eq!(error.error, Error::NoBroker { broker: "gone".into() });
}

#[tokio::test]
async fn a_chosen_id_is_never_sent_to_a_second_broker() {
    let (a, b) = tokio::join!(ScriptedServer::start(|_| None), ScriptedServer::start(|_| None));
    let nameserver = ScriptedServer::nameserver("Orders", &[("a", &a.address), ("b", &b.address)]).await;
    let client = Client::new(&nameserver.address).unwrap();
    let producer = client.producer("pg").timeout(Duration::from_millis(500)).start().unwrap();
    producer.queues("Orders").await.unwrap();
    let error = producer.send(Message::new("Orders", "a").id("order-17")).await.unwrap_err();
    assert_eq!(error.attempts.len(), 1, "{error}");
}

#[tokio::test]
async fn a_chosen_id_that_is_sent_again_after_its_recall_is_delivered() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    let queues = producer.queues("Orders").await.unwrap();
    let at = std::time::SystemTime::now() + Duration::from_secs(3);
    let reminder = |body: &'static str| Message::new("Orders", body).id("reminder-17").deliver_at(at);
    let handle = producer.send(reminder("wrong")).await.unwrap().recall_handle.unwrap();
    producer.recall("Orders", &handle).await.unwrap();
    producer.send(reminder("corrected")).await.unwrap();

    let reader = client.reader().assign(queues).consume_from(metaq::client::ConsumeFrom::First);
    let mut reader = reader.start().await.unwrap();
    assert_eq!(reader.poll(LIMIT).await.unwrap()[0].body, "corrected");
}
