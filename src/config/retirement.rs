//! The setting with which `metaq broker retire` closes a replica group before it counts its messages (INV-OP-3).

use super::broker::BrokerSettings;
use super::properties;

pub(crate) const KEY: &str = "unfinishedRetirement";

/// Whether `broker retire` has closed the broker, so that it refuses all sends. A broker that is only drained still
/// accepts sends from producers with a stale route.
#[inline]
pub(crate) fn is_closed(settings: &BrokerSettings) -> bool {
    !settings.config.is_writable() && !settings.config.unfinished_retirement.is_empty()
}

/// The properties text that closes a broker and records the `broker retire` command `line`. An empty `line` reopens it.
pub(crate) fn setting(line: &str) -> String {
    let mut text = String::new();
    properties::write(&mut text, KEY, line);
    text
}
