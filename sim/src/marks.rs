//! Coverage marks: named rare states that the simulator's runs must reach. Passing runs prove nothing about a state
//! that none of them reached.
//!
//! The counters are global to the process, which executes only one run. The product's marks also appear as events in
//! the trace.

mod list;

use std::collections::BTreeMap;

use parking_lot::Mutex;

pub use self::list::ALL;
use self::list::OF_SUBJECTS;

static REACHED: Mutex<BTreeMap<&'static str, u64>> = Mutex::new(BTreeMap::new());
static MATTERED: Mutex<BTreeMap<&'static str, u64>> = Mutex::new(BTreeMap::new());
static FIRED: Mutex<BTreeMap<&'static str, u64>> = Mutex::new(BTreeMap::new());

/// Records that a rare state was reached, optionally under a condition: `sometimes!("a send was refused")` or
/// `sometimes!(waiting > 100, "…")`. The name must be listed in `src/marks/list.rs`.
#[macro_export]
macro_rules! sometimes {
    ($name:literal) => {{
        const { assert!($crate::marks::is_listed($name), "this mark is not in sim/src/marks/list.rs") };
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
    ALL.iter().chain(OF_SUBJECTS).chain(metaq::env::MARKS).copied()
}

/// True if `name` is a mark of the simulator.
pub const fn is_listed(name: &str) -> bool {
    metaq::env::is_listed(ALL, name) || metaq::env::is_listed(OF_SUBJECTS, name)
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
    *marks.lock().entry(name).or_default() += 1;
}

/// The marks that this process has reached so far, each with its number of hits.
pub fn reached() -> BTreeMap<&'static str, u64> {
    REACHED.lock().clone()
}

/// Fault kinds that were applied in this process, and how often.
pub fn all_fired() -> BTreeMap<&'static str, u64> {
    FIRED.lock().clone()
}

/// Fault kinds that had an effect in this process, and how often.
pub fn all_mattered() -> BTreeMap<&'static str, u64> {
    MATTERED.lock().clone()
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
