//! A member with the habits of RocketMQ's Java, Go and C++ clients.
//!
//! The member keeps its offsets in memory through errors and restarts of the broker. After a lost connection it goes on
//! pulling and committing without a heartbeat. If the broker has no offset for it, it chooses the queue's end.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use metaq::proto::body::{ConsumeType, HeartbeatData, MessageModel};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, Language, response};

use super::model::{QueueId, TOPIC};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::peer::{number, subscriber};
use crate::client::requests::{self, Pop, Pull};
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::world::{NodeId, Verdict};

const RESPONDS: &str = "requests are answered";
const REACHABLE: &str = "a record's store host is the master that serves it";
const CALL_LIMIT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const TRIES_MAX: usize = 100;
/// The longest time between two heartbeats, if one of those that are due every 30 s fails.
const HEARTBEAT_GAP: Duration = Duration::from_secs(60);
/// For how long a member commits an offset that it was led back from, and has not reached again.
const STALE_FOR: Duration = Duration::from_secs(55);
/// Shorter than any outage, so that a lease whose ack was lost is over by then.
const INVISIBLE_MS: u64 = 500;

/// The bits of a pull's `sysFlag`.
const COMMIT: i32 = 1;
const SUBSCRIPTION: i32 = 4;
const LITE: i32 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Java's concurrent push consumer. After PULL_OFFSET_MOVED it commits the new offset, and asks for it again.
    /// Otherwise its commit never falls.
    Push,
    /// Go's push consumer 2.1.2, which is like Java's, but takes any response to a send-back for a success.
    GoPush,
    /// C++'s push consumer. Its pulls carry the subscription, and it keeps its old commit after PULL_OFFSET_MOVED. It
    /// sends a failed message back to its store host, and goes on whatever comes of that.
    CppPush,
    /// `DefaultLitePullConsumer` after `subscribe`. It commits only in queues from which it has got a message.
    Subscribing,
    /// `DefaultLitePullConsumer` after `assign`. Its heartbeat has no subscription, and may come after its pulls.
    Assigning,
    /// The same without commits: the application stores its offsets.
    OwnOffsets,
    /// Java's broadcasting consumer, which keeps its offsets in a file.
    Broadcasting,
    /// The same in release 4.9.4, which repeats its pull after PULL_OFFSET_MOVED.
    OldBroadcasting,
    /// A POP consumer, which acknowledges each message at once. It has no offsets, and sends no heartbeats.
    Receiving,
}

impl Kind {
    pub fn is_push(self) -> bool {
        matches!(self, Kind::Push | Kind::GoPush | Kind::CppPush)
    }

    fn language(self) -> Language {
        match self {
            Kind::GoPush => Language::Go,
            Kind::CppPush => Language::Cpp,
            _ => Language::Java,
        }
    }

    pub fn is_broadcasting(self) -> bool {
        matches!(self, Kind::Broadcasting | Kind::OldBroadcasting)
    }

    /// Whether the application may call `seek`.
    pub fn seeks(self) -> bool {
        matches!(self, Kind::Subscribing | Kind::Assigning | Kind::OwnOffsets)
    }

    /// Whether the member's offsets outlive its process.
    pub fn stores_offsets(self) -> bool {
        self == Kind::OwnOffsets || self.is_broadcasting()
    }

    /// Whether the group begins in a topic when the member starts, and not only with its first pull.
    pub fn begins_at_start(self) -> bool {
        self.is_push() || self == Kind::Subscribing
    }
}

/// Where a member stands in a queue.
#[derive(Clone, Copy, Debug)]
pub struct Cursor {
    /// The offset of the next pull.
    pub next: u64,
    pub commit: Option<u64>,
}

/// A message that a pull has returned.
#[derive(Clone, Copy, Debug)]
pub struct Got {
    /// A receive also returns the messages of removed queues.
    pub queue_id: u32,
    pub offset: u64,
    /// The record's position in the commit log.
    pub position: u64,
    store_host: SocketAddr,
}

/// What becomes of a failed message at its send-back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SentBack {
    Stored,
    /// The member will try again.
    Kept,
    /// The member goes on without it.
    Dropped,
}

