//! The processes of a cluster with automatic failover: NameServers with controllers, members, or both in one.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Weak};

use futures::channel::oneshot;
use metaq::actors::controller::Observer;
use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::actors::settings_file::SettingsFile;
use metaq::config::broker::{BrokerConfig, BrokerRole, BrokerSettings};
use metaq::env::Env;
use metaq::server::BrokerHandle;

use crate::checkers::Violation;
use crate::cluster::{STOP_LIMIT, ended, failure_before_stop};
use crate::history::Event;
use crate::security;
use crate::stage::Stage;
use crate::trace::What;
use crate::well_known::{BROKER_PORT, NAMESERVER_PORT};
use crate::world::{NodeId, Verdict};

/// A NameServer's data folder. The files of its controller are in the subfolder `controller/`.
pub const NAMESERVER_DATA: &str = "/data/nameserver";

/// The configuration for each machine's next start, and the brokers that run now.
#[derive(Default)]
pub struct Machines {
    /// The machines that run a NameServer, each with its `--peers`. An empty list means no controller.
    pub peers: BTreeMap<NodeId, Vec<String>>,
    /// The members that start with `--failover`.
    pub flagged: BTreeSet<NodeId>,
    /// The members that start without `mappedFileSizeCommitLog`.
    pub without_segment_size: BTreeSet<NodeId>,
    /// The brokers that were started, each with the incarnation number of its process.
    pub(crate) brokers: BTreeMap<NodeId, (u64, Weak<BrokerHandle>)>,
}

impl Stage {
    /// Installs a machine's program (NameServer, broker or both), and starts it.
    pub fn launch(&self, node: NodeId) {
        let stage = self.clone();
        self.world.set_program(node, move |_| stage.run(node));
        self.world.run_program(node);
    }

    /// Starts the servers of `original` on the machine `twin`, under the original's address and unseen by the checkers. The
    /// result is why the broker has given up.
    pub(crate) fn launch_twin(&self, twin: NodeId, original: NodeId) -> oneshot::Receiver<String> {
        let stage = self.clone();
        let (ended, why) = oneshot::channel();
        let run = async move {
            let world = &stage.world;
            let peers = stage.machines().peers.get(&original).cloned();
            let _nameserver = match peers {
                Some(peers) => Some(stage.start_nameserver(twin, &peers, Arc::new(drop)).await?),
                None => None,
            };
            let env = world.env(twin);
            let mut settings = stage.settings_of(original, &env, stage.config_of(original).expect("it is a member"))?;
            settings.apply(&format!("brokerIP1={}", world.ip(original)))?;
            let address = SocketAddr::new(world.ip(twin).into(), BROKER_PORT);
            anyhow::Ok(BrokerHandle::start(&env, settings, address, None).await?.failed().await)
        };
        self.world.spawn(twin, async move { drop(ended.send(run.await.unwrap_or_else(|error| format!("{error:#}")))) });
        why
    }

    /// The broker that runs on a machine, unless it was asked to stop. Do not hold the handle across an `await`.
    pub fn broker(&self, node: NodeId) -> Option<Arc<BrokerHandle>> {
        let (life, broker) = self.machines().brokers.get(&node)?.clone();
        broker.upgrade().filter(|_| self.world.is_alive(node) && self.world.incarnation(node) == life)
    }

    fn run(&self, node: NodeId) {
        let stage = self.clone();
        let world = &self.world;
        let config = self.config_of(node);
        let member = config.map(|config| {
            // With automatic failover, any member may truncate its log. The ledger, which checks a broker's disk calls,
            // allows truncation only for slaves, so tell it that each member is a slave.
            let mut tapped = config.clone();
            tapped.broker_role = BrokerRole::Slave;
            (crate::ledger::watch(world, node, &tapped), config)
        });
        let (stop, asked_to_stop) = oneshot::channel();
        world.can_be_stopped(node, stop);
        world.spawn(node, async move {
            match stage.serve(node, member, asked_to_stop).await {
                Ok(()) => stage.world.stopped(node),
                Err(violation) => ended(&stage.world, node, violation),
            }
        });
    }

