//! Producers send, and three consumers with all [habits](super::habits) compete for the messages.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::remoting::request;
use serde_json::Value;

use super::consumer::Ask;
use super::group::{CONSUMERS, NO_POISON, PopGroup};
use crate::draft::Draft;
use crate::faults::{Draw, Fault, FramesOf, ProcessFault, WireFault};
use crate::kit::replication::slaves::{WORKING, started};
use crate::kit::script::{MASTER, master_is_lost};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::triggers::{self, Moment, Trigger};
use crate::workload::Workload;
use crate::workload::pop::seen::Terms;
use crate::world::{Verdict, World};

pub const CALM: Scenario = Scenario {
    name: "pop_calm",
    mark: "a POP message came again",
    story: "consumers acknowledge, forget, fail and renew messages, also late or thrice; each comes exactly when it is due",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).producers(1..=1, 50..=60, &[100, 200]).sizes(8..=100);
        d.draw("mappedFileSizeCommitLog", &[16 << 10, 32 << 10]);
    },
    play: |world, plan| calm(world, plan).boxed_local(),
};

pub const CRASHES: Scenario = Scenario {
    name: "pop_crashes",
    mark: "a fault struck at the event that it was aimed at",
    story: "the broker dies at its writes, and requests and responses of POP consumers are lost or late; what was answered holds",
    draft: |d| {
        d.flush(&[SyncFlush, SyncFlush, AsyncFlush]).own_clients(&CONSUMERS, 5).producers(1..=2, 50..=70, &[200]);
        d.faults(1..=2, &["kill", "power_cut", "clean_stop", "stall", "pause", "reset_connections"]);
        d.before_sync(1..=2, &["power_cut", "torn_log", "kill"]).aimed(1..=1, &["power_cut"], &[Moment::Consumed]);
        d.fault(1..=3, "frames", frames);
        shorten(d);
    },
    play: |world, plan| {
        let terms = any_terms(&world);
        play(world, plan, terms, POISON).boxed_local()
    },
};

pub const DEAD_LETTERS: Scenario = Scenario {
    name: "pop_dead_letters",
    mark: "a crash took the dead letter of a POP message",
    story: "the power goes between the ack of a hopeless message and its dead letter; each ends as exactly one dead letter",
    draft: |d| {
        d.lan().usual().producers(1..=1, 24..=30, &[400]).sizes(8..=100);
        let mut random = d.random("cuts");
        for nth in [1, 3, 5] {
            let event = Moment::Mark("a dead letter of a POP message is written".to_owned());
            let trigger = Trigger { event, on: None, nth, delay_us: random.between(10, 19), within_us: 0 };
            let machine = "broker-0".to_owned();
            let down_us = random.below(300_000);
            let fault = match nth == 1 || random.chance(500) {
                true => ProcessFault::TornLog { machine, down_us },
                false => ProcessFault::PowerCut { machine, down_us },
            };
            d.push(0, Some(trigger), Fault::Process(fault));
        }
    },
    play: |world, plan| {
        let terms = Terms { attempts_max: 2, is_filtered: false, ..any_terms(&world) };
        play(world, plan, terms, 3).boxed_local()
    },
};

pub const SWARM: Scenario = Scenario {
    name: "pop_swarm",
    mark: "a POP message came again",
    story: "any faults at once under POP load, then the master is lost and its slave promoted; what was replicated holds",
    draft: |d| {
        d.slaves(1..=1).draw("brokerRole", &["SYNC_MASTER", "SYNC_MASTER", "ASYNC_MASTER"]);
        d.producers(1..=1, 60..=80, &[400]).swarm_around(&CONSUMERS, 0).fault(1..=2, "frames", frames);
        d.before_sync(1..=2, &["power_cut", "kill"]).faults(1..=1, &["partition", "isolate"]);
        d.each_fault(|timed| timed.at_us /= 3);
        shorten(d);
        master_is_lost(d, WORKING, 2_000_000);
    },
    play: |world, plan| swarm(world, plan).boxed_local(),
};

/// No consumer acknowledges the multiples of this.
const POISON: u64 = 13;

