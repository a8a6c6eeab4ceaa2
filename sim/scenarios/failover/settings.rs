//! Changed settings belong to the replica group (INV-FO-8). Every member starts with lesser ones, as if by
//! `--set`.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::AsyncFlush;
use metaq::proto::remoting::{Command, request};

use super::caller::{Caller, TOPIC, send};
use super::drafts::{cluster, kill};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::draft::Draft;
use crate::faults::{Fault, GroupFault};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::replicas::log_index::{LogIndex, segments};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::stage::failover::checkers::TABLES;
use crate::world::{NodeId, Verdict, World};

pub const SETTINGS: Scenario = Scenario {
    name: "failover_settings",
    mark: "a longer retention outlasted its master",
    story: "the retention is raised while a member is down or wiped; it takes over, and keeps the old messages",
    draft,
    play: |world, plan| play(world, plan).boxed_local(),
};

pub const FLUSH: Scenario = Scenario {
    name: "failover_flush",
    mark: "a returning member synced as its group promises",
    story: "SYNC_FLUSH is set while a member is down or wiped; it returns, and acknowledges only what it has synced",
    draft: draft_flush,
    play: |world, plan| play_flush(world, plan).boxed_local(),
};

pub const SHARED: Scenario = Scenario {
    name: "failover_shared_settings",
    mark: "changed settings held at every member",
    story: "settings that every member has by a flag are changed while one is down or wiped; each member then becomes master",
    draft: draft_shared,
    play: |world, plan| play_shared(world, plan).boxed_local(),
};

/// Keys, each with the members' own value and the changed one.
const SHARED_KEYS: [(&str, &str, &str); 5] = [
    ("brokerHeartbeatInterval", "250", "100"),
    ("changesReservedTime", "24", "2400"),
    ("cleanFileForciblyEnable", "true", "false"),
    ("diskSpaceCleanForciblyRatio", "80", "85"),
    ("popOpenMax", "1000", "700000"),
];
const SYNC_FLUSH: &str = "flushDiskType=SYNC_FLUSH";
const LONGER: &str = "fileReservedTime=720";
const AGE_MS: i64 = 2 * 3_600_000;
const DOWN_MS: u64 = 4_000;
/// A deletion waits 10 s for the fsync of the consume queues.
const DELETED_WITHIN: Duration = Duration::from_secs(12);

