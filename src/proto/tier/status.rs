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
    /// Apply this topic's shorter retention now. Without a topic, apply the shorter default.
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
    /// The topic, or `None` for the default retention.
    pub topic: Option<String>,
    pub hours: i64,
    pub new_hours: i64,
    /// When the shorter retention takes effect. `None` if it waits for an operator's order.
    pub due: Option<Millis>,
}

/// The response to GET_TIER_STATUS and ORDER_TIER. A broker without a bucket has an empty `url`.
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
    /// The size of all objects in the catalog, including those that wait to be deleted.
    pub bytes: u64,
    pub ranges: u64,
    /// Bytes of the log that are in no range yet.
    pub lag_bytes: u64,
    pub backups: u64,
    pub newest_backup: Option<Millis>,
    /// At a master that writes to the bucket: how long ago a backup last held everything.
    pub backup_age_ms: Option<u64>,
    /// The current failures.
    pub errors: Vec<String>,
    /// What an operator should know, although nothing fails.
    pub notices: Vec<String>,
    /// The first hundred pending shortenings of a retention.
    pub shortenings: Vec<Shortening>,
    /// Orders to shorten that are not carried out yet.
    pub orders_open: usize,
    /// The flush orders that this run has received. `flushes_done` counts those it has carried out.
    pub flushes_asked: u64,
    pub flushes_done: u64,
    /// The last check of this run.
    pub check: Option<CheckReport>,
    /// The requests to the bucket in this run. The byte counts below cover the same time.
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
    /// The number of missing or corrupt objects. `findings` describes the first of them.
    pub damaged: u64,
    pub findings: Vec<String>,
    /// Objects that were damaged, and have been written again from the local log.
    pub repaired: u64,
    pub orphans: u64,
    pub orphan_bytes: u64,
    pub orphans_deleted: u64,
    /// Why the check could not be finished.
    pub error: Option<String>,
}
