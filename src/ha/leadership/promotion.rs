//! Whether a slave can become the master without losing an acknowledged message.

use std::collections::BTreeSet;

use crate::ha::group::ReplicaGroup;
use crate::store::epoch::Lineage;

/// Another slave that was asked to leave the old master.
pub(crate) struct OtherSlave {
    pub address: String,
    pub id: u64,
    /// The slave's log after it left the old master; `None` if it did not confirm leaving.
    pub log: Option<Lineage>,
}

/// Why a promotion is not safe.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Doubt {
    /// A slave may still follow the old master, which could then go on acknowledging sends if it only hung.
    #[error("the slave at {address} has not confirmed that it left the old master")]
    NotLeft { address: String },
    #[error("the slave at {address} has a newer log, which ends at {end}")]
    NewerLog { address: String, end: u64 },
    #[error("slaves {ids:?} are down, and may be the only ones with acknowledged messages")]
    Absent { ids: Vec<u64> },
}

/// The ids of the slaves that take part in the promotion.
pub(crate) fn participants(own_id: u64, others: &[OtherSlave]) -> BTreeSet<u64> {
    others.iter().filter(|other| other.log.is_some() && other.id != own_id).map(|other| other.id).collect()
}

/// All reasons why promoting the slave `own_id`, whose log is `own`, could lose an acknowledged message.
pub(crate) fn doubts(own_id: u64, own: &Lineage, others: &[OtherSlave], group: &ReplicaGroup) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    for OtherSlave { address, log, .. } in others {
        match log {
            None => doubts.push(Doubt::NotLeft { address: address.clone() }),
            Some(log) => {
                crate::sometimes!(
                    log.end() != own.end() && log.compare(own) != log.end().cmp(&own.end()),
                    "a promotion ranked a newer epoch above a longer log"
                );
                let newer = || Doubt::NewerLog { address: address.clone(), end: log.end().0 };
                doubts.extend(log.compare(own).is_gt().then(newer));
            }
        }
    }
    let mut present = participants(own_id, others);
    present.insert(own_id);
    if let Some(ids) = group.decisive_absentees(&present) {
        crate::sometimes!("a promotion missed a slave that does not run");
        doubts.push(Doubt::Absent { ids });
    }
    doubts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::PhysicalOffset;
    use crate::store::epoch::Epochs;

    fn log(end: u64) -> Lineage {
        Epochs::default().up_to(PhysicalOffset(end))
    }

    fn slave(id: u64, end: Option<u64>) -> OtherSlave {
        OtherSlave { address: format!("s{id}"), id, log: end.map(log) }
    }

    #[test]
    fn every_other_slave_has_to_leave_and_none_may_be_ahead() {
        let others = [slave(2, Some(100)), slave(3, Some(101)), slave(4, None)];
        assert_eq!(
            doubts(1, &log(100), &others, &ReplicaGroup::default()),
            [Doubt::NewerLog { address: "s3".into(), end: 101 }, Doubt::NotLeft { address: "s4".into() }]
        );
        assert_eq!(participants(1, &others), BTreeSet::from([2, 3]));
        assert_eq!(participants(2, &others), BTreeSet::from([3]), "a master is not among its own slaves");
    }

    #[test]
    fn a_slave_that_is_down_matters_only_if_sends_waited_for_slaves() {
        let group = |nodes_needed| ReplicaGroup { nodes_needed, slaves: [1, 2, 3].into(), ..ReplicaGroup::default() };
        let others = [slave(2, Some(100))];
        assert_eq!(doubts(1, &log(100), &others, &group(1)), []);
        assert_eq!(doubts(1, &log(100), &others, &group(2)), [Doubt::Absent { ids: vec![3] }]);
    }

    #[test]
    fn a_newer_epoch_ranks_above_a_longer_log() {
        let longer = Epochs::decode(b"1\n0\n1000-0\n").unwrap().up_to(PhysicalOffset(200));
        let newer = Epochs::decode(b"2\n0\n1000-0\n2000-50\n").unwrap().up_to(PhysicalOffset(100));
        let other = |log: &Lineage| [OtherSlave { log: Some(log.clone()), ..slave(2, None) }];
        let group = ReplicaGroup::default();
        assert_eq!(doubts(1, &longer, &other(&newer), &group), [Doubt::NewerLog { address: "s2".into(), end: 100 }]);
        assert_eq!(doubts(1, &newer, &other(&longer), &group), []);
    }
}
