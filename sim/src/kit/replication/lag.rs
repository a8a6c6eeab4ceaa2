//! Coverage marks that record whether a run had a slave that lagged, or that crashed with unsynced records.

use std::time::Duration;

use crate::cluster::Cluster;
use crate::history::Event;
use crate::replicas::log_index::LogIndex;
use crate::sometimes;

/// A slave lags if it lacks what its master had this long ago.
const LAG: Duration = Duration::from_millis(500);

/// Compares the logs on the disks until a slave has lagged, and then records that coverage mark.
pub(crate) async fn mark_lag(cluster: Cluster) {
    let world = &cluster.world;
    let mut logs: Vec<[LogIndex; 2]> = cluster.slaves.iter().map(|_| Default::default()).collect();
    loop {
        world.sleep(LAG).await;
        for (slave, [own, masters]) in cluster.slaves.iter().zip(&mut logs) {
            if own.update(&world.disk(slave.node)).end() < masters.end() {
                return sometimes!("a slave lagged half a second behind its master");
            }
            masters.update(&world.disk(cluster.brokers[slave.broker]));
        }
    }
}

/// Records a coverage mark whenever a slave goes down with unsynced records.
pub(crate) fn mark_unsynced(cluster: &Cluster) {
    let world = cluster.world.clone();
    let slaves = cluster.slaves.clone();
    cluster.world.history().watch(move |event| {
        let Event::Down(name) = event else { return };
        for slave in slaves.iter().filter(|slave| world.name(slave.node) == **name) {
            let disk = world.disk(slave.node);
            let mut log = LogIndex::default();
            let is_unsynced = log.update(&disk).last().is_some_and(|record| !record.is_durable_on(&disk));
            sometimes!(is_unsynced, "a slave went down with records that it had not synced");
        }
    });
}
