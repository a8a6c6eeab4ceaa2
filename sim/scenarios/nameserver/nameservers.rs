//! NameServers and what they believe: a living broker that is taken for dead, NameServers that disagree or are gone.
//!
//! That routes are true is watched in every run (`routes.rs`); here the faults last as long as NameServers' patience.

use crate::faults::{Draw, Fault, NetFault, ProcessFault};
use crate::plan::Expect;
use crate::scenarios::Scenario;
use crate::well_known::GROUP;

/// Two NameServers that disagree.
pub const DISAGREEMENT: Scenario = Scenario::new(
    "nameservers_disagree",
    "two NameServers know different brokers, one of them restarts; clients go on and the routes become true again",
    |d| {
        d.nameservers(2..=2).brokers(2..=2).consumer(GROUP, 0).producers(1..=2, 100..=100, &[4_000]);
        d.fault(1..=2, "silence", silence).fault(1..=2, "restart", |d| {
            let machine = d.random.pick(&d.roster.nameservers).clone();
            let down_us = d.us_up_to(60_000);
            let kill = d.random.below(2) == 0;
            Fault::Process(match kill {
                true => ProcessFault::Kill { machine, down_us },
                false => ProcessFault::PowerCut { machine, down_us },
            })
        });
        // A broker that stands still takes no messages, whatever NameServers say of it.
        let mut all_run = true;
        d.each_fault(|timed| all_run &= !matches!(timed.fault, Fault::Process(ProcessFault::Pause { .. })));
        if all_run {
            d.expect(Expect::AcknowledgedPerMille(300));
        }
    },
)
.reaches("NameServers disagreed about a broker");

/// L9: one of several machines is gone for good.
pub const MINORITY_LOST: Scenario = Scenario::new(
    "minority_lost",
    "one broker or NameServer of several does not come back; the others go on without it",
    |d| {
        d.nameservers(2..=2).brokers(2..=2).consumer(GROUP, 0).producers(1..=2, 20..=40, &[100]);
        d.faults(0..=2, &["kill", "power_cut", "cut"]);
        let lost = *d.random("lost").pick(&["broker-1", "ns-1"]);
        d.lasting(Fault::lost_for_good(lost.to_owned()));
    },
)
.reaches("a broker and a NameServer were apart for longer than the expiry");

/// Cuts one direction or both, or stops the broker's process, for a time around a NameServer's patience.
pub(crate) fn silence(d: &mut Draw<'_>) -> Fault {
    let broker = d.broker();
    let nameserver = d.random.pick(&d.roster.nameservers).clone();
    let for_us = *d.random.pick(&[20, 118, 126, 135, 135, 150, 150, 190]) * 1_000_000;
    match d.random.below(4) {
        0 => Fault::Net(NetFault::CutOneWay { from: broker, to: nameserver, for_us }),
        1 => Fault::Net(NetFault::CutOneWay { from: nameserver, to: broker, for_us }),
        2 => Fault::Net(NetFault::Cut { a: broker, b: nameserver, for_us }),
        _ => Fault::Process(ProcessFault::Pause { machine: broker, for_us }),
    }
}
