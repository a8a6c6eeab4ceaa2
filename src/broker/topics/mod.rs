//! The broker's topic table, which is saved in `topics.json`, registered with the NameServers, and read by sessions.
//!
//! Table and data version change together in one call, and a snapshot is taken in one call, so no registration carries
//! a new version with an old table or the reverse.

mod creators;
mod deletion;
mod follow;
mod member;
mod pause;
mod routed;
mod rows;
mod shared;
mod spelling;
mod unconfirmed;
#[cfg(test)]
mod tests;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::access::User;
use crate::env::Millis;
use crate::proto::body::{DataVersion, TopicConfig, TopicConfigSerializeWrapper, permission};
use crate::proto::message::names;
use crate::proto::message::system::{self, BootOptions};
use crate::proto::pages::{NumberedPage, json_len, page_of};

use super::attributes::{CREATOR, STORED_TOPIC_ATTRIBUTES, alter, unserved};
use super::changes::Changes;
use super::directory::Directory;
use super::metadata_sync::Table;
use super::role::Role;
use super::{BrokerError, Effect};

pub(crate) use routed::hide_switched_off;
pub(crate) use rows::Rows;
pub use view::{TopicView, deduplication_ms};

/// The most queues of a topic.
pub const QUEUES_MAX: i32 = 16_384;
/// The longest stored topic name, which leaves room for the retry topics of groups with long names.
const STORED_NAME_MAX: usize = 255;
/// How many retry, dead-letter and system topics may be created beyond `topicsMax`.
const GROUP_TOPICS_RESERVE: usize = 50_000;
/// All permission bits.
const PERMISSION_MAX: i32 = 15;

/// The broker's settings for topics.
#[derive(Clone, Copy, Debug)]
pub struct TopicRules {
    /// Create topics on the first send.
    pub auto_create: bool,
    /// Refuse requests that create or change system topics.
    pub validate_system: bool,
    /// The maximum number of topics.
    pub topics_max: usize,
}

/// A send to a topic that does not exist yet.
#[derive(Clone, Copy, Debug)]
pub struct FirstSend<'a> {
    pub topic: &'a str,
    /// The template topic, whose configuration the new topic inherits.
    pub default_topic: &'a str,
    /// The number of queues that the client requests.
    pub default_topic_queue_nums: i32,
    /// The topic's sysFlag: 1 if the producer is in unit mode.
    pub sys_flag: i32,
}

/// The broker's topics. In its methods, `wall` is the timestamp for the data version.
#[derive(Debug)]
pub struct TopicTable {
    rules: TopicRules,
    topics: BTreeMap<Arc<str>, Arc<TopicView>>,
    version: DataVersion,
    /// The system topics that this broker's settings create, such as those named after it and its cluster.
    own_system: BTreeSet<String>,
    directory: Arc<Directory<TopicView>>,
    changes: Changes,
    /// The number of changes that are saved on disk.
    saved: u64,
    /// The deleted topics whose queues have not been dropped yet. A new topic of such a name would lose its first
    /// messages with them.
    deleting: BTreeMap<Arc<str>, usize>,
    /// The `reserve.time` of the topics that have one, in ms.
    reserve_times: BTreeMap<Arc<str>, i64>,
    /// On a slave: the master's topics at the last synchronization.
    followed: Option<Table<TopicView>>,
    role: Role,
    unconfirmed: unconfirmed::Unconfirmed,
    shared: shared::Shared,
    creators: creators::Creators,
    /// See [`spelling`].
    is_case_ignored: bool,
}

/// Logs each unsupported attribute of a topic that was loaded from a file or copied from a master.
fn warn_of_unserved(topic: &TopicView) {
    for error in unserved(&topic.config().attributes) {
        tracing::warn!(topic = &**topic.name(), why = error.to_string(), "a topic has an unsupported attribute");
    }
}

