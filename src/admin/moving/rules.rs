//! The rules of `metaq broker replace`, without I/O: when it refuses, and which topics take sends at each stage.

use std::collections::BTreeMap;

use super::copy::{missing, with_perm};
use super::journal::{Journal, Stage};
use super::side::Side;
use crate::admin::definition::change::Change;
use crate::admin::definition::inventory::{Inventory, is_application_topic};
use crate::admin::text::words;
use crate::config::promises::PROMISES;
use crate::proto::body::TopicConfig;
use crate::proto::body::permission::{WRITE, is_writable};

const NAMED_MAX: usize = 10;

/// Lists the first few names, and counts the rest.
pub fn named<T: AsRef<str>>(all: impl IntoIterator<Item = T>) -> String {
    let all: Vec<T> = all.into_iter().collect();
    let first = Vec::from_iter(all.iter().take(NAMED_MAX).map(T::as_ref)).join(", ");
    match all.len().saturating_sub(NAMED_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// The reasons why the clients of `old` would be worse off at `new`, ignoring the `accepted` settings.
pub fn objections(old: &Side, new: &Side, accepted: &[String]) -> Vec<String> {
    let from = old.name();
    let to = new.name();
    let mut found = Vec::new();
    let mut object_if = |applies: bool, text: String| {
        if applies {
            found.push(text);
        }
    };
    let ours = &old.broker.cluster;
    let theirs = &new.broker.cluster;
    object_if(
        ours != theirs,
        format!("{from} is in cluster {ours}, and {to} in {theirs}; start it with the same brokerClusterName"),
    );
    object_if(!new.is_writable(), format!("{to} is drained"));
    let paused = named(old.has.pauses.keys());
    object_if(!paused.is_empty(), format!("{paused} are paused; `metaq cluster health` shows how to finish that"));
    let differing = |key: &str| {
        let ours = old.setting(key);
        let theirs = new.setting(key);
        format!("{key} is `{ours}` at {from}, and `{theirs}` at {to}; set it there, or pass `--accept {key}`")
    };
    let is_open = |key: &str| accepted.iter().all(|it| it != key);
    for (key, promise) in PROMISES.into_iter().filter(|(key, _)| is_open(key)) {
        // A key that one side lacks is one that its release lacks.
        let values = old.settings.get(key).zip(new.settings.get(key));
        object_if(values.is_some_and(|(ours, theirs)| promise.is_broken(ours, theirs)), differing(key));
    }
    object_if(
        old.delay_levels_ms() != new.delay_levels_ms() && is_open("messageDelayLevel"),
        differing("messageDelayLevel"),
    );
    let enforces = |side: &Side, key: &str| side.is_on("aclEnable") || side.is_on(key);
    let is_weaker =
        ["authenticationEnabled", "authorizationEnabled"].iter().any(|key| enforces(old, key) && !enforces(new, key));
    object_if(is_weaker, format!("{from} has access control that {to} lacks"));
    let users: Vec<_> = old.has.users.keys().filter(|user| !new.has.users.contains_key(*user)).collect();
    let init = words!("`metaq broker init {} --from {} --only-users`", to, from);
    object_if(!users.is_empty(), format!("{to} lacks the users {}; {init} copies them", named(users)));

    let added = missing(&old.has, &new.has);
    let mut common = Inventory { users: BTreeMap::new(), ..old.has.clone() };
    common.topics.retain(|name, _| is_application_topic(name) && new.has.topics.contains_key(name));
    common.groups.retain(|name, _| new.has.groups.contains_key(name));
    // Ignore a missing write permission at `new`: an undone replacement leaves read-only topics.
    for (name, topic) in &mut common.topics {
        topic.perm &= new.has.topics[name].perm | !WRITE;
    }
    let shown = |value: Option<String>| value.unwrap_or_else(|| "none".to_owned());
    let fields = Change::of(to, &new.has, &common).rows.into_iter();
    let fields: Vec<_> = fields
        .map(|it| format!("{} {} ({} {}, not {})", it.kind, it.name, shown(it.field), shown(it.old), shown(it.new)))
        .collect();
    object_if(!fields.is_empty(), format!("{to} differs from {from} in {}", named(fields)));
    let refusals = Change::of(to, &new.has, &added).refusals;
    object_if(!refusals.is_empty(), format!("{to} would refuse {}", named(refusals)));
    found
}

/// The topics at `new` that are to take sends at this stage, and do not yet.
pub fn to_open(journal: &Journal, old: &Side, new: &Side) -> Vec<TopicConfig> {
    let is_due =
        |name: &str| !journal.paused.contains_key(name) && (Stage::Opening..Stage::Done).contains(&journal.stage);
    let at_old_broker =
        old.has.application_topics().filter(|topic| is_writable(topic.perm) && is_due(&topic.topic_name));
    let closed = at_old_broker
        .filter_map(|topic| new.has.topics.get(&topic.topic_name))
        .filter(|topic| !is_writable(topic.perm));
    closed.map(|topic| with_perm(topic, topic.perm | WRITE)).collect()
}

/// The configs at `new` of the topics whose sends move there from `old`.
pub fn moved(journal: &Journal, old: &Side, new: &Side) -> Vec<TopicConfig> {
    let at_old_broker = old
        .has
        .application_topics()
        .filter(|topic| is_writable(topic.perm) || journal.paused.contains_key(&topic.topic_name));
    at_old_broker.filter_map(|topic| new.has.topics.get(&topic.topic_name)).cloned().collect()
}

/// The permission that a paused topic has at each broker once its pause has ended, or is undone.
pub fn perms_after_pause(journal: &Journal, before: &BTreeMap<String, i32>) -> BTreeMap<String, i32> {
    let mut perms = before.clone();
    let at_old = before.get(&journal.old).copied().unwrap_or(0);
    if journal.stage != Stage::Undoing {
        // The topic stays closed at the old broker, in case a producer's route is stale.
        perms.extend([(journal.old.clone(), at_old & !WRITE), (journal.new.clone(), at_old)]);
    }
    perms
}

/// Key queues with the new broker in place of the old one.
pub fn moved_key_queues(journal: &Journal, before: &BTreeMap<String, i32>) -> BTreeMap<String, i32> {
    let mut list = before.clone();
    if let Some(queues) = list.remove(&journal.old) {
        list.entry(journal.new.clone()).or_insert(queues);
    }
    list
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::definition::inventory::User;

    fn side(name: &str, settings: &[(&str, &str)], topics: &[TopicConfig]) -> Side {
        let mut side = Side::default();
        side.broker.broker_name = name.to_owned();
        side.settings = settings.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect();
        side.has.topics = topics.iter().map(|topic| (topic.topic_name.clone(), topic.clone())).collect();
        side
    }

    #[test]
    fn all_objections_come_at_once() {
        let compacted = TopicConfig {
            attributes: [("cleanup.policy".to_owned(), "COMPACTION".to_owned())].into(),
            ..TopicConfig::new("C", 1, 6)
        };
        let settings = [
            ("messageDelayLevel", "1s"),
            ("maxMessageSize", "9"),
            ("enablePropertyFilter", "true"),
            ("aclEnable", "true"),
        ];
        let mut old = side("old", &settings, &[TopicConfig::new("T", 4, 6), compacted]);
        old.has.users.insert("shop".to_owned(), User::default());
        let mut new = side(
            "new",
            &[("maxMessageSize", "8"), ("brokerPermission", "4"), ("enablePropertyFilter", "false")],
            &[TopicConfig::new("T", 8, 6)],
        );
        new.broker.cluster = "other".to_owned();
        let expected = [
            "in cluster",
            "drained",
            "enablePropertyFilter",
            "maxMessageSize",
            "messageDelayLevel",
            "access control",
            "users shop",
            "queues 8, not 4",
            "COMPACTION",
        ];
        let found = objections(&old, &new, &[]);
        assert!(
            found.len() == expected.len() && found.iter().zip(expected).all(|(text, part)| text.contains(part)),
            "{found:#?}"
        );
    }

    #[test]
    fn a_topic_that_an_undo_has_closed_is_no_objection_and_is_opened_again() {
        let old = side(
            "old",
            &[("messageDelayLevel", "60s")],
            &[TopicConfig::new("T", 4, 6), TopicConfig::new("Closed", 4, 4)],
        );
        let new = side(
            "new",
            &[("messageDelayLevel", "1m")],
            &[TopicConfig::new("T", 4, 4), TopicConfig::new("Closed", 4, 4)],
        );
        let mut journal = Journal::new("old", "new", None);
        assert_eq!((objections(&old, &new, &[]), to_open(&journal, &old, &new)), (vec![], vec![]));
        journal.enter(Stage::Opening);
        assert_eq!(to_open(&journal, &old, &new), [TopicConfig::new("T", 4, 6)]);
        journal.paused.insert("T".to_owned(), [("old".to_owned(), 6)].into());
        assert_eq!(to_open(&journal, &old, &new), []);
    }
}
