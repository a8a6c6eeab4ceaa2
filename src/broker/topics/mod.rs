//! The broker's topics: `topics.json`, what registrations tell the NameServers, and what sessions look up.
//!
//! Table and data version change together in one call, and a snapshot is taken in one call, so no registration carries
//! a new version with an old table or the reverse (NSR-2).

mod creators;
mod deletion;
mod follow;
mod member;
mod pause;
mod routed;
mod rows;
mod shared;
mod unconfirmed;
#[cfg(test)]
mod tests;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::access::User;
use crate::env::Millis;
use crate::proto::body::{permission, DataVersion, TopicConfig, TopicConfigSerializeWrapper};
use crate::proto::message::names;
use crate::proto::message::system::{self, BootOptions};
use crate::proto::pages::{json_len, page_of};

use super::attributes::{alter, unserved, CREATOR, STORED_TOPIC_ATTRIBUTES};
use super::changes::Changes;
use super::directory::Directory;
use super::metadata_sync::Table;
use super::role::Role;
use super::{BrokerError, Effect};

pub(crate) use routed::hide_switched_off;
pub(crate) use rows::Rows;
pub use view::{deduplication_ms, TopicView};

/// The most queues of a topic.
pub const QUEUES_MAX: i32 = 16_384;
/// The most bytes of a name that is stored: a retry topic of the longest group.
const STORED_NAME_MAX: usize = 255;
/// Retry, dead-letter and system topics that are created beyond `topicsMax`.
const GROUP_TOPICS_RESERVE: usize = 50_000;
/// All permission bits.
const PERMISSION_MAX: i32 = 15;

/// What the broker's settings say about topics.
#[derive(Clone, Copy, Debug)]
pub struct TopicRules {
    /// Create topics on the first send.
    pub auto_create: bool,
    /// Refuse to create or change topics of the system by request.
    pub validate_system: bool,
    /// The most topics.
    pub topics_max: usize,
}

/// A send to a topic that is not there.
#[derive(Clone, Copy, Debug)]
pub struct FirstSend<'a> {
    /// The topic.
    pub topic: &'a str,
    /// The topic to make it after.
    pub default_topic: &'a str,
    /// Queues the client asks for.
    pub default_topic_queue_nums: i32,
    /// The topic's sysFlag: 1 if the producer is in unit mode.
    pub sys_flag: i32,
}

/// The topics. `wall` is the time that goes into the data version.
#[derive(Debug)]
pub struct TopicTable {
    rules: TopicRules,
    topics: BTreeMap<Arc<str>, Arc<TopicView>>,
    version: DataVersion,
    /// Names that belong to the system because of the broker's own names.
    own_system: BTreeSet<String>,
    directory: Arc<Directory<TopicView>>,
    changes: Changes,
    /// So many of the changes are on disk.
    saved: u64,
    /// Deletions whose queues are still there. A new topic of such a name would lose its first messages with them.
    deleting: BTreeMap<Arc<str>, usize>,
    /// The `reserve.time` of the topics that have one, in ms.
    reserve_times: BTreeMap<Arc<str>, i64>,
    /// On a slave: the master's topics when it was asked last.
    followed: Option<Table<TopicView>>,
    role: Role,
    unconfirmed: unconfirmed::Unconfirmed,
    shared: shared::Shared,
    creators: creators::Creators,
}

/// Logs each attribute that a topic from a file or from a master has and this broker does not act on.
fn warn_of_unserved(topic: &TopicView) {
    for error in unserved(&topic.config().attributes) {
        tracing::warn!(topic = &**topic.name(), why = error.to_string(), "a topic has an unsupported attribute");
    }
}

