//! A simulated world: machines with their network, disks and clocks, and the means to inject faults into them.

mod current;
mod extensions;
mod inside;
mod links;
mod machines;
mod product_marks;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::io;
use std::net::Ipv4Addr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, select};
use madsim::runtime::Handle;
use metaq::env::{Canary, Env};
use metaq::server::PopProbe;
use parking_lot::{Mutex, MutexGuard};

pub(crate) use current::current_machine;
pub(crate) use inside::{PAUSED, REFUSED};
pub use inside::{PointFault, SimFaults};
pub use verdict::Verdict;

use crate::agenda::{Agenda, Sleep};
use crate::bucket::SimBucket;
use crate::clock::{Oscillator, SimClock, pace_timers};
use crate::disk::{Atlas, Drive, DriveSettings, SimDisk};
use crate::history::History;
use crate::net::{LinkSettings, Network, Quality, SimNet};
use crate::random::{SimRng, Stream};
use crate::thresholds::Thresholds;
use crate::trace::{Noted, Recording, Trace, What};

/// A machine of the simulated world. 0 is the world itself, on which scenarios run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u32);

impl NodeId {
    /// The pseudo-machine on which a scenario's own code runs.
    pub const WORLD: NodeId = NodeId(0);
}

/// A flag that is set while one process is alive. The process's network and disk handles share it, and do nothing once
/// the process has died.
#[derive(Clone, Debug)]
pub struct Life(Arc<AtomicBool>);

impl Default for Life {
    fn default() -> Life {
        Life(Arc::new(AtomicBool::new(true)))
    }
}

