//! The state that a broker saves for each consumer group and topic besides the committed offsets, such as the ranges of
//! missed messages. That state is the group's *account*: see [`StoredAccounts`].

use std::collections::BTreeMap;

use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize};

use super::config_files::ConfigFile;
use super::misses::Miss;
use super::{ConsumerOffsetSerializeWrapper, DataVersion};
use crate::env::Millis;
use crate::proto::pages::Paged;
use crate::proto::remoting::requests::TableOptions;

/// Accounts by `topic@group`.
pub(crate) type AccountTable = BTreeMap<String, StoredAccounts>;

/// The state of one group in one topic, besides its offsets. Each map is keyed by queue id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct StoredAccounts {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub provisional: BTreeMap<i32, Provisional>,
    /// The offset from which offsets may have been reused, until the group has pulled again.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub reused: BTreeMap<i32, i64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub broadcast: BTreeMap<i32, BroadcastReuse>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub missed: BTreeMap<i32, Vec<Miss>>,
}

/// Marks a position that no member has committed, in a group whose members choose their first offsets themselves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Provisional {
    /// The group must receive all messages from this offset on.
    pub owed_from: i64,
    /// A member has pulled the queue, and the position follows the pulls.
    pub is_pulled: bool,
}

/// Reused offsets in a queue of a broadcasting group, whose members keep their offsets in files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct BroadcastReuse {
    pub from: i64,
    /// When the offsets were marked as reused, by the wall clock.
    pub time: Millis,
    /// The highest offset of the lost messages that a member has brought. Java's clients lower no offset in their files.
    pub brought: i64,
    /// A hash of the lasting part of the client id, for each member that has pulled since, at `brought` or above.
    pub followers: Vec<u32>,
}

/// Entries of the table of offsets, by `topic@group`.
pub(crate) type OffsetEntries = BTreeMap<String, OffsetEntry>;

/// All that [`StoredOffsets`] has of one group in one topic. It is empty if they were deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct OffsetEntry {
    /// The committed offsets, by queue id.
    pub offsets: BTreeMap<i32, i64>,
    /// The targets of pending resets, by queue id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub resets: BTreeMap<i32, i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accounts: Option<StoredAccounts>,
}

/// `consumerOffset.json`: a [`ConsumerOffsetSerializeWrapper`] with two more keys, which other brokers ignore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "Fields")]
pub(crate) struct StoredOffsets {
    pub offsets: ConsumerOffsetSerializeWrapper,
    pub accounts: AccountTable,
    /// A slave or a backup has written the file, so consumers may have read more of the log than this store holds.
    pub is_copy: bool,
}

impl StoredOffsets {
    /// Replaces the entry `topic@group`.
    pub(crate) fn put(&mut self, key: String, OffsetEntry { offsets, resets, accounts }: OffsetEntry) {
        for (table, queues) in [(&mut self.offsets.offset_table, offsets), (&mut self.offsets.reset_table, resets)] {
            table.remove(&key);
            if !queues.is_empty() {
                table.insert(key.clone(), queues);
            }
        }
        self.accounts.remove(&key);
        self.accounts.extend(accounts.map(|accounts| (key, accounts)));
    }
}

/// [`StoredOffsets`] as it is read: one JSON object.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Fields {
    account_table: AccountTable,
    data_version: Option<DataVersion>,
    group_topic_map: Option<BTreeMap<String, Vec<String>>>,
    is_copy: bool,
    offset_table: BTreeMap<String, BTreeMap<i32, i64>>,
    reset_table: BTreeMap<String, BTreeMap<i32, i64>>,
}

impl From<Fields> for StoredOffsets {
    fn from(fields: Fields) -> StoredOffsets {
        let Fields { account_table, data_version, group_topic_map, is_copy, offset_table, reset_table } = fields;
        let offsets = ConsumerOffsetSerializeWrapper { data_version, group_topic_map, offset_table, reset_table };
        StoredOffsets { offsets, accounts: account_table, is_copy }
    }
}

impl Serialize for StoredOffsets {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let ConsumerOffsetSerializeWrapper { data_version, group_topic_map, offset_table, reset_table } = &self.offsets;
        let mut object = serializer.serialize_struct("StoredOffsets", 6)?;
        if !self.accounts.is_empty() {
            object.serialize_field("accountTable", &self.accounts)?;
        }
        object.serialize_field("dataVersion", data_version)?;
        object.serialize_field("groupTopicMap", group_topic_map)?;
        if self.is_copy {
            object.serialize_field("isCopy", &true)?;
        }
        object.serialize_field("offsetTable", offset_table)?;
        if !reset_table.is_empty() {
            object.serialize_field("resetTable", reset_table)?;
        }
        object.end()
    }
}

impl ConfigFile for StoredOffsets {
    const NAME: &'static str = ConsumerOffsetSerializeWrapper::NAME;
}

impl Paged for StoredOffsets {
    fn options() -> TableOptions {
        TableOptions { with_accounts: true, ..TableOptions::default() }
    }

    fn append(&mut self, page: Self) {
        self.offsets.append(page.offsets);
        self.accounts.extend(page.accounts);
    }
}
