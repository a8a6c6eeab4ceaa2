//! A replica group is exempt from checks of its data once one of its disks has faked an fsync or corrupted data,
//! because other members may have copied the corruption (docs/limits.md, "Lost copies").
//!
//! These cases are not repaired:
//!
//! - A slave receives a corrupt record that it did not have. A corrupt length stalls the copy until that many bytes
//!   have arrived. If the checksum covers only the body, a corrupt queue offset leaves messages out of the slave's
//!   queue.
//! - A start that rebuilds a corrupt queue file fsyncs the entries only at its end, so a power cut can tear one. Only
//!   `metaq store check` detects that.
//! - The filler after a segment's last record is lost. The broker then logs a lost message, although none is.

use crate::world::{NodeId, World};

/// Whether a disk has so far faked an fsync or corrupted data in the replica group of `name`, a machine or broker name.
pub(crate) fn may_be_corrupt(world: &World, name: &str) -> bool {
    let is_source = |(other, node): (String, NodeId)| may_share_log(name, &other) && world.disk(node).is_corrupt();
    world.has_corrupt_data() && world.nodes_by_name().into_iter().any(is_source)
}

/// False only if the names of two machines say that they belong to different replica groups.
pub(crate) fn may_share_log(one: &str, other: &str) -> bool {
    let group = |name: &str| name.strip_prefix("broker-")?.split('-').next()?.parse::<usize>().ok();
    group(one).zip(group(other)).is_none_or(|(one, other)| one == other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_does_not_reach_another_replica_group() {
        assert!(may_share_log("broker-1", "broker-1-slave-2"));
        assert!(may_share_log("broker-1", "restored-2"));
        assert!(!may_share_log("broker-1", "broker-0-slave-1"));
        assert!(!may_share_log("broker-1", "broker-10"));
    }
}