impl TopicTable {
    /// The topics of the file, and those every broker has.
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
        // Every start adds the boot topics again.
        table.unconfirmed = unconfirmed::Unconfirmed::default();
        table
    }

    /// The same table of a broker with a role.
    pub fn with_role(self, role: Role) -> TopicTable {
        TopicTable { role, ..self }
    }

    /// The table is that of a slave that becomes the master; see [`DataVersion::promote`].
    pub fn promote(&mut self) {
        self.version.promote();
    }

    /// With failover, a promotion sets the state version to the epoch.
    pub(crate) fn set_state_version(&mut self, state_version: i64) {
        self.version.state_version = state_version;
    }

    /// For sessions: each change is published there.
    pub fn directory(&self) -> &Arc<Directory<TopicView>> {
        &self.directory
    }

    /// Takes other settings.
    pub fn set_rules(&mut self, rules: TopicRules) {
        self.rules = rules;
    }

    /// The topic of that name.
    pub fn get(&self, topic: &str) -> Option<&Arc<TopicView>> {
        self.topics.get(topic)
    }

    /// All topics by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<TopicView>> {
        self.topics.values()
    }

    /// The `reserve.time` of each topic that has one, in ms.
    pub(crate) fn reserve_times(&self) -> &BTreeMap<Arc<str>, i64> {
        &self.reserve_times
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.topics.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    /// Whether the topic belongs to the system, of this broker or of all.
    pub fn is_system(&self, topic: &str) -> bool {
        system::is_system_topic(topic) || self.own_system.contains(topic)
    }

    /// Table and version of one moment: for `topics.json`, for registrations and for GET_ALL_TOPIC_CONFIG.
    pub fn snapshot(&self) -> TopicConfigSerializeWrapper {
        self.rows().into_table()
    }

    /// A part of that, with the key it ends with unless it is the last one; see [`pages`](crate::proto::pages).
    pub fn page(&self, after: Option<&str>, bytes: usize) -> (TopicConfigSerializeWrapper, Option<String>) {
        let (page, next) = page_of(&self.topics, (after, bytes), |topic| json_len(topic.config()));
        let page = page.into_iter().map(|(name, topic)| (name.to_string(), topic.config().clone()));
        (TopicConfigSerializeWrapper { data_version: self.version, topic_config_table: page.collect() }, next)
    }

    /// How often a topic was changed or deleted so far.
    pub fn changes(&self) -> u64 {
        self.changes.count()
    }

    /// As [`TopicTable::snapshot`], but only the topics changed after the first `seen` changes. `None` if that was too
    /// many changes ago, or if one of them is gone: only a whole table tells that.
    pub fn changed_since(&self, seen: u64) -> Option<TopicConfigSerializeWrapper> {
        let mut topic_config_table = BTreeMap::new();
        for name in self.changes.since(seen)? {
            topic_config_table.insert(name.to_string(), self.topics.get(name)?.config().clone());
        }
        Some(TopicConfigSerializeWrapper { data_version: self.version, topic_config_table })
    }

    /// What the topics are now that were changed or deleted after the first `seen` changes, `None` for those that are
    /// gone. Nothing if that was too many changes ago.
    pub fn changes_since(&self, seen: u64) -> Option<Vec<(Arc<str>, Option<&TopicConfig>)>> {
        let config = |name: &Arc<str>| self.topics.get(name).map(|topic| topic.config());
        Some(self.changes.since(seen)?.into_iter().map(|name| (Arc::clone(name), config(name))).collect())
    }

    /// The version of the table as it is now.
    pub fn version(&self) -> DataVersion {
        self.version
    }

    /// Makes a topic that was sent to, after its template. A missing retry topic is made with one queue, template or
    /// not.
    pub fn create_on_send(
        &mut self,
        send: FirstSend<'_>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<Arc<TopicView>, BrokerError> {
        self.create_on_send_of(None, send, wall, out)
    }

    /// The same for the send of an ordinary user.
    pub(crate) fn create_on_send_of(
        &mut self,
        user: Option<&User>,
        send: FirstSend<'_>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<Arc<TopicView>, BrokerError> {
        if self.is_doomed(send.topic) {
            return Err(BrokerError::TopicNotExist { topic: send.topic.to_owned() });
        }
        if let Some(topic) = self.topics.get(send.topic) {
            return Ok(topic.clone());
        }
        names::validate_topic(send.topic)?;
        if names::is_retry_topic(send.topic) || names::group_of_marks_topic(send.topic).is_some() {
            return self.ensure(send.topic, 1, false, send.sys_flag, wall, out);
        }
        // The setting is about the one template every client names; an operator may have made others.
        let open = self.rules.auto_create || send.default_topic != system::AUTO_CREATE_TOPIC;
        let template = self.topics.get(send.default_topic).filter(|template| open && template.is_template());
        let Some(template) = template else {
            return Err(BrokerError::TopicNotExist { topic: send.topic.to_owned() });
        };
        let queues = send.default_topic_queue_nums.min(template.write_queues()).max(1);
        let perm = template.config().perm & !permission::INHERIT;
        // Producers take this code for what it is, and ask for the route.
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

    /// A topic the broker needs for itself, readable and writable: a group's retries or dead letters. One that is there
    /// keeps its configuration, but is marked as consumed in order if it is. (RocketMQ takes the mark off again with the
    /// next heartbeat of a member that subscribes to less, and registers each time.)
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

    /// Has the table saved unless it is. For who stores a message under a topic that it has [ensured](TopicTable::ensure): an
    /// earlier one may have made the topic, and its save have failed or not be over. What lies in a topic that a crash takes is
    /// not found. With failover, the in-sync set must have saved it too.
    pub fn ensure_saved(&self, out: &mut Vec<Effect>) {
        if self.saved < self.changes.count() || self.unconfirmed.any() {
            out.push(Effect::PersistTopics);
        }
    }

    /// The first so many [changes](TopicTable::changes) are on disk.
    pub fn on_saved(&mut self, changes: u64) {
        self.saved = self.saved.max(changes);
        if !self.unconfirmed.needs_set {
            self.on_confirmed(self.saved);
        }
    }

    /// UPDATE_AND_CREATE_TOPIC and its list form: all are valid and take effect, or none does. The attributes of each
    /// are changes, `+key` or `-key`. What is as asked already causes nothing.
    pub fn update(&mut self, asked: Vec<TopicConfig>, wall: Millis, out: &mut Vec<Effect>) -> Result<(), BrokerError> {
        let mut new = Vec::new();
        for config in asked {
            let config = self.checked(config)?;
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

    /// The NameServers have key queues for these topics: their order counts more than their availability here,
    /// too. As in RocketMQ, a topic that is in no list stays what it was made.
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

    fn checked(&self, asked: TopicConfig) -> Result<TopicConfig, BrokerError> {
        let topic = asked.topic_name.as_str();
        if !self.topics.contains_key(topic) {
            names::validate_topic(topic)?;
        }
        self.refuse_system(topic)?;
        self.refuse_deleting(topic)?;
        self.refuse_opening_paused(&asked)?;
        let refuse = |what: String| Err(BrokerError::TopicConfig { what });
        for (name, queues) in [("readQueueNums", asked.read_queue_nums), ("writeQueueNums", asked.write_queue_nums)] {
            if !(0..=QUEUES_MAX).contains(&queues) {
                return refuse(format!("{name} of topic {topic} is {queues}, it must be 0 to {QUEUES_MAX}"));
            }
        }
        if !(0..=PERMISSION_MAX).contains(&asked.perm) {
            return refuse(format!("perm of topic {topic} is {}, it must be 0 to {}", asked.perm, PERMISSION_MAX));
        }
        let current = self.topics.get(topic).map(|found| &found.config().attributes);
        let attributes = alter(&STORED_TOPIC_ATTRIBUTES, current, &asked.attributes)
            .map_err(|error| BrokerError::TopicConfig { what: error.to_string() })?;
        Ok(TopicConfig { attributes, ..asked })
    }

    fn refuse_system(&self, topic: &str) -> Result<(), BrokerError> {
        if self.rules.validate_system && self.is_system(topic) {
            return Err(BrokerError::SystemTopic { topic: topic.to_owned() });
        }
        Ok(())
    }

    fn refuse_deleting(&self, topic: &str) -> Result<(), BrokerError> {
        match self.is_doomed(topic) || self.deleting.contains_key(topic) {
            true => Err(BrokerError::TopicBeingDeleted { topic: topic.to_owned() }),
            false => Ok(()),
        }
    }

    fn check_new(&self, topic: &str) -> Result<(), BrokerError> {
        self.refuse_deleting(topic)?;
        // The retry topic of a group with one of the longest names.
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
        if !self.is_doomed(&name) {
            self.directory.publish(Arc::clone(&name), Arc::clone(&view));
        }
        match view.reserve_ms() {
            Some(ms) => self.reserve_times.insert(Arc::clone(&name), ms),
            None => self.reserve_times.remove(&name),
        };
        self.topics.insert(Arc::clone(&name), view);
        self.changes.add(name, self.topics.len());
    }

    /// Takes a topic out, and returns its name if it was there.
    fn withdraw(&mut self, topic: &str) -> Option<Arc<str>> {
        let (name, _) = self.topics.remove_entry(topic)?;
        self.directory.withdraw(&name);
        self.reserve_times.remove(&name);
        self.changes.add(Arc::clone(&name), self.topics.len());
        Some(name)
    }

    /// Has the table saved and registered under a new version, without which RocketMQ's NameServers do not look at it.
    pub fn changed(&mut self, wall: Millis, out: &mut Vec<Effect>) {
        // A slave's version is its master's: what it makes for itself does not count.
        if self.role.takes_writes() {
            self.version.next(wall);
        }
        out.push(Effect::PersistTopics);
        out.push(Effect::Register);
    }
}
