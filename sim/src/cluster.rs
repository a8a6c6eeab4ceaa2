//! Runs the product's NameServers and brokers on simulated machines.

use std::collections::BTreeMap;
use std::future::pending;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, select};
use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::actors::settings_file::SettingsFile;
use metaq::config::broker::{BrokerConfig, BrokerRole, BrokerSettings};
use metaq::config::nameserver::NameServerSettings;
use metaq::env::{Env, OpenMode};
use metaq::proto::body::BrokerData;
use metaq::proto::remoting::requests::UpdateAndCreateTopic;
use metaq::proto::remoting::{Command, request, response};
use metaq::server::BrokerHandle;
use parking_lot::{Mutex, MutexGuard};

use crate::checkers::Violation;
use crate::client::{ClientError, Consumer, Remote, Routes};
use crate::disk::Atlas;
use crate::history::{Event, Queue};
use crate::inspect::{Masters, Seeker};
use crate::plan::{Plan, broker_name};
use crate::replicas::quorum::QuorumWatch;
use crate::trace::What;
use crate::well_known::{AUDITORS, BROKER_PORT, GRPC_PORT, NAMESERVER_PORT, QUEUES, STORE, TOPIC};
use crate::world::{NodeId, World};
use crate::{security, sometimes};

/// The broker id that the first demoted master gets when it returns as a slave.
const OLD_MASTER_ID: u64 = 9;
/// The time within which a broker must serve requests after its start.
pub const START_LIMIT: Duration = Duration::from_secs(30);
/// The time within which a broker must finish a clean shutdown.
pub const STOP_LIMIT: Duration = Duration::from_secs(30);
/// The delay after which a process that exited by itself is restarted, as a service manager would do.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// A slave of one of the brokers.
#[derive(Clone, Copy, Debug)]
pub struct Slave {
    /// The slave's machine.
    pub node: NodeId,
    /// The index of the slave's master in [`Cluster::brokers`].
    pub broker: usize,
    /// The slave's `brokerId`.
    pub id: u64,
}

/// A running simulated cluster of NameServers, masters and slaves.
#[derive(Clone)]
pub struct Cluster {
    pub world: World,
    /// The administrator's machine.
    pub admin: NodeId,
    /// Machines of the NameServers.
    pub nameservers: Vec<NodeId>,
    /// The machine of each broker's master.
    pub brokers: Vec<NodeId>,
    /// Machines of all slaves.
    pub slaves: Vec<Slave>,
    /// The settings all brokers share.
    pub config: BrokerConfig,
    groups: Vec<String>,
    /// Whether NameServers are addressed by host name instead of IP address.
    named: bool,
    /// Whether the run's plan has workloads (simulated applications), for which the brokers must serve gRPC.
    has_workloads: bool,
    /// The brokers' object storage settings, if the plan uses a bucket.
    tiering: String,
    /// For each broker, the machines that may be acting as its master. All clones of the cluster share this.
    masters: Arc<[Mutex<Masters>]>,
    quorum: Arc<Mutex<QuorumWatch>>,
}

impl Cluster {
    /// Creates the plan's machines, starts their NameServers and brokers, and creates the topic on every broker.
    pub async fn start(world: &World, plan: &Plan) -> Cluster {
        Cluster::start_with(world, plan, &[]).await
    }

