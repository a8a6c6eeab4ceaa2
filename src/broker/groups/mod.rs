//! The table of consumer groups and their settings (`subscriptionGroup.json`).

mod idle;
mod member;
mod size;
pub(crate) mod start;
mod starts;

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use crate::env::Millis;
use crate::proto::body::group_history::{GroupEntry, GroupHistory, StoredGroups};
use crate::proto::body::{DataVersion, SubscriptionGroupConfig, SubscriptionGroupWrapper, permission};
use crate::proto::message::{names, system};
use crate::proto::pages::{NumberedPage, page_of};

use self::idle::LastUse;
use self::starts::Starts;
use super::attributes::{STORED_GROUP_ATTRIBUTES, alter};
use super::changes::Changes;
use super::directory::Directory;
use super::metadata_sync::{Table, take_over};
use super::role::Role;
use super::throttle::Limit;
use super::{BrokerError, Effect};

/// An immutable snapshot of one consumer group, which request handlers read without a lock. A change publishes a new
/// one.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupView {
    name: Arc<str>,
    config: SubscriptionGroupConfig,
    /// The group's denied permission bits, by topic.
    forbidden: BTreeMap<String, i32>,
    /// Without the starts, which the table keeps.
    history: GroupHistory,
    last_use: LastUse,
    /// The pause and the rate in `config`.
    limit: Limit,
}

impl GroupView {
    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    pub fn config(&self) -> &SubscriptionGroupConfig {
        &self.config
    }

    /// Whether the group may consume at all.
    pub fn consume_enabled(&self) -> bool {
        self.config.consume_enable
    }

    /// Whether the group is paused, and its rate.
    #[inline]
    pub(crate) fn limit(&self) -> Limit {
        self.limit
    }

    /// Whether the group may consume in broadcasting mode.
    pub fn broadcast_enabled(&self) -> bool {
        self.config.consume_broadcast_enable
    }

    /// Whether the members get NOTIFY_CONSUMER_IDS_CHANGED when the group changes.
    pub fn notifies(&self) -> bool {
        self.config.notify_consumer_ids_changed_enable
    }

    /// The number of queues of the group's retry topic. With 0 or less, the group has no retries.
    pub fn retry_queues(&self) -> i32 {
        self.config.retry_queue_nums
    }

    /// The most retries of a message before it is dead-lettered.
    pub fn retry_max_times(&self) -> i32 {
        self.config.retry_max_times
    }

    /// The group's `priority.factor`: the percentage of POP requests that read a topic's queues in priority order.
    pub(crate) fn priority_factor(&self) -> u64 {
        self.config.attributes.get("priority.factor").and_then(|factor| factor.parse().ok()).unwrap_or(100)
    }

    /// The broker id that the group's members should pull from.
    pub fn broker_id(&self) -> i64 {
        self.config.broker_id
    }

    /// The broker id for members that are far behind.
    pub fn which_broker_when_slow(&self) -> i64 {
        self.config.which_broker_when_consume_slowly
    }

    /// The group's entry in `forbiddenTable`: the denied permission bits, by topic.
    pub(crate) fn forbidden(&self) -> &BTreeMap<String, i32> {
        &self.forbidden
    }

    /// The group's entry without its starts.
    fn entry(&self) -> GroupEntry {
        GroupEntry { config: self.config.clone(), forbidden: self.forbidden.clone(), history: self.history.clone() }
    }

    /// Whether the group is forbidden to read `topic`.
    pub fn is_read_forbidden(&self, topic: &str) -> bool {
        self.forbidden.get(topic).is_some_and(|bits| bits & permission::READ != 0)
    }
}

/// The broker's settings for consumer groups.
#[derive(Clone, Copy, Debug)]
pub struct GroupRules {
    /// Create a group at its first heartbeat, pull or send-back.
    pub auto_create: bool,
    /// The maximum number of groups.
    pub groups_max: usize,
}

/// The broker's consumer groups. In its methods, `wall` is the timestamp for the data version.
#[derive(Debug)]
pub struct GroupTable {
    rules: GroupRules,
    groups: BTreeMap<Arc<str>, Arc<GroupView>>,
    starts: Starts,
    version: DataVersion,
    directory: Arc<Directory<GroupView>>,
    changes: u64,
    /// The names of the recently changed groups, for incremental saves and replication.
    recent: Changes,
    /// On a slave: the master's groups at the last synchronization.
    followed: Option<Table<GroupView>>,
    role: Role,
}

