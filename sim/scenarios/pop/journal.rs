//! The POP journal meets power cuts, corruption and retention.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join3;

use super::consumer::Ask;
use super::group::{PopGroup, gets, slaves_follow};
use super::rules::{IMPATIENT, NEXT_SYNC, stall};
use crate::checkers::Violation;
use crate::faults::{DataFault, DiskFault, Fault, ProcessFault};
use crate::kit::replication::calm::configure;
use crate::kit::replication::slaves::{in_sync, started};
use crate::kit::script::{MASTER, at_step, kill, power_cut};
use crate::plan::{KEEP_UNREAD, Plan, broker_name};
use crate::replicas::log_index::segments;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::triggers::{self, Moment, Trigger};
use crate::well_known::LOG;
use crate::workload::pop::seen::Terms;
use crate::world::{Verdict, World};

pub const POWER_CUT: Scenario = Scenario {
    name: "pop_power_cut",
    mark: "an ack and its repetition waited for a power cut",
    story: "the power goes while an ack, its repetition and a receive wait for the fsync; none of them was answered",
    draft: |d| {
        let mut random = d.lan().usual().random("cuts");
        for nth in 1..=CUTS {
            let machine = broker_name(0);
            let down_us = random.below(200_000);
            let cuts = [power_cut(&machine, down_us), Fault::Process(ProcessFault::OsCrash { machine, down_us })];
            at_step(d, NEXT_SYNC, nth, 0, stall(700_000));
            at_step(d, NEXT_SYNC, nth, random.between(350_000, 690_000), random.pick(&cuts).clone());
        }
    },
    play: |world, plan| unsynced(world, plan).boxed_local(),
};

pub const LOST_RECORD: Scenario = Scenario {
    name: "pop_lost_record",
    mark: "a record of the POP journal rotted",
    story: "one record of the POP journal is corrupt at a start; messages may come again, but none is skipped",
    draft: |d| {
        d.lan().usual();
    },
    play: |world, plan| lost_record(world, plan).boxed_local(),
};

pub const UNCONFIRMED: Scenario = Scenario {
    name: "pop_unconfirmed",
    mark: "a dead letter waited for its message to be confirmed",
    story: "SYNC_MASTER: both brokers die while a last delivery is out, and the master comes back first; the message ends as \
            one dead letter",
    draft: |d| {
        let mut random = d.lan().usual().slaves(1..=1).set("brokerRole", "SYNC_MASTER").random("kills");
        let slave = (d.plan().roster().slaves.remove(0), random.between(6_000_000, 9_000_000));
        for (machine, down_us) in [(broker_name(0), random.below(500_000)), slave] {
            at_step(d, LEASED, 1, 0, Fault::Process(ProcessFault::Kill { machine, down_us }));
        }
    },
    play: |world, plan| unconfirmed(world, plan).boxed_local(),
};

pub const RETENTION: Scenario = Scenario {
    name: "pop_retention",
    mark: "retention deleted the first State of a ledger",
    story: "retention reaches a large ledger's State while the disk is full or the power goes, and a slave that began anew is \
            promoted; acks and leases hold",
    draft: |d| {
        d.lan().usual().slaves(0..=1).set("mappedFileSizeCommitLog", 16 << 10);
        d.set("cleanResourceInterval", 1_000).set("fileReservedTime", 1).set(KEEP_UNREAD, false);
        let mut random = d.random("faults");
        let machine = broker_name(0);
        // After the change of `deleteWhen`, whose save removes a file too.
        let armed_us = QUEUES_SYNCED.as_micros() as u64 + 50_000;
        let after = |event, delay_us| Some(Trigger { event, on: Some(broker_name(0)), nth: 1, delay_us, within_us: 0 });
        d.push(armed_us, after(Moment::Removal, random.below(100_000)), power_cut(&machine, random.below(500_000)));
        match random.below(3) {
            // The next write is the State, in two records.
            0 => {
                let fault = Fault::Process(ProcessFault::TornLog { machine, down_us: random.below(500_000) });
                d.push(armed_us, after(Moment::LogWrite, random.below(20)), fault);
            }
            1 => {
                at_step(d, EXPIRED, 1, 0, Fault::Disk(DiskFault::DiskFull { machine, free_kib: 0, for_us: 3_000_000 }))
            }
            _ => {}
        }
        if let Some(machine) = d.plan().roster().slaves.pop() {
            d.set("brokerRole", "SYNC_MASTER");
            at_step(d, DELETED, 1, 0, Fault::Data(DataFault::DiskLost { machine, down_us: 100_000 }));
            at_step(d, COPIED, 1, 0, kill(MASTER));
        }
    },
    play: |world, plan| retention(world, plan).boxed_local(),
};

const CUTS: u32 = 3;
const LEASED: &str = "the last delivery is out";
const EXPIRED: &str = "the first segment has expired";
const DELETED: &str = "the first segment is deleted";
const COPIED: &str = "the slave has the log";
/// Retention deletes a segment only after the fsync of its queue entries, which comes every 10 s.
const QUEUES_SYNCED: Duration = Duration::from_secs(12);
const EVERY_HOUR: &str = "deleteWhen=0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23";

