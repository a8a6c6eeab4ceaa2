//! A producer that sends messages and records the outcome of each send in the history.

use std::sync::Arc;
use std::time::Duration;

use metaq::proto::body::{QueueData, TopicRouteData};
use metaq::proto::message::batch;
use metaq::proto::remoting::{Command, response};

use super::requests::{self, SendMessage};
use super::routes::CALL_LIMIT;
use super::{ClientError, Routes};
use crate::history::{Event, Place, Queue};
use crate::payload::body_of;
use crate::plan::{Send, SendMode};
use crate::sometimes;
use crate::world::{NodeId, World};

/// RocketMQ's first four delay levels, in seconds.
const DELAYS: [u64; 4] = [1, 5, 10, 30];

/// The delay of a delay level; `None` for level 0.
fn delay(level: u32) -> Option<Duration> {
    level.checked_sub(1).and_then(|index| DELAYS.get(index as usize)).map(|seconds| Duration::from_secs(*seconds))
}

/// A remoting producer on a simulated machine.
pub struct Producer {
    world: World,
    node: NodeId,
    routes: Routes,
    nameservers: Vec<String>,
    topic: String,
    route: Option<Arc<TopicRouteData>>,
    /// If set, the producer sends only to this broker.
    broker: Option<String>,
    /// Whether each message gets a `UNIQ_KEY` property.
    keyed: bool,
}

impl Producer {
    /// A producer of `topic`, which exists or is created by the first send.
    pub fn new(world: World, node: NodeId, nameservers: &[String], topic: &str) -> Producer {
        let env = world.env(node);
        let routes = Routes::new(env, nameservers);
        let topic = topic.to_owned();
        Producer {
            world,
            node,
            routes,
            nameservers: nameservers.to_vec(),
            topic,
            route: None,
            broker: None,
            keyed: false,
        }
    }

    /// Restricts the producer to the queues of one broker.
    pub fn only_to(mut self, broker: &str) -> Producer {
        self.broker = Some(broker.to_owned());
        self
    }

    /// Gives each message a key (UNIQ_KEY), the same each time it is sent.
    pub fn with_keys(mut self) -> Producer {
        self.keyed = true;
        self
    }

    /// Sends one message without retries; true if it was acknowledged. After a failure, the next send fetches the route
    /// again.
    pub async fn send(&mut self, send: &Send) -> bool {
        self.send_burst(std::slice::from_ref(send)).await == 1
    }

    /// Sends all messages in one socket write, to the broker chosen for the first. Returns how many were acknowledged.
    pub async fn send_burst(&mut self, burst: &[Send]) -> u64 {
        let Some((route, broker, id)) = self.choose(burst[0].queue).await else {
            sometimes!("a client found no route");
            return 0;
        };
        burst.iter().for_each(|send| self.world.history().add(self.node, Event::Sending(send.message)));
        let parts: Vec<&[Send]> = burst.chunk_by(|_, next| next.manner == SendMode::Batched).collect();
        let queues = route.queue_datas.iter().find(|data| data.broker_name == broker).map_or(1, queues_used);
        // The first message goes to the chosen queue, and the others to any queue of the same broker.
        let id_of = |send: &Send| (id + send.queue.abs_diff(burst[0].queue) as i32) % queues;
        let mut requests: Vec<Command> = parts.iter().map(|part| self.request(part, id_of(&part[0]))).collect();
        let mut answers = vec![None; requests.len()];
        let Some(master) = self.routes.master(&route, &broker) else {
            burst.iter().for_each(|send| self.ended(send, Event::Refused(send.message)));
            return 0;
        };
        // The error does not matter: each send without a response is recorded as having an unknown outcome.
        let _ = master.call_all(&mut requests, &mut answers, CALL_LIMIT).await;
        let mut acknowledged = 0;
        for (part, answer) in parts.into_iter().zip(&answers) {
            let handle = answer.as_ref().and_then(|answer| answer.ext("recallHandle"));
            for (index, send) in part.iter().enumerate() {
                let place = |id, first| (Queue::new(&broker, &self.topic, id), first + index as u64);
                let event = answer.as_ref().map_or(Event::Unknown(send.message), |answer| outcome(send, answer, place));
                let is_timed = matches!(event, Event::TimedFor(..));
                acknowledged += u64::from(is_timed || matches!(event, Event::Acknowledged(..) | Event::Scheduled(..)));
                sometimes!(index > 0 && matches!(event, Event::Refused(_)), "a batch was refused");
                self.ended(send, event);
                if let Some(handle) = handle.filter(|_| is_timed && send.recall_ms > 0) {
                    self.recall_later(send, route.clone(), broker.clone(), handle.to_owned());
                }
            }
        }
        acknowledged
    }

    /// Records the outcome of a send in the history, and drops the cached route after a failure.
    fn ended(&mut self, send: &Send, event: Event) {
        if matches!(event, Event::Refused(_) | Event::Unknown(_)) && send.manner != SendMode::Oneway {
            sometimes!(matches!(event, Event::Refused(_)), "a send was refused");
            sometimes!(matches!(event, Event::Unknown(_)), "a send ended without a clear answer");
            self.route = None;
        }
        self.world.history().add(self.node, event);
    }