impl Life {
    /// True until the process dies.
    pub fn is_alive(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Returns an error if the process is dead.
    pub fn check(&self) -> io::Result<()> {
        if self.is_alive() { Ok(()) } else { Err(io::Error::new(io::ErrorKind::NotConnected, "this process is dead")) }
    }

    fn end(&self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

/// The options for creating a [`World`].
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The seed of all random streams of the world.
    pub seed: u64,
    /// Whether each event is sent to the thread that displays the run.
    pub print: bool,
    /// The planted bugs that are enabled.
    pub canaries: BTreeSet<Canary>,
    /// The quality of the network links. With `None`, the seed picks it.
    pub network: Option<Quality>,
    /// Disables the rare but legal behaviour that a run can force inside the product (`Env::buggify`).
    pub no_quirks: bool,
    /// The product's thresholds that are lowered from their production values.
    pub thresholds: Thresholds,
    /// A time and a branch number. From that time on, the run uses other random streams, which the number selects.
    pub branch: Option<(Duration, u64)>,
}

/// [`World::next_message`] counts up from here. Lower message numbers are reserved for the sends in plans.
const FIRST_OTHER_MESSAGE: u64 = 9_000_000;

struct Node {
    name: String,
    machine: madsim::task::NodeId,
    ip: Ipv4Addr,
    drive: Arc<Drive>,
    oscillator: Arc<Oscillator>,
    life: Life,
    incarnation: u64,
    /// The number of active pauses.
    pauses: u32,
    /// Starts the machine's process.
    program: Option<Program>,
    /// Signals the process to stop. It is `None` once it was used, or if the process has registered none.
    stop: Option<oneshot::Sender<()>>,
    /// Gives checkers access to the POP state of the machine's broker.
    pop_probe: Option<PopProbe>,
    /// True once the process has finished a requested shutdown.
    stopped: bool,
    /// The number of active faults that allow the process to exit by itself, or to fail at its start.
    excuses: u32,
    /// The incarnation that was running when the last fault in `excuses` ended. That process may still exit by itself.
    excused_life: Option<u64>,
}

/// A function that starts a machine's process.
type Program = Arc<dyn Fn(&World) + Send + Sync>;

struct Shared {
    seed: u64,
    agenda: Arc<Agenda>,
    trace: Arc<Trace>,
    network: Arc<Network>,
    bucket: Arc<SimBucket>,
    faults: Arc<SimFaults>,
    history: History,
    runtime: Handle,
    nodes: Mutex<BTreeMap<NodeId, Node>>,
    /// The faults that currently cut or clog each link, newest last.
    disturbed: Mutex<links::Disturbed>,
    breaks: Mutex<links::Breaks>,
    messages: AtomicU64,
    /// Tracks the good copies of each broker's data, so that no fault destroys the last one.
    atlas: Mutex<Atlas>,
    violations: Mutex<verdict::Violations>,
    begun: Mutex<Duration>,
    branched: AtomicBool,
    extensions: Mutex<extensions::Extensions>,
}

/// The simulated world, cheap to clone.
#[derive(Clone)]
pub struct World(Arc<Shared>);

impl World {
    /// Creates a world without machines. Call it once, inside the simulation.
    pub fn start(options: &Options) -> World {
        let seed = options.seed;
        let agenda = Agenda::start();
        let trace = Arc::new(Trace::new(options.print));
        current::forget_machines();
        product_marks::note_in(&trace);
        let drawn = *Stream::new(seed, "network quality").pick(&[Quality::Lan, Quality::Mixed]);
        let settings = (options.network.unwrap_or(drawn) == Quality::Lan).then_some(LinkSettings::LAN);
        let network = Network::new(seed, settings, agenda.clone(), trace.clone());
        let faults = SimFaults::new(seed, options.canaries.clone(), !options.no_quirks);
        let faults = Arc::new(faults.with_thresholds(options.thresholds.clone()));
        if options.canaries.contains(&Canary::RealEntropy) {
            // This planted bug makes the schedule depend on the process id, which the determinism audit must detect.
            for _ in 0..std::process::id() % 1_000 {
                let _ = madsim::rand::random::<u64>();
            }
        }
        let history = History::new(trace.clone());
        let bucket = SimBucket::new(Stream::new(seed, "bucket"), agenda.clone(), trace.clone());
        let world = World(Arc::new(Shared {
            seed,
            agenda,
            trace,
            network,
            bucket,
            faults,
            history,
            runtime: Handle::current(),
            nodes: Mutex::default(),
            disturbed: Mutex::default(),
            breaks: Mutex::default(),
            messages: AtomicU64::new(FIRST_OTHER_MESSAGE),
            atlas: Mutex::default(),
            violations: Mutex::default(),
            begun: Mutex::default(),
            branched: AtomicBool::new(false),
            extensions: Mutex::default(),
        }));
        if let Some((at, number)) = options.branch {
            world.later(at, move |world| world.branch(number));
        }
        world
    }

    /// Switches the scheduler, the network and the disks to other random numbers, which `number` selects.
    fn branch(&self, number: u64) {
        self.0.branched.store(true, Ordering::Relaxed);
        // Skip many numbers: streams that are offset by only a few draws would converge again.
        for _ in 0..10_000 + 7_919 * number {
            let _ = madsim::rand::random::<u64>();
        }
        self.0.network.branch(number);
        for node in self.nodes().values() {
            node.drive.branch(number);
        }
    }

    /// True once the run has switched to other random numbers at the time in [`Options::branch`]. No further fault of
    /// the plan is injected after that.
    pub(crate) fn has_branched(&self) -> bool {
        self.0.branched.load(Ordering::Relaxed)
    }

    pub(crate) fn inside(&self) -> &SimFaults {
        &self.0.faults
    }

    pub(crate) fn trace(&self) -> &Trace {
        &self.0.trace
    }

    /// Names a point of the scenario that faults of the plan can wait for: [`crate::triggers::Moment::Step`].
    pub fn step(&self, name: &str) {
        self.note(NodeId::WORLD, What::Step, &[], name);
    }

    /// Adds a machine with an empty disk, and a clock that is off by up to half a second.
    pub fn add_node(&self, name: &str) -> NodeId {
        let shared = &self.0;
        let node = NodeId(self.nodes().len() as u32 + 1);
        let mut random = self.random(&format!("machine {name}"));
        let error_ms = random.below(1_001) as i64 - 500;
        let oscillator = Arc::new(Oscillator::new(shared.agenda.clone(), error_ms));
        let clock = Arc::new(SimClock::new(oscillator.clone()));
        let settings = DriveSettings::draw(&mut random);
        let drive = Drive::new(shared.seed, node, settings, clock, shared.agenda.clone(), shared.trace.clone());
        shared.trace.name_node(name);
        let ip = shared.network.add_host(node, name);
        let machine = shared.runtime.create_node().name(name).build().id();
        pace_timers(machine, oscillator.clone());
        current::add_machine(machine, node, name);
        let life = Life::default();
        let name = name.to_owned();
        self.nodes().insert(
            node,
            Node {
                name,
                machine,
                ip,
                drive,
                oscillator,
                life,
                incarnation: 1,
                pauses: 0,
                program: None,
                stop: None,
                pop_probe: None,
                stopped: false,
                excuses: 0,
                excused_life: None,
            },
        );
        node
    }

    /// Builds the [`Env`] (clock, network, disk, random numbers and bucket) of a node's current process.
    pub fn env(&self, node: NodeId) -> Env {
        let shared = &self.0;
        self.with(node, |n| {
            let clock = SimClock::new(n.oscillator.clone());
            let net = SimNet::new(shared.network.clone(), node, n.life.clone());
            let disk = SimDisk::new(n.drive.clone(), n.life.clone());
            let rng = SimRng::new(self.random(&format!("node {} {}", node.0, n.incarnation)));
            Env::new(Arc::new(clock), Arc::new(net), Arc::new(disk), Arc::new(rng))
                .with_faults(shared.faults.clone())
                .with_bucket(shared.bucket.client_for(node, n.life.clone(), n.drive.clone()))
        })
    }

    /// Starts a task on a node; it ends when the node is killed.
    pub fn spawn<F>(&self, node: NodeId, future: F) -> madsim::task::JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let machine = self.with(node, |n| n.machine);
        // Boxed, so that the executor's code is compiled once for each type of result, and not for each task.
        self.0.runtime.get_node(machine).expect("every node has a machine").spawn(future.boxed())
    }

    /// Like [`World::spawn`], for a future that is not `Send`. `start` creates the future on that node.
    pub(crate) fn spawn_local<F: Future<Output = ()> + 'static>(
        &self,
        node: NodeId,
        start: impl FnOnce() -> F + Send + 'static,
    ) {
        self.spawn(node, async move { drop(madsim::task::spawn_local(start().boxed_local())) });
    }

