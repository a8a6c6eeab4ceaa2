//! Shows the settings of running brokers and NameServers.

mod reach;
pub mod set;

use anyhow::Result;
use clap::Args;

use super::{master, target};
use crate::admin::{record, Cluster};

#[derive(Debug, Args)]
pub struct ShowSettings {
    /// Address of a master or slave, or a broker name, which selects the master if there is one. `nameserver`, or an address
    /// from -n, selects NameServers
    #[arg(required = true)]
    broker: Option<String>,
    /// Show only keys that contain this text
    #[arg(short = 'k', long, value_name = "TEXT")]
    key: Option<String>,
}

record! {
    Setting, "no matching settings";
    /// Only of NameServers.
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>, "NAMESERVER";
    key: String, "KEY";
    value: String, "VALUE";
}

pub async fn show(cluster: Cluster, args: ShowSettings) -> Result<Vec<Setting>> {
    let word = args.broker.unwrap_or_default();
    let wanted = args.key.unwrap_or_default().to_lowercase();
    let nameservers = target::nameservers(&cluster, &word).await?;
    if nameservers.is_empty() {
        return Ok(matching(None, &of_broker(&cluster, &word).await?, &wanted));
    }
    let mut settings = Vec::new();
    for nameserver in &nameservers {
        settings.extend(matching(Some(&nameserver.address), &nameserver.settings(&cluster).await?, &wanted));
    }
    Ok(settings)
}

async fn of_broker(cluster: &Cluster, word: &str) -> Result<String> {
    let admin = &cluster.admin;
    let brokers = cluster.admin.clusters().await?.broker_addr_table;
    let is_address = brokers.values().any(|broker| broker.broker_addrs.values().any(|at| at == word));
    Ok(match brokers.get(word) {
        Some(broker) => admin.read_with(broker, |address| admin.broker_settings(address)).await?,
        None if is_address => admin.broker_settings(word).await?,
        None => admin.broker_settings(&master(cluster, word).await?.1).await?,
    })
}

/// The pairs whose key contains `wanted`, sorted.
fn matching(address: Option<&String>, text: &str, wanted: &str) -> Vec<Setting> {
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    let mut pairs: Vec<_> = pairs.filter(|(key, _)| key.to_lowercase().contains(wanted)).collect();
    pairs.sort_unstable();
    pairs
        .iter()
        .map(|(key, value)| Setting { address: address.cloned(), key: key.to_string(), value: value.to_string() })
        .collect()
}
