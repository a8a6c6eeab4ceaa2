//! The run of one seed: starts the cluster and the services, injects the faults, and waits until all is well.

use std::cell::{Cell, RefCell};
use std::future::pending;
use std::net::SocketAddr;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{Either, FutureExt, select};

use super::audit::{Histories, Reading, read_topics};
use super::faults::{self, Fault, Kind};
use super::machines::Machines;
use super::process::Dice;
use super::report::Outcome;
use super::{Simulation, World, panics};
use crate::client::{Client, ClientOptions, Scope};
use crate::config::broker::{BrokerSettings, FlushDiskType};
use crate::env::Env;
use crate::server::colocated::{Addresses, Colocated};

const NAMESERVER_PORT: u16 = 9876;
const BROKER_PORT: u16 = 10911;
const START_LIMIT: Duration = Duration::from_secs(60);
const READY_POLL: Duration = Duration::from_millis(100);
/// The pause before a service that has returned an error starts again.
const RESTART_AFTER: Duration = Duration::from_secs(1);
/// How often the checks run once the faults have ended.
const CHECK_EVERY: Duration = Duration::from_secs(3);
/// A service counts as failing for this long after it has returned an error.
const FAILING_FOR: Duration = Duration::from_secs(10);
const READ_LIMIT: Duration = Duration::from_secs(60);

/// Why a run has failed.
type Finding = String;

/// Runs one seed on the calling thread, which no other run may have used.
pub(super) fn run(simulation: &Simulation, seed: u64, describe: &dyn Fn(&mut World)) -> Outcome {
    panics::watch();
    let mut world = World { seed, services: Vec::new(), checks: Vec::new() };
    describe(&mut world);
    let dice = Dice::new(seed);
    let faults = faults::draw(&dice, simulation.faults, simulation.duration, simulation.nodes, world.services.len());
    let mut run = Run::new(simulation, world, Machines::new(dice.split()));

    let finding = run.play(&faults).err();
    let ended = run.machines.now();
    let digest = run.machines.digest.value();
    let fates = finding.as_ref().map(|finding| run.fates(finding)).unwrap_or_default();
    Outcome { seed, finding, ended, digest, events: run.events, fates }
}

struct Run<'a> {
    simulation: &'a Simulation,
    /// The nodes, then the services, and last the machine that reads the topics.
    machines: Machines,
    world: World,
    nameservers: String,
    histories: Histories,
    /// The faults that have begun and not ended.
    active: Vec<Fault>,
    /// The state of each service.
    services: Vec<Supervised>,
    news: Rc<News>,
    events: Vec<(Duration, String)>,
    /// Whether a power cut has hit a broker that acknowledges before its fsync.
    may_lose: bool,
}

#[derive(Clone, Default)]
struct Supervised {
    restart_at: Option<Duration>,
    has_finished: bool,
    last_error: Option<(Duration, String)>,
}

/// What the processes tell the run.
#[derive(Default)]
struct News {
    has_master: Cell<bool>,
    /// The programs that have returned, by machine.
    exits: RefCell<Vec<(usize, Result<(), String>)>>,
}

