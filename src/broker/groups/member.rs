//! Replicates the consumer group table under automatic failover, where a slave mirrors its master's exactly.

use std::sync::Arc;

use super::GroupTable;
use crate::broker::table_copy::Delta;
use crate::broker::Effect;
use crate::proto::body::group_history::{GroupEntry, StoredGroups};

impl GroupTable {
    /// The changes after change number `seen`, for a slave; `None` if they are not all remembered, or too many.
    pub(crate) fn delta(&self, seen: u64) -> Option<Delta<GroupEntry>> {
        let change = |name: &Arc<str>| (Arc::clone(name), self.groups.get(name).map(|group| group.entry()));
        Delta::of(self.version, self.recent.since(seen)?.into_iter().map(change))
    }

    /// The changes that make this table equal to the master's, whatever their versions are.
    pub(crate) fn delta_to(&self, master: StoredGroups) -> Delta<GroupEntry> {
        let gone = self.groups.keys().filter(|name| !master.subscription_group_table.contains_key(&***name));
        let removed = gone.map(|name| name.to_string()).collect();
        Delta { version: master.data_version, put: master.into_entries().collect(), removed }
    }

    /// Applies changes from the elected master.
    pub(crate) fn mirror(&mut self, Delta { version, put, removed }: Delta<GroupEntry>, out: &mut Vec<Effect>) {
        let before = (self.recent.count(), std::mem::replace(&mut self.version, version));
        for entry in put {
            if self.groups.get(entry.config.group_name.as_str()).is_none_or(|own| own.entry() != entry) {
                self.put_entry(entry);
            }
        }
        for name in removed {
            if self.groups.contains_key(name.as_str()) {
                self.withdraw(&name);
            }
        }
        if before != (self.recent.count(), version) {
            self.changes += 1;
            out.push(Effect::PersistGroups);
        }
    }
}
