//! What the tests of consumers share. Their group is `cg`, and their topic `Orders`.

use std::future::{Ready, ready};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use metaq::client::{
    Action, Client, ConsumeFrom, Message, Producer, PullConsumerBuilder, PushConsumerBuilder, Received,
};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::support::{Cluster, eventually};

/// What listeners got.
#[derive(Clone, Default)]
pub struct Seen(Arc<Mutex<Vec<Arc<Received>>>>);

impl Seen {
    pub fn add(&self, message: &Arc<Received>) {
        self.0.lock().push(Arc::clone(message));
    }

    pub fn all(&self) -> Vec<Arc<Received>> {
        self.0.lock().clone()
    }

    pub fn bodies(&self) -> Vec<String> {
        self.all().iter().map(|message| String::from_utf8_lossy(&message.body).into_owned()).collect()
    }

    /// A listener that adds each message and is done with it.
    pub fn listener(&self) -> impl Fn(Arc<Received>) -> Ready<Action> + Clone + use<> {
        self.deciding(|_| Action::Done)
    }

    /// A listener that adds each message and returns what `decide` says.
    pub fn deciding<A>(&self, decide: fn(&Received) -> A) -> impl Fn(Arc<Received>) -> Ready<A> + Clone + use<A> {
        let seen = self.clone();
        move |message| {
            seen.add(&message);
            ready(decide(&message))
        }
    }

    /// A listener that adds each message, and is done with it once it has a permit of `gate`.
    pub fn behind(&self, gate: &Arc<Semaphore>) -> impl Fn(Arc<Received>) -> BoxFuture<'static, Action> + use<> {
        let seen = self.clone();
        let gate = Arc::clone(gate);
        move |message| {
            seen.add(&message);
            let gate = Arc::clone(&gate);
            Box::pin(async move {
                gate.acquire().await.unwrap().forget();
                Action::Done
            })
        }
    }

    pub async fn wait(&self, count: usize) -> Vec<Arc<Received>> {
        eventually(async || (self.all().len() >= count).then(|| self.all())).await
    }
}

pub async fn send(producer: &Producer, topic: &str, bodies: std::ops::Range<usize>) {
    for number in bodies {
        producer.send(Message::new(topic, format!("m{number}"))).await.unwrap();
    }
}

/// One broker with `settings`, and a client that has sent `m0`, `m1`, … to so many queues.
pub async fn with_messages(settings: &str, queues: i32, messages: usize) -> (Cluster, Client) {
    let cluster = Cluster::start(1, settings).await;
    cluster.make_topic("Orders", queues).await;
    let client = cluster.client();
    send(&client.producer("pg").start().unwrap(), "Orders", 0..messages).await;
    (cluster, client)
}

/// A push consumer of all messages, from the first one.
pub fn push(client: &Client) -> PushConsumerBuilder {
    client.push_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First)
}

/// A pull consumer of all messages, from the first one.
pub fn pull(client: &Client) -> PullConsumerBuilder {
    client.pull_consumer("cg").subscribe("Orders", "*").consume_from(ConsumeFrom::First)
}

pub async fn lag(client: &Client) -> i64 {
    client.admin().lag("cg", Some("Orders")).await.unwrap().total()
}

/// Waits until the group has exactly so many dead letters.
pub async fn dead_letters(client: &Client, count: usize) -> Vec<Arc<Received>> {
    eventually(async || {
        let queues = client.admin().queues("%DLQ%cg").await.ok()?;
        let mut reader = client.reader().assign(queues).consume_from(ConsumeFrom::First).start().await.unwrap();
        let dead = reader.poll(Duration::from_millis(500)).await.unwrap();
        (dead.len() == count).then_some(dead)
    })
    .await
}
