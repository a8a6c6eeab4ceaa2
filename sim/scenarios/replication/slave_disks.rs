//! What a master that waits for slaves promises when one of them loses its disk.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use super::copies::{end_replaced, lose_machine};
use crate::bounds::Bounds;
use crate::checkers::{acknowledged_kept, all_delivered, messages_intact, offsets_dense, stored_once};
use crate::cluster::Cluster;
use crate::commit_log::log_length;
use crate::history::{Event, Timed};
use crate::kit::replication::settings;
use crate::kit::replication::slaves::{end_in_sync, nothing_lost};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::GROUP;
use crate::workload::Workload;
use crate::world::{NodeId, Verdict, World};

/// A slave that begins anew counts only for what it has.
pub const COUNTED: Scenario = Scenario {
    name: "slave_disk_lost_counted",
    mark: "a slave lost its disk while its master waited for it",
    story: "SYNC_MASTER: a slave loses its disk under load and gets everything again; nothing is lost, and nothing that was \
            sent since then is lost when the master's machine is gone at any later moment; nor what was sent before, once the \
            slave has it again",
    draft: |d| {
        d.slaves(1..=2).flush(&[SyncFlush, AsyncFlush]).consumer(GROUP, 0).producers(1..=2, 80..=140, &[40]);
        settings::sync_master(d);
        d.faults(0..=2, &["cut", "cut_one_way", "clog", "pause"]);
    },
    play: |world, plan| counted(world, plan).boxed_local(),
};

async fn counted(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = Cluster::start(&world, &plan).await;
    let workload = Workload::start(&cluster, &plan);
    let bounds = Bounds::of(&plan);
    let mut random = world.random("disks");
    begin_faults(&world, &plan);
    let half = plan.workload_us() / 2 + 1;
    world.sleep(Duration::from_micros(random.below(half))).await;
    let slave = *random.pick(&cluster.slaves);
    let had = log_length(&world, cluster.brokers[0]);
    let lost_at = world.now();
    sometimes!(had > 0, "a slave lost its disk while its master waited for it");
    world.kill(slave.node);
    world.disk(slave.node).wipe();
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    world.boot(slave.node);
    if random.chance(300) {
        workload.finished().await;
        end_in_sync(&cluster, &plan).await?;
        let events = world.history().events();
        nothing_lost(&events)?;
        return all_delivered(&events, &[GROUP]);
    }
    // Often soon, while the slave does not have all of it yet.
    let later = *random.pick(&[500_000, half]);
    world.sleep(Duration::from_micros(random.below(later))).await;
    let has = lose_machine(&mut cluster, &plan, &mut random).await;
    if has < had {
        world.history().add(NodeId::WORLD, Event::MayLose);
    }
    end_replaced(&cluster, &plan, workload, bounds).await?;
    sometimes!(has < had, "a master was lost before a slave had everything again");
    match has < had {
        false => nothing_lost(&world.history().events()),
        // Two disks are gone, and with them what only they had.
        true => since(lost_at, &world.history().timed()),
    }
}

/// What was sent later than that is kept, and what is there is whole.
fn since(lost_at: Duration, history: &[Timed]) -> Verdict {
    let sent = history.iter().filter(|(at, _)| *at >= lost_at);
    let sent: BTreeSet<u64> =
        sent.filter_map(|(_, event)| if let Event::Sending(message) = event { Some(*message) } else { None }).collect();
    let all = history.iter().map(|(_, event)| event);
    // What else consumers saw, and what else was acknowledged, may be lost.
    let there: Vec<Event> =
        all.clone().filter(|event| matches!(event, Event::Sending(_) | Event::Found(..))).cloned().collect();
    messages_intact(&there)?;
    offsets_dense(&there)?;
    stored_once(&there)?;
    let kept = all.filter(|event| match event {
        Event::Found(..) => true,
        Event::Acknowledged(message, _) => sent.contains(message),
        _ => false,
    });
    acknowledged_kept(&kept.cloned().collect::<Vec<_>>())
}