pub struct Member {
    stage: Stage,
    node: NodeId,
    pub group: String,
    pub kind: Kind,
    /// The wall clock at the start of the member's process, while that runs.
    started_ms: Option<i64>,
    /// By replica group.
    connections: BTreeMap<usize, Remote>,
    /// The time of the last heartbeat, by replica group.
    heartbeats: BTreeMap<usize, Duration>,
    pub cursors: BTreeMap<QueueId, Cursor>,
    /// In each queue, the offset that the member was last led back from, and when.
    led_from: BTreeMap<QueueId, (u64, Duration)>,
    /// The replica groups to which it has sent a commit.
    pub committed_at: BTreeSet<usize>,
    /// Whether the member ignores every response that leads it back.
    pub is_deaf: bool,
}

impl Member {
    pub fn new(stage: &Stage, node: NodeId, group: String, kind: Kind) -> Member {
        Member {
            stage: stage.clone(),
            node,
            group,
            kind,
            started_ms: None,
            connections: BTreeMap::new(),
            heartbeats: BTreeMap::new(),
            cursors: BTreeMap::new(),
            led_from: BTreeMap::new(),
            committed_at: BTreeSet::new(),
            is_deaf: false,
        }
    }

    pub fn is_running(&self) -> bool {
        self.started_ms.is_some()
    }

    /// Starts the process, which sends nothing yet.
    pub fn start(&mut self) {
        self.started_ms = Some(self.wall_ms());
    }

    /// Ends the process without a last commit.
    pub fn stop(&mut self) {
        self.started_ms = None;
        self.connections.clear();
        self.heartbeats.clear();
        if !self.kind.stores_offsets() {
            self.cursors.clear();
        }
    }

    /// Closes the connection to a master that has ended or was replaced.
    pub fn disconnect(&mut self, broker: usize) {
        self.connections.remove(&broker);
    }

    /// Keeps a pull consumer that has been led elsewhere from committing its old offset at a master that has forgotten that.
    ///
    /// Java's pull consumer commits its old offset until it gets a message. After a restart or an election, the master
    /// takes that commit for a seek: the group repeats messages, or those that the commit passes are listed as missed
    /// (docs/limits.md, "What the broker cannot see").
    pub fn drop_led_commits(&mut self, broker: usize) {
        for (_, cursor) in self.cursors.iter_mut().filter(|(queue, _)| queue.broker == broker && self.kind.seeks()) {
            cursor.commit.take_if(|commit| *commit != cursor.next);
        }
    }

    pub fn is_heartbeat_due(&self, broker: usize) -> bool {
        self.heartbeats.get(&broker).is_some_and(|last| *last + HEARTBEAT_GAP < self.stage.world.now())
    }

    pub fn has_sent_heartbeat(&self, broker: usize) -> bool {
        self.heartbeats.contains_key(&broker)
    }

    pub async fn heartbeat(&mut self, broker: usize) -> Verdict {
        if self.kind == Kind::Receiving {
            return Ok(());
        }
        self.heartbeats.insert(broker, self.stage.world.now());
        self.call(broker, self.heartbeat_request(), &[]).await.map(drop)
    }

    fn heartbeat_request(&self) -> Command {
        let started_ms = self.started_ms.unwrap_or_default();
        let retry_topic = format!("%RETRY%{}", self.group);
        let topics: &[&str] = match self.kind {
            Kind::Push | Kind::GoPush | Kind::CppPush => &[TOPIC, &retry_topic],
            Kind::Subscribing | Kind::Broadcasting | Kind::OldBroadcasting => &[TOPIC],
            Kind::Assigning | Kind::OwnOffsets | Kind::Receiving => &[],
        };
        let mut consumer = subscriber(&self.group, topics, "*", started_ms);
        match self.kind {
            // Java 5 renews the topic's version at each rebalance, so only that of the retry topic tells its start.
            Kind::Push => consumer.subscription_data_set[0].sub_version = self.wall_ms(),
            Kind::GoPush | Kind::CppPush => {}
            Kind::Broadcasting | Kind::OldBroadcasting => consumer.message_model = MessageModel::Broadcasting,
            Kind::Subscribing | Kind::Assigning | Kind::OwnOffsets | Kind::Receiving => {
                consumer.consume_type = ConsumeType::ConsumeActively;
            }
        }
        let process = if self.kind.is_broadcasting() { 0 } else { started_ms };
        let data = HeartbeatData { consumer_data_set: vec![consumer], ..HeartbeatData::default() };
        requests::heartbeat(&format!("{}#{process}", self.group), data)
    }

