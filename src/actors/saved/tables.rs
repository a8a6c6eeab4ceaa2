//! How topics and subscription groups are written to their journals.

use anyhow::Result;

use super::journal::Journaled;
use crate::broker::groups::GroupTable;
use crate::broker::topics::TopicTable;
use crate::env::Canary;
use crate::proto::body::group_history::{StartChange, StoredGroups};
use crate::proto::body::{DataVersion, TopicConfigSerializeWrapper, from_slice, to_vec};
use crate::store::config_journal::Change;

impl Journaled for TopicTable {
    type Content = TopicConfigSerializeWrapper;

    const JOURNAL_FROM: usize = 1024;
    const FORGETS: Canary = Canary::TopicChangesForgotten;

    fn entry_count(&self) -> usize {
        self.len()
    }

    fn change_count(&self) -> u64 {
        self.changes()
    }

    fn data_version(&self) -> DataVersion {
        self.version()
    }

    fn content(&self) -> Box<dyn FnOnce() -> Self::Content + Send> {
        let rows = self.rows();
        Box::new(|| rows.into_table())
    }

    fn encode_changes(&self, seen: u64) -> Option<Vec<Change>> {
        let changed = self.changes_since(seen)?.into_iter();
        Some(changed.map(|(name, config)| (name.to_string(), config.map(to_vec))).collect())
    }

    fn replay(content: &mut Self::Content, (name, config): Change) -> Result<()> {
        match config {
            Some(config) => content.topic_config_table.insert(name, from_slice(&config)?),
            None => content.topic_config_table.remove(&name),
        };
        Ok(())
    }

    fn set_data_version(content: &mut Self::Content, version: DataVersion) {
        content.data_version = version;
    }
}

impl Journaled for GroupTable {
    type Content = StoredGroups;

    const JOURNAL_FROM: usize = 256;
    const FORGETS: Canary = Canary::GroupChangesForgotten;

    fn entry_count(&self) -> usize {
        self.count()
    }

    fn change_count(&self) -> u64 {
        self.recent_changes().count()
    }

    fn data_version(&self) -> DataVersion {
        self.version()
    }

    fn content(&self) -> Box<dyn FnOnce() -> Self::Content + Send> {
        let table = self.stored();
        Box::new(|| table)
    }

    fn encode_changes(&self, seen: u64) -> Option<Vec<Change>> {
        let entry = |name: &str| match self.start_change(name) {
            Some(change) => Some(to_vec(&change)),
            None => Some(to_vec(&self.entry_of(self.get(name)?))),
        };
        Some(self.recent_changes().since(seen)?.into_iter().map(|name| (name.to_string(), entry(name))).collect())
    }

    fn replay(content: &mut Self::Content, (name, entry): Change) -> Result<()> {
        match entry {
            Some(change) if name.contains(StartChange::SEPARATOR) => content.change_start(from_slice(&change)?),
            Some(entry) => {
                content.remove(&name);
                content.insert(from_slice(&entry)?);
            }
            None => content.remove(&name),
        }
        Ok(())
    }

    fn set_data_version(content: &mut Self::Content, version: DataVersion) {
        content.data_version = version;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Millis;
    use crate::proto::body::SubscriptionGroupConfig;
    use crate::proto::body::group_history::{GroupEntry, GroupHistory};

    #[test]
    fn a_replayed_group_keeps_no_ban_and_no_idle_time_that_it_no_longer_has() {
        let config = SubscriptionGroupConfig::new("billing");
        let present = GroupEntry { config, forbidden: Default::default(), history: GroupHistory::default() };
        let mut earlier = present.clone();
        earlier.forbidden.insert("Orders".to_owned(), 4);
        earlier.history.idle_since = Some(Millis(1));

        let mut content = StoredGroups::default();
        for entry in [earlier, present] {
            <GroupTable as Journaled>::replay(&mut content, ("billing".to_owned(), Some(to_vec(&entry)))).unwrap();
        }
        assert!(content.subscription_group_table.contains_key("billing"));
        assert!(content.forbidden_table.is_empty());
        assert!(content.history_table.is_empty());
    }
}
