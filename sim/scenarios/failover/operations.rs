//! What an operator does, and everything at once.

use super::drafts::{at, cluster, kill, load, shorten};
use crate::draft::Draft;
use crate::faults::role::{LAST_SLAVE, MASTER, SLAVE};
use crate::faults::{Fault, GroupFault, Harm, ProcessFault};
use crate::plan::Expect;
use crate::scenarios::Scenario;

pub const ROLLING: Scenario =
    Scenario::new("failover_rolling", "planned switch-overs, and a restart of all servers in turn", rolling)
        .reaches("an operator switched the master");

fn rolling(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    let when = random.between(200, 1_000);
    at(draft, when, promote(SLAVE, false));
    if random.chance(700) {
        at(draft, when + 1_000, Fault::Group(GroupFault::RollingRestart { down_us: random.between(1_000, 500_000) }));
    } else {
        at(draft, when + 2_000, promote(LAST_SLAVE, false));
        draft.usual().expect(Expect::NoFailures);
    }
}

pub const ADOPT: Scenario =
    Scenario::new("failover_adopt", "a group moves in under load, all controllers are wiped, and it moves out", adopt)
        .reaches("a running group was moved in");

fn adopt(draft: &mut Draft) {
    let mut random =
        cluster(draft).producers(2..=2, 60..=60, &[800]).consumer(crate::well_known::GROUP, 0).random("story");
    let layout = draft.set("inSyncReplicas", 2).failover();
    layout.apart = true;
    layout.by_hand = true;
    let mut down_us = || random.between(1_000, 500_000);
    // Each waits for the one before.
    at(draft, 500, Fault::Group(GroupFault::MoveIn { down_us: down_us() }));
    at(draft, 501, Fault::Group(GroupFault::ControllersWiped { down_us: down_us() }));
    at(draft, 502, Fault::Group(GroupFault::MoveOut { down_us: down_us() }));
}

pub const FORCED: Scenario = Scenario::new(
    "failover_forced",
    "the whole set is down, and an operator forces the election of the third member",
    forced,
)
.reaches("a forced election cut confirmed messages");

fn forced(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    draft.failover().apart = true;
    let when = random.between(1_500, 2_000);
    at(draft, 300, kill(LAST_SLAVE, when - 200));
    at(draft, when, kill(SLAVE, random.between(2_000, 3_500)));
    at(draft, when, kill(MASTER, random.between(2_000, 3_500)));
    at(draft, when + 1_000, promote(LAST_SLAVE, true));
}

pub const SWARM: Scenario = Scenario::new("failover_swarm", "all kinds of faults, two groups and a learner", swarm)
    .reaches("the in-sync set shrank");

fn swarm(draft: &mut Draft) {
    let mut random = cluster(draft).sometimes_one_copy().brokers(1..=2).random("story");
    draft.failover().learner = random.chance(400);
    load(draft, 5).swarm(&[Harm::Delay, Harm::Unsynced, Harm::Process, Harm::UnsyncedAndProcess, Harm::Time]);
    draft.faults(1..=3, &["kill", "power_cut", "pause", "isolate", "restart", "promote", "disk_emptied"]);
    draft.faults(0..=1, &["snapshot_restored"]);
    // `restart` takes the place of `clean_stop`, for which a run waits a minute.
    shorten(draft, 6_000).retain_faults(|fault| !matches!(fault, Fault::Process(ProcessFault::CleanStop { .. })));
}

fn promote(machine: &str, force: bool) -> Fault {
    Fault::Group(GroupFault::Promote { machine: machine.to_owned(), force })
}
