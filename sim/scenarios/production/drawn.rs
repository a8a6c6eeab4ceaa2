//! Each seed draws a layout, security, workloads and faults.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use super::{AFTER_LOSS, JUDGED};
use crate::draft::Draft;
use crate::faults::role::{self, LAST_SLAVE, LEADER, MASTER};
use crate::faults::{
    ClockFault, DiskFate, DiskFault, End, Fault, Harm, NetFault, ProcessFault, SiteFault, bucket_kinds, kinds, outage,
};
use crate::kit::presets::MODELLED;
use crate::plan::{Consumes, MIN_IN_SYNC, Sends, Tiering, Via, Work};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::security::Security;
use crate::standby::{ROUND_TRIPS_MS, STANDBY};
use crate::triggers::Moment;
use crate::well_known::GROUP;
use crate::workload::CHANGED;
use crate::workload::generated::{Choice, Setting, focus_of};

pub const PRODUCTION: Scenario =
    Scenario::new("production", "any layout, security, workloads and faults; some faults never heal", |d| {
        let random = &mut d.random("combination");
        layout(d, random);
        d.security(*random.pick(&[Security::Open, Security::Users, Security::Users, Security::Tls]));
        flows(d, random);
        other_workloads(d, random);
        bucket(d);
        faults(d, random);
        wrong_clock(d);
        if let Some(fault) = survivable(d, random).filter(|_| random.chance(700)) {
            d.never_heals(fault);
        }
        standby(d);
    })
    .reaches(JUDGED);

/// Drawn faults seldom go beyond what failover promises to survive.
pub const ALLOWED_LOSS: Scenario =
    Scenario::new("allowed_loss", "a replica group loses confirmed records, and all other promises hold", |d| {
        let random = &mut d.random("combination");
        d.flush(&[AsyncFlush]).failover().apart = true;
        d.security(*random.pick(&[Security::Open, Security::Users]));
        if random.chance(500) {
            d.generated(Choice::Drawn, false);
        } else {
            flows(d, random);
            other_workloads(d, random);
            bucket(d);
        }
        let at_us = random.between(2_000_000, 7_000_000);
        if d.plan().seed % 2 == 1 {
            // In some runs one disk keeps everything all the same.
            d.draw("flushIntervalCommitLog", &[3_000, 10_000]);
            for member in d.plan().members_of(0) {
                d.push(at_us, None, outage(member, End::PowerCut, DiskFate::Kept, random.between(1, 1_000_000)));
            }
        } else {
            // The master goes on alone and loses its disk, so an operator has to force an election.
            d.failover().members.insert(MIN_IN_SYNC.to_owned(), "1".to_owned());
            for (slave, before_us) in [(LAST_SLAVE, 2_000_000), (role::SLAVE, 1_500_000)] {
                d.push(at_us - before_us, None, outage(slave.into(), End::Kill, DiskFate::Kept, 2_500_000));
            }
            d.push(at_us, None, outage(MASTER.into(), End::Kill, DiskFate::Emptied, 500_000));
        }
    })
    .reaches(AFTER_LOSS);

/// The generated workload without others, so that an operator may step in, and runs are cheap.
pub const GENERATED: Scenario = Scenario::new(
    "generated",
    "any layout, security and faults under requests of every kind, judged by the model",
    |d| {
        let random = &mut d.random("combination");
        // A spare broker and a bucket have few rows, and many paths.
        let setting = match (focus_of(d.plan().seed), d.plan().seed % 20) {
            (Setting::Any, 0 | 10) => Setting::SpareBroker,
            (Setting::Any, 5) => Setting::Bucket,
            (setting, _) => setting,
        };
        layout_for(d, setting, random);
        d.generated(Choice::Drawn, setting == Setting::SpareBroker);
        if setting == Setting::Bucket {
            d.work(Work::Retention).work(Work::Tier(Tiering::Plain)).faults(0..=2, &bucket_kinds());
        }
        faults(d, random);
        if let Some(fault) = survivable(d, random).filter(|_| !setting.is_operation() && random.chance(700)) {
            d.never_heals(fault);
        }
    },
)
.reaches(MODELLED);

