//! Which settings, users, topics and consumer groups differ between two brokers.

use std::collections::{BTreeMap, BTreeSet};

use super::phrases::listed;
use crate::admin::text::{Value, sentence};
use crate::config::broker::budgets;
use crate::config::shared::is_address_or_path;
use crate::maps::CollectMap;
use crate::proto::body::access::{AclInfo, UserInfo};
use crate::proto::body::permission::WRITE;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
use crate::proto::key_queues;
use crate::proto::message::system::is_system_group;

/// The most differences that one row names.
const NAMED_MAX: usize = 5;

/// The keys besides addresses and paths in which members may differ on purpose: identity, machine size, and secrets.
const OWN_KEYS: [&str; 13] = [
    "asyncLearner",
    "brokerId",
    "brokerRole",
    "enableFailover",
    "haPlainText",
    "inSyncReplicas",
    "initAuthenticationUser",
    INNER_CREDENTIALS[0],
    INNER_CREDENTIALS[1],
    "metricsExporterType",
    "regionId",
    "sessionThreads",
    "sessionsMax",
];
/// A broker has inner credentials if either of these is set.
pub const INNER_CREDENTIALS: [&str; 2] = ["innerClientAuthenticationCredentials", "innerCredentialsFile"];
pub type Settings = BTreeMap<String, String>;

/// Whether the members of a group should agree on this key.
pub fn is_group_key(key: &str) -> bool {
    let is_own = OWN_KEYS.contains(&key) || budgets::KEYS.contains(&key);
    key == "serviceAddress" || !is_own && !is_address_or_path(key)
}

/// Lists the shared keys whose values differ. A key that only one side has is skipped, since the other's release lacks
/// it.
pub fn settings([one, other]: [&Settings; 2], is_shared: impl Fn(&str) -> bool) -> Option<Value> {
    let differing = one.iter().filter_map(|(key, value)| {
        let theirs = other.get(key).filter(|theirs| *theirs != value && is_shared(key))?;
        Some(sentence!("{0} ({1}, {2})", key, Value::Command(value.clone()), Value::Command(theirs.clone())))
    });
    named(differing.map(Value::Phrase).collect())
}

/// A broker's users, topics or consumer groups. Each entry is reduced to a string for comparison.
#[derive(Default)]
pub struct Table {
    entries: BTreeMap<String, String>,
    /// The entry that a name gets at its first use, if any.
    automatic: Option<String>,
    /// The names that another broker need not have.
    optional: BTreeSet<String>,
    /// For some names, a second string that also counts as equal at another broker.
    alternatives: BTreeMap<String, String>,
    /// The write queues of each topic.
    queues: BTreeMap<String, i32>,
    /// The last name that was read, if more follow.
    read_to: Option<String>,
}

impl Table {
    pub fn of_users(users: &[UserInfo], acls: &[AclInfo]) -> Table {
        // Use sorted sets, because the order of grants is irrelevant.
        let mut facts: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for UserInfo { username, user_type, user_status, rotating, limits, .. } in users {
            let fact = format!("{user_type:?} {user_status:?} {rotating} {limits:?}");
            facts.entry(username.as_deref().unwrap_or_default()).or_default().insert(fact);
        }
        for AclInfo { subject, policies } in acls {
            let name = subject.as_deref().and_then(|subject| subject.strip_prefix("User:")).unwrap_or_default();
            for policy in policies {
                let rights = policy.entries.iter().map(|entry| format!("{:?} {entry:?}", policy.policy_type));
                facts.entry(name).or_default().extend(rights);
            }
        }
        let entries = facts.into_iter().map(|(name, facts)| (name.to_owned(), format!("{facts:?}")));
        Table { entries: entries.collect_map(), ..Table::default() }
    }

    /// Builds the table of consumer groups. `creates` is the broker's `autoCreateSubscriptionGroup`.
    pub fn of_groups(
        groups: BTreeMap<String, SubscriptionGroupConfig>,
        read_to: Option<String>,
        creates: bool,
    ) -> Table {
        let text = |config| format!("{:?}", SubscriptionGroupConfig { group_name: String::new(), ..config });
        let entries = groups.into_iter().filter(|(name, _)| !is_system_group(name));
        Table {
            entries: entries.map(|(name, config)| (name, text(config))).collect_map(),
            automatic: creates.then(|| text(SubscriptionGroupConfig::default())),
            read_to,
            ..Table::default()
        }
    }

