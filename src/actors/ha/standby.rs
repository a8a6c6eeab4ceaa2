//! What makes a broker one of a standby's copies. Its `Replica`, its copying of tables and the standby share this.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Mutex;

use crate::actors::locking::lock;
use crate::env::Millis;
use crate::ha::standby::freshness::Freshness;
use crate::ha::standby::held_offsets::HeldOffsets;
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
    pub is_outrun: AtomicBool,
}

impl StandbyCopy {
    /// Fails if the master's log begins at `master_min`, beyond the end of this one. A slave would discard its log now,
    /// but this store must stay as it is until another has the new copy (INV-SB-4).
    pub(crate) fn check_not_outrun(&self, store: &Store, master_min: u64) -> Result<(), String> {
        if store.end() == store.min() || master_min <= store.end().0 {
            return Ok(());
        }
        self.is_outrun.store(true, Ordering::Release);
        Err("the master has deleted messages that this copy lacks".to_owned())
    }

    pub(crate) fn on_failure(&self, why: String, now: Millis) {
        *lock(&self.failure) = Some((why, now));
    }
}
