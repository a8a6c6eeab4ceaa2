//! The in-sync set shrinks and expands.

use metaq::proto::remoting::own_request;

use super::drafts::{after, at, cluster, cut, frames, isolate, kill, load, pause, power_cut};
use super::steps;
use crate::draft::Draft;
use crate::faults::role::{FOLLOWER, LAST_SLAVE, LEADER, MASTER, SLAVE};
use crate::faults::{DiskFault, Fault, WireFault};
use crate::plan::{Expect, MIN_IN_SYNC};
use crate::scenarios::Scenario;
use crate::triggers::Moment;

const SHRANK: &str = "the in-sync set shrank";
const RETURNED: &str = "a member returned to the in-sync set";

pub const SLAVES: Scenario =
    Scenario::new("failover_slave", "a slave dies or lags, and the master stays", slaves).reaches(SHRANK);

fn slaves(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).expect(Expect::NoElection).random("story");
    // With a controller it could lose the leader too, and the set would stand still for long enough to warrant an election.
    draft.failover().apart = true;
    let slave = *random.pick(&[SLAVE, LAST_SLAVE]);
    let lasts = random.between(1_500, 4_000);
    let fault = match random.below(6) {
        0 => kill(slave, lasts),
        1 => power_cut(slave, lasts),
        2 => pause(slave, lasts),
        3 => isolate(slave, lasts),
        4 => cut(MASTER, slave, lasts),
        _ => Fault::Disk(DiskFault::Stall { machine: slave.to_owned(), for_us: lasts * 1_000 }),
    };
    at(draft, random.between(200, 1_000), fault);
}

pub const EXPAND: Scenario = Scenario::new(
    "failover_expand",
    "requests to change the set, and their responses, are lost, late or doubled",
    expand,
)
.reaches(RETURNED);

fn expand(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    let when = random.between(200, 800);
    let down = random.between(100, 1_000);
    at(draft, when, kill(LAST_SLAVE, down));
    for _ in 0..random.between(1, 3) {
        let code =
            *random.pick(&[own_request::CHANGE_GROUP, own_request::CHANGE_GROUP, own_request::CONTROLLER_HEARTBEAT]);
        let some = frames(code, random.between(1, 6) as u32, random.between(50, 2_000), 2_500);
        let fault = match random.below(5) {
            0 => WireFault::DropRequests(some),
            1 => WireFault::DropResponses(some),
            2 => WireFault::DelayRequests(some),
            3 => WireFault::DelayResponses(some),
            _ => WireFault::DuplicateRequests(some),
        };
        at(draft, when + random.below(2) * down, Fault::Wire(fault));
    }
    let expanded = || Moment::Step(steps::EXPANDED.to_owned());
    match random.below(3) {
        0 => after(draft, (when, 3_000), expanded(), 1, random.below(100_000), kill(MASTER, random.between(10, 1_500))),
        1 => after(draft, (when, 3_000), expanded(), 1, 0, pause(LAST_SLAVE, random.between(500, 2_500))),
        _ => {}
    }
}

pub const LAST: Scenario =
    Scenario::new("failover_last", "the set is at its minimum, and the master loses its unsynced tail", last)
        .reaches(SHRANK);

fn last(draft: &mut Draft) {
    let mut random = load(cluster(draft), 5).random("story");
    draft.failover().apart = true;
    if random.chance(750) {
        draft.set("flushDiskType", "ASYNC_FLUSH").set("flushIntervalCommitLog", 2_000);
    }
    let when = random.between(1_500, 2_500);
    at(draft, random.between(100, 500), kill(LAST_SLAVE, random.between(3_000, 5_000)));
    if random.chance(600) {
        // The other slave goes too. It is down, or it is back and has forgotten how far the log was confirmed.
        at(draft, when - random.between(100, 900), kill(SLAVE, random.between(10, 2_000)));
    }
    at(draft, when, power_cut(MASTER, random.between(10, 1_000)));
}

pub const ALONE: Scenario = Scenario::new(
    "failover_alone",
    "with minInSyncReplicas=1, a master goes on without its slaves, and may die too",
    alone,
)
.reaches("a master confirmed a record alone");

fn alone(draft: &mut Draft) {
    let mut random = load(cluster(draft), 5).random("story");
    draft.failover().apart = true;
    draft.failover().members.insert(MIN_IN_SYNC.to_owned(), "1".to_owned());
    at(draft, random.between(100, 500), kill(LAST_SLAVE, random.between(2_000, 5_000)));
    at(draft, random.between(700, 1_000), kill(SLAVE, random.between(2_000, 5_000)));
    let when = random.between(2_000, 4_000);
    let down = random.between(10, 3_000);
    match random.below(3) {
        0 => at(draft, when, kill(MASTER, down)),
        1 => at(draft, when, power_cut(MASTER, down)),
        _ => _ = draft.expect(Expect::NoElection).expect(Expect::AcknowledgedPerMille(800)),
    }
}

pub const HEADLESS: Scenario =
    Scenario::new("failover_headless", "the controllers have no majority, a member fails, and all heals", headless)
        .reaches(RETURNED);

fn headless(draft: &mut Draft) {
    let mut random = load(cluster(draft), 5).random("story");
    draft.failover().apart = true;
    let when = random.between(200, 800);
    let lasts = random.between(4_000, 6_000);
    at(draft, when, kill(FOLLOWER, lasts));
    at(draft, when, if random.chance(500) { kill(LEADER, lasts + random.below(500)) } else { isolate(LEADER, lasts) });
    let member = *random.pick(&[SLAVE, SLAVE, MASTER]);
    at(draft, when + random.between(2_000, 3_500), kill(member, random.between(10, 3_000)));
    // Until then the whole set lives, so sends go on.
    draft.expect(Expect::AcknowledgedPerMille(200));
}

pub const LATECOMER: Scenario = Scenario::new(
    "failover_latecomer",
    "a slave returns that has missed who joined after it, and the master dies",
    latecomer,
)
.reaches("another master was elected");

fn latecomer(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    draft.failover().apart = true;
    let when = random.between(2_000, 2_500);
    // The emptied machine is a new member, which the dead slave has never heard of.
    let emptied = crate::faults::GroupFault::DiskEmptied { machine: LAST_SLAVE.to_owned(), down_us: 600_000 };
    at(draft, 200, Fault::Group(emptied));
    at(draft, 600, kill(SLAVE, when - 600 + random.below(300)));
    at(draft, when, kill(MASTER, random.between(1_000, 3_000)));
}
