//! Tracks each slave's acknowledged position at a master, and derives which slaves are in sync and how far the log is
//! replicated.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::env::{Canaries, Canary, Millis, debug_invariant};

/// Identifies a slave, so that two connections of one slave are counted as one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SlaveId {
    /// A slave that has sent its broker id.
    Broker(u64),
    /// A DefaultHA slave, which sends no id and is identified by its IP address.
    Machine(IpAddr),
}

/// How many brokers must have a record for it to be replicated, including the master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needed {
    /// This many.
    Now(usize),
    /// Only the master until a slave has caught up, and this many from then on.
    WithSlave(usize),
}

impl Needed {
    /// The number that applies at present.
    pub fn count(self) -> usize {
        match self {
            Needed::Now(count) => count,
            Needed::WithSlave(_) => 1,
        }
    }
}

/// A snapshot of one slave's replication state, for status output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlaveView {
    /// The slave's identity.
    pub id: SlaveId,
    /// The address from which the slave has connected.
    pub address: String,
    /// The log offset that the slave has acknowledged, if any.
    pub acked: Option<u64>,
    /// The number of bytes of the master's log that the slave lacks; `None` until its first report.
    pub behind: Option<u64>,
    /// The time since the slave last had the whole log, in milliseconds; 0 if it has all of it.
    pub behind_ms: u64,
    /// Whether the slave is in sync: it is not a learner, and lags by at most `haMaxGapNotInSync` bytes.
    pub in_sync: bool,
}

struct Slave {
    /// The slave's newest connection. Older ones are stale, even if they are still open.
    connection: u64,
    address: String,
    acked: Option<u64>,
    /// The end of the master's log at the slave's first report.
    first_end: u64,
    /// When the slave connected or last reported its offset.
    last_report: Millis,
    /// When the slave last had the master's whole log.
    caught_up: Millis,
    /// Whether the slave's acknowledgements count towards the quorum. A learner's do not.
    counts: bool,
}

/// What each slave of a master has stored, and from that, how much of the log counts as replicated.
pub struct Replicas {
    needed: Needed,
    /// A slave that lacks more bytes than this is not in sync (`haMaxGapNotInSync`).
    gap_max: u64,
    slaves: BTreeMap<SlaveId, Slave>,
    canaries: Canaries,
}

impl Replicas {
    /// Creates a tracker without any slaves. `needed` is the quorum including the master, and `gap_max` the largest lag
    /// in bytes of an in-sync slave.
    pub fn new(needed: Needed, gap_max: u64, canaries: Canaries) -> Replicas {
        Replicas { needed, gap_max, slaves: BTreeMap::new(), canaries }
    }

    /// Returns the number of brokers, including the master, that must have a record for it to be replicated.
    pub fn needed(&self) -> Needed {
        self.needed
    }

    /// Sets the number of brokers, including the master, that must have a record for it to be replicated.
    /// `end` is the end of the master's log.
    pub fn set_needed(&mut self, needed: Needed, end: u64) {
        self.needed = needed;
        self.begin_waiting_if_due(end);
    }

    /// Ends [`Needed::WithSlave`] once a slave is in sync and has copied the log that it found. Sends then do not wait
    /// for a new slave's first copy.
    fn begin_waiting_if_due(&mut self, end: u64) {
        let Needed::WithSlave(count) = self.needed else { return };
        let has_caught_up = |(id, slave): (&SlaveId, &Slave)| {
            // Any peer that sends eight zero bytes passes for an empty DefaultHA slave, so that kind has to hold a byte.
            let least = slave.first_end.max(u64::from(matches!(id, SlaveId::Machine(_))));
            self.is_in_sync(slave, end) && slave.acked >= Some(least)
        };
        if self.slaves.iter().any(has_caught_up) {
            self.needed = Needed::Now(count);
        }
    }

    /// Sets the largest lag, in bytes, at which a slave is still in sync.
    pub(crate) fn set_gap_max(&mut self, gap_max: u64) {
        self.gap_max = gap_max;
    }

    /// Records a slave's new connection. `counts` is false for a learner, whose acknowledgements do not count towards
    /// the quorum.
    pub fn on_connected(&mut self, id: SlaveId, connection: u64, address: String, counts: bool, now: Millis) {
        let slave = Slave { connection, address, acked: None, first_end: 0, last_report: now, caught_up: now, counts };
        self.slaves.insert(id, slave);
    }

    /// Records that a slave has acknowledged the log up to `acked`. `end` is the end of the master's log.
    pub fn on_acked(&mut self, id: SlaveId, connection: u64, acked: u64, end: u64, now: Millis) {
        // Never believe an acknowledgement beyond the end of the master's log.
        let acked = acked.min(end);
        if let Some(slave) = self.slaves.get_mut(&id).filter(|slave| slave.connection == connection) {
            if slave.acked.is_none() {
                slave.first_end = end;
            }
            slave.acked = slave.acked.max(Some(acked));
            slave.last_report = now;
            if acked == end {
                slave.caught_up = now;
            }
        }
        self.begin_waiting_if_due(end);
    }

