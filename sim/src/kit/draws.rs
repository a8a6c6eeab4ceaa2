//! Generators of random faults that the scenarios of several folders share.

use crate::draft::Draft;
use crate::faults::{Draw, Fault, NetFault, ProcessFault};

/// Moves each fault planned so far to a random time within the first `seconds`.
pub fn spread(d: &mut Draft, seconds: u64) {
    let mut random = d.random("spread");
    d.each_fault(|timed| timed.at_us = random.below(seconds * 1_000_000));
}

pub(crate) fn power_cut(d: &mut Draw<'_>) -> Fault {
    Fault::Process(ProcessFault::PowerCut { machine: d.broker(), down_us: d.us_up_to(1_000) })
}

/// A fault in which a broker is killed or loses its power.
pub(crate) fn crash(d: &mut Draw<'_>) -> Fault {
    match d.random.below(3) {
        0 => Fault::Process(ProcessFault::Kill { machine: d.broker(), down_us: d.us_up_to(3_000) }),
        _ => power_cut(d),
    }
}

/// A fault in which a master or slave is killed, loses its power or is paused, or the link from a broker to a slave is
/// cut.
pub(crate) fn trouble(d: &mut Draw<'_>) -> Fault {
    let machine = d.member();
    let for_us = d.us_up_to(40_000);
    match d.random.below(4) {
        0 => Fault::Process(ProcessFault::Kill { machine, down_us: for_us }),
        1 => Fault::Process(ProcessFault::PowerCut { machine, down_us: for_us }),
        2 => Fault::Process(ProcessFault::Pause { machine, for_us }),
        _ => {
            let a = d.broker();
            let b = d.random.pick(&d.roster.slaves).clone();
            Fault::Net(NetFault::Cut { a, b, for_us })
        }
    }
}