fn draft(draft: &mut Draft) {
    let every_hour = Vec::from_iter((0..24).map(|hour| format!("{hour:02}"))).join(";");
    cluster(draft).set("mappedFileSizeCommitLog", 16_384).set("cleanResourceInterval", 1_000);
    let layout = draft.set("deleteWhen", every_hour).failover();
    layout.apart = true;
    layout.members.insert("fileReservedTime".to_owned(), "1".to_owned());
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let workload = stage.begin();
    for _ in 0..12 {
        caller.insist(SendMessage::new(TOPIC, 0).command(body_of(world.next_message(), 3_000))).await?;
    }

    let old = caller.master();
    let members = &stage.members[0];
    let absent = change_in_absence(&caller, LONGER).await?;

    stage.promote(absent, false).await;
    caller.await_successor(old).await?;
    stage.become_whole().await?;
    world.nodes_by_name().into_values().for_each(|node| world.shift_clock(node, AGE_MS));
    world.sleep(DELETED_WITHIN).await;
    check_kept(&caller, members).await?;

    // Now no running member can tell the others.
    for node in members {
        kill(&world.name(*node), 100).apply(&world);
    }
    world.sleep(Duration::from_millis(200)).await;
    stage.become_whole().await?;
    check_kept(&caller, members).await?;
    sometimes!("a longer retention outlasted its master");

    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// Changes a setting while a slave is down or wiped. Returns that slave once it is in the in-sync set again.
async fn change_in_absence(caller: &Caller, setting: &str) -> Result<NodeId, Violation> {
    let stage = &caller.stage;
    let world = &stage.world;
    let master = caller.master();
    let absent = *stage.members[0].iter().find(|node| **node != master).expect("the group has slaves");
    let machine = world.name(absent);
    let fault = match world.random("absence").chance(500) {
        true => Fault::Group(GroupFault::DiskEmptied { machine, down_us: DOWN_MS * 1_000 }),
        false => kill(&machine, DOWN_MS),
    };
    fault.apply(world);
    caller.insist(requests::configure(setting.to_owned())).await?;
    world.sleep(Duration::from_millis(DOWN_MS + 100)).await;
    stage.become_whole().await?;
    Ok(absent)
}

/// Each member has its whole log, and the master has the setting.
async fn check_kept(caller: &Caller, members: &[NodeId]) -> Verdict {
    let world = &caller.stage.world;
    let broken =
        |node, what| Violation::new(TABLES, format!("{LONGER} was acknowledged, and {} {what}", world.name(node)));
    if let Some(node) = members.iter().find(|node| !segments(&world.disk(**node)).contains(&0)) {
        return Err(broken(*node, "has deleted messages of two hours"));
    }
    let settings = caller.insist(Command::request(request::GET_BROKER_CONFIG)).await?;
    match String::from_utf8_lossy(&settings.body).contains(LONGER) {
        true => Ok(()),
        false => Err(broken(caller.master(), "lacks it")),
    }
}

fn draft_flush(draft: &mut Draft) {
    cluster(draft).flush(&[AsyncFlush]).set("flushIntervalCommitLog", 2_000).failover().apart = true;
}

async fn play_flush(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let workload = stage.begin();
    caller.fill(3).await?;
    let absent = change_in_absence(&caller, SYNC_FLUSH).await?;

    for _ in 0..10 {
        let message = world.next_message();
        caller.insist(send(TOPIC, message, &[])).await?;
        // A send waits only for the in-sync set.
        if stage.is_whole(0).is_ok() {
            check_synced(&world, absent, message)?;
            sometimes!("a returning member synced as its group promises");
        }
    }

    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// An acknowledged message would survive a power cut at this member.
fn check_synced(world: &World, member: NodeId, message: u64) -> Verdict {
    let disk = world.disk(member);
    let mut log = LogIndex::default();
    if log.update(&disk).of(message).iter().any(|record| record.is_durable_on(&disk)) {
        return Ok(());
    }
    let finding = format!("{SYNC_FLUSH} was acknowledged, and {} has not synced {message}", world.name(member));
    Err(Violation::new(TABLES, finding))
}

fn draft_shared(draft: &mut Draft) {
    let layout = cluster(draft).failover();
    layout.apart = true;
    layout.members.extend(SHARED_KEYS.map(|(key, own, _)| (key.to_owned(), own.to_owned())));
}

async fn play_shared(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let workload = stage.begin();
    caller.fill(3).await?;
    let changes = SHARED_KEYS.map(|(key, _, changed)| format!("{key}={changed}\n"));
    let members = &stage.members[0];

    // The master dies as soon as it has confirmed the first change.
    let first = caller.master();
    caller.insist(requests::configure_master(changes[0].clone())).await?;
    kill(&world.name(first), DOWN_MS).apply(&world);
    caller.await_successor(first).await?;
    check_master_has(&caller, &changes[..1]).await?;
    world.sleep(Duration::from_millis(DOWN_MS)).await;
    stage.become_whole().await?;

    change_in_absence(&caller, &changes[1..].concat()).await?;
    for node in members {
        kill(&world.name(*node), 100).apply(&world);
    }
    world.sleep(Duration::from_millis(200)).await;
    stage.become_whole().await?;
    for node in members {
        let old = caller.master();
        if old != *node {
            stage.promote(*node, false).await;
            caller.await_successor(old).await?;
            stage.become_whole().await?;
        }
        check_master_has(&caller, &changes).await?;
    }
    sometimes!("changed settings held at every member");

    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn check_master_has(caller: &Caller, changes: &[String]) -> Verdict {
    let settings = caller.insist(Command::request(request::GET_BROKER_CONFIG)).await?;
    let settings = String::from_utf8_lossy(&settings.body);
    let Some(change) = changes.iter().find(|change| !settings.contains(*change)) else { return Ok(()) };
    let master = caller.stage.world.name(caller.master());
    Err(Violation::new(TABLES, format!("{} was acknowledged, and {master} lacks it", change.trim())))
}
