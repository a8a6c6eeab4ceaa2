//! The master dies, hangs or is cut off.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::remoting::request;

use super::drafts::{after, at, cluster, cut, frames, isolate, kill, load, pause, power_cut, shorten};
use super::steps;
use crate::checkers::Violation;
use crate::client::Producer;
use crate::draft::Draft;
use crate::faults::role::{FOLLOWER, HERE, LAST_SLAVE, LEADER, MASTER, SLAVE};
use crate::faults::{Calls, DiskFault, Fault, NetFault, WireFault};
use crate::plan::{Plan, Send};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::triggers::Moment;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{Verdict, World};

const ELECTED: &str = "another master was elected";

pub const KILL: Scenario =
    Scenario::new("failover_kill", "the master is killed under load, and rejoins as a slave", killed).reaches(ELECTED);

fn killed(draft: &mut Draft) {
    let mut random = load(cluster(draft), 3).random("story");
    let from = random.between(500, 1_500);
    // One slave is behind when the master dies.
    at(
        draft,
        from - random.between(100, 400),
        clog(MASTER, random.pick::<&str>(&[SLAVE, LAST_SLAVE]), random.between(50, 600)),
    );
    let moment = random.pick(&[Moment::Acknowledged, Moment::LogWrite, Moment::Consumed]).clone();
    after(draft, (from, 1_500), moment, 1, random.below(2_000), kill(MASTER, random.between(10, 3_000)));
    if random.chance(300) {
        // The dead master's last registration arrives after its successor's.
        let late = frames(request::REGISTER_BROKER, 3, random.between(500, 2_500), 2_000);
        at(draft, 0, Fault::Wire(WireFault::DelayRequests(late)));
    }
}

pub const LEADERS: Scenario =
    Scenario::new("failover_leader", "the master and the leading controller lose power together", leaders)
        .reaches(ELECTED);

fn leaders(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    draft.failover().apart = random.chance(500);
    let when = random.between(200, 1_500);
    at(draft, when, power_cut(MASTER, random.between(10, 4_000)));
    at(draft, when + random.below(2) * random.below(2_500), power_cut(LEADER, random.between(10, 4_000)));
    if random.chance(500) {
        let step = Moment::Step((*random.pick(&[steps::VOTED, steps::STORED])).to_owned());
        after(draft, (when, 3_000), step, 1, 0, power_cut(HERE, random.between(10, 500)));
    }
}

pub const PAUSE: Scenario = Scenario::new("failover_pause", "a paused master wakes with sends waiting", paused)
    .reaches("an old master had not heard of its successor");

fn paused(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    let when = random.between(200, 1_000);
    let lasts = random.between(1_800, 6_000);
    after(draft, (when, 500), Moment::LogWrite, 1, random.below(300), pause(MASTER, lasts));
    if random.chance(400) {
        // It wakes, and hears nothing from the controllers.
        at(draft, when, clog(LEADER, MASTER, lasts + random.below(2_000)));
        at(draft, when, clog(FOLLOWER, MASTER, lasts + random.below(2_000)));
    }
}

pub const SPLIT: Scenario =
    Scenario::new("failover_split", "partitions of every shape, also one-way, with clients on both sides", split)
        .reaches("the in-sync set shrank");

fn split(draft: &mut Draft) {
    let mut random = load(cluster(draft), 4).random("story");
    let shapes = ["halves", "bridge", "majorities_ring", "one_way_uniform", "deaf", "mute", "flapping", "cut_one_way"];
    shorten(draft.faults(0..=2, &shapes), 6_000);
    let when = random.between(200, 2_000);
    let lasts = random.between(2_500, 6_000);
    let mut part = vec![MASTER.to_owned(), "producer-0".to_owned()];
    part.extend([SLAVE, LEADER, "consumer-billing"].into_iter().filter(|_| random.chance(400)).map(str::to_owned));
    at(draft, when, Fault::Net(NetFault::Partition { part, for_us: lasts * 1_000 }));
}

pub const STUCK: Scenario = Scenario {
    name: "failover_stuck",
    mark: "sends went on at the successor of a stuck master",
    story: "the master reaches the controllers, but no slave or not its disk; sends go on while that lasts",
    draft: stuck,
    play: |world, plan| outlast(world, plan).boxed_local(),
};

/// Only `failover_stuck` checks it.
const GOES_ON: &str = "sends go on while a master is stuck";
/// The controllers leave a stuck master in place for up to 10 s. The rest is for the promotion and the routes.
const REPLACED_WITHIN: Duration = Duration::from_secs(15);

