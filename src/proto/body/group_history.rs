//! What a broker remembers of a consumer group besides its settings: where it began in each topic, and since when it is idle.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::config_files::ConfigFile;
use super::{DataVersion, SubscriptionGroupConfig, SubscriptionGroupWrapper};
use crate::env::Millis;
use crate::proto::pages::Paged;
use crate::proto::remoting::requests::TableOptions;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct GroupHistory {
    /// Where the group began, by topic.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub starts: BTreeMap<String, GroupStart>,
    /// When the group was last used, by the wall clock. Absent while it is in use.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idle_since: Option<Millis>,
    /// The broker has created the group, and nobody has set its settings since.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_implicit: bool,
}

/// The beginning of a consumer group in a topic, at one replica group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct GroupStart {
    /// The group must receive every message that was stored after this time.
    pub time: Millis,
    /// The end of the confirmed log when this replica group learnt of the beginning. The group must receive all later
    /// messages, regardless of their store times.
    pub log_end: u64,
    /// The group must also receive all messages of each queue that was young at `log_end`. A queue is young while its
    /// first message is still stored and recent.
    pub with_young: bool,
    /// No other group had a position in the topic, so every queue counts as young.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_topics_first: bool,
    pub readers: Readers,
    /// The start waits for its topic to be created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletion: Option<TopicDeletion>,
    /// The members say that they begin with the oldest message.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_from_oldest: bool,
    /// The group had no position in the topic before, so its first offsets follow from this start.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_first: bool,
    /// The log's store times were far ahead of the clock, so only `log_end` tells which messages came later.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ignores_store_times: bool,
}

impl GroupStart {
    /// Whether the members named no start at all, as only pull consumers do.
    pub(crate) fn is_of_pull_consumers(&self) -> bool {
        self.readers == Readers::Choosing && self.with_young && !self.is_from_oldest
    }
}

/// The current [`GroupStart`] of one group in one topic, as it is written to the journal and sent to slaves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct StartChange {
    pub group: String,
    pub topic: String,
    pub start: Option<GroupStart>,
}

impl StartChange {
    /// Separates the topic from the group in a change's key. It is not `@`, because Apache's broker stores group names
    /// that contain one.
    pub(crate) const SEPARATOR: char = '\n';
}

/// How a group's members find their first offsets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Readers {
    /// The broker decides the first offsets.
    #[default]
    Told,
    /// The members choose by a policy that the broker does not know, and may want earlier messages.
    Choosing,
    /// Each member keeps its own offsets.
    Broadcasting,
}

/// The topic was deleted after the group had begun in it, or did not exist when the group subscribed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct TopicDeletion {
    pub time: Millis,
    /// Members may still hold offsets of deleted queues.
    pub is_outlived: bool,
}

/// `subscriptionGroup.json`: a [`SubscriptionGroupWrapper`] with one more table, which other brokers ignore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct StoredGroups {
    pub data_version: DataVersion,
    pub forbidden_table: BTreeMap<String, BTreeMap<String, i32>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub history_table: BTreeMap<String, GroupHistory>,
    pub subscription_group_table: BTreeMap<String, SubscriptionGroupConfig>,
}

/// One group's entries in the tables of [`StoredGroups`].
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct GroupEntry {
    pub config: SubscriptionGroupConfig,
    /// The topics that the group may not read.
    pub forbidden: BTreeMap<String, i32>,
    #[serde(default)]
    pub history: GroupHistory,
}

impl StoredGroups {
    pub(crate) fn insert(&mut self, GroupEntry { config, forbidden, history }: GroupEntry) {
        let name = config.group_name.clone();
        if !forbidden.is_empty() {
            self.forbidden_table.insert(name.clone(), forbidden);
        }
        if history != GroupHistory::default() {
            self.history_table.insert(name.clone(), history);
        }
        self.subscription_group_table.insert(name, config);
    }

    pub(crate) fn change_start(&mut self, StartChange { group, topic, start }: StartChange) {
        match start {
            Some(start) => {
                self.history_table.entry(group).or_default().starts.insert(topic, start);
            }
            None => {
                if let Some(history) = self.history_table.get_mut(&group) {
                    history.starts.remove(&topic);
                }
            }
        }
    }

    pub(crate) fn remove(&mut self, group: &str) {
        self.forbidden_table.remove(group);
        self.history_table.remove(group);
        self.subscription_group_table.remove(group);
    }

    /// Splits the tables into one entry per group. The table's key overrides the group name in the settings.
    pub(crate) fn into_entries(self) -> impl Iterator<Item = GroupEntry> {
        let StoredGroups { mut forbidden_table, mut history_table, subscription_group_table, .. } = self;
        subscription_group_table.into_iter().filter(|(name, _)| !name.is_empty()).map(move |(name, config)| {
            GroupEntry {
                forbidden: forbidden_table.remove(&name).unwrap_or_default(),
                history: history_table.remove(&name).unwrap_or_default(),
                config: SubscriptionGroupConfig { group_name: name, ..config },
            }
        })
    }

    pub(crate) fn without_history(self) -> SubscriptionGroupWrapper {
        let StoredGroups { data_version, forbidden_table, subscription_group_table, .. } = self;
        SubscriptionGroupWrapper { data_version, forbidden_table, subscription_group_table }
    }
}

impl From<SubscriptionGroupWrapper> for StoredGroups {
    fn from(groups: SubscriptionGroupWrapper) -> StoredGroups {
        let SubscriptionGroupWrapper { data_version, forbidden_table, subscription_group_table } = groups;
        StoredGroups { data_version, forbidden_table, history_table: BTreeMap::new(), subscription_group_table }
    }
}

impl ConfigFile for StoredGroups {
    const NAME: &'static str = SubscriptionGroupWrapper::NAME;
}

impl Paged for StoredGroups {
    fn options() -> TableOptions {
        TableOptions { with_history: true, ..TableOptions::default() }
    }

    fn append(&mut self, page: Self) {
        self.forbidden_table.extend(page.forbidden_table);
        self.history_table.extend(page.history_table);
        self.subscription_group_table.extend(page.subscription_group_table);
    }
}
