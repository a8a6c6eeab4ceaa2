//! Refuses an unknown key that looks like a misspelt security setting, or like one that would keep more data. Other
//! unknown keys only get a warning.

use Keeps::{IfHigher, IfLower, Unless};
use serde::Serialize;

use super::apache::{PROXY_SECURITY, Server};
use super::broker::BrokerSettings;
use super::keys::{self, SetError};
use super::nameserver::NameServerSettings;
use super::pins::is_same_value;
use super::security;

/// Security settings besides those of TLS and access control.
const OTHER_SECURITY_KEYS: [&str; 2] = ["bindAddress", "configBlackList"];

/// Which values of a setting may keep more than the one in effect.
#[derive(Clone, Copy)]
enum Keeps {
    IfHigher,
    IfLower,
    /// Every other value except this one, which keeps the least.
    Unless(&'static str),
}

/// The settings that decide how long data is kept, where, and in how many copies.
const KEEPING_KEYS: [(&str, Keeps); 27] = [
    ("allowUnconfirmedSends", Unless("true")),
    ("brokerRole", Unless("ASYNC_MASTER")),
    ("changesReservedTime", IfHigher),
    ("cleanFileForciblyEnable", Unless("true")),
    ("controllerPeers", Unless("")),
    ("deduplicationMaxKeys", IfHigher),
    ("deduplicationWindowMs", IfHigher),
    ("diskMaxUsedSpaceRatio", IfHigher),
    ("diskSpaceCleanForciblyRatio", IfHigher),
    ("diskSpaceEnoughBytes", Unless("0")),
    ("enableFailover", Unless("false")),
    ("fileReservedTime", IfHigher),
    ("flushDiskType", Unless("ASYNC_FLUSH")),
    ("flushIntervalCommitLog", IfLower),
    ("inSyncReplicas", IfHigher),
    ("keepUnreadMessages", Unless("false")),
    ("kvConfigPath", Unless("")),
    ("minInSyncReplicas", IfHigher),
    ("minLiteTTl", IfHigher),
    ("storePathCommitLog", Unless("")),
    ("storePathRootDir", Unless("")),
    ("tieredBackupHours", IfHigher),
    ("tieredBackupInterval", IfLower),
    ("tieredStoreFileReservedTime", IfHigher),
    ("tieredStoreReadOnly", Unless("false")),
    ("tieredStoreUrl", Unless("")),
    ("transactionCheckMax", IfHigher),
];

/// Refuses the unknown `key` if the setting that it resembles would keep more with `value` than it does in `settings`.
pub(crate) fn check_keeping(settings: &impl Serialize, key: &str, value: &str) -> Result<(), SetError> {
    match intended_key(key).filter(|nearest| may_keep_more(settings, nearest, value)) {
        Some(nearest) => Err(SetError::KeepsLess { key: keys::shown(key), nearest }),
        None => Ok(()),
    }
}

/// [`check_keeping`] for a request, which may have many unknown keys. Most are ruled out by a cheaper comparison.
pub(super) fn check_requested(settings: &impl Serialize, key: &str, value: &str) -> Result<(), SetError> {
    let keeping = KEEPING_KEYS.iter().map(|(keeping, _)| *keeping);
    let key_stem = stem(key);
    let is_near = keeping.clone().any(|it| stem(it) == key_stem) || keys::nearest(key, keeping).is_some();
    if is_near { check_keeping(settings, key, value) } else { Ok(()) }
}

/// Whether a server with these `settings` may keep more with `key=value`. True for a value that cannot be compared.
pub(crate) fn may_keep_more(settings: &impl Serialize, key: &str, value: &str) -> bool {
    let Some((_, keeps)) = KEEPING_KEYS.iter().find(|(keeping, _)| *keeping == key) else { return false };
    let Some((_, in_effect)) = keys::list(settings).into_iter().find(|(own, _)| own == key) else { return false };
    let numbers = value.trim().parse::<i64>().ok().zip(in_effect.parse::<i64>().ok());
    match keeps {
        IfHigher => numbers.is_none_or(|(written, in_effect)| written > in_effect),
        IfLower => numbers.is_none_or(|(written, in_effect)| written < in_effect),
        Unless(least) => !is_same_value(&in_effect, value) && !is_same_value(least, value),
    }
}

/// At start-up, turns an unknown key that resembles a security setting into a fatal error. Other errors are unchanged.
pub(crate) fn at_start(key: &str, error: SetError) -> SetError {
    if !matches!(error, SetError::UnknownKey { .. }) {
        return error;
    }
    match intended_key(key).filter(|nearest| is_security_key(nearest)) {
        Some(nearest) => SetError::NearMiss { key: keys::shown(key), nearest },
        None => error,
    }
}

fn is_security_key(key: &str) -> bool {
    security::default_of(key).is_some()
        || OTHER_SECURITY_KEYS.contains(&key)
        || PROXY_SECURITY.iter().any(|it| it.key == key)
}

/// The broker or NameServer key that is most similar to `key`.
fn intended_key(key: &str) -> Option<String> {
    // Strip quotes, and a value after a full-width `=`.
    let key = key.split(|c: char| !c.is_alphanumeric() && !"._-".contains(c)).find(|word| !word.is_empty())?;
    let served = [keys::list(&BrokerSettings::default()), keys::list(&NameServerSettings::default())].concat();
    let mut known: Vec<&str> = served.iter().map(|(key, _)| key.as_str()).chain(security::ALIASES).collect();
    for server in [Server::Broker, Server::NameServer] {
        for key in server.refused().map(|refused| refused.key).chain(server.harmless()) {
            known.push(key);
        }
    }
    let key_stem = stem(key);
    let known = known.iter().copied();
    known.clone().find(|known| stem(known) == key_stem).or_else(|| keys::nearest(key, known)).map(str::to_owned)
}

/// Normalizes a key for comparison. Apache's switches have the prefix `enable` or the suffix `Enable` or `Enabled`, its
/// SDKs say SSL for TLS, and people abbreviate.
fn stem(key: &str) -> String {
    let key = key.to_lowercase().replace(['.', '_', '-'], "").replace("enabled", "").replace("enable", "");
    key.replace("ssl", "tls").replace("authentication", "auth").replace("bindaddress", "bindaddr")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::entries;

    #[test]
    fn each_keeping_key_is_a_setting() {
        let all = [entries::of_broker(), entries::of_name_server()].concat();
        for (key, _) in KEEPING_KEYS {
            assert!(all.iter().any(|entry| entry.key == key), "{key}");
        }
    }
}