impl TopicTable {
    /// Builds the table from `topics.json`, and adds any missing built-in topics.
    pub fn new(
        rules: TopicRules,
        boot: &BootOptions<'_>,
        loaded: TopicConfigSerializeWrapper,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> TopicTable {
        let mut table = TopicTable {
            rules,
            topics: BTreeMap::new(),
            version: loaded.data_version,
            own_system: BTreeSet::new(),
            directory: Arc::default(),
            changes: Changes::default(),
            saved: 0,
            deleting: BTreeMap::new(),
            reserve_times: BTreeMap::new(),
            followed: None,
            role: Role::master(),
            unconfirmed: unconfirmed::Unconfirmed::default(),
            shared: shared::Shared::default(),
            creators: creators::Creators::default(),
            is_case_ignored: false,
        };
        for (name, config) in loaded.topic_config_table {
            if name.len() <= STORED_NAME_MAX && !name.is_empty() {
                warn_of_unserved(&table.put(TopicConfig { topic_name: name, ..config }));
            }
        }
        table.saved = table.changes.count();
        if table.add_boot_topics(boot) {
            table.changed(wall, out);
        }
        table.shared.unseeded.clear();
        // Sends to the built-in topics need not wait for a save, because every start adds them again.
        table.unconfirmed = unconfirmed::Unconfirmed::default();
        table
    }

    /// Sets the broker's role: master or slave.
    pub fn with_role(self, role: Role) -> TopicTable {
        TopicTable { role, ..self }
    }

    /// Raises the state version in the table's data version when this slave becomes the master, so that its table
    /// counts as newer than any of the old master's; see [`DataVersion::promote`].
    pub fn promote(&mut self) {
        self.version.promote();
    }

    /// Sets `stateVersion` in the table's data version. Under automatic failover, a promotion sets it to the new
    /// master's epoch.
    pub(crate) fn set_state_version(&mut self, state_version: i64) {
        self.version.state_version = state_version;
    }

    /// The directory in which sessions look up topics. Every change is published there.
    pub fn directory(&self) -> &Arc<Directory<TopicView>> {
        &self.directory
    }

    /// Applies changed broker settings.
    pub fn set_rules(&mut self, rules: TopicRules) {
        self.rules = rules;
    }

    pub fn get(&self, topic: &str) -> Option<&Arc<TopicView>> {
        self.topics.get(topic)
    }

    /// All topics, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<TopicView>> {
        self.topics.values()
    }

    /// The `reserve.time` of each topic that has one, in ms.
    pub(crate) fn reserve_times(&self) -> &BTreeMap<Arc<str>, i64> {
        &self.reserve_times
    }

    pub fn len(&self) -> usize {
        self.topics.len()
    }

    #[cfg(feature = "internals")]
    pub fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    /// Whether the topic is a system topic, on every broker or because of this broker's settings.
    pub fn is_system(&self, topic: &str) -> bool {
        system::is_system_topic(topic) || self.own_system.contains(topic)
    }

    /// The table with its data version, for `topics.json`, registrations and GET_ALL_TOPIC_CONFIG.
    pub fn snapshot(&self) -> TopicConfigSerializeWrapper {
        self.rows().into_table()
    }

    /// One page of the snapshot, and the key to continue after, unless it is the last page; see
    /// [`pages`](crate::proto::pages).
    pub fn page(&self, after: Option<&str>, bytes: usize) -> (TopicConfigSerializeWrapper, Option<String>) {
        let (page, next) = page_of(&self.topics, (after, bytes), |topic| json_len(topic.config()));
        let page = page.into_iter().map(|(name, topic)| (name.to_string(), topic.config().clone()));
        (TopicConfigSerializeWrapper { data_version: self.version, topic_config_table: page.collect() }, next)
    }

    /// One of RocketMQ's pages of the snapshot, and the number of all topics.
    pub(crate) fn numbered_page(&self, page: NumberedPage) -> (TopicConfigSerializeWrapper, usize) {
        let rows = page.rows_of(self.topics.iter(), |(name, topic)| name.len() + json_len(topic.config()));
        let rows = rows.into_iter().map(|(name, topic)| (name.to_string(), topic.config().clone()));
        (TopicConfigSerializeWrapper { data_version: self.version, topic_config_table: rows.collect() }, self.len())
    }

