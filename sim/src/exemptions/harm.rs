//! The time up to which faults may have destroyed what a disk stored. Nothing that is stored later is exempt
//! (docs/limits.md, "Lost copies").

use std::time::Duration;

use super::may_share_log;
use crate::trace::{DriveFault, What};
use crate::world::{NodeId, World};

/// The last moment at which a fault may have destroyed data on this machine, if any did.
///
/// After a failed or faked fsync, or a write that the device will misdirect, that moment is unknown. Then this returns
/// [`Duration::MAX`].
pub(crate) fn harmed_until(world: &World, node: NodeId) -> Option<Duration> {
    const SILENT: [DriveFault; 3] = [DriveFault::Lies, DriveFault::Misdirected, DriveFault::LostWrites];
    let times = world.noted(node, |noted| match noted.what {
        What::PowerCut | What::OsCrash | What::DiskReplaced | What::DiskLostAFile | What::DiskLostHalfAFile => {
            Some(noted.at)
        }
        What::DiskRots | What::DiskSectorBad => Some(noted.at),
        What::DiskSyncFailed | What::DiskWriteBackFailed | What::DisksSwapped => Some(Duration::MAX),
        What::DiskFault if SILENT.iter().any(|fault| noted.is_drive_fault(*fault)) => Some(Duration::MAX),
        _ => None,
    });
    times.into_iter().max()
}

/// [`harmed_until`] for all machines of the replica group of `name`, a machine or broker name.
pub(crate) fn log_harmed_until(world: &World, name: &str) -> Option<Duration> {
    let members = world.nodes_by_name().into_iter().filter(|(other, _)| may_share_log(name, other));
    members.filter_map(|(_, node)| harmed_until(world, node)).max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    #[test]
    fn a_power_cut_excuses_nothing_later_and_nothing_at_another_replica_group() {
        simulate(0, |world| async move {
            let [node, _] = ["broker-0-slave-1", "broker-1"].map(|name| world.add_node(name));
            let cut_at = world.now();
            world.power_cut(node);
            world.sleep(Duration::from_secs(1)).await;
            world.restart(node);
            world.kill(node);
            assert_eq!(log_harmed_until(&world, "broker-0"), Some(cut_at));
            assert_eq!(log_harmed_until(&world, "broker-1"), None);

            world.disk(node).lose_writes(1);
            assert_eq!(harmed_until(&world, node), Some(Duration::MAX));
        });
    }
}
