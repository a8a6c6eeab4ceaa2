//! Finds each `metaq group delete --with-topics` that is unfinished.

use super::findings::State;
use super::HealthCheck;
use crate::admin::Cluster;

pub async fn find(cluster: &Cluster, nameservers: &[&str]) -> Vec<HealthCheck> {
    let row = |line: String| {
        let what = format!("a deletion is unfinished: unless it is running, finish it with `metaq {line}`");
        HealthCheck::new("cluster", None, "-", (State::Warning, what))
    };
    cluster.admin.unfinished_group_deletions(nameservers).await.into_values().map(row).collect()
}
