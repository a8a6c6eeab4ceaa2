//! Transactional producers that build their requests by hand, so that they can misbehave: send no decision, send it
//! twice or late, or send the opposite one. Their decisions are kept in a simulated database that survives their
//! crashes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metaq::net::{ConnectionHandle, Output, Service, connect};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::requests::CheckTransactionState;
use metaq::proto::remoting::{Command, Head, RawFrame, request, response};
use parking_lot::Mutex;

use super::halves::{Prepared, half, key, prepared, pull_given_up};
use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::history::Event;
use crate::payload::message_of;
use crate::random::Stream;
use crate::well_known::{QUEUES, TOPIC};
use crate::world::{NodeId, World};

/// The producer group.
pub const PRODUCERS: &str = "sellers";
pub const COMMIT: i32 = 8;
pub const ROLLBACK: i32 = 12;
const UNKNOWN: i32 = 0;
/// The timeout of a request.
const LIMIT: Duration = Duration::from_secs(3);
/// The pause before reconnecting to a broker that did not respond.
const PAUSE: Duration = Duration::from_millis(500);
/// The interval between two heartbeats, as a multiple of [`PAUSE`].
const HEARTBEAT_PAUSES: u32 = 10;

/// The state of a local transaction in the producers' database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Local {
    /// The transaction is in progress on this machine, in the process of this incarnation number.
    Runs(NodeId, u64),
    /// The transaction is committed (true) or rolled back (false).
    Done(bool),
    /// The transaction never ends.
    Never,
}

/// The number of back-checks that came for one transaction, and when its decision was first sent.
type Noted = (usize, Option<Duration>);

/// The database in which all producers keep the states of their local transactions.
#[derive(Clone, Default)]
pub struct Database {
    table: Arc<Mutex<BTreeMap<u64, Local>>>,
    talks: Arc<Mutex<BTreeMap<u64, Noted>>>,
}

impl Database {
    /// The back-checks and the first decision of a message's transaction. `wall` converts a time to the broker's clock.
    pub(crate) fn talk(&self, message: u64, wall: impl Fn(Duration) -> i64) -> Talk {
        let (asked, told) = self.talks.lock().get(&message).copied().unwrap_or_default();
        Talk { asked, told_at: told.map(wall) }
    }

    fn note(&self, message: u64, is_asked: bool, told_at: Option<Duration>) {
        let mut talks = self.talks.lock();
        let (asked, told) = talks.entry(message).or_default();
        *asked += usize::from(is_asked);
        *told = told.or(told_at);
    }

    /// The decision with which a producer responds to a back-check. A transaction whose process died before it ended is
    /// rolled back for good.
    fn look(&self, world: &World, message: u64) -> i32 {
        let mut table = self.table.lock();
        let local = table.entry(message).or_insert(Local::Done(false));
        if let Local::Runs(node, incarnation) = *local {
            if world.is_alive(node) && world.incarnation(node) == incarnation {
                return UNKNOWN;
            }
            *local = Local::Done(false);
        }
        match *local {
            Local::Done(true) => COMMIT,
            Local::Done(false) => ROLLBACK,
            Local::Runs(..) | Local::Never => UNKNOWN,
        }
    }

    /// Sets a local transaction's state, unless it is already committed or rolled back. Returns the resulting state.
    fn set(&self, message: u64, local: Local) -> Local {
        let mut table = self.table.lock();
        match table.get(&message) {
            Some(known @ Local::Done(_)) => *known,
            _ => {
                table.insert(message, local);
                local
            }
        }
    }
}

/// The behaviour of transactional producers.
#[derive(Clone, Copy, Debug, Default)]
pub struct Habits {
    /// The number of messages that each producer sends.
    pub count: u64,
    /// The longest pause between two messages, in milliseconds.
    pub pace_ms: u64,
    /// Of 1,000 local transactions, how many never end.
    pub never: u64,
    /// Of 1,000 decisions, how many are sent only in response to a back-check.
    pub silent: u64,
    /// Of 1,000 decisions, how many are sent twice.
    pub twice: u64,
    /// Of 1,000 decisions, how many are later followed by the opposite decision.
    pub contradict: u64,
    /// Whether the producers use the client library, which always decides, and never contradicts itself.
    pub library: bool,
    /// With the library: the number of order keys that all producers share. With 0, transactions have no order.
    pub keys: u64,
}