    /// Like [`Cluster::start`], but first writes `files` (path and content) to each machine's disk.
    pub async fn start_with(world: &World, plan: &Plan, files: &[(&str, &[u8])]) -> Cluster {
        let roster = plan.roster();
        let machine = |name: &String| {
            let node = world.add_node(name);
            let disk = world.env(node).disk;
            disk.create_dir_all(Path::new("/data")).expect("the disk is empty");
            for (path, content) in files {
                let path = Path::new(path);
                path.parent().map_or(Ok(()), |parent| disk.create_dir_all(parent)).expect("the disk is empty");
                let file = disk.open(path, OpenMode::CreateNew);
                file.and_then(|file| file.write_at(0, content)).expect("the disk is empty");
            }
            world.disk(node).settle();
            node
        };
        let nameservers: Vec<NodeId> = roster.nameservers.iter().map(machine).collect();
        let brokers: Vec<NodeId> = roster.brokers.iter().map(machine).collect();
        let mut slaves = Vec::new();
        for (index, name) in roster.slaves.iter().enumerate() {
            let broker = index / plan.slaves;
            let id = (index % plan.slaves) as u64 + 1;
            slaves.push(Slave { node: machine(name), broker, id });
        }
        let copies = brokers.iter().enumerate().map(|(broker, master)| {
            let slaves = slaves.iter().filter(|slave: &&Slave| slave.broker == broker);
            slaves.map(|slave| slave.node).chain([*master]).collect()
        });
        world.with_atlas(|atlas| *atlas = Atlas::new(copies));
        let config = plan.config().expect("a plan that was read or drawn has good settings");
        let admin = world.add_node("admin");
        let groups = plan.groups().into_iter().map(str::to_owned).collect();
        let world = world.clone();
        let named = plan.named;
        let masters = brokers.iter().map(|first| Mutex::new(Masters::new(*first))).collect();
        let replicas = brokers.iter().enumerate().map(|(broker, master)| {
            let slaves = slaves.iter().filter(|slave| slave.broker == broker).map(|slave| slave.node);
            [*master].into_iter().chain(slaves).collect()
        });
        let quorum = QuorumWatch::new(replicas.collect(), config.replicas_needed(), plan.is_sync_flush()).start(&world);
        let cluster = Cluster {
            world: world.clone(),
            admin,
            nameservers,
            brokers,
            slaves,
            config,
            groups,
            named,
            has_workloads: !plan.workloads.is_empty(),
            tiering: crate::settings::tier_settings(plan),
            masters,
            quorum,
        };
        for node in &cluster.nameservers {
            let node = *node;
            let settings = plan.nameserver_config().expect("a plan has good settings");
            world.set_program(node, move |world| run_nameserver(world, node, settings.clone()));
            world.run_program(node);
        }
        for (index, node) in cluster.brokers.iter().enumerate() {
            let node = *node;
            let config = cluster.settings_of(index);
            world.set_program(node, move |world| run_broker(world, node, config.clone()));
            world.run_program(node);
            cluster.make_topic(index).await;
        }
        for slave in &cluster.slaves {
            let node = slave.node;
            let config = cluster.settings_of_slave(slave);
            world.set_program(node, move |world| run_broker(world, node, config.clone()));
            world.run_program(node);
        }
        cluster
    }

    /// Describes a cluster whose servers the caller starts, so that clients can use it. `brokers` are the current
    /// masters.
    pub(crate) fn seen(world: &World, plan: &Plan, nameservers: Vec<NodeId>, brokers: Vec<NodeId>) -> Cluster {
        Cluster {
            world: world.clone(),
            admin: world.add_node("admin"),
            nameservers,
            masters: brokers.iter().map(|first| Mutex::new(Masters::new(*first))).collect(),
            brokers,
            slaves: Vec::new(),
            config: plan.config().expect("a plan that was read or drawn has good settings"),
            groups: plan.groups().into_iter().map(str::to_owned).collect(),
            named: plan.named,
            has_workloads: !plan.workloads.is_empty(),
            tiering: crate::settings::tier_settings(plan),
            quorum: Arc::new(Mutex::new(QuorumWatch::new(Vec::new(), 1, false))),
        }
    }

    /// The machines of all masters and slaves.
    pub fn members(&self) -> Vec<NodeId> {
        let slaves = self.slaves.iter().map(|slave| slave.node).filter(|slave| !self.brokers.contains(slave));
        self.brokers.iter().copied().chain(slaves).collect()
    }

    /// Kills the master for good and wipes its disk, then restarts `slave` as the new master.
    pub async fn replace_by(&mut self, slave: Slave) {
        let lost = self.brokers[slave.broker];
        let node = slave.node;
        let config = self.settings_of(slave.broker);
        self.master_changes();
        self.world.set_program(lost, |_| {});
        for gone in [lost, node] {
            if self.world.is_alive(gone) {
                self.world.kill(gone);
            }
        }
        self.world.disk(lost).wipe();
        let mut config = config;
        config.config.broker_role = BrokerRole::AsyncMaster;
        self.quorum().set_needed(1);
        self.world.set_program(node, move |world| run_broker(world, node, config.clone()));
        self.world.boot(node);
        self.brokers[slave.broker] = node;
        self.make_topic(slave.broker).await;
    }

