//! Replicates the consumer group table under automatic failover, where a slave mirrors its master's exactly.

use super::GroupTable;
use crate::broker::table_copy::{Delta, GroupEntry};
use crate::broker::Effect;
use crate::proto::body::{SubscriptionGroupConfig, SubscriptionGroupWrapper};

impl GroupTable {
    /// For a slave that has the first `seen` of the recent changes; `None` if that is too long ago.
    pub(crate) fn delta(&self, seen: u64) -> Option<Delta<GroupEntry>> {
        let mut delta = Delta { version: self.version, put: Vec::new(), removed: Vec::new() };
        for name in self.recent.since(seen)? {
            match self.groups.get(name) {
                Some(group) => {
                    delta.put.push(GroupEntry { config: group.config.clone(), forbidden: group.forbidden.clone() });
                }
                None => delta.removed.push(name.to_string()),
            }
        }
        Some(delta)
    }

    /// What makes this table equal to the master's, whatever their versions are.
    pub(crate) fn delta_to(&self, master: SubscriptionGroupWrapper) -> Delta<GroupEntry> {
        let SubscriptionGroupWrapper { data_version, subscription_group_table, mut forbidden_table } = master;
        let gone = self.groups.keys().filter(|name| !subscription_group_table.contains_key(&***name));
        let removed = gone.map(|name| name.to_string()).collect();
        let put = subscription_group_table.into_iter().map(|(name, config)| GroupEntry {
            forbidden: forbidden_table.remove(&name).unwrap_or_default(),
            config: SubscriptionGroupConfig { group_name: name, ..config },
        });
        Delta { version: data_version, put: put.collect(), removed }
    }

    /// Takes changes of the elected master.
    pub(crate) fn mirror(&mut self, Delta { version, put, removed }: Delta<GroupEntry>, out: &mut Vec<Effect>) {
        let before = (self.recent.count(), std::mem::replace(&mut self.version, version));
        for GroupEntry { config, forbidden } in put {
            let own = self.groups.get(config.group_name.as_str());
            if own.is_none_or(|own| own.config != config || own.forbidden != forbidden) {
                self.put(config, forbidden);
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