async fn unsynced(world: World, plan: Arc<Plan>) -> Verdict {
    let (group, mut script) = PopGroup::begin(&world, &plan, Terms::default()).await?;
    let one = Ask { messages_max: 1, ..Ask::of(0, 5_000) };
    for _ in 0..CUTS {
        let [mut holder, mut other, mut next] = group.consumers();
        group.send(0, 2, 8).await?;
        let batch = holder.receive(one).await.unwrap_or_default();
        holder.patience = IMPATIENT / 2;
        other.patience = IMPATIENT;
        let acks = async { holder.ack(&batch).await || holder.ack(&batch).await };
        let (_, is_answered, _) = join3(script.step(NEXT_SYNC, &[]), acks, other.receive(one)).await;
        sometimes!(!is_answered, "an ack and its repetition waited for a power cut");
        group.recover(&script).await;
        let visible = next.receive(Ask::of(0, 5_000)).await.unwrap_or_default();
        next.ack(&visible).await;
    }
    group.end().await
}

async fn lost_record(world: World, plan: Arc<Plan>) -> Verdict {
    /// Where the body of a record with IPv4 hosts begins.
    const BODY_AT: u64 = 88;
    let (group, _script) = PopGroup::begin(&world, &plan, Terms { keeps_journal: false, ..Terms::default() }).await?;
    let master = group.master();
    let mut random = world.random("rot");
    let [mut consumer, ..] = group.consumers();
    group.send(0, 12, 8).await?;
    for _ in 0..3 {
        let batch = consumer.receive(Ask { messages_max: 4, ..Ask::of(0, 2_000) }).await.unwrap_or_default();
        consumer.ack(&batch[..random.below(batch.len() as u64) as usize]).await;
    }
    // After a crash, recovery would cut the log at the corrupt record.
    world.ask_to_stop(master);
    while !world.has_stopped(master) {
        world.sleep(Duration::from_millis(100)).await;
    }
    world.kill(master);
    let disk = world.disk(master);
    let journal: Vec<u64> =
        disk.ledger().records.iter().filter(|it| it.topic == "rmq_sys_pop").map(|it| it.position).collect();
    // The first Lease follows the State.
    let position = if random.chance(500) { journal[1] } else { *random.pick(&journal) };
    let is_flipped = disk.flip_bit(&Path::new(LOG).join(format!("{:020}", 0)), position + BODY_AT + 1, 0).is_ok();
    sometimes!(is_flipped, "a record of the POP journal rotted");
    started(&group.cluster, master).await;
    group.end().await
}

async fn unconfirmed(world: World, plan: Arc<Plan>) -> Verdict {
    let (group, mut script) = PopGroup::begin(&world, &plan, Terms { attempts_max: 1, ..Terms::default() }).await?;
    let [mut holder, mut next, _] = group.consumers();
    group.send(0, 1, 8).await?;
    gets(&mut holder, Ask::of(0, 1_000), "the only delivery", &[0]).await?;
    script.step(LEASED, &[]).await;
    world.sleep(Duration::from_secs(3)).await;
    next.receive(Ask { wait_ms: 2_000, ..Ask::of(0, 1_000) }).await;
    group.recover(&script).await;
    group.end().await
}

async fn retention(world: World, plan: Arc<Plan>) -> Verdict {
    /// More than the first record of a State can list.
    const OPEN: u64 = 288;
    let (mut group, mut script) = PopGroup::begin(&world, &plan, Terms::default()).await?;
    let master = group.master();
    let [mut holder, mut rival, _] = group.consumers();
    // These stay open, and expire with the States.
    group.send(1, 2, 8).await?;
    gets(&mut holder, Ask::of(-1, 1_000), "a first receive", &[0, 1]).await?;
    group.send(1, 6, 2_800).await?;
    slaves_follow(&group.cluster).await?;
    group.cluster.members().into_iter().for_each(|node| world.shift_clock(node, 2 * 3_600_000));
    group.send(0, OPEN, 8).await?;
    let mut held = Vec::new();
    for _ in 0..OPEN / 32 {
        held.extend(holder.receive(Ask::of(0, 100_000)).await.unwrap_or_default());
    }
    holder.ack(&held.split_off(held.len().saturating_sub(5))).await;

    world.sleep((world.began() + QUEUES_SYNCED).saturating_sub(world.now())).await;
    configure(&group.cluster, master, EVERY_HOUR.to_owned()).await?;
    script.step(EXPIRED, &[]).await;
    let deadline = world.now() + 3 * QUEUES_SYNCED;
    while segments(&world.disk(master)).first() == Some(&0) {
        if world.now() > deadline {
            return Err(Violation::new("retention deletes in time", "the POP journal keeps an expired segment"));
        }
        world.sleep(Duration::from_secs(1)).await;
    }
    sometimes!("retention deleted the first State of a ledger");
    triggers::end(&world).await;
    group.recover(&script).await;

    if plan.slaves > 0 {
        script.step(DELETED, &[]).await;
        script.over().await;
        slaves_follow(&group.cluster).await?;
        in_sync(&group.cluster).await?;
        script.step(COPIED, &[(MASTER, master)]).await;
        group.promote().await?;
        group.bring_back(master).await?;
    }
    // The checkers object if the rival gets anything.
    let stolen = rival.receive(Ask::of(0, 1_000)).await.unwrap_or_default();
    let [mut holder, ..] = group.consumers();
    for handle in held.split_off(held.len().saturating_sub(2)) {
        holder.change(&handle, 0).await;
    }
    holder.ack(&[held, stolen].concat()).await;
    group.end().await
}