/// A transactional producer and its machine.
#[derive(Clone)]
pub struct Seller {
    pub world: World,
    pub node: NodeId,
    pub nameservers: String,
    /// The address of each broker name's current master.
    brokers: Arc<Mutex<Vec<String>>>,
    database: Database,
    pub habits: Habits,
    /// Of 1,000 half messages, how many set an immunity time before their first back-check.
    pub(crate) immune_per_mille: u64,
    /// The number of messages still to be sent, by this process or by the next after a restart.
    left: Arc<AtomicU64>,
}

impl Seller {
    /// Adds a machine for the producer, without starting its process.
    pub fn new(cluster: &Cluster, name: &str, database: &Database, habits: Habits) -> Seller {
        let world = cluster.world.clone();
        let seller = Seller {
            node: world.add_node(name),
            world,
            nameservers: cluster.nameserver_addresses().join(";"),
            brokers: Arc::default(),
            database: database.clone(),
            habits,
            immune_per_mille: 0,
            left: Arc::default(),
        };
        seller.find_brokers(cluster);
        seller
    }

    /// Updates the masters' addresses. The producer moves to them when its old connections end, or at its next
    /// heartbeat.
    pub fn find_brokers(&self, cluster: &Cluster) {
        let addresses = cluster.brokers.iter().map(|node| format!("{}:10911", self.world.ip(*node)));
        *self.brokers.lock() = addresses.collect();
    }

    fn address(&self, broker: usize) -> String {
        self.brokers.lock()[broker].clone()
    }

    /// Starts the producer's process, which sends `count` messages and responds to back-checks.
    pub fn run(&self, count: u64) {
        self.left.store(count, Ordering::Relaxed);
        self.start();
    }

    /// Starts the producer, and registers it as the process that its machine runs at each boot, so that it is restarted
    /// after a fault.
    pub(crate) fn install(&self) {
        let seller = self.clone();
        self.world.set_program(self.node, move |_| seller.start());
        self.run(self.habits.count);
    }

    /// True once the producer has begun its last transaction.
    pub(crate) fn is_done(&self) -> bool {
        self.left.load(Ordering::Relaxed) == 0
    }

    /// Pauses before the next transaction; false if there is none.
    pub(crate) async fn has_next(&self, random: &mut Stream) -> bool {
        self.world.sleep(Duration::from_millis(random.below(self.habits.pace_ms.max(1)))).await;
        self.left.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok()
    }

    /// Sets the number of messages that are still to be sent.
    pub(crate) fn set_left(&self, left: u64) {
        self.left.store(left, Ordering::Relaxed);
    }

    fn start(&self) {
        if self.habits.library {
            self.world.spawn(self.node, self.clone().sell_by_library());
            return;
        }
        let brokers = self.brokers.lock().len();
        let connections: Vec<Connection> = (0..brokers).map(|_| Connection::default()).collect();
        for (broker, connection) in connections.iter().enumerate() {
            let seller = self.clone();
            let connection = connection.clone();
            self.world.spawn(self.node, async move { seller.stay_connected(broker, connection).await });
        }
        let seller = self.clone();
        self.world.spawn(self.node, async move { seller.sell(connections).await });
    }

    async fn stay_connected(&self, broker: usize, connection: Connection) {
        let env = self.world.env(self.node);
        let service = Arc::new(BackCheckService { seller: self.clone() });
        loop {
            let address = self.address(broker);
            if let Ok(handle) = connect(&env, &address, Arc::clone(&service), LIMIT).await {
                let heartbeat = requests::producer_heartbeat(PRODUCERS, &self.world.name(self.node));
                // After a heartbeat without a response, the connection is closed and a new one is opened.
                while handle.call(&*env.clock, heartbeat.clone(), LIMIT).await.is_ok() {
                    if self.address(broker) != address {
                        break;
                    }
                    connection.set(Some(handle.clone()));
                    for _ in (0..HEARTBEAT_PAUSES).take_while(|_| !handle.is_closed()) {
                        self.world.sleep(PAUSE).await;
                    }
                }
                connection.set(None);
                handle.close();
            }
            self.world.sleep(PAUSE).await;
        }
    }

