//! The health check behind `/masterz`: whether a load balancer should route clients to this broker.
//!
//! Safety does not depend on the result, because a replaced master confirms no send. So the check needs no lease, and a
//! master that hears from a slave sends no request for it.

use super::lease::is_still_master;
use crate::actors::failover::Phase;
use crate::actors::state::{Node, Replication, Tables};
use crate::env::Canary;

/// A slave counts as silent after this many `brokerHeartbeatInterval`s. An idle one reports every four.
const SILENT_AFTER_BEATS: u64 = 6;

/// Why clients should not be routed to this broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NotServing {
    #[error("the broker is not the master")]
    NoMaster,
    #[error("the broker may have been replaced: it cannot confirm that it is still the master")]
    CutOff,
}

/// Checks that this broker is the master and is not cut off from its cluster. Takes less than a second.
pub(crate) async fn check_master(node: &Node, tables: &Tables, replication: &Replication) -> Result<(), NotServing> {
    let is_in_office = node.member().is_none_or(|failover| failover.standing().phase == Phase::Master);
    if !(is_in_office && node.role.takes_writes()) {
        return Err(NotServing::NoMaster);
    }
    let is_confirmed = match node.member() {
        // Confirmation by either a slave or the controllers suffices: a replica group works without its controllers,
        // and a master without slaves still serves reads.
        Some(failover) => {
            let silent_ms = SILENT_AFTER_BEATS * node.settings().config.broker_heartbeat_interval;
            replication.ha.quorum().hears_a_slave(silent_ms) || failover.probe_controllers().await
        }
        None => is_still_master(node, tables, replication).await,
    };
    if is_confirmed || node.env.canary(Canary::CutOffMasterPassesProbe) { Ok(()) } else { Err(NotServing::CutOff) }
}
