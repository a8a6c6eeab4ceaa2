//! Closes a drained replica group to all sends before it is retired, and opens it again.

use anyhow::Result;

use crate::admin::persist::ask_again;
use crate::admin::{Cluster, Failure, note};
use crate::config::{properties, retirement};
use crate::proto::remoting::request;

/// Closes the group to sends by recording the command line that finishes the retirement. With failover, the master
/// responds once its in-sync set has saved that line.
pub(super) async fn close(cluster: &Cluster, name: &str, line: &str) -> Result<()> {
    if !record(cluster, name, line).await? {
        note!(cluster, "warning: {name} is Apache's, so it takes sends until it stops");
    }
    Ok(())
}

/// Reopens the group to sends. It stays drained.
pub(super) async fn open(cluster: &Cluster, name: &str) -> Result<()> {
    ask_again(cluster, async || record(cluster, name, "").await.map(drop)).await
}

/// Writes `line` to the master's retirement setting. Returns whether the master supports that setting.
async fn record(cluster: &Cluster, name: &str, line: &str) -> Result<bool> {
    let table = cluster.admin.clusters().await?.broker_addr_table;
    let master = table.get(name).and_then(|broker| broker.broker_addrs.get(&0));
    let master = master.ok_or_else(|| Failure::unreachable(format!("broker `{name}` has no master")))?;
    let settings = properties::parse(&cluster.admin.broker_settings(master).await?);
    let has_setting = settings.iter().any(|(key, _)| key == retirement::KEY);
    if has_setting {
        cluster
            .admin
            .change_with(master, request::UPDATE_BROKER_CONFIG, retirement::setting(line).into_bytes())
            .await?;
    }
    Ok(has_setting)
}
