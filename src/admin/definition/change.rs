//! Computes the changes that bring one master in line with a definition file. They delete no topic, consumer group or
//! user.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::entries::{Attributes, Entry, GroupEntry, TopicEntry};
use super::inventory::{Inventory, User};
use super::user_entry::UserEntry;
use crate::admin::topics::keys::Move;
use crate::admin::{Cluster, Failure, record};
use crate::broker::attributes::{Attribute, SETTABLE_TOPIC_ATTRIBUTES, STORED_GROUP_ATTRIBUTES, alter, changes};
use crate::maps::CollectMap;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
use crate::proto::key_queues::{self, KeyQueues};

record! {
    /// A step of a plan: one field, or an entry as a whole.
    Difference, "nothing";
    /// `topic`, `group` or `user`.
    kind: &'static str, "KIND";
    name: String, "NAME";
    /// `create`, `update` or `delete`.
    action: &'static str, "ACTION";
    field: Option<String>, "FIELD";
    old: Option<String>, "OLD";
    new: Option<String>, "NEW";
    brokers: Vec<String>, "BROKERS";
}

impl Difference {
    /// The row of a topic whose keys move.
    pub fn of_keys(moved: &Move) -> Difference {
        Difference::of_lists(&moved.topic, &moved.from, &moved.to)
    }

    pub fn of_lists(topic: &str, from: &KeyQueues, to: &KeyQueues) -> Difference {
        Difference {
            kind: TopicEntry::NOUN,
            name: topic.to_owned(),
            action: "update",
            field: Some("keyQueues".to_owned()),
            old: Some(key_queues::print(from)),
            new: Some(key_queues::print(to)),
            brokers: to.keys().cloned().collect(),
        }
    }
}

#[derive(Clone, Default)]
pub struct Change {
    pub rows: Vec<Difference>,
    /// The topics to write. Here and in `groups`, each attribute key has a `+` or `-` sign.
    pub topics: Vec<TopicConfig>,
    pub(super) groups: Vec<SubscriptionGroupConfig>,
    /// Each entry has a consumer group, a topic, and whether the group may read that topic.
    readable: Vec<(String, String, bool)>,
    pub users: BTreeMap<String, User>,
    /// Why the broker would refuse entries.
    pub refusals: Vec<String>,
}

impl Change {
    pub fn of(broker: &str, has: &Inventory, wants: &Inventory) -> Change {
        let mut change = Change::default();
        for (name, old, new) in change.compare::<TopicEntry>(broker, &has.topics, &wants.topics) {
            let attributes = change.signed(
                ("topic", name),
                &SETTABLE_TOPIC_ATTRIBUTES,
                old.map(|old| &old.attributes),
                &new.attributes,
            );
            change.topics.push(TopicConfig { attributes, ..new.clone() });
        }
        for (name, old, new) in change.compare::<GroupEntry>(broker, &has.groups, &wants.groups) {
            let before = old.map(|old| &old.config.attributes);
            let attributes = change.signed(("group", name), &STORED_GROUP_ATTRIBUTES, before, &new.config.attributes);
            change.groups.push(SubscriptionGroupConfig { attributes, ..new.config.clone() });
            let forbidden = old.map(|old| old.forbidden.clone()).unwrap_or_default();
            let flipped = forbidden.symmetric_difference(&new.forbidden);
            change.readable.extend(flipped.map(|topic| (name.to_owned(), topic.clone(), forbidden.contains(topic))));
        }
        let users = change.compare::<UserEntry>(broker, &has.users, &wants.users);
        change.users = users.into_iter().map(|(name, _, new)| (name.to_owned(), new.clone())).collect_map();
        change
    }

    /// Returns the change, or fails if the broker would refuse it.
    pub fn checked(self) -> Result<Change, Failure> {
        match self.refusals.first() {
            Some(refusal) => Err(Failure::usage(refusal)),
            None => Ok(self),
        }
    }

    /// This change, adjusted for a retry at a master that may have applied part of it. A broker refuses to remove an
    /// attribute twice.
    pub(super) fn repeated_at(&self, has: &Inventory) -> Change {
        let drop_removed = |signed: &mut Attributes, present: Option<&Attributes>| {
            signed.retain(|key, _| {
                key.strip_prefix('-').is_none_or(|key| present.is_some_and(|it| it.contains_key(key)))
            });
        };
        let mut change = self.clone();
        for topic in &mut change.topics {
            drop_removed(&mut topic.attributes, has.topics.get(&topic.topic_name).map(|it| &it.attributes));
        }
        for group in &mut change.groups {
            drop_removed(&mut group.attributes, has.groups.get(&group.group_name).map(|it| &it.config.attributes));
        }
        change
    }

    /// Adds plan rows for the entries that differ, and returns those entries.
    fn compare<'a, E: Entry>(
        &mut self,
        broker: &str,
        has: &'a Table<E>,
        wants: &'a Table<E>,
    ) -> Vec<Differing<'a, E::Stored>> {
        let defaults = E::defaults().fields();
        let mut differing = Vec::new();
        for (name, new) in wants {
            let old = has.get(name);
            let desired = E::of(name, new);
            let present = old.map(|old| E::of(name, old));
            if present.as_ref() == Some(&desired) {
                continue;
            }
            let before = present.map_or_else(|| defaults.clone(), |it| it.fields());
            let after = desired.fields();
            let keys: BTreeSet<_> =
                before.keys().chain(after.keys()).filter(|key| before.get(*key) != after.get(*key)).collect();
            if keys.is_empty() && old.is_some() {
                continue;
            }
            let row = |field: Option<&String>| Difference {
                kind: E::NOUN,
                name: name.clone(),
                action: if old.is_some() { "update" } else { "create" },
                field: field.cloned(),
                old: field.and_then(|field| old.and(before.get(field))).cloned(),
                new: field.and_then(|field| after.get(field)).cloned(),
                brokers: vec![broker.to_owned()],
            };
            if keys.is_empty() {
                self.rows.push(row(None));
            }
            self.rows.extend(keys.into_iter().map(Some).map(row));
            differing.push((name.as_str(), old, new));
        }
        differing
    }

    fn signed(
        &mut self,
        (noun, name): (&str, &str),
        known: &[Attribute],
        old: Option<&Attributes>,
        new: &Attributes,
    ) -> Attributes {
        let signed = changes(old, new);
        if let Err(error) = alter(known, old, &signed) {
            self.refusals.push(format!("an attribute of {noun} `{name}`: {error}"));
        }
        signed
    }

    /// Writes the consumer groups. They must precede the topics: once a topic has a route, consumers arrive and create
    /// their groups with the defaults.
    pub async fn put_groups(&self, cluster: &Cluster, master: &str) -> Result<()> {
        cluster.admin.put_groups_on(master, &self.groups).await?;
        for (group, topic, readable) in &self.readable {
            cluster.admin.set_readable_on(master, group, topic, *readable).await?;
        }
        Ok(())
    }
}

type Table<E> = BTreeMap<String, <E as Entry>::Stored>;
/// An entry's name, its current value at the broker, and its desired value.
type Differing<'a, Stored> = (&'a str, Option<&'a Stored>, &'a Stored);
