//! Refuses a change of settings with which the broker would not start again.

use std::time::Duration;

use crate::actors::state::Node;
use crate::config::broker::{BrokerSettings, Conflict, SetError, Update, UpdateError};
use crate::config::{used, values};

/// The settings that hold a broker's advertised hosts.
pub(super) const HOST_KEYS: [&str; 2] = ["brokerIP1", "brokerIP2"];
/// The timeout for resolving a new advertised host. The flusher saves no table meanwhile.
const RESOLVE_LIMIT: Duration = Duration::from_secs(2);

/// Validates `changed`, and returns the settings that the next start would derive from it. Replaces the values in
/// `update` with those that would take effect.
pub(super) async fn settings(
    node: &Node,
    changed: &BrokerSettings,
    update: &mut Update,
) -> Result<BrokerSettings, UpdateError> {
    let mut next = changed.in_effect().map_err(|conflict| refusal(update, conflict))?.settings;
    for (key, value) in &update.changes {
        let checked = check_membership(node, &next, key).and_then(|()| check_port(&next, key));
        checked.map_err(|reason| SetError::bad_value(key, value, reason))?;
    }
    check_hosts(node, update).await?;
    if node.failover.is_none() {
        // `minInSyncReplicas` applies at once, and has another default with automatic failover. If this change turns
        // failover on, that default must not apply before the restart.
        next.config.min_in_sync_replicas = changed.config.min_in_sync_replicas;
    }
    used::replace_changes(&mut update.changes);
    Ok(next)
}

/// Turns a conflict between settings into an error about a changed key that it names, or else the first changed key.
fn refusal(update: &Update, Conflict { keys, reason }: Conflict) -> SetError {
    let named = update.changes.iter().find(|(key, _)| keys.contains(&key.as_str()));
    let (key, value) = named.or(update.changes.first()).cloned().unwrap_or_default();
    SetError::bad_value(&key, &value, reason)
}

/// Refuses a change of `key` that the store or the controllers forbid.
fn check_membership(node: &Node, next: &BrokerSettings, key: &str) -> Result<(), String> {
    let running = node.settings();
    let cluster = &running.config.broker_cluster_name;
    match key {
        "brokerName" if next.config.broker_name != running.config.broker_name => {
            Err("a store belongs to its replica group; another name needs a folder of its own".to_owned())
        }
        _ if node.member().is_none() => Ok(()),
        "enableFailover" if !next.config.enable_failover => {
            Err("the store of a member opens only with failover; leave that mode with `metaq broker manual`".to_owned())
        }
        "brokerClusterName" if next.config.broker_cluster_name != *cluster => {
            Err(format!("the controllers have this replica group in the cluster {cluster}, and refuse another name"))
        }
        _ => Ok(()),
    }
}

/// Refuses a change of `key` that would make two of the broker's listeners share a port.
fn check_port(BrokerSettings { config, .. }: &BrokerSettings, key: &str) -> Result<(), String> {
    let ports = [
        ("listenPort", config.listen_port),
        ("haListenPort", if config.listen_port == 0 { config.ha_listen_port } else { config.ha_port() }),
        ("grpcServerPort", config.grpc_server_port),
        ("metricsPromExporterPort", if config.exports_metrics() { config.metrics_prom_exporter_port } else { 0 }),
    ];
    let moved: &[&str] = match key {
        "metricsExporterType" => &["metricsPromExporterPort"],
        "listenPort" => &["listenPort", "haListenPort"],
        _ => &[key],
    };
    for (key, port) in ports.iter().filter(|(own, port)| moved.contains(own) && *port != 0) {
        if let Some((other, _)) = ports.iter().find(|(other, of_other)| other != key && of_other == port) {
            return Err(format!("{key} and {other} are both {port}; they have to differ"));
        }
    }
    Ok(())
}

/// A start needs the IP addresses of the advertised hosts, so a new name has to resolve.
async fn check_hosts(node: &Node, update: &Update) -> Result<(), UpdateError> {
    let before = node.settings();
    let known = ["", &before.stored.config.broker_ip1, &before.stored.config.broker_ip2];
    for (key, host) in update.changes.iter().filter(|(key, _)| HOST_KEYS.contains(&key.as_str())) {
        let host = host.trim();
        if known.contains(&host) || values::ip(host).is_some() {
            continue;
        }
        let found = node.env.clock.timeout(RESOLVE_LIMIT, node.env.resolve(host)).await;
        if !matches!(found, Some(Ok(_))) {
            let reason = "the broker cannot resolve this name; give an IP address".to_owned();
            return Err(SetError::bad_value(key, host, reason).into());
        }
    }
    Ok(())
}
