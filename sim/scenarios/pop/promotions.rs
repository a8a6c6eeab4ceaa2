//! A slave takes its master's place while POP consumers hold leases.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;

use super::consumer::{Ask, Consumer};
use super::group::{PopGroup, expect, gets, slaves_follow};
use crate::bounds::Bounds;
use crate::client::requests;
use crate::faults::{ClockFault, Fault, NetFault};
use crate::history::Event;
use crate::kit::script::{MASTER, at_step, crash, cut_from_master, hold_log, stop};
use crate::kit::tables::make_topic;
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{GROUP, TOPIC};
use crate::workload::pop::seen::Terms;
use crate::world::{Verdict, World};

pub const OLD_HANDLE: Scenario = Scenario {
    name: "pop_old_handle",
    mark: "two messages had handles that differ only in the epoch",
    story: "ASYNC_MASTER: a promotion gives an offset to another message, which is received in the same millisecond; the old \
            handle has no effect",
    draft: |d| {
        let mut random = d.lan().usual().slaves(1..=1).random("crash");
        at_step(d, COPIED, 1, 0, hold_log());
        at_step(d, LEASED, 1, 0, crash(MASTER, &mut random));
    },
    play: |world, plan| old_handle(world, plan).boxed_local(),
};

pub const RESET: Scenario = Scenario {
    name: "pop_reset",
    mark: "a slave was promoted right after a POP group had begun anew",
    story: "SYNC_MASTER: with leases out, the group is reset or its topic made anew, and a slave with stale offsets is \
            promoted; the group goes on at the new start",
    draft: |d| {
        let mut random = d.lan().usual().slaves(1..=1).set("brokerRole", "SYNC_MASTER").random("crash");
        if random.chance(700) {
            let from = d.plan().roster().slaves.remove(0);
            let to = MASTER.to_owned();
            at_step(d, COPIED, 1, 0, Fault::Net(NetFault::Clog { from, to, for_us: 200_000 }));
        }
        at_step(d, ANEW, 1, random.below(3_000), crash(MASTER, &mut random));
    },
    play: |world, plan| reset(world, plan).boxed_local(),
};

pub const ONE_HOLDER: Scenario = Scenario {
    name: "pop_fifo_promotion",
    mark: "two masters gave out one FIFO queue in turn",
    story: "FIFO: consumers go on at a SYNC_MASTER that is cut off, while its successor's clock jumps; a queue has one holder",
    draft: |d| {
        let mut random = d.lan().usual().slaves(1..=1).set("brokerRole", "SYNC_MASTER").random("clock");
        let roster = d.plan().roster();
        let by_ms = random.between(60_000, 7_200_000) as i64 * if random.chance(800) { 1 } else { -1 };
        at_step(d, LEASED, 1, 0, Fault::Clock(ClockFault::ClockJump { machine: roster.slaves[0].clone(), by_ms }));
        for machine in roster.slaves.into_iter().chain(roster.nameservers) {
            at_step(d, LEASED, 1, 0, cut_from_master(machine));
        }
    },
    play: |world, plan| one_holder(world, plan).boxed_local(),
};

const COPIED: &str = "the slave has the log";
const LEASED: &str = "a message is leased";
const ANEW: &str = "the group has begun anew";

async fn old_handle(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut group, mut script) = PopGroup::begin(&world, &plan, Terms::default()).await?;
    let master = group.master();
    let [mut early, mut late, mut holder] = group.consumers();
    gets(&mut early, Ask::of(0, 1_000), "a receive from an empty queue", &[]).await?;
    slaves_follow(&group.cluster).await?;
    if !script.step(COPIED, &[(MASTER, master)]).await {
        return Ok(());
    }
    group.send(0, 1, 8).await?;
    let old = gets(&mut early, Ask::of(0, 30_000), "a receive at the old master", &[0]).await?;
    script.step(LEASED, &[(MASTER, master)]).await;
    group.promote().await?;
    stop(&world, master);
    group.send(0, 1, 8).await?;

    let clock = world.oscillator(group.master());
    world.shift_clock(group.master(), old[0].pop_time - clock.now().0);
    clock.freeze(true);
    let new = gets(&mut holder, Ask::of(0, 2_000), "a receive at the new master", &[0]).await?;
    clock.freeze(false);
    let is_twin = new[0].pop_time == old[0].pop_time && new[0].message != old[0].message;
    sometimes!(is_twin, "two messages had handles that differ only in the epoch");
    late.change(&old[0], 0).await;
    late.ack(&old).await;
    holder.change(&new[0], 0).await;
    group.end().await
}

