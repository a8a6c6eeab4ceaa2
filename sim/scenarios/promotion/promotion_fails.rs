//! A promotion that fails at the slave's disk, in any of its steps.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::actors::settings_file::SettingsFile;
use metaq::config::broker::FlushDiskType;

use crate::checkers::Violation;
use crate::client::requests;
use crate::commit_log::log_length;
use crate::faults::{Calls, DiskFault, Fault};
use crate::kit::replication::one_master::OneMaster;
use crate::kit::replication::settings;
use crate::kit::replication::slaves::{
    WORKING, ask, begin_in_sync, end_without_loss, in_sync, promote, promote_newest, started,
};
use crate::kit::script::{HELD_US, MASTER, Script, at_step, kill, power_cut, restart};
use crate::kit::tables::make_topic;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::triggers::{Moment, Trigger};
use crate::well_known::{GROUP, STORE};
use crate::workload::Workload;
use crate::world::{Verdict, World};

/// What the steps before the failed one have done must hinder nobody.
pub const PROMOTION_FAILS: Scenario = Scenario {
    name: "promotion_fails",
    mark: "a promotion failed",
    story: "SYNC_MASTER: a promotion fails at the slave's disk; it is tried again, or the old master comes back as the master; \
            nothing is lost, and slaves have the master's log and tables",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 50..=80, &[300]);
        settings::sync_master(d);
        let mut random = d.random("faults");
        at_step(d, WORKING, 1, random.below(d.plan().workload_us() / 2 + 1), kill(MASTER));
        // The disk of the chosen slave fails from a step on that saves files; such failures leave the store usable.
        let nth = *random.pick(&[4, 5, 5, 5, 7]);
        let most_us = *random.pick(&[1, 1_000, 5_000]);
        let delay_us = random.below(most_us);
        let fail = *random.pick(&[DiskFault::RenameErrors, DiskFault::DirSyncErrors]);
        for machine in d.plan().roster().slaves {
            let trigger = Trigger { event: Moment::RoleChange, on: Some(machine.clone()), nth, delay_us, within_us: 0 };
            d.push(0, Some(trigger), Fault::Disk(fail(Calls { machine, count: 2, for_us: HELD_US })));
        }
        if random.chance(500) {
            at_step(d, TRIED, 1, 0, power_cut(CANDIDATE, HELD_US));
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const TRIED: &str = "a promotion was tried";
const CANDIDATE: &str = "candidate";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("promotion");
    ask(&cluster, cluster.brokers[0], make_topic(1)).await;
    let workload = Workload::start(&cluster, &plan);
    let master = cluster.brokers[0];
    let slave = *random.pick(&cluster.slaves);
    let watch = OneMaster::watch(&cluster);
    let mut script = Script::begin(&world, &plan);
    script.step(WORKING, &[(MASTER, master)]).await;
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    // A slave that has less than the other one would be refused before it touches its disk.
    let slave = cluster.slaves.iter().fold(slave, |best, other| {
        match log_length(&world, other.node) > log_length(&world, best.node) {
            true => *other,
            false => best,
        }
    });
    let promoted = promote(&mut cluster, slave).await;
    script.disarm();
    // A fault that was triggered by the last steps is still to come.
    world.sleep(Duration::from_millis(5)).await;
    world.disk(slave.node).repair();
    world.take_excuse(slave.node);
    sometimes!(promoted.is_err(), "a promotion failed");
    // Either file makes a master of it at its next start: the promotion's record has to, and the settings may.
    let files = world.env(slave.node).disk;
    let config = Path::new(STORE).join("config");
    let settings = SettingsFile::read_if_there(&*files, &config.join("broker.properties"));
    let says_master = settings.is_ok_and(|text| text.contains("brokerId=0"));
    if files.exists(&config.join("promotion.json")) != promoted.is_ok() || (says_master && promoted.is_err()) {
        return Err(Violation::new("a broker has one master", format!("the slave's files contradict {promoted:?}")));
    }
    script.step(TRIED, &[(CANDIDATE, slave.node)]).await;
    started(&cluster, slave.node).await;
    if promoted.is_err() && random.chance(500) {
        promote_newest(&mut cluster).await?;
    }
    restart(&world, master);
    workload.finished().await;
    drop(watch);
    end_without_loss(&cluster, &plan).await?;
    // What a failed promotion has done to a slave's tables must not make them count as the newer ones.
    cluster.ask(0, requests::delete_topic("topic-1")).await?;
    cluster.ask(0, make_topic(2)).await?;
    in_sync(&cluster).await
}
