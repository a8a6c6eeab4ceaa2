//! Reads and sets the fields of a settings struct by key name. Serde supplies the names and types, so no key is listed
//! twice.

use std::collections::BTreeSet;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::apache::{Server, is_implied_by_failover};
use super::{properties, security, values};

/// Why a setting was not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SetError {
    /// There is no such key.
    #[error("unknown setting `{key}`{}", hint(.nearest.as_deref()))]
    UnknownKey {
        /// The unknown key.
        key: String,
        /// The key that was probably meant.
        nearest: Option<String>,
    },
    /// The value does not fit the key's type or range.
    #[error("`{value}` is not a valid value for `{key}`: {reason}")]
    BadValue {
        /// The key.
        key: String,
        /// The value.
        value: String,
        /// Why the value is invalid, or what is expected instead.
        reason: String,
    },
    /// An Apache RocketMQ key has a value that enables a feature that metaq lacks.
    #[error("`{key}={value}` is not supported: metaq has no {feature}; remove the key to run without it")]
    NotOffered {
        /// The key.
        key: String,
        /// The value.
        value: String,
        /// What metaq lacks.
        feature: &'static str,
    },
    /// The request has more keys or bytes than any settings file.
    #[error("a request can have {REQUEST_KEYS_MAX} keys and {} bytes at most", properties::BYTES_MAX)]
    TooLarge,
    /// The key is unknown, and looks like a misspelt security setting.
    #[error("unknown setting `{key}`, did you mean `{nearest}`? It affects security: correct it or remove it")]
    NearMiss {
        /// The unknown key.
        key: String,
        /// The key that was probably meant.
        nearest: String,
    },
    /// The key is unknown, and looks like a misspelt setting with which the server would keep more.
    #[error("unknown setting `{key}`, did you mean `{nearest}`? Ignoring it could lose data: correct it or remove it")]
    KeepsLess {
        /// The unknown key.
        key: String,
        /// The key that was probably meant.
        nearest: String,
    },
}

impl SetError {
    pub(crate) fn bad_value(key: &str, value: &str, reason: String) -> SetError {
        SetError::BadValue { key: shown(key), value: shown(hidden(key, value)), reason }
    }
}

/// The value for display: a placeholder if it is or may contain a secret.
pub(crate) fn hidden<'a>(key: &str, value: &'a str) -> &'a str {
    let may_hold_secret = key == "tieredStoreUrl" && value.contains(['@', '?', '#']);
    if may_hold_secret || security::is_secret(key) && !value.is_empty() { security::HIDDEN } else { value }
}

fn hint(nearest: Option<&str>) -> String {
    nearest.map_or_else(String::new, |nearest| format!(", did you mean `{nearest}`?"))
}

/// An upper bound on the length of known keys.
const KEY_BYTES_MAX: usize = 100;
/// The maximum number of characters of a key or value that an error quotes.
const SHOWN_CHARS: usize = 200;

/// The maximum number of keys in a request: about twice as many as Apache RocketMQ has.
const REQUEST_KEYS_MAX: usize = 1_200;

/// Truncates a text for an error message, and escapes its invisible characters.
pub(crate) fn shown(text: &str) -> String {
    let escaped = |c: char| if matches!(c, '\\' | '"' | '\'') { c.to_string() } else { c.escape_debug().to_string() };
    text.chars().take(SHOWN_CHARS).map(escaped).collect()
}

/// Keeps only the last entry of each key, without changing the order.
fn last_of_each<T>(mut entries: Vec<T>, key: impl Fn(&T) -> &String) -> Vec<T> {
    let mut seen = BTreeSet::new();
    entries.reverse();
    entries.retain(|entry| seen.insert(key(entry).clone()));
    entries.reverse();
    entries
}

/// The effective entries: the last of each key. If they include `enableFailover=true`, the entries that failover
/// implies, such as `brokerId=-1`, are dropped.
pub(crate) fn that_count<T>(entries: Vec<T>, pair: impl Fn(&T) -> (&String, &String)) -> Vec<T> {
    let mut entries = last_of_each(entries, |entry| pair(entry).0);
    let is_failover =
        |(key, value): (&String, &String)| key == "enableFailover" && value.trim().eq_ignore_ascii_case("true");
    if entries.iter().map(&pair).any(is_failover) {
        entries.retain(|entry| !is_implied_by_failover(pair(entry).0, pair(entry).1));
    }
    entries
}

/// The effective keys and values of a properties text.
///
/// # Errors
/// If one enables a feature that metaq lacks. This is checked first, because it explains why other values are invalid.
pub(super) fn pairs(server: Server, text: &str) -> Result<Vec<(String, String)>, SetError> {
    let pairs = that_count(properties::parse(text), |(key, value)| (key, value));
    for (key, value) in &pairs {
        check_supported(server, key, value)?;
    }
    Ok(pairs)
}

/// [`pairs`] for the body of a request, with size limits that bound the work it causes.
pub(super) fn requested_pairs(server: Server, text: &str) -> Result<Vec<(String, String)>, SetError> {
    if text.len() > properties::BYTES_MAX {
        return Err(SetError::TooLarge);
    }
    let pairs = pairs(server, text)?;
    if pairs.len() > REQUEST_KEYS_MAX {
        return Err(SetError::TooLarge);
    }
    Ok(pairs)
}