    async fn sell(&self, connections: Vec<Connection>) {
        let env = self.world.env(self.node);
        let mut random = Stream::new(env.rng.next_u64(), "seller");
        while self.has_next(&mut random).await {
            let broker = random.below(connections.len() as u64) as usize;
            let Some(handle) = connections[broker].get() else { continue };
            let message = self.begin();
            let queue = random.below(u64::from(QUEUES)) as i32;
            let immunity_s = random.chance(self.immune_per_mille).then(|| random.between(1, 8));
            let sent = handle.call(&*env.clock, half(message, queue, immunity_s, &mut random), LIMIT).await;
            let Some(prepared) = sent.ok().and_then(|answer| prepared(message, &answer)) else {
                // The half message may be stored despite the failure, so roll back in case a back-check comes.
                self.decide(message, false);
                self.world.history().add(self.node, Event::Unknown(message));
                continue;
            };
            self.world.history().add(self.node, Event::Prepared(message));
            let seller = self.clone();
            let connection = connections[broker].clone();
            let random = Stream::new(random.below(u64::MAX), "local");
            let local =
                async move { seller.local_transaction(prepared, immunity_s.is_some(), connection, random).await };
            self.world.spawn(self.node, local);
        }
    }

    /// Begins a local transaction, and returns the number of its message.
    pub fn begin(&self) -> u64 {
        let message = self.world.next_message();
        let process = Local::Runs(self.node, self.world.incarnation(self.node));
        self.database.set(message, process);
        self.world.history().add(self.node, Event::Sending(message));
        message
    }

    /// The producer's decision in response to a back-check, which is also recorded in the history.
    pub fn answer(&self, message: u64) -> i32 {
        let decision = self.database.look(&self.world, message);
        self.database.note(message, true, (decision != UNKNOWN).then(|| self.world.now()));
        if decision != UNKNOWN {
            self.world.history().add(self.node, Event::Deciding(message, decision == COMMIT));
        }
        decision
    }

    /// Commits or rolls back a local transaction. The history records the decision before the database has it, because
    /// any producer may then send it in response to a back-check.
    pub fn decide(&self, message: u64, commit: bool) -> Local {
        self.world.history().add(self.node, Event::Deciding(message, commit));
        self.database.set(message, Local::Done(commit))
    }

    async fn local_transaction(&self, prepared: Prepared, is_immune: bool, connection: Connection, mut random: Stream) {
        let message = prepared.message;
        let habits = self.habits;
        if random.chance(habits.never) {
            self.database.set(message, Local::Never);
            return;
        }
        let long = *random.pick(&[1, 50, 2_000, 15_000]);
        self.world.sleep(Duration::from_millis(random.below(long))).await;
        let Local::Done(commit) = self.decide(message, random.chance(700)) else { return };
        if random.chance(habits.silent) {
            return;
        }
        // Record when the decision is sent, unless the half message has an immunity time before its first back-check.
        // Once that time is over, the broker accepts a decision only in response to a back-check.
        self.database.note(message, false, (!is_immune).then(|| self.world.now()));
        self.send_decision(&prepared, &connection, commit, random.chance(500)).await;
        if random.chance(habits.twice) {
            self.world.sleep(Duration::from_millis(random.below(long))).await;
            self.send_decision(&prepared, &connection, commit, random.chance(500)).await;
        }
        if random.chance(habits.contradict) {
            self.world.sleep(Duration::from_millis(random.below(20_000))).await;
            self.world.history().add(self.node, Event::Deciding(message, !commit));
            self.send_decision(&prepared, &connection, !commit, true).await;
        }
    }

    /// Sends END_TRANSACTION: with `wait` as a request whose response is awaited, and otherwise one-way.
    async fn send_decision(&self, prepared: &Prepared, connection: &Connection, commit: bool, wait: bool) {
        let Some(handle) = connection.get() else { return };
        let decision = if commit { COMMIT } else { ROLLBACK };
        let end = prepared.end(decision);
        if !wait {
            // The result is ignored, since a one-way request may be lost anyway.
            let _ = handle.send_one_way(end.oneway());
            return;
        }
        let env = self.world.env(self.node);
        if handle.call(&*env.clock, end, LIMIT).await.is_ok_and(|answer| answer.code == response::SUCCESS) {
            self.world.history().add(self.node, Event::Decided(prepared.message, commit));
        }
    }
}

