//! The attributes of a key in a `settings!` table, such as its range and whether it can change without a restart.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Serialize;

use super::broker::BrokerConfig;
use super::keys;
use super::nameserver::NameServerSettings;
use super::security::{AccessConfig, SecurityConfig};

/// The attributes of one key. A table row calls the `const` methods after its default: `pop_open_max: usize =
/// 1_000_000, live, min(1);`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    pub is_live: bool,
    pub is_fixed: bool,
    pub is_path: bool,
    pub locates_store: bool,
    pub min: u64,
    /// The largest accepted number, and its wording for messages, such as "a week".
    pub max: Option<(u64, &'static str)>,
    /// The bounds that an accepted number is clamped to.
    pub used: (u64, u64),
    /// The unit of the value; `None` for a count.
    pub unit: Option<&'static str>,
}

impl Row {
    /// A key without attributes: a request may change it, with effect from the next start.
    pub(super) const PLAIN: Row = Row {
        is_live: false,
        is_fixed: false,
        is_path: false,
        locates_store: false,
        min: 0,
        max: None,
        used: (0, u64::MAX),
        unit: None,
    };

    /// A change by request takes effect at once. So the code has to read the key at each use.
    pub(super) const fn live(self) -> Row {
        Row { is_live: true, ..self }
    }

    /// A NameServer's key that no request may change: one of its controller, of failover or of its outside port.
    pub(super) const fn fixed(self) -> Row {
        Row { is_fixed: true, ..self }
    }

    /// The key names a file or folder. No request may point it elsewhere.
    pub(super) const fn path(self) -> Row {
        Row { is_path: true, ..self }
    }

    /// The key is needed to find the store's files at the next start, so a request may only repeat its value.
    pub(super) const fn store(self) -> Row {
        Row { locates_store: true, ..self }
    }

    /// The unit that the console shows beside the number: `ms`, `s`, `h`, `bytes` or `%`.
    pub(super) const fn unit(self, unit: &'static str) -> Row {
        Row { unit: Some(unit), ..self }
    }

    pub(super) const fn min(self, min: u64) -> Row {
        Row { min, ..self }
    }

    pub(super) const fn max(self, max: u64, in_words: &'static str) -> Row {
        Row { max: Some((max, in_words)), ..self }
    }

    /// A number beyond these bounds is accepted, and the nearer bound is used.
    pub(super) const fn clamp(self, min: u64, max: u64) -> Row {
        Row { used: (min, max), ..self }
    }

    /// [`Row::clamp`] without an upper bound.
    pub(super) const fn floor(self, min: u64) -> Row {
        self.clamp(min, u64::MAX)
    }

    /// Checks `number` against the key's minimum and maximum. The error is the reason.
    pub(super) fn check_range(self, number: u64) -> Result<(), String> {
        match self.max {
            _ if number < self.min => Err(format!("it has to be {} or more", self.min)),
            Some((max, in_words)) if number > max => Err(format!("the maximum is {max} ({in_words})")),
            _ => Ok(()),
        }
    }
}

type Rows = BTreeMap<String, Row>;

static OF_BROKER: LazyLock<Rows> = LazyLock::new(|| {
    let mut rows = Rows::new();
    add::<BrokerConfig>(&mut rows, BrokerConfig::ROWS);
    add::<SecurityConfig>(&mut rows, SecurityConfig::ROWS);
    add::<AccessConfig>(&mut rows, AccessConfig::ROWS);
    rows
});

pub(super) static OF_NAME_SERVER: LazyLock<Rows> = LazyLock::new(|| {
    let mut rows = Rows::new();
    add::<NameServerSettings>(&mut rows, NameServerSettings::ROWS);
    rows
});

/// Builds the tables of settings, which are otherwise built at their first use.
#[cfg(feature = "sim")]
pub fn build_tables() {
    LazyLock::force(&OF_BROKER);
    LazyLock::force(&OF_NAME_SERVER);
    LazyLock::force(&super::security::DEFAULTS);
    LazyLock::force(&super::shared::KEYS);
}

/// Adds the rows of `T` under their key names. Serde lists the keys in the order of the table.
fn add<T: Default + Serialize>(rows: &mut Rows, table: &[Row]) {
    rows.extend(keys::list(&T::default()).into_iter().map(|(key, _)| key).zip(table.iter().copied()));
}

/// The row of a broker or NameServer key. The broker's row wins if both have the key. An unknown key gets
/// [`Row::PLAIN`].
pub(super) fn of(key: &str) -> Row {
    OF_BROKER.get(key).or_else(|| OF_NAME_SERVER.get(key)).copied().unwrap_or(Row::PLAIN)
}

/// The broker's keys whose rows satisfy `predicate`.
pub(super) fn broker_keys(predicate: fn(&Row) -> bool) -> Vec<&'static str> {
    OF_BROKER.iter().filter(|(_, row)| predicate(row)).map(|(key, _)| key.as_str()).collect()
}