/// `settings` with one checked value replaced; `None` for a key of Apache's that has no effect with this value.
pub(super) fn changed<S: Serialize + DeserializeOwned>(
    settings: &S,
    server: Server,
    key: &str,
    value: &str,
) -> Result<Option<S>, SetError> {
    let (key, value) = security::canonical(key, value);
    check_supported(server, key, value)?;
    if let Some(default) = security::default_of(key)
        && !fields(settings).contains_key(key)
    {
        // `settings` lacks this security key, so only its default is accepted. The two keys below take any value:
        // Apache's defaults for them differ from metaq's, and they matter only to servers that use TLS.
        let has_no_effect = default.eq_ignore_ascii_case(value.trim())
            || ["tls.client.authServer", "tls.test.mode.enable"].contains(&key);
        let reason = "these settings do not have this key; a NameServer takes only those of SecurityConfig";
        return if has_no_effect { Ok(None) } else { Err(SetError::bad_value(key, value, reason.to_owned())) };
    }
    let refusable = || server.refused().map(|refused| refused.key);
    if refusable().chain(server.harmless()).any(|listed| listed == key) {
        return Ok(None);
    }
    if server == Server::Broker && is_implied_by_failover(key, value) {
        return Err(SetError::bad_value(key, value, "controllers choose it only with enableFailover".to_owned()));
    }
    let changed = with(settings, key, value).map_err(|error| match error {
        SetError::UnknownKey { key: shown, nearest: served } => {
            let mut candidates: Vec<&str> = refusable().collect();
            candidates.extend(served.as_deref());
            SetError::UnknownKey { key: shown, nearest: nearest(key, candidates.into_iter()).map(str::to_owned) }
        }
        other => other,
    })?;
    values::check(key, value).map_err(|reason| SetError::bad_value(key, value, reason))?;
    Ok(Some(changed))
}

/// Whether a server accepts this key of Apache's with any value.
pub(crate) fn is_harmless(key: &str) -> bool {
    Server::Broker.harmless().chain(Server::NameServer.harmless()).any(|listed| listed == key)
}

fn check_supported(server: Server, key: &str, value: &str) -> Result<(), SetError> {
    match server.refused().find(|refused| refused.key == key && !refused.accepts(value)) {
        Some(refused) => Err(SetError::NotOffered { key: shown(key), value: shown(value), feature: refused.feature }),
        None => Ok(()),
    }
}

/// `settings` with one value replaced.
pub fn with<S: Serialize + DeserializeOwned>(settings: &S, key: &str, value: &str) -> Result<S, SetError> {
    let mut fields = fields(settings);
    let Some(field) = fields.get_mut(key) else {
        let nearest = nearest(key, fields.keys().map(String::as_str)).map(str::to_owned);
        return Err(SetError::UnknownKey { key: shown(key), nearest });
    };
    let bad = |reason: String| SetError::bad_value(key, value, reason);
    let trimmed = value.trim();
    *field = match field {
        Value::Bool(_) if trimmed.eq_ignore_ascii_case("true") => Value::Bool(true),
        Value::Bool(_) if trimmed.eq_ignore_ascii_case("false") => Value::Bool(false),
        Value::Bool(_) => return Err(bad("true or false is expected".to_owned())),
        Value::Number(_) => match trimmed.parse::<i64>() {
            Ok(number) => Value::from(number),
            Err(_) => return Err(bad("a whole number is expected".to_owned())),
        },
        _ => Value::from(trimmed),
    };
    serde_json::from_value(Value::Object(fields)).map_err(|error| bad(error.to_string()))
}

/// `into` with the values that `from` has for `keys`.
pub fn merged<S: Clone + Serialize + DeserializeOwned>(into: &S, from: &S, keys: &[&str]) -> S {
    let mut values = fields(into);
    let mut newer = fields(from);
    for key in keys {
        if let Some(value) = newer.remove(*key) {
            values.insert((*key).to_owned(), value);
        }
    }
    // This cannot fail: every value comes from a struct of the same type.
    serde_json::from_value(Value::Object(values)).unwrap_or_else(|_| into.clone())
}

/// All keys with their values as text, in the order of the struct.
pub fn list<S: Serialize>(settings: &S) -> Vec<(String, String)> {
    let text = |value: Value| match value {
        Value::String(text) => text,
        other => other.to_string(),
    };
    fields(settings).into_iter().map(|(key, value)| (key, text(value))).collect()
}

/// All keys with their values, one `key=value` per line. Secrets are hidden.
pub(crate) fn to_properties<S: Serialize>(settings: &S) -> String {
    let mut text = String::new();
    for (key, value) in list(settings) {
        properties::write(&mut text, &key, hidden(&key, &value));
    }
    text
}

/// The key that is most similar to `key`, if it is close enough for a typo.
pub fn nearest<'a>(key: &str, keys: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    // The edit distance costs the product of both lengths, and a client controls the length of `key`.
    if key.len() > KEY_BYTES_MAX {
        return None;
    }
    let distance_to = |candidate: &&str| strsim::levenshtein(&key.to_lowercase(), &candidate.to_lowercase());
    let (distance, nearest) = keys.map(|candidate| (distance_to(&candidate), candidate)).min()?;
    (distance <= 2.max(key.len() / 4)).then_some(nearest)
}

fn fields<S: Serialize>(settings: &S) -> Map<String, Value> {
    match serde_json::to_value(settings) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slips_are_recognised_and_strangers_are_not() {
        let keys = ["brokerName", "brokerId", "listenPort"];
        assert_eq!(nearest("brokername", keys.into_iter()), Some("brokerName"));
        assert_eq!(nearest("listenport", keys.into_iter()), Some("listenPort"));
        assert_eq!(nearest("lisenPort", keys.into_iter()), Some("listenPort"));
        assert_eq!(nearest("rocksdbCompression", keys.into_iter()), None);
        assert_eq!(nearest(&"x".repeat(10_000_000), keys.into_iter()), None, "and soon");
    }
}
