//! The epochs of the log, for `mqadmin getBrokerEpoch`.

use serde_json::{Value, json};

use super::Call;
use crate::proto::remoting::Response;

/// GET_BROKER_EPOCH_CACHE (1007): lists the log's epochs with their start and end offsets. Only with failover.
pub fn list(call: &Call) -> Response {
    let node = &call.backend.node;
    let backend = &call.backend;
    let settings = node.settings();
    let epochs = backend.replication.ha.epochs();
    // RocketMQ reports `i64::MAX` as the end of the last epoch.
    let ends = epochs.list().iter().skip(1).map(|next| next.start.0).chain([i64::MAX as u64]);
    let entries = epochs.list().iter().zip(ends);
    let entries: Vec<Value> = entries
        .map(|(epoch, end)| json!({ "epoch": epoch.number, "startOffset": epoch.start.0, "endOffset": end }))
        .collect();
    let body = json!({
        "clusterName": settings.config.broker_cluster_name,
        "brokerName": settings.config.broker_name,
        "brokerId": node.role.broker_id(),
        "epochList": entries,
        "maxOffset": backend.log.store.end().0,
    });
    Response::success().with_body(body.to_string())
}
