//! Executes a plan on any cluster layout. First, clients work while faults strike, and no guarantee may be violated.
//! Then the faults end, and the cluster must recover within time limits that follow from its configuration.

pub(crate) mod failover;
mod fixed;
pub(crate) mod kept;
pub(crate) mod lasting;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use self::failover::LOOK_EVERY;
use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::{self, Fault};
use crate::plan::{Plan, Tiering, Work};
use crate::routes::{routes_are_true, watch_routes};
use crate::trace::What;
use crate::triggers;
use crate::well_known::{BROKER_PORT, GRPC_PORT, HA_PORT};
use crate::workload::{self, Workload};
use crate::world::{NodeId, Verdict, World};

/// Executes a plan from its start to its verdict. A scenario with custom code calls these steps itself, with its code
/// between them.
pub async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// The running servers of a plan, with the checkers of their layout. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Stage(Arc<Parts>);

/// The shared state behind a [`Stage`].
pub(crate) struct Parts {
    pub world: World,
    pub plan: Arc<Plan>,
    /// The machines of each replica group.
    pub members: Vec<Vec<NodeId>>,
    /// The machines of the first NameServers, which run the controllers if there are any.
    pub controllers: Vec<NodeId>,
    /// The cluster as clients use it. Its `brokers` are the first member of each replica group, whatever their current
    /// role.
    pub clients: Cluster,
    /// The current masters and slaves of a cluster without automatic failover, after any manual promotion.
    roles: Mutex<Cluster>,
    failover: failover::State,
    progress: Mutex<lasting::Progress>,
}

impl std::ops::Deref for Stage {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

impl Stage {
    /// Starts all servers, and creates the topics, groups and users.
    pub async fn start(world: &World, plan: &Arc<Plan>) -> Result<Stage, Violation> {
        if !plan.workloads.is_empty() {
            [HA_PORT, GRPC_PORT].into_iter().for_each(|port| world.network().exempt_from_frame_rules(port));
        }
        if plan.workloads.contains(&Work::Tier(Tiering::Unreachable)) {
            world.bucket().make_unreachable();
        }
        let stage = match plan.failover {
            Some(_) => Stage::start_with_failover(world, plan).await?,
            None => Stage::with_fixed_roles(Cluster::start(world, plan).await, plan),
        };
        workload::prepare(&stage).await?;
        Ok(stage)
    }

    fn around(clients: Cluster, plan: &Arc<Plan>, members: Vec<Vec<NodeId>>) -> Stage {
        let world = clients.world.clone();
        let controllers = clients.nameservers.clone();
        let failover = failover::State::new(members.len());
        Stage(Arc::new(Parts {
            world,
            plan: plan.clone(),
            members,
            controllers,
            roles: Mutex::new(clients.clone()),
            clients,
            failover,
            progress: Mutex::default(),
        }))
    }

    /// Starts the plan's clients and faults.
    pub fn begin(&self) -> Workload {
        self.watch().elections = 0;
        let workload = Workload::start(&self.clients, &self.plan);
        if self.plan.failover.is_none() {
            self.world.spawn_here(watch_routes(self.cluster(), Bounds::of(&self.plan)));
        }
        self.start_workloads();
        begin_faults(&self.world, &self.plan);
        workload
    }

    /// Waits for the end of the plan's faults and sends, and heals the world. Then all brokers must accept sends.
    pub async fn heal(&self, workload: &Workload) -> Verdict {
        if self.plan.workloads.is_empty() {
            return self.heal_after(workload, &self.plan.lasting).await;
        }
        self.heal_after(workload, &[]).await?;
        self.outlast().await?;
        self.heal_after(workload, &[]).await
    }

    async fn heal_after(&self, workload: &Workload, lasting: &[Fault]) -> Verdict {
        match self.plan.failover {
            Some(_) => self.heal_with_failover(workload, lasting).await,
            None => self.heal_with_fixed_roles(workload, lasting).await,
        }
    }

    /// Lets consumers catch up, reads all queues, and runs the checkers of histories and logs.
    pub async fn judge(&self, workload: &Workload) -> Verdict {
        match self.plan.failover {
            Some(_) => self.judge_with_failover(workload).await,
            None => self.judge_with_fixed_roles(workload).await,
        }
    }

    /// Returns the cluster, with the current masters as its `brokers`.
    pub fn cluster(&self) -> Cluster {
        let mut cluster = self.roles().clone();
        for (broker, node) in cluster.brokers.iter_mut().enumerate() {
            *node = self.master(broker).unwrap_or(*node);
        }
        cluster
    }

    pub(crate) fn roles(&self) -> MutexGuard<'_, Cluster> {
        self.roles.lock()
    }

    /// The addresses of the NameServers.
    pub fn nameservers(&self) -> Vec<String> {
        self.clients.nameserver_addresses()
    }

    /// The address at which a member listens for remoting clients.
    pub fn address(&self, node: NodeId) -> String {
        format!("{}:{BROKER_PORT}", self.world.ip(node))
    }

    /// Polls until `check` passes. After `limit`, its last error becomes a violation of `checker`.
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

    /// The machines of all servers, beginning with those of the NameServers and their controllers.
    pub(crate) fn servers(&self) -> Vec<NodeId> {
        let others = self.members.iter().flatten().filter(|node| !self.controllers.contains(node));
        self.controllers.iter().chain(others).copied().collect()
    }
}

/// Injects all of the plan's faults, heals the world, and waits until the routes list every broker again.
pub async fn run_faults_and_heal(cluster: &Cluster, plan: &Plan) -> Verdict {
    begin_faults(&cluster.world, plan);
    cluster.world.sleep(plan.faults_end()).await;
    triggers::end(&cluster.world).await;
    faults::heal(&cluster.world);
    routes_are_true(cluster, Bounds::of(plan).registered).await
}

/// Schedules the plan's faults, with their times counted from now.
pub fn begin_faults(world: &World, plan: &Plan) {
    world.note(NodeId::WORLD, What::WorkloadBegins, &[], "");
    world.begun();
    for timed in &plan.faults {
        let at = Duration::from_micros(timed.at_us);
        let fault = timed.fault.clone();
        match timed.after.clone() {
            None => world.later(at, move |world| fault.apply(world)),
            // Arm the trigger synchronously, or it would miss an event that the scenario causes next.
            Some(trigger) if at.is_zero() => triggers::arm(world, trigger, fault),
            Some(trigger) => world.later(at, move |world| triggers::arm(world, trigger, fault)),
        }
    }
}
