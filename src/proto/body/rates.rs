//! The body of SHARE_RATES, and of its response.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The messages a second that one broker could deliver to each consumer group that has a rate and is being served there.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Demands {
    pub broker_name: String,
    /// 0 for a master.
    pub broker_id: u64,
    pub groups: BTreeMap<String, u64>,
}
