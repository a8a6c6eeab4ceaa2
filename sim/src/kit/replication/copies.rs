//! Runs a plan with slaves, and checks that each slave ends as its master's copy and can replace it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{FutureExt, abortable};

use super::ending::{deliveries, slaves_are_copies};
use super::lag::{mark_lag, mark_unsynced};
use super::slaves::COPIED;
use crate::bounds::{Bounds, TCP_TIMEOUT};
use crate::checkers::{acknowledged_kept, messages_intact, offsets_dense, stored_once, synced_kept};
use crate::cluster::Cluster;
use crate::history::Event;
use crate::judge::{as_sent, judge, unsafe_for};
use crate::plan::{Plan, Timed};
use crate::replicas::wipe_corrupt_slaves;
use crate::routes::routes_are_true;
use crate::stage::begin_faults;
use crate::trace::What;
use crate::workload::{Workload, all_take_messages};
use crate::world::{NodeId, Verdict, World};
use crate::{faults, sometimes, triggers};

/// Time for a slave to find its master again and to copy what it lacks.
pub(crate) const COPIED_WITHIN: Duration = Duration::from_secs(90);

/// The time within which a connected slave copies and saves its master's topics, groups and offsets.
pub(crate) const SAVED_WITHIN: Duration = Duration::from_secs(5);

pub(crate) async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = Cluster::start(&world, &plan).await;
    let workload = Workload::start(&cluster, &plan);
    let bounds = Bounds::of(&plan);
    world.spawn_here(mark_lag(cluster.clone()));
    mark_unsynced(&cluster);
    begin_faults(&world, &plan);
    heal_after(&world, &plan, &workload).await;
    let (operator, on_duty) = abortable(wipe_corrupt_slaves(cluster.clone()));
    world.spawn_here(operator.map(drop));
    routes_are_true(&cluster, bounds.registered).await?;
    let all: Vec<usize> = (0..plan.brokers).collect();
    all_take_messages(&cluster, &all, bounds.registered, "a healed broker takes messages").await?;
    deliveries(&cluster, &plan).await;
    // Allow more time if a repair is needed: corruption is found by a periodic scan, and an operator has to empty a
    // slave whose disk has faked fsyncs.
    let needs_repair = world.has_corrupt_data() || cluster.slaves.iter().any(|it| world.disk(it.node).has_lied());
    slaves_are_copies(&cluster, if needs_repair { COPIED_WITHIN + bounds.delivered } else { COPIED }).await?;
    let was_wiped = |node| !world.noted(node, |noted| (noted.what == What::DiskReplaced).then_some(())).is_empty();
    sometimes!(cluster.slaves.iter().any(|it| was_wiped(it.node)), "a slave copied the log to an empty disk");
    on_duty.abort();
    if !world.random("replaced").chance(500) {
        cluster.find_all().await;
        return judge(&plan, &world, workload.acknowledged());
    }
    // A slave copies its master's topics and groups over a separate connection, and saves them a moment later.
    world.sleep(SAVED_WITHIN).await;
    for slave in cluster.slaves.clone() {
        if slave.id == 1 {
            cluster.replace_by(slave).await;
        }
    }
    // A registration of the dead master that is still in flight may put it back in the routes, until the new master
    // registers again.
    world.sleep(TCP_TIMEOUT).await;
    routes_are_true(&cluster, bounds.registered).await?;
    cluster.find_all().await;
    judge_replaced(&plan, &world)
}

/// Waits until the producers have finished and the faults with fixed times are over, then ends all faults. Faults that
/// still wait for a trigger event are dropped then, since those events occur only while clients work.
pub(crate) async fn heal_after(world: &World, plan: &Plan, workload: &Workload) {
    let end = |timed: &Timed| match timed.after {
        Some(_) => Duration::ZERO,
        None => Duration::from_micros(timed.at_us) + timed.fault.lasts(),
    };
    let faults_end =
        world.began() + plan.faults.iter().map(end).fold(Duration::from_millis(plan.rest_ms), Duration::max);
    workload.finished().await;
    world.sleep(faults_end.saturating_sub(world.now())).await;
    triggers::end(world).await;
    world.note(NodeId::WORLD, What::Healing, &[], "");
    faults::heal(world);
}

/// Checks the messages stored at slaves that have replaced their masters. What consumers received is not checked,
/// because they started over at the new masters.
pub(crate) fn judge_replaced(plan: &Plan, world: &World) -> Verdict {
    let events = world.history().events();
    let found: Vec<Event> = events.iter().filter(|event| matches!(event, Event::Found(..))).cloned().collect();
    messages_intact(&events)?;
    offsets_dense(&found)?;
    stored_once(&as_sent(&found))?;
    if plan.may_lose() {
        return synced_kept(&world.history().timed(), unsafe_for(plan));
    }
    acknowledged_kept(&events)
}
