//! Coverage marks: named rare states that the simulator's runs must reach. Passing runs prove nothing about a state
//! that none of them reached.
//!
//! The counters are global to the process, which executes only one run. The product's marks also appear as events in
//! the trace.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::scenarios::MARKS;

/// The coverage marks that all scenarios share. Each folder of scenarios lists further ones in its `MARKS`.
/// `sometimes!` does not compile with an unlisted name, so the marks that were never reached are known too.
pub const ALL: &[&str] = &[
    "a group commits at a slave",
    "a store was checked at the end of a run",
    "an old master goes on for a while",
    "a master acknowledged what was sent to all members",
    "a former owner commits after the broker's crash",
    "a promoted broker dies soon",
    "a promotion failed",
    "a broker died between a reset and its taking up",
    "a message was sent again until it was acknowledged",
    "a machine was told to die and was dead already",
    "a machine was paused twice at once",
    "a process that may fail ended by itself",
    "a send ended without a clear answer",
    "a send timed out while a fault was on",
    "a send was refused",
    "a batch was refused",
    "a tool's change failed at the disk",
    "forced cleaning took half of all messages",
    "a client found no route",
    "a message was looked for before it was indexed",
    "a consumer got a message twice",
    "a broker died before it served",
    "two brokers were down at once",
    "a slave took over with messages",
    "all NameServers were down at once",
    "a broker served again",
    "a fault struck while another was on",
    "a fault struck at the event that it was aimed at",
    "a connection was given up",
    "a connection was reset",
    "a connected client died or stood still",
    "a clogged link held bytes back",
    "bytes came for a connection that nobody holds",
    "a sync failed",
    "a task was paused at a point",
    "an append was refused at a point",
    "damaged queues hid messages of a whole log",
    "a write found the disk full",
    "the log got another segment",
    "a queue got another file",
    "a broker died while a send was under way",
    "a send was acknowledged while a NameServer was down",
    "a consumer got a message before its sender heard",
    "an unclear send was stored",
    "an unclear send was not stored",
    "a handed back message came again",
    "a message outlived its broker's process",
    "a delayed message outlived its broker's process",
    "a timed message was taken back",
    "a slave deleted what its master has deleted",
    "records rotted that another broker has",
    "records rotted that no other broker has",
    "a master came back with less than a slave has",
    "a master lost in a power cut what a slave has",
    "a master was lost before a slave had everything again",
    "a group consumed at a slave while its master was away",
];

static REACHED: Mutex<BTreeMap<&'static str, u64>> = Mutex::new(BTreeMap::new());
static MATTERED: Mutex<BTreeMap<&'static str, u64>> = Mutex::new(BTreeMap::new());
static FIRED: Mutex<BTreeMap<&'static str, u64>> = Mutex::new(BTreeMap::new());

/// Records that a rare state was reached, optionally under a condition: `sometimes!("a send was refused")` or
/// `sometimes!(waiting > 100, "…")`. The name must be listed in [`ALL`], or in the `MARKS` of a folder of scenarios.
#[macro_export]
macro_rules! sometimes {
    ($name:literal) => {{
        const { assert!($crate::marks::is_listed($name), "this mark is not in marks::ALL or a subject") };
        $crate::marks::reach($name);
    }};
    ($condition:expr, $name:literal) => {{
        let reached: bool = $condition;
        if reached {
            $crate::sometimes!($name);
        }
    }};
}

/// The marks of the simulator and of the product ([`metaq::env::MARKS`]).
pub fn all() -> impl Iterator<Item = &'static str> {
    ALL.iter().chain(MARKS.iter().copied().flatten()).chain(metaq::env::MARKS).copied()
}

/// True if `name` is a mark of the simulator.
pub const fn is_listed(name: &str) -> bool {
    let mut index = 0;
    while index < MARKS.len() {
        if metaq::env::is_listed(MARKS[index], name) {
            return true;
        }
        index += 1;
    }
    metaq::env::is_listed(ALL, name)
}

/// Counts one hit of a mark. Use it through `sometimes!`.
pub fn reach(name: &'static str) {
    count(&REACHED, name);
}

/// Notes that a fault of this kind (its name in [`crate::faults::KINDS`]) was applied.
pub fn fired(kind: &'static str) {
    count(&FIRED, kind);
}

/// Records that a fault of this kind had an effect, for example that it delayed a packet, failed an fsync or killed a
/// running process. This reveals kinds of faults that are injected but test nothing.
pub fn mattered(kind: &'static str) {
    count(&MATTERED, kind);
}

fn count(marks: &Mutex<BTreeMap<&'static str, u64>>, name: &'static str) {
    *marks.lock().unwrap_or_else(PoisonError::into_inner).entry(name).or_default() += 1;
}

/// The marks that this process has reached so far, each with its number of hits.
pub fn reached() -> BTreeMap<&'static str, u64> {
    REACHED.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Fault kinds that were applied in this process, and how often.
pub fn all_fired() -> BTreeMap<&'static str, u64> {
    FIRED.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Fault kinds that had an effect in this process, and how often.
pub fn all_mattered() -> BTreeMap<&'static str, u64> {
    MATTERED.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn no_mark_stands_twice() {
        assert_eq!(all().collect::<BTreeSet<_>>().len(), all().count());
    }

    #[test]
    fn a_condition_decides() {
        sometimes!(false, "a machine was paused twice at once");
        assert!(!reached().contains_key("a machine was paused twice at once"));
        sometimes!("a client found no route");
        assert!(reached()["a client found no route"] > 0);
    }
}
