//! Finds NameServers whose settings differ, as after a `cluster config set nameserver` that did not reach all of them.

use futures::future::join_all;

use super::compare::{self, Settings};
use super::findings::State;
use super::{HealthCheck, drift};
use crate::admin::Cluster;
use crate::admin::text::sentence;
use crate::config::properties;
use crate::maps::CollectMap;

/// Health warns if a NameServer's settings differ from those of the first.
pub async fn find(cluster: &Cluster, responding: &[&str]) -> Vec<HealthCheck> {
    if responding.len() < 2 {
        return Vec::new();
    }
    let answers = join_all(responding.iter().map(|address| settings_at(cluster, address))).await;
    let mut known = responding.iter().zip(answers).filter_map(|(address, settings)| Some((*address, settings?)));
    let Some((first, of_first)) = known.next() else { return Vec::new() };
    let mut rows = Vec::new();
    for (other, of_other) in known {
        let set = "`metaq cluster config set nameserver KEY=VALUE`";
        for (keys, step) in drift::find([&of_first, &of_other], is_shared, set) {
            let what =
                sentence!("settings differ between the NameServers {0} and {1}: {2}; {3}", first, other, keys, step);
            rows.push(HealthCheck::new("cluster", None, "-", (State::Warning, what)));
        }
    }
    rows
}

/// Fetches a NameServer's settings. `None` on an error, and for Apache's NameServer, which has other keys and defaults.
async fn settings_at(cluster: &Cluster, address: &str) -> Option<Settings> {
    let text = cluster.admin.nameserver_settings(address).await.ok()?;
    let settings: Settings = properties::parse(&text).collect_map();
    settings.contains_key("maxRouteEntries").then_some(settings)
}

/// Whether all NameServers should agree on this key. Peer lists may be spelled differently, and have their own check.
fn is_shared(key: &str) -> bool {
    compare::is_group_key(key) && key != "controllerPeers"
}
