//! Starts and stops a slave's copying of log and tables, whoever has named the master.

use super::slave_sync::SlaveSyncHandle;
use crate::actors::ha::Leader;
use crate::actors::state::Replication;
use crate::nameserver::Master;

/// Copies `master` from now on. Its log comes from `log_address` instead, if that is given.
pub(super) fn start(replication: &Replication, tables: &SlaveSyncHandle, master: Master, log_address: Option<&str>) {
    replication.replica.follow(Some(match log_address {
        Some(address) => Leader { ha_address: address.to_owned(), address: None },
        None => Leader { ha_address: master.ha_address, address: Some(master.address.clone()) },
    }));
    tables.follow(master.address);
}

/// When this returns, nothing more of the master's log or tables arrives.
pub(super) async fn stop(replication: &Replication, tables: &SlaveSyncHandle) {
    replication.replica.stop().await;
    // An actor that is gone copies nothing.
    let _ = tables.stop().await;
}
