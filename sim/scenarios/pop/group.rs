//! The consumer group with which every POP story begins and ends. Its stage has one broker, perhaps with a slave.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use madsim::task::JoinHandle;
use metaq::config::broker::BrokerRole;
use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::message::record::{self, BodyCrc};
use metaq::proto::remoting::Command;
use parking_lot::Mutex;

use super::consumer::{Ask, Consumer, Handle, Shared};
use super::{habits, inside};
use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::Producer;
use crate::client::requests::{self, Pull};
use crate::cluster::Cluster;
use crate::exemptions::log_harmed_until;
use crate::history::{Event, Message, Queue};
use crate::kit::replication::calm::all_caught_up;
use crate::kit::replication::slaves::{COPIED, in_sync, offsets, promote_newest, replication_at, started};
use crate::kit::script::{Script, restart};
use crate::payload::message_of;
use crate::plan::{Plan, Send, SendMode, broker_name};
use crate::routes::{master_is_routed, routes_are_true};
use crate::stage::Stage;
use crate::well_known::{AUDITORS, GROUP, QUEUES, TOPIC};
use crate::workload::pop::checkers::{self, DOCUMENTED, DRAINED};
use crate::workload::pop::seen::{Seen, Terms};
use crate::world::{NodeId, Verdict, World};

/// The consumers' machines.
pub(super) const CONSUMERS: [&str; 3] = ["consumer-0", "consumer-1", "consumer-2"];
/// No message is a multiple of this.
pub(super) const NO_POISON: u64 = u64::MAX;
/// Longer than any lease of these stories, and than a promoted broker withholds FIFO queues.
const DRAINED_WITHIN: Duration = Duration::from_secs(120);

/// A story's consumer group.
pub(super) struct PopGroup {
    /// The stage's servers, with the roles that the story's promotions have given them.
    pub cluster: Cluster,
    pub shared: Arc<Shared>,
    machines: [NodeId; 3],
    workers: Vec<JoinHandle<()>>,
    poison: u64,
}

/// Fails unless a story's request had the expected outcome.
pub(super) fn expect<T: PartialEq + Debug>(what: &str, outcome: T, expected: T) -> Verdict {
    match outcome == expected {
        true => Ok(()),
        false => Err(Violation::new(DOCUMENTED, format!("{what}: {outcome:?}, not {expected:?}"))),
    }
}

/// Receives, and expects exactly these offsets.
pub(super) async fn gets(
    consumer: &mut Consumer,
    ask: Ask,
    what: &str,
    offsets: &[u64],
) -> Result<Vec<Handle>, Violation> {
    let batch = consumer.receive(ask).await;
    let got: Option<Vec<u64>> = batch.as_ref().map(|batch| batch.iter().map(|handle| handle.offset).collect());
    expect(what, got.as_deref(), Some(offsets)).map(|()| batch.unwrap_or_default())
}

impl PopGroup {
    /// Starts the plan's stage, and the group on it.
    pub async fn begin(world: &World, plan: &Arc<Plan>, terms: Terms) -> Result<(PopGroup, Script), Violation> {
        PopGroup::on(&Stage::start(world, plan).await?, terms).await
    }

    /// Creates the group and starts the plan's faults. The plan decides what `terms` promise.
    pub async fn on(stage: &Stage, terms: Terms) -> Result<(PopGroup, Script), Violation> {
        let world = &stage.world;
        let plan = &*stage.plan;
        let cluster = stage.cluster();
        routes_are_true(&cluster, Bounds::of(plan).registered).await?;
        let mut config = SubscriptionGroupConfig::new(GROUP);
        config.retry_max_times = terms.attempts_max as i32 - 1;
        cluster.ask(0, requests::put_group(&config)).await?;
        // Stories without producers count on their timing.
        if terms.is_calm || plan.operations() == 0 {
            cluster.members().into_iter().for_each(|node| world.disk(node).make_steady());
        }
        in_sync(&cluster).await?;
        slaves_follow(&cluster).await?;
        let is_sync_master = cluster.config.broker_role == BrokerRole::SyncMaster;
        let terms = Terms { keeps_journal: terms.keeps_journal && !plan.may_lose(), is_sync_master, ..terms };
        let master = Mutex::new(cluster.brokers[0]);
        let seen = Mutex::new(Seen { terms, ..Seen::default() });
        let shared = Arc::new(Shared { world: world.clone(), master, seen, is_stopping: false.into() });
        let machines = CONSUMERS.map(|name| world.add_node(name));
        Ok((PopGroup { cluster, shared, machines, workers: Vec::new(), poison: NO_POISON }, Script::begin(world, plan)))
    }

