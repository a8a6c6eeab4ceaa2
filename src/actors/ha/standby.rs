//! What makes a broker one of a standby's copies. Its `Replica`, its copying of tables and the standby share this.

use std::ops::Range;

use parking_lot::Mutex;

use crate::env::{Canary, Millis};
use crate::ha::standby::freshness::Freshness;
use crate::ha::standby::held_offsets::HeldOffsets;
use crate::ha::standby::pin::Pin;
use crate::store::Store;

/// It lives as long as the broker.
#[derive(Default)]
pub(crate) struct StandbyCopy {
    /// Its member id on the HA port.
    pub id: u64,
    pub freshness: Mutex<Freshness>,
    pub offsets: Mutex<HeldOffsets>,
    /// The last failure to copy, and its monotonic time.
    pub failure: Mutex<Option<(String, Millis)>>,
    pub pin: Mutex<Pin>,
    /// The keys in which its settings promise less than the master's.
    pub weaker_settings: Mutex<Vec<&'static str>>,
    /// Set once the master has deleted what this store lacks: the bytes of the master's log.
    pub outrun_by: Mutex<Option<u64>>,
}

impl StandbyCopy {
    /// Fails if the master's log begins beyond the end of this one. A slave would discard its log now, but this store
    /// must stay as it is until another has the new copy (INV-SB-4).
    pub(crate) fn check_not_outrun(&self, store: &Store, of_master: Range<u64>) -> Result<(), String> {
        let is_outrun = store.end() != store.min() && of_master.start > store.end().0;
        if !is_outrun || store.env.canary(Canary::StandbyDiscardsCopy) {
            return Ok(());
        }
        *self.outrun_by.lock() = Some(of_master.end.saturating_sub(of_master.start));
        Err("the master has deleted messages that this copy lacks".to_owned())
    }

    pub(crate) fn on_failure(&self, why: String, now: Millis) {
        *self.failure.lock() = Some((why, now));
    }
}
