//! Masters and slaves.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{FutureExt, abortable};
use metaq::broker::metadata_sync::HOLD_MS;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::bounds::Bounds;
use crate::checkers::{Violation, messages_intact};
use crate::client::requests;
use crate::cluster::Cluster;
use crate::commit_log::log_length;
use crate::draft::Draft;
use crate::faults::{Draw, Fault, NetFault, ProcessFault};
use crate::kit::replication::copies::{COPIED_WITHIN, heal_after, play};
use crate::kit::replication::ending::{deliveries, slaves_are_copies};
use crate::kit::replication::settings;
use crate::kit::replication::slaves::{ask, begin_in_sync, nothing_lost};
use crate::kit::script::power_cut;
use crate::plan::Plan;
use crate::random::Stream;
use crate::replicas::send_junk;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::triggers::{Moment, Trigger};
use crate::well_known::{GROUP, QUEUES, TOPIC};
use crate::workload::{Workload, all_take_messages};
use crate::world::{Verdict, World};

/// Whatever happens to whom, slaves become their master again.
pub const COPIES: Scenario = Scenario {
    name: "replication",
    mark: "a slave has copied a log of several epochs",
    story: "masters and slaves are killed and lose their power; in the end slaves are their masters, byte for byte",
    draft: |d| {
        members(d);
        d.faults(0..=2, &["power_cut", "kill"]).faults(0..=1, &["clean_stop", "pause"]);
        d.aimed_fault(1..=2, "master", &[Moment::LogWrite, Moment::LogSync], |d| {
            let machine = d.random.pick(&d.roster.brokers).clone();
            Fault::Process(ProcessFault::PowerCut { machine, down_us: d.us_up_to(500) })
        });
        // Only a slave saves its epochs while it runs.
        d.aimed_fault(1..=2, "slave", &[Moment::Save("epochFileCheckpoint".to_owned()), Moment::LogWrite], slave_cut);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Two logs that part, and are of one length.
pub const TAIL_LOST: Scenario = Scenario {
    name: "replication_tail_lost",
    mark: "the end of a log was taken back",
    story: "ASYNC_FLUSH: a master loses what its slave has, and writes more than that before the slave is back; the slave notices",
    draft: |d| {
        d.slaves(1..=1).flush(&[AsyncFlush]).set("flushIntervalCommitLog", 2_000);
        d.consumer(GROUP, 0).producers(1..=1, 100..=140, &[200]);
        let away = |d: &mut Draw<'_>| {
            let machine = d.roster.slaves[0].clone();
            let for_us = d.random.between(3_000_000, 6_000_000);
            Fault::Process(ProcessFault::Pause { machine, for_us })
        };
        let cut = |d: &mut Draw<'_>| power_cut(&d.roster.brokers[0], 1_000);
        d.chained(3..=3, "parting", [away, cut], 10_000);
        // Far enough apart that the slave has copied something unsynced before each.
        let mut nth = 0;
        d.each_fault(|timed| {
            timed.at_us = 1_500_000 + nth / 2 * 5_000_000 + nth % 2 * 5_000;
            nth += 1;
        });
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// SYNC_FLUSH: links and disks are slow; what slaves have when they are asked to take over is what they said they had.
pub const LAGGING: Scenario = Scenario {
    name: "replication_lagging",
    mark: "a slave lagged half a second behind its master",
    story: "links between masters and slaves are cut and clogged, and disks stall; slaves catch up",
    draft: |d| {
        members(d);
        if d.random("role").chance(500) {
            settings::any_quorum(d);
        }
        d.fault(1..=2, "link", |d| {
            let master = d.roster.brokers[0].clone();
            let slave = d.roster.slaves[0].clone();
            let for_us = d.random.between(1_500_000, 25_000_000);
            Fault::Net(match d.random.below(3) {
                0 => NetFault::Cut { a: master, b: slave, for_us },
                _ => NetFault::CutOneWay { from: master, to: slave, for_us },
            })
        });
        d.faults(0..=2, &["cut", "cut_one_way", "clog", "isolate", "reset_connections", "forget_connections"]);
        d.faults(0..=2, &["stall", "kill"]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// SYNC_MASTER and SYNC_FLUSH: whatever was acknowledged, or read, survives the loss of the master at any moment.
pub const MASTER_LOST: Scenario = Scenario {
    name: "replication_master_lost",
    mark: "a slave took over with messages",
    story: "SYNC_MASTER: the master's machine is lost at any moment, and the slave that has most takes its place",
    draft: |d| {
        d.slaves(1..=2).flush(&[SyncFlush]).consumer(GROUP, 0).producers(1..=2, 60..=140, &[40]);
        settings::any_quorum(d);
        d.faults(0..=3, &["cut", "cut_one_way", "clog", "kill", "power_cut", "stall", "pause"]);
    },
    play: |world, plan| master_lost(world, plan).boxed_local(),
};

/// SYNC_MASTER and ASYNC_FLUSH: another node is the copy, not the disk, so the slave that takes over must keep its power.
pub const MASTER_LOST_UNSYNCED: Scenario = Scenario {
    name: "replication_master_lost_unsynced",
    mark: "a slave took over with messages",
    story: "SYNC_MASTER, ASYNC_FLUSH: the master's machine is lost, and the slave that has most takes its place, unsynced",
    draft: |d| {
        d.slaves(1..=2).flush(&[AsyncFlush]).consumer(GROUP, 0).producers(1..=2, 60..=140, &[40]);
        settings::any_quorum(d);
        d.faults(0..=3, &["cut", "cut_one_way", "clog", "kill", "stall", "pause"]);
    },
    play: |world, plan| master_lost(world, plan).boxed_local(),
};

/// Each node has only its own disk when the power is back.
pub const ALL_CUT: Scenario = Scenario {
    name: "replication_all_cut",
    mark: "two brokers were down at once",
    story: "SYNC_FLUSH: all nodes lose their power at once, and some again or alone; each has what it said it had",
    draft: |d| {
        sync_flush(d);
        d.faults(1..=2, &["power_cut_all"]).faults(0..=2, &["power_cut", "kill", "stall"]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// What a slave loses its master has.
pub const SLAVE_CUT: Scenario = Scenario {
    name: "replication_slave_cut",
    mark: "a slave went down with records that it had not synced",
    story: "ASYNC_FLUSH: slaves lose their power and get from their masters what they have lost; of what a master that kept \
            running acknowledged nothing is lost",
    draft: |d| {
        members(d);
        d.flush(&[AsyncFlush]).draw("flushIntervalCommitLog", &[500, 2_000]);
        d.aimed_fault(2..=4, "slave's power", &[Moment::LogWrite, Moment::LogWrite, Moment::SegmentRoll], slave_cut);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Files expire on the master before a slave has them.
pub const EXPIRED: Scenario = Scenario {
    name: "replication_expired",
    mark: "a slave's log began anew",
    story: "a slave is away while what it lacks expires on its master; it begins anew with the oldest file",
    draft: |d| {
        d.slaves(1..=2).flush(&[SyncFlush, AsyncFlush]).producers(1..=2, 100..=160, &[40]).sizes(100..=2_000);
        d.set("mappedFileSizeCommitLog", 16 << 10).set("cleanResourceInterval", 1_000);
        // All queues but one fall quiet.
        d.each_send(|send| send.queue *= u32::from(send.message % 10_000 < 25));
        let hours: Vec<String> = (0..24).map(|hour| format!("{hour:02}")).collect();
        d.set("fileReservedTime", 0).set("deleteWhen", hours.join(";"));
        d.fault(1..=3, "away", |d| {
            let machine = d.random.pick(&d.roster.slaves).clone();
            Fault::Process(ProcessFault::Kill { machine, down_us: d.random.between(500_000, 20_000_000) })
        });
        d.faults(0..=2, &["cut", "kill"]);
        let at_us = d.plan().workload_us() / 4;
        let machine = d.plan().roster().slaves.remove(0);
        // The first slave has a part of the log when it goes, and the other faults come later.
        d.each_fault(|timed| timed.at_us += 3 * at_us);
        d.push(at_us, None, Fault::Process(ProcessFault::Kill { machine, down_us: 3 * at_us + 12_000_000 }));
        if d.random("anew").chance(500) {
            let event = Moment::Mark("a slave's log began anew".to_owned());
            let slave = d.plan().roster().slaves.remove(0);
            let delay_us = d.random("delay").below(10_000);
            let trigger = Trigger { event, on: Some(slave.clone()), nth: 1, delay_us, within_us: 0 };
            // The rest keeps the trigger armed until the slave is back.
            d.rest(4 * at_us / 1_000 + 14_000).push(0, Some(trigger), power_cut(&slave, 1_000));
        }
    },
    play: |world, plan| expired(world, plan).boxed_local(),
};

fn slave_cut(d: &mut Draw<'_>) -> Fault {
    let machine = d.random.pick(&d.roster.slaves).clone();
    Fault::Process(ProcessFault::PowerCut { machine, down_us: d.us_up_to(2_000) })
}

/// Masters that wait for slaves, or do not.
fn sync_flush(d: &mut Draft) {
    members(d);
    d.flush(&[SyncFlush]);
    if d.random("role").chance(600) {
        settings::any_quorum(d);
    }
}

pub(crate) fn members(d: &mut Draft) {
    let brokers = if d.random("two brokers").chance(250) { 2 } else { 1 };
    d.brokers(brokers..=brokers).slaves(1..=2).flush(&[SyncFlush, AsyncFlush]);
    d.consumer(GROUP, 0).producers(1..=2, 50..=120, &[100]);
    settings::any_master(d);
}

async fn master_lost(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let workload = Workload::start(&cluster, &plan);
    let bounds = Bounds::of(&plan);
    let mut random = world.random("lost");
    begin_faults(&world, &plan);
    let (junk, sending) = abortable(send_junk(cluster.clone(), 0));
    world.spawn_here(junk.map(drop));
    let moment = random.below(plan.workload_us().max(1));
    world.sleep(Duration::from_micros(moment)).await;
    lose_machine(&mut cluster, &plan, &mut random).await;
    sending.abort();
    end_replaced(&cluster, &plan, workload, bounds).await?;
    nothing_lost(&world.history().events())
}

/// The master's machine is gone for good, all slaves go down, and the one that has most comes back as the master. Returns
/// how long its log was.
pub(crate) async fn lose_machine(cluster: &mut Cluster, plan: &Plan, random: &mut Stream) -> u64 {
    let world = cluster.world.clone();
    // With syncs each copy must be on a disk: the others may lose their power with the master.
    for slave in cluster.slaves.clone() {
        if world.is_alive(slave.node) {
            match random.below(2) {
                0 if plan.is_sync_flush() => world.power_cut(slave.node),
                _ => world.kill(slave.node),
            }
        }
    }
    let (best, length) = cluster
        .slaves
        .iter()
        .map(|slave| (*slave, log_length(&world, slave.node)))
        .max_by_key(|(_, length)| *length)
        .expect("there is a slave");
    sometimes!(length > 0, "a slave took over with messages");
    // Whoever compares logs to choose a slave brings them to their disks first: a power cut must not change the answer.
    world.disk(best.node).settle();
    cluster.replace_by(best).await;
    length
}

/// All faults end, the broker takes messages again, and all queues are read.
pub(crate) async fn end_replaced(cluster: &Cluster, plan: &Plan, workload: Workload, bounds: Bounds) -> Verdict {
    heal_after(&cluster.world, plan, &workload).await;
    routes_are_true(cluster, bounds.registered).await?;
    all_take_messages(cluster, &[0], bounds.registered, "a healed broker takes messages").await?;
    deliveries(cluster, plan).await;
    cluster.find_all().await;
    Ok(())
}

async fn expired(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let workload = Workload::start(&cluster, &plan);
    let bounds = Bounds::of(&plan);
    begin_faults(&world, &plan);
    heal_after(&world, &plan, &workload).await;
    all_take_messages(&cluster, &[0], bounds.registered, "a healed broker takes messages").await?;
    slaves_are_copies(&cluster, COPIED_WITHIN).await?;
    world.sleep(Duration::from_millis(HOLD_MS as u64) * 2).await;
    numbers_agree(&cluster).await?;
    messages_intact(&world.history().events())
}

/// Each slave would give the next message of each queue the number that its master would.
async fn numbers_agree(cluster: &Cluster) -> Verdict {
    for queue_id in 0..QUEUES {
        let mut ends = Vec::new();
        for node in cluster.members() {
            let answer = ask(cluster, node, requests::max_offset(TOPIC, queue_id)).await;
            ends.push(answer.and_then(|answer| answer.ext("offset").map(str::to_owned)));
        }
        if ends.iter().any(|end| end.is_none() || *end != ends[0]) {
            return Err(Violation::new(
                "slaves show what their master shows",
                format!("queue {queue_id} ends at {ends:?}"),
            ));
        }
    }
    Ok(())
}
