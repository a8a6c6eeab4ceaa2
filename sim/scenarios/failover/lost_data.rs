//! Members lose what they had.

use std::sync::Arc;

use futures::FutureExt;
use metaq::proto::remoting::own_request;

use super::drafts::{after, at, cluster, frames, kill, load, power_cut};
use super::steps;
use crate::draft::Draft;
use crate::faults::role::{LAST_SLAVE, MASTER, SLAVE};
use crate::faults::{Fault, GroupFault, WireFault};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::stage::Stage;
use crate::triggers::Moment;
use crate::world::{Verdict, World};

const LOST: &str = "a member lost synced data";

pub const ALL_DOWN: Scenario = Scenario::new(
    "failover_all_down",
    "all members crash and return in any order; in some runs one never does",
    all_down,
)
.reaches("a doubted member was elected");

fn all_down(draft: &mut Draft) {
    let mut random = load(cluster(draft), 3).random("story");
    draft.failover().apart = random.chance(600);
    let when = random.between(500, 2_000);
    let members = draft.plan().members_of(0);
    let never = random.chance(250).then(|| random.pick(&members).clone());
    for member in &members {
        // The last one returns when the faults end, and is then lost for good.
        let down = if never.as_ref() == Some(member) { 4_100 } else { random.between(10, 4_000) };
        let fault = if random.chance(600) { power_cut(member, down) } else { kill(member, down) };
        at(draft, when + random.below(2) * random.below(50), fault);
    }
    if let Some(member) = never {
        draft.lasting(Fault::lost_for_good(member));
    }
}

pub const DISK: Scenario =
    Scenario::new("failover_disk", "a member's disk is emptied, or loses power, while the member joins", disk)
        .reaches(LOST);

fn disk(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    let when = random.between(200, 1_000);
    at(draft, when, kill(LAST_SLAVE, random.between(300, 1_000)));
    // The master's request to add it is still under way when the member starts again.
    let started = || Moment::Step(steps::STARTED.to_owned());
    let late = frames(own_request::CHANGE_GROUP, 4, random.between(300, 1_200), 1_500);
    after(draft, (when, 3_000), started(), 1, 0, Fault::Wire(WireFault::DelayRequests(late)));
    let down = random.between(1, 100);
    let emptied = Fault::Group(GroupFault::DiskEmptied { machine: LAST_SLAVE.to_owned(), down_us: down * 1_000 });
    let fault = if random.chance(750) { emptied } else { power_cut(LAST_SLAVE, down) };
    after(draft, (when, 3_000), started(), 1, random.between(20_000, 400_000), fault);
    if random.chance(500) {
        at(draft, when + random.between(1_500, 3_000), kill(MASTER, random.between(10, 1_000)));
    }
}

pub const DAMAGED: Scenario = Scenario::new(
    "failover_damaged",
    "the master's first record rots, a member loses its oldest segment, or the master its disk",
    damaged,
)
.reaches(LOST);

fn damaged(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    let down_us = random.between(10_000, 1_000_000);
    let master = MASTER.to_owned();
    match random.below(3) {
        0 => {
            // Without the record of changes, the log begins with a client's message.
            draft.set(crate::plan::RECORD_HOURS, 0);
            // No checkpoint covers the record yet.
            let rots = Fault::Group(GroupFault::FirstRecordRots { machine: master, down_us });
            after(draft, (0, 1_000), Moment::Acknowledged, random.between(1, 4) as u32, 1_000, rots);
        }
        1 => {
            draft.set("mappedFileSizeCommitLog", 16_384).sizes(700..=1_500);
            let machine = (*random.pick(&[MASTER, SLAVE])).to_owned();
            at(draft, 2_000, Fault::Group(GroupFault::OldestSegmentLost { machine, down_us }));
            at(draft, random.between(3_000, 4_000), kill(MASTER, random.between(10, 1_000)));
        }
        _ => {
            // A slave that has just crashed knows an old confirmed position.
            let when = random.between(1_000, 2_000);
            at(draft, when - random.below(200), kill(SLAVE, random.between(10, 500)));
            at(draft, when, Fault::Group(GroupFault::DiskEmptied { machine: master, down_us }));
        }
    }
}

const SIZE_TAKEN: &str = "an empty slave took its master's segment size";

pub const SEGMENT_SIZE: Scenario = Scenario {
    play: |world, plan| without_segment_size(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_segment_size",
        "a member on a new disk has to learn the segment size, and loses power meanwhile",
        new_disk,
    )
}
.reaches(SIZE_TAKEN);

fn new_disk(draft: &mut Draft) {
    let mut random = load(cluster(draft), 5).random("story");
    draft.set("mappedFileSizeCommitLog", 16_384).sizes(300..=1_500);
    let member = draft.plan().members_of(0).remove(0);
    let when = random.between(0, 1_000);
    at(draft, when, Fault::Group(GroupFault::DiskEmptied { machine: member.clone(), down_us: 10_000 }));
    let cut = power_cut(&member, random.between(1, 100));
    after(draft, (when, 5_000), Moment::Mark(SIZE_TAKEN.to_owned()), 1, random.below(5_000), cut);
    at(draft, when + random.between(4_000, 5_000), kill(MASTER, random.between(10, 1_000)));
}

/// The first member lacks the setting from its second start on, which is that on the new disk.
async fn without_segment_size(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.machines().without_segment_size.insert(stage.members[0][0]);
    let workload = stage.begin();
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}
