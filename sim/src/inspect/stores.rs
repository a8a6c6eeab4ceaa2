//! Checks that consume queues, index and epochs agree with the log, by running `metaq store check` on the stores of
//! stopped brokers.
//!
//! The check is the product's. Its unit tests cover each kind of corruption, and consistent stores.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use metaq::env::Disk;
use metaq::store::check::{CheckOptions, Severity, check_store};

use crate::checkers::Violation;
use crate::cluster::STOP_LIMIT;
use crate::disk::{DriveSettings, disk_of};
use crate::plan::Plan;
use crate::sometimes;
use crate::well_known::STORE;
use crate::world::{NodeId, Verdict, World};

/// Ends the disk faults of the running brokers, and stops those brokers. Returns the ones that stopped cleanly. A
/// broker whose store has failed after a disk error exits without a clean stop, which is no violation.
pub(super) async fn stop(world: &World, brokers: &[NodeId]) -> Result<Vec<NodeId>, Violation> {
    let mut stopping: Vec<(NodeId, u64)> = Vec::new();
    for node in brokers.iter().copied().filter(|node| world.is_serving(*node)) {
        world.disk(node).repair();
        world.disk(node).set_capacity(DriveSettings::SSD.capacity);
        world.ask_to_stop(node);
        stopping.push((node, world.incarnation(node)));
    }
    let deadline = world.now() + STOP_LIMIT * 2;
    loop {
        stopping.retain(|(node, life)| world.is_up(*node) && world.incarnation(*node) == *life);
        match stopping.iter().find(|(node, _)| !world.has_stopped(*node)) {
            None => return Ok(stopping.into_iter().map(|(node, _)| node).collect()),
            Some((node, _)) if world.now() > deadline => {
                return Err(Violation::new("a broker stops cleanly", format!("{} does not end", world.name(*node))));
            }
            Some(_) => world.sleep(Duration::from_millis(100)).await,
        }
    }
}

/// Checks that `metaq store check` finds no problem in a stopped broker's store; findings of the lowest severity,
/// `Note`, are allowed. Disks that a fault has corrupted are exempt.
pub(super) fn is_sound(world: &World, plan: &Plan, node: NodeId) -> Verdict {
    sometimes!("a store was checked at the end of a run");
    let config = plan.config().expect("a plan that was read or drawn has good settings");
    let disk: Arc<dyn Disk> = Arc::new(disk_of(world, node));
    let finding = match check_store(&disk, Path::new(STORE), &CheckOptions::new(config.delay_levels())) {
        Ok(report) => match report.findings.iter().find(|finding| finding.severity > Severity::Note) {
            Some(finding) => finding.to_string(),
            None if report.closed => return Ok(()),
            None => "it is not marked as closed".to_owned(),
        },
        Err(error) => error.to_string(),
    };
    Err(Violation::new("a stopped broker's store is sound", format!("{}: {finding}", world.name(node))))
}
