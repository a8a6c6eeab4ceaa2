//! How topics and subscription groups are written to their journals.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::journal::Journaled;
use crate::broker::groups::GroupTable;
use crate::broker::topics::TopicTable;
use crate::env::Canary;
use crate::proto::body::{
    from_slice, to_vec, DataVersion, SubscriptionGroupConfig, SubscriptionGroupWrapper, TopicConfigSerializeWrapper,
};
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

/// One group in the journal: its entries in both tables of `subscriptionGroup.json`.
#[derive(Deserialize, Serialize)]
struct GroupEntry {
    config: SubscriptionGroupConfig,
    forbidden: BTreeMap<String, i32>,
}

impl Journaled for GroupTable {
    type Content = SubscriptionGroupWrapper;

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
        let table = self.snapshot();
        Box::new(|| table)
    }

    fn encode_changes(&self, seen: u64) -> Option<Vec<Change>> {
        let entry = |name: &str| {
            let group = self.get(name)?;
            Some(to_vec(&GroupEntry { config: group.config().clone(), forbidden: group.forbidden().clone() }))
        };
        Some(self.recent_changes().since(seen)?.into_iter().map(|name| (name.to_string(), entry(name))).collect())
    }

    fn replay(content: &mut Self::Content, (name, entry): Change) -> Result<()> {
        content.subscription_group_table.remove(&name);
        content.forbidden_table.remove(&name);
        if let Some(entry) = entry {
            let GroupEntry { config, forbidden } = from_slice(&entry)?;
            if !forbidden.is_empty() {
                content.forbidden_table.insert(name.clone(), forbidden);
            }
            content.subscription_group_table.insert(name, config);
        }
        Ok(())
    }

    fn set_data_version(content: &mut Self::Content, version: DataVersion) {
        content.data_version = version;
    }
}
