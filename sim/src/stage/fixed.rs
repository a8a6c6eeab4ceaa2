//! Runs a cluster without automatic failover, in which the settings fix each broker's role: single brokers, or masters
//! with slaves.

use std::sync::Arc;
use std::time::Duration;

use super::Stage;
use crate::bounds::{Bounds, CONSUMER_ROUND, TCP_TIMEOUT};
use crate::checkers::{Violation, delayed_soon};
use crate::cluster::Cluster;
use crate::exemptions::MovedClocks;
use crate::faults::{self, ClockFault, Fault};
use crate::history::Event;
use crate::judge::{judge, promised};
use crate::plan::{Client, Plan};
use crate::routes::routes_are_true;
use crate::trace::What;
use crate::triggers;
use crate::workload::{Workload, all_take_messages};
use crate::world::{NodeId, Verdict, World};

impl Stage {
    /// Creates the stage for a running cluster without automatic failover.
    pub fn with_fixed_roles(cluster: Cluster, plan: &Arc<Plan>) -> Stage {
        let mut members: Vec<Vec<NodeId>> = cluster.brokers.iter().map(|master| vec![*master]).collect();
        cluster.slaves.iter().for_each(|slave| members[slave.broker].push(slave.node));
        let stage = Stage::around(cluster, plan, members);
        if !plan.workloads.is_empty() {
            stage.world.set_roles(Arc::new(stage.clone()));
        }
        stage
    }

    pub(super) async fn heal_with_fixed_roles(&self, workload: &Workload, lasting: &[Fault]) -> Verdict {
        let world = &self.world;
        let plan = &self.plan;
        let cluster = &self.cluster();
        let bounds = Bounds::of(&self.plan);
        let faults_end = world.began() + plan.faults_end().max(Duration::from_millis(plan.rest_ms));
        workload.finished().await;
        world.sleep(faults_end.saturating_sub(world.now())).await;
        triggers::end(world).await;
        world.note(NodeId::WORLD, What::Healing, &[], "");
        faults::heal(world);
        catch_up_clocks(world, plan);
        if !lasting.is_empty() {
            go_on_without(cluster, lasting, bounds).await?;
        }
        routes_are_true(cluster, bounds.registered).await?;
        let all: Vec<usize> = (0..plan.brokers).collect();
        all_take_messages(cluster, &all, bounds.registered, "a healed broker takes messages").await?;
        world.history().add(NodeId::WORLD, Event::Healed);
        Ok(())
    }

    pub(super) async fn judge_with_fixed_roles(&self, workload: &Workload) -> Verdict {
        let world = &self.world;
        let plan = &self.plan;
        // Workloads have already waited for their messages, so only the plan's plain clients need this time.
        if plan.workloads.is_empty() || !plan.clients.is_empty() {
            world.sleep(Bounds::of(plan).delivered).await;
        }
        self.cluster().find_all().await;
        judge(plan, world, workload.acknowledged())?;
        let history = MovedClocks::of(plan, world).without_excused(&promised(plan, world));
        delayed_soon(&history, &plan.groups(), TCP_TIMEOUT + CONSUMER_ROUND * 2)
    }
}

/// Advances the clocks that faults have set back. Otherwise a timed message, which is due by its broker's clock, could
/// be an hour away.
fn catch_up_clocks(world: &World, plan: &Plan) {
    if !plan.clients.iter().flat_map(Client::sends).any(|send| send.timer_ms > 0) {
        return;
    }
    for timed in &plan.faults {
        let (machine, behind_ms) = match &timed.fault {
            Fault::Clock(ClockFault::ClockJump { machine, by_ms: by_ms @ ..0 }) => (machine, -by_ms),
            Fault::Clock(ClockFault::ClockSwing { machine, most_ms, .. }) => (machine, *most_ms),
            _ => continue,
        };
        world.find(machine).into_iter().for_each(|node| world.shift_clock(node, behind_ms));
    }
}

/// Applies the `lasting` faults, checks that the surviving brokers still accept messages, and then heals the faults.
async fn go_on_without(cluster: &Cluster, lasting: &[Fault], bounds: Bounds) -> Result<(), Violation> {
    let world = &cluster.world;
    for fault in lasting {
        fault.apply(world);
    }
    // Wait until the NameServers have expired the lost machine, since clients may try it until then.
    world.sleep(bounds.expired).await;
    let living = cluster.brokers.iter().enumerate().filter(|(_, node)| world.is_alive(**node));
    let living: Vec<usize> = living.map(|(index, _)| index).collect();
    all_take_messages(cluster, &living, bounds.registered, "the rest goes on without a lost machine").await?;
    world.note(NodeId::WORLD, What::Healing, &[], "the rest");
    faults::heal(world);
    Ok(())
}
