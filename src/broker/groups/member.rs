//! Replicates the consumer group table under automatic failover, where a slave mirrors its master's exactly.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::GroupTable;
use crate::broker::Effect;
use crate::broker::table_copy::Delta;
use crate::proto::body::group_history::{GroupEntry, StartChange, StoredGroups};

impl GroupTable {
    /// The changes after change number `seen`, for a slave; `None` if they are not all remembered, or too many.
    pub(crate) fn delta(&self, seen: u64) -> Option<(Delta<GroupEntry>, Vec<StartChange>)> {
        let mut rows = BTreeSet::new();
        let mut starts = Vec::new();
        for name in self.recent.since(seen)? {
            match self.start_change(name) {
                Some(change) => starts.push(change),
                None => _ = rows.insert(Arc::clone(name)),
            }
        }
        let row = |name: Arc<str>| (Arc::clone(&name), self.groups.get(&name).map(|group| self.entry_of(group)));
        Some((Delta::of(self.version, rows.into_iter().map(row))?, starts))
    }

    /// The changes that make this table equal to the master's, whatever their versions are.
    pub(crate) fn delta_to(&self, master: StoredGroups) -> Delta<GroupEntry> {
        let gone = self.groups.keys().filter(|name| !master.subscription_group_table.contains_key(&***name));
        let removed = gone.map(|name| name.to_string()).collect();
        Delta { version: master.data_version, put: master.into_entries().collect(), removed }
    }

    /// Applies changes from the elected master.
    pub(crate) fn mirror(
        &mut self,
        Delta { version, put, removed }: Delta<GroupEntry>,
        starts: Vec<StartChange>,
        out: &mut Vec<Effect>,
    ) {
        let before = (self.recent.count(), std::mem::replace(&mut self.version, version));
        for entry in put {
            if self.groups.get(entry.config.group_name.as_str()).is_none_or(|own| self.entry_of(own) != entry) {
                self.put_entry(entry);
            }
        }
        for name in removed {
            if self.groups.contains_key(name.as_str()) {
                self.withdraw(&name);
            }
        }
        for StartChange { group, topic, start } in starts {
            self.put_start(&group, &topic, start);
        }
        if before != (self.recent.count(), version) {
            self.changes += 1;
            out.push(Effect::PersistGroups);
        }
    }
}