    /// Whether the slave is connected.
    pub fn knows(&self, id: SlaveId) -> bool {
        self.slaves.contains_key(&id)
    }

    /// Whether `connection` is the slave's newest connection.
    pub fn is_current(&self, id: SlaveId, connection: u64) -> bool {
        self.slaves.get(&id).is_some_and(|slave| slave.connection == connection)
    }

    /// Removes the slave if the closed connection was its newest one.
    pub fn on_closed(&mut self, id: SlaveId, connection: u64) {
        let Some(slave) = self.slaves.get_mut(&id).filter(|slave| slave.connection == connection) else { return };
        if self.canaries.has(Canary::AbsentSlaveCounts) {
            slave.acked = Some(u64::MAX);
        } else {
            self.slaves.remove(&id);
        }
    }

    /// Returns the offset up to which a quorum of brokers has the log, or `None` if too few slaves have reported. `end`
    /// is the end of the master's log.
    pub fn replicated(&self, end: u64) -> Option<u64> {
        let needed = self.needed.count();
        if needed <= 1 {
            return Some(end);
        }
        let mut acked: Vec<u64> =
            self.slaves.values().filter(|slave| slave.counts).filter_map(|slave| slave.acked).collect();
        acked.sort_unstable_by(|one, other| other.cmp(one));
        let replicated = end.min(*acked.get(needed - 2)?);
        let has_it = |slave: &&Slave| slave.counts && slave.acked >= Some(replicated);
        debug_invariant!(
            1 + self.slaves.values().filter(has_it).count() >= needed,
            "INV-HA-2: too few distinct slaves have what counts as replicated"
        );
        Some(replicated)
    }

    /// Returns the number of in-sync brokers, including the master.
    pub fn in_sync(&self, end: u64) -> usize {
        1 + self.slaves.values().filter(|slave| self.is_in_sync(slave, end)).count()
    }

    /// Whether enough brokers are in sync for a send to be replicated.
    pub fn is_enough(&self, end: u64) -> bool {
        self.in_sync(end) >= self.needed.count()
    }

    /// Whether enough slaves for a quorum have reported within the last `within_ms` milliseconds.
    pub fn hears_enough(&self, within_ms: u64, now: Millis) -> bool {
        1 + self.responsive_slaves(within_ms, now) >= self.needed.count()
    }

    /// Returns the number of slaves, without learners, that have reported within the last `within_ms` milliseconds.
    pub(crate) fn responsive_slaves(&self, within_ms: u64, now: Millis) -> usize {
        let is_responsive =
            |slave: &&Slave| slave.counts && slave.acked.is_some() && now.since(slave.last_report) <= within_ms;
        self.slaves.values().filter(is_responsive).count()
    }

    /// Returns the state of every slave, for status output.
    pub fn views(&self, end: u64, now: Millis) -> Vec<SlaveView> {
        let view = |(id, slave): (&SlaveId, &Slave)| {
            let behind = slave.acked.map(|acked| end.saturating_sub(acked));
            SlaveView {
                id: *id,
                address: slave.address.clone(),
                acked: slave.acked,
                behind,
                behind_ms: if behind == Some(0) { 0 } else { now.since(slave.caught_up) },
                in_sync: self.is_in_sync(slave, end),
            }
        };
        self.slaves.iter().map(view).collect()
    }