    /// Moves a node's wall clock as if the time had passed.
    pub fn shift_clock(&self, node: NodeId, millis: i64) {
        self.note(node, What::ClockShifted, &[millis as u64], "");
        self.oscillator(node).pass(millis);
    }

    /// Steps a node's wall clock, as a wrong time server does. Its steady clock does not move, so a process can detect
    /// the step.
    pub fn step_clock(&self, node: NodeId, millis: i64) {
        self.note(node, What::ClockStepped, &[millis as u64], "stepped");
        self.oscillator(node).shift(millis);
    }

    /// A node's hardware clock, through which clock faults are injected.
    pub fn oscillator(&self, node: NodeId) -> Arc<Oscillator> {
        self.with(node, |n| n.oscillator.clone())
    }

    /// True while a node's process lives.
    pub fn is_alive(&self, node: NodeId) -> bool {
        self.with(node, |n| n.life.is_alive())
    }

    /// Finds a machine by its name.
    pub fn find(&self, name: &str) -> Option<NodeId> {
        self.nodes().iter().find(|(_, node)| node.name == name).map(|(id, _)| *id)
    }

    pub fn nodes_by_name(&self) -> BTreeMap<String, NodeId> {
        self.nodes().iter().map(|(id, node)| (node.name.clone(), *id)).collect()
    }

    /// Calls `work` after `duration`. The callback runs on no machine, and must not block.
    pub fn later(&self, duration: Duration, work: impl FnOnce(&World) + Send + 'static) {
        let world = self.clone();
        self.0.agenda.at(self.now() + duration, move || work(&world));
    }