    pub fn master(&self) -> NodeId {
        self.cluster.brokers[0]
    }

    /// A consumer on each machine, for the story to drive.
    pub fn consumers(&self) -> [Consumer; 3] {
        self.machines.map(|node| Consumer::new(&self.shared, node))
    }

    /// Starts a consumer with [habits](habits::work) on each machine.
    pub fn work(&mut self, poison: u64) {
        let world = &self.cluster.world;
        let start = |(consumer, node): (Consumer, NodeId)| {
            world.spawn(node, habits::work(consumer, poison, world.random(&world.name(node))))
        };
        self.workers = self.consumers().into_iter().zip(self.machines).map(start).collect();
        self.poison = poison;
    }

    /// Sends so many messages of this size to a queue.
    pub async fn send(&self, queue: u32, count: u64, bytes: u32) -> Verdict {
        let cluster = &self.cluster;
        let world = &cluster.world;
        let send =
            |_| Send { message: world.next_message(), bytes, queue, manner: SendMode::Batched, ..Send::default() };
        let sends: Vec<Send> = (0..count).map(send).collect();
        let mut producer = Producer::new(world.clone(), cluster.admin, &cluster.nameserver_addresses(), TOPIC);
        for burst in sends.chunks((3_000 / (bytes as usize + 100)).max(1)) {
            if producer.send_burst(burst).await < burst.len() as u64 {
                return Err(Violation::new("a calm run has no failures", format!("{} was not sent", burst[0].message)));
            }
        }
        Ok(())
    }

    /// Waits until the story's faults so far are over and the master serves.
    pub async fn recover(&self, script: &Script) {
        script.over().await;
        started(&self.cluster, self.master()).await;
    }

    /// Makes the slave the master, waits until clients can find it, and returns the old one.
    pub async fn promote(&mut self) -> Result<NodeId, Violation> {
        let old = self.master();
        self.shared.seen().replaced = Some(old);
        promote_newest(&mut self.cluster).await?;
        *self.shared.master.lock() = self.master();
        master_is_routed(&self.cluster).await?;
        Ok(old)
    }

    /// The old master starts as a slave.
    pub async fn bring_back(&self, old: NodeId) -> Verdict {
        self.cluster.world.open_all_links();
        restart(&self.cluster.world, old);
        // An ASYNC_MASTER that is cut off takes messages until now.
        if !self.shared.seen().terms.is_sync_master {
            self.cluster.world.history().add(NodeId::WORLD, Event::MayLose);
        }
        slaves_follow(&self.cluster).await
    }

    /// After a reset or a deletion, the checkers judge only what follows. The old `handles` belong to no delivery any more.
    pub fn begin_anew(&self, starts: BTreeMap<u32, u64>, handles: &mut [Handle]) {
        let mut seen = self.shared.seen();
        *seen = Seen { terms: seen.terms, replaced: seen.replaced, starts, ..Seen::default() };
        handles.iter_mut().for_each(|handle| handle.delivery = None);
    }

    /// Ends the faults, compares a replay with memory, consumes what is left, and runs all checkers.
    pub async fn end(mut self) -> Verdict {
        let cluster = &self.cluster;
        let terms = self.shared.seen().terms;
        let world = &cluster.world;
        self.shared.is_stopping.store(true, Ordering::Relaxed);
        for worker in std::mem::take(&mut self.workers) {
            worker.await.map_err(|_| Violation::new("clients live", "a consumer was killed"))?;
        }
        crate::faults::heal(world);
        started(cluster, self.master()).await;
        slaves_follow(cluster).await?;
        let snapshot = inside::settled(cluster).await?;
        inside::is_bounded(&snapshot, cluster.config.mapped_file_size_commit_log, terms.is_ordered)?;
        inside::replay_equals_memory(cluster, &snapshot).await?;

        let ends = self.drain().await?;
        let mut stored = BTreeMap::new();
        let mut expired_below = BTreeMap::new();
        for (queue, end) in (0..).zip(ends) {
            let (min, messages) = self.read(TOPIC, queue).await?;
            expired_below.insert(queue, min);
            for (offset, message) in messages {
                let place = (Queue::new(&broker_name(0), TOPIC, queue), offset);
                world.history().add(cluster.admin, Event::Found(message, place));
                stored.extend((offset < end).then_some(((queue, offset), message)));
            }
        }
        let dead_letters = self.dead_letters().await?;
        let acknowledged = |(at, event)| match event {
            Event::Acknowledged(message, _) => Some((message, at)),
            _ => None,
        };
        let sent = world.history().timed().into_iter().filter_map(acknowledged).collect();
        let seen = std::mem::take(&mut *self.shared.seen());
        let harmed_until = log_harmed_until(world, &broker_name(0));
        checkers::judge(&Seen { sent, stored, expired_below, dead_letters, harmed_until, ..seen })
    }

