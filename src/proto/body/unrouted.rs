//! Brokers that a NameServer knows of and routes no client to: bodies of GET_UNROUTED_BROKERS and REPORT_FENCED.

use serde::{Deserialize, Serialize};

/// A broker process that is in no route.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UnroutedBroker {
    pub address: String,
    pub broker_id: i64,
    pub broker_name: String,
    pub cluster: String,
    /// The broker vanished without unregistering. Otherwise another process holds its name and id, or it is fenced.
    pub lost: bool,
}
