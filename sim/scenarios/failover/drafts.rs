//! Words for the drafts of this subject. Times are in ms.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::draft::Draft;
use crate::faults::{Fault, FramesOf, NetFault, ProcessFault};
use crate::triggers::{Moment, Trigger};
use crate::well_known::GROUP;

/// Three members, in a quarter of the plans apart from their controllers, with either flush mode. Nobody sends yet.
pub fn cluster(draft: &mut Draft) -> &mut Draft {
    draft.failover().apart = draft.random("apart").chance(250);
    draft.lan().flush(&[AsyncFlush, SyncFlush]).in_memory()
}

/// Two producers that send for about so many seconds, and a consumer.
pub fn load(draft: &mut Draft, seconds: u64) -> &mut Draft {
    draft.producers(2..=2, seconds * 16..=seconds * 16, &[250]).consumer(GROUP, 0)
}

/// Like [`load`], for a scenario that waits until the cluster is healthy. Every batch fits, since health would warn of a
/// refused one-way batch for an hour.
pub fn healthy_load(draft: &mut Draft, seconds: u64) -> &mut Draft {
    load(draft, seconds).set("maxMessageSize", 8192)
}

/// A fault at a fixed time.
pub fn at(draft: &mut Draft, ms: u64, fault: Fault) {
    draft.push(ms * 1_000, None, fault);
}

/// A fault `delay_us` after the `nth` such event from `from_ms` on. The run waits for the event for `within_ms`.
pub fn after(
    draft: &mut Draft,
    (from_ms, within_ms): (u64, u64),
    event: Moment,
    nth: u32,
    delay_us: u64,
    fault: Fault,
) {
    let trigger = Trigger { event, on: None, nth, delay_us, within_us: within_ms * 1_000 };
    draft.push(from_ms * 1_000, Some(trigger), fault);
}

pub fn kill(machine: &str, down_ms: u64) -> Fault {
    Fault::Process(ProcessFault::Kill { machine: machine.to_owned(), down_us: down_ms * 1_000 })
}

pub fn power_cut(machine: &str, down_ms: u64) -> Fault {
    Fault::Process(ProcessFault::PowerCut { machine: machine.to_owned(), down_us: down_ms * 1_000 })
}

pub fn pause(machine: &str, for_ms: u64) -> Fault {
    Fault::Process(ProcessFault::Pause { machine: machine.to_owned(), for_us: for_ms * 1_000 })
}

pub fn cut(a: &str, b: &str, for_ms: u64) -> Fault {
    Fault::Net(NetFault::Cut { a: a.to_owned(), b: b.to_owned(), for_us: for_ms * 1_000 })
}

pub fn isolate(machine: &str, for_ms: u64) -> Fault {
    Fault::Net(NetFault::Isolate { machine: machine.to_owned(), for_us: for_ms * 1_000 })
}

/// The next `count` requests of one code, or their responses.
pub fn frames(code: i32, count: u32, later_ms: u64, for_ms: u64) -> FramesOf {
    FramesOf { codes: vec![code], per_mille: 1_000, count, later_us: later_ms * 1_000, for_us: for_ms * 1_000 }
}

/// Folds the durations of all faults so far into `most_ms`, which keeps runs short.
pub fn shorten(draft: &mut Draft, most_ms: u64) -> &mut Draft {
    draft.each_fault(|timed| timed.fault = timed.fault.shortened(most_ms))
}
