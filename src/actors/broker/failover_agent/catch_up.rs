//! Before a running group is adopted, its other brokers catch up with its master, which serves as before meanwhile.
//!
//! A slave that moves in follows that master anyway. A new store copies it as a plain slave would, but does not register and
//! counts for no send.

use std::sync::atomic::Ordering;

use super::{Agent, Parts};
use crate::actors::failover::Phase;
use crate::actors::ha::{FollowState, Leader};
use crate::ha::pace::Pace;
use crate::proto::controller::RunningMaster;

#[derive(Default)]
pub(super) struct CatchUp {
    /// The master that a new store copies.
    copied: Option<Leader>,
    pace: Pace,
}

impl CatchUp {
    pub(super) fn is_copying(&self) -> bool {
        self.copied.is_some()
    }
}

impl Agent {
    /// Returns [`Report::behind`](crate::proto::controller::Report::behind).
    pub(super) fn catch_up_with(&mut self, master: Option<&RunningMaster>) -> Option<u64> {
        let Parts { node, log, replication, slave_sync, .. } = &self.parts;
        if self.file.record().group.is_some() || node.role.takes_writes() {
            return None;
        }
        let Some(master) = master else { return Some(0) };
        let leader = Leader { ha_address: master.ha_address.clone(), address: Some(master.address.clone()) };
        if self.phase() == Phase::Joining && self.catch_up.copied.as_ref() != Some(&leader) {
            tracing::info!(master = master.address, "copying the running master before the group is adopted");
            replication.replica.follow(Some(leader.clone()));
            slave_sync.follow(master.address.clone());
            self.catch_up.copied = Some(leader);
        }
        let end = log.store.end().0;
        let has_caught_up = self.catch_up.pace.note(end, master.end, node.now())
            && replication.ha.following() == FollowState::Following
            && replication.has_copied_tables.load(Ordering::Acquire);
        (!has_caught_up).then(|| master.end.saturating_sub(end))
    }

    /// When this returns, nothing more of that master's log or tables arrives.
    pub(super) async fn end_catch_up(&mut self) {
        if std::mem::take(&mut self.catch_up).is_copying() {
            self.parts.replication.replica.stop().await;
            // An actor that is gone copies nothing.
            let _ = self.parts.slave_sync.stop().await;
        }
    }
}