/// The rows of lite topics alone, so that they go deep. Small segments make runs of the index.
pub const LITE_MODEL: Scenario =
    Scenario::new("lite_model", "any layout, security and faults under lite topics, judged by the model", |d| {
        const ROWS: [&str; 12] = [
            "lite_recreate",
            "lite_move",
            "restart",
            "switch_over",
            "promote_by_hand",
            "replace",
            "lite_send_grpc",
            "lite_pull",
            "lite_receive",
            "lite_consume_grpc",
            "command_lite",
            "lite_send",
        ];
        let random = &mut d.random("combination");
        let settings = [Setting::Any, Setting::Failover, Setting::Failover, Setting::SyncMaster, Setting::SpareBroker];
        let setting = *random.pick(&settings);
        layout_for(d, setting, random);
        d.draw("mappedFileSizeCommitLog", &["16384", "65536"]);
        // The model says less about what was deleted or moved, so most runs lack those rows.
        d.generated(Choice::Only(&ROWS[*random.pick(&[0, 1, 2, 2])..]), setting == Setting::SpareBroker);
        faults(d, random);
    })
    .reaches(MODELLED);

/// Drawn faults leave most combinations out in a few dozen runs. Here seeds take them in turn.
pub const FAULT_MATRIX: Scenario =
    Scenario::new("fault_matrix", "each kind of outage in a group that lacks a member, then each lasting fault", |d| {
        let seed = d.plan().seed as usize;
        let in_turn = |count: usize, step: usize| seed / step % count;
        d.flush(&[[AsyncFlush, SyncFlush][in_turn(2, 2 * LASTING.len())]]).failover();
        d.generated(Choice::Drawn, false).faults(0..=1, &["pause_at"]);

        let members = d.plan().targets();
        let mut members = [members.brokers, members.slaves].concat();
        members.rotate_left(in_turn(3, DiskFate::ALL.len()));
        d.push(500_000, None, outage(members[0].clone(), End::Kill, DiskFate::Kept, 6_000_000));
        for (index, end) in End::ALL.into_iter().enumerate() {
            let disk = DiskFate::ALL[(seed + index) % DiskFate::ALL.len()];
            d.push(2_500_000 + index as u64 * 1_000_000, None, outage(members[1].clone(), end, disk, 200_000));
        }

        let machine = [MASTER, LAST_SLAVE][in_turn(2, LASTING.len())];
        let fault = lasting(d, LASTING[in_turn(LASTING.len(), 1)], machine.to_owned(), &mut d.random("combination"));
        d.never_heals(fault);
    })
    .reaches(MODELLED);

/// It shows that each request and command is drawn. Seeds take the settings of the rows in turn.
pub const EVERY_ROW: Scenario =
    Scenario::new("every_row", "no fault: all rows of the generated workload at once", |d| {
        let settings = [Setting::SyncMaster, Setting::Bucket, Setting::SpareBroker, Setting::Failover];
        let setting = settings[d.plan().seed as usize % settings.len()];
        layout_for(d, setting, &mut d.random("combination"));
        d.security(Security::Users).generated(Choice::All, setting == Setting::SpareBroker);
        if setting == Setting::Bucket {
            d.work(Work::Tier(Tiering::Plain));
        }
    })
    .reaches(MODELLED);

/// Runs without controllers are cheap, so more kinds of flows get their turn.
pub const FLOWS: Scenario =
    Scenario::new("flows", "any producers, consumers and faults on one or two single brokers", |d| {
        let random = &mut d.random("combination");
        flows(d.lan().brokers(1..=2), random);
        faults(d, random);
    })
    .reaches(JUDGED);

fn layout(d: &mut Draft, random: &mut Stream) {
    let groups = *random.pick(&[1, 1, 1, 1, 2, 3]);
    d.brokers(groups..=groups).nameservers(1..=2).named().lan();
    d.flush(&[AsyncFlush, SyncFlush, SyncFlush, SyncFlush]);
    match random.below(5) {
        0 => {}
        1 => _ = d.slaves(1..=2).draw("brokerRole", &["ASYNC_MASTER", "SYNC_MASTER"]),
        _ => d.failover().apart = random.chance(200),
    }
    d.sometimes_one_copy();
}

