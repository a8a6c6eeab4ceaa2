//! Whether a load balancer should lead clients to this broker.
//!
//! No promise rests on the result: a master that was replaced confirms nothing, whoever reaches it. So this needs no lease,
//! and a master that hears a slave asks nobody.

use super::lease::is_still_master;
use crate::actors::failover::Phase;
use crate::actors::state::{Node, Replication, Tables};
use crate::env::Canary;

/// An idle slave reports every four `brokerHeartbeatInterval`s. One that says nothing for so many is silent.
const SILENT_AFTER_BEATS: u64 = 6;

/// Why a broker is not the one that clients should reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NotServing {
    #[error("the broker is not the master")]
    NoMaster,
    #[error("the broker may have been replaced: nobody confirms that it is the master")]
    CutOff,
}

/// Takes less than a second.
pub(crate) async fn check_master(node: &Node, tables: &Tables, replication: &Replication) -> Result<(), NotServing> {
    let is_in_office = node.member().is_none_or(|failover| failover.standing().phase == Phase::Master);
    if !(is_in_office && node.role.takes_writes()) {
        return Err(NotServing::NoMaster);
    }
    let is_confirmed = match node.member() {
        // Either is enough: a group goes on without its controllers, and a master without its slaves is still read.
        Some(failover) => {
            let silent_ms = SILENT_AFTER_BEATS * node.settings().extra.broker_heartbeat_interval;
            replication.ha.quorum().hears_a_slave(silent_ms) || failover.probe_controllers().await
        }
        None => is_still_master(node, tables, replication).await,
    };
    if is_confirmed || node.env.canary(Canary::CutOffMasterPassesProbe) {
        Ok(())
    } else {
        Err(NotServing::CutOff)
    }
}
