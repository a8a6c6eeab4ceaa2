//! One client that talks to one broker on a fast disk, for scenarios that know the exact response to each request.

use std::time::Duration;

use metaq::proto::message::record::{BodyCrc, RecordView, iterate};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{Pull, SendMessage};
use crate::cluster::{Cluster, START_LIMIT};
use crate::faults::{Fault, ProcessFault};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::random::Stream;
use crate::well_known::{AUDITORS, BROKER_PORT, QUEUES, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// A send request. It is not recorded in the history.
#[derive(Clone, Debug)]
pub struct Request {
    pub message: u64,
    pub topic: &'static str,
    pub queue: i32,
    pub bytes: usize,
    pub properties: Vec<(&'static str, String)>,
}

impl Request {
    /// A small message for one of the queues of [`TOPIC`].
    pub fn new(world: &World) -> Request {
        let message = world.next_message();
        Request {
            message,
            topic: TOPIC,
            queue: (message % u64::from(QUEUES)) as i32,
            bytes: 20,
            properties: Vec::new(),
        }
    }

    pub fn with(mut self, name: &'static str, value: impl ToString) -> Request {
        self.properties.push((name, value.to_string()));
        self
    }

    /// Flag, born time and reconsume times, which a consumer must get as they were sent.
    pub fn fields(&self) -> (i32, i64, i32) {
        (self.message as i32, self.message as i64 * 1_000, (self.message % 3) as i32 * i32::from(self.bytes != 20))
    }

    pub fn command(&self) -> Command {
        let properties: String =
            self.properties.iter().map(|(name, value)| format!("{name}\u{1}{value}\u{2}")).collect();
        let (flag, born_ms, reconsume_times) = self.fields();
        let body = if self.bytes == 0 { Vec::new() } else { body_of(self.message, self.bytes) };
        SendMessage { properties, flag, born_ms, reconsume_times, ..SendMessage::new(self.topic, self.queue) }
            .command(body)
    }
}

/// A cluster of one broker, and a client that sends it single requests.
pub struct LoneBroker {
    pub cluster: Cluster,
    pub broker: NodeId,
    remote: Remote,
}

impl LoneBroker {
    pub async fn start(world: &World, plan: &Plan) -> LoneBroker {
        let cluster = Cluster::start(world, plan).await;
        let broker = cluster.brokers[0];
        world.disk(broker).make_steady();
        let remote = Remote::new(world.env(cluster.admin), format!("{}:{BROKER_PORT}", world.ip(broker)));
        LoneBroker { cluster, broker, remote }
    }

    /// The broker's wall clock, in milliseconds.
    pub fn wall(&self) -> i64 {
        self.cluster.world.oscillator(self.broker).now().0
    }

    /// Sends a request and returns the response, whatever its code.
    pub async fn call(&mut self, command: Command) -> Result<Command, Violation> {
        let code = command.code;
        let response = self.remote.call(command, Duration::from_secs(3)).await;
        response.map_err(|error| Violation::new("a healthy broker responds", format!("request {code}: {error}")))
    }

    /// Kills the broker, stops it, or under SYNC_FLUSH perhaps cuts its power; then waits until it serves again.
    pub async fn restart(&mut self, plan: &Plan, random: &mut Stream) -> Verdict {
        let world = &self.cluster.world;
        let machine = world.name(self.broker);
        let down_us = 1_000;
        let life = world.incarnation(self.broker);
        let fault = match random.below(3) {
            0 => ProcessFault::CleanStop { machine, down_us },
            1 if plan.is_sync_flush() => ProcessFault::PowerCut { machine, down_us },
            _ => ProcessFault::Kill { machine, down_us },
        };
        Fault::Process(fault).apply(world);
        let deadline = world.now() + START_LIMIT;
        while world.incarnation(self.broker) == life && world.now() < deadline {
            world.sleep(Duration::from_millis(10)).await;
        }
        self.remote.disconnect();
        self.cluster.ask(0, Command::request(request::GET_ALL_DELAY_OFFSET)).await.map(drop)
    }

    /// Calls `each` for the records of a queue of [`TOPIC`] from the offset `next` on, and advances `next` past them.
    pub async fn read(
        &mut self,
        queue: u32,
        next: &mut u64,
        mut each: impl FnMut(RecordView<'_>) -> Verdict,
    ) -> Verdict {
        loop {
            let pulled = self.call(pull(queue, *next)).await?;
            if pulled.code == response::PULL_NOT_FOUND {
                return Ok(());
            }
            let from = *next;
            for record in iterate(&pulled.body, BodyCrc::Verify).flatten() {
                *next += 1;
                each(record)?;
            }
            if *next == from {
                let finding = format!("offset {from} of queue {queue}: code {} without a whole message", pulled.code);
                return Err(Violation::new("queues can be read", finding));
            }
        }
    }
}

fn pull(queue: u32, offset: u64) -> Command {
    Pull::new(AUDITORS, TOPIC, queue, offset).command()
}