/// Half of these have no controllers, which take most of a run's time.
fn layout_for(d: &mut Draft, setting: Setting, random: &mut Stream) {
    let groups = if setting == Setting::SpareBroker { 2 } else { *random.pick(&[1, 1, 1, 1, 1, 1, 2, 3]) };
    d.brokers(groups..=groups).nameservers(1..=2).flush(&[AsyncFlush, SyncFlush]).named().lan();
    match (setting, random.below(10)) {
        (Setting::SyncMaster, _) => _ = d.slaves(1..=2).set("brokerRole", "SYNC_MASTER"),
        (Setting::SpareBroker, 0..=8) => {}
        (Setting::Failover, _) | (_, 6..) => d.failover().apart = random.chance(200),
        (_, 4..) => _ = d.slaves(1..=2).draw("brokerRole", &["ASYNC_MASTER", "SYNC_MASTER"]),
        _ => {}
    }
    d.sometimes_one_copy();
    let security = *random.pick(&[Security::Open, Security::Open, Security::Users, Security::Tls]);
    d.security(if setting == Setting::Users && security == Security::Open { Security::Users } else { security });
}

fn flows(d: &mut Draft, random: &mut Stream) {
    use Consumes::{Fifo, Orderly, Pop, Pull, PullThenPop, Push, SlowPush};
    for _ in 0..random.between(2, 3) {
        let sends = *random.pick(&[Sends::Plain, Sends::Ordered, Sends::Transactional, Sends::Timed]);
        let sends_via = *random.pick(&[Via::Remoting, Via::Grpc, Via::Grpc, Via::Proxy]);
        // A slow consumer makes a run last for a minute more.
        let consumes = if random.chance(60) {
            SlowPush
        } else {
            *random.pick(&[Pull, Orderly, Pop, Pop, Fifo, Fifo, Push, Push, PullThenPop])
        };
        d.flow((sends, sends_via), (consumes, *random.pick(consumes.vias())));
    }
}

fn other_workloads(d: &mut Draft, random: &mut Stream) {
    let rights = if d.plan().security == Security::Open { 0 } else { 600 };
    if random.chance(600) {
        d.generated(Choice::Drawn, false);
    }
    for (work, per_mille) in [(Work::Rights, rights), (Work::Rules, 400), (Work::Retention, 250)] {
        if random.chance(per_mille) {
            d.work(work);
        }
    }
    // For the checkers of histories.
    if random.chance(300) {
        d.producers(1..=1, 30..=30, &[500]).consumer(GROUP, 0);
    }
}

/// Old segments expire in all runs with a bucket, or nobody would read from it.
fn bucket(d: &mut Draft) {
    if d.random("bucket").chance(250) {
        if !d.plan().workloads.contains(&Work::Retention) {
            d.work(Work::Retention);
        }
        d.work(Work::Tier(Tiering::Plain)).faults(0..=2, &bucket_kinds());
    }
}

/// One member's machine gets a clock that is days ahead. In half of the runs it is corrected.
fn wrong_clock(d: &mut Draft) {
    let random = &mut d.random("wrong clock");
    if d.plan().failover.is_some() && random.chance(400) {
        let roster = d.plan().roster();
        let machine = random.pick(&[roster.brokers, roster.slaves].concat()).clone();
        let ahead_ms = random.between(2, 30) as i64 * 86_400_000;
        let at_us = random.between(0, 3_000_000);
        let correction = (at_us + random.between(500_000, 5_000_000), -ahead_ms);
        for (at_us, by_ms) in std::iter::once((at_us, ahead_ms)).chain(random.chance(500).then_some(correction)) {
            d.push(at_us, None, Fault::Clock(ClockFault::ClockJump { machine: machine.clone(), by_ms }));
        }
    }
}

/// A standby at a second site, with faults of its own. Partitions and faults of names hit it too.
fn standby(d: &mut Draft) {
    let random = &mut d.random("standby");
    if d.plan().failover.is_none() || !random.chance(400) {
        return;
    }
    d.failover().standby_round_trip_ms = Some(*random.pick(&ROUND_TRIPS_MS));
    for _ in 0..random.between(1, 4) {
        let machine = STANDBY.to_owned();
        let for_us = random.between(1_000, 5_000_000);
        let fault = match random.below(5) {
            0 | 1 => outage(machine, *random.pick(&End::ALL), DiskFate::Kept, for_us),
            2 => Fault::Process(ProcessFault::Pause { machine, for_us }),
            3 => Fault::Site(SiteFault::CutFromServers { machine, for_us }),
            _ => Fault::Net(NetFault::Cut { a: machine, b: MASTER.into(), for_us }),
        };
        d.push(random.below(8_000_000), None, fault);
    }
}

