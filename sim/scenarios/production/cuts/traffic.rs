//! Clients that know only the balancer. Each pair of producer and consumer has a topic of its own at one replica group.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{LocalBoxFuture, join, join_all};
use metaq::proto::body::permission::is_writable;
use metaq::proto::grpc::Message;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::response;

use super::table::client_port;
use crate::client::requests::{Pull, SendMessage};
use crate::client::sdk::Sdk;
use crate::client::{Remote, Routes};
use crate::kit::calls;
use crate::payload::body_of;
use crate::plan::broker_name;
use crate::security;
use crate::well_known::NAMESERVER_PORT;
use crate::world::{NodeId, World};

/// A member that is cut off still serves super users.
pub(super) const USER: &str = "app";

/// More than fits into one packet.
const BODY_BYTES: usize = 2_000;
const SEND_EVERY: Duration = Duration::from_secs(1);
// Java's figures.
const SEND_LIMIT: Duration = Duration::from_secs(3);
const PULL_HOLD: Duration = Duration::from_secs(15);
const PULL_LIMIT: Duration = Duration::from_secs(30);
const RECEIVE_HOLD_MS: u64 = 20_000;
const INVISIBLE_MS: u64 = 30_000;
const PAUSE_AFTER_ERROR: Duration = Duration::from_secs(1);

pub(super) struct Lane {
    /// Also the name of its consumer group.
    pub topic: String,
    pub group: usize,
    is_grpc: bool,
}

pub(super) struct Traffic {
    world: World,
    node: NodeId,
    balancer: NodeId,
    pub lanes: Vec<Lane>,
    pub book: RefCell<Book>,
}

#[derive(Default)]
pub(super) struct Book {
    pub has_stopped: bool,
    /// When each client last succeeded, by its name.
    pub succeeded: BTreeMap<String, Duration>,
    acknowledged: BTreeSet<u64>,
    delivered: BTreeSet<u64>,
    /// The messages that each consumer has got, by their offsets.
    stored: BTreeMap<String, BTreeMap<i64, u64>>,
}

impl Book {
    pub fn undelivered(&self) -> Vec<u64> {
        self.acknowledged.difference(&self.delivered).copied().collect()
    }

    /// A message that is stored behind one that its producer has sent later, and that later one.
    pub fn overtaken(&self) -> Option<(u64, u64)> {
        let mut neighbours = self.stored.values().flat_map(|queue| queue.values().skip(1).zip(queue.values()));
        neighbours.find(|(behind, ahead)| behind < ahead).map(|(behind, ahead)| (*behind, *ahead))
    }
}

impl Traffic {
    /// `copies` says how many pairs of remoting and of gRPC clients each group gets. The balancer spreads three over all hosts.
    pub fn new(world: &World, node: NodeId, balancer: NodeId, groups: usize, copies: [usize; 2]) -> Traffic {
        let mut lanes = Vec::new();
        for (group, is_grpc) in (0..groups).flat_map(|group| [(group, false), (group, true)]) {
            let protocol = if is_grpc { "grpc" } else { "remoting" };
            let lane = |copy| Lane { topic: format!("{protocol}-{group}-{copy}"), group, is_grpc };
            lanes.extend((0..copies[usize::from(is_grpc)]).map(lane));
        }
        Traffic { world: world.clone(), node, balancer, lanes, book: RefCell::default() }
    }

    /// Runs for ever.
    pub async fn run(&self) {
        let mut clients: Vec<LocalBoxFuture<'_, ()>> = Vec::new();
        clients.extend(self.lanes.iter().map(|lane| self.produce(lane).boxed_local()));
        clients.extend(self.lanes.iter().map(|lane| match lane.is_grpc {
            true => self.receive(lane).boxed_local(),
            false => self.pull(lane).boxed_local(),
        }));
        // They connect one after the other, so that the copies of a lane come to different hosts.
        let in_turn = (0..).zip(clients).map(|(turn, client)| async move {
            self.world.sleep(turn * Duration::from_millis(20)).await;
            client.await;
        });
        join(join_all(in_turn), self.start_clients()).await;
    }

    fn remote(&self, lane: &Lane) -> Remote {
        let address = format!("{}:{}", self.world.ip(self.balancer), client_port(lane.group));
        let mut remote = Remote::new(self.world.env(self.node), address);
        remote.user = security::credentials(USER);
        remote
    }

