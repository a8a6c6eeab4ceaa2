//! Servers that say nothing, queues that have moved on, and ends that must come all the same.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use metaq::client::{Action, Client, ConsumeFrom, Message, PushConsumer};
use metaq::proto::body::to_vec;
use metaq::proto::remoting::{Response, response};
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::support::{Cluster, LIMIT, ScriptedServer, eventually, route};

#[tokio::test]
async fn a_nameserver_that_hangs_stops_no_send() {
    let cluster = Cluster::start(1, "").await;
    let hangs = ScriptedServer::start(|_| None).await;
    cluster.make_topic("Orders", 1).await;
    for (list, topic) in
        [([&hangs.address, &cluster.nameserver()], "Orders"), ([&cluster.nameserver(), &hangs.address], "New")]
    {
        let client = Client::new(&format!("{};{}", list[0], list[1])).unwrap();
        client.producer("pg").start().unwrap().send(Message::new(topic, "a")).await.unwrap();
    }
}

#[tokio::test]
async fn a_route_that_may_be_stale_counts_only_if_no_nameserver_knows_better() {
    let body = |address| to_vec(&route([("a", 0, address)].into_iter()));
    let old = Response::success().with_body(body("old:1"));
    let new = Response::success().with_body(body("new:1"));
    let stale = ScriptedServer::start(move |_| Some(old.clone().with("mayBeStale", "true"))).await;
    let fresh = ScriptedServer::start(move |_| Some(new.clone())).await;
    let hangs = ScriptedServer::start(|_| None).await;
    for (others, expected) in [([&fresh, &hangs], "new:1"), ([&hangs, &stale], "old:1")] {
        let list = format!("{};{};{}", stale.address, others[0].address, others[1].address);
        let route = Client::new(&list).unwrap().admin().route("Orders").await.unwrap();
        assert_eq!(route.broker_datas[0].broker_addrs[&0], expected);
    }
}

#[tokio::test]
async fn looking_for_a_new_route_ends_with_the_send() {
    let broker = ScriptedServer::start(|_| Some(Response::error(response::TOPIC_NOT_EXIST, "deleted"))).await;
    let known = to_vec(&route([("a", 0, broker.address.as_str())].into_iter()));
    let asked = AtomicBool::new(false);
    let once = move |_: &_| (!asked.swap(true, Ordering::SeqCst)).then(|| Response::success().with_body(known.clone()));
    let client = Client::new(&ScriptedServer::start(once).await.address).unwrap();
    let producer = client.producer("pg").timeout(Duration::from_millis(500)).start().unwrap();
    // A NameServer is waited for 3 s.
    timeout(Duration::from_millis(2_900), producer.send(Message::new("Orders", "a"))).await.unwrap().unwrap_err();
}

#[tokio::test]
async fn a_reader_goes_on_behind_what_has_expired() {
    let cluster = Cluster::start(1, "mappedFileSizeCommitLog=16384\nmaxMessageSize=4096\n").await;
    cluster.make_topic("Orders", 1).await;
    let client = cluster.client();
    let producer = client.producer("pg").start().unwrap();
    for _ in 0..20 {
        producer.send(Message::new("Orders", vec![b'x'; 2000])).await.unwrap();
    }
    let store = &cluster.broker(0).backend().log.store;
    eventually(async || store.delete_oldest_segments(1).await.unwrap().0 > 0).await;
    let queues = client.admin().queues("Orders").await.unwrap();
    let min = eventually(async || client.admin().min_offset(&queues[0]).await.ok().filter(|min| *min > 0)).await;
    let mut reader = client.reader().assign(queues).consume_from(ConsumeFrom::First).start().await.unwrap();
    assert_eq!(reader.poll(LIMIT).await.unwrap().first().map(|message| message.offset), Some(min));
}

/// Stops while a route is looked for, in the first rebalance, and by the listener itself.
#[tokio::test]
async fn a_stop_ends_whatever_is_under_way() {
    let cluster = Cluster::start(1, "").await;
    let hangs = ScriptedServer::start(|_| None).await;
    cluster.make_topic("Orders", 4).await;
    let lost = Client::new(&hangs.address).unwrap();
    let admin = lost.admin();
    let (route, ()) = timeout(LIMIT, futures::future::join(admin.route("Orders"), lost.close())).await.unwrap();
    assert!(route.is_err());

    let client = cluster.client();
    let member = || client.push_consumer("cg").subscribe("Orders", "*");
    let consumer = member().concurrently(|_| async { Action::Done }).await.unwrap();
    timeout(LIMIT, consumer.stop(LIMIT)).await.unwrap().unwrap();

    let own: Arc<Mutex<Option<PushConsumer>>> = Arc::default();
    let taken = Arc::clone(&own);
    let stops_itself = member().concurrently(move |_| {
        let consumer = taken.lock().take();
        async move {
            consumer.expect("one message").stop(Duration::from_millis(100)).await.unwrap();
            Action::Done
        }
    });
    let consumer = stops_itself.await.unwrap();
    *own.lock() = Some(consumer);
    client.producer("pg").start().unwrap().send(Message::new("Orders", "a")).await.unwrap();
    // The group's place is free once the last one has ended.
    let _next = eventually(async || member().concurrently(|_| async { Action::Done }).await.ok()).await;
}

/// Regression test: one of several sends under way was dropped, and nobody heard of it.
#[tokio::test]
async fn of_ten_sends_the_one_without_an_answer_is_told() {
    let stored = || Response::success().with("msgId", "00").with("queueId", "0").with("queueOffset", "0");
    let broker = ScriptedServer::start(move |command| (command.body != b"4").then(stored)).await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("a", &broker.address)]).await;
    let producer = Client::new(&nameserver.address).unwrap().producer("pg").start().unwrap();
    let sends = (0..10).map(|number| producer.send(Message::new("Orders", number.to_string())));
    for (number, result) in futures::future::join_all(sends).await.into_iter().enumerate() {
        assert_eq!(result.err().map(|error| error.may_be_stored()), (number == 4).then_some(true));
    }
}
