//! Refuses an unknown key that looks like a misspelt security setting. Other unknown keys only get a warning.

use super::apache::{PROXY_SECURITY, Server};
use super::broker::BrokerSettings;
use super::keys::{self, SetError};
use super::nameserver::NameServerSettings;
use super::security;

/// Security settings besides those of TLS and access control.
const OTHER_SECURITY_KEYS: [&str; 2] = ["bindAddress", "configBlackList"];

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
