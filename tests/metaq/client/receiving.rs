//! The consumer that receives and acknowledges.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::{Client, ConsumeFrom, Error, Leased, Message, SimpleConsumer, SimpleConsumerBuilder};
use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::remoting::{Command, Response, request, response};

use crate::support::{Cluster, LIMIT, ScriptedServer, eventually};

/// Long enough for a message that is available to arrive.
const BRIEFLY: Duration = Duration::from_millis(60);

fn billing(client: &Client) -> SimpleConsumerBuilder {
    client.simple_consumer("billing").subscribe("Orders", "*").consume_from(ConsumeFrom::First)
}

async fn send(client: &Client, topic: &str, bodies: &[&str]) {
    let producer = client.producer("shop").start().unwrap();
    for body in bodies {
        producer.send(Message::new(topic, body.to_string()).tag(*body)).await.unwrap();
    }
    producer.close().await;
}

fn bodies(messages: &[Leased]) -> Vec<&str> {
    messages.iter().map(|message| std::str::from_utf8(&message.body).unwrap()).collect()
}

async fn gather(consumer: &SimpleConsumer, count: usize) -> Vec<Leased> {
    let mut all = Vec::new();
    while all.len() < count {
        let messages = consumer.receive(LIMIT).await.unwrap();
        assert!(!messages.is_empty(), "only {:?} came", bodies(&all));
        all.extend(messages);
    }
    all
}

/// The group's lag, and how much of it is in flight.
async fn lag(client: &Client) -> (i64, i64) {
    let lag = client.admin().lag("billing", None).await.unwrap();
    (lag.total(), lag.in_flight())
}

/// Waits until a broker holds a request of the group.
async fn wait_parked(cluster: &Cluster, broker: usize, topic: &str) {
    let asker = cluster.broker(broker).client().await;
    let info = Command::request(request::POLLING_INFO).with("consumerGroup", "billing").with("queueId", "-1");
    let info = info.with("topic", topic);
    eventually(async || asker.ask(info.clone()).await.ext("pollingNum") == Some("1")).await;
}

#[tokio::test]
async fn what_is_not_acknowledged_comes_again_and_shows_in_flight() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    send(&client, "Orders", &["a", "b", "c", "d", "e"]).await;
    let consumer = billing(&client).batch_size(4).start().await.unwrap();
    let mut first = consumer.receive(Duration::ZERO).await.unwrap();
    assert_eq!((bodies(&first), lag(&client).await), (vec!["a", "b", "c", "d"], (5, 4)));
    let metrics = cluster.broker(0).handle().metrics();
    let value = |name: &str| metrics.lines().find(|line| line.starts_with(name)).unwrap().rsplit(' ').next().unwrap();
    let names = ["metaq_pop_open_messages{", "metaq_pop_open_messages_limit{", "metaq_pop_unreplicated_total{"];
    assert_eq!(names.map(|name| value(name).parse::<f64>().unwrap()), [4.0, 1e6, 0.0]);
    assert!(metrics.contains(r#"consume_mode="pop""#));

    consumer.ack(&first[0]).await.unwrap();
    consumer.ack_all(&first[2..]).await.unwrap();
    assert_eq!(lag(&client).await, (2, 1));
    let late = consumer.change_invisible(&mut first[0], LIMIT).await.unwrap_err();
    assert_eq!(late.code(), Some(response::NO_MESSAGE));
    let mut last = gather(&consumer, 1).await;
    consumer.change_invisible(&mut last[0], LIMIT).await.unwrap();
    consumer.change_invisible(&mut first[1], Duration::from_millis(20)).await.unwrap();
    let again = gather(&consumer, 1).await;
    assert_eq!((bodies(&again), again[0].reconsume_times), (vec!["b"], 1));
    consumer.ack_all(&[again, last].concat()).await.unwrap();
    assert_eq!(lag(&client).await, (0, 0));

    assert_eq!(client.admin().subscriptions("billing").await.unwrap()[client.id()][0].topic, "Orders");
    consumer.close().await;
    assert_eq!(client.admin().consumers("billing").await.unwrap(), None);
}

#[tokio::test]
async fn a_receive_waits_on_all_brokers_and_topics_and_leases_only_what_it_returns() {
    let mut cluster = Cluster::with_orders(2, 1).await;
    cluster.make_topic("Returns", 1).await;
    let client = cluster.client();
    let consumer = billing(&client).subscribe("Returns", "wanted").start().await.unwrap();
    let sources = [(1, "Returns"), (0, "Orders"), (1, "Orders")];
    let senders = async {
        for (broker, topic) in sources {
            wait_parked(&cluster, broker, topic).await;
        }
        let at_b = cluster.broker(1).client().await;
        at_b.send("Returns", "other", &[("TAGS", "other")]).await;
        at_b.send("Returns", "wanted", &[("TAGS", "wanted")]).await;
    };
    let (first, ()) = tokio::join!(gather(&consumer, 1), senders);
    assert_eq!((bodies(&first), &*first[0].queue.broker_name), (vec!["wanted"], "broker-b"));

    send(&client, "Orders", &["a", "b"]).await;
    assert_eq!(lag(&client).await, (3, 1), "nobody waits for the orders");
    let rest = gather(&consumer, 2).await;
    assert_eq!(rest.iter().map(|message| &message.queue.broker_name).collect::<BTreeSet<_>>().len(), 2);
    consumer.ack_all(&[first, rest].concat()).await.unwrap();
    assert_eq!(lag(&client).await, (0, 0));

    cluster.stop_broker(0).await;
    assert!(consumer.receive(BRIEFLY).await.unwrap().is_empty(), "one broker still works");
    cluster.broker(1).client().await.send("Orders", "c", &[]).await;
    assert_eq!(bodies(&gather(&consumer, 1).await), ["c"]);
}

#[tokio::test]
async fn fifo_holds_a_queue_back_until_its_batch_is_acknowledged() {
    let cluster = Cluster::with_orders(1, 1).await;
    let anna = cluster.client();
    let ben = cluster.client();
    send(&anna, "Orders", &["a", "b", "c"]).await;
    let first = billing(&anna).fifo().batch_size(2);
    let second = billing(&ben).fifo();
    let first = first.start().await.unwrap();
    let second = second.start().await.unwrap();
    let batch = gather(&first, 2).await;
    first.ack(&batch[0]).await.unwrap();
    assert!(second.receive(BRIEFLY).await.unwrap().is_empty());
    first.ack(&batch[1]).await.unwrap();
    assert_eq!(bodies(&gather(&second, 1).await), ["c"]);
}

#[tokio::test]
async fn a_cancelled_receive_gives_its_messages_back() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let consumer = billing(&client).invisible_for(Duration::from_secs(3_600)).start().await.unwrap();
    let receive = Box::pin(consumer.receive(LIMIT));
    let parked = Box::pin(wait_parked(&cluster, 0, "Orders"));
    if let futures::future::Either::Left((early, _)) = futures::future::select(receive, parked).await {
        panic!("{early:?}");
    }
    send(&client, "Orders", &["a"]).await;
    let messages = gather(&consumer, 1).await;
    assert_eq!((bodies(&messages), messages[0].reconsume_times), (vec!["a"], 1));
}