    /// The machines that may be acting as the master of broker `index`, according to the promotions so far.
    pub fn masters(&self, index: usize) -> MutexGuard<'_, Masters> {
        self.masters[index].lock()
    }

    /// The checker that acknowledged messages are on enough replicas. A scenario must report promotions and changes of
    /// `inSyncReplicas` to it.
    pub(crate) fn quorum(&self) -> MutexGuard<'_, QuorumWatch> {
        self.quorum.lock()
    }

    /// Records that a running slave was promoted. From their next starts on, it runs as the master and the old master
    /// as a slave.
    pub fn promoted(&mut self, slave: Slave) {
        let id = self.slaves.iter().map(|other| other.id + 1).fold(OLD_MASTER_ID, u64::max);
        let old = Slave { node: self.brokers[slave.broker], broker: slave.broker, id };
        self.brokers[slave.broker] = slave.node;
        self.master_changes();
        let master = self.settings_of(slave.broker);
        let demoted = self.settings_of_slave(&old);
        self.world.set_program(slave.node, move |world| run_broker(world, slave.node, master.clone()));
        self.world.set_program(old.node, move |world| run_broker(world, old.node, demoted.clone()));
        self.slaves.retain(|other| other.node != slave.node);
        self.slaves.push(old);
    }

    /// Records in the history that this change of master may lose acknowledged messages. Does nothing for a
    /// SYNC_MASTER, since its slaves have every acknowledged message.
    fn master_changes(&self) {
        if self.config.broker_role != BrokerRole::SyncMaster {
            self.world.history().add(NodeId::WORLD, Event::MayLose);
        }
    }

    /// Starts a dead machine as the master of broker `index`. Later starts use its configured role again.
    pub fn boot_once_as_master(&self, node: NodeId, index: usize) {
        self.world.restart(node);
        run_broker(&self.world, node, self.settings_of(index));
    }

    /// Starts a dead machine with the settings of this slave. Later starts use its configured role again.
    pub fn boot_once_as_slave(&self, slave: Slave) {
        self.world.restart(slave.node);
        run_broker(&self.world, slave.node, self.settings_of_slave(&slave));
    }

    /// The addresses of the NameServers, with host names or IP addresses as the plan chooses.
    pub fn nameserver_addresses(&self) -> Vec<String> {
        let host = |node: &NodeId| match self.named {
            true => self.world.name(*node),
            false => self.world.ip(*node).to_string(),
        };
        self.nameservers.iter().map(|node| format!("{}:{NAMESERVER_PORT}", host(node))).collect()
    }

    pub fn broker_name(&self, index: usize) -> String {
        broker_name(index)
    }

    fn settings_of_slave(&self, slave: &Slave) -> BrokerSettings {
        let mut settings = self.settings_of(slave.broker);
        settings.config.broker_role = BrokerRole::Slave;
        settings.config.broker_id = slave.id;
        settings
    }

    /// The settings of the master of broker `index`.
    pub(crate) fn settings_of(&self, index: usize) -> BrokerSettings {
        self.settings_from(self.config_of(index))
    }

    /// Adds the keys for gRPC and object storage that the plan needs to `config`.
    pub(crate) fn settings_from(&self, config: BrokerConfig) -> BrokerSettings {
        let mut settings = BrokerSettings::from(config);
        if self.has_workloads {
            // A short minimum invisible time keeps runs short.
            let lines = format!("grpcServerPort={GRPC_PORT}\nminInvisibleTimeMillsForRecv=1000");
            settings.apply(&lines).expect("these are good settings");
        }
        if !self.tiering.is_empty() {
            settings.apply(&self.tiering).expect("these are good settings");
        }
        settings
    }

    pub(crate) fn config_of(&self, index: usize) -> BrokerConfig {
        let mut config = self.config.clone();
        config.broker_name = self.broker_name(index);
        config.namesrv_addr = self.nameserver_addresses().join(";");
        config.store_path_root_dir = STORE.to_owned();
        config
    }

    /// Creates the topic on a broker with an admin request.
    pub async fn make_topic(&self, index: usize) {
        let request = Command::request(request::UPDATE_AND_CREATE_TOPIC).with_ext(&UpdateAndCreateTopic {
            topic: TOPIC.into(),
            default_topic: Some("TBW102".into()),
            read_queue_nums: QUEUES as i32,
            write_queue_nums: QUEUES as i32,
            perm: 6,
            topic_filter_type: Some("SINGLE_TAG".into()),
            topic_sys_flag: 0,
            order: false,
            attributes: None,
            force: false,
        });
        if let Err(violation) = self.ask(index, request).await {
            self.world.violated(violation);
        }
    }

    /// Sends an admin request to a broker's master, and retries until it responds. An error response is a violation.
    pub async fn ask(&self, index: usize, command: Command) -> Result<Command, Violation> {
        let address = format!("{}:{BROKER_PORT}", self.world.ip(self.brokers[index]));
        let mut remote = Remote::new(self.world.env(self.admin), address);
        let deadline = self.world.now() + START_LIMIT;
        while self.world.now() < deadline {
            match remote.call(command.clone(), Duration::from_secs(3)).await {
                Ok(answer) if answer.code == response::SUCCESS => return Ok(answer),
                // The first master of a new replica group rejects new users until it has fetched those of the other
                // groups.
                Ok(answer) if answer.remark.as_ref().is_some_and(|remark| remark.contains("has yet to learn")) => {
                    self.world.sleep(Duration::from_millis(50)).await;
                }
                Ok(answer) => {
                    let finding = format!("request {}: code {} {:?}", command.code, answer.code, answer.remark);
                    return Err(Violation::new("an administrator's request is carried out", finding));
                }
                Err(_) => self.world.sleep(Duration::from_millis(50)).await,
            }
        }
        Err(Violation::new("a broker starts", "it does not answer"))
    }

    /// Sends a pull from the admin machine, and retries on errors. Returns `None` if there are no further messages, or
    /// the topic does not exist.
    pub async fn read(&self, index: usize, pull: Command) -> Result<Option<Command>, Violation> {
        let address = format!("{}:{BROKER_PORT}", self.world.ip(self.brokers[index]));
        let mut remote = Remote::new(self.world.env(self.admin), address);
        let deadline = self.world.now() + START_LIMIT;
        while self.world.now() < deadline {
            match remote.call(pull.clone(), Duration::from_secs(3)).await {
                Ok(answer) if answer.code == response::SUCCESS => return Ok(Some(answer)),
                Ok(answer) if [response::PULL_NOT_FOUND, response::TOPIC_NOT_EXIST].contains(&answer.code) => {
                    return Ok(None);
                }
                Ok(_) | Err(_) => self.world.sleep(Duration::from_millis(50)).await,
            }
        }
        Err(Violation::new("queues can be read", "a broker does not answer a pull"))
    }

    /// Every queue of the topic.
    pub fn queues(&self) -> Vec<Queue> {
        (0..self.brokers.len()).flat_map(|index| self.queues_of(index)).collect()
    }

    /// The topic's queues at one broker.
    pub fn queues_of(&self, index: usize) -> Vec<Queue> {
        (0..QUEUES).map(|id| Queue::new(&self.broker_name(index), TOPIC, id)).collect()
    }

    /// The queues of a consumer group's retry topic, one per broker.
    pub fn retry_queues(&self, group: &str) -> Vec<Queue> {
        let topic = format!("%RETRY%{group}");
        (0..self.brokers.len()).map(|index| Queue::new(&self.broker_name(index), &topic, 0)).collect()
    }

    /// The machine names of the masters and slaves in one NameServer's route for the topic. Returns `None` if the
    /// request fails.
    pub async fn brokers_known_to(&self, nameserver: usize) -> Option<Vec<String>> {
        let address = self.nameserver_addresses()[nameserver].clone();
        let at = |node: &NodeId| (format!("{}:{BROKER_PORT}", self.world.ip(*node)), self.world.name(*node));
        let machines: BTreeMap<String, String> = self.members().iter().map(at).collect();
        let members = |data: BrokerData| -> Vec<String> {
            data.broker_addrs.into_values().map(|at| machines.get(&at).cloned().unwrap_or(at)).collect()
        };
        let known = match Routes::new(self.world.env(self.admin), &[address]).route(TOPIC).await {
            Ok(route) => Some(route.broker_datas.into_iter().flat_map(members).collect()),
            Err(ClientError::NoRoute) => Some(Vec::new()),
            Err(_) => None,
        };
        if let Some(known) = &known {
            let known = known.iter().map(|broker| broker.as_str().into()).collect();
            self.world.history().add(self.admin, Event::Route(format!("ns-{nameserver}").as_str().into(), known));
        }
        known
    }

    /// Reads all queues from their beginning, so that the history records which messages are finally stored.
    pub async fn find_all(&self) {
        for queue in self.queues() {
            if let Err(error) = self.find(queue.clone()).await {
                self.world.violated(Violation::new("queues can be read", format!("{queue}: {error:?}")));
            }
        }
        for queue in self.groups.iter().flat_map(|group| self.retry_queues(group)) {
            match self.find(queue.clone()).await {
                // Without a route, no message was sent back to this retry topic, or the topic is lost, which a checker
                // reports.
                Ok(()) | Err(ClientError::NoRoute) => {}
                Err(error) => {
                    self.world.violated(Violation::new("queues can be read", format!("{queue}: {error:?}")));
                }
            }
        }
        if let Err(violation) = self.look_up().await {
            self.world.violated_too(violation);
        }
    }

    /// Checks that some messages of each queue can also be found by key, id and time.
    async fn look_up(&self) -> Result<(), Violation> {
        let mut random = self.world.random("look up");
        for (index, broker) in self.brokers.iter().enumerate() {
            let mut seeker = Seeker::new(&self.world, self.admin, *broker);
            for queue in self.queues_of(index) {
                seeker.find_some(&queue, &mut random).await?;
            }
        }
        Ok(())
    }

    async fn find(&self, queue: Queue) -> Result<(), ClientError> {
        let world = self.world.clone();
        let nameservers = self.nameserver_addresses();
        Consumer::new(world, self.admin, &nameservers, queue, AUDITORS).find_all().await
    }
}

