//! Finds a change of settings after which a master would take no send.
//!
//! Brokers accept these changes, as Apache's do. With failover, brokers themselves refuse a `minInSyncReplicas` that is
//! too high.

use std::collections::BTreeMap;

use crate::broker::admin::health::FREE_OF_ENOUGH;
use crate::config::broker::{BrokerConfig, BrokerRole, BrokerSettings, FlushDiskType};

type Table = BTreeMap<String, String>;

const DISK_LIMIT: &str = "diskSpaceWarningLevelRatio";
const ENOUGH: &str = "diskSpaceEnoughBytes";

/// Whether [`why_sends_stop`] looks at this key.
pub fn may_stop_sends(key: &str) -> bool {
    let of_replicas = ["brokerRole", "inSyncReplicas", "minInSyncReplicas", "slaveTimeout"];
    of_replicas.contains(&key) || ["syncFlushTimeout", DISK_LIMIT].contains(&key)
}

/// The keys whose value 0 makes every send fail, each with its value and whether it applies to this broker.
fn zeros(config: &BrokerConfig, has_failover: bool) -> [(&'static str, u64, bool); 2] {
    [
        ("syncFlushTimeout", config.sync_flush_timeout, config.flush_disk_type == FlushDiskType::SyncFlush),
        ("slaveTimeout", config.slave_timeout, has_failover || config.replicas_needed() > 1),
    ]
}

/// Why a master with these `settings` and this `runtime` information would stop taking sends after the `changes`.
/// `None` for a master that already takes none, so that it can be repaired in several steps.
pub fn why_sends_stop(settings: &Table, changes: &Table, runtime: &Table) -> Option<String> {
    let has_failover = settings.get("enableFailover").is_some_and(|value| value == "true");
    let mut before = BrokerSettings::default();
    // Ignore invalid values here; the server reports them.
    for (key, value) in settings {
        let _ = before.set(key, value);
    }
    let mut after = before.clone();
    for (key, value) in changes {
        let _ = after.set(key, value);
    }

    let number = |key: &str| runtime.get(key)?.parse::<f64>().ok();
    let has_enough_free = number(FREE_OF_ENOUGH).is_some_and(|times| times >= 1.0);
    let now = Facts {
        has_failover,
        in_sync: number("haNodesInSync"),
        disk_percent: if has_enough_free { None } else { number("commitLogDiskRatio").map(|ratio| ratio * 100.0) },
    };
    if obstacle(&before.config, now).is_some() {
        return None;
    }
    let is_auto = changes.get(ENOUGH).or(settings.get(ENOUGH)).is_some_and(|value| value == "auto");
    // Setting a ratio turns `auto` off.
    let disk_percent = if is_auto && changes.contains_key(DISK_LIMIT) {
        number("commitLogDiskRatio").map(|ratio| ratio * 100.0)
    } else {
        now.disk_percent
    };
    obstacle(&after.config, Facts { disk_percent, ..now })
}

#[derive(Clone, Copy)]
struct Facts {
    has_failover: bool,
    /// The number of replicas in sync, including the master.
    in_sync: Option<f64>,
    /// How full the disk is, if the ratios apply to it.
    disk_percent: Option<f64>,
}

fn obstacle(config: &BrokerConfig, Facts { has_failover, in_sync, disk_percent }: Facts) -> Option<String> {
    if let Some((key, ..)) = zeros(config, has_failover).into_iter().find(|(_, value, counts)| *value == 0 && *counts) {
        return Some(format!("{key} would be 0"));
    }
    if !has_failover && config.broker_role == BrokerRole::SyncMaster {
        let needed = config.replicas_needed().max(config.min_in_sync_replicas as usize);
        if let Some(in_sync) = in_sync.filter(|in_sync| *in_sync < needed as f64) {
            return Some(format!("they would need {needed} replicas, and it has {in_sync} in sync"));
        }
    }
    let limit = f64::from(config.disk_space_warning_level_ratio);
    let used = disk_percent.filter(|used| *used > limit)?;
    Some(format!("its disk is {used:.0}% full, and {DISK_LIMIT} would be {limit}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(pairs: &str) -> Table {
        let pairs = pairs.split_whitespace().filter_map(|pair| pair.split_once('='));
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    #[test]
    fn only_a_change_that_stops_working_sends_is_objected_to() {
        let runtime = table("haNodesInSync=2 commitLogDiskRatio=0.6");
        for (settings, changes, stops) in [
            ("brokerRole=SYNC_MASTER", "inSyncReplicas=3", true),
            ("brokerRole=SYNC_MASTER", "minInSyncReplicas=9", true),
            ("inSyncReplicas=3", "brokerRole=SYNC_MASTER", true),
            ("brokerRole=SYNC_MASTER", "slaveTimeout=0", true),
            ("", "syncFlushTimeout=0", true),
            ("flushDiskType=ASYNC_FLUSH", "syncFlushTimeout=0", false),
            ("", "diskSpaceWarningLevelRatio=50", true),
            ("", "brokerRole=SYNC_MASTER", false),
            ("", "inSyncReplicas=3 slaveTimeout=0 diskSpaceWarningLevelRatio=70", false),
            ("brokerRole=SYNC_MASTER inSyncReplicas=9", "inSyncReplicas=3", false),
            ("brokerRole=SYNC_MASTER enableFailover=true", "inSyncReplicas=3", false),
        ] {
            let why = why_sends_stop(&table(settings), &table(changes), &runtime);
            assert_eq!(why.is_some(), stops, "{changes} after {settings}: {why:?}");
        }
    }
}
