//! Reads one queue for a group, from the committed offset on, and records what it gets.

use std::sync::Arc;
use std::time::Duration;

use metaq::proto::body::TopicRouteData;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};

use super::requests::{self, Pull};
use super::routes::CALL_LIMIT;
use super::{ClientError, Routes};
use crate::checkers::Violation;
use crate::history::{Event, Message, Queue};
use crate::payload::message_of;
use crate::random::Stream;
use crate::world::{NodeId, World};

/// How long a broker may hold a pull.
const HOLD: Duration = Duration::from_secs(5);
/// The pause after a pull that returns no messages.
const EMPTY_PULL_PAUSE: Duration = Duration::from_millis(20);
/// Pause after an error.
const PAUSE: Duration = Duration::from_millis(300);

/// The bits of a pull's `sysFlag`: commit the offset, use long polling, and the request includes the subscription.
const COMMIT: i32 = 1;
const SUSPEND: i32 = 2;
pub(crate) const SUBSCRIPTION: i32 = 4;
/// The most messages that one pull requests.
const PULLED_MAX: i32 = 32;

/// A consumer of one queue.
pub struct Consumer {
    world: World,
    node: NodeId,
    routes: Routes,
    queue: Queue,
    group: String,
    route: Option<Arc<TopicRouteData>>,
    /// The next offset to pull; `None` if the committed offset has to be fetched from the broker first.
    next: Option<u64>,
    /// Of 1,000 messages, how many the consumer fails and sends back for a retry.
    failures_per_mille: u64,
    /// The `maxReconsumeTimes` for messages that are sent back.
    tries_max: u32,
}

/// A message as it was pulled.
struct Pulled {
    message: Message,
    offset: u64,
    /// The record's position in the broker's commit log.
    position: u64,
    /// The message's reconsume times.
    tried: u32,
}

impl Consumer {
    /// A member of `group` that is the only consumer of `queue`.
    pub fn new(world: World, node: NodeId, nameservers: &[String], queue: Queue, group: &str) -> Consumer {
        let env = world.env(node);
        let routes = Routes::new(env, nameservers);
        let group = group.to_owned();
        Consumer { world, node, routes, queue, group, route: None, next: None, failures_per_mille: 0, tries_max: 16 }
    }

    /// Makes the consumer fail `per_mille` of 1,000 messages, and send them back for a retry.
    pub fn failing(mut self, per_mille: u64) -> Consumer {
        self.failures_per_mille = per_mille;
        self
    }

    /// Sets how many times a message is retried before it becomes a dead letter.
    pub fn trying(mut self, times: u32) -> Consumer {
        self.tries_max = times;
        self
    }

    /// Consumes until the future is dropped. The consumers of half the queues keep their offset through errors, as
    /// Java's do. The others then ask the broker for it, as after a rebalance.
    pub async fn run(mut self) {
        let keeps_offset = self.world.random(&format!("habits of {} in {}", self.group, self.queue)).chance(500);
        loop {
            if self.step().await.is_err() {
                self.route = None;
                if !keeps_offset {
                    self.next = None;
                }
                self.routes.env().clock.sleep(PAUSE).await;
            }
        }
    }

    /// Reads the whole queue from its beginning and adds each stored message to the history. For the end of a run.
    pub async fn find_all(mut self) -> Result<(), ClientError> {
        let mut next = 0;
        loop {
            let route = self.route().await?;
            let request = pull(&self.group, &self.queue, next, SUBSCRIPTION, PULLED_MAX);
            let answer = self.routes.ask(&route, &self.queue.broker, request, CALL_LIMIT).await?;
            match answer.code {
                response::SUCCESS => {}
                response::PULL_NOT_FOUND => return Ok(()),
                response::PULL_RETRY_IMMEDIATELY | response::PULL_OFFSET_MOVED if next_of(&answer) > Some(next) => {}
                _ => return Err(ClientError::Refused(answer)),
            }
            for pulled in self.records(&answer.body) {
                let place = (self.queue.clone(), pulled.offset);
                let found = match self.queue.topic.strip_prefix("%DLQ%") {
                    Some(group) => Event::DeadLetter(group.into(), pulled.message),
                    None => Event::Found(pulled.message, place),
                };
                self.world.history().add(self.node, found);
            }
            next = next_of(&answer).ok_or(ClientError::NoRoute)?;
        }
    }

