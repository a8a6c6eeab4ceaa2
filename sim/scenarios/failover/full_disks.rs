//! A foreign file fills the master's disk, or the disks of all members.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::env::Disk;
use metaq::proto::message::properties::TIMER_DELAY_MS;

use super::drafts::{cluster, load};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::disk::disk_of;
use crate::draft::Draft;
use crate::faults::{Roles, fill, role};
use crate::history::Event;
use crate::manual::HAND_OVER;
use crate::payload::body_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::LOG;
use crate::world::{NodeId, Verdict, World};

/// INV-FO-11.
pub const KEPT: &str = "nothing is deleted early while a trusted member has room";
/// INV-FO-11.
pub const SERVED: &str = "sends go on while a disk is full";
/// INV-FO-11.
pub const CALM: &str = "full disks cause no needless election";

/// After this the log has several segments, and the consume queues were synced. Retention deletes nothing before that.
const FILLS_AFTER: Duration = Duration::from_secs(11);
const LASTS: Duration = Duration::from_secs(10);
/// The longest pause of sends after the new master's first one. It is less than the time after which a silent slave leaves the set.
const PAUSE_MAX: Duration = Duration::from_millis(1_500);

pub const FULL_MASTER: Scenario = Scenario {
    play: |world, plan| full_master(world, plan).boxed_local(),
    ..Scenario::new("failover_full_master", "the master's disk fills, in some runs to its last block", draft)
}
.reaches("a master with a full disk handed over");

pub const ALL_FULL: Scenario = Scenario {
    play: |world, plan| all_full(world, plan).boxed_local(),
    ..Scenario::new("failover_all_full", "the disks of all members fill, and the master stays", draft)
}
.reaches("a master made room because all members were full");

pub const ALL_REFUSE: Scenario = Scenario {
    play: |world, plan| all_refuse(world, plan).boxed_local(),
    ..Scenario::new("failover_all_refuse", "all members refuse writes while a timed message holds the log", |it| {
        draft(it);
        it.set("fileReservedTime", 0);
    })
}
.reaches("members that all refused writes made room");

fn draft(draft: &mut Draft) {
    load(cluster(draft), 23).set("mappedFileSizeCommitLog", 16_384).sizes(700..=1_500);
    draft.set("cleanFileForciblyEnable", true).draw("cleanResourceInterval", &[200, 1_000]);
}

async fn full_master(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let mut random = world.random("story");
    let leader = stage.holder(role::LEADER, 0).filter(|leader| stage.master(0) != Some(*leader));
    if let Some(leader) = leader.filter(|_| random.chance(700)) {
        stage.promote(leader, false).await;
        stage.become_whole().await?;
    }
    let workload = stage.begin();
    world.sleep(FILLS_AFTER).await;
    let master = stage.cluster().brokers[0];
    let percent = *random.pick(&[87, 94, 100]);
    if random.chance(500) {
        // Only the last member has room.
        let slave = stage.holder(role::SLAVE, 0).expect("a group has three members");
        fill(&world, slave, 86).await;
    }
    let leads = stage.holder(role::LEADER, 0) == Some(master);
    fill(&world, master, percent).await;
    let filled = world.now();
    world.sleep(LASTS).await;

    if let Some(node) = stage.members[0].iter().find(|node| has_deleted(&world, **node)) {
        return Err(Violation::new(KEPT, format!("{} has deleted its oldest segment", world.name(*node))));
    }
    if stage.elections() != 1 {
        return Err(Violation::new(CALM, format!("there were {} elections, not one", stage.elections())));
    }
    sometimes!("a master with a full disk handed over");
    sometimes!(leads && percent == 100, "a master handed over although its leading controller could not write");
    let elected = stage.watch().last_election;
    sends_went_on(&world, filled, elected)?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// Forced cleaning takes acknowledged messages here, so the history is not judged.
async fn all_full(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let _workload = stage.begin();
    world.sleep(FILLS_AFTER).await;
    for node in &stage.members[0] {
        fill(&world, *node, 86).await;
    }
    let filled = world.now();
    world.sleep(LASTS).await;
    if stage.elections() > 0 {
        return Err(Violation::new(CALM, "there was an election, but all members were as full"));
    }
    if !has_deleted(&world, stage.cluster().brokers[0]) {
        return Err(Violation::new(SERVED, "the master has made no room"));
    }
    sometimes!("a master made room because all members were full");
    sends_went_on(&world, filled, Duration::ZERO)
}

/// The master has to roll the message, and may delete only once its full slaves have the copy.
async fn all_refuse(world: World, plan: Arc<Plan>) -> Verdict {
    const TOPIC: &str = "reminders";
    let stage = Stage::start(&world, &plan).await?;
    let timed = SendMessage::new(TOPIC, 0);
    let due = FILLS_AFTER + 4 * LASTS;
    let timed = timed.with(TIMER_DELAY_MS, &due.as_millis().to_string());
    stage.insist(0, timed.command(body_of(world.next_message(), 8))).await?;
    let due = world.now() + due;
    let _workload = stage.begin();
    world.sleep(FILLS_AFTER).await;
    for node in &stage.members[0] {
        fill(&world, *node, 94).await;
    }
    world.sleep(3 * LASTS).await;
    if let Some(node) = stage.members[0].iter().find(|node| !has_deleted(&world, **node)) {
        return Err(Violation::new(SERVED, format!("{} has made no room", world.name(*node))));
    }
    sometimes!("members that all refused writes made room");
    stage.members[0].iter().for_each(|node| world.disk(*node).set_capacity(1 << 40));
    world.sleep(due.saturating_sub(world.now()) + LASTS).await;
    match stage.insist(0, requests::max_offset(TOPIC, 0)).await?.ext("offset") {
        Some("1") => Ok(()),
        count => Err(Violation::new("timed messages are kept", format!("the timed message has come {count:?} times"))),
    }
}

fn has_deleted(world: &World, node: NodeId) -> bool {
    !disk_of(world, node).exists(&Path::new(LOG).join(format!("{:020}", 0)))
}

/// Judges the pauses between acknowledgements from `from` until now. The master was `elected` then.
fn sends_went_on(world: &World, from: Duration, elected: Duration) -> Verdict {
    let history = world.history().timed();
    let acknowledged = history.iter().filter(|(at, event)| *at > from && matches!(event, Event::Acknowledged(..)));
    pauses_are_short(from, acknowledged.map(|(at, _)| *at).chain([world.now()]), elected)
}

fn pauses_are_short(from: Duration, times: impl IntoIterator<Item = Duration>, elected: Duration) -> Verdict {
    let mut last = from;
    for at in times {
        if at - last > if last <= elected { HAND_OVER } else { PAUSE_MAX } {
            return Err(Violation::new(SERVED, format!("no send was acknowledged from {last:?} to {at:?}")));
        }
        last = at;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_pause_at_the_election_may_be_long() {
        let holds = |seconds: [u64; 2]| {
            pauses_are_short(Duration::ZERO, seconds.map(Duration::from_secs), Duration::from_secs(5)).is_ok()
        };
        assert_eq!([[9, 10], [10, 11], [6, 8]].map(holds), [true, false, false]);
    }
}
