//! With automatic failover, a slave whose disk has lost its oldest segments fetches them from the master again.

use std::sync::atomic::Ordering;

use super::master_link::MasterLink;
use super::replica::{End, Following};
use crate::proto::ha::switch::MasterHandshake;
use crate::store::StoreOptions;
use crate::store::epoch::Epochs;
use crate::store::fetched::Fetched;

impl Following {
    /// Downloads from the master the oldest segments, which this slave's disk has lost. Call it after the two logs were
    /// reconciled. If the connection fails, the next one tries again. If the segments cannot be written, the slave goes
    /// on replicating without them.
    pub(super) async fn fetch_lost(&self, link: MasterLink<'_>) -> Result<(), End> {
        let options =
            StoreOptions { segment_size: self.ha.store().segment_size(), ..self.ha.store().options().clone() };
        let fetched = Fetched::of(&self.ha.env().disk, &options);
        match link.fetch_before(self.lost_before.load(Ordering::Relaxed), &fetched).await {
            Ok(0) => {}
            Ok(bytes) => {
                tracing::info!(bytes, "fetched the lost segments from the master");
                self.ha.set_has_fetched();
            }
            Err(end) => {
                // If this fails, the next start removes the partial files.
                let _ = fetched.discard();
                let End::Fetched(error) = end else { return Err(end) };
                crate::sometimes!("a member could not write the lost segments that it fetched");
                tracing::error!(%error, "cannot write the lost segments: this member follows, but is not trusted");
            }
        }
        self.lost_before.store(0, Ordering::Relaxed);
        Ok(())
    }

    /// Copies the master's epochs that precede this slave's first one, if this log begins before that epoch. That
    /// happens after lost segments were fetched again, because the slave may have dropped their epochs as expired.
    pub(super) async fn complete_epochs(&self, master: &MasterHandshake) -> Result<(), End> {
        let own = self.ha.epochs();
        let first = own.list().first().filter(|first| self.followed.is_some() && first.start > self.ha.store().min());
        let Some(earlier @ 1..) = master.epochs.iter().position(|epoch| Some(epoch) == first) else { return Ok(()) };
        let mut epochs = Epochs::default();
        for epoch in master.epochs[..earlier].iter().chain(own.list()) {
            epochs.push(*epoch);
        }
        Ok(self.ha.save_epochs(epochs).await?)
    }
}
