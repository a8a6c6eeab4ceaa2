//! The bodies of GET_TIER_STATUS and ORDER_TIER.

use serde::{Deserialize, Serialize};

use crate::env::Millis;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "order", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(crate) enum TierOrder {
    Flush,
    Check {
        is_deep: bool,
        deletes_orphans: bool,
    },
    /// Put the shorter retention of this topic in force now, or without one the default.
    Shorten {
        topic: Option<String>,
    },
    /// A restored copy begins to write to the bucket.
    TakeOver,
}

/// A retention that is longer in the bucket than in the broker's settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Shortening {
    /// `None` for the default.
    pub topic: Option<String>,
    pub hours: i64,
    pub new_hours: i64,
    /// `None` if it waits for an order.
    pub due: Option<Millis>,
}

/// The response to both. A broker without a bucket has an empty `url`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct TierStatus {
    pub url: String,
    /// Differs after each start of the broker.
    pub run: String,
    pub id: Option<String>,
    pub is_read_only: bool,
    /// Another store has taken the bucket over.
    pub is_replaced: bool,
    /// `tieredStoreFileReservedTime`.
    pub default_hours: Option<i64>,
    /// Of all objects that the catalog knows, also those that wait to be deleted.
    pub bytes: u64,
    pub ranges: u64,
    /// Bytes of the log that are in no range yet.
    pub lag_bytes: u64,
    pub backups: u64,
    pub newest_backup: Option<Millis>,
    /// At a master that writes to the bucket: how long ago a backup last held everything.
    pub backup_age_ms: Option<u64>,
    /// What fails at present.
    pub errors: Vec<String>,
    /// What an operator should know, although nothing fails.
    pub notices: Vec<String>,
    /// The first hundred.
    pub shortenings: Vec<Shortening>,
    /// Orders to shorten that are not carried out yet.
    pub orders_open: usize,
    /// Orders to flush that this run has got, and has carried out.
    pub flushes_asked: u64,
    pub flushes_done: u64,
    /// The last check of this run.
    pub check: Option<CheckReport>,
    /// Of this run.
    pub requests: u64,
    pub bytes_read: u64,
    pub bytes_written: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct CheckReport {
    pub is_done: bool,
    pub is_rebuilt: bool,
    pub objects: u64,
    pub checked: u64,
    /// Objects that are missing or corrupt, and what is wrong with the first of them.
    pub damaged: u64,
    pub findings: Vec<String>,
    /// Objects that were damaged, and have been written again from the local log.
    pub repaired: u64,
    pub orphans: u64,
    pub orphan_bytes: u64,
    pub orphans_deleted: u64,
    /// Why it could not be finished.
    pub error: Option<String>,
}