fn run_nameserver(world: &World, node: NodeId, settings: NameServerSettings) {
    let env = world.env(node);
    let world = world.clone();
    let address = SocketAddr::new(world.ip(node).into(), NAMESERVER_PORT);
    world.clone().spawn(node, async move {
        let start = async {
            let mut secured = BrokerSettings::default();
            security::apply(&world, node, &mut secured)?;
            NameServerHandle::start(
                &env,
                settings,
                &secured.security,
                address,
                Path::new("/data/nameserver"),
                Beside::default(),
            )
            .await
        };
        match start.await {
            Ok(_running) => {
                world.note(node, What::NameserverServes, &[], "");
                pending().await
            }
            Err(error) => ended(&world, node, Violation::new("a NameServer starts", format!("{error:#}"))),
        }
    });
}

/// Runs a broker. The broker must start, whatever happened to its store before, and keep running until it is asked to
/// stop.
fn run_broker(world: &World, node: NodeId, settings: BrokerSettings) {
    let env = crate::ledger::watch(world, node, &settings.config);
    let world = world.clone();
    let address = SocketAddr::new(world.ip(node).into(), BROKER_PORT);
    let (stop, asked_to_stop) = oneshot::channel();
    world.can_be_stopped(node, stop);
    world.clone().spawn(node, async move {
        let settings = match with_changes(&world, node, &env, settings) {
            Ok(settings) => settings,
            Err(error) => return ended(&world, node, Violation::new("a broker starts", format!("{error:#}"))),
        };
        let running = match BrokerHandle::start(&env, settings, address, None).await {
            Ok(running) => running,
            Err(error) => return ended(&world, node, Violation::new("a broker starts", format!("{error:#}"))),
        };
        world.set_pop_probe(node, running.pop_probe());
        world.note(node, What::BrokerServes, &[], "");
        world.history().add(node, Event::Up(world.name(node).as_str().into()));
        if let Some(reason) = failure_before_stop(&running, asked_to_stop).await {
            return ended(&world, node, Violation::new("a broker keeps running", reason));
        }
        match running.stop(STOP_LIMIT).await {
            Ok(()) => world.stopped(node),
            Err(error) => {
                let violation = Violation::new("a broker stops cleanly", format!("{error:#}"));
                ended(&world, node, violation);
            }
        }
    });
}