    fn sdk(&self, name: &str) -> Sdk {
        let mut sdk = Sdk::new(&self.world, self.node, name, &[self.balancer]);
        sdk.user = security::credentials(USER);
        sdk
    }

    fn succeeded(&self, name: &str) {
        self.book.borrow_mut().succeeded.insert(name.to_owned(), self.world.now());
    }

    async fn produce(&self, lane: &Lane) {
        let name = format!("producer-{}", lane.topic);
        let (mut remote, mut sdk) = (self.remote(lane), self.sdk(&name));
        self.succeeded(&name);
        while !self.book.borrow().has_stopped {
            let number = self.world.next_message();
            let is_stored = if lane.is_grpc {
                sdk.is_ok(&calls::send([Message {
                    body: body_of(number, BODY_BYTES).into(),
                    ..calls::message(&lane.topic, number, |_| {})
                }]))
                .await
            } else {
                let reply = remote
                    .call(SendMessage::new(&lane.topic, 0).command(body_of(number, BODY_BYTES)), SEND_LIMIT)
                    .await;
                reply.is_ok_and(|reply| reply.code == response::SUCCESS)
            };
            if is_stored {
                self.book.borrow_mut().acknowledged.insert(number);
                self.succeeded(&name);
            }
            self.world.sleep(SEND_EVERY).await;
        }
    }

    fn delivered(&self, name: &str, offset: i64, body: &[u8]) {
        let number = u64::from_be_bytes(*body.first_chunk().expect("a body begins with its number"));
        self.book.borrow_mut().stored.entry(name.to_owned()).or_default().insert(offset, number);
        if self.book.borrow_mut().delivered.insert(number) {
            self.succeeded(name);
        }
    }

    async fn pull(&self, lane: &Lane) {
        let name = format!("consumer-{}", lane.topic);
        let mut remote = self.remote(lane);
        let mut next = 0;
        self.succeeded(&name);
        loop {
            let pull = Pull { hold: Some(PULL_HOLD), ..Pull::new(&lane.topic, &lane.topic, 0, next) };
            let pulled = remote.call(pull.command(), PULL_LIMIT).await.ok();
            let Some(pulled) = pulled.filter(|it| [response::SUCCESS, response::PULL_NOT_FOUND].contains(&it.code))
            else {
                self.world.sleep(PAUSE_AFTER_ERROR).await;
                continue;
            };
            for record in iterate(&pulled.body, BodyCrc::Verify).flatten() {
                self.delivered(&name, next as i64, record.body());
                next += 1;
            }
        }
    }

    async fn receive(&self, lane: &Lane) {
        let name = format!("consumer-{}", lane.topic);
        let mut sdk = self.sdk(&name);
        let topic = &lane.topic;
        let request = calls::receive(topic, topic, &broker_name(lane.group), Some(INVISIBLE_MS), RECEIVE_HOLD_MS);
        self.succeeded(&name);
        loop {
            let Some(messages) = sdk.receive(&request).await else {
                self.world.sleep(PAUSE_AFTER_ERROR).await;
                continue;
            };
            for message in &messages {
                let offset = message.system_properties.as_ref().and_then(|it| it.queue_offset);
                self.delivered(&name, offset.expect("a delivered message has its offset"), &message.body);
            }
            if !messages.is_empty() {
                sdk.is_ok(&calls::ack(topic, topic, messages.iter().map(calls::handle_of))).await;
            }
        }
    }

    /// Applications that start need routes. Each asks over a new connection.
    async fn start_clients(&self) {
        let nameserver = [format!("{}:{NAMESERVER_PORT}", self.world.ip(self.balancer))];
        for lane in self.lanes.iter().filter(|lane| !lane.is_grpc).cycle() {
            let route = Routes::new(self.world.env(self.node), &nameserver).route(&lane.topic).await;
            let service = format!("{}:{}", self.world.ip(self.balancer), client_port(lane.group));
            let is_usable = route.is_ok_and(|route| {
                route.queue_datas.iter().any(|queues| is_writable(queues.perm))
                    && route.broker_datas.iter().any(|broker| broker.broker_addrs.get(&0) == Some(&service))
            });
            if is_usable {
                self.succeeded(&format!("a new client of {}", broker_name(lane.group)));
            }
            self.world.sleep(SEND_EVERY / 3).await;
        }
    }
}
