//! The object that says who owns a store's objects, and how long messages stay. All replicas and restored copies read the same one.
//!
//! These types are a file format: see docs/internals/store.md before you change one.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::env::Millis;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TierRetentionPolicy {
    /// [`Catalog::paused_until`](super::Catalog::paused_until) of the store that may write. Each take-over raises it.
    pub owner: Millis,
    pub default: Retention,
    /// The topics that have a retention of their own, or whose change to the default retention is still pending.
    pub topics: BTreeMap<Arc<str>, Retention>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Retention {
    /// The retention in force, in ms.
    pub ms: i64,
    /// A shorter retention that will replace `ms`, and when it takes effect.
    pub shorter: Option<(i64, Millis)>,
}
