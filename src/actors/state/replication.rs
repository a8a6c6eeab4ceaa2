//! [`Replication`]: the state of replication and of the replica group, as a broker's sessions and actors share it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64};

use tokio::sync::Notify;

use super::{KnownGroup, Node};
use crate::actors::ha::{HaState, ReplicaHandle};
use crate::ha::group::ReplicaGroup;

/// A broker's replication state, as a master or as a slave.
pub struct Replication {
    /// Epochs, the quorum and the connection to the master.
    pub ha: HaState,
    /// Copies the master's log at a slave.
    pub replica: ReplicaHandle,
    /// The brokers of this replica group, whether or not they are running.
    pub group: Arc<KnownGroup>,
    /// Wakes slaves that wait for a change of topics, groups or the replica group.
    pub metadata_changed: Arc<Notify>,
    /// The last time at which a NameServer is known to have had no newer master than this broker: the start of the
    /// latest registration that it accepted, in monotonic ms. Granting queue locks may depend on it.
    pub named_master: Arc<AtomicI64>,
    /// Whether this broker has, since opening its store, copied the tables (topics, groups and so on) of a master that
    /// has its role from its settings or an operator, and not from the controllers.
    pub has_copied_tables: AtomicBool,
}

impl Replication {
    pub(crate) fn new(node: &Node, ha: HaState, replica: ReplicaHandle, group: KnownGroup) -> Arc<Replication> {
        ha.track(node.role.clone());
        let group = Arc::new(group);
        let named_master = Arc::new(AtomicI64::new(i64::MIN));
        let replication = Arc::new(Replication {
            ha,
            replica,
            group,
            metadata_changed: Default::default(),
            named_master,
            has_copied_tables: Default::default(),
        });
        let weak = Arc::downgrade(&replication);
        replication.ha.save_needed_with(Box::new(move || {
            let replication = weak.upgrade();
            Box::pin(async move {
                if let Some(replication) = replication {
                    replication.save_needed().await;
                }
            })
        }));
        replication
    }

    /// Saves how many replicas the master's sends wait for. A `MASTER` reads that number at its next start, and a
    /// promoted slave inherits it.
    pub(crate) async fn save_needed(&self) {
        self.change_group(|group| group.set_needed(self.ha.quorum().rule())).await;
    }

    /// Changes and saves a master's replica group, and notifies its slaves if that made a difference.
    pub(crate) async fn change_group(&self, change: impl FnOnce(&mut ReplicaGroup)) {
        if self.group.change(change).await {
            self.metadata_changed.notify_waiters();
        }
    }
}
