//! Coverage marks: rare states of the product that simulations must reach. Runs that never reach a state prove nothing
//! about it.

use std::sync::OnceLock;

/// The names of all coverage marks, so that the simulator can report those that no run reached. [`crate::sometimes!`]
/// rejects any other name at compile time.
pub const MARKS: &[&str] = &[
    "the store took no more writes",
    "a batch went on in another segment",
    "the end of a log was taken back",
    "a slave's log began anew",
    "an index file was made again",
    "messages were read from the bucket",
    "the catalog's State was written again",
    "objects were deleted",
    "the dispatcher left out damaged records",
    "a pull met a damaged record",
    "a config file was read from its backup",
    "the timer log was ahead of the commit log",
    "an offset stood above the end of its queue",
    "a promoted slave lowered an offset",
    "a promoted slave forgot the offsets of a deleted topic",
    "a pull began among messages that are not confirmed",
    "a master that is cut off gave out no locks",
    "a master started behind another one's promotion",
    "a master started while a slave was promoted",
    "a promotion missed a slave that does not run",
    "a start parked what a promotion left behind",
    "a member opened its store again",
    "a lost segment was put back",
    "an empty slave took its master's segment size",
    "a NameServer's name came to stand for several",
    "a send waited for its sync too long",
    "a send waited for slaves too long",
    "a waiting pull was woken",
    "a waiting pull lost its right",
    "a late commit was left out",
    "a dead letter of a POP message is written",
    "a crash took the dead letter of a POP message",
    "a receive was cancelled after its lease",
    "a receive repeated its attempt id",
    "a consumer could not read a response",
    "retries followed their group between pulling and POP",
    "a gRPC send met a silent master",
    "a send waited for its user's rate",
    "a dead letter waited for its message to be confirmed",
    "a group was reset while it pulled",
    "a lock that ran out went to another client",
    "a late goodbye was left out",
    "a silent broker expired",
    "a full disk took space from the ballast",
    "a broker took another one's place",
    "a slave did not follow its master",
    "a peer sent what is no frame",
    "a connection was not accepted",
    "unwritten responses were above half of their budget",
    "room for incomplete frames was short",
    "a stalled connection was closed",
    "a due message could not be delivered at once",
    "nobody was there to be asked about a transaction",
    "a broker could not register",
    "a message could not be handed back",
    "a client lost the lock of a queue",
    "a producer could not end a transaction",
    "a producer is asked about a transaction",
    "a commit is about to be appended",
    "a crash took the op of a committed message",
    "due messages are delivered",
    "a promotion takes a step",
    "a replica group caught up on a change",
    "a group got the first offset of a queue that came later",
    "a run of the lite index was written",
    "a run of the lite index was rebuilt",
    "the lite index followed a truncation",
];

static LISTENER: OnceLock<fn(&'static str)> = OnceLock::new();

/// Sets the function that is called whenever a mark is reached. Only the first call has an effect.
pub fn listen(listener: fn(&'static str)) {
    let _ = LISTENER.set(listener);
}

/// Reports a mark to the listener, if there is one. [`crate::sometimes!`] calls this.
pub fn reached(name: &'static str) {
    #[cfg(feature = "sim")]
    super::scoring::trace(name);
    if let Some(listener) = LISTENER.get() {
        listener(name);
    }
}

/// Whether `list` contains `name`. Usable at compile time.
pub const fn is_listed(list: &[&str], name: &str) -> bool {
    let mut index = 0;
    while index < list.len() {
        if same(list[index].as_bytes(), name.as_bytes()) {
            return true;
        }
        index += 1;
    }
    false
}

const fn same(a: &[u8], b: &[u8]) -> bool {
    if a.len() != b.len() {
        return false;
    }
    let mut index = 0;
    while index < a.len() {
        if a[index] != b[index] {
            return false;
        }
        index += 1;
    }
    true
}

/// Tells the simulator that a rare state was reached: `sometimes!("a batch went on in another segment")`, or with a
/// condition, `sometimes!(late > 0, "…")`. The name must be in [`MARKS`]. It compiles to nothing in the shipped build.
#[macro_export]
macro_rules! sometimes {
    ($name:literal) => {{
        const { assert!($crate::env::is_listed($crate::env::MARKS, $name), "this mark is not in env::MARKS") };
        if cfg!(feature = "sim") {
            $crate::env::reached($name);
        }
    }};
    ($condition:expr, $name:literal) => {{
        if cfg!(feature = "sim") && $condition {
            $crate::sometimes!($name);
        }
    }};
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_compared_as_a_whole_and_stand_once() {
        let list = ["a mark", "another"];
        assert!(is_listed(&list, "a mark") && is_listed(&list, "another"));
        assert!(!is_listed(&list, "a mar") && !is_listed(&list, "a mark!") && !is_listed(&list, ""));
        let unique: std::collections::BTreeSet<_> = MARKS.iter().collect();
        assert_eq!(unique.len(), MARKS.len());
    }
}
