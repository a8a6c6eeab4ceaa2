//! Shows the settings of running brokers and NameServers.

mod reach;
pub mod set;
mod stops;

use anyhow::Result;
use clap::Args;

use super::{master, target};
use crate::admin::{note, record, Cluster};
use crate::config::properties;
use crate::maps::CollectMap;
use crate::proto::remoting::request;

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
    /// Only while `value` is saved and waits for a restart: the value that the server uses until then.
    #[serde(skip_serializing_if = "Option::is_none")]
    in_effect: Option<String>, "";
}

pub async fn show(cluster: Cluster, args: ShowSettings) -> Result<Vec<Setting>> {
    let word = args.broker.unwrap_or_default();
    let wanted = args.key.unwrap_or_default().to_lowercase();
    let nameservers = target::nameservers(&cluster, &word).await?;
    let mut settings = if nameservers.is_empty() { of_broker(&cluster, &word, &wanted).await? } else { Vec::new() };
    for nameserver in &nameservers {
        let shown = cluster.admin.shown_settings(&nameserver.address, request::GET_NAMESRV_CONFIG).await?;
        settings.extend(matching(Some(&nameserver.address), &shown.saved, &shown.in_effect, &wanted));
    }
    for Setting { address, key, in_effect, .. } in &settings {
        if let Some(in_effect) = in_effect {
            let server = address.as_ref().unwrap_or(&word);
            note!(cluster, "warning: {server} uses `{key}={in_effect}` until it is restarted");
        }
    }
    Ok(settings)
}

async fn of_broker(cluster: &Cluster, word: &str, wanted: &str) -> Result<Vec<Setting>> {
    let admin = &cluster.admin;
    let code = request::GET_BROKER_CONFIG;
    let brokers = cluster.admin.clusters().await?.broker_addr_table;
    let registered = super::spelling::registered_address(cluster, word).await;
    let word = registered.as_deref().unwrap_or(word);
    let is_address = brokers.values().any(|broker| broker.broker_addrs.values().any(|at| at == word));
    let shown = match brokers.get(word) {
        Some(broker) => admin.read_with(broker, |address| admin.shown_settings(address, code)).await?,
        None if is_address => admin.shown_settings(word, code).await?,
        None => admin.shown_settings(&master(cluster, word).await?.1, code).await?,
    };
    Ok(matching(None, &shown.saved, &shown.in_effect, wanted))
}

/// The saved pairs whose key contains `wanted`, sorted.
fn matching(address: Option<&String>, saved: &str, in_effect: &str, wanted: &str) -> Vec<Setting> {
    let in_effect = properties::parse(in_effect).collect_map();
    let pairs = saved.lines().filter_map(|line| line.split_once('='));
    let mut pairs: Vec<_> = pairs.filter(|(key, _)| key.to_lowercase().contains(wanted)).collect();
    pairs.sort_unstable();
    let setting = |(key, value): (&str, &str)| Setting {
        address: address.cloned(),
        key: key.to_owned(),
        value: value.to_owned(),
        in_effect: in_effect.get(key).cloned(),
    };
    pairs.into_iter().map(setting).collect()
}
