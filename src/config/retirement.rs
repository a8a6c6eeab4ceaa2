//! The setting with which `metaq broker retire` closes a replica group before it counts its messages (INV-OP-3).

use super::broker::BrokerSettings;
use super::properties;

pub(crate) const KEY: &str = "unfinishedRetirement";

/// Whether the broker refuses all sends. One that is only drained takes those of producers with an old route.
#[inline]
pub(crate) fn is_closed(settings: &BrokerSettings) -> bool {
    !settings.config.is_writable() && !settings.extra.unfinished_retirement.is_empty()
}

/// The properties text that records this command line. An empty one opens the broker again.
pub(crate) fn setting(line: &str) -> String {
    let mut text = String::new();
    properties::write(&mut text, KEY, line);
    text
}
