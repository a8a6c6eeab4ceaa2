//! The model's rule for a broker's record of administrative changes, which `metaq cluster changes` shows.

use std::collections::BTreeMap;

use super::{Call, Model};

/// The name of the checker that `metaq cluster changes` lists every acknowledged administrative change (INV-TEAM-3).
/// Exempt are a change whose response says that it was not recorded, and a listing that says that it is incomplete.
pub(crate) const RECORDED: &str = "the record has every acknowledged change";

/// The system topic that holds the record of changes.
const CHANGES_TOPIC: &str = "rmq_sys_changes";

/// An administrative change whose response said that the broker has recorded it.
pub(crate) struct Change {
    pub call: usize,
    pub broker: usize,
    pub request: &'static str,
    /// The name of the topic, group or user that was changed.
    pub name: String,
}

impl Model {
    /// How many changes a listing (`read`) must show, by request name and changed name. Recorded changes are as durable
    /// as sent messages.
    pub fn required_changes(&self, broker: usize, read: &Call) -> BTreeMap<(&'static str, String), usize> {
        let mut required = BTreeMap::new();
        for change in self.changes.iter().filter(|change| change.broker == broker) {
            let call = &self.calls[change.call];
            if self.losses.may_undo(broker, CHANGES_TOPIC, call.requested_at..call.ended) {
                continue;
            }
            if call.responded_at < read.shows_from() && (read.calm_since.is_some() || call.master == read.master) {
                *required.entry((change.request, change.name.clone())).or_default() += 1;
            }
        }
        required
    }
}