async fn reset(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut group, mut script) = PopGroup::begin(&world, &plan, Terms::default()).await?;
    let master = group.master();
    let mut random = world.random("reset");
    let [mut early, mut late, mut holder] = group.consumers();
    group.send(0, 8, 8).await?;
    let mut old = gets(&mut early, Ask::of(0, 60_000), "a first receive", &[0, 1, 2, 3, 4, 5, 6, 7]).await?;
    early.ack(&old[..4]).await;
    // The group's offset becomes 4, and the slave copies it.
    world.sleep(Duration::from_secs(4)).await;
    // After a slow copy of the tables, the slave rests ten times as long.
    script.step(COPIED, &[(MASTER, master)]).await;
    group.cluster.ask(0, make_topic(1)).await?;
    script.over().await;
    world.sleep(Duration::from_millis(20)).await;
    let owed = match *random.pick(&[None, None, Some(0), Some(2), Some(6)]) {
        Some(offset) => {
            group.cluster.ask(0, requests::reset(GROUP, TOPIC, 0, Some(offset as u64), 0)).await?;
            offset as u64..8
        }
        None => {
            group.cluster.ask(0, requests::delete_topic(TOPIC)).await?;
            world.history().add(group.cluster.admin, Event::MayLose);
            group.cluster.make_topic(0).await;
            routes_are_true(&group.cluster, Bounds::of(&plan).registered).await?;
            group.send(0, 8, 8).await?;
            8..16
        }
    };
    group.begin_anew(BTreeMap::from([(0, owed.start)]), &mut old);
    script.step(ANEW, &[(MASTER, master)]).await;
    group.promote().await?;
    sometimes!("a slave was promoted right after a POP group had begun anew");
    // The slave may have copied the deletion, but not the new topic.
    group.cluster.make_topic(0).await;
    group.bring_back(master).await?;

    let new = gets(&mut holder, Ask::of(0, 2_000), "a receive at the new master", &Vec::from_iter(owed)).await?;
    expect("a change with a handle from before", late.change(&old[7], 0).await, Some(false))?;
    late.ack(&old).await;
    for handle in &new {
        holder.change(handle, 0).await;
    }
    group.end().await
}

async fn one_holder(world: World, plan: Arc<Plan>) -> Verdict {
    /// Longer than a promoted broker withholds all FIFO queues, and no longer than it keeps a replicated lease.
    const LONG_MS: u64 = 50_000;
    let (mut group, mut script) =
        PopGroup::begin(&world, &plan, Terms { is_ordered: true, ..Terms::default() }).await?;
    let master = group.master();
    let [mut slow, mut at_old, at_new] = group.consumers();
    group.send(0, 2, 8).await?;
    group.send(1, 12, 8).await?;
    gets(&mut at_old, Ask::of(2, 1_000), "a receive from an empty queue", &[]).await?;
    gets(&mut slow, Ask::of(0, LONG_MS), "a receive with a long lease", &[0, 1]).await?;
    let until = world.now() + Duration::from_millis(LONG_MS);
    script.step(LEASED, &[(MASTER, master)]).await;
    let successor = async {
        world.sleep(Duration::from_millis(world.random("promotion").below(3_000))).await;
        group.promote().await?;
        Ok(hold_in_turn(at_new, until).await)
    };
    let (at_old, at_new) = join(hold_in_turn(at_old, until), successor).await;
    sometimes!(at_new? > 0 && at_old > 0, "two masters gave out one FIFO queue in turn");
    group.bring_back(master).await?;
    group.end().await
}

/// Takes one message at a time, and works long on it. Returns how many it got.
async fn hold_in_turn(mut consumer: Consumer, until: Duration) -> usize {
    let world = consumer.shared.world.clone();
    let mut count = 0;
    // A failure would send it to the other master.
    consumer.patience *= 3;
    while world.now() < until {
        let ask = Ask { messages_max: 1, wait_ms: 3_000, ..Ask::of(-1, 20_000) };
        let Some(batch) = consumer.receive(ask).await else { break };
        if !batch.is_empty() {
            count += 1;
            world.sleep(Duration::from_secs(5)).await;
            consumer.ack(&batch).await;
        }
    }
    count
}
