//! How a slave replicates its master's topics, groups, consumer offsets and delay progress.
//!
//! RocketMQ's slaves copy all tables once a minute. Here a slave long-polls its master for changes
//! (WAIT_METADATA_CHANGE), and fetches what has changed with RocketMQ's own requests: topics and groups at once,
//! offsets at most once in [`PROGRESS_EVERY_MS`]. An Apache master does not know that request, so its slave copies all
//! tables every [`ASK_EVERY_MS`].
//!
//! A slave does not lose data merely because its master has: see [`take_over`] for topics and groups, and
//! [`OffsetTable::follow`](super::offsets::OffsetTable::follow) for offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::proto::body::DataVersion;

/// How often the slave of an Apache master copies everything, in ms.
pub const ASK_EVERY_MS: u64 = 10_000;
/// The shortest interval at which a master reports changed offsets to a slave, in ms.
pub const PROGRESS_EVERY_MS: i64 = 1_000;
/// How long a master holds a slave's long poll for changes (WAIT_METADATA_CHANGE), in ms.
pub const HOLD_MS: i64 = 20_000;
/// A slave's delay before it retries a failed synchronization, in ms.
pub const RETRY_MS: u64 = 1_000;
/// After copying changes, a slave pauses for this many times as long as the copy took, to limit the load of large
/// tables.
const REST_FACTOR: u64 = 10;
/// The longest pause of a slave between two copies, in ms.
const REST_MS_MAX: u64 = 60_000;
/// How often a slave fetches its replica group's state while it pauses between copies of the tables, in ms. If the
/// slave is promoted, it must know how many replicas the master last required to acknowledge a send.
pub(crate) const GROUP_EVERY_MS: u64 = 500;

/// The change counters of a master's tables. They are comparable only within one process of the master.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    /// The id of the master's process, which differs after a restart.
    pub incarnation: u64,
    /// Changes of topics.
    pub topics: u64,
    /// Changes of groups.
    pub groups: u64,
    /// Changes of consumer offsets.
    pub offsets: u64,
    /// Changes of the delay progress.
    pub delays: u64,
}

impl Marks {
    /// The tables that a slave has to copy if it last synchronized at `seen`.
    pub fn since(&self, seen: Option<&Marks>) -> Tables {
        let Some(seen) = seen.filter(|seen| seen.incarnation == self.incarnation) else { return Tables::ALL };
        Tables {
            topics: self.topics != seen.topics,
            groups: self.groups != seen.groups,
            offsets: self.offsets != seen.offsets,
            delays: self.delays != seen.delays,
        }
    }
}

/// A selection of the replicated tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tables {
    pub topics: bool,
    pub groups: bool,
    /// Consumer offsets.
    pub offsets: bool,
    /// Progress of the delay levels.
    pub delays: bool,
}

impl Tables {
    pub const ALL: Tables = Tables { topics: true, groups: true, offsets: true, delays: true };

    /// Whether topics or groups are selected: the tables that operators change.
    pub fn any_settings(&self) -> bool {
        self.topics || self.groups
    }

    /// Whether consumer offsets or delay progress are selected: the tables that change with message traffic.
    pub fn any_progress(&self) -> bool {
        self.offsets || self.delays
    }
}

/// Whether a master responds now to a slave's long poll for changes, which has waited for `waited_ms`.
pub fn tells_now(changed: Tables, waited_ms: i64) -> bool {
    changed.any_settings() || changed.any_progress() && waited_ms >= PROGRESS_EVERY_MS || waited_ms >= HOLD_MS
}

/// How long a slave pauses after a copy that took `took_ms`.
pub fn rest_ms(took_ms: u64) -> u64 {
    took_ms.saturating_mul(REST_FACTOR).min(REST_MS_MAX)
}

/// The changes that a slave applies to its table after comparing it with the master's.
#[derive(Debug, PartialEq, Eq)]
pub struct TakeOver<V> {
    /// New and changed entries.
    pub put: Vec<Arc<V>>,
    /// The names of the entries to remove.
    pub remove: Vec<Arc<str>>,
    /// Whether the master's table is at least as new as the slave's, so that the slave adopts its data version too.
    pub whole: bool,
}

/// A table by name.
pub type Table<V> = BTreeMap<Arc<str>, Arc<V>>;

