//! Whatever can go wrong together: each seed switches every kind of fault and every feature of the workload on or off.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::draft::Draft;
use crate::faults::{Fault, Harm, NetFault};
use crate::scenarios::Scenario;
use crate::triggers::Moment;
use crate::well_known::GROUP;

/// Scenario 34: links that clog and open in another order.
pub const NETWORK: Scenario = Scenario::new(
    "swizzle",
    "links are cut and clogged one by one and opened in another order; nothing acknowledged is lost",
    |d| {
        workload(d);
        d.faults(3..=12, &["cut", "cut_one_way", "clog", "clog", "isolate", "partition"]);
        d.aimed_fault(1..=2, "sends", &[Moment::Acknowledged], |d| {
            Fault::Net(NetFault::Isolate { machine: d.broker(), for_us: d.random.between(4_000_000, 20_000_000) })
        });
    },
)
.reaches("a send timed out while a fault was on");

/// Every fault that SYNC_FLUSH promises to survive.
pub const SYNC: Scenario = Scenario::new(
    "swarm",
    "SYNC_FLUSH: any faults at once; nothing acknowledged is lost, all come to life again",
    |d| {
        workload(d);
        faults(d);
    },
)
.reaches("a fault struck at the event that it was aimed at");

/// Scenario 35: everything.
pub const EVERYTHING: Scenario = Scenario::new(
    "everything",
    "any flush mode, any faults at once; what the mode promises holds, all come to life again",
    |d| {
        d.flush(&[SyncFlush, AsyncFlush]);
        workload(d);
        faults(d);
    },
)
.reaches("a fault struck at the event that it was aimed at");

/// A third of the brokers' faults wait for an event, and so do one or two more.
fn faults(d: &mut Draft) {
    use Moment::{Delivery, FileRoll, LogSync, LogWrite, OtherSync, Restart, Save, SegmentRoll, Serving};
    d.swarm(&[Harm::Delay, Harm::Unsynced, Harm::Process, Harm::UnsyncedAndProcess, Harm::Time]).minority_lost();
    d.aim_some(
        333,
        &[LogWrite, LogSync, OtherSync, Save(String::new()), SegmentRoll, FileRoll, Delivery, Restart, Serving],
    );
    d.aimed(1..=2, &["power_cut", "kill", "fail_syncs", "stall"], &[LogWrite, OtherSync, Save(String::new())]);
}

/// Who is there and what they do.
fn workload(d: &mut Draft) {
    d.nameservers(1..=3).brokers(1..=3);
    let mut random = d.random("features");
    d.consumer(GROUP, if random.below(3) == 0 { 150 } else { 0 });
    if random.below(3) == 0 {
        d.consumer("shipping", 0);
    }
    d.producers(1..=4, 50..=200, &[1, 20, 200, 1_000]);
    if random.below(3) == 0 {
        d.delayed(*random.pick(&[20, 300]));
    }
    if random.below(3) == 0 {
        d.set("recallMessageEnable", true).timed(300, 500..=20_000).recalled(100);
    }
}