    /// The number of topic changes and deletions so far.
    pub fn changes(&self) -> u64 {
        self.changes.count()
    }

    /// Like [`TopicTable::snapshot`], but only the topics changed after change number `seen`. `None` if those changes
    /// are not all remembered, or include a deletion, which only a whole table can express.
    #[cfg(test)]
    pub fn changed_since(&self, seen: u64) -> Option<TopicConfigSerializeWrapper> {
        let mut topic_config_table = BTreeMap::new();
        for name in self.changes.since(seen)? {
            topic_config_table.insert(name.to_string(), self.topics.get(name)?.config().clone());
        }
        Some(TopicConfigSerializeWrapper { data_version: self.version, topic_config_table })
    }

    /// The current configuration of each topic changed after change number `seen`, or `None` for a deleted one. Returns
    /// `None` if those changes are not all remembered.
    pub fn changes_since(&self, seen: u64) -> Option<Vec<(Arc<str>, Option<&TopicConfig>)>> {
        let config = |name: &Arc<str>| self.topics.get(name).map(|topic| topic.config());
        Some(self.changes.since(seen)?.into_iter().map(|name| (Arc::clone(name), config(name))).collect())
    }

    /// The version of the table as it is now.
    pub fn version(&self) -> DataVersion {
        self.version
    }

    /// Auto-creates a topic on its first send, from its template. A missing retry topic is created with one queue, even
    /// without a template.
    #[cfg(feature = "internals")]
    pub fn create_on_send(
        &mut self,
        send: FirstSend<'_>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<Arc<TopicView>, BrokerError> {
        self.create_on_send_of(None, send, wall, out)
    }

    /// Like [`TopicTable::create_on_send`], but records an ordinary `user` as the creator and checks its limit of
    /// topics.
    pub(crate) fn create_on_send_of(
        &mut self,
        user: Option<&User>,
        send: FirstSend<'_>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<Arc<TopicView>, BrokerError> {
        if self.awaits_deletion(send.topic) {
            return Err(BrokerError::TopicNotExist { topic: send.topic.to_owned() });
        }
        if let Some(topic) = self.topics.get(send.topic) {
            return Ok(topic.clone());
        }
        names::validate_topic(send.topic)?;
        if names::is_retry_topic(send.topic) || names::group_of_marks_topic(send.topic).is_some() {
            return self.ensure(send.topic, 1, false, send.sys_flag, wall, out);
        }
        // Auto-creation can be switched off only for the default template, TBW102; an operator may have created others.
        let open = self.rules.auto_create || send.default_topic != system::AUTO_CREATE_TOPIC;
        let template = self.topics.get(send.default_topic).filter(|template| open && template.is_template());
        let Some(template) = template else {
            return Err(BrokerError::TopicNotExist { topic: send.topic.to_owned() });
        };
        let queues = send.default_topic_queue_nums.min(template.write_queues()).max(1);
        let perm = template.config().perm & !permission::INHERIT;
        // Report TOPIC_NOT_EXIST during a deletion, because producers react to that code by fetching the route.
        self.refuse_deleting(send.topic).map_err(|_| BrokerError::TopicNotExist { topic: send.topic.to_owned() })?;
        self.check_new(send.topic)?;
        let mut config = TopicConfig { topic_sys_flag: send.sys_flag, ..TopicConfig::new(send.topic, queues, perm) };
        if let Some(user) = user {
            self.check_limit(user, 1)?;
            config.attributes.insert(CREATOR.to_owned(), user.name.clone());
        }
        let created = self.put(config);
        self.changed(wall, out);
        Ok(created)
    }

