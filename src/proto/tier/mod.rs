//! Object storage as plain values: the names of objects, the catalog, and what a broker reports.

mod catalog;
mod retention_policy;
mod name;
mod status;

pub(crate) use catalog::{Added, Catalog, Change, Dropped, Kept, KeptBackup, LogRange, Pack, QueueName, Trash};
pub(crate) use name::{Name, Object};
pub(crate) use retention_policy::{Retention, TierRetentionPolicy};
pub(crate) use status::{CheckReport, Shortening, TierOrder, TierStatus};
