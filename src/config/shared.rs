//! Which run-time changes concern a whole replica group, and which only one member.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use super::broker::{BrokerConfig, BrokerSettings};
use super::promises::Values;
use super::{keys, retirement, rows, used};
use crate::maps::CollectMap;

/// A key that contains one of these holds an address or a path.
const ADDRESS_OR_PATH_WORDS: [&str; 8] = ["Addr", "Dir", "Host", "IP", "Path", "Port", "aclFile", ".file"];

/// The keys that say who and where a member is, and which role it has.
const OWN_KEYS: [&str; 9] = [
    "asyncLearner",
    "brokerClusterName",
    "brokerId",
    "brokerName",
    "brokerRole",
    "enableFailover",
    "inSyncReplicas",
    "metricsExporterType",
    "regionId",
];

/// The keys that close a replica group. A slave takes its master's present values, whatever has set them.
pub(crate) const CLOSING_KEYS: [&str; 2] = ["brokerPermission", retirement::KEY];

/// The key with which a planned move closes the site that it leaves.
const SITE_KEY: &str = "startAcceptSendRequestTimeStamp";

pub(super) static KEYS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    let defaults = BrokerConfig::default();
    let is_shared = |key: &&str| !is_address_or_path(key) && !OWN_KEYS.contains(key) && !defaults.is_protected(key);
    rows::broker_keys(|row| !row.locates_store).into_iter().filter(is_shared).collect()
});

pub(crate) fn is_address_or_path(key: &str) -> bool {
    ADDRESS_OR_PATH_WORDS.iter().any(|word| key.contains(word))
}

/// Whether a change of `key` at a master is meant for all members of its replica group.
pub(crate) fn is_shared(key: &str) -> bool {
    KEYS.contains(key)
}

/// Whether a replica group with failover keeps a changed value of `key`, which then overrides its members' own.
pub(crate) fn is_kept_by_group(key: &str) -> bool {
    is_shared(key) && !CLOSING_KEYS.contains(&key)
}

/// The values of a replica group that also hold for its standby, and after a restore.
pub(crate) fn for_another_site(mut of_group: Values) -> Values {
    of_group.remove(SITE_KEY);
    of_group
}

/// The replica group's values that a member has to adopt: those that differ from its `own` and are not protected.
pub(crate) fn to_take(config: &BrokerConfig, own: &Values, of_group: &Values) -> Values {
    let mut values = Vec::from_iter(of_group.clone());
    // An earlier release saved the requested values, not the effective ones.
    used::replace_changes(&mut values);
    values.retain(|(key, value)| own.get(key).is_some_and(|own| *own != *value) && !config.is_protected(key));
    values.collect_map()
}

/// The values of the keys that a replica group can keep.
pub(crate) fn of(settings: &BrokerSettings) -> Values {
    keys::list(settings).into_iter().filter(|(key, _)| is_kept_by_group(key)).collect_map()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::promises::PROMISES;

    fn with(text: &str) -> BrokerSettings {
        let mut settings = BrokerSettings::default();
        settings.apply(text).unwrap();
        settings
    }

    #[test]
    fn every_promised_setting_that_a_request_can_change_is_kept_by_the_group() {
        for (key, _) in PROMISES {
            assert_eq!(is_kept_by_group(key), !BrokerConfig::default().is_protected(key), "{key}");
        }
    }

    #[test]
    fn a_member_takes_no_address_path_role_or_protected_key() {
        let own = with("configBlackList=maxMessageSize");
        let pairs = [
            ("cleanFileForciblyEnable", "false"),
            ("fileReservedTime", "720"),
            ("maxMessageSize", "9"),
            ("aclEnable", "true"),
            ("brokerName", "x"),
            ("brokerRole", "SLAVE"),
            ("brokerIP1", "10.0.0.1"),
            ("mappedFileSizeCommitLog", "4096"),
        ];
        let of_group = Values::from(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let taken = Vec::from_iter(to_take(&own.config, &of(&own), &of_group).into_keys());
        assert_eq!(taken, ["cleanFileForciblyEnable", "fileReservedTime"]);
    }

    #[test]
    fn a_value_that_an_earlier_release_saved_too_large_is_met() {
        let own = with("maxMessageSize=16711680");
        let of_group = Values::from([("maxMessageSize".to_owned(), "16777216".to_owned())]);
        assert_eq!(to_take(&own.config, &of(&own), &of_group), Values::new());
    }
}
