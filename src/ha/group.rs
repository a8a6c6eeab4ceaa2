//! A replica group's known members and required number of copies, saved in `config/replicaGroup.json`.
//!
//! NameServers know only the running brokers. A safe promotion must also know which slaves are down, and how many
//! copies the master required. So the master saves both, and its slaves copy them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::replicas::Needed;
use crate::config::broker::{BrokerConfig, BrokerRole};
use crate::proto::body::config_files::ConfigFile;

/// The maximum number of slave ids that are saved.
const SLAVES_MAX: usize = 256;

/// A master and its slaves. This is the content of `config/replicaGroup.json`, a file that RocketMQ does not have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReplicaGroup {
    /// The number of brokers, including the master, that must have a message before it is acknowledged. It is 0
    /// if unknown, or while a `MASTER` has had no slave in sync.
    pub nodes_needed: usize,
    /// The id that the master had before it was promoted; 0 if it never was.
    pub promoted_id: u64,
    /// Ids of the slaves that took part in the last promotion, or have followed since.
    pub slaves: BTreeSet<u64>,
    /// The master's state version (RocketMQ's `stateVersion`). Each promotion raises it.
    pub state_version: i64,
}

impl ConfigFile for ReplicaGroup {
    const NAME: &'static str = "replicaGroup.json";
}

impl ReplicaGroup {
    /// Records the id of a slave that replicates from the master.
    pub fn add(&mut self, slave: u64) {
        if slave > 0 && self.slaves.len() < SLAVES_MAX {
            self.slaves.insert(slave);
        }
    }

    /// The replicas that the sends of a broker with these settings wait for.
    pub(crate) fn needed_with(&self, config: &BrokerConfig) -> Needed {
        match config.broker_role {
            BrokerRole::Master if self.nodes_needed > 1 => Needed::Now(config.sync_replicas()),
            BrokerRole::Master => Needed::WithSlave(config.sync_replicas()),
            BrokerRole::AsyncMaster | BrokerRole::SyncMaster | BrokerRole::Slave => {
                Needed::Now(config.replicas_needed())
            }
        }
    }

    /// Records the replicas that the master's sends wait for.
    pub(crate) fn set_needed(&mut self, needed: Needed) {
        self.nodes_needed = match needed {
            Needed::Now(count) => count,
            Needed::WithSlave(_) => 0,
        };
    }

    /// Returns the slaves that are not in `present`, if they alone could have formed a quorum with the master. They may
    /// then be the only slaves that have an acknowledged message.
    pub fn decisive_absentees(&self, present: &BTreeSet<u64>) -> Option<Vec<u64>> {
        let absent: Vec<u64> = self.slaves.difference(present).copied().collect();
        // A `MASTER` may have begun to wait for an absent slave before this copy was told.
        let needed = if self.nodes_needed == 0 { 2 } else { self.nodes_needed };
        (needed > 1 && absent.len() >= needed - 1).then_some(absent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absent_slaves_matter_if_they_make_a_quorum_with_the_master() {
        let absent = |nodes_needed, present: &[u64]| {
            let group = ReplicaGroup { nodes_needed, slaves: [1, 2, 3].into(), ..ReplicaGroup::default() };
            group.decisive_absentees(&present.iter().copied().collect())
        };
        assert_eq!(absent(1, &[1]), None, "nothing was promised of slaves");
        assert_eq!(absent(0, &[1, 2]), Some(vec![3]), "the master may have waited for it");
        assert_eq!(absent(2, &[1, 2, 3]), None);
        assert_eq!(absent(2, &[1, 2]), Some(vec![3]));
        assert_eq!(absent(3, &[1, 2]), None, "of two slaves that have a message one is here");
        assert_eq!(absent(3, &[1]), Some(vec![2, 3]));
    }

    #[test]
    fn a_master_waits_for_a_slave_from_its_start_only_if_it_has_waited_before() {
        use Needed::{Now, WithSlave};
        let mut group = ReplicaGroup::default();
        for (before, expected) in [(Now(2), Now(2)), (WithSlave(2), WithSlave(2)), (Now(1), WithSlave(2))] {
            group.set_needed(before);
            assert_eq!(group.needed_with(&BrokerConfig::default()), expected, "after {before:?}");
        }
    }

    #[test]
    fn a_group_remembers_a_bounded_number_of_slaves_and_never_the_master() {
        let mut group = ReplicaGroup::default();
        (0..1_000).for_each(|id| group.add(id));
        assert_eq!(group.slaves, (1..=SLAVES_MAX as u64).collect());
    }
}
