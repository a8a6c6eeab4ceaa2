//! A producer, a push consumer and a POP consumer for each replica group. They follow the cluster to its new site.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metaq::env::Millis;
use metaq::proto::body::{ConsumeFromWhere, ConsumeType, ConsumerData, HeartbeatData};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};
use parking_lot::{Mutex, MutexGuard};

use crate::client::Remote;
use crate::client::peer::{number, subscriber};
use crate::client::requests::{self, Pop, Pull, SendMessage};
use crate::payload::{body_of, message_of};
use crate::scenarios::failover::recovery::nodes::Nodes;
use crate::world::{NodeId, World};

pub const TOPIC: &str = "invoices";
pub const PULLERS: &str = "pullers";
pub const POPPERS: &str = "poppers";
const RETRIES: &str = "%RETRY%pullers";

const SEND_EVERY: Duration = Duration::from_millis(200);
/// What a consumer takes for a message while it is slower than the producer.
const WORK: Duration = Duration::from_millis(300);
const PAUSE: Duration = Duration::from_millis(300);
const CALL_LIMIT: Duration = Duration::from_secs(2);
/// A failed message comes again after 5 s.
const RETRY_LEVEL: i32 = 2;
const INVISIBLE_MS: u64 = 5_000;

/// An acknowledged send.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    pub message: u64,
    pub group: usize,
    /// Where its record begins in the log.
    pub position: u64,
    /// When the response came.
    pub at: Millis,
}

/// What the clients are told, and what they have done.
pub struct Book {
    /// The site to which the cluster's name leads.
    pub site: Nodes,
    pub is_sending: bool,
    /// Whether the consumers fall behind, so that they fail messages that a standby has long had.
    pub is_slow: bool,
    pub sent: Vec<Sent>,
    /// By consumer group: the messages that it has finished.
    pub finished: BTreeMap<&'static str, BTreeSet<u64>>,
}

#[derive(Clone)]
pub struct Clients {
    world: World,
    producer: NodeId,
    consumer: NodeId,
    book: Arc<Mutex<Book>>,
}

impl Clients {
    pub fn new(site: &Nodes) -> Clients {
        let world = site.world.clone();
        let book =
            Book { site: site.clone(), is_sending: true, is_slow: true, sent: Vec::new(), finished: BTreeMap::new() };
        let [producer, consumer] = ["producer", "consumer"].map(|name| world.add_node(name));
        Clients { world, producer, consumer, book: Arc::new(Mutex::new(book)) }
    }