/// Applies the settings that admin requests saved during the broker's earlier runs, as `metaq` does at a start. The
/// caller's role and broker id are kept.
fn with_changes(world: &World, node: NodeId, env: &Env, mut changed: BrokerSettings) -> anyhow::Result<BrokerSettings> {
    let config = &changed.config;
    let text = SettingsFile::read_if_there(&*env.disk, &config.settings_path())?;
    let broker_role = config.broker_role;
    let broker_id = config.broker_id;
    security::apply(world, node, &mut changed)?;
    changed.apply(&text)?;
    changed.config.broker_role = broker_role;
    changed.config.broker_id = broker_id;
    Ok(changed)
}

/// Waits until the broker fails or is asked to stop. Returns the reason of the failure, or `None` for a stop.
pub(crate) async fn failure_before_stop(
    running: &BrokerHandle,
    asked_to_stop: oneshot::Receiver<()>,
) -> Option<String> {
    match select(asked_to_stop, Box::pin(running.failed())).await {
        Either::Left(_) => None,
        Either::Right((reason, _)) => Some(reason),
    }
}

/// Handles a process that exited by itself. The exit is a violation unless a disk fault excuses it, in which case the
/// process is restarted. A disk that has ignored fsyncs is wiped first.
pub(crate) fn ended(world: &World, node: NodeId, violation: Violation) {
    let doubted = world.disk(node).has_lied();
    if !doubted && !world.is_excused(node) {
        return world.violated(violation);
    }
    sometimes!("a process that may fail ended by itself");
    world.note(node, What::Ended, &[], &violation.to_string());
    let incarnation = world.incarnation(node);
    let same = move |world: &World| world.incarnation(node) == incarnation && world.is_alive(node);
    world.later(Duration::ZERO, move |world| {
        if same(world) {
            world.kill(node);
            if doubted {
                world.disk(node).wipe();
            }
            world.later(RESTART_PAUSE, move |world| world.boot(node));
        }
    });
}
