//! The applications: keys in a FIFO topic over both protocols, and a plain topic whose group is away until the end.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{pending, ready};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use metaq::client::{Action, Client, ConsumeFrom, Message, OrderlyAction, Received};
use metaq::proto::grpc::kinds::message_type;
use parking_lot::{Mutex, MutexGuard};

use super::{IN_ORDER, UNSKIPPED};
use crate::checkers::Violation;
use crate::client::sdk::Sdk;
use crate::kit::calls;
use crate::kit::hosts::Hosts;
use crate::world::{NodeId, Verdict};

pub(super) const FIFO: &str = "Fifo";
pub(super) const PLAIN: &str = "Plain";
pub(super) const AWAY: &str = "away";
const KEYS: u64 = 6;
const SEND_EVERY: Duration = Duration::from_millis(400);

/// A message of the FIFO topic that was acknowledged.
struct Keyed {
    number: u64,
    sent: Range<Duration>,
}

#[derive(Default)]
pub(super) struct Book {
    pub has_stopped: bool,
    /// The commands that may have moved keys.
    pub pauses: Vec<Range<Duration>>,
    /// By key, in the order of their sends.
    keyed: BTreeMap<String, Vec<Keyed>>,
    /// Each message's first delivery: how many came before, and its queue.
    delivered: BTreeMap<u64, (usize, String)>,
    /// The plain messages that were acknowledged, and that the absent group has not got.
    pub owed: BTreeSet<u64>,
}

#[derive(Clone)]
pub(super) struct Traffic {
    hosts: Hosts,
    book: Arc<Mutex<Book>>,
}

/// Its body is its number.
fn number_of(message: &Received) -> u64 {
    String::from_utf8_lossy(&message.body).parse().expect("all bodies are numbers")
}

impl Traffic {
    pub fn start(hosts: &Hosts) -> Traffic {
        let traffic = Traffic { hosts: hosts.clone(), book: Arc::default() };
        let world = &hosts.world;
        let node = world.add_node("application");
        for topic in [FIFO, PLAIN] {
            let own = traffic.clone();
            world.spawn_local(node, move || own.send_by_remoting(node, topic));
        }
        let own = traffic.clone();
        world.spawn_local(node, move || own.send_by_grpc(node));
        let own = traffic.clone();
        world.spawn_local(node, move || own.consume_in_order(node));
        traffic
    }

    pub fn book(&self) -> MutexGuard<'_, Book> {
        self.book.lock()
    }

    fn client(&self, node: NodeId) -> Client {
        let (nameservers, options) = self.hosts.connection();
        Client::with_options(&nameservers, options.env(&self.hosts.world.env(node))).expect("the addresses are good")
    }

    /// The next message's number, and when its send begins.
    async fn next(&self) -> Option<(u64, Duration)> {
        let world = &self.hosts.world;
        world.sleep(SEND_EVERY).await;
        (!self.book().has_stopped).then(|| (world.next_message(), world.now()))
    }

    fn acknowledged(&self, key: String, number: u64, began: Duration) {
        let sent = began..self.hosts.world.now();
        self.book().keyed.entry(key).or_default().push(Keyed { number, sent });
    }

    async fn send_by_remoting(self, node: NodeId, topic: &'static str) {
        let client = self.client(node);
        let producer = client.producer(topic).start().expect("the only one");
        let mut keys = (0..KEYS).cycle();
        while let Some((number, began)) = self.next().await {
            let message = Message::new(topic, number.to_string());
            let key = format!("remoting {}", keys.next().unwrap_or(0));
            if topic == PLAIN {
                if producer.send(message).await.is_ok() {
                    self.book().owed.insert(number);
                }
            } else if producer.send_ordered(message, &key).await.is_ok() {
                self.acknowledged(key, number, began);
            }
        }
    }

    async fn send_by_grpc(self, node: NodeId) {
        let mut sdk = Sdk::new(&self.hosts.world, node, "admin", &self.hosts.nodes);
        let mut keys = (0..KEYS).cycle();
        while let Some((number, began)) = self.next().await {
            let key = format!("grpc {}", keys.next().unwrap_or(0));
            let mut message = calls::message(FIFO, number, |system| {
                system.message_group = Some(key.clone());
                system.message_type = message_type::FIFO;
            });
            message.body = number.to_string().into();
            if sdk.is_ok(&calls::send([message])).await {
                self.acknowledged(key, number, began);
            }
        }
    }

    async fn consume_in_order(self, node: NodeId) {
        let client = self.client(node);
        let own = self.clone();
        let listener = move |message: Arc<Received>| {
            let mut book = own.book();
            let first = (book.delivered.len(), format!("{}/{}", message.queue.broker_name, message.queue.queue_id));
            book.delivered.entry(number_of(&message)).or_insert(first);
            ready(OrderlyAction::Done)
        };
        let builder = client.push_consumer("in-order").subscribe(FIFO, "*").consume_from(ConsumeFrom::First);
        let _consumer = builder.orderly(listener).await.expect("the topic exists");
        pending().await
    }

    /// The absent group returns, with the policy that skips most.
    pub fn catch_up(&self) {
        let own = self.clone();
        let node = self.hosts.world.add_node("returning");
        self.hosts.world.spawn_local(node, move || async move {
            let client = own.client(node);
            let listener = move |message: Arc<Received>| {
                own.book().owed.remove(&number_of(&message));
                ready(Action::Done)
            };
            let builder = client.push_consumer(AWAY).subscribe(PLAIN, "*").consume_from(ConsumeFrom::Last);
            let _consumer = builder.concurrently(listener).await.expect("the topic exists");
            pending().await
        });
    }
}

impl Book {
    /// An acknowledged message that its group has not got.
    pub fn check_delivered(&self) -> Verdict {
        let mut keyed = self.keyed.values().flatten().map(|message| message.number);
        match (self.owed.first(), keyed.find(|number| !self.delivered.contains_key(number))) {
            (Some(number), _) => {
                Err(Violation::new(UNSKIPPED, format!("group {AWAY} lacks #{number} and {} more", self.owed.len() - 1)))
            }
            (_, Some(number)) => Err(Violation::new(IN_ORDER, format!("#{number} of {FIFO} is not delivered"))),
            _ => Ok(()),
        }
    }

    /// All were delivered.
    pub fn check_order(&self) -> Verdict {
        for (key, messages) in &self.keyed {
            for (one, next) in messages.iter().zip(&messages[1..]) {
                let ((first, from), (second, to)) = (&self.delivered[&one.number], &self.delivered[&next.number]);
                let was_paused =
                    self.pauses.iter().any(|pause| pause.start <= next.sent.end && one.sent.start <= pause.end);
                if second < first || from != to && !was_paused {
                    let what = if second < first { "overtakes" } else { "has left the queue of" };
                    let finding = format!("#{} of key `{key}` in {to} {what} #{} in {from}", next.number, one.number);
                    return Err(Violation::new(IN_ORDER, finding));
                }
            }
        }
        Ok(())
    }
}
