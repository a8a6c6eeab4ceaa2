//! Parses definition files strictly, writes them, and selects the entries that apply to one broker.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value, json};
use serde_saphyr::Spanned;

use super::checks::Key;
use super::entries::{Entry, GroupEntry, TopicEntry};
use super::inventory::{Inventory, is_application_topic, is_proxy_internal};
use super::present::Present;
use super::user_entry::UserEntry;
use crate::admin::Failure;
use crate::config::encoding;
use crate::config::yaml::{self, Place};
use crate::env::Disk;
use crate::maps::CollectMap;
use crate::proto::addresses::Addresses;
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::system::is_system_topic;

pub const FILE_BYTES_MAX: usize = 16 << 20;
/// The most keys, values and lists in a file. An export of the maximum file size has fewer.
const VALUES_MAX: usize = 4_000_000;

/// The content of one or more definition files. If a list is absent, `--prune` leaves that kind of entry alone.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Definition {
    /// The replica groups that the definition was exported from.
    #[serde(rename = "exportedFrom")]
    pub(super) exported_from: Option<BTreeSet<String>>,
    pub(super) topics: List<TopicEntry>,
    pub(super) groups: List<GroupEntry>,
    pub(super) users: List<UserEntry>,
}

/// One definition file.
#[derive(Debug, Default)]
struct Source {
    /// The file's name in error messages.
    name: String,
    /// The file's text, kept to find the line numbers of errors.
    text: String,
}

/// Which entries `cluster apply` removes if the files do not name them.
#[derive(Clone, Copy, Default)]
pub(super) struct Pruning<'a> {
    /// Names with one of these prefixes.
    pub prefixes: &'a [String],
    /// The rights of each user that has a list of them.
    pub rights: bool,
}

impl Pruning<'_> {
    pub(super) fn covers(&self, name: &str) -> bool {
        self.prefixes.iter().any(|prefix| name.starts_with(prefix))
    }
}

pub(super) type List<E> = Option<Vec<Listed<E>>>;

/// An entry, and where it begins in the file.
#[derive(Clone, Debug)]
pub(super) struct Listed<E> {
    pub entry: E,
    source: Arc<Source>,
    place: Place,
}

impl<'de, E: Entry + Deserialize<'de>> Deserialize<'de> for Listed<E> {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Listed<E>, D::Error> {
        let Spanned { value: entry, defined, .. } = Spanned::<E>::deserialize(input)?;
        // Check this while parsing, since three bytes of input can make an entry that takes hundreds of bytes of
        // memory.
        if entry.name().is_empty() {
            return Err(serde::de::Error::custom(format!("a {} needs a `name`", E::NOUN)));
        }
        Ok(Listed { entry, source: Arc::default(), place: defined.into() })
    }
}

impl Definition {
    pub fn read(disk: &dyn Disk, file: &Path) -> Result<Definition> {
        let bytes =
            disk.read_to_end(file, FILE_BYTES_MAX + 1).with_context(|| format!("cannot read {}", file.display()))?;
        Definition::parse(&file.display().to_string(), &bytes)
    }

    /// Parses a file, and runs all checks that need no broker. Error messages begin with `source`.
    pub fn parse(source: &str, bytes: &[u8]) -> Result<Definition> {
        let wrong = |reason: String| Failure::usage(format!("{source}: {reason}"));
        if bytes.len() > FILE_BYTES_MAX {
            return Err(wrong(format!("it has more than {} MiB; split it", FILE_BYTES_MAX >> 20)).into());
        }
        let text = encoding::decode_lossy(bytes).map_err(|reason| wrong(reason.to_owned()))?.into_owned();
        let documents = yaml::read_all(&text, VALUES_MAX).map_err(|error| {
            if ["topicConfigTable", "subscriptionGroupTable"].iter().any(|key| text.contains(key)) {
                wrong("it is a file of RocketMQ's; read it with `metaq cluster import topics FILE` and `metaq cluster import groups FILE`".to_owned())
            } else {
                wrong(error.to_string())
            }
        })?;
        let mut lists = documents.into_iter().fold(Definition::default(), Definition::with);
        if lists.topics.is_none() && lists.groups.is_none() && lists.users.is_none() {
            return Err(wrong("it has none of the lists `topics`, `groups` and `users`".to_owned()).into());
        }
        let address_lists = lists.users.iter().flatten().flat_map(|user| user.entry.address_lists());
        Addresses::check_total(address_lists, text.len()).map_err(wrong)?;
        let source = Arc::new(Source { name: source.to_owned(), text });
        let sources = lists.topics.iter_mut().flatten().map(|it| &mut it.source);
        let sources = sources.chain(lists.groups.iter_mut().flatten().map(|it| &mut it.source));
        for entry_source in sources.chain(lists.users.iter_mut().flatten().map(|it| &mut it.source)) {
            *entry_source = Arc::clone(&source);
        }
        Definition::join([lists])
    }

