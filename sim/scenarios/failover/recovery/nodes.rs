//! Machines that run as `metaq up --peers --groups` does, with its folders and its order of starts.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::select_all;
use metaq::actors::failover::Phase;
use metaq::actors::nameserver::Beside;
use metaq::config::broker::BrokerSettings;
use metaq::env::Env;
use metaq::server::BrokerHandle;
use metaq::server::recovery::Recovery;
use parking_lot::{Mutex, MutexGuard};
use serde_json::Value;

use crate::kit::operator::Operator;
use crate::plan::{Plan, broker_name};
use crate::random::SimRng;
use crate::security;
use crate::trace::What;
use crate::well_known::{BROKER_PORT, NAMESERVER_PORT};
use crate::world::{NodeId, World};

pub const GROUPS: usize = 2;
pub const DATA: &str = crate::standby::DATA;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What the machines are told, and what they have shown.
#[derive(Default)]
pub struct Board {
    /// The `--groups` of each start.
    pub groups: usize,
    /// By machine: its `--peers`.
    pub peers: BTreeMap<NodeId, Vec<NodeId>>,
    /// By machine: how long its first store takes to open.
    pub opens_in: BTreeMap<NodeId, Duration>,
    /// By machine: why its process has ended by itself.
    pub exits: BTreeMap<NodeId, String>,
    /// By replica group: the machines that were elected, in that order.
    pub masters: [Vec<NodeId>; GROUPS],
}

#[derive(Clone)]
pub struct Nodes {
    pub world: World,
    /// The broker names.
    pub names: [String; GROUPS],
    plan: Arc<Plan>,
    board: Arc<Mutex<Board>>,
}

impl Nodes {
    pub fn new(world: &World, plan: &Arc<Plan>) -> Nodes {
        let board = Arc::new(Mutex::new(Board { groups: GROUPS, ..Board::default() }));
        Nodes { world: world.clone(), names: std::array::from_fn(broker_name), plan: plan.clone(), board }
    }

    /// With the broker names of `metaq up`, by which a take-over finds each store's folder.
    pub fn as_up(world: &World, plan: &Arc<Plan>, groups: usize) -> Nodes {
        let nodes = Nodes { names: ["broker-a", "broker-b"].map(str::to_owned), ..Nodes::new(world, plan) };
        nodes.board().groups = groups;
        nodes
    }