fn faults(d: &mut Draft, random: &mut Stream) {
    let is_passing = |harm| !matches!(harm, Harm::Time | Harm::Data | Harm::Group);
    let any = kinds().filter(|kind| is_passing(kind.harm)).map(|kind| kind.name);
    let any: Vec<&str> = any.filter(|name| !bucket_kinds().contains(name)).collect();
    d.faults(0..=4, &any);
    d.faults(
        0..=2,
        &["kill", "power_cut", "pause", "restart", "promote", "cut_from_servers", "stale_names", "disk_fills"],
    );
    d.faults(0..=2, &["pause_at"]).faults(0..=1, &["refuse_appends"]);
    d.faults(0..=1, &["outage"]).outages_in_windows(0..=1);
    if random.chance(500) {
        d.outages_of_one(2..=8);
    }
    if random.chance(100) {
        d.faults(1..=1, &["rolling_restart", "disk_emptied"]);
    }
    if d.random("snapshot").chance(250) {
        d.faults(1..=1, &["snapshot_restored"]);
    }
    let moments = [
        Moment::Acknowledged,
        Moment::Consumed,
        Moment::Consumed,
        Moment::Decision,
        Moment::Delivery,
        Moment::Step(CHANGED.into()),
    ];
    d.aimed(0..=2, &["kill", "power_cut", "cut_from_servers"], &moments);
    if d.plan().brokers > 1 {
        of_several_groups(d);
    }
}

/// Members with the same role share a machine in half of the runs, and go down with it. And a whole group may leave and return.
fn of_several_groups(d: &mut Draft) {
    let random = &mut d.random("several groups");
    let targets = d.plan().targets();
    let slaves = targets.slaves.len() / targets.brokers.len();
    let members_of =
        |group: usize| [&targets.brokers[group..=group], &targets.slaves[group * slaves..][..slaves]].concat();
    let groups = Vec::from_iter((0..targets.brokers.len()).map(members_of));
    let number = random.below(slaves as u64 + 1) as usize;
    let machine = Vec::from_iter(groups.iter().map(|members| members[number].clone()));
    for (struck, per_mille) in [(machine, 500), (groups[groups.len() - 1].clone(), 300)] {
        if random.chance(per_mille) {
            let at_us = random.between(500_000, 6_000_000);
            let down_us = random.between(200_000, 4_000_000);
            let end = *random.pick(&End::ALL);
            for member in struck {
                d.push(at_us, None, outage(member, end, DiskFate::Kept, down_us));
            }
        }
    }
}

/// What can befall a machine for good.
#[derive(Clone, Copy)]
enum Lasting {
    Outage,
    Pause,
    Cut,
    Stall,
    Full,
}

/// Without failover the first two are survivable, and at the leading controller the first three.
const LASTING: [Lasting; 5] = [Lasting::Outage, Lasting::Pause, Lasting::Cut, Lasting::Stall, Lasting::Full];

/// A fault that leaves a healthy majority, if the layout has a machine to spare.
fn survivable(d: &Draft, random: &mut Stream) -> Option<Fault> {
    let plan = d.plan();
    let broker = random.below(d.plan().brokers as u64) as usize;
    let master = role::of(MASTER, broker);
    let slave = role::of(LAST_SLAVE, broker);
    let (machine, kinds) = match plan.failover {
        Some(_) if random.chance(100) => (LEADER.to_owned(), 3),
        Some(_) => (if random.chance(500) { master } else { slave }, LASTING.len()),
        None if plan.slaves == 2 => (slave, 2),
        None if plan.nameservers == 2 => ("ns-0".to_owned(), 2),
        None => return None,
    };
    Some(lasting(d, *random.pick(&LASTING[..kinds]), machine, random))
}

fn lasting(d: &Draft, kind: Lasting, machine: String, random: &mut Stream) -> Fault {
    match kind {
        Lasting::Outage => outage(machine, *random.pick(&End::ALL), DiskFate::Kept, 0),
        Lasting::Pause => Fault::Process(ProcessFault::Pause { machine, for_us: 0 }),
        Lasting::Cut => Fault::Site(SiteFault::CutFromServers { machine, for_us: 0 }),
        // Under ASYNC_FLUSH a master does not notice that its disk stalls.
        Lasting::Stall if d.plan().is_sync_flush() || !machine.starts_with(MASTER) => {
            Fault::Disk(DiskFault::Stall { machine, for_us: 0 })
        }
        Lasting::Stall | Lasting::Full => {
            Fault::Site(SiteFault::DiskFills { machine, percent: *random.pick(&[94, 100]), for_us: 0 })
        }
    }
}
