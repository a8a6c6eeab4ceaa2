//! What a consumer says of its failures: in its status, its stream and the log.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use futures::StreamExt;
use metaq::client::{Action, Client, ConsumeFrom, ConsumerStatus, Error};
use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::remoting::{Response, request, response};
use tracing::subscriber::set_default;
use tracing::{Dispatch, Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};
use tracing_subscriber::registry::Registry;

use super::scripted::{broker, found};
use super::support::{pull, push, with_messages};
use crate::support::{Cluster, LIMIT, eventually, free_port, stored_record};

/// Counts the library's warnings.
#[derive(Clone, Default)]
struct Warnings(Arc<AtomicUsize>);

impl<S: Subscriber> Layer<S> for Warnings {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if *event.metadata().level() == Level::WARN && event.metadata().target().starts_with("metaq::client") {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }
}

#[tokio::test]
async fn a_consumer_without_a_nameserver_is_not_ready() {
    let client = Client::new(&format!("127.0.0.1:{}", free_port())).unwrap();
    let consumer = push(&client).concurrently(|_| async { Action::Done }).await.unwrap();
    let status = consumer.status();
    assert!(matches!(status, ConsumerStatus::Failing(Error::NoNameServer { .. })), "{status:?}");
    client.close().await;
    assert_eq!(consumer.status(), ConsumerStatus::Closed);
}

#[tokio::test]
async fn a_consumer_names_its_missing_topic_until_it_exists() {
    let cluster = Cluster::start(1, "").await;
    let client = cluster.client();
    let pushing = push(&client).concurrently(|_| async { Action::Done }).await.unwrap();
    let simple = client.simple_consumer("simple").subscribe("Orders", "*").start().await.unwrap();
    let missing = ConsumerStatus::Failing(Error::NoRoute { topic: "Orders".into() });
    assert_eq!((pushing.status(), simple.status()), (missing.clone(), missing));
    cluster.make_topic("Orders", 1).await;
    client.admin().queues("Orders").await.unwrap();
    eventually(async || pushing.status().is_ready()).await;
    assert!(simple.receive(std::time::Duration::ZERO).await.unwrap().is_empty());
    assert!(simple.status().is_ready());
}

#[tokio::test]
async fn a_refusal_shows_in_the_stream_the_status_and_one_warning_until_it_ends() {
    let warnings = Warnings::default();
    // With one subscriber alone, what other tests' threads come across first would count as wanted by nobody.
    let _another = Dispatch::new(Registry::default());
    let _guard = set_default(Registry::default().with(warnings.clone()));
    let is_allowed = Arc::new(AtomicBool::new(false));
    let allows = Arc::clone(&is_allowed);
    let (nameserver, broker) = broker(move |command| match command.code {
        request::QUERY_CONSUMER_OFFSET => Some(Response::success().with("offset", "0")),
        request::PULL_MESSAGE if !allows.load(Ordering::SeqCst) => Some(Response::error(response::NO_PERMISSION, "no")),
        request::PULL_MESSAGE if command.ext("queueOffset") == Some("0") => Some(found(1, stored_record(b"m0", ""))),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let mut consumer = pull(&client).start().await.unwrap();
    eventually(async || broker.asked(request::PULL_MESSAGE).len() >= 2).await;
    let refusal = consumer.stream().next().await.unwrap().unwrap_err();
    assert_eq!(refusal.code(), Some(response::NO_PERMISSION));
    assert_eq!(consumer.status(), ConsumerStatus::Failing(refusal));
    assert_eq!(warnings.0.load(Ordering::SeqCst), 1);

    is_allowed.store(true, Ordering::SeqCst);
    assert_eq!(consumer.poll(LIMIT).await.unwrap()[0].body, "m0");
    assert!(consumer.status().is_ready());
    assert_eq!(warnings.0.load(Ordering::SeqCst), 2);
}

#[tokio::test]
async fn a_simple_consumers_stream_goes_on_after_an_error() {
    let (_cluster, client) = with_messages("", 1, 2).await;
    let group = |consume_enable| SubscriptionGroupConfig { consume_enable, ..SubscriptionGroupConfig::new("cg") };
    client.admin().put_group(&group(false)).await.unwrap();
    let builder = client.simple_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let consumer = builder.start().await.unwrap();
    let mut stream = consumer.stream();
    let refusal = stream.next().await.unwrap().unwrap_err();
    assert_eq!(refusal.code(), Some(response::NO_PERMISSION));
    assert_eq!(consumer.status(), ConsumerStatus::Failing(refusal));

    client.admin().put_group(&group(true)).await.unwrap();
    for body in ["m0", "m1"] {
        let message = eventually(async || stream.next().await.unwrap().ok()).await;
        assert_eq!(message.body, body);
        consumer.ack(&message).await.unwrap();
    }
    assert!(consumer.status().is_ready());
    client.close().await;
    assert!(stream.next().await.is_none());
}

#[tokio::test]
async fn a_failed_manual_commit_is_its_callers_error_and_not_the_status() {
    let (nameserver, _broker) = broker(|command| match command.code {
        request::QUERY_CONSUMER_OFFSET => Some(Response::success().with("offset", "0")),
        request::PULL_MESSAGE if command.ext("queueOffset") == Some("0") => Some(found(1, stored_record(b"m0", ""))),
        request::UPDATE_CONSUMER_OFFSET => Some(Response::error(response::NO_PERMISSION, "no")),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let mut consumer = pull(&client).auto_commit(false).start().await.unwrap();
    assert_eq!(consumer.poll(LIMIT).await.unwrap().len(), 1);
    consumer.commit().await.unwrap_err();
    assert_eq!(consumer.status(), ConsumerStatus::Ready);
}