    pub async fn dead_letters(&self) -> Result<Vec<Message>, Violation> {
        Ok(self.read(&format!("%DLQ%{GROUP}"), 0).await?.1.into_values().collect())
    }

    /// Consumes until nothing is open and the group's offsets are the queues' ends, which it returns.
    async fn drain(&self) -> Result<Vec<u64>, Violation> {
        let cluster = &self.cluster;
        let [mut consumer, ..] = self.consumers();
        let deadline = cluster.world.now() + DRAINED_WITHIN;
        let mut left = String::new();
        while cluster.world.now() < deadline {
            let Some(batch) = consumer.receive(Ask { wait_ms: 1_100, ..Ask::of(-1, 10_000) }).await else {
                cluster.world.sleep(Duration::from_millis(500)).await;
                continue;
            };
            let is_idle = batch.is_empty();
            let (failed, done): (Vec<_>, _) = batch.into_iter().partition(|it| it.message.is_multiple_of(self.poison));
            consumer.ack(&done).await;
            for handle in failed {
                consumer.change(&handle, 0).await;
            }
            let open = inside::look(cluster).map(|snapshot| snapshot.open);
            left = format!("{open:?} messages are open");
            if is_idle && open == Some(0) {
                let published = offsets(cluster, self.master()).await.unwrap_or_default();
                let mut ends = Vec::new();
                for queue in 0..QUEUES {
                    ends.push(self.offset(requests::max_offset(TOPIC, queue)).await?);
                }
                if (0..).zip(&ends).all(|(queue, end)| published.get(&queue) == Some(&(*end as i64))) {
                    return Ok(ends);
                }
                left = format!("the group's offsets are {published:?}, and the queues end at {ends:?}");
            }
        }
        Err(Violation::new(DRAINED, format!("after {DRAINED_WITHIN:?}, {left}")))
    }

    async fn offset(&self, command: Command) -> Result<u64, Violation> {
        Ok(self.cluster.ask(0, command).await?.ext("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0))
    }

    /// A queue's first offset, and its messages.
    async fn read(&self, topic: &str, queue: u32) -> Result<(u64, BTreeMap<u64, Message>), Violation> {
        let min = self.offset(requests::min_offset(topic, queue)).await?;
        let mut messages = BTreeMap::new();
        loop {
            let from = messages.last_key_value().map_or(min, |(last, _)| last + 1);
            let pull = Pull::new(AUDITORS, topic, queue, from).command();
            let Some(answer) = self.cluster.read(0, pull).await? else { return Ok((min, messages)) };
            for view in record::iterate(&answer.body, BodyCrc::Verify).flatten() {
                let message = message_of(&view).map_err(|why| Violation::new("consumers get whole messages", why))?;
                messages.insert(view.queue_offset().0, message);
            }
        }
    }
}

/// Waits until the slave, if there is one, has the master's log. One that asks for a restart gets it.
pub(super) async fn slaves_follow(cluster: &Cluster) -> Verdict {
    let deadline = cluster.world.now() + COPIED;
    let step = Duration::from_secs(2);
    loop {
        let verdict = if cluster.slaves.is_empty() { Ok(()) } else { all_caught_up(cluster, step).await };
        if verdict.is_ok() || cluster.world.now() > deadline {
            return verdict;
        }
        for slave in &cluster.slaves {
            let state = replication_at(cluster, slave.node).await.unwrap_or_default();
            if state.ha_client_runtime_info.refusal.is_some_and(|why| why.contains("restart this slave")) {
                restart(&cluster.world, slave.node);
            }
        }
    }
}
