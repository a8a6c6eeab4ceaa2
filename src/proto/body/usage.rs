//! The body of the response to GET_USAGE.

use serde::{Deserialize, Serialize};

use super::access::UserLimits;

/// The most rows in a response to GET_USAGE.
pub(crate) const USAGE_ROWS_MAX: usize = 10_000;

/// The resource usage of a user, or else of an address, at one broker. The first five numbers are totals since the
/// broker's start.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UserUsage {
    pub name: String,
    pub is_address: bool,
    pub requests: u64,
    pub sends: u64,
    pub sent_bytes: u64,
    pub waited_millis: u64,
    pub refusals: u64,
    pub connections: usize,
    pub topics: usize,
    pub limits: UserLimits,
}