fn any_terms(world: &World) -> Terms {
    let mut random = world.random("terms");
    let is_ordered = random.chance(300);
    let is_filtered = random.chance(150);
    let attempts_max = *random.pick(&[3, 4, 6]);
    Terms { is_ordered, is_filtered, attempts_max, ..Terms::default() }
}

/// Requests of POP consumers, or their responses, are lost or late.
fn frames(d: &mut Draw<'_>) -> Fault {
    let codes = [request::POP_MESSAGE, request::ACK_MESSAGE, request::CHANGE_MESSAGE_INVISIBLETIME];
    let codes = vec![*d.random.pick(&codes)];
    let count = d.random.between(1, 3) as u32;
    let frames = FramesOf { codes, per_mille: 500, count, later_us: d.random.below(2_500_000), for_us: 2_000_000 };
    let kinds =
        [WireFault::DropRequests, WireFault::DropResponses, WireFault::DelayRequests, WireFault::DelayResponses];
    Fault::Wire(d.random.pick(&kinds)(frames))
}

/// Faults last about as long as leases do, so that many leases outlive one.
fn shorten(d: &mut Draft) {
    const LONGEST_US: u64 = 2_500_000;
    fn shorten(value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(shorten),
            Value::Object(fields) => {
                for (name, field) in fields {
                    match field.as_u64().filter(|_| ["for_us", "down_us"].contains(&name.as_str())) {
                        Some(us) => *field = (us % LONGEST_US).into(),
                        None => shorten(field),
                    }
                }
            }
            _ => {}
        }
    }
    d.each_fault(|timed| {
        let mut fault = serde_json::to_value(&timed.fault).expect("faults are plain data");
        shorten(&mut fault);
        timed.fault = serde_json::from_value(fault).expect("only durations have changed");
        timed.after.iter_mut().for_each(|trigger| trigger.within_us = 0);
    });
}

async fn faults_end(world: &World, plan: &Plan) {
    world.sleep((world.began() + plan.faults_end()).saturating_sub(world.now())).await;
    triggers::end(world).await;
}

async fn calm(world: World, plan: Arc<Plan>) -> Verdict {
    let terms = Terms { is_calm: true, is_ordered: false, ..any_terms(&world) };
    let (group, _script) = PopGroup::begin(&world, &plan, terms).await?;
    // Under load, sends and other requests wake a receive anyway. Here only a change does.
    let [mut holder, mut waiting, _] = group.consumers();
    group.send(0, 8, 8).await?;
    let mut held = Vec::new();
    while let Some(batch) = holder.receive(Ask::of(0, 2_000)).await.filter(|batch| !batch.is_empty()) {
        held.extend(batch);
    }
    if let Some(first) = held.first() {
        let change = world.sleep(Duration::from_millis(50)).then(|()| holder.change(first, 0));
        join(change, waiting.receive(Ask { wait_ms: 500, ..Ask::of(-1, 1_000) })).await;
    }
    under_load(group, &plan, POISON).await
}

async fn play(world: World, plan: Arc<Plan>, terms: Terms, poison: u64) -> Verdict {
    under_load(PopGroup::begin(&world, &plan, terms).await?.0, &plan, poison).await
}

async fn under_load(mut group: PopGroup, plan: &Plan, poison: u64) -> Verdict {
    group.work(poison);
    Workload::start(&group.cluster, plan).finished().await;
    group.cluster.world.sleep(Duration::from_secs(1)).await;
    faults_end(&group.cluster.world, plan).await;
    group.end().await
}

async fn swarm(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut group, mut script) = PopGroup::begin(&world, &plan, any_terms(&world)).await?;
    let workload = Workload::start(&group.cluster, &plan);
    let mut random = world.random("promotion");
    group.work(if random.chance(700) { POISON } else { NO_POISON });
    faults_end(&world, &plan).await;
    crate::faults::heal(&world);
    for node in group.cluster.members() {
        started(&group.cluster, node).await;
    }
    script.step(WORKING, &[(MASTER, group.master())]).await;
    world.sleep(Duration::from_millis(random.below(500))).await;
    let old = group.promote().await?;
    // One that hung or was cut off goes on for a while.
    world.resume_fully(old);
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    group.bring_back(old).await?;
    workload.finished().await;
    group.end().await
}