impl<'a> Run<'a> {
    fn new(simulation: &'a Simulation, world: World, mut machines: Machines) -> Run<'a> {
        let nodes: Vec<usize> = (1..=simulation.nodes).map(|number| machines.add(&format!("node-{number}"))).collect();
        let nameservers = nodes.iter().map(|node| format!("{}:{NAMESERVER_PORT}", machines.get(*node).ip));
        let nameservers = nameservers.collect::<Vec<_>>().join(";");
        for service in &world.services {
            machines.add(&service.name);
        }
        machines.add("the reader of the topics");
        Run {
            simulation,
            machines,
            services: vec![Supervised::default(); world.services.len()],
            world,
            nameservers,
            histories: Histories::default(),
            active: Vec::new(),
            news: Rc::default(),
            events: Vec::new(),
            may_lose: false,
        }
    }

    fn play(&mut self, faults: &[Fault]) -> Result<(), Finding> {
        let nodes = self.simulation.nodes;
        (0..nodes).for_each(|node| self.start(node));
        while !self.news.has_master.get() {
            if self.machines.now() > START_LIMIT {
                return Err("the cluster has got no master".to_owned());
            }
            self.step()?;
        }
        (nodes..nodes + self.services.len()).for_each(|service| self.start(service));

        let began = self.machines.now();
        let mut changes: Vec<_> = faults.iter().flat_map(|it| [(it.from, true, it), (it.until, false, it)]).collect();
        changes.sort_by_key(|(at, ..)| *at);
        for (at, begins, fault) in changes {
            self.run_until(began + at)?;
            if begins { self.begin(*fault) } else { self.end(fault) }
        }
        self.run_until(began + self.simulation.duration)?;
        self.note("the time of the faults is over".to_owned());

        let deadline = self.machines.now() + self.simulation.settle_limit;
        loop {
            self.run_until(self.machines.now() + CHECK_EVERY)?;
            let is_last = self.machines.now() >= deadline;
            let verdict = self.judge(is_last)?;
            if verdict.is_ok() || is_last {
                return verdict;
            }
        }
    }

    /// Whether all is well now. The outer error ends the run at once.
    fn judge(&mut self, is_last: bool) -> Result<Result<(), Finding>, Finding> {
        if let Err(finding) = self.check_services() {
            return Ok(Err(finding));
        }
        // Whatever the clients have seen before the reading has to be in it.
        let recorded = self.histories.so_far();
        // A group without lag gets no message again. At the deadline, lag is allowed to a group that still consumes.
        let groups = if is_last { recorded.idle_groups(self.machines.now()) } else { recorded.groups() };
        let reading = self.read(groups)?;
        let now = self.machines.now();
        Ok(reading.and_then(|reading| {
            self.check_services()?;
            recorded.with(reading).judge(self.may_lose, is_last.then_some(now))
        }))
    }

    fn check_services(&self) -> Result<(), Finding> {
        for (service, state) in self.world.services.iter().zip(&self.services) {
            if let Some((_, error)) = state.last_error.as_ref().filter(|it| it.0 + FAILING_FOR > self.machines.now()) {
                return Err(format!("{} keeps failing: {error}", service.name));
            }
        }
        self.world.checks.iter().try_for_each(|check| check().map_err(|error| error.to_string()))
    }

    /// Reads all topics, unless one of `groups` has lag.
    fn read(&mut self, groups: Vec<String>) -> Result<Result<Reading, Finding>, Finding> {
        let reader = self.machines.count() - 1;
        let read = Rc::new(Cell::new(None));
        let result = Rc::clone(&read);
        let nameservers = self.nameservers.clone();
        self.machines.start(reader, |process, machine| {
            let env = process.env(&machine.drive);
            Box::pin(async move {
                let reading = async { read_topics(&connect(&env, &nameservers)?, &groups).await };
                let reading = env.clock.timeout(READ_LIMIT, reading).await.unwrap_or_else(|| Err("timed out".into()));
                result.set(Some(reading.map_err(|error| format!("the topics cannot be read: {error}"))));
            })
        });
        let outcome = loop {
            if let Err(finding) = self.step() {
                break Err(finding);
            }
            if let Some(reading) = read.take() {
                break Ok(reading);
            }
        };
        self.machines.switch_off(reader);
        outcome
    }

    /// What has happened to the messages that a finding concerns. Ends the services and the faults to find out.
    fn fates(&mut self, finding: &str) -> Vec<(Duration, String)> {
        let told = self.events.len();
        for service in 0..self.services.len() {
            self.services[service] = Supervised { has_finished: true, ..Supervised::default() };
            self.histories.end(self.simulation.nodes + service);
            self.machines.switch_off(self.simulation.nodes + service);
        }
        self.active.clone().iter().for_each(|fault| self.end(fault));
        let _ = self.run_until(self.machines.now() + CHECK_EVERY);
        let reading = self.read(Vec::new()).flatten().unwrap_or_default();
        self.events.truncate(told);
        self.histories.so_far().with(reading).fates(finding)
    }

    fn run_until(&mut self, time: Duration) -> Result<(), Finding> {
        while self.machines.now() < time {
            self.step()?;
        }
        Ok(())
    }

    fn step(&mut self) -> Result<(), Finding> {
        let stepped = self.machines.step();
        if let Some(panic) = panics::take() {
            return Err(panic);
        }
        stepped.map_err(|error| error.to_string())?;
        for (machine, exit) in self.news.exits.take() {
            self.on_exit(machine, exit)?;
        }
        let now = self.machines.now();
        for service in 0..self.services.len() {
            let machine = self.simulation.nodes + service;
            if self.services[service].restart_at.is_some_and(|at| at <= now) && !self.is_held_down(machine) {
                self.start(machine);
            }
        }
        Ok(())
    }

    fn on_exit(&mut self, machine: usize, exit: Result<(), String>) -> Result<(), Finding> {
        let name = self.machines.get(machine).name.clone();
        let Some(service) = machine.checked_sub(self.simulation.nodes) else {
            return exit.map_err(|error| format!("{name} has failed: {error}"));
        };
        self.histories.end(machine);
        self.machines.switch_off(machine);
        let now = self.machines.now();
        match exit {
            Ok(()) => {
                self.services[service].has_finished = true;
                self.note(format!("{name} has finished"));
            }
            Err(error) => {
                self.note(format!("{name} exits with an error: {error}"));
                self.services[service].restart_at = Some(now + RESTART_AFTER);
                self.services[service].last_error = Some((now, error));
            }
        }
        Ok(())
    }

    fn is_held_down(&self, machine: usize) -> bool {
        self.active.iter().any(|fault| fault.machine == machine && !matches!(fault.kind, Kind::Partition { .. }))
    }

    fn has_finished(&self, machine: usize) -> bool {
        machine.checked_sub(self.simulation.nodes).is_some_and(|service| self.services[service].has_finished)
    }

    fn begin(&mut self, fault: Fault) {
        let machine = fault.machine;
        if self.has_finished(machine) {
            return;
        }
        self.active.push(fault);
        let what = match fault.kind {
            Kind::Kill => {
                self.histories.end(machine);
                self.machines.kill(machine);
                "is killed".to_owned()
            }
            Kind::PowerCut => {
                self.may_lose |= machine < self.simulation.nodes && acknowledges_early(&self.simulation.settings);
                self.histories.end(machine);
                self.machines.cut_power(machine);
                "loses power".to_owned()
            }
            Kind::Stall => {
                self.machines.get(machine).process.iter().for_each(|process| process.stall());
                "stalls".to_owned()
            }
            Kind::Partition { from } => {
                self.apply_partitions();
                format!("is cut off from {}", from.map_or("all others", |other| &self.machines.get(other).name))
            }
        };
        let seconds = (fault.until - fault.from).as_secs_f64();
        self.note(format!("{} {what}, for {seconds:.1} s", self.machines.get(machine).name));
    }

    fn end(&mut self, fault: &Fault) {
        self.active.retain(|other| other.machine != fault.machine);
        match fault.kind {
            Kind::Kill | Kind::PowerCut if self.has_finished(fault.machine) => {}
            Kind::Kill | Kind::PowerCut => self.start(fault.machine),
            Kind::Stall => self.machines.get(fault.machine).process.iter().for_each(|process| process.resume()),
            Kind::Partition { .. } => self.apply_partitions(),
        }
    }

    fn apply_partitions(&mut self) {
        self.machines.set_partitions(|one, other| self.active.iter().any(|fault| fault.separates(one, other)));
    }

    fn start(&mut self, index: usize) {
        let news = Rc::clone(&self.news);
        let nameservers = self.nameservers.clone();
        let Some(service) = index.checked_sub(self.simulation.nodes) else {
            let peers = (self.simulation.nodes > 1).then_some(nameservers);
            let settings = self.simulation.settings.clone();
            return self.machines.start(index, |process, machine| {
                let env = process.env(&machine.drive);
                Box::pin(async move {
                    let reason = serve(&env, &settings, peers, &news.has_master).await;
                    news.exits.borrow_mut().push((index, Err(reason)));
                })
            });
        };
        self.services[service].restart_at = None;
        let main = Rc::clone(&self.world.services[service].main);
        self.machines.start(index, |process, machine| {
            let env = process.env(&machine.drive);
            let history = self.histories.begin(index, machine, &env);
            Box::pin(async move {
                let program = async {
                    let client = connect(&env, &nameservers)?;
                    client.record(&history.open()?)?;
                    main(client).await
                };
                let exit = program.await.map_err(|error| error.to_string());
                news.exits.borrow_mut().push((index, exit));
            })
        });
    }

    fn note(&mut self, what: String) {
        tracing::info!(at = ?self.machines.now(), "{what}");
        self.events.push((self.machines.now(), what));
    }
}

fn connect(env: &Env, nameservers: &str) -> Result<Client, crate::client::Error> {
    Client::within(env, nameservers, Scope::default(), ClientOptions::default())
}

/// Runs a node until it fails, and returns the reason.
async fn serve(env: &Env, settings: &str, peers: Option<String>, has_master: &Cell<bool>) -> String {
    let ip = env.net.own_address();
    let addresses =
        Addresses { nameserver: SocketAddr::new(ip, NAMESERVER_PORT), broker: SocketAddr::new(ip, BROKER_PORT), peers };
    let servers = match Colocated::start(env, Path::new("/"), &format!("{settings}\nbrokerIP1={ip}"), addresses).await {
        Ok(servers) => servers,
        Err(error) => return format!("{error:#}"),
    };
    let announce = async {
        while !has_master.get() && !servers.broker.backend().node.role.takes_writes() {
            env.clock.sleep(READY_POLL).await;
        }
        servers.broker.registered().await;
        has_master.set(true);
        pending().await
    };
    let either_failed =
        select(Box::pin(servers.broker.failed()), Box::pin(servers.tasks.failed().map(|it| it.to_string())));
    match select(either_failed, Box::pin(announce)).await {
        Either::Left((failed, _)) => failed.factor_first().0,
        Either::Right((never, _)) => never,
    }
}

fn acknowledges_early(settings: &str) -> bool {
    let mut all = BrokerSettings::default();
    all.apply(settings).is_ok() && all.config.flush_disk_type == FlushDiskType::AsyncFlush
}