fn stuck(draft: &mut Draft) {
    let mut random = load(cluster(draft), 7).random("story");
    draft.failover().apart = true;
    let when = random.between(200, 1_000);
    let lasts = random.between(17_000, 19_000);
    match random.below(3) {
        0 => [SLAVE, LAST_SLAVE].into_iter().for_each(|slave| at(draft, when, cut(MASTER, slave, lasts))),
        1 => {
            at(draft, when, WireFault::ha_port_refuses(MASTER.to_owned(), lasts * 1_000));
            for slave in [SLAVE, LAST_SLAVE] {
                at(draft, when + 1, WireFault::reset_connections(MASTER.to_owned(), slave.to_owned()));
            }
        }
        _ => {
            draft.set("flushDiskType", "SYNC_FLUSH");
            at(draft, when, Fault::Disk(DiskFault::Stall { machine: MASTER.to_owned(), for_us: lasts * 1_000 }));
        }
    }
}

/// From [`REPLACED_WITHIN`] after the start of the longest fault until shortly before its end, every send must succeed.
async fn outlast(world: World, plan: Arc<Plan>) -> Verdict {
    const PACE: Duration = Duration::from_millis(500);
    let stage = Stage::start(&world, &plan).await?;
    let first = stage.master(0);
    let workload = stage.begin();
    if let Some(timed) = plan.faults.iter().max_by_key(|timed| timed.fault.lasts()) {
        let from = Duration::from_micros(timed.at_us);
        let until = world.began() + from + timed.fault.lasts();
        world.sleep(from + REPLACED_WITHIN).await;
        let mut producer = Producer::new(world.clone(), stage.clients.admin, &stage.nameservers(), TOPIC);
        while world.now() + PACE * 2 < until {
            let message = world.next_message();
            if !producer.send(&Send { message, bytes: 20, ..Send::default() }).await || world.now() >= until {
                return Err(Violation::new(GOES_ON, format!("#{message} was not acknowledged while the fault lasted")));
            }
            sometimes!(stage.master(0) != first, "sends went on at the successor of a stuck master");
            world.sleep(PACE).await;
        }
    }
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

pub const BATCHES: Scenario =
    Scenario::new("failover_batches", "the master dies while its slaves have half a batch; nobody gets that", batches)
        .reaches("a slave waited for the rest of a batch");

fn batches(draft: &mut Draft) {
    let mut random = cluster(draft).random("story");
    draft.producers(2..=2, 200..=200, &[150]).consumer(GROUP, 0).sizes(300..=500).batches(5);
    // The slaves get the log in small parts, and wait within a batch most of the time.
    draft.set("haTransferBatchSize", 700).set("haFlowControlEnable", true).set("maxHaTransferByteInSecond", 10_000);
    at(draft, random.between(1_000, 2_500), kill(MASTER, 4_000));
}

pub const CHAIN: Scenario =
    Scenario::new("failover_chain", "each new master fails at some step of its promotion; one is elected twice", chain)
        .reaches(ELECTED);

fn chain(draft: &mut Draft) {
    let mut random = load(cluster(draft), 5).random("story");
    let when = random.between(1_200, 1_800);
    let is_slow = random.chance(400);
    if is_slow {
        // The successor has a tail that is not confirmed, and the third member gets it slowly.
        draft.set("haTransferBatchSize", 700).sizes(2_500..=3_500).failover().apart = true;
        draft.set("haFlowControlEnable", true).set("maxHaTransferByteInSecond", 20_000);
        at(draft, when - 1_100, cut(MASTER, LAST_SLAVE, 1_500));
        at(draft, when - 1_100, WireFault::reset_connections(MASTER.to_owned(), LAST_SLAVE.to_owned()));
        at(draft, when - 450, clog(SLAVE, MASTER, 1_000));
    }
    if !is_slow && random.chance(500) {
        // The successor may have a tail that the other trusted member lacks.
        at(draft, when - random.between(100, 400), clog(MASTER, LAST_SLAVE, 1_000));
    }
    at(draft, when, kill(MASTER, if is_slow { 4_000 } else { random.between(10, 1_500) }));
    let mut steps_taken = 0;
    for _ in 0..random.between(u64::from(!is_slow), 3) {
        steps_taken += random.between(1, 9) as u32 + if is_slow { 8 } else { 0 };
        let down = random.between(10, 1_000);
        let calls = Calls { machine: HERE.to_owned(), count: random.between(1, 3) as u32, for_us: down * 2_000 };
        let fault = match random.below(6) {
            0 => power_cut(HERE, down),
            1 => isolate(HERE, 2_000 + down),
            2 => Fault::Disk(DiskFault::RenameErrors(calls)),
            3 => Fault::Disk(DiskFault::WriteErrors(calls)),
            _ => kill(HERE, down),
        };
        after(draft, (when, 4_000), Moment::RoleChange, steps_taken, random.below(2) * random.below(3_000), fault);
    }
}

fn clog(from: &str, to: &str, for_ms: u64) -> Fault {
    Fault::Net(NetFault::Clog { from: from.to_owned(), to: to.to_owned(), for_us: for_ms * 1_000 })
}
