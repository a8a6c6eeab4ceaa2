//! What the record of changes has to list.

use std::collections::BTreeMap;

use super::{Call, Model};

/// INV-TEAM-3. A response can say that its change is not recorded, and a list that it has dropped some.
pub(crate) const RECORDED: &str = "the record has every acknowledged change";

/// The system topic that holds the record.
const CHANGES_TOPIC: &str = "rmq_sys_changes";

/// A change that was acknowledged as recorded.
pub(crate) struct Change {
    pub call: usize,
    pub broker: usize,
    pub request: &'static str,
    /// Of its topic, group or user.
    pub name: String,
}

impl Model {
    /// By request and name, how many changes `read` has to show. They are as safe as a send.
    pub fn owed_changes(&self, broker: usize, read: &Call) -> BTreeMap<(&'static str, String), usize> {
        let mut owed = BTreeMap::new();
        for change in self.changes.iter().filter(|change| change.broker == broker) {
            let call = &self.calls[change.call];
            if self.losses.may_undo(broker, CHANGES_TOPIC, call.asked..call.ended) {
                continue;
            }
            if call.answered < read.shows_from() && (read.calm_since.is_some() || call.master == read.master) {
                *owed.entry((change.request, change.name.clone())).or_default() += 1;
            }
        }
        owed
    }
}
