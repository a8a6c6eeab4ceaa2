//! The meaning, unit and default of each key. docs/reference/settings.md and the API both take them from here.

use serde::Serialize;

use super::broker::BrokerConfig;
use super::keys;
use super::nameserver::NameServerSettings;
use super::rows::Row;
use super::security::{AccessConfig, SecurityConfig};

/// One key's entry in the reference.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub key: String,
    pub default: String,
    pub unit: Option<&'static str>,
    /// The effect of a run-time change: `live`, `restart` or `startup only`.
    pub change: &'static str,
    /// The key's doc comment, then its range.
    pub meaning: String,
}

/// All keys of a broker.
pub(crate) fn of_broker() -> Vec<Entry> {
    [broker_only(), of_both_servers(), access_control()].concat()
}

/// All keys of a NameServer.
pub(crate) fn of_name_server() -> Vec<Entry> {
    [name_server_only(), of_both_servers()].concat()
}

pub(super) fn broker_only() -> Vec<Entry> {
    table::<BrokerConfig>(BrokerConfig::ROWS, BrokerConfig::DESCRIPTIONS, broker_protects)
}

pub(super) fn name_server_only() -> Vec<Entry> {
    let protects = |key: &str| NameServerSettings::default().protects(key);
    table::<NameServerSettings>(NameServerSettings::ROWS, NameServerSettings::DESCRIPTIONS, protects)
}

pub(super) fn of_both_servers() -> Vec<Entry> {
    table::<SecurityConfig>(SecurityConfig::ROWS, SecurityConfig::DESCRIPTIONS, broker_protects)
}

pub(super) fn access_control() -> Vec<Entry> {
    table::<AccessConfig>(AccessConfig::ROWS, AccessConfig::DESCRIPTIONS, broker_protects)
}

fn broker_protects(key: &str) -> bool {
    BrokerConfig::default().is_protected(key)
}

fn table<T: Default + Serialize>(rows: &[Row], descriptions: &[&str], is_protected: fn(&str) -> bool) -> Vec<Entry> {
    let defaults = keys::list(&T::default());
    debug_assert_eq!(defaults.len(), rows.len(), "serde lists every field, in the order of the table");
    let entry = |(((key, default), row), description): (((String, String), &Row), &&str)| {
        let change = if is_protected(&key) || row.locates_store {
            "startup only"
        } else if row.is_live {
            "live"
        } else {
            "restart"
        };
        let meaning = format!("{}{}{}", description.trim(), range(row), used(row));
        Entry { key, default, unit: row.unit, change, meaning }
    };
    defaults.into_iter().zip(rows).zip(descriptions).map(entry).collect()
}

fn range(row: &Row) -> String {
    match (row.min, row.max) {
        (0, None) => String::new(),
        (min, None) => format!(" Minimum {min}."),
        (0, Some((max, in_words))) => format!(" Maximum {max} ({in_words})."),
        (min, Some((max, in_words))) => format!(" From {min} to {max} ({in_words})."),
    }
}

fn used(row: &Row) -> String {
    match row.used {
        (0, u64::MAX) => String::new(),
        (min, u64::MAX) => format!(" Less than {min} counts as {min}."),
        (0, max) => format!(" More than {max} counts as {max}."),
        (min, max) => format!(" A value outside of {min} to {max} counts as the nearer bound."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_has_the_unit_that_its_sentence_names() {
        let phrases = [
            ("ms", ["in ms", "many ms", "milliseconds "]),
            ("s", ["in seconds", "many seconds", "seconds that"]),
            ("h", ["in hours", "many hours", "hours that"]),
            ("bytes", ["in bytes", "many bytes", "maximum bytes"]),
            ("%", ["in percent", "many percent", "percent of"]),
        ];
        for Entry { key, default, unit, meaning, .. } in [of_broker(), of_name_server()].concat() {
            let first_sentence = meaning.split(". ").next().unwrap().to_lowercase();
            let named = phrases.iter().find(|(_, words)| words.iter().any(|it| first_sentence.contains(it)));
            if let (Ok(_), Some((named, _))) = (default.parse::<i64>(), named) {
                assert_eq!(unit, Some(*named), "{key}");
            }
        }
    }
}