    /// Runs a machine's servers as `metaq up` does: the NameServer starts first and stops last.
    async fn serve(&self, node: NodeId, member: Option<(Env, BrokerConfig)>, stop: oneshot::Receiver<()>) -> Verdict {
        let peers = self.machines().peers.get(&node).cloned();
        let stage = self.clone();
        let observer = Arc::new(move |observation| stage.observe(node, observation));
        let nameserver = match peers {
            Some(peers) => {
                Some(self.start_nameserver(node, &peers, observer).await.map_err(failed("a NameServer starts"))?)
            }
            None => None,
        };
        match member {
            Some((env, config)) => self.serve_as_member(node, &env, config, stop).await?,
            None => drop(stop.await),
        }
        if let Some(nameserver) = nameserver {
            nameserver.stop().await;
        }
        Ok(())
    }

    async fn start_nameserver(
        &self,
        node: NodeId,
        peers: &[String],
        observer: Observer,
    ) -> anyhow::Result<NameServerHandle> {
        let mut settings = self.plan.nameserver_config()?;
        if !peers.is_empty() {
            settings.set("controllerPeers", &peers.join(";"))?;
            self.layout().controllers.iter().try_for_each(|(key, value)| settings.set(key, value))?;
        }
        // Give the controller a separate random stream, or it would draw the same numbers as the broker on this
        // machine.
        let mut env = self.world.env(node);
        let purpose = format!("controller {} {}", node.0, self.world.incarnation(node));
        env.rng = Arc::new(crate::random::SimRng::new(self.world.random(&purpose)));
        let address = SocketAddr::new(self.world.ip(node).into(), NAMESERVER_PORT);
        let mut secured = BrokerSettings::default();
        let data = Path::new(NAMESERVER_DATA);
        security::apply(&self.world, node, &mut secured)?;
        let mut beside = Beside::default();
        beside.observer = Some(observer);
        let running = NameServerHandle::start(&env, settings, &secured.security, address, data, beside).await?;
        self.world.note(node, What::NameserverServes, &[], "");
        Ok(running)
    }

    async fn serve_as_member(
        &self,
        node: NodeId,
        env: &Env,
        config: BrokerConfig,
        stop: oneshot::Receiver<()>,
    ) -> Verdict {
        let world = &self.world;
        let settings = self.settings_of(node, env, config).map_err(failed("a broker starts"))?;
        let address = SocketAddr::new(world.ip(node).into(), BROKER_PORT);
        let running = BrokerHandle::start(env, settings, address, None).await.map_err(failed("a broker starts"))?;
        let running = Arc::new(running);
        self.machines().brokers.insert(node, (world.incarnation(node), Arc::downgrade(&running)));
        world.set_pop_probe(node, running.pop_probe());
        world.note(node, What::BrokerServes, &[], "");
        world.history().add(node, Event::Up(world.name(node).as_str().into()));
        if let Some(reason) = failure_before_stop(&running, stop).await {
            return Err(Violation::new("a broker keeps running", reason));
        }
        let running = Arc::into_inner(running).expect("nobody keeps a broker over an await");
        running.stop(STOP_LIMIT).await.map_err(failed("a broker stops cleanly"))
    }

    /// The broker configuration of a machine, or `None` if it runs no broker.
    fn config_of(&self, node: NodeId) -> Option<BrokerConfig> {
        let broker = self.broker_of(node)?;
        let mut config = self.clients.config_of(broker);
        if self.layout().by_hand {
            config.broker_id = self.members[broker].iter().position(|member| *member == node)? as u64;
            config.broker_role = if config.broker_id == 0 { BrokerRole::SyncMaster } else { BrokerRole::Slave };
        }
        Some(config)
    }

    fn settings_of(&self, node: NodeId, env: &Env, config: BrokerConfig) -> anyhow::Result<BrokerSettings> {
        let saved = SettingsFile::read_if_there(&*env.disk, &config.settings_path())?;
        let mut settings = self.clients.settings_from(config);
        if self.machines().without_segment_size.contains(&node) {
            settings.config.mapped_file_size_commit_log = BrokerConfig::default().mapped_file_size_commit_log;
        }
        security::apply(&self.world, node, &mut settings)?;
        settings.apply(&saved)?;
        let is_flagged = self.machines().flagged.contains(&node);
        settings.apply(&format!("enableFailover={is_flagged}\nasyncLearner={}", self.is_learner(node)))?;
        for (key, value) in &self.layout().members {
            settings.apply(&format!("{key}={value}"))?;
        }
        Ok(settings)
    }
}

fn failed(checker: &'static str) -> impl Fn(anyhow::Error) -> Violation {
    move |error| Violation::new(checker, format!("{error:#}"))
}