    /// Finds the first offset in a queue that the member does not have yet.
    pub async fn take(&mut self, queue: QueueId) -> Result<Cursor, Violation> {
        if let Some(cursor) = self.cursors.get(&queue) {
            return Ok(*cursor);
        }
        let mut stored = None;
        if !self.kind.is_broadcasting() {
            let query = requests::query_offset(&self.group, TOPIC, queue.id, true);
            stored = number(&self.call(queue.broker, query, &[response::QUERY_NOT_FOUND]).await?, "offset");
        }
        let next = match stored {
            Some(offset) => offset,
            None => offset_in(&self.call(queue.broker, requests::max_offset(TOPIC, queue.id), &[]).await?, "offset")?,
        };
        let cursor = Cursor { next, commit: stored.filter(|_| self.kind.is_push()) };
        self.cursors.insert(queue, cursor);
        Ok(cursor)
    }

    /// Pulls once, and consumes what comes. Returns `None` if the broker says that the member is at the queue's end.
    pub async fn pull(&mut self, queue: QueueId, most: u32) -> Result<Option<Vec<Got>>, Violation> {
        if self.kind == Kind::Receiving {
            return self.receive(queue, most).await;
        }
        let mut cursor = self.take(queue).await?;
        let commit = cursor.commit.filter(|offset| self.kind.is_push() && *offset > 0);
        let flags = match self.kind {
            Kind::CppPush => SUBSCRIPTION,
            kind if kind.seeks() => SUBSCRIPTION | LITE,
            _ => 0,
        };
        let sub_version = if flags & LITE == 0 { self.started_ms.unwrap_or_default() } else { 0 };
        let pull = Pull {
            most,
            commit,
            sub_version,
            tags: (flags & SUBSCRIPTION != 0).then_some("*"),
            expression_type: Some("TAG"),
            ..Pull::new(&self.group, TOPIC, queue.id, cursor.next)
        };
        let pull = pull.command_with_flags(if commit.is_some() { flags | COMMIT } else { flags });
        let others = [response::PULL_NOT_FOUND, response::PULL_RETRY_IMMEDIATELY, response::PULL_OFFSET_MOVED];
        let answer = self.call(queue.broker, pull, &others).await?;
        let next = offset_in(&answer, "nextBeginOffset")?;
        let is_moved = answer.code == response::PULL_OFFSET_MOVED;
        if (self.is_deaf && next < cursor.next)
            || (is_moved && self.kind == Kind::OldBroadcasting && next < cursor.next)
        {
            return Ok(Some(Vec::new()));
        }
        if next < cursor.next {
            self.led_from.insert(queue, (cursor.next, self.stage.world.now()));
        }
        if is_moved && matches!(self.kind, Kind::Push | Kind::GoPush) {
            self.cursors.insert(queue, Cursor { next, commit: Some(next) });
            self.commit(queue).await?;
            self.cursors.remove(&queue);
            return Ok(Some(Vec::new()));
        }

        let got = messages_in(&answer);
        let master = self.stage.address(self.stage.present_master(queue.broker));
        if let Some(stray) = got.iter().find(|got| self.kind == Kind::CppPush && got.store_host.to_string() != master) {
            return Err(Violation::new(REACHABLE, format!("{stray:?} was pulled at {master}")));
        }
        let is_at_end = answer.code == response::PULL_NOT_FOUND && next == cursor.next;
        cursor.next = next;
        cursor.commit = match self.kind {
            Kind::Push | Kind::GoPush => cursor.commit.max(Some(next)),
            Kind::CppPush if !is_moved => Some(next),
            Kind::Subscribing | Kind::Assigning if !got.is_empty() => Some(next),
            _ => cursor.commit,
        };
        self.cursors.insert(queue, cursor);
        Ok((!is_at_end).then_some(got))
    }

    async fn receive(&mut self, queue: QueueId, most: u32) -> Result<Option<Vec<Got>>, Violation> {
        let pop = Pop { queue: queue.id as i32, most, ..Pop::new(&self.group, TOPIC, INVISIBLE_MS) };
        let answer = self.call(queue.broker, pop.command(), &[response::POLLING_TIMEOUT]).await?;
        let terms = ["popTime", "invisibleTime", "reviveQid"].map(|name| answer.ext(name).unwrap_or("0")).join(" ");
        let got = messages_in(&answer);
        for Got { queue_id, offset, .. } in &got {
            let handle = format!("{offset} {terms} 0 {} {queue_id} {offset}", broker_name(queue.broker));
            self.call(queue.broker, requests::ack(&self.group, TOPIC, *queue_id, *offset, &handle), &[]).await?;
        }
        Ok((!got.is_empty()).then_some(got))
    }