    /// Returns a topic that the broker itself needs, such as a group's retry or dead-letter topic, creating it readable
    /// and writable if it is missing. An existing one keeps its configuration, except that `order` can be turned on.
    /// (RocketMQ turns `order` off again with the next heartbeat of a consumer that has fewer subscriptions, and
    /// registers with the NameServers after each such change.)
    pub fn ensure(
        &mut self,
        topic: &str,
        queues: i32,
        order: bool,
        sys_flag: i32,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<Arc<TopicView>, BrokerError> {
        let new = match self.topics.get(topic) {
            Some(found) if found.is_order() || !order => return Ok(found.clone()),
            Some(found) => TopicConfig { order, ..found.config().clone() },
            None => {
                self.check_new(topic)?;
                let made = TopicConfig::new(topic, queues.clamp(1, QUEUES_MAX), permission::READ | permission::WRITE);
                TopicConfig { order, topic_sys_flag: sys_flag, ..made }
            }
        };
        let published = self.put(new);
        self.changed(wall, out);
        Ok(published)
    }

    /// Requests a save unless the table is already durable. Call it before storing a message in an
    /// [ensured](TopicTable::ensure) topic: an earlier call may have created the topic, and its save may have failed or
    /// be unfinished. Messages in a topic that a crash loses cannot be found. Under automatic failover, the table is
    /// durable only once the whole in-sync set has saved it.
    pub fn ensure_saved(&self, out: &mut Vec<Effect>) {
        if self.saved < self.changes.count() || self.unconfirmed.any() {
            out.push(Effect::PersistTopics);
        }
    }

    /// Records that the first `changes` [changes](TopicTable::changes) are on disk.
    pub fn on_saved(&mut self, changes: u64) {
        self.saved = self.saved.max(changes);
        if !self.unconfirmed.needs_set {
            self.on_confirmed(self.saved);
        }
    }

    /// Handles UPDATE_AND_CREATE_TOPIC and its list form: all updates take effect or none does. Each config's
    /// attributes are changes, `+key` or `-key`. An update that changes nothing causes no save or registration.
    pub fn update(
        &mut self,
        requested: Vec<TopicConfig>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<(), BrokerError> {
        let mut new = Vec::<TopicConfig>::new();
        for config in requested {
            let config = self.checked(config)?;
            self.refuse_other_spelling(&config.topic_name, new.iter().map(|it| it.topic_name.as_str()))?;
            if self.topics.get(config.topic_name.as_str()).is_none_or(|found| *found.config() != config) {
                new.push(config);
            }
        }
        let added = new.iter().filter(|config| !self.topics.contains_key(config.topic_name.as_str())).count();
        if added > 0 && self.topics.len() + added > self.rules.topics_max {
            return Err(self.full());
        }
        if !new.is_empty() {
            new.into_iter().for_each(|config| drop(self.put(config)));
            self.changed(wall, out);
        }
        Ok(())
    }

    /// Marks these topics as ordered, because the NameServers have an order configuration (`orderTopicConf`) for them.
    /// As in RocketMQ, other topics keep their flag.
    pub fn set_ordered<'a>(&mut self, topics: impl IntoIterator<Item = &'a str>, wall: Millis, out: &mut Vec<Effect>) {
        let unordered: Vec<TopicConfig> = topics
            .into_iter()
            .filter_map(|topic| self.topics.get(topic))
            .filter(|topic| !topic.is_order())
            .map(|topic| TopicConfig { order: true, ..topic.config().clone() })
            .collect();
        if !self.role.takes_writes() || unordered.is_empty() {
            return;
        }
        for config in unordered {
            self.put(config);
        }
        self.changed(wall, out);
    }

    fn checked(&self, requested: TopicConfig) -> Result<TopicConfig, BrokerError> {
        let topic = requested.topic_name.as_str();
        if !self.topics.contains_key(topic) {
            names::validate_topic(topic)?;
        }
        self.refuse_system(topic)?;
        self.refuse_deleting(topic)?;
        self.refuse_opening_paused(&requested)?;
        let refuse = |what: String| Err(BrokerError::TopicConfig { what });
        for (name, queues) in
            [("readQueueNums", requested.read_queue_nums), ("writeQueueNums", requested.write_queue_nums)]
        {
            if !(0..=QUEUES_MAX).contains(&queues) {
                return refuse(format!("{name} of topic {topic} is {queues}, it must be 0 to {QUEUES_MAX}"));
            }
        }
        if !(0..=PERMISSION_MAX).contains(&requested.perm) {
            return refuse(format!("perm of topic {topic} is {}, it must be 0 to {}", requested.perm, PERMISSION_MAX));
        }
        let current = self.topics.get(topic).map(|found| &found.config().attributes);
        let attributes = alter(&STORED_TOPIC_ATTRIBUTES, current, &requested.attributes)
            .map_err(|error| BrokerError::TopicConfig { what: error.to_string() })?;
        Ok(TopicConfig { attributes, ..requested })
    }

    fn refuse_system(&self, topic: &str) -> Result<(), BrokerError> {
        if self.rules.validate_system && self.is_system(topic) {
            return Err(BrokerError::SystemTopic { topic: topic.to_owned() });
        }
        Ok(())
    }

    fn refuse_deleting(&self, topic: &str) -> Result<(), BrokerError> {
        match self.awaits_deletion(topic) || self.deleting.contains_key(topic) {
            true => Err(BrokerError::TopicBeingDeleted { topic: topic.to_owned() }),
            false => Ok(()),
        }
    }

    fn check_new(&self, topic: &str) -> Result<(), BrokerError> {
        self.refuse_deleting(topic)?;
        self.refuse_other_spelling(topic, [])?;
        // The retry topic of a group with a very long name can exceed this limit.
        if topic.len() > STORED_NAME_MAX {
            return Err(names::NameError { kind: names::NameKind::Topic, fault: names::NameFault::Length }.into());
        }
        let reserve =
            if creators::is_of_group(topic) || system::is_system_topic(topic) { GROUP_TOPICS_RESERVE } else { 0 };
        if self.topics.len() >= self.rules.topics_max.saturating_add(reserve) {
            return Err(self.full());
        }
        Ok(())
    }

    fn full(&self) -> BrokerError {
        BrokerError::TableFull { what: "topics", setting: "topicsMax", limit: self.rules.topics_max }
    }

    fn put(&mut self, config: TopicConfig) -> Arc<TopicView> {
        let view = Arc::new(TopicView::new(config));
        self.publish(Arc::clone(&view));
        view
    }

    fn publish(&mut self, view: Arc<TopicView>) {
        let name = Arc::clone(view.name());
        let old = self.topics.get(&name);
        if self.role.takes_writes() && old.is_none_or(|old| old.queues() < view.queues()) {
            self.unconfirmed.on_made(&name, self.changes.count() + 1, old.map_or(0, |old| old.queues()));
            if old.is_none() && !names::is_retry_topic(&name) && !names::is_dlq_topic(&name) && !self.is_system(&name) {
                self.shared.unseeded.insert(Arc::clone(&name));
            }
        }
        if !self.awaits_deletion(&name) {
            self.directory.publish(Arc::clone(&name), Arc::clone(&view));
        }
        match view.reserve_ms() {
            Some(ms) => self.reserve_times.insert(Arc::clone(&name), ms),
            None => self.reserve_times.remove(&name),
        };
        self.topics.insert(Arc::clone(&name), view);
        self.changes.add(name, self.topics.len());
    }

    /// Removes a topic, and returns its name if it existed.
    fn withdraw(&mut self, topic: &str) -> Option<Arc<str>> {
        let (name, _) = self.topics.remove_entry(topic)?;
        self.directory.withdraw(&name);
        self.reserve_times.remove(&name);
        self.changes.add(Arc::clone(&name), self.topics.len());
        Some(name)
    }

    /// Requests a save and a registration under a new data version, without which RocketMQ's NameServers ignore the
    /// table.
    pub fn changed(&mut self, wall: Millis, out: &mut Vec<Effect>) {
        // A slave's data version is copied from its master, so local changes do not advance it.
        if self.role.takes_writes() {
            self.version.next(wall);
        }
        out.push(Effect::PersistTopics);
        out.push(Effect::Register);
    }
}
