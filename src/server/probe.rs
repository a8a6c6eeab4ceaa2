//! Lets the simulator's checkers inspect a broker's POP state, its view of its replica group, and its health checks.

use super::BrokerHandle;
use super::runs::Watched;
use crate::broker::PopSnapshot;
use crate::proto::message::system;
use std::sync::atomic::Ordering;

/// Reads the POP state of a broker without keeping the broker alive.
#[derive(Clone)]
pub struct PopProbe(Watched);

impl BrokerHandle {
    pub fn pop_probe(&self) -> PopProbe {
        PopProbe(self.watched())
    }

    /// Whether `/masterz` would pass.
    pub fn passes_master_probe(&self) -> impl std::future::Future<Output = bool> + use<> {
        use crate::actors::broker::role::serving::check_master;
        let broker = self.backend();
        async move { check_master(&broker.node, &broker.tables, &broker.replication).await.is_ok() }
    }

    /// The newest version of its replica group that the broker has received from a controller, even if not yet applied.
    pub fn heard_version(&self) -> Option<u64> {
        let group = self.backend().node.failover.as_ref()?.group();
        group.map(|group| group.version)
    }

    /// A handle that answers a load balancer's health checks for this broker, also after it has reopened its store.
    pub fn health_probe(&self) -> HealthProbe {
        HealthProbe(self.watched())
    }
}

/// Responds to a load balancer's checks without keeping the broker alive.
#[derive(Clone)]
pub struct HealthProbe(Watched);

impl HealthProbe {
    /// Whether `/masterz` would pass for this broker's group, or with `is_for_any`, its part of `/masterz?any`.
    pub async fn is_master(&self, from: std::net::IpAddr, is_for_any: bool) -> bool {
        use crate::actors::broker::role::serving::check_master;
        let Some(broker) = self.0.upgrade() else { return false };
        broker.node.on_balancer_check(from, is_for_any);
        check_master(&broker.node, &broker.tables, &broker.replication).await.is_ok()
    }

    /// Whether this member's part of `/readyz` would pass.
    pub fn is_ready(&self) -> bool {
        let standing = self.0.upgrade().and_then(|broker| Some(broker.node.failover.as_ref()?.standing()));
        standing.is_some_and(|standing| standing.why_not_ready().is_none())
    }
}

impl PopProbe {
    /// `None` unless the broker runs and has been the master.
    pub fn snapshot(&self) -> Option<PopSnapshot> {
        let backend = self.0.upgrade()?;
        let end = backend.log.store.stored_end(system::POP_JOURNAL_TOPIC, 0) as u64;
        backend.tables.ledgers.read(|book| book.snapshot(end))
    }

    /// How many journal records were acknowledged to consumers although too few slaves had them.
    pub fn unreplicated(&self) -> Option<u64> {
        Some(self.0.upgrade()?.tables.ledgers.unreplicated.load(Ordering::Relaxed))
    }
}