    /// Merges several files. Refuses an entry that two of them have.
    pub fn join(files: impl IntoIterator<Item = Definition>) -> Result<Definition> {
        let all = files.into_iter().fold(Definition::default(), Definition::with);
        check(&all.topics)?;
        check(&all.groups)?;
        check(&all.users)?;
        all.refuse_topics(|name| is_system_topic(name) || !is_application_topic(name))?;
        Ok(all)
    }

    fn with(self, other: Definition) -> Definition {
        fn both<T: IntoIterator + Extend<T::Item>>(first: Option<T>, second: Option<T>) -> Option<T> {
            first.into_iter().chain(second).reduce(|mut first, second| {
                first.extend(second);
                first
            })
        }
        Definition {
            exported_from: both(self.exported_from, other.exported_from),
            topics: both(self.topics, other.topics),
            groups: both(self.groups, other.groups),
            users: both(self.users, other.users),
        }
    }

    /// Fails at the first listed topic that brokers create themselves.
    pub(super) fn refuse_topics(&self, is_brokers_own: impl Fn(&str) -> bool) -> Result<(), Failure> {
        match self.topics.iter().flatten().find(|topic| is_brokers_own(topic.entry.name())) {
            Some(own) => Err(own.mistake(&anyhow!("brokers make it themselves; leave it out"))),
            None => Ok(()),
        }
    }

    /// The broker names in the `brokers` keys of all entries.
    pub(super) fn brokers(&self) -> BTreeSet<&String> {
        fn brokers_in<E: Entry>(list: &List<E>) -> impl Iterator<Item = &String> {
            list.iter().flatten().flat_map(|listed| listed.entry.brokers())
        }
        brokers_in(&self.topics).chain(brokers_in(&self.groups)).chain(brokers_in(&self.users)).collect()
    }

    /// The desired topics, consumer groups and users of one broker.
    pub(super) fn desired_at(
        &self,
        broker: &str,
        has: &Inventory,
        present: &Present,
        prunes: Pruning<'_>,
    ) -> Result<Inventory> {
        let mut wants = Inventory {
            topics: desired_entries(
                &self.topics,
                broker,
                &has.topics,
                |name| present.topic(broker, has, name),
                prunes,
            )?,
            groups: desired_entries(&self.groups, broker, &has.groups, |name| present.group(has, name), prunes)?,
            users: desired_entries(&self.users, broker, &has.users, |name| present.user(has, name), prunes)?,
            ..Inventory::default()
        };
        // Exports of older releases list system topics, and the heartbeat topic and group of Apache's proxies.
        wants.topics.retain(|topic, _| !has.system_topics.contains(topic) && !is_proxy_internal(topic));
        wants.groups.retain(|group, _| !is_proxy_internal(group));
        Ok(wants)
    }

    /// The key queues of each topic whose entry has `keyQueues`.
    pub(super) fn key_queues(&self) -> BTreeMap<&str, KeyQueues> {
        let entries = self.topics.iter().flatten().map(|listed| &listed.entry);
        entries.filter_map(|entry| Some((entry.name(), key_queues::parse(entry.key_queues.as_ref()?)))).collect_map()
    }

    /// The topics and groups that a broker has, although their entries are for other brokers.
    pub(super) fn excluded_at(&self, has: &Inventory, wants: &Inventory) -> Vec<String> {
        fn excluded<E: Entry, T>(
            list: &List<E>,
            has: &BTreeMap<String, T>,
            wants: &BTreeMap<String, T>,
        ) -> BTreeSet<String> {
            let names = list.iter().flatten().map(|listed| listed.entry.name());
            names
                .filter(|name| has.contains_key(*name) && !wants.contains_key(*name))
                .map(|name| format!("{} {name}", E::NOUN))
                .collect()
        }
        excluded(&self.topics, &has.topics, &wants.topics)
            .into_iter()
            .chain(excluded(&self.groups, &has.groups, &wants.groups))
            .collect()
    }
}