    async fn step(&mut self) -> Result<(), ClientError> {
        let route = self.route().await?;
        let next = match self.next {
            Some(next) => next,
            None => {
                let next = self.committed(&route).await?;
                self.began(next);
                next
            }
        };
        let request = pull(&self.group, &self.queue, next, COMMIT | SUSPEND | SUBSCRIPTION, PULLED_MAX);
        let answer = self.routes.ask(&route, &self.queue.broker, request, HOLD + CALL_LIMIT).await?;
        match answer.code {
            response::SUCCESS => {
                for pulled in self.records(&answer.body) {
                    let place = (self.queue.clone(), pulled.offset);
                    let group: Arc<str> = self.group.as_str().into();
                    let history = self.world.history();
                    history.add(self.node, Event::Consumed(group.clone(), pulled.message, place));
                    if self.failures_per_mille > 0 {
                        history.add(self.node, Event::Tried(group, pulled.message, pulled.tried));
                    }
                    if self.hands_back(pulled.message) {
                        self.hand_back(&route, &pulled).await?;
                    }
                }
            }
            // A broker at its limit of long polls responds at once. The pause prevents a busy loop.
            response::PULL_NOT_FOUND => self.routes.env().clock.sleep(EMPTY_PULL_PAUSE).await,
            response::PULL_RETRY_IMMEDIATELY | response::PULL_OFFSET_MOVED => {}
            _ => return Err(ClientError::Refused(answer)),
        }
        self.next = next_of(&answer).or(Some(next));
        if answer.code == response::PULL_OFFSET_MOVED {
            self.began(self.next.unwrap_or(next));
        }
        Ok(())
    }

    fn began(&self, at: u64) {
        let began = Event::Began(self.group.as_str().into(), (self.queue.clone(), at));
        self.world.history().add(self.node, began);
    }

    /// Whether the consumer fails this message. That depends only on the message's number and the group.
    fn hands_back(&self, message: Message) -> bool {
        self.failures_per_mille > 0 && Stream::new(message, &self.group).chance(self.failures_per_mille)
    }

    async fn hand_back(&mut self, route: &TopicRouteData, pulled: &Pulled) -> Result<(), ClientError> {
        let level = 1 + (pulled.message % 2) as i32;
        let request = requests::send_back(&self.group, &self.queue.topic, pulled.position, level, Some(self.tries_max));
        let group: Arc<str> = self.group.as_str().into();
        let history = self.world.history();
        history.add(self.node, Event::HandingBack(group.clone(), pulled.message));
        let answer = self.routes.ask(route, &self.queue.broker, request, CALL_LIMIT).await?;
        if answer.code == response::SUCCESS {
            let last = pulled.tried >= self.tries_max;
            let event = if last { Event::GivenUp } else { Event::HandedBack };
            self.world.history().add(self.node, event(group, pulled.message));
        }
        Ok(())
    }

    async fn route(&mut self) -> Result<Arc<TopicRouteData>, ClientError> {
        if self.route.is_none() {
            self.route = Some(Arc::new(self.routes.route(&self.queue.topic).await?));
        }
        self.route.clone().ok_or(ClientError::NoRoute)
    }

    /// The group's committed offset, or 0 if it has none.
    async fn committed(&mut self, route: &TopicRouteData) -> Result<u64, ClientError> {
        let ask = requests::query_offset(&self.group, &self.queue.topic, self.queue.id, true);
        let answer = self.routes.ask(route, &self.queue.broker, ask, CALL_LIMIT).await?;
        match answer.code {
            response::SUCCESS => Ok(answer.ext("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0)),
            response::QUERY_NOT_FOUND => Ok(0),
            _ => Err(ClientError::Refused(answer)),
        }
    }

    /// Decodes the messages in the body of a pull response. A corrupt message is reported as a violation.
    fn records(&self, body: &[u8]) -> Vec<Pulled> {
        let mut records = Vec::new();
        for record in iterate(body, BodyCrc::Verify) {
            let message = record.map_err(|error| error.to_string()).and_then(|record| {
                let offset = record.queue_offset().0;
                let position = record.physical_offset().0;
                let tried = record.reconsume_times().max(0) as u32;
                Ok(Pulled { message: message_of(&record)?, offset, position, tried })
            });
            match message {
                Ok(record) => records.push(record),
                Err(finding) => {
                    let finding = format!("{}: {finding}", self.queue);
                    self.world.violated(Violation::new("consumers get whole messages", finding));
                }
            }
        }
        records
    }
}

/// A pull of `count` messages at most, without a filter.
pub(crate) fn pull(group: &str, queue: &Queue, from: u64, sys_flag: i32, count: i32) -> Command {
    let pull =
        Pull { most: count as u32, expression_type: Some("TAG"), ..Pull::new(group, &queue.topic, queue.id, from) };
    Pull { commit: Some(from), hold: Some(HOLD), ..pull }.command_with_flags(sys_flag)
}

fn next_of(answer: &Command) -> Option<u64> {
    answer.ext("nextBeginOffset").and_then(|offset| offset.parse().ok())
}
