//! Power cuts at each step between a send and its response under SYNC_FLUSH.

use futures::FutureExt;

use crate::draft::Draft;
use crate::faults::{Fault, ProcessFault};
use crate::kit::replication::copies::play;
use crate::scenarios::Scenario;
use crate::triggers::{Moment, Trigger};
use crate::well_known::GROUP;

const JOINED: &str = "an fsync took in a later write while it waited for the disk";

pub const ALONE: Scenario = Scenario::new(
    "commit_steps",
    "the power goes at each step of a group commit; nothing that was acknowledged or consumed is lost",
    |d| {
        let broker = d.plan().roster().brokers.remove(0);
        cut_at_each_step(d, &[broker]);
    },
)
.reaches(JOINED);

pub const WITH_SLAVES: Scenario = Scenario {
    name: "commit_steps_slaves",
    mark: JOINED,
    story: "SYNC_MASTER: the power of the master or of its slave goes at each step of a group commit; nothing that was \
            acknowledged or consumed is lost",
    draft: |d| {
        d.slaves(1..=1).set("brokerRole", "SYNC_MASTER");
        let roster = d.plan().roster();
        cut_at_each_step(d, &[roster.brokers, roster.slaves].concat());
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Gives each step a time of its own, in which it cuts the power of one of `machines`.
fn cut_at_each_step(d: &mut Draft, machines: &[String]) {
    const STEP_US: u64 = 100_000;
    // Each step is an event and the microseconds that may follow it. No fsync is shorter than 20 of them.
    let steps = [
        // The records are written, and their fsync has not begun.
        (Moment::LogWrite, 0),
        // Their fsync is running.
        (Moment::LogWrite, 20),
        // One fsync is running, and the next one waits.
        (Moment::Mark(JOINED.to_owned()), 0),
        // An fsync has ended, and the writer does not know it yet.
        (Moment::LogSync, 0),
        // The responses are on their way, and the next fsync is running.
        (Moment::LogSync, 20),
        (Moment::SegmentRoll, 500),
        (Moment::Acknowledged, 0),
        (Moment::Consumed, 0),
    ];
    d.lan().consumer(GROUP, 0).producers(8..=8, 800..=800, &[20]);
    d.set("mappedFileSizeCommitLog", 32 << 10).sizes(8..=600);
    let mut random = d.random("steps");
    for (at_us, (event, most_us)) in (0..).step_by(STEP_US as usize).zip(steps) {
        let machine = random.pick(machines).clone();
        let on = event.is_at_server().then(|| machine.clone());
        let after = Trigger { event, on, nth: 1, delay_us: random.between(0, most_us), within_us: 0 };
        d.push(at_us, Some(after), Fault::Process(ProcessFault::PowerCut { machine, down_us: 1_000 }));
    }
}
