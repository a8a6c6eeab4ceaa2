//! Producers that run the client library, each on a separate machine.

use std::time::Duration;

use futures::future::join_all;
use metaq::client::{AutoBatch, Message, SendError, Sent};

use super::client_in;
use super::members::queue_of;
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::history::Event;
use crate::payload::body_of;
use crate::well_known::TOPIC;
use crate::world::World;

/// The timeout of a send, including its retries.
const SEND_LIMIT: Duration = Duration::from_secs(3);
/// The time by which a send may exceed its timeout.
const SLACK: Duration = Duration::from_millis(200);

/// Spawns a producer that sends `count` messages, with random pauses of up to `pace`, and yields the number of
/// successful sends. A failed attempt may leave a second copy, so the history records the queue and offset that the
/// library reports.
pub fn produce(
    world: &World,
    cluster: &Cluster,
    name: &str,
    count: u64,
    pace: Duration,
) -> madsim::task::JoinHandle<u64> {
    produce_partly_in_order(world, cluster, name, (count, 300), pace)
}

/// As [`produce`], but every message is an ordered send, keyed by [`key_of`].
pub fn produce_in_order(
    world: &World,
    cluster: &Cluster,
    name: &str,
    count: u64,
    pace: Duration,
) -> madsim::task::JoinHandle<u64> {
    produce_partly_in_order(world, cluster, name, (count, 1_000), pace)
}

/// The key of a message that is sent in order.
pub fn key_of(message: u64) -> u64 {
    message % 7
}

/// As [`produce`], with `in_order` of 1,000 messages as ordered sends. A send that ends more than 200 ms after its
/// timeout is a violation.
fn produce_partly_in_order(
    world: &World,
    cluster: &Cluster,
    name: &str,
    (count, in_order): (u64, u64),
    pace: Duration,
) -> madsim::task::JoinHandle<u64> {
    let node = world.add_node(name);
    let world = world.clone();
    let nameservers = cluster.nameserver_addresses().join(";");
    let mut random = world.random(name);
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let producer = client.producer("producers").timeout(SEND_LIMIT).start().expect("the only one");
        let mut stored = 0;
        for _ in 0..count {
            let number = world.next_message();
            let body = body_of(number, random.below(500) as usize);
            world.history().add(node, Event::Sending(number));
            let began = world.now();
            let message = Message::new(TOPIC, body).key(number.to_string());
            let result = if random.chance(in_order) {
                producer.send_ordered(message, &key_of(number).to_string()).await
            } else {
                producer.send(message).await
            };
            let took = world.now() - began;
            if took > SEND_LIMIT + SLACK {
                world.violated(Violation::new("sends end in time", format!("one took {took:?}: {result:?}")));
            }
            stored += u64::from(result.is_ok());
            world.history().add(node, outcome(number, result));
            world.sleep(Duration::from_micros(random.below(pace.as_micros() as u64 + 1))).await;
        }
        client.close().await;
        stored
    })
}

/// As [`produce`], but sends several messages concurrently, which the library gathers into batches.
pub fn produce_gathered(
    world: &World,
    cluster: &Cluster,
    name: &str,
    count: u64,
    pace: Duration,
) -> madsim::task::JoinHandle<u64> {
    let node = world.add_node(name);
    let world = world.clone();
    let nameservers = cluster.nameserver_addresses().join(";");
    let mut random = world.random(name);
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let batch = AutoBatch { bytes: 2_000, hold: Duration::from_millis(random.between(1, 50)) };
        let producer =
            client.producer("producers").timeout(SEND_LIMIT).auto_batch(batch).start().expect("the only one");
        let send = async |bytes: u64| {
            let number = world.next_message();
            world.history().add(node, Event::Sending(number));
            let result = producer.send(Message::new(TOPIC, body_of(number, bytes as usize))).await;
            let stored = u64::from(result.is_ok());
            world.history().add(node, outcome(number, result));
            stored
        };
        let mut left = count;
        let mut stored = 0;
        while left > 0 {
            let now = random.between(1, left.min(8));
            stored += join_all((0..now).map(|_| send(random.below(500)))).await.into_iter().sum::<u64>();
            left -= now;
            world.sleep(Duration::from_micros(random.below(2 * now * pace.as_micros() as u64 + 1))).await;
        }
        client.close().await;
        stored
    })
}

fn outcome(number: u64, result: Result<Sent, SendError>) -> Event {
    match result {
        Ok(sent) => Event::Acknowledged(number, (queue_of(&sent.queue), sent.offset as u64)),
        Err(error) if error.may_be_stored() => Event::Unknown(number),
        Err(_) => Event::Refused(number),
    }
}
