//! A promotion that fails at the slave's disk, in any of its steps.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, FutureExt};
use metaq::actors::settings_file::SettingsFile;
use metaq::config::broker::FlushDiskType;
use metaq::proto::remoting::{request, Command};

use super::one_master::OneMaster;
use crate::checkers::Violation;
use crate::cluster::{GROUP, STORE};
use crate::disk::Drive;
use crate::plan::Plan;
use crate::scenarios::replication::lost_masters::started;
use crate::scenarios::replication::slave_metadata::make_topic;
use crate::scenarios::replication::slaves::{ask, begin_in_sync, end_without_loss, in_sync, promote, promote_newest};
use crate::scenarios::{Scenario, Verdict};
use crate::sometimes;
use crate::workload::Workload;
use crate::world::World;

/// What the steps before the failed one have done must hinder nobody.
pub const PROMOTION_FAILS: Scenario = Scenario {
    name: "promotion_fails",
    mark: "",
    story: "SYNC_MASTER: a promotion fails at the slave's disk; it is tried again, or the old master comes back as the master; \
            nothing is lost, and slaves have the master's log and tables",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 100..=200, &[200]);
        d.set("brokerRole", "SYNC_MASTER").set("inSyncReplicas", 2);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("promotion"));
    ask(&cluster, cluster.brokers[0], make_topic(1)).await;
    let workload = Workload::start(&cluster, &plan);
    world.sleep(Duration::from_micros(random.below(plan.workload_us() / 2 + 1))).await;
    let (master, slave, watch) = (cluster.brokers[0], *random.pick(&cluster.slaves), OneMaster::watch(&cluster));
    world.kill(master);
    world.sleep(Duration::from_millis(random.below(3_000))).await;

    // A few syncs into the promotion the disk begins to fail; such failures leave the store usable.
    let (disk, syncs) = (world.disk(slave.node), random.below(18) as usize);
    let fail = *random.pick(&[Drive::fail_renames, Drive::fail_dir_syncs]);
    let synced = || world.noted(slave.node, |noted| noted.what.starts_with("disk sync").then_some(())).len();
    let (before, until) = (synced(), world.now() + Duration::from_millis(300));
    let trouble = async {
        while synced() < before + syncs && world.now() < until {
            world.sleep(Duration::from_micros(500)).await;
        }
        fail(&disk, 2);
    };
    let (promoted, ()) = join(promote(&mut cluster, slave), trouble).await;
    disk.repair();
    sometimes!(promoted.is_err(), "a promotion failed");
    // Either file makes a master of it at its next start: the promotion's record has to, and the settings may.
    let (files, config) = (world.env(slave.node).disk, Path::new(STORE).join("config"));
    let settings = SettingsFile::read_if_there(&*files, &config.join("broker.properties"));
    let says_master = settings.is_ok_and(|text| text.contains("brokerId=0"));
    if files.exists(&config.join("promotion.json")) != promoted.is_ok() || (says_master && promoted.is_err()) {
        return Err(Violation::new("a broker has one master", format!("the slave's files contradict {promoted:?}")));
    }
    if random.chance(500) {
        world.power_cut(slave.node);
        started(&cluster, slave.node).await;
    }
    if promoted.is_err() && random.chance(500) {
        promote_newest(&mut cluster).await?;
    }
    world.boot(master);
    workload.finished().await;
    drop(watch);
    end_without_loss(&cluster, &plan).await?;
    // What a failed promotion has done to a slave's tables must not make them count as the newer ones.
    cluster.ask(0, Command::request(request::DELETE_TOPIC_IN_BROKER).with("topic", "topic-1")).await?;
    cluster.ask(0, make_topic(2)).await?;
    in_sync(&cluster).await
}
