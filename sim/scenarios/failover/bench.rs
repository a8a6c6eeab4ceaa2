//! A cluster whose masters are elected, with all checkers on. [`play`] shows the course of a run.

use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use metaq::actors::failover::{FailoverStatus, Phase};
use metaq::proto::controller::Group;

use super::checkers::{Watch, LIVELY};
use super::machines::Machines;
use crate::checkers::Violation;
use crate::cluster::{Cluster, BROKER_PORT, HA_PORT};
use crate::plan::{Layout, Plan};
use crate::scenarios::Verdict;
use crate::stage::begin_faults;
use crate::workload::Workload;
use crate::world::{NodeId, World};

/// How often the bench looks at the members.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(50);
/// For the first election, and for a group to become whole after faults.
pub const WHOLE_WITHIN: Duration = Duration::from_secs(30);

/// Cheap to clone.
#[derive(Clone)]
pub struct Bench(Arc<Parts>);

/// What a [`Bench`] consists of.
pub struct Parts {
    pub world: World,
    pub plan: Arc<Plan>,
    /// The machines of each broker.
    pub members: Vec<Vec<NodeId>>,
    /// The machines of the first controllers.
    pub controllers: Vec<NodeId>,
    /// Its `brokers` are the first members, whatever their role.
    pub(super) clients: Cluster,
    machines: Mutex<Machines>,
    watch: Mutex<Watch>,
    /// Faults of several steps that are under way, and the turn of those that restart everything.
    pub(super) procedures: AtomicUsize,
    pub(super) turn: tokio::sync::Mutex<()>,
}

impl std::ops::Deref for Bench {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

/// Plays a plan that needs no code of its own.
pub async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let bench = Bench::start(&world, &plan).await?;
    let workload = bench.begin();
    bench.heal(&workload).await?;
    bench.judge(&workload).await
}

impl Bench {
    /// Starts all servers, waits until each group is whole, and makes the topic.
    pub async fn start(world: &World, plan: &Arc<Plan>) -> Result<Bench, Violation> {
        let bench = Bench::new(world, plan);
        bench.servers().into_iter().for_each(|node| bench.launch(node));
        bench.become_whole().await?;
        for broker in 0..plan.brokers {
            bench.cluster().make_topic(broker).await;
        }
        bench.routes_name_masters().await?;
        Ok(bench)
    }

    /// The machines and the checkers. No server runs yet.
    pub(super) fn new(world: &World, plan: &Arc<Plan>) -> Bench {
        let machine = |name: &String| world.find(name).unwrap_or_else(|| world.add_node(name));
        let members: Vec<Vec<NodeId>> =
            (0..plan.brokers).map(|broker| plan.members_of(broker).iter().map(machine).collect()).collect();
        let controllers: Vec<NodeId> = plan.roster().nameservers.iter().map(machine).collect();
        let firsts = members.iter().map(|members| members[0]).collect();
        let bench = Bench(Arc::new(Parts {
            world: world.clone(),
            plan: plan.clone(),
            clients: Cluster::seen(world, plan, controllers.clone(), firsts),
            watch: Mutex::new(Watch::new(members.len())),
            members,
            controllers,
            machines: Mutex::default(),
            procedures: AtomicUsize::new(0),
            turn: tokio::sync::Mutex::new(()),
        }));
        let by_hand = bench.layout().by_hand;
        let peers = if by_hand { Vec::new() } else { bench.nameservers() };
        bench.machines().peers = bench.controllers.iter().map(|node| (*node, peers.clone())).collect();
        bench.machines().flagged = bench.members.concat().into_iter().filter(|_| !by_hand).collect();
        world.set_operator(Arc::new(bench.clone()));
        world.network().exempt_from_frame_rules(HA_PORT);
        bench.start_watching();
        bench
    }

    /// Starts the plan's clients and faults.
    pub fn begin(&self) -> Workload {
        self.watch().elections = 0;
        let workload = Workload::start(&self.clients, &self.plan);
        begin_faults(&self.world, &self.plan);
        workload
    }

    /// The cluster for helpers of other subjects. Its `brokers` are the masters of this moment.
    pub fn cluster(&self) -> Cluster {
        let mut cluster = self.clients.clone();
        for (broker, node) in cluster.brokers.iter_mut().enumerate() {
            *node = self.master(broker).unwrap_or(*node);
        }
        cluster
    }

    /// The addresses of the NameServers.
    pub fn nameservers(&self) -> Vec<String> {
        self.clients.nameserver_addresses()
    }

    /// Where a member listens for clients.
    pub fn address(&self, node: NodeId) -> String {
        format!("{}:{BROKER_PORT}", self.world.ip(node))
    }

    /// The newest version of a broker's group that a controller has applied.
    pub fn group(&self, broker: usize) -> Option<Arc<Group>> {
        self.watch().groups[broker].newest.clone()
    }