impl GroupTable {
    /// Builds the table from `subscriptionGroup.json`, and adds any missing built-in groups.
    #[cfg(feature = "internals")]
    pub fn new(rules: GroupRules, loaded: SubscriptionGroupWrapper, wall: Millis, out: &mut Vec<Effect>) -> GroupTable {
        GroupTable::load(rules, loaded.into(), wall, out)
    }

    /// Builds the table from `subscriptionGroup.json`, with the built-in groups, and each group's start positions and
    /// idle time.
    pub(crate) fn load(rules: GroupRules, loaded: StoredGroups, wall: Millis, out: &mut Vec<Effect>) -> GroupTable {
        let mut table = GroupTable {
            rules,
            groups: BTreeMap::new(),
            starts: Starts::default(),
            version: loaded.data_version,
            directory: Arc::default(),
            changes: 0,
            recent: Changes::default(),
            followed: None,
            role: Role::master(),
        };
        for entry in loaded.into_entries() {
            let group = table.put_entry(entry);
            table.warn_if_too_large(&group);
        }
        let missing: Vec<&str> =
            system::BOOT_GROUPS.into_iter().filter(|group| !table.groups.contains_key(*group)).collect();
        for group in &missing {
            table.put(SubscriptionGroupConfig::new(*group), BTreeMap::new());
        }
        if !missing.is_empty() {
            table.changed(wall, out);
        }
        table
    }

    /// Sets the broker's role: master or slave.
    pub fn with_role(self, role: Role) -> GroupTable {
        GroupTable { role, ..self }
    }

    /// Raises the table's data version when this slave becomes the master, so that it counts as newer than any table of
    /// the old master; see [`DataVersion::promote`].
    pub fn promote(&mut self) {
        self.version.promote();
    }

    /// Sets the `stateVersion` of the table's data version. Under automatic failover, a promotion sets it to the new
    /// master's epoch.
    pub(crate) fn set_state_version(&mut self, state_version: i64) {
        self.version.state_version = state_version;
    }

    /// The directory in which sessions look up groups. Every change is published there.
    pub fn directory(&self) -> &Arc<Directory<GroupView>> {
        &self.directory
    }

    /// Applies changed broker settings.
    pub fn set_rules(&mut self, rules: GroupRules) {
        self.rules = rules;
    }

    pub fn get(&self, group: &str) -> Option<&Arc<GroupView>> {
        self.groups.get(group)
    }