    pub fn board(&self) -> MutexGuard<'_, Board> {
        self.board.lock()
    }

    /// Adds a machine that is switched off.
    pub fn add(&self, name: &str) -> NodeId {
        let node = self.world.add_node(name);
        self.install(node);
        self.world.kill(node);
        node
    }

    /// Makes a machine one of these from its next start on.
    pub fn install(&self, node: NodeId) {
        let own = self.clone();
        self.world.set_program(node, move |world| drop(world.spawn(node, own.clone().run(node))));
    }

    pub fn start(&self, node: NodeId, peers: &[NodeId]) {
        self.board().peers.insert(node, peers.to_vec());
        self.board().exits.remove(&node);
        self.world.boot(node);
    }

    pub fn addresses(&self, peers: &[NodeId]) -> String {
        Vec::from_iter(peers.iter().map(|node| format!("{}:{NAMESERVER_PORT}", self.world.ip(*node)))).join(";")
    }

    pub fn address(&self, node: NodeId, group: usize) -> SocketAddr {
        SocketAddr::new(self.world.ip(node).into(), BROKER_PORT + 100 * group as u16)
    }

    /// The environment of one program on a machine, with a separate random number generator.
    pub fn env(&self, node: NodeId, program: &str) -> Env {
        let mut env = self.world.env(node);
        let purpose = format!("{program} {} {}", node.0, self.world.incarnation(node));
        env.rng = Arc::new(SimRng::new(self.world.random(&purpose)));
        env
    }

    /// Runs a command of the administrator on `node`.
    pub async fn command(&self, node: NodeId, peers: &[NodeId], command: &str, words: &str) -> anyhow::Result<Value> {
        let words = Vec::from_iter(words.split_whitespace());
        Operator::new(&self.world, node, self.addresses(peers)).run_traced(command, &words).await
    }

    /// Switches a machine on, and runs `store recover` there. Returns what the folder lacks, or `None` if the command has
    /// not ended after so many `waits` for the disk. The caller has to end the process.
    pub async fn recover(&self, node: NodeId, waits: u64, serves_alone: bool) -> Option<anyhow::Result<Vec<String>>> {
        self.world.restart(node);
        let env = self.env(node, "recover");
        let (ended, outcome) = oneshot::channel();
        self.world.spawn_local(node, move || async move {
            let stores = Vec::from_iter((0..GROUPS).map(|group| (store(group), store(group).join("commitlog"))));
            let mut command = pin!(async {
                let recovery = Recovery::plan(&env, Path::new(DATA), stores)?;
                let gaps = recovery.gaps.clone();
                recovery.apply(serves_alone).await.map(|()| gaps)
            });
            let mut left = waits;
            let step = poll_fn(|context| match command.as_mut().poll(context) {
                Poll::Ready(outcome) => Poll::Ready(Some(outcome)),
                Poll::Pending if left == 0 => Poll::Ready(None),
                Poll::Pending => {
                    left -= 1;
                    Poll::Pending
                }
            });
            drop(ended.send(step.await));
            std::future::pending::<()>().await;
        });
        outcome.await.expect("the machine runs until it has reported")
    }

    async fn run(self, node: NodeId) {
        let reason = self.serve(node).await.unwrap_or_else(|error| format!("{error:#}"));
        self.world.note(node, What::Ended, &[], &reason);
        let own = self.clone();
        let incarnation = self.world.incarnation(node);
        self.world.later(Duration::ZERO, move |world| {
            if world.is_alive(node) && world.incarnation(node) == incarnation {
                world.kill(node);
                own.board().exits.insert(node, reason);
            }
        });
    }

    /// Returns the reason why a broker cannot go on.
    async fn serve(&self, node: NodeId) -> anyhow::Result<String> {
        let peers = self.addresses(&self.board().peers[&node]);
        let mut of_nameserver = self.plan.nameserver_config()?;
        of_nameserver.set("controllerPeers", &peers)?;
        let groups = self.board().groups;
        let settings = (0..groups).map(|group| self.settings(node, group, &peers)).collect::<Result<Vec<_>, _>>()?;
        let address = SocketAddr::new(self.world.ip(node).into(), NAMESERVER_PORT);
        let env = self.env(node, "controller");
        let (_nameserver, opening) = metaq::server::node::start_nameserver(
            &env,
            of_nameserver,
            address,
            Beside::default(),
            Path::new(DATA),
            &settings,
        )
        .await?;

        let opens_in = self.board().opens_in.get(&node).copied().unwrap_or_default();
        env.clock.sleep(opens_in).await;
        let mut members = Vec::new();
        for (group, settings) in settings.into_iter().enumerate() {
            let env = self.env(node, &self.names[group]);
            members.push(BrokerHandle::start(&env, settings, self.address(node, group), None).await?);
        }
        opening.hand_over_to(members.iter().map(BrokerHandle::node));

        let watching = async {
            loop {
                self.note_masters(node, &members);
                env.clock.sleep(POLL_INTERVAL).await;
            }
        };
        let failures = members.iter().map(|member| member.failed().boxed());
        let (reason, ..) = select_all(failures.chain([watching.boxed()])).await;
        Ok(reason)
    }

    fn note_masters(&self, node: NodeId, members: &[BrokerHandle]) {
        for (member, masters) in members.iter().zip(&mut self.board().masters) {
            let phase = member.failover_status().map(|status| status.standing.phase);
            if matches!(phase, Some(Phase::Promoting | Phase::Master)) && masters.last() != Some(&node) {
                masters.push(node);
            }
        }
    }

    pub fn settings(&self, node: NodeId, group: usize, peers: &str) -> anyhow::Result<BrokerSettings> {
        let mut settings = BrokerSettings::from(self.plan.config()?);
        settings.config.broker_name.clone_from(&self.names[group]);
        peers.clone_into(&mut settings.config.namesrv_addr);
        settings.config.store_path_root_dir = store(group).display().to_string();
        security::apply(&self.world, node, &mut settings)?;
        settings.apply("enableFailover=true\ngrpcServerPort=0")?;
        settings.apply(&crate::settings::tier_settings(&self.plan))?;
        Ok(settings)
    }
}

pub fn store(group: usize) -> PathBuf {
    match group {
        0 => PathBuf::from(DATA),
        _ => Path::new(DATA).join(format!("group-{}", group + 1)),
    }
}
