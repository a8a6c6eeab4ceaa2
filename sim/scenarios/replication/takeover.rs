//! A slave takes its master's place while clients work.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;

use crate::checkers::{all_delivered, stored_in_order};
use crate::kit::replication::one_master::OneMaster;
use crate::kit::replication::settings;
use crate::kit::replication::slaves::{
    Lost, PROMOTED, WORKING, a_while, begin_in_sync, bring_back, end_in_sync, nothing_lost, promote_newest,
    watch_offsets,
};
use crate::kit::script::{MASTER, Script, at_step, master_is_lost, power_cut};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::triggers::{Moment, Trigger};
use crate::well_known::GROUP;
use crate::workload::Workload;
use crate::world::{Verdict, World};

/// A slave becomes the master by request while everything runs.
pub const PROMOTION: Scenario = Scenario {
    name: "promotion",
    mark: "an old master came back after a promotion",
    story: "SYNC_MASTER: the master dies, hangs or is cut off, a slave is promoted while clients work, and the old master \
            comes back, as a slave or by mistake as a master; nothing acknowledged is lost and no offset goes back",
    draft: |d| {
        d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 80..=140, &[200]);
        settings::any_quorum(d);
        master_is_lost(d, WORKING, d.plan().workload_us());
        let mut random = d.random("promoted");
        match random.below(3) {
            // Whichever slave is chosen loses its power in one of the steps of its promotion.
            0 => {
                let nth = random.between(3, 10) as u32;
                let delay_us = random.below(3_000);
                for slave in d.plan().roster().slaves {
                    let on = Some(slave.clone());
                    let trigger = Trigger { event: Moment::RoleChange, on, nth, delay_us, within_us: 0 };
                    d.push(0, Some(trigger), power_cut(&slave, random.below(1_000_000)));
                }
            }
            1 => at_step(d, PROMOTED, 1, random.below(20_000), power_cut(MASTER, random.below(1_000_000))),
            _ => {}
        }
    },
    play: |world, plan| promotion(world, plan).boxed_local(),
};

async fn promotion(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("promotion");
    let workload = Workload::start(&cluster, &plan);
    for slave in &cluster.slaves {
        world.spawn_here(watch_offsets(cluster.clone(), slave.node));
    }
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    let watch = OneMaster::watch(&cluster);
    script.step(WORKING, &[(MASTER, master)]).await;
    let trouble = Lost::of(&world, master);
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    promote_newest(&mut cluster).await?;
    script.disarm();
    script.step(PROMOTED, &[(MASTER, cluster.brokers[0])]).await;
    world.sleep(a_while(&mut random, 40_000)).await;
    bring_back(&cluster, master, trouble, &mut random).await;
    drop(watch);
    workload.finished().await;
    end_in_sync(&cluster, &plan).await?;
    let events = world.history().events();
    nothing_lost(&events)?;
    stored_in_order(&events)?;
    all_delivered(&events, &[GROUP])
}