    /// The machine that won a broker's last election, also if it has died since.
    pub fn master(&self, broker: usize) -> Option<NodeId> {
        let group = self.group(broker)?;
        self.machine_of(&group, group.elected)
    }

    /// Elections since [`Bench::begin`].
    pub fn elections(&self) -> u64 {
        self.watch().elections
    }

    /// What a running member says of itself.
    pub fn status(&self, node: NodeId) -> Option<FailoverStatus> {
        self.broker(node)?.failover_status()
    }

    /// What the machines run. A change holds from a machine's next start on.
    pub fn machines(&self) -> MutexGuard<'_, Machines> {
        self.machines.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until every living member is trusted or follows as a learner, and each group's master takes sends.
    pub async fn become_whole(&self) -> Verdict {
        self.wait(WHOLE_WITHIN, LIVELY, || (0..self.members.len()).try_for_each(|broker| self.is_whole(broker))).await
    }

    /// Waits until `check` passes. After `limit`, its last objection is a finding of `checker`.
    pub async fn wait(
        &self,
        limit: Duration,
        checker: &'static str,
        check: impl Fn() -> Result<(), String>,
    ) -> Verdict {
        let deadline = self.world.now() + limit;
        while let Err(finding) = check() {
            if self.world.now() > deadline {
                return Err(Violation::new(checker, format!("after {} s, {finding}", limit.as_secs())));
            }
            self.world.sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    pub(super) fn is_whole(&self, broker: usize) -> Result<(), String> {
        let living = self.members[broker].iter().copied().filter(|node| self.world.is_alive(*node));
        let mut has_master = false;
        for node in living {
            let name = || self.world.name(node);
            let running = self.broker(node).ok_or_else(|| format!("{} has not started", name()))?;
            let Some(FailoverStatus { standing, .. }) = running.failover_status() else {
                has_master = true;
                continue;
            };
            let group = self.group(broker).ok_or("the controllers do not know the group")?;
            let is_current = standing.group.as_ref().is_some_and(|seen| seen.version == group.version);
            let is_in = standing.id.is_some_and(|id| group.trusts(id) || self.is_learner(node));
            if !(is_current && is_in && matches!(standing.phase, Phase::Master | Phase::Slave)) {
                return Err(format!("{} is in the phase {:?}, and {}", name(), standing.phase, self.describe(&group)));
            }
            if group.set.iter().any(|id| self.is_gone(&group, *id)) {
                return Err(format!("a member of the set is gone, and {}", self.describe(&group)));
            }
            has_master |= standing.phase == Phase::Master;
        }
        has_master.then_some(()).ok_or_else(|| "no member is the master".to_owned())
    }

    /// Whether a member's machine is dead, or another store has taken its place there.
    pub(super) fn is_gone(&self, group: &Group, id: u64) -> bool {
        let is_replaced = |node| self.status(node).and_then(|status| status.standing.id).is_some_and(|own| own != id);
        self.machine_of(group, id).is_none_or(|node| !self.world.is_alive(node) || is_replaced(node))
    }

    /// A version of a group in words.
    pub(super) fn describe(&self, group: &Group) -> String {
        let name = |id: u64| {
            let machine = self.machine_of(group, id).map_or("?".to_owned(), |node| self.world.name(node));
            format!("{id} ({machine}{})", if group.doubted.contains(&id) { ", doubted" } else { "" })
        };
        let (master, set): (_, Vec<_>) =
            (group.master.map_or("none".to_owned(), name), group.set.iter().copied().map(name).collect());
        let (version, epoch, manual) = (group.version, group.epoch, if group.manual { ", by hand" } else { "" });
        format!("version {version} has epoch {epoch}, master {master}, set [{}]{manual}", set.join(", "))
    }

    pub(super) fn machine_of(&self, group: &Group, id: u64) -> Option<NodeId> {
        let address = &group.members.get(&id)?.address;
        self.members.iter().flatten().copied().find(|node| self.address(*node) == *address)
    }

    pub(super) fn broker_of(&self, node: NodeId) -> Option<usize> {
        self.members.iter().position(|members| members.contains(&node))
    }

    pub(super) fn is_learner(&self, node: NodeId) -> bool {
        self.layout().learner && self.members[0].last() == Some(&node)
    }

    /// Controllers first.
    pub(super) fn servers(&self) -> Vec<NodeId> {
        let others = self.members.iter().flatten().filter(|node| !self.controllers.contains(node));
        self.controllers.iter().chain(others).copied().collect()
    }

    pub(super) fn layout(&self) -> &Layout {
        self.plan.failover.as_ref().expect("the scenario has called Draft::failover")
    }

    pub(super) fn watch(&self) -> MutexGuard<'_, Watch> {
        self.watch.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
