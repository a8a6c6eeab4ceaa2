//! Brokers that a NameServer knows of and routes no client to: bodies of GET_UNROUTED_BROKERS and REPORT_FENCED.

use serde::{Deserialize, Serialize};

/// An optional field of GET_UNROUTED_BROKERS: the topic that [`WITHOUT_TOPIC`] refers to.
pub(crate) const ASKED_TOPIC: &str = "topic";
/// A field of the response to GET_UNROUTED_BROKERS, as a JSON array: the broker names that lacked the topic in
/// [`ASKED_TOPIC`] when they left the routes.
pub(crate) const WITHOUT_TOPIC: &str = "withoutTopic";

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