#[tokio::test]
async fn a_failed_fifo_receive_repeats_its_attempt_id() {
    let pops = AtomicUsize::new(0);
    let broker = ScriptedServer::start(move |command| {
        Some(match command.code {
            request::POP_MESSAGE => match pops.fetch_add(1, Ordering::SeqCst) {
                0 => Response::error(response::SYSTEM_BUSY, "later"),
                1 => Response::error(response::POLLING_TIMEOUT, "nothing"),
                _ => Response::error(response::NO_PERMISSION, "no more"),
            },
            _ => Response::success(),
        })
    })
    .await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &broker.address)]).await;
    let client = Client::new(&nameserver.address).unwrap();
    let consumer = billing(&client).fifo().start().await.unwrap();
    assert_eq!(consumer.receive(Duration::ZERO).await.unwrap_err().code(), Some(response::SYSTEM_BUSY));
    assert_eq!(consumer.receive(LIMIT).await.unwrap_err().code(), Some(response::NO_PERMISSION));
    let asked = broker.asked(request::POP_MESSAGE);
    let ids: Vec<&str> = asked.iter().map(|pop| pop.ext("attemptId").unwrap()).collect();
    assert!(ids.len() == 3 && ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
}

#[tokio::test]
async fn bad_options_and_lasting_refusals_are_errors() {
    let cluster = Cluster::start(1, "").await;
    let client = cluster.client();
    for (builder, says) in [
        (billing(&client).batch_size(33), "batch_size"),
        (billing(&client).invisible_for(Duration::ZERO), "invisible_for"),
        (billing(&client).consume_from(ConsumeFrom::Time(cluster.env.clock.now().into())), "cannot start at a time"),
        (client.simple_consumer("billing"), "at least one topic"),
    ] {
        assert!(matches!(builder.start().await, Err(Error::Invalid(what)) if what.contains(says)), "{says}");
    }
    let consumer = billing(&client).start().await.unwrap();
    assert!(matches!(billing(&client).start().await, Err(Error::Invalid(_))), "one consumer of a group at a time");
    assert!(consumer.receive(Duration::ZERO).await.unwrap().is_empty(), "the topic may still be created");
    drop(consumer);

    cluster.make_topic("Orders", 1).await;
    let disabled = SubscriptionGroupConfig { consume_enable: false, ..SubscriptionGroupConfig::new("billing") };
    client.admin().put_group(&disabled).await.unwrap();
    let consumer = billing(&client).start().await.unwrap();
    assert_eq!(consumer.receive(LIMIT).await.unwrap_err().code(), Some(response::NO_PERMISSION));
    client.close().await;
    assert_eq!(consumer.receive(LIMIT).await.unwrap_err(), Error::Closed);
}
