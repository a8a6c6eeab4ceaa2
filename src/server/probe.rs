//! Lets the simulator's checkers look at a broker's POP state, and at what it tells load balancers.

use super::runs::Watched;
use super::BrokerHandle;
use crate::broker::PopSnapshot;
use crate::proto::message::system;
use std::sync::atomic::Ordering;

/// Reads the POP state of a broker without keeping the broker alive.
#[derive(Clone)]
pub struct PopProbe(Watched);

impl BrokerHandle {
    #[doc(hidden)]
    pub fn pop_probe(&self) -> PopProbe {
        PopProbe(self.watched())
    }

    /// Whether `/masterz` would pass.
    #[cfg(feature = "sim")]
    pub fn passes_master_probe(&self) -> impl std::future::Future<Output = bool> + use<> {
        use crate::actors::broker::role::serving::check_master;
        let broker = self.backend();
        async move { check_master(&broker.node, &broker.tables, &broker.replication).await.is_ok() }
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