    pub fn book(&self) -> MutexGuard<'_, Book> {
        self.book.lock()
    }

    /// Starts the clients of one replica group.
    pub fn start(&self, group: usize) {
        self.world.spawn(self.producer, self.clone().produce(group));
        self.start_consumers(group);
    }

    /// Replaces the consumers of this many replica groups by new processes, which ask for their offsets.
    pub fn restart_consumers(&self, groups: usize) {
        self.world.kill(self.consumer);
        self.world.restart(self.consumer);
        (0..groups).for_each(|group| self.start_consumers(group));
    }

    fn start_consumers(&self, group: usize) {
        let (puller, popper) = (self.clone(), self.clone());
        self.world.spawn(self.consumer, async move {
            // As Java's push consumer, it keeps its offsets through errors.
            let mut offsets = [(TOPIC, None), (RETRIES, None)];
            loop {
                puller.pull(group, &mut offsets).await;
                puller.world.sleep(PAUSE).await;
            }
        });
        self.world.spawn(self.consumer, async move {
            loop {
                popper.pop(group).await;
                popper.world.sleep(PAUSE).await;
            }
        });
    }

    fn master(&self, node: NodeId, group: usize) -> Option<Remote> {
        let site = self.book().site.clone();
        let master = *site.board().masters[group].last()?;
        Some(Remote::new(self.world.env(node), site.address(master, group).to_string()))
    }

    async fn produce(self, group: usize) {
        let mut master = None;
        loop {
            self.world.sleep(SEND_EVERY).await;
            master = master.or_else(|| self.master(self.producer, group));
            let Some(remote) = master.as_mut().filter(|_| self.book().is_sending) else { continue };
            let message = self.world.next_message();
            let stored = ask(remote, SendMessage::new(TOPIC, 0).command(body_of(message, 600))).await;
            match stored.as_ref().and_then(position_of) {
                Some(position) => {
                    let at = self.world.oscillator(self.producer).now();
                    self.book().sent.push(Sent { message, group, position, at });
                }
                None => master = None,
            }
        }
    }

    /// Consumes over one connection, until a request fails.
    async fn pull(&self, group: usize, offsets: &mut [(&str, Option<u64>)]) -> Option<()> {
        let master = &mut self.master(self.consumer, group)?;
        let member = ConsumerData {
            consume_type: ConsumeType::ConsumePassively,
            consume_from_where: ConsumeFromWhere::ConsumeFromFirstOffset,
            ..subscriber(PULLERS, &[TOPIC, RETRIES], "*", 1)
        };
        let client = format!("consumer@{}", self.world.incarnation(self.consumer));
        let heartbeat = HeartbeatData { consumer_data_set: vec![member], ..HeartbeatData::default() };
        ask(master, requests::heartbeat(&client, heartbeat)).await?;
        loop {
            let mut is_idle = true;
            for (topic, offset) in &mut *offsets {
                let from = match *offset {
                    Some(kept) => kept,
                    None => number(&ask(master, requests::query_offset(PULLERS, topic, 0, true)).await?, "offset")?,
                };
                let pull = Pull { most: 4, commit: Some(from), sub_version: 1, ..Pull::new(PULLERS, topic, 0, from) };
                let answer = master.call(pull.command(), CALL_LIMIT).await.ok()?;
                let next = number(&answer, "nextBeginOffset")?;
                for record in iterate(&answer.body, BodyCrc::Verify).flatten() {
                    is_idle = false;
                    if !self.work(PULLERS, message_of(&record).ok()?, record.reconsume_times()).await {
                        let position = record.physical_offset().0;
                        ask(master, requests::send_back(PULLERS, topic, position, RETRY_LEVEL, None)).await?;
                    }
                }
                *offset = Some(next);
            }
            if is_idle {
                self.world.sleep(PAUSE).await;
            }
        }
    }

    /// Receives over one connection, until a request fails.
    async fn pop(&self, group: usize) -> Option<()> {
        let master = &mut self.master(self.consumer, group)?;
        let broker = self.book().site.names[group].clone();
        loop {
            let pop = Pop { most: 4, poll_ms: 1_000, ..Pop::new(POPPERS, TOPIC, INVISIBLE_MS) };
            let answer = master.call(pop.command(), CALL_LIMIT).await.ok()?;
            [response::SUCCESS, response::POLLING_TIMEOUT].contains(&answer.code).then_some(())?;
            let terms = ["popTime", "invisibleTime", "reviveQid"].map(|name| answer.ext(name).unwrap_or("0")).join(" ");
            for record in iterate(&answer.body, BodyCrc::Verify).flatten() {
                if self.work(POPPERS, message_of(&record).ok()?, record.reconsume_times()).await {
                    let offset = record.queue_offset().0;
                    let handle = format!("{offset} {terms} 0 {broker} 0 {offset}");
                    ask(master, requests::ack(POPPERS, TOPIC, 0, offset, &handle)).await?;
                }
            }
        }
    }

    /// Whether the consumer finishes the message. It fails every third one, unless that comes as a retry.
    async fn work(&self, consumers: &'static str, message: u64, retries: i32) -> bool {
        if self.book().is_slow {
            self.world.sleep(WORK).await;
        }
        let is_finished = retries > 0 || !message.is_multiple_of(3);
        self.book().finished.entry(consumers).or_default().extend(is_finished.then_some(message));
        is_finished
    }
}

async fn ask(remote: &mut Remote, request: Command) -> Option<Command> {
    remote.call(request, CALL_LIMIT).await.ok().filter(|answer| answer.code == response::SUCCESS)
}

/// The id of a stored message ends with its position.
fn position_of(answer: &Command) -> Option<u64> {
    let id = answer.ext("msgId")?;
    u64::from_str_radix(id.get(id.len().checked_sub(16)?..)?, 16).ok()
}
