//! Starts and stops a slave's replication of the commit log (`Replica`) and of the tables (`MetadataSync`) together.

use super::slave_sync::SlaveSyncHandle;
use crate::actors::ha::Leader;
use crate::actors::state::Replication;
use crate::nameserver::Master;

/// Starts replicating from `master`. `log_address`, if given, overrides the master's HA address.
pub(super) fn start(replication: &Replication, tables: &SlaveSyncHandle, master: Master, log_address: Option<&str>) {
    replication.replica.follow(Some(match log_address {
        Some(address) => Leader { ha_address: address.to_owned(), address: None },
        None => Leader { ha_address: master.ha_address, address: Some(master.address.clone()) },
    }));
    tables.follow(master.address);
}

/// Stops replicating. When this returns, nothing more of the master's log or tables is applied.
pub(super) async fn stop(replication: &Replication, tables: &SlaveSyncHandle) {
    replication.replica.stop().await;
    // An error means that the actor has already stopped, so it copies nothing.
    let _ = tables.stop().await;
}