    /// All groups, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<GroupView>> {
        self.groups.values()
    }

    /// Returns the group, creating it if it is missing and the settings and its name allow that.
    pub fn find_or_create(&mut self, group: &str, wall: Millis, out: &mut Vec<Effect>) -> Option<Arc<GroupView>> {
        if let Some(found) = self.groups.get(group) {
            return Some(found.clone());
        }
        let may_create = self.rules.auto_create || system::is_system_group(group);
        if !may_create || names::validate_group(group).is_err() || self.groups.len() >= self.rules.groups_max {
            return None;
        }
        let history = GroupHistory { is_implicit: !system::is_system_group(group), ..GroupHistory::default() };
        let config = SubscriptionGroupConfig::new(group);
        let created = self.put_row(GroupEntry { config, forbidden: BTreeMap::new(), history });
        self.changed(wall, out);
        Some(created)
    }

    /// Takes another master's settings for a group that is missing here, or whose settings nobody has set.
    pub(crate) fn adopt(&mut self, config: SubscriptionGroupConfig, wall: Millis, out: &mut Vec<Effect>) {
        let mut entry = match self.groups.get(config.group_name.as_str()) {
            Some(view) if view.history.is_implicit => GroupEntry { config, ..view.entry() },
            None if self.groups.len() < self.rules.groups_max => {
                GroupEntry { config, forbidden: BTreeMap::new(), history: GroupHistory::default() }
            }
            _ => return,
        };
        crate::sometimes!("a new master took over a group's pause or rate");
        entry.history.is_implicit = false;
        self.put_row(entry);
        self.changed(wall, out);
    }

    /// Makes a group orderly, unless somebody has decided against that.
    pub(crate) fn make_orderly(&mut self, group: &str, wall: Millis, out: &mut Vec<Effect>) {
        let is_undecided = |view: &&Arc<GroupView>| view.config.orderly().is_none() && !system::is_system_group(group);
        let Some(view) = self.groups.get(group).filter(is_undecided) else { return };
        crate::sometimes!("a group became orderly in an ordered topic");
        let mut entry = view.entry();
        entry.config.set_orderly(true);
        entry.history.is_implicit = false;
        self.put_row(entry);
        self.changed(wall, out);
    }

    /// Handles UPDATE_AND_CREATE_SUBSCRIPTIONGROUP and its list form: all updates take effect or none does. Each
    /// config's attributes are changes, `+key` or `-key`. (RocketMQ 5.3.2 stores any name. A name that would be
    /// ambiguous in a key of `consumerOffset.json` is refused here, as in RocketMQ's later versions.)
    pub fn update(
        &mut self,
        requested: Vec<SubscriptionGroupConfig>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<(), BrokerError> {
        requested.iter().try_for_each(|config| self.check_retries(config))?;
        self.update_within(size::SETTINGS_BYTES_MAX, requested, wall, out)
    }

    /// Refuses a negative number of retries or of retry queues, which would act as 0. A number that is stored already
    /// passes, so that the group's other settings can be changed.
    fn check_retries(&self, config: &SubscriptionGroupConfig) -> Result<(), BrokerError> {
        let stored = self.groups.get(config.group_name.as_str()).map(|found| &found.config);
        for (key, value, stored) in [
            ("retryMaxTimes", config.retry_max_times, stored.map(|it| it.retry_max_times)),
            ("retryQueueNums", config.retry_queue_nums, stored.map(|it| it.retry_queue_nums)),
        ] {
            if value < 0 && stored != Some(value) {
                return Err(BrokerError::GroupConfig { what: format!("{key} must be at least 0, not {value}") });
            }
        }
        Ok(())
    }

    /// Like [`GroupTable::update`] for settings copied from another master, but without the size limit: an earlier
    /// release may have stored larger ones.
    pub(crate) fn copy(
        &mut self,
        theirs: SubscriptionGroupConfig,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<(), BrokerError> {
        self.update_within(usize::MAX, vec![theirs], wall, out)
    }

    fn update_within(
        &mut self,
        bytes_max: usize,
        requested: Vec<SubscriptionGroupConfig>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<(), BrokerError> {
        let mut new = Vec::new();
        for config in requested {
            let current = self.groups.get(config.group_name.as_str());
            if current.is_none() {
                names::validate_group(&config.group_name)?;
            }
            let attributes =
                alter(&STORED_GROUP_ATTRIBUTES, current.map(|found| &found.config.attributes), &config.attributes)
                    .map_err(|error| BrokerError::GroupConfig { what: error.to_string() })?;
            let config = SubscriptionGroupConfig { attributes, ..config };
            size::check_settings(&config, current.map(|found| &found.config), bytes_max)?;
            super::lite::check_attributes(&config)?;
            if current.is_none_or(|found| found.config.attributes != config.attributes) {
                start::check_policy(&config, wall)?;
            }
            if current.is_none_or(|found| found.config != config || found.history.is_implicit) {
                new.push(config);
            }
        }
        let added = new.iter().filter(|config| !self.groups.contains_key(config.group_name.as_str())).count();
        let limit = self.rules.groups_max;
        if self.groups.len() + added > limit {
            return Err(BrokerError::TableFull { what: "groups", setting: "groupsMax", limit });
        }
        if !new.is_empty() {
            for config in new {
                let forbidden = self
                    .groups
                    .get(config.group_name.as_str())
                    .map(|found| found.forbidden.clone())
                    .unwrap_or_default();
                let history = self.groups.get(config.group_name.as_str()).map(|found| found.history.clone());
                let history = GroupHistory { is_implicit: false, ..history.unwrap_or_default() };
                self.put_row(GroupEntry { config, forbidden, history });
            }
            self.changed(wall, out);
        }
        Ok(())
    }

    /// Handles DELETE_SUBSCRIPTIONGROUP, and with `clean_offsets` deletes the group's offsets too. A missing group is
    /// not an error.
    pub fn delete(&mut self, group: &str, clean_offsets: bool, wall: Millis, out: &mut Vec<Effect>) {
        if self.groups.contains_key(group) {
            self.withdraw(group);
            self.changed(wall, out);
        }
        if clean_offsets {
            out.push(Effect::ForgetGroupOffsets { group: group.into() });
        }
    }

    /// Handles UPDATE_AND_GET_GROUP_FORBIDDEN: sets whether the group may read the topic if `readable` is given, and
    /// returns the resulting value.
    pub fn set_readable(
        &mut self,
        group: &str,
        topic: &str,
        readable: Option<bool>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<bool, BrokerError> {
        let found = self.groups.get(group).cloned();
        let Some(found) = found else {
            return Err(BrokerError::GroupConfigMissing { group: group.to_owned() });
        };
        let now = !found.is_read_forbidden(topic);
        let Some(requested) = readable.filter(|requested| *requested != now) else { return Ok(now) };
        if !requested && found.forbidden.len() >= size::TOPICS_MAX {
            let what = format!("group {group} is at its limit of {} topics that it may not read", size::TOPICS_MAX);
            return Err(BrokerError::GroupConfig { what });
        }
        let mut forbidden = found.forbidden.clone();
        let bits = forbidden.get(topic).copied().unwrap_or(0);
        let bits = if requested { bits & !permission::READ } else { bits | permission::READ };
        match bits {
            0 => forbidden.remove(topic),
            _ => forbidden.insert(topic.to_owned(), bits),
        };
        self.put(found.config.clone(), forbidden);
        self.changed(wall, out);
        Ok(requested)
    }

    /// The number of changes to the table so far.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    pub(crate) fn recent_changes(&self) -> &Changes {
        &self.recent
    }

    /// The number of groups and starts.
    pub(crate) fn count(&self) -> usize {
        self.groups.len() + self.starts.len()
    }

    /// A group's entry with its starts.
    pub(crate) fn entry_of(&self, group: &GroupView) -> GroupEntry {
        let mut entry = group.entry();
        entry.history.starts = self.starts.of(&group.name).cloned().unwrap_or_default();
        entry
    }

    pub(crate) fn version(&self) -> DataVersion {
        self.version
    }

    /// At a slave, merges in the master's groups with their histories, and returns the names of those removed. `anew`
    /// means that the master is a different process than at the last call; see
    /// [`metadata_sync`](super::metadata_sync).
    pub(crate) fn follow(&mut self, master: StoredGroups, anew: bool, out: &mut Vec<Effect>) -> Vec<Arc<str>> {
        let data_version = master.data_version;
        let mut new = Table::new();
        let mut starts = Vec::new();
        for mut entry in master.into_entries() {
            let of_group = std::mem::take(&mut entry.history.starts);
            let view = Arc::new(view(entry));
            starts.push((Arc::clone(&view.name), of_group));
            new.insert(Arc::clone(&view.name), view);
        }
        let before = self.followed.take().filter(|_| !anew);
        let taken = take_over((&self.groups, &self.version), before.as_ref(), (&new, &data_version));
        let mut changed = !taken.put.is_empty() || !taken.remove.is_empty();
        for group in taken.put {
            self.publish(group);
        }
        for name in &taken.remove {
            self.withdraw(name);
        }
        for (name, starts) in starts {
            let is_same = self.starts.of(&name).map_or(starts.is_empty(), |own| *own == starts);
            if !is_same && self.groups.contains_key(&name) {
                self.starts.replace(&name, starts);
                self.recent.add(name, self.count());
                changed = true;
            }
        }
        if taken.whole && self.version != data_version || changed {
            self.changes += 1;
            self.version = if taken.whole { data_version } else { self.version };
            out.push(Effect::PersistGroups);
        }
        self.followed = Some(new);
        taken.remove
    }

    /// The table with its data version, for GET_ALL_SUBSCRIPTIONGROUP_CONFIG.
    pub fn snapshot(&self) -> SubscriptionGroupWrapper {
        self.stored().without_history()
    }

    /// The table with its data version and the groups' histories, for `subscriptionGroup.json`.
    pub(crate) fn stored(&self) -> StoredGroups {
        self.stored_of(self.groups.values())
    }

    /// One of RocketMQ's pages of the snapshot, and the number of all groups.
    pub(crate) fn numbered_page(&self, page: NumberedPage) -> (SubscriptionGroupWrapper, usize) {
        let rows = page.rows_of(self.groups.values(), |group| group.name.len() + self.row_bytes(group));
        (self.stored_of(rows.into_iter()).without_history(), self.groups.len())
    }

    /// The sorted names from `first` to `last`, or to the end.
    pub(crate) fn names_between(&self, first: &str, last: Option<&str>) -> Vec<Arc<str>> {
        let names = self.groups.range::<str, _>((Included(first), Unbounded)).map(|(name, _)| name);
        names.take_while(|name| last.is_none_or(|last| &***name <= last)).cloned().collect()
    }

    /// One page of the table with the groups' histories, and the key to continue after, unless it is the last page; see
    /// [`pages`](crate::proto::pages).
    pub(crate) fn page(&self, after: Option<&str>, bytes: usize) -> (StoredGroups, Option<String>) {
        self.page_from(&self.groups, after, bytes)
    }

    /// The groups that auto-creation would not produce with their present settings, so that they have to be created
    /// explicitly at each broker.
    pub(crate) fn declared(&self) -> Table<GroupView> {
        let is_automatic =
            |group: &GroupView| self.rules.auto_create && group.config == SubscriptionGroupConfig::new(&*group.name);
        let declared =
            self.groups.iter().filter(|(name, group)| !system::is_system_group(name) && !is_automatic(group));
        declared.map(|(name, group)| (name.clone(), group.clone())).collect()
    }

    /// Like [`GroupTable::page`], but pages through `groups`, a subset of the table.
    pub(crate) fn page_from(
        &self,
        groups: &Table<GroupView>,
        after: Option<&str>,
        bytes: usize,
    ) -> (StoredGroups, Option<String>) {
        let (page, next) = page_of(groups, (after, bytes), |group| self.row_bytes(group));
        (self.stored_of(page.into_iter().map(|(_, group)| group)), next)
    }

    fn stored_of<'a>(&self, groups: impl Iterator<Item = &'a Arc<GroupView>>) -> StoredGroups {
        let mut stored = StoredGroups { data_version: self.version, ..StoredGroups::default() };
        groups.for_each(|group| stored.insert(self.entry_of(group)));
        stored
    }

    /// At a master, changes a group's idle time. The data version stays, because it covers only the settings.
    fn change_history(&mut self, group: &str, out: &mut Vec<Effect>, change: impl FnOnce(&mut GroupHistory)) {
        let Some(old) = self.groups.get(group).filter(|_| self.role.takes_writes()) else { return };
        let mut entry = old.entry();
        change(&mut entry.history);
        if entry.history != old.history {
            self.put_row(entry);
            self.changes += 1;
            out.push(Effect::PersistGroups);
        }
    }

    /// Stores a group's settings and forbidden topics, keeping its history.
    fn put(&mut self, config: SubscriptionGroupConfig, forbidden: BTreeMap<String, i32>) -> Arc<GroupView> {
        let history = self.groups.get(config.group_name.as_str()).map(|old| old.history.clone()).unwrap_or_default();
        self.put_row(GroupEntry { config, forbidden, history })
    }

    /// Stores a group with its starts.
    fn put_entry(&mut self, mut entry: GroupEntry) -> Arc<GroupView> {
        let starts = std::mem::take(&mut entry.history.starts);
        let group = self.put_row(entry);
        self.starts.replace(&group.name, starts);
        group
    }

    /// Stores a group's entry, which has no starts, and keeps those that the group has.
    fn put_row(&mut self, entry: GroupEntry) -> Arc<GroupView> {
        let last_use = self.groups.get(entry.config.group_name.as_str()).map(|old| old.last_use.clone());
        self.publish(Arc::new(GroupView { last_use: last_use.unwrap_or_default(), ..view(entry) }))
    }

    fn publish(&mut self, view: Arc<GroupView>) -> Arc<GroupView> {
        self.groups.insert(view.name.clone(), view.clone());
        self.directory.publish(view.name.clone(), view.clone());
        self.recent.add(view.name.clone(), self.count());
        view
    }

    fn withdraw(&mut self, name: &str) {
        self.groups.remove(name);
        self.starts.replace(&name.into(), BTreeMap::new());
        self.directory.withdraw(name);
        self.recent.add(name.into(), self.count());
    }

    fn changed(&mut self, wall: Millis, out: &mut Vec<Effect>) {
        self.changes += 1;
        // A slave's data version is copied from its master, so local changes do not advance it.
        if self.role.takes_writes() {
            self.version.next(wall);
        }
        out.push(Effect::PersistGroups);
    }
}

fn view(GroupEntry { config, forbidden, history }: GroupEntry) -> GroupView {
    let name = config.group_name.as_str().into();
    let limit = Limit::of(&config);
    GroupView { name, config, forbidden, history, last_use: LastUse::default(), limit }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::config_files::ConfigFile;

    const WALL: Millis = Millis(1_700_000_000_000);

    fn table(auto_create: bool) -> GroupTable {
        let rules = GroupRules { auto_create, groups_max: 20 };
        GroupTable::new(rules, SubscriptionGroupWrapper::default(), WALL, &mut Vec::new())
    }

    #[test]
    fn unknown_groups_are_made_if_settings_and_name_allow() {
        let mut open = table(true);
        let mut closed = table(false);
        let mut out = Vec::new();
        assert_eq!(open.find_or_create("g", WALL, &mut out).map(|group| group.retry_max_times()), Some(16));
        assert_eq!(out, [Effect::PersistGroups]);
        assert!(open.find_or_create("a b", WALL, &mut out).is_none());
        assert!(open.find_or_create(&"g".repeat(256), WALL, &mut out).is_none());
        assert!(closed.find_or_create("g", WALL, &mut out).is_none());
        assert!(closed.find_or_create("CID_RMQ_SYS_NEW", WALL, &mut out).is_some(), "the system's own are usable");
        assert!(closed.find_or_create("TOOLS_CONSUMER", WALL, &mut out).is_some());
        open.set_rules(GroupRules { auto_create: true, groups_max: 1 });
        assert!(open.find_or_create("h", WALL, &mut out).is_none());
    }

    #[test]
    fn a_group_is_declared_if_a_heartbeat_would_not_create_it_so() {
        let mut groups = table(true);
        let mut out = Vec::new();
        let billing = SubscriptionGroupConfig { retry_max_times: 3, ..SubscriptionGroupConfig::new("billing") };
        groups.update(vec![billing, SubscriptionGroupConfig::new("plain")], WALL, &mut out).unwrap();
        let declared = |groups: &GroupTable| ["billing", "plain"].map(|name| groups.declared().contains_key(name));
        assert_eq!((declared(&groups), groups.declared().len()), ([true, false], 1));
        groups.set_rules(GroupRules { auto_create: false, groups_max: 20 });
        assert_eq!(declared(&groups), [true, true]);
    }

    #[test]
    fn updates_are_all_or_none_and_equal_ones_cause_nothing() {
        let mut groups = table(true);
        let mut out = Vec::new();
        let requested = SubscriptionGroupConfig { retry_max_times: 3, ..SubscriptionGroupConfig::new("g") };
        assert_eq!(groups.update(vec![requested.clone()], WALL, &mut out), Ok(()));
        assert_eq!(groups.update(vec![requested.clone()], WALL, &mut out), Ok(()));
        assert_eq!(out, [Effect::PersistGroups]);
        let illegal = SubscriptionGroupConfig::new("a@b");
        let list = vec![SubscriptionGroupConfig::new("innocent"), illegal];
        assert_eq!(groups.update(list, WALL, &mut out).unwrap_err().code(), 29);
        assert!(groups.get("innocent").is_none());
        groups.delete("g", true, WALL, &mut out);
        assert_eq!(out[1..], [Effect::PersistGroups, Effect::ForgetGroupOffsets { group: "g".into() }]);
        assert!(groups.directory().get("g").is_none());
    }

    #[test]
    fn another_masters_pause_is_adopted_and_saved_unless_somebody_has_set_the_group_here() {
        let mut groups = table(true);
        groups.find_or_create("implicit", WALL, &mut Vec::new());
        groups.update(vec![SubscriptionGroupConfig::new("set")], WALL, &mut Vec::new()).unwrap();
        for (name, is_adopted) in [("missing", true), ("implicit", true), ("set", false)] {
            let mut paused = SubscriptionGroupConfig::new(name);
            paused.attributes.insert(crate::broker::throttle::PAUSED.into(), "true".into());
            let mut out = Vec::new();
            groups.adopt(paused, WALL, &mut out);
            assert_eq!(groups.get(name).unwrap().limit().is_paused, is_adopted, "{name}");
            assert_eq!(out.contains(&Effect::PersistGroups), is_adopted, "{name}");
        }
    }

    #[test]
    fn a_group_that_becomes_orderly_is_saved() {
        let mut groups = table(true);
        groups.find_or_create("g", WALL, &mut Vec::new());
        let mut out = Vec::new();
        groups.make_orderly("g", WALL, &mut out);
        assert!(groups.get("g").unwrap().config().consume_message_orderly);
        assert_eq!(out, [Effect::PersistGroups]);
    }

    #[test]
    fn a_group_can_be_kept_from_one_topic() {
        let mut groups = table(true);
        let mut out = Vec::new();
        assert_eq!(groups.set_readable("g", "t", Some(false), WALL, &mut out).unwrap_err().code(), 26);
        groups.find_or_create("g", WALL, &mut out);
        assert_eq!(groups.set_readable("g", "t", None, WALL, &mut out), Ok(true));
        assert_eq!(groups.set_readable("g", "t", Some(false), WALL, &mut out), Ok(false));
        assert!(groups.get("g").unwrap().is_read_forbidden("t") && !groups.get("g").unwrap().is_read_forbidden("u"));
        assert_eq!(groups.snapshot().forbidden_table["g"]["t"], 4);
        let again = GroupTable::new(groups.rules, groups.snapshot(), WALL, &mut out);
        assert!(again.get("g").unwrap().is_read_forbidden("t"));
        assert_eq!(groups.set_readable("g", "t", Some(true), WALL, &mut out), Ok(true));
        assert!(groups.snapshot().forbidden_table.is_empty());
    }

    #[test]
    fn a_slave_takes_over_its_masters_groups() {
        let mut master = table(true);
        let mut slave = table(true).with_role(Role::slave(1));
        let mut out = Vec::new();
        master.find_or_create("g", WALL, &mut out);
        master.set_readable("g", "t", Some(false), WALL, &mut out).unwrap();
        out.clear();
        slave.follow(master.snapshot().into(), true, &mut out);
        assert_eq!(out, [Effect::PersistGroups]);
        assert_eq!(slave.snapshot(), master.snapshot());
        slave.find_or_create("here", WALL, &mut out);
        master.delete("g", false, WALL, &mut out);
        slave.follow(master.snapshot().into(), false, &mut out);
        assert!(slave.directory().get("g").is_none() && slave.get("here").is_some());
        assert_eq!(slave.version, master.version);

        slave.promote();
        slave.set_state_version(master.version.state_version);
        slave.follow(master.snapshot().into(), true, &mut out);
        assert_eq!(slave.snapshot(), master.snapshot(), "also after its own promotion has failed");
    }

    #[test]
    fn the_file_of_an_apache_broker_is_read_and_kept() {
        let bytes = include_bytes!("../../../tests/vectors/store/captured/config/subscriptionGroup.json");
        let loaded = SubscriptionGroupWrapper::parse(bytes).unwrap();
        let mut out = Vec::new();
        let groups = GroupTable::new(GroupRules { auto_create: true, groups_max: 100 }, loaded.clone(), WALL, &mut out);
        assert_eq!(groups.snapshot(), loaded);
        assert_eq!(out, [], "all boot groups are there");
    }

    #[test]
    fn a_negative_number_of_retries_is_refused_unless_it_is_stored_already() {
        for negative in [
            SubscriptionGroupConfig { retry_max_times: -1, ..SubscriptionGroupConfig::new("g") },
            SubscriptionGroupConfig { retry_queue_nums: -1, ..SubscriptionGroupConfig::new("g") },
        ] {
            let mut groups = table(true);
            let out = &mut Vec::new();
            assert!(groups.update(vec![negative.clone()], WALL, out).is_err());
            groups.copy(negative.clone(), WALL, out).unwrap();
            let disabled = SubscriptionGroupConfig { consume_enable: false, ..negative };
            assert_eq!(groups.update(vec![disabled], WALL, out), Ok(()));
        }
    }

    #[test]
    fn a_range_of_names_includes_both_ends() {
        let mut groups = table(true);
        for name in ["a", "b", "c", "d"] {
            groups.find_or_create(name, WALL, &mut Vec::new());
        }
        assert_eq!([Some("c"), None].map(|last| groups.names_between("b", last).join(" ")), ["b c", "b c d"]);
    }
}
