//! Runs a cluster with automatic failover, and tracks the decisions of its controllers.

pub(crate) mod checkers;
mod ending;
pub(crate) mod machines;
mod operator;
mod standby;
mod terms;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use metaq::actors::failover::{FailoverStatus, Phase};
use metaq::proto::controller::Group;
use parking_lot::{Mutex, MutexGuard};

use self::checkers::{LIVELY, Watch};
use self::machines::Machines;
use super::Stage;
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::exemptions::Losses;
use crate::faults;
use crate::net::Quality;
use crate::plan::{Layout, Plan};
use crate::well_known::HA_PORT;
use crate::world::{NodeId, Verdict, World};

/// The interval at which the members' states are polled.
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The time limit for the first election, and for a replica group to have a master and all members in sync after
/// faults.
pub const WHOLE_WITHIN: Duration = Duration::from_secs(30);

/// The names of failover events that can trigger a fault, through [`crate::triggers::Moment::Step`].
pub mod steps {
    /// An election is applied, by the first controller to do so.
    pub const ELECTED: &str = "a master is elected";
    /// A controller applies a change that removes a member from the in-sync set.
    pub const SHRUNK: &str = "the set shrinks";
    /// A controller applies a change after which one more member is in the in-sync set and eligible for election.
    pub const EXPANDED: &str = "the set expands";
    /// A controller applies a change that records a new start of a member.
    pub const STARTED: &str = "a start is committed";
    /// A controller grants a Raft vote. In the triggered fault, the role `@here` is that controller's machine.
    pub const VOTED: &str = "a controller votes";
    /// A controller acknowledges new Raft entries to the leader. In the triggered fault, the role `@here` is that
    /// controller's machine.
    pub const STORED: &str = "a controller stores entries";
}

/// The failover state of a [`Stage`]. It stays empty in a run without controllers.
#[derive(Default)]
pub(super) struct State {
    machines: Mutex<Machines>,
    watch: Mutex<Watch>,
    /// The number of multi-step faults in progress, such as rolling restarts. `turn` serializes those that restart all
    /// servers.
    procedures: AtomicUsize,
    turn: tokio::sync::Mutex<()>,
}

impl State {
    pub(super) fn new(brokers: usize) -> State {
        State { watch: Mutex::new(Watch::new(brokers)), ..State::default() }
    }
}

impl Stage {
    /// Starts all servers, waits until each replica group has a master and all members in sync, and creates the topic.
    pub(super) async fn start_with_failover(world: &World, plan: &Arc<Plan>) -> Result<Stage, Violation> {
        let stage = Stage::new(world, plan);
        stage.watch().is_calm = plan.network == Quality::Lan;
        stage.servers().into_iter().for_each(|node| stage.launch(node));
        stage.become_whole().await?;
        stage.watch().is_calm = false;
        stage.launch_standby();
        for broker in 0..plan.brokers {
            stage.cluster().make_topic(broker).await;
        }
        stage.routes_name_masters().await?;
        Ok(stage)
    }

    /// Creates the machines and starts the checkers. No server runs yet.
    pub(crate) fn new(world: &World, plan: &Arc<Plan>) -> Stage {
        let machine = |name: &String| world.find(name).unwrap_or_else(|| world.add_node(name));
        let members: Vec<Vec<NodeId>> =
            (0..plan.brokers).map(|broker| plan.members_of(broker).iter().map(machine).collect()).collect();
        let controllers: Vec<NodeId> = plan.roster().nameservers.iter().map(machine).collect();
        let firsts = members.iter().map(|members| members[0]).collect();
        let stage = Stage::around(Cluster::seen(world, plan, controllers, firsts), plan, members);
        let by_hand = stage.layout().by_hand;
        let peers = if by_hand { Vec::new() } else { stage.nameservers() };
        stage.machines().peers = stage.controllers.iter().map(|node| (*node, peers.clone())).collect();
        stage.machines().flagged = stage.members.concat().into_iter().filter(|_| !by_hand).collect();
        world.set_roles(Arc::new(stage.clone()));
        world.network().exempt_from_frame_rules(HA_PORT);
        stage.start_watching();
        stage
    }