fn desired_entries<E: Entry>(
    list: &List<E>,
    broker: &str,
    has: &BTreeMap<String, E::Stored>,
    present: impl Fn(&str) -> Option<E>,
    prunes: Pruning<'_>,
) -> Result<BTreeMap<String, E::Stored>, Failure> {
    let mut desired = BTreeMap::new();
    for listed @ Listed { entry, .. } in list.iter().flatten() {
        if entry.brokers().is_empty() || entry.brokers().iter().any(|name| name == broker) {
            let is_pruned = prunes.covers(entry.name());
            let mut entry = entry.clone();
            if let Some(present) = present(entry.name()) {
                entry.keep_safeguards(present, is_pruned);
            }
            let stored = entry.applied_to(has.get(entry.name()), is_pruned || prunes.rights && entry.lists_rights());
            desired.insert(entry.name().to_owned(), stored.map_err(|error| listed.mistake(&error))?);
        }
    }
    Ok(desired)
}

fn check<E: Entry>(list: &List<E>) -> Result<(), Failure> {
    // For each name, the brokers that it was listed for. An empty set stands for all.
    let mut seen = BTreeMap::<&str, BTreeSet<&String>>::new();
    for listed @ Listed { entry, .. } in list.iter().flatten() {
        if json!(entry).to_string().contains('\u{fffd}') {
            return Err(listed.mistake(&anyhow!("it has text that is not UTF-8; save the file as UTF-8")));
        }
        let brokers = entry.brokers();
        let overlaps = |earlier: &BTreeSet<&String>| {
            earlier.is_empty() || brokers.is_empty() || brokers.iter().any(|broker| earlier.contains(broker))
        };
        if seen.get(entry.name()).is_some_and(overlaps) {
            return Err(listed.mistake(&anyhow!("it is listed twice for one broker")));
        }
        seen.entry(entry.name()).or_default().extend(brokers);
    }
    Ok(())
}

impl<E: Entry> Listed<E> {
    /// Builds an error that names the file, the entry, and the line of the error's [`Key`], or else of the entry.
    fn mistake(&self, error: &anyhow::Error) -> Failure {
        let line_of = |key: &Key| yaml::line_of_key(&self.source.text, self.place, &key.name, key.item);
        let line = error.downcast_ref::<Key>().and_then(line_of).unwrap_or(self.place.line);
        Failure::usage(format!("{}: line {line}: {} `{}`: {error:#}", self.source.name, E::NOUN, self.entry.name()))
    }
}

/// Builds the definition that describes these brokers. A name on which they differ gets one entry for each variant.
pub fn written(all: &[(&str, &Inventory)]) -> Value {
    let mut topics = section::<TopicEntry>(all, |has| &has.topics, is_application_topic);
    for entry in &mut topics {
        let list = entry["name"].as_str().and_then(|topic| unusual_list(all, topic));
        entry.extend(list.map(|list| ("keyQueues".to_owned(), json!(list))));
    }
    let brokers: Vec<&str> = all.iter().map(|(broker, _)| *broker).collect();
    let mut file = json!({ "exportedFrom": brokers, "topics": topics, "groups": section::<GroupEntry>(all, |has| &has.groups, |_| true) });
    if all.iter().any(|(_, has)| !has.users.is_empty()) {
        file["users"] = section::<UserEntry>(all, |has| &has.users, |_| true).into();
    }
    file
}

/// A topic's key queues, for export. `None` if they equal the write queues of these brokers, or name other brokers.
fn unusual_list(all: &[(&str, &Inventory)], topic: &str) -> Option<String> {
    let list = all.iter().find_map(|(_, has)| has.key_queues.get(topic))?;
    let queues =
        all.iter().filter_map(|(broker, has)| Some(((*broker).to_owned(), has.topics.get(topic)?.write_queue_nums)));
    let queues: KeyQueues = queues.collect_map();
    (*list != queues && list.keys().all(|broker| queues.contains_key(broker))).then(|| key_queues::print(list))
}

fn section<E: Entry>(
    all: &[(&str, &Inventory)],
    table: fn(&Inventory) -> &BTreeMap<String, E::Stored>,
    is_listed: fn(&str) -> bool,
) -> Vec<Map<String, Value>> {
    let mut variants = BTreeMap::<&str, Vec<(E, Vec<&str>)>>::new();
    for (broker, has) in all {
        for (name, stored) in table(has).iter().filter(|(name, _)| is_listed(name)) {
            let entry = E::of(name, stored);
            let known = variants.entry(name).or_default();
            match known.iter_mut().find(|(other, _)| *other == entry) {
                Some((_, brokers)) => brokers.push(broker),
                None => known.push((entry, vec![broker])),
            }
        }
    }
    let write = |(entry, brokers): (E, Vec<&str>)| {
        let mut keys = entry.written();
        if brokers.len() < all.len() {
            keys.insert("brokers".to_owned(), json!(brokers));
        }
        keys
    };
    variants.into_values().flatten().map(write).collect()
}