    /// Whether the member commits an offset that it was led back from. The broker ignores that for a minute.
    pub fn has_stale_commit(&self, queue: QueueId) -> bool {
        let Some(Cursor { next, commit: Some(commit) }) = self.cursors.get(&queue) else { return false };
        commit != next || self.led_from.get(&queue).is_some_and(|(from, _)| from == commit)
    }

    /// Sends the periodic commit of one queue. The member does not learn whether it counts.
    pub async fn commit(&mut self, queue: QueueId) -> Verdict {
        let Some(offset) = self.cursors.get(&queue).and_then(|cursor| cursor.commit) else { return Ok(()) };
        // The broker ignores a stale commit for a minute. Later, a real member's long poll gets new messages before a
        // commit can pass them.
        let is_overtaken = self.cursors[&queue].next < offset
            && self.led_from.get(&queue).is_some_and(|(_, at)| *at + STALE_FOR < self.stage.world.now());
        if is_overtaken {
            return Ok(());
        }
        let commit = requests::commit(&self.group, TOPIC, queue.id, offset);
        if self.call_once(queue.broker, commit).await.is_some() {
            self.committed_at.insert(queue.broker);
        }
        Ok(())
    }

    /// Sends a message back for a retry.
    pub async fn send_back(&mut self, broker: usize, got: Got) -> SentBack {
        let request = requests::send_back(&self.group, TOPIC, got.position, 0, Some(16));
        let answer = if self.kind == Kind::CppPush {
            let mut store_host = Remote::new(self.stage.world.env(self.node), got.store_host.to_string());
            store_host.call(Command { language: Language::Cpp, ..request }, CALL_LIMIT).await.ok()
        } else {
            self.call_once(broker, request).await
        };
        match (answer.map(|answer| answer.code), self.kind) {
            (Some(response::SUCCESS), _) => SentBack::Stored,
            (_, Kind::CppPush) | (Some(_), Kind::GoPush) => SentBack::Dropped,
            _ => SentBack::Kept,
        }
    }

    /// Repeats a request until it succeeds, or its response has one of the codes `others`.
    async fn call(&mut self, broker: usize, command: Command, others: &[i32]) -> Result<Command, Violation> {
        let mut last = None;
        for _ in 0..TRIES_MAX {
            match self.call_once(broker, command.clone()).await {
                Some(answer) if answer.code == response::SUCCESS || others.contains(&answer.code) => return Ok(answer),
                // The broker may need the subscription, so the member gets on only after its next heartbeat.
                Some(refusal) => {
                    last = Some((refusal.code, refusal.remark));
                    self.call_once(broker, self.heartbeat_request()).await;
                }
                None => {}
            }
            self.stage.world.sleep(RETRY_PAUSE).await;
        }
        Err(Violation::new(RESPONDS, format!("request {} of {} keeps failing: {last:?}", command.code, self.group)))
    }

    async fn call_once(&mut self, broker: usize, command: Command) -> Option<Command> {
        let stage = &self.stage;
        let command = Command { language: self.kind.language(), ..command };
        let connect = || Remote::new(stage.world.env(self.node), stage.address(stage.present_master(broker)));
        let answer = self.connections.entry(broker).or_insert_with(connect).call(command, CALL_LIMIT).await.ok();
        if answer.is_none() {
            self.disconnect(broker);
        }
        answer
    }

    fn wall_ms(&self) -> i64 {
        self.stage.world.oscillator(self.node).now().0
    }
}

fn messages_in(answer: &Command) -> Vec<Got> {
    let records = iterate(&answer.body, BodyCrc::Verify).flatten();
    records
        .map(|it| Got {
            queue_id: it.queue_id() as u32,
            offset: it.queue_offset().0,
            position: it.physical_offset().0,
            store_host: it.store_host(),
        })
        .collect()
}

pub fn offset_in(answer: &Command, name: &str) -> Result<u64, Violation> {
    let missing = || Violation::new(RESPONDS, format!("a response with code {} has no {name}", answer.code));
    number(answer, name).ok_or_else(missing)
}