    /// True while a node's process lives and is not paused.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.with(node, |n| n.life.is_alive() && n.pauses == 0)
    }

    /// The simulated network, through which network faults are injected.
    pub fn network(&self) -> &Network {
        &self.0.network
    }

    pub(crate) fn bucket(&self) -> &Arc<SimBucket> {
        &self.0.bucket
    }

    /// A node's simulated drive, through which disk faults are injected.
    pub fn disk(&self, node: NodeId) -> Arc<Drive> {
        self.with(node, |n| n.drive.clone())
    }

    /// Whether any disk has corrupted or lost synced data. Slaves may have replicated the corruption.
    pub fn has_corrupt_data(&self) -> bool {
        self.nodes().values().any(|node| node.drive.is_corrupt())
    }

    pub fn name(&self, node: NodeId) -> String {
        self.with(node, |n| n.name.clone())
    }

    pub fn ip(&self, node: NodeId) -> Ipv4Addr {
        self.with(node, |n| n.ip)
    }

    /// The history of the clients' operations and their results.
    pub fn history(&self) -> &History {
        &self.0.history
    }

    /// Calls `f` with the [`Atlas`], which tracks the machines that have a good copy of each broker's data.
    pub fn with_atlas<T>(&self, f: impl FnOnce(&mut Atlas) -> T) -> T {
        f(&mut self.0.atlas.lock())
    }

    /// Allocates a unique message number.
    pub fn next_message(&self) -> u64 {
        self.0.messages.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Records that the workload begins now. The times in plans are relative to this moment.
    pub fn begun(&self) {
        *self.0.begun.lock() = self.now();
    }

    /// When the workload began.
    pub fn began(&self) -> Duration {
        *self.0.begun.lock()
    }

    /// Spawns a task on the caller's machine. From a scenario's own code that is the world itself, which no fault
    /// affects.
    pub fn spawn_here(&self, future: impl Future<Output = ()> + Send + 'static) {
        madsim::task::spawn(future.boxed());
    }

    /// The random stream of this run for `purpose`.
    pub fn random(&self, purpose: &str) -> Stream {
        Stream::new(self.0.seed, purpose)
    }

    /// Simulated time since the start.
    pub fn now(&self) -> Duration {
        self.0.agenda.now()
    }

    /// Sleeps in simulated time, unaffected by any machine's clock.
    pub fn sleep(&self, duration: Duration) -> Sleep {
        self.0.agenda.sleep(duration)
    }

    /// Runs `work` for at most `limit` of simulated time, which no machine's clock distorts. Gives `None` after that.
    pub async fn timeout<T>(&self, limit: Duration, work: impl Future<Output = T>) -> Option<T> {
        match select(pin!(work), self.sleep(limit)).await {
            Either::Left((value, _)) => Some(value),
            Either::Right(_) => None,
        }
    }

    /// Notes an event of the scenario in the trace.
    pub fn note(&self, node: NodeId, what: What, numbers: &[u64], words: &str) {
        self.0.trace.note(node, what, numbers, words);
    }

    /// Maps a machine's events so far with `pick`, and returns the results that are `Some`.
    pub fn noted<T>(&self, node: NodeId, mut pick: impl FnMut(&Noted) -> Option<T>) -> Vec<T> {
        self.0.trace.collect(|noted| if noted.node == node { pick(noted) } else { None })
    }

    /// Takes all recorded events, at the end of a run.
    pub fn take_recording(&self) -> Recording {
        self.0.trace.take_recording()
    }

    /// Hash and number of events so far.
    pub fn digest(&self) -> (u64, u64) {
        self.0.trace.digest()
    }

    fn with<T>(&self, node: NodeId, f: impl FnOnce(&Node) -> T) -> T {
        f(self.nodes().get(&node).expect("a node of this world"))
    }

    fn change<T>(&self, node: NodeId, f: impl FnOnce(&mut Node) -> T) -> T {
        f(self.nodes().get_mut(&node).expect("a node of this world"))
    }

    fn nodes(&self) -> MutexGuard<'_, BTreeMap<NodeId, Node>> {
        self.0.nodes.lock()
    }
}