/// The connection to one broker, while there is one.
#[derive(Clone, Default)]
struct Connection(Arc<Mutex<Option<ConnectionHandle>>>);

impl Connection {
    fn set(&self, handle: Option<ConnectionHandle>) {
        *self.0.lock() = handle;
    }

    fn get(&self) -> Option<ConnectionHandle> {
        self.0.lock().clone().filter(|handle| !handle.is_closed())
    }
}

/// Responds to the back-checks of one connection.
struct BackCheckService {
    seller: Seller,
}

impl BackCheckService {
    /// Checks a back-check's topic and ids against what was sent, and builds the response. Producers that use the
    /// client library have no such check.
    fn answer(&self, back_check: &Command) -> Option<Command> {
        let ext = back_check.ext_fields().ok()?;
        let header = CheckTransactionState::decode(&ext).ok()?;
        let half = iterate(&back_check.body, BodyCrc::Verify).next()?.ok()?;
        let message = message_of(&half).ok()?;
        let topic = half.topic();
        let ids = [header.msg_id.as_deref(), header.transaction_id.as_deref()];
        if topic != TOPIC || ids != [Some(key(message).as_str()); 2] {
            let finding = format!("the back-check of {message} has topic {topic} and the ids {ids:?}");
            self.seller.world.violated(Violation::new("a back-check shows the message as it was sent", finding));
        }
        let decision = self.seller.answer(message);
        let offset = header.tran_state_table_offset;
        let position = header.commit_log_offset;
        Some(Prepared { message, offset, position }.answer(decision))
    }
}

impl Service for BackCheckService {
    type Connection = ConnectionHandle;

    fn connected(&self, handle: ConnectionHandle, _: SocketAddr) -> ConnectionHandle {
        handle
    }

    fn request(
        &self,
        connection: &mut ConnectionHandle,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        _: &mut Output,
    ) -> Result<(), String> {
        if head.code == request::CHECK_TRANSACTION_STATE {
            let back_check = Command::decode(frame).map_err(|error| error.to_string())?;
            if let Some(answer) = self.answer(&back_check) {
                // If this response is lost, the broker repeats its back-check.
                let _ = connection.send_one_way(answer.oneway());
            }
        }
        Ok(())
    }

    fn submit(&self, _: &mut ConnectionHandle, _: &mut Output) {}

    fn disconnected(&self, _: ConnectionHandle) {}
}

/// Reads the half messages that each broker has given up after too many back-checks, and records them in the history.
pub async fn find_given_up(cluster: &Cluster) -> Result<(), Violation> {
    for broker in 0..cluster.brokers.len() {
        let mut offset = 0;
        while let Some(answer) = cluster.read(broker, pull_given_up(offset)).await? {
            for record in iterate(&answer.body, BodyCrc::Verify) {
                let record = record.map_err(|error| Violation::new("queues can be read", error.to_string()))?;
                if let Ok(message) = message_of(&record) {
                    cluster.world.history().add(cluster.admin, Event::KeptAside(message));
                }
                offset = record.queue_offset().0 as i64 + 1;
            }
        }
    }
    Ok(())
}

/// Keeps only the history's events about transactional messages: those that were prepared or decided.
pub(crate) fn of_transactions(events: &[Event]) -> Vec<Event> {
    let decided = |event: &Event| match event {
        Event::Prepared(message) | Event::Deciding(message, _) => Some(*message),
        _ => None,
    };
    let messages: BTreeSet<u64> = events.iter().filter_map(decided).collect();
    let is_one = |event: &&Event| event.message().is_some_and(|message| messages.contains(&message));
    events.iter().filter(is_one).cloned().collect()
}

/// The back-checks and the first decision of one transaction, as the producers saw them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Talk {
    /// The number of back-checks that the producers received.
    pub asked: usize,
    /// When a producer first sent a decision that the broker has to accept, by the broker's clock.
    pub told_at: Option<i64>,
}