/// Compares a master's table with the slave's own.
///
/// `before` is the table that the same master process had at the last synchronization, so any difference from it is a
/// change by the master. Without it, the data versions decide. A master whose table is older than the slave's has lost
/// data, for example with its disk: the slave then adds the entries that it lacks, and removes none.
pub fn take_over<V: PartialEq>(
    (own, own_version): (&Table<V>, &DataVersion),
    before: Option<&Table<V>>,
    (new, new_version): (&Table<V>, &DataVersion),
) -> TakeOver<V> {
    let age = |version: &DataVersion| (version.state_version, version.counter);
    let newer = age(new_version) >= age(own_version);
    crate::sometimes!(!newer && before.is_none(), "a master returned with older tables than its slave's");
    let none = Table::new();
    let before = before.unwrap_or(if newer { own } else { &none });
    let changed = |name: &Arc<str>, entry: &Arc<V>| match own.get(name) {
        None => true,
        Some(own) => own != entry && before.get(name).is_some_and(|before| before != entry),
    };
    TakeOver {
        put: new.iter().filter(|(name, entry)| changed(name, entry)).map(|(_, entry)| Arc::clone(entry)).collect(),
        remove: before.keys().filter(|name| !new.contains_key(*name) && own.contains_key(*name)).cloned().collect(),
        whole: newer,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(entries: &[(&str, &str)]) -> Table<String> {
        entries.iter().map(|(name, value)| ((*name).into(), Arc::new((*value).to_owned()))).collect()
    }

    fn version(counter: i64) -> DataVersion {
        DataVersion { counter, ..DataVersion::default() }
    }

    fn changes(
        own: (&Table<String>, i64),
        before: Option<&Table<String>>,
        new: (&Table<String>, i64),
    ) -> (Vec<String>, Vec<String>, bool) {
        let taken = take_over((own.0, &version(own.1)), before, (new.0, &version(new.1)));
        let put = taken.put.iter().map(|entry| (**entry).clone()).collect();
        (put, taken.remove.iter().map(|name| name.to_string()).collect(), taken.whole)
    }

    fn strings(of: &[&str]) -> Vec<String> {
        of.iter().map(|s| (*s).to_owned()).collect()
    }

    #[test]
    fn a_newer_table_replaces() {
        let own = table(&[("a", "a1"), ("b", "b1"), ("c", "c1")]);
        let new = table(&[("a", "a1"), ("b", "b2"), ("d", "d1")]);
        assert_eq!(changes((&own, 5), None, (&new, 7)), (strings(&["b2", "d1"]), strings(&["c"]), true));
        assert_eq!(changes((&new, 7), Some(&new), (&new, 7)), (vec![], vec![], true));
    }

    /// A master that came back with an empty disk must not empty its slaves.
    #[test]
    fn a_master_that_has_forgotten_takes_nothing_away() {
        let own = table(&[("a", "a1"), ("b", "b1")]);
        let wiped = table(&[("b", "b0"), ("x", "x1")]);
        assert_eq!(changes((&own, 5), None, (&wiped, 1)), (strings(&["x1"]), vec![], false));
        let later = table(&[("b", "b3")]);
        let own = table(&[("a", "a1"), ("b", "b1"), ("x", "x1")]);
        let expected = (strings(&["b3"]), strings(&["x"]), false);
        assert_eq!(changes((&own, 5), Some(&wiped), (&later, 2)), expected, "what it changes since does count");
    }

    #[test]
    fn what_a_slave_made_itself_stays_while_it_follows() {
        let own = table(&[("a", "a1"), ("mine", "m")]);
        let before = table(&[("a", "a1")]);
        assert_eq!(changes((&own, 9), Some(&before), (&before, 8)), (vec![], vec![], false));
    }

    #[test]
    fn marks_tell_what_to_copy() {
        let seen = Marks { incarnation: 1, topics: 1, groups: 2, offsets: 3, delays: 4 };
        let now = Marks { offsets: 4, ..seen };
        assert_eq!(now.since(None), Tables::ALL);
        assert_eq!(Marks { incarnation: 2, ..seen }.since(Some(&seen)), Tables::ALL);
        let changed = now.since(Some(&seen));
        assert!(changed.any_progress() && !changed.any_settings());
        assert!(!tells_now(changed, PROGRESS_EVERY_MS - 1) && tells_now(changed, PROGRESS_EVERY_MS));
        assert!(tells_now(Marks { topics: 2, ..seen }.since(Some(&seen)), 0), "topics at once");
        let nothing = seen.since(Some(&seen));
        assert!(!tells_now(nothing, HOLD_MS - 1) && tells_now(nothing, HOLD_MS));
    }
}
