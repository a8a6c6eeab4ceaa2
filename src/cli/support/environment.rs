//! Settings from environment variables: `METAQ_SET_flushDiskType`, or `METAQ_SET_FLUSH_DISK_TYPE`.

use std::collections::BTreeSet;
use std::ffi::OsString;

use serde::Serialize;

use super::layers::Layers;
use super::output::tell;
use crate::admin::failure::UsageError;
use crate::config::broker::BrokerSettings;
use crate::config::keys::{self, SetError};
use crate::config::nameserver::NameServerSettings;
use crate::config::near_miss;
use crate::config::security::{ALIASES, SecurityConfig};

const PREFIX: &str = "METAQ_SET_";

/// A broker's settings in this process's environment.
pub(crate) fn of_broker() -> Result<Layers, UsageError> {
    layers(std::env::vars_os(), broker_key)
}

/// A NameServer's settings in this process's environment.
pub(crate) fn of_nameserver() -> Result<Layers, UsageError> {
    layers(std::env::vars_os(), |name| {
        let served = [nameserver_keys(), keys::list(&SecurityConfig::default())].concat();
        key_of(name, &served, |key| NameServerSettings::default().set(key, ""))
    })
}

/// A NameServer's keys and defaults, without those of security.
pub(crate) fn nameserver_keys() -> Vec<(String, String)> {
    keys::list(&NameServerSettings::default())
}

/// Warns of each variable that is named like a setting but lacks the prefix, as when a line of broker.conf is copied to
/// node.env.
pub(crate) fn warn_of_missing_prefixes() {
    let keys = keys::list(&BrokerSettings::default()).into_iter().chain(nameserver_keys()).map(|(key, _)| key);
    for key in BTreeSet::from_iter(keys.filter(|key| std::env::var_os(key).is_some())) {
        tell!("warning: the environment variable `{key}` sets nothing; for that setting, name it {PREFIX}{key}");
    }
}

/// Refuses a variable that lacks the prefix, if the server with these `settings` keeps less than it asks for.
pub(crate) fn check_missing_prefixes(settings: &impl Serialize) -> Result<(), UsageError> {
    for (key, _) in keys::list(settings) {
        if std::env::var(&key).is_ok_and(|value| near_miss::may_keep_more(settings, &key, &value)) {
            return Err(UsageError(format!(
                "the environment variable `{key}` sets nothing, which could lose data: name it {PREFIX}{key}, or remove it"
            )));
        }
    }
    Ok(())
}

fn broker_key(name: &str) -> String {
    key_of(name, &keys::list(&BrokerSettings::default()), |key| BrokerSettings::default().set(key, ""))
}

fn layers(
    variables: impl Iterator<Item = (OsString, OsString)>,
    key_of: impl Fn(&str) -> String,
) -> Result<Layers, UsageError> {
    let named = variables.map(|(variable, value)| (variable.to_string_lossy().into_owned(), value));
    let mut ours: Vec<_> = named.filter(|(variable, _)| variable.starts_with(PREFIX)).collect();
    ours.sort();
    let mut layers = Layers::default();
    for (variable, value) in ours {
        let key = key_of(&variable[PREFIX.len()..]);
        let Some(value) = value.to_str() else { return Err(UsageError(format!("{variable} is not UTF-8"))) };
        // Environment variables have no order, so neither value can override the other.
        if layers.last(&key).is_some_and(|other| other != value.trim()) {
            return Err(UsageError(format!("{variable} and another variable give `{key}` different values")));
        }
        layers.flag(&variable, &key, value);
    }
    Ok(layers)
}

/// Finds the key that differs from `name` only in case, `_` and `.`. Without one, returns `name` in camel case, for the
/// warning. `set` tries a key: its error can name a refused Apache key, which `served` does not list.
fn key_of(name: &str, served: &[(String, String)], set: impl Fn(&str) -> Result<(), SetError>) -> String {
    let letters = |text: &str| text.replace(['_', '.'], "").to_ascii_lowercase();
    let is_meant = |key: &str| letters(key) == letters(name);
    if let Some(key) = served.iter().map(|(key, _)| key.as_str()).chain(ALIASES).find(|key| is_meant(key)) {
        return key.to_owned();
    }
    let guess = camel_case(name);
    match set(&guess) {
        Err(SetError::UnknownKey { nearest: Some(key), .. }) if is_meant(&key) => key,
        Ok(()) | Err(_) => guess,
    }
}

/// `FLUSH_DISK_TYPE` as `flushDiskType`. A name with a lower-case letter stays as it is.
fn camel_case(name: &str) -> String {
    if name.contains(|letter: char| letter.is_ascii_lowercase()) {
        return name.to_owned();
    }
    let mut key = String::new();
    for word in name.split('_') {
        let is_first = key.is_empty();
        let cased =
            |(at, letter): (usize, char)| if at == 0 && !is_first { letter } else { letter.to_ascii_lowercase() };
        key.extend(word.chars().enumerate().map(cased));
    }
    key
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_names_its_key_in_either_spelling() {
        for (name, key) in [
            ("flushDiskType", "flushDiskType"),
            ("FLUSH_DISK_TYPE", "flushDiskType"),
            ("BROKER_IP1", "brokerIP1"),
            ("TLS_SERVER_CERT_PATH", "tls.server.certPath"),
            ("USE_TLS", "useTLS"),
            ("ENABLE_DLEGER_COMMIT_LOG", "enableDLegerCommitLog"),
            ("SEND_MESSAGE_THREAD_POOL_NUMS", "sendMessageThreadPoolNums"),
            ("FLUSH_DISC_TYPE", "flushDiscType"),
            ("", ""),
        ] {
            assert_eq!(broker_key(name), key);
        }
    }

    #[test]
    fn two_variables_for_one_key_must_agree() {
        let of = |second: &str| {
            let variables = [("METAQ_SET_brokerName", "a"), ("brokerName", "c"), ("METAQ_SET_BROKER_NAME", second)];
            layers(variables.into_iter().map(|(name, value)| (name.into(), value.into())), broker_key)
        };
        assert_eq!(of("a").unwrap().last("brokerName"), Some("a"));
        assert!(of("b").is_err());
    }
}