    fn is_in_sync(&self, slave: &Slave, end: u64) -> bool {
        let gap_max = self.gap_max.saturating_sub(u64::from(self.canaries.has(Canary::InSyncGapOffByOne)));
        slave.counts && slave.acked.is_some_and(|acked| end.saturating_sub(acked) <= gap_max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: SlaveId = SlaveId::Broker(1);
    const TWO: SlaveId = SlaveId::Broker(2);

    fn replicas(needed: usize) -> Replicas {
        let mut replicas = Replicas::new(Needed::Now(needed), 1000, Canaries::default());
        replicas.on_connected(ONE, 1, "one".into(), true, Millis(0));
        replicas.on_connected(TWO, 2, "two".into(), true, Millis(0));
        replicas
    }

    #[test]
    fn what_enough_nodes_hold_is_replicated() {
        let mut two = replicas(2);
        assert_eq!(two.replicated(500), None);
        two.on_acked(ONE, 1, 300, 500, Millis(1));
        assert_eq!(two.replicated(500), Some(300));
        two.on_acked(TWO, 2, 400, 500, Millis(1));
        assert_eq!(two.replicated(500), Some(400));
        two.set_needed(Needed::Now(3), 500);
        assert_eq!(two.replicated(500), Some(300));
        two.on_closed(ONE, 1);
        assert_eq!(two.replicated(500), None);
        two.set_needed(Needed::Now(1), 500);
        assert_eq!(two.replicated(500), Some(500));
    }

    #[test]
    fn two_connections_of_a_slave_are_one_copy() {
        let mut three = replicas(3);
        three.on_acked(ONE, 1, 300, 500, Millis(1));
        three.on_connected(ONE, 7, "one".into(), true, Millis(1));
        three.on_acked(ONE, 7, 300, 500, Millis(1));
        three.on_acked(ONE, 1, 500, 500, Millis(1));
        assert_eq!(three.replicated(500), None);
        assert_eq!(three.views(500, Millis(1))[0].acked, Some(300), "only the newer connection counts");
        assert_eq!([1, 7].map(|connection| three.is_current(ONE, connection)), [false, true]);
        three.on_closed(ONE, 1);
        assert_eq!(three.views(500, Millis(2)).len(), 2, "the older connection's end is no news");
    }

    #[test]
    fn nobody_is_believed_beyond_the_own_end() {
        let mut two = replicas(2);
        two.on_acked(ONE, 1, 9000, 500, Millis(1));
        assert_eq!(two.replicated(500), Some(500));
        assert_eq!(two.views(700, Millis(9))[0].behind, Some(200));
        assert_eq!(two.views(700, Millis(9))[0].behind_ms, 8);
    }

    #[test]
    fn who_is_far_behind_is_not_in_sync() {
        let mut two = replicas(2);
        assert!(!two.is_enough(500), "nobody has said anything");
        assert_eq!(two.views(500, Millis(1))[0].behind, None);
        two.on_acked(ONE, 1, 300, 500, Millis(1));
        assert!(two.is_enough(500));
        assert!(two.is_enough(1300));
        assert!(!two.is_enough(1301));
        two.set_gap_max(1001);
        assert!(two.is_enough(1301));
    }

    #[test]
    fn a_slave_is_behind_since_it_last_had_everything() {
        let mut two = replicas(2);
        two.on_acked(ONE, 1, 500, 500, Millis(10));
        assert_eq!(two.views(500, Millis(90))[0].behind_ms, 0);
        two.on_acked(ONE, 1, 600, 700, Millis(100));
        assert_eq!(two.views(700, Millis(110))[0].behind_ms, 100);
    }

    #[test]
    fn sends_wait_from_when_a_slave_has_caught_up() {
        let apache = SlaveId::Machine([10, 0, 0, 1].into());
        for (what, id, counts, reports, expected) in [
            ("an empty log", ONE, true, &[(0, 0)][..], 3),
            ("a first copy under way", ONE, true, &[(0, 500), (499, 600)], 1),
            ("a first copy under load", ONE, true, &[(0, 500), (500, 600)], 3),
            ("a slave that falls behind", ONE, true, &[(0, 500), (500, 1_501)], 1),
            ("a learner", ONE, false, &[(500, 500)], 1),
            ("eight zero bytes", apache, true, &[(0, 0)], 1),
            ("Apache's slave", apache, true, &[(0, 0), (100, 100)], 3),
        ] {
            let mut replicas = Replicas::new(Needed::WithSlave(3), 1000, Canaries::default());
            replicas.on_connected(id, 1, "slave".into(), counts, Millis(0));
            reports.iter().for_each(|(acked, end)| replicas.on_acked(id, 1, *acked, *end, Millis(0)));
            replicas.on_closed(id, 1);
            assert_eq!(replicas.needed().count(), expected, "{what}");
        }
    }

    #[test]
    fn sends_wait_at_once_if_a_slave_has_caught_up_before_the_rule_is_set() {
        let mut replicas = replicas(1);
        replicas.on_acked(ONE, 1, 500, 500, Millis(1));
        replicas.set_needed(Needed::WithSlave(2), 500);
        assert_eq!(replicas.replicated(600), Some(500));
    }

    #[test]
    fn a_learner_is_no_copy() {
        let mut two = Replicas::new(Needed::Now(2), 1000, Canaries::default());
        two.on_connected(ONE, 1, "one".into(), false, Millis(0));
        two.on_acked(ONE, 1, 500, 500, Millis(0));
        assert_eq!(two.replicated(500), None);
        assert!(!two.is_enough(500) && !two.hears_enough(10, Millis(0)));
    }

    #[test]
    fn a_slave_that_is_silent_is_not_heard() {
        let mut replicas = Replicas::new(Needed::Now(2), 1000, Canaries::default());
        assert!(!replicas.hears_enough(10, Millis(0)), "nobody is there");
        replicas.on_connected(ONE, 1, "one".into(), true, Millis(0));
        assert!(!replicas.hears_enough(10, Millis(0)), "it has said nothing");
        replicas.on_acked(ONE, 1, 5, 5, Millis(3));
        assert!(replicas.hears_enough(10, Millis(13)) && !replicas.hears_enough(10, Millis(14)));
        replicas.on_acked(ONE, 1, 5, 5, Millis(20));
        assert!(replicas.hears_enough(10, Millis(30)), "it says the same again");
        replicas.on_closed(ONE, 1);
        assert!(!replicas.hears_enough(10, Millis(30)), "it has left");
    }
}
