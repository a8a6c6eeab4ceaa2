//! Machines that run as `metaq up --peers --groups` does, with its folders and its order of starts.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::select_all;
use futures::FutureExt;
use metaq::actors::broker::BrokerHandle;
use metaq::actors::failover::Phase;
use metaq::config::broker::BrokerSettings;
use metaq::config::controller::ControllerConfig;
use metaq::env::Env;

use crate::cluster::{BROKER_PORT, NAMESERVER_PORT};
use crate::plan::{broker_name, Plan};
use crate::random::SimRng;
use crate::security;
use crate::world::{NodeId, World};

pub const GROUPS: usize = 2;
pub const DATA: &str = "/data/node";
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What the machines are told, and what they have shown.
#[derive(Default)]
pub struct Board {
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
    plan: Arc<Plan>,
    board: Arc<Mutex<Board>>,
}

impl Nodes {
    pub fn new(world: &World, plan: &Arc<Plan>) -> Nodes {
        Nodes { world: world.clone(), plan: plan.clone(), board: Arc::default() }
    }

    pub fn board(&self) -> MutexGuard<'_, Board> {
        self.board.lock().expect("no holder panics")
    }

    /// Adds a machine that is switched off.
    pub fn add(&self, name: &str) -> NodeId {
        let node = self.world.add_node(name);
        let own = self.clone();
        self.world.set_program(node, move |world| drop(world.spawn(node, own.clone().run(node))));
        self.world.kill(node);
        node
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

    async fn run(self, node: NodeId) {
        let reason = self.serve(node).await.unwrap_or_else(|error| format!("{error:#}"));
        self.world.note(node, "ended", &[], &reason);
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
        let mut controller = ControllerConfig::default();
        controller.set("controllerPeers", &peers)?;
        let settings = (0..GROUPS).map(|group| self.settings(node, group, &peers)).collect::<Result<Vec<_>, _>>()?;
        let address = SocketAddr::new(self.world.ip(node).into(), NAMESERVER_PORT);
        let env = self.env(node, "controller");
        let of_nameserver = self.plan.nameserver_config()?;
        let (_nameserver, opening) =
            metaq::start_nameserver(&env, of_nameserver, &controller, address, Path::new(DATA), &settings).await?;

        let opens_in = self.board().opens_in.get(&node).copied().unwrap_or_default();
        env.clock.sleep(opens_in).await;
        let mut members = Vec::new();
        for (group, settings) in settings.into_iter().enumerate() {
            let env = self.env(node, &broker_name(group));
            members.push(BrokerHandle::start_with(&env, settings, self.address(node, group)).await?);
        }
        opening.hand_over(&members);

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

    fn settings(&self, node: NodeId, group: usize, peers: &str) -> anyhow::Result<BrokerSettings> {
        let mut settings = BrokerSettings::from(self.plan.config()?);
        settings.config.broker_name = broker_name(group);
        peers.clone_into(&mut settings.config.namesrv_addr);
        settings.config.store_path_root_dir = store(group).display().to_string();
        security::apply(&self.world, node, &mut settings)?;
        settings.apply("enableFailover=true\ngrpcServerPort=0")?;
        Ok(settings)
    }
}

pub fn store(group: usize) -> PathBuf {
    match group {
        0 => PathBuf::from(DATA),
        _ => Path::new(DATA).join(format!("group-{}", group + 1)),
    }
}