    /// Spawns a task that recalls a timed message after `send.recall_ms`.
    fn recall_later(&self, send: &Send, route: Arc<TopicRouteData>, broker: String, handle: String) {
        let world = self.world.clone();
        let node = self.node;
        let message = send.message;
        let topic = self.topic.clone();
        let env = self.world.env(self.node);
        let wait = Duration::from_millis(u64::from(send.recall_ms));
        let nameservers = self.nameservers.clone();
        world.clone().spawn(node, async move {
            env.clock.sleep(wait).await;
            let request = requests::recall(&topic, &handle);
            world.history().add(node, Event::Recalling(message));
            let answer = Routes::new(env, &nameservers).ask(&route, &broker, request, CALL_LIMIT).await;
            if answer.is_ok_and(|answer| answer.code == response::SUCCESS) {
                sometimes!("a timed message was taken back");
                world.history().add(node, Event::Recalled(message));
            }
        });
    }

    /// Picks a queue to send to, and returns the route, the broker name and the queue id. While the topic does not
    /// exist, the route is that of the template topic TBW102.
    async fn choose(&mut self, queue: u32) -> Option<(Arc<TopicRouteData>, String, i32)> {
        if self.route.is_none() {
            self.route = match self.routes.route(&self.topic).await {
                Ok(route) => Some(Arc::new(route)),
                Err(ClientError::NoRoute) => self.routes.route("TBW102").await.ok().map(Arc::new),
                Err(_) => None,
            };
        }
        let route = self.route.clone()?;
        let queues: Vec<(&String, i32)> = route
            .queue_datas
            .iter()
            .filter(|data| self.broker.as_ref().is_none_or(|only| *only == data.broker_name))
            .flat_map(|data| (0..queues_used(data)).map(|id| (&data.broker_name, id)))
            .collect();
        if queues.is_empty() {
            self.route = None;
            return None;
        }
        let (broker, id) = queues[queue as usize % queues.len()];
        let broker = broker.clone();
        Some((route, broker, id))
    }

    /// The request for one message, or for a batch of several.
    fn request(&self, sends: &[Send], id: i32) -> Command {
        let body = |send: &Send| body_of(send.message, send.bytes as usize);
        let (properties, body) = match sends {
            [send] => (self.properties(send), body(send)),
            _ => {
                let mut items = Vec::new();
                for send in sends {
                    let item = batch::Item { flag: 0, body: &body(send), properties: &self.properties(send) };
                    batch::push_item(&mut items, &item).expect("it is small");
                }
                (String::new(), items)
            }
        };
        let born_ms = self.routes.env().clock.now().0;
        let is_batch = sends.len() > 1;
        let request = SendMessage { properties, born_ms, is_batch, ..SendMessage::new(&self.topic, id) }.command(body);
        match sends[0].manner {
            SendMode::Oneway => request.oneway(),
            _ => request,
        }
    }

    fn properties(&self, send: &Send) -> String {
        let mut properties = match (send.delay_level, send.timer_ms) {
            (0, 0) => String::new(),
            (0, millis) => format!("TIMER_DELAY_MS\u{1}{millis}\u{2}"),
            (level, _) => format!("DELAY\u{1}{level}\u{2}"),
        };
        // Every eighth message gets a key and a tag, so that each run has index entries and tag hashes.
        if send.message.is_multiple_of(8) {
            properties.push_str(&format!("TAGS\u{1}eighth\u{2}KEYS\u{1}{}\u{2}", send.message));
        }
        if self.keyed {
            properties.push_str(&format!("UNIQ_KEY\u{1}message-{}\u{2}", send.message));
        }
        properties
    }
}

/// How many of a broker's write queues the producer uses.
fn queues_used(data: &QueueData) -> i32 {
    data.write_queue_nums.min(4)
}

/// Translates the response to a send into an event of the history. `place` builds the message's location from the
/// response's queue id and offset. Only codes that a broker returns before it stores anything prove that the message is
/// not stored.
fn outcome(send: &Send, answer: &Command, place: impl Fn(u32, u64) -> Place) -> Event {
    let message = send.message;
    let number = |name: &str| answer.ext(name).and_then(|value| value.parse::<u64>().ok());
    match (answer.code, number("queueId").zip(number("queueOffset"))) {
        (response::SUCCESS, Some(_)) if send.timer_ms > 0 && answer.ext("recallHandle").is_some() => {
            Event::TimedFor(message, Duration::from_millis(u64::from(send.timer_ms)))
        }
        (response::SUCCESS, Some((id, offset))) => match delay(send.delay_level) {
            Some(delay) => Event::Scheduled(message, delay),
            None => Event::Acknowledged(message, place(id as u32, offset)),
        },
        (
            response::SYSTEM_BUSY | response::TOPIC_NOT_EXIST | response::NO_PERMISSION | response::MESSAGE_ILLEGAL,
            _,
        ) => Event::Refused(message),
        _ => Event::Unknown(message),
    }
}
