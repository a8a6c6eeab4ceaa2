//! A remoting client that behaves like RocketMQ's Java client: it stays with one NameServer until that connection
//! fails, and fetches routes every 30 s, not after a failure.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::Duration;

use metaq::proto::body::{QueueData, TopicRouteData, from_slice};
use metaq::proto::remoting::{Command, response};

use super::routes::CALL_LIMIT;
use super::{Remote, requests};
use crate::security;
use crate::world::{NodeId, World};

/// The time between two requests for a route.
pub(crate) const POLL_EVERY: Duration = Duration::from_secs(30);

/// A broker's master, according to the last route.
#[derive(Clone)]
pub(crate) struct Master {
    address: String,
    pub write_queues: i32,
}

/// A client of one topic that changes its NameServer and refreshes its route only as late as RocketMQ's client does.
pub(crate) struct Stubborn {
    world: World,
    node: NodeId,
    user: String,
    topic: String,
    /// The client uses the first NameServer, and rotates the list after a failure.
    nameservers: Vec<Remote>,
    next_poll: Duration,
    masters: BTreeMap<String, Master>,
    connections: BTreeMap<String, Remote>,
}

impl Stubborn {
    /// All clients of a machine begin with the same NameServer, and poll at the same moments.
    pub fn new(world: &World, node: NodeId, nameservers: &[String], user: &str, topic: &str) -> Stubborn {
        let mut random = world.random(&format!("polls of {}", world.name(node)));
        let first = random.below(nameservers.len() as u64) as usize;
        let anonymous = |address: &String| {
            let mut remote = Remote::new(world.env(node), address);
            remote.user = None;
            remote
        };
        Stubborn {
            world: world.clone(),
            node,
            user: user.to_owned(),
            topic: topic.to_owned(),
            nameservers: nameservers[first..].iter().chain(&nameservers[..first]).map(anonymous).collect(),
            next_poll: Duration::from_millis(random.below(POLL_EVERY.as_millis() as u64)),
            masters: BTreeMap::new(),
            connections: BTreeMap::new(),
        }
    }

    /// The masters of the cached route, by broker name. Refreshes the route first if the next poll is due, or if no
    /// master is known.
    pub async fn masters(&mut self) -> &BTreeMap<String, Master> {
        if self.masters.is_empty() || self.next_poll <= self.world.now() {
            while self.next_poll <= self.world.now() {
                self.next_poll += POLL_EVERY;
            }
            self.poll().await;
        }
        &self.masters
    }

    /// Sends a request to a broker's master. `hold` is added to the timeout, for long polling.
    pub async fn call(&mut self, broker: &str, request: Command, hold: Duration) -> Option<Command> {
        let address = self.masters().await.get(broker)?.address.clone();
        let remote = self.connections.entry(address).or_insert_with_key(|address| {
            let mut remote = Remote::new(self.world.env(self.node), address);
            remote.user = security::credentials(&self.user);
            remote
        });
        remote.call(request, hold + CALL_LIMIT).await.ok()
    }

    /// Sends a request to a broker's master, and returns the response if it is a success.
    pub async fn ask(&mut self, broker: &str, request: Command) -> Option<Command> {
        self.call(broker, request, Duration::ZERO).await.filter(|answer| answer.code == response::SUCCESS)
    }

    /// Takes the transaction back-checks that have arrived since the last call.
    pub fn take_back_checks(&mut self) -> Vec<Command> {
        self.connections.values_mut().flat_map(Remote::take_back_checks).collect()
    }

    /// Fetches the route. After a closed connection the next NameServer is tried at once, but after a timeout only at
    /// the next poll. The old route stays unless a new one comes.
    async fn poll(&mut self) {
        for _ in 0..=self.nameservers.len() {
            match self.nameservers[0].call(requests::route(&self.topic), CALL_LIMIT).await {
                Ok(answer) => {
                    if let (response::SUCCESS, Ok(route)) = (answer.code, from_slice(&answer.body)) {
                        self.masters = masters_of(&route);
                    }
                    return;
                }
                Err(error) => {
                    self.nameservers.rotate_left(1);
                    if error.kind() == ErrorKind::TimedOut {
                        return;
                    }
                }
            }
        }
    }
}

fn masters_of(route: &TopicRouteData) -> BTreeMap<String, Master> {
    let master = |queues: &QueueData| {
        let members = route.broker_datas.iter().find(|it| it.broker_name == queues.broker_name)?;
        let address = members.broker_addrs.get(&0)?.clone();
        Some((queues.broker_name.clone(), Master { address, write_queues: queues.write_queue_nums }))
    };
    route.queue_datas.iter().filter_map(master).collect()
}