    /// Brokers may differ in their numbers of queues. With `autoCreateTopicEnable`, a plain topic of at most four queues counts as
    /// present: the first send creates such a topic at only one broker.
    ///
    /// `drained` is the broker's name if it is drained. `broker replace` leaves the topics whose keys it has moved read-only
    /// at the drained broker, so those topics may be writable at other brokers.
    pub fn of_topics(
        topics: impl Iterator<Item = TopicConfig>,
        read_to: Option<String>,
        creates: bool,
        drained: Option<&str>,
    ) -> Table {
        let text = |topic: &TopicConfig| format!("{} {} {:?}", topic.perm, topic.order, topic.attributes);
        let plain = text(&TopicConfig::default());
        let is_automatic = |topic: &TopicConfig| creates && topic.write_queue_nums <= 4 && text(topic) == plain;
        let mut table = Table { read_to, ..Table::default() };
        for mut topic in topics {
            topic.attributes.remove(crate::broker::attributes::CREATOR);
            if is_automatic(&topic) {
                table.optional.insert(topic.topic_name.clone());
            }
            table.queues.insert(topic.topic_name.clone(), topic.write_queue_nums);
            table.entries.insert(topic.topic_name.clone(), text(&topic));
            if drained.zip(key_queues::of(&topic)).is_some_and(|(broker, list)| !list.contains_key(broker)) {
                topic.perm |= WRITE;
                table.alternatives.insert(topic.topic_name.clone(), text(&topic));
            }
        }
        table
    }

    fn get(&self, name: &str) -> Option<&String> {
        self.entries.get(name).or(self.automatic.as_ref())
    }
}

/// One broker's part in a comparison of tables.
#[derive(Clone, Copy)]
pub struct Side<'a> {
    pub label: &'a Value,
    /// The broker's digest of the table. Apache's brokers report none.
    pub digest: Option<&'a str>,
    /// `None` if the table could not be read, for example because the user lacks the right to list it.
    pub table: Option<&'a Table>,
}

/// Lists the entries that differ between two brokers' tables, for a finding.
pub fn tables([one, other]: [Side<'_>; 2]) -> Option<Value> {
    let digests_differ = one.digest.zip(other.digest).is_some_and(|(one, other)| one != other);
    let Some((ours, theirs)) = one.table.zip(other.table) else {
        return digests_differ.then(|| Value::Phrase(sentence!("their lists cannot be read")));
    };
    let read_to = ours.read_to.iter().chain(&theirs.read_to).min();
    let names: BTreeSet<&String> = ours.entries.keys().chain(theirs.entries.keys()).collect();
    let read = names.into_iter().take_while(|name| read_to.is_none_or(|last| *name <= last));
    let is_optional = |name: &String| ours.optional.contains(name) || theirs.optional.contains(name);
    let differing = read.filter_map(|name| match (ours.get(name), theirs.get(name)) {
        (None, _) | (_, None) if is_optional(name) => None,
        (Some(_), None) => Some(only_at(name, one.label)),
        (None, Some(_)) => Some(only_at(name, other.label)),
        (Some(text), _) if theirs.alternatives.get(name) == Some(text) => None,
        (_, Some(text)) if ours.alternatives.get(name) == Some(text) => None,
        (ours, theirs) => (ours != theirs).then(|| Value::Command(name.clone())),
    });
    named(differing.collect()).or_else(|| {
        let last = read_to?;
        digests_differ.then(|| Value::Phrase(sentence!("names after {0}", Value::Command(last.clone()))))
    })
}

/// Lists differences that [`tables`] tolerates, but that an interrupted command can also cause: different queue counts,
/// and an entry that only one side has and that a first use would create.
pub fn variations([one, other]: [Side<'_>; 2]) -> Option<Value> {
    let (ours, theirs) = one.table.zip(other.table)?;
    let read_to = ours.read_to.iter().chain(&theirs.read_to).min();
    let mut found = Vec::new();
    for (has, lacks, label) in [(ours, theirs, one.label), (theirs, ours, other.label)] {
        let read = has.entries.keys().take_while(|name| read_to.is_none_or(|last| *name <= last));
        let alone = read.filter(|name| !lacks.entries.contains_key(*name));
        let accepted = alone.filter(|name| has.optional.contains(*name) || has.get(name) == lacks.get(name));
        found.extend(accepted.map(|name| only_at(name, label)));
    }
    for (name, queues) in &ours.queues {
        let others = theirs.queues.get(name).filter(|others| *others != queues);
        if let Some(others) = others {
            let name = Value::Command(name.clone());
            found.push(Value::Phrase(sentence!(
                "{0} ({1} and {2} queues)",
                name,
                i64::from(*queues),
                i64::from(*others)
            )));
        }
    }
    named(found)
}

fn only_at(name: &str, label: &Value) -> Value {
    Value::Phrase(sentence!("{0} (only at {1})", Value::Command(name.to_owned()), label.clone()))
}

fn named(mut all: Vec<Value>) -> Option<Value> {
    let more = all.len().saturating_sub(NAMED_MAX) as i64;
    all.truncate(NAMED_MAX);
    if more > 0 {
        all.push(Value::Phrase(sentence!("and {0} more", more)));
    }
    (!all.is_empty()).then(|| listed(all))
}