    /// The newest version of a replica group's state that any controller has applied.
    pub fn group(&self, broker: usize) -> Option<Arc<Group>> {
        self.watch().groups[broker].newest.clone()
    }

    /// The machine that won a replica group's last election, even if it has died since.
    pub fn master(&self, broker: usize) -> Option<NodeId> {
        let group = self.group(broker)?;
        self.machine_of(&group, group.elected)
    }

    /// The number of elections since [`Stage::begin`].
    pub fn elections(&self) -> u64 {
        self.watch().elections
    }

    /// The records that the elections so far have lost without violating a guarantee, for example because an election
    /// was forced.
    pub fn losses(&self) -> Arc<Losses> {
        self.watch().losses.clone()
    }

    /// The replica groups and periods in which a master used a clock that was days ahead. The current master is
    /// included even if the periodic check of the members' states has not seen it yet.
    pub(crate) fn wrong_clocks(&self) -> Vec<(usize, Range<Duration>)> {
        let now = self.world.now();
        let seen = self.watch().terms.of_wrong_clocks(|node, at| faults::went_days_ahead(&self.world, node, at));
        let is_wrong = |broker: &usize| faults::went_days_ahead(&self.world, self.present_master(*broker), now);
        seen.into_iter().chain((0..self.members.len()).filter(is_wrong).map(|broker| (broker, now..now))).collect()
    }

    /// The failover status that a running member reports.
    pub fn status(&self, node: NodeId) -> Option<FailoverStatus> {
        self.broker(node)?.failover_status()
    }

    /// The configuration of the machines. A change takes effect at a machine's next start.
    pub fn machines(&self) -> MutexGuard<'_, Machines> {
        self.failover.machines.lock()
    }

    /// Waits until each replica group has a master, and every running member is either an electable member of the
    /// in-sync set or a learner. Meanwhile, members whose disk failed to write back cached data are restarted, as an
    /// operator would do.
    pub async fn become_whole(&self) -> Verdict {
        let are_whole = || {
            faults::restart_after_failed_write_backs(&self.world);
            (0..self.members.len()).try_for_each(|broker| self.is_whole(broker))
        };
        self.wait(WHOLE_WITHIN, LIVELY, are_whole).await
    }

    pub(crate) fn is_whole(&self, broker: usize) -> Result<(), String> {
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

    /// Whether a member's machine is dead, or runs with another store and so under another member id.
    pub(crate) fn is_gone(&self, group: &Group, id: u64) -> bool {
        let is_replaced = |node| self.status(node).and_then(|status| status.standing.id).is_some_and(|own| own != id);
        self.machine_of(group, id).is_none_or(|node| !self.world.is_alive(node) || is_replaced(node))
    }

    /// Formats a replica group's state for traces and findings.
    pub(crate) fn describe(&self, group: &Group) -> String {
        let name = |id: u64| {
            let machine = self.machine_of(group, id).map_or("?".to_owned(), |node| self.world.name(node));
            format!("{id} ({machine}{})", if group.doubted.contains(&id) { ", doubted" } else { "" })
        };
        let master = group.master.map_or("none".to_owned(), name);
        let set: Vec<_> = group.set.iter().copied().map(name).collect();
        let version = group.version;
        let epoch = group.epoch;
        let manual = if group.manual { ", by hand" } else { "" };
        format!("version {version} has epoch {epoch}, master {master}, set [{}]{manual}", set.join(", "))
    }

    pub(crate) fn machine_of(&self, group: &Group, id: u64) -> Option<NodeId> {
        let address = &group.members.get(&id)?.address;
        self.members.iter().flatten().copied().find(|node| self.address(*node) == *address)
    }

    pub(crate) fn broker_of(&self, node: NodeId) -> Option<usize> {
        self.members.iter().position(|members| members.contains(&node))
    }

    pub(crate) fn is_learner(&self, node: NodeId) -> bool {
        self.plan.failover.as_ref().is_some_and(|layout| layout.learner) && self.members[0].last() == Some(&node)
    }

    pub(crate) fn layout(&self) -> &Layout {
        self.plan.failover.as_ref().expect("the scenario has called Draft::failover")
    }

    pub(crate) fn watch(&self) -> MutexGuard<'_, Watch> {
        self.failover.watch.lock()
    }
}
