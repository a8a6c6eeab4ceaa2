//! Validates the values in a definition file. Each error names the key as the file spells it, and the valid values.

use anyhow::{Result, anyhow};

use super::entries::Attributes;
use crate::admin::text::duration_of;
use crate::broker::attributes::{Attribute, alter};
use crate::broker::lite::EXPIRATION;
use crate::maps::CollectMap;

/// The context of an error that is about this key of an entry.
#[derive(Debug)]
pub struct Key {
    pub name: String,
    /// The index in the key's list, if the error is about one item.
    pub item: Option<usize>,
}

impl std::fmt::Display for Key {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "`{}`", self.name)
    }
}

pub fn wrong(key: &str, reason: impl std::fmt::Display) -> anyhow::Error {
    anyhow!("{reason}").context(Key { name: key.to_owned(), item: None })
}

pub fn wrong_item(key: &str, item: usize, reason: impl std::fmt::Display) -> anyhow::Error {
    anyhow!("{reason}").context(Key { name: key.to_owned(), item: Some(item) })
}

pub fn check_range(key: &str, value: impl Into<i64>, max: i64) -> Result<()> {
    match value.into() {
        ..0 => Err(wrong(key, "it must be at least 0")),
        value if value > max => Err(wrong(key, format!("it must be at most {max}"))),
        _ => Ok(()),
    }
}

/// A topic attribute's value as brokers take it. An expiration such as `1h` becomes its whole minutes.
pub(crate) fn stored_value(key: &str, value: &str) -> String {
    const MINUTE_MS: i64 = 60_000;
    match duration_of(value) {
        Some(millis) if key == EXPIRATION && millis % MINUTE_MS == 0 => (millis / MINUTE_MS).to_string(),
        _ => value.to_owned(),
    }
}

/// Why a broker would refuse this attribute value, and which values it accepts. `old` is `None` for a new entry.
pub fn refusal(known: &[Attribute], old: Option<&Attributes>, key: &str, value: &str) -> Option<String> {
    let change = Attributes::from([(format!("+{key}"), value.to_owned())]);
    let present = old.map(|old| old.get_key_value(key).map(|(key, value)| (key.clone(), value.clone())));
    let present: Option<Attributes> = present.map(|present| present.collect_map());
    alter(known, present.as_ref(), &change).err().map(|error| error.explained(known))
}

pub fn check_attributes(known: &[Attribute], old: Option<&Attributes>, named: &Attributes) -> Result<()> {
    for (key, value) in named {
        if let Some(reason) = refusal(known, old, key, value) {
            return Err(wrong(key, reason));
        }
    }
    Ok(())
}
