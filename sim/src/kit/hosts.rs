//! Three machines as `metaq up --peers --groups` runs them: each has a NameServer, a controller, and a member of every group.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, select};
use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::client::ClientOptions;
use metaq::config::broker::BrokerSettings;
use metaq::env::Env;
use metaq::server::BrokerHandle;
use metaq::server::HealthProbe;
use parking_lot::{Mutex, MutexGuard};

use crate::checkers::Violation;
use crate::cluster::STOP_LIMIT;
use crate::kit::operator::Operator;
use crate::plan::{Plan, broker_name};
use crate::random::SimRng;
use crate::security;
use crate::well_known::{BROKER_PORT, GRPC_PORT, NAMESERVER_PORT};
use crate::world::{NodeId, World};

pub(crate) const GROUPS: usize = 3;
const RUNS: &str = "a server keeps running";
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The desired state of one replica group's members on the three machines.
#[derive(Clone, Copy, Default)]
pub(crate) struct DesiredState {
    pub runs: bool,
    /// Increases each time that the broker name is reused, so that its members get new folders.
    pub generation: u32,
    /// The one machine, if any, on which the group's member is stopped.
    pub stopped_at: Option<NodeId>,
    pub service_address: Option<SocketAddr>,
}

#[derive(Clone)]
pub(crate) struct Hosts {
    pub world: World,
    pub nodes: Vec<NodeId>,
    plan: Arc<Plan>,
    wanted: Arc<Mutex<[DesiredState; GROUPS]>>,
    /// By machine and replica group: the health probe of the member that was started last.
    probes: Arc<Mutex<BTreeMap<(NodeId, usize), HealthProbe>>>,
}

impl Hosts {
    /// Starts the machines with their NameServers and controllers, but no replica group yet.
    pub fn start(world: &World, plan: &Arc<Plan>) -> Hosts {
        let nodes = (0..3).map(|index| world.add_node(&format!("host-{index}"))).collect();
        let hosts =
            Hosts { world: world.clone(), nodes, plan: plan.clone(), wanted: Arc::default(), probes: Arc::default() };
        for node in hosts.nodes.clone() {
            let own = hosts.clone();
            world.set_program(node, move |_| own.run(node));
            world.run_program(node);
        }
        hosts
    }

    pub fn wanted(&self) -> MutexGuard<'_, [DesiredState; GROUPS]> {
        self.wanted.lock()
    }

    pub fn probe(&self, node: NodeId, group: usize) -> Option<HealthProbe> {
        self.probes.lock().get(&(node, group)).cloned()
    }

    pub fn nameservers(&self) -> String {
        Vec::from_iter(self.nodes.iter().map(|node| format!("{}:{NAMESERVER_PORT}", self.world.ip(*node)))).join(";")
    }

    /// Where a machine's member of a group listens.
    pub fn address(&self, node: NodeId, group: usize) -> SocketAddr {
        SocketAddr::new(self.world.ip(node).into(), BROKER_PORT + 100 * group as u16)
    }

    /// The NameServer addresses and client options with which the administrator connects.
    pub fn connection(&self) -> (String, ClientOptions) {
        (self.nameservers(), security::admin_options())
    }

    /// The administrator on `node`.
    pub fn operator(&self, node: NodeId) -> Operator {
        Operator::new(&self.world, node, self.nameservers())
    }

    fn run(&self, node: NodeId) {
        let report = |world: World| {
            move |outcome: anyhow::Result<()>| {
                if let Err(error) = outcome {
                    world.violated(Violation::new(RUNS, format!("{error:#}")));
                }
            }
        };
        self.world.spawn(node, self.clone().serve_names(node).map(report(self.world.clone())));
        for group in 0..GROUPS {
            self.world.spawn(node, self.clone().keep_member(node, group).map(report(self.world.clone())));
        }
    }

    /// The environment of one server on a machine, with a separate random number generator.
    fn env(&self, node: NodeId, server: &str) -> Env {
        let mut env = self.world.env(node);
        let purpose = format!("{server} {} {}", node.0, self.world.incarnation(node));
        env.rng = Arc::new(SimRng::new(self.world.random(&purpose)));
        env
    }

    async fn serve_names(self, node: NodeId) -> anyhow::Result<()> {
        let mut settings = self.plan.nameserver_config()?;
        settings.set("controllerPeers", &self.nameservers())?;
        for (key, value) in self.plan.failover.iter().flat_map(|layout| &layout.controllers) {
            settings.set(key, value)?;
        }
        let mut secured = BrokerSettings::default();
        security::apply(&self.world, node, &mut secured)?;
        let address = SocketAddr::new(self.world.ip(node).into(), NAMESERVER_PORT);
        let env = self.env(node, "controller");
        let data = Path::new("/data/nameserver");
        let _running =
            NameServerHandle::start(&env, settings, &secured.security, address, data, Beside::default()).await?;
        std::future::pending().await
    }

    /// Starts and stops the broker that is this machine's member of a replica group, to match the desired state. The
    /// broker also stops by itself when an operator retires its group, that is, removes it from the cluster.
    async fn keep_member(self, node: NodeId, group: usize) -> anyhow::Result<()> {
        let env = self.env(node, &broker_name(group));
        loop {
            let runs = move |wanted: DesiredState| wanted.runs && wanted.stopped_at != Some(node);
            let generation = self.until(&env, group, runs).await.generation;
            let address = self.address(node, group);
            let member = BrokerHandle::start(&env, self.settings(node, group, generation)?, address, None).await?;
            self.probes.lock().insert((node, group), member.health_probe());
            let is_over = move |wanted: DesiredState| !runs(wanted) || wanted.generation != generation;
            let failure = match select(self.until(&env, group, is_over).boxed(), member.failed().boxed()).await {
                Either::Left(_) => None,
                Either::Right((why, _)) => Some(why),
            };
            anyhow::ensure!(
                failure.as_ref().is_none_or(|why| why.contains("retired")),
                "{}",
                failure.unwrap_or_default()
            );
            // If the broker failed because its replica group was removed from the cluster, wait for the desired state
            // to change. Watch for that during the stop, since the operator may restart the broker before it has
            // stopped.
            let restarted = async {
                if failure.is_some() {
                    self.until(&env, group, is_over).await;
                }
                anyhow::Ok(())
            };
            futures::future::try_join(member.stop(STOP_LIMIT), restarted).await?;
        }
    }

    async fn until(&self, env: &Env, group: usize, is_so: impl Fn(DesiredState) -> bool) -> DesiredState {
        loop {
            let wanted = self.wanted()[group];
            if is_so(wanted) {
                return wanted;
            }
            env.clock.sleep(POLL_INTERVAL).await;
        }
    }

    fn settings(&self, node: NodeId, group: usize, generation: u32) -> anyhow::Result<BrokerSettings> {
        let mut settings = BrokerSettings::from(self.plan.config()?);
        settings.config.broker_name = broker_name(group);
        settings.config.namesrv_addr = self.nameservers();
        settings.config.store_path_root_dir = format!("/data/group-{group}-{generation}");
        security::apply(&self.world, node, &mut settings)?;
        settings.apply(&format!("enableFailover=true\ngrpcServerPort={}", if group == 0 { GRPC_PORT } else { 0 }))?;
        if let Some(address) = self.wanted()[group].service_address {
            settings.apply(&format!("serviceAddress={address}"))?;
        }
        for (key, value) in self.plan.failover.iter().flat_map(|layout| &layout.members) {
            settings.apply(&format!("{key}={value}"))?;
        }
        Ok(settings)
    }
}
