//! The file: reads it strictly, writes it, and says what it wants of one broker.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{bail, ensure, Context, Result};
use serde::Deserialize;
use serde_json::{json, Map, Value};

use super::entries::{Entry, GroupEntry, TopicEntry, UserEntry};
use super::inventory::{is_applications, Inventory};
use crate::admin::Failure;
use crate::config::encoding::Encoding;
use crate::env::Disk;
use crate::proto::message::system::is_system_topic;

pub const FILE_BYTES_MAX: usize = 16 << 20;
/// Of brackets. The YAML parser's time grows with its square.
const DEPTH_MAX: i32 = 64;

/// A section that is absent says nothing, so `--prune` leaves its kind alone.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "the keys `topics`, `groups` and `users`")]
pub struct Definition {
    pub(super) topics: Option<Vec<TopicEntry>>,
    pub(super) groups: Option<Vec<GroupEntry>>,
    pub(super) users: Option<Vec<UserEntry>>,
}

impl Definition {
    pub fn read(disk: &dyn Disk, file: &Path) -> Result<Definition> {
        let bytes =
            disk.read_to_end(file, FILE_BYTES_MAX + 1).with_context(|| format!("cannot read {}", file.display()))?;
        Definition::parse(&file.display().to_string(), &bytes)
    }

    /// Checks all that needs no broker. Errors begin with `source`.
    pub fn parse(source: &str, bytes: &[u8]) -> Result<Definition> {
        decode(bytes).map_err(|error| Failure::usage(format!("{source}: {error:#}")).into())
    }

    /// The names in any `brokers`.
    pub(super) fn brokers(&self) -> BTreeSet<&String> {
        fn of<E: Entry>(entries: &Option<Vec<E>>) -> impl Iterator<Item = &String> {
            entries.iter().flatten().flat_map(E::brokers)
        }
        of(&self.topics).chain(of(&self.groups)).chain(of(&self.users)).collect()
    }

    /// The entries for a broker, as it is to have them.
    pub(super) fn wanted_at(&self, broker: &str, has: &Inventory, prunes: bool) -> Result<Inventory> {
        Ok(Inventory {
            topics: wanted(&self.topics, broker, &has.topics, prunes)?,
            groups: wanted(&self.groups, broker, &has.groups, prunes)?,
            users: wanted(&self.users, broker, &has.users, prunes)?,
        })
    }
}

fn wanted<E: Entry>(
    entries: &Option<Vec<E>>,
    broker: &str,
    has: &BTreeMap<String, E::Stored>,
    prunes: bool,
) -> Result<BTreeMap<String, E::Stored>> {
    let here = entries
        .iter()
        .flatten()
        .filter(|entry| entry.brokers().is_empty() || entry.brokers().iter().any(|name| name == broker));
    let want = |entry: &E| {
        let stored = entry.applied_to(has.get(entry.name()), prunes);
        Ok((
            entry.name().to_owned(),
            stored.map_err(|error| Failure::usage(format!("{} `{}`: {error:#}", E::NOUN, entry.name())))?,
        ))
    };
    here.map(want).collect()
}

fn decode(bytes: &[u8]) -> Result<Definition> {
    ensure!(bytes.len() <= FILE_BYTES_MAX, "it has more than {} MiB; split it", FILE_BYTES_MAX >> 20);
    let text = Encoding::decode_lossy(bytes).map_err(anyhow::Error::msg)?;
    let step = |byte: u8| i32::from(b"[{".contains(&byte)) - i32::from(b"]}".contains(&byte));
    let depth =
        text.bytes().try_fold(0, |depth, byte| Some((depth + step(byte)).max(0)).filter(|depth| *depth <= DEPTH_MAX));
    ensure!(depth.is_some(), "it has more than {DEPTH_MAX} open brackets");
    // YAML lacks some of JSON's escapes.
    let definition: Definition =
        serde_norway::from_str(&text).or_else(|error| serde_json::from_str(&text).map_err(|_| error))?;
    let Definition { topics, groups, users } = &definition;
    ensure!(
        topics.is_some() || groups.is_some() || users.is_some(),
        "it has none of the lists `topics`, `groups` and `users`"
    );
    check(topics)?;
    check(groups)?;
    check(users)?;
    if let Some(own) =
        topics.iter().flatten().map(Entry::name).find(|name| is_system_topic(name) || !is_applications(name))
    {
        bail!("brokers make the topic `{own}` themselves; leave it out");
    }
    Ok(definition)
}

fn check<E: Entry>(entries: &Option<Vec<E>>) -> Result<()> {
    let (noun, mut seen) = (E::NOUN, BTreeMap::<&str, Vec<&[String]>>::new());
    for (number, entry) in (1..).zip(entries.iter().flatten()) {
        let (name, brokers) = (entry.name(), entry.brokers());
        ensure!(!name.is_empty(), "{noun} number {number} has no `name`");
        ensure!(
            !json!(entry).to_string().contains('\u{fffd}'),
            "{noun} number {number} has text that is not UTF-8; save the file as UTF-8"
        );
        let earlier = seen.entry(name).or_default();
        let overlaps =
            |other: &&[String]| other.is_empty() || brokers.is_empty() || other.iter().any(|it| brokers.contains(it));
        ensure!(!earlier.iter().any(overlaps), "{noun} `{name}` is listed twice for one broker");
        earlier.push(brokers);
    }
    Ok(())
}

/// The file that describes these brokers. A name has one entry for each way in which they have it.
pub fn written(all: &[(&str, &Inventory)]) -> Value {
    let topics = section::<TopicEntry>(all, |has| &has.topics, is_applications);
    let mut file = json!({ "topics": topics, "groups": section::<GroupEntry>(all, |has| &has.groups, |_| true) });
    if all.iter().any(|(_, has)| !has.users.is_empty()) {
        file["users"] = section::<UserEntry>(all, |has| &has.users, |_| true).into();
    }
    file
}

fn section<E: Entry>(
    all: &[(&str, &Inventory)],
    table: fn(&Inventory) -> &BTreeMap<String, E::Stored>,
    is_listed: fn(&str) -> bool,
) -> Vec<Map<String, Value>> {
    let mut variants = BTreeMap::<&str, Vec<(E, Vec<&str>)>>::new();
    for (broker, has) in all {
        for (name, stored) in table(has).iter().filter(|(name, _)| is_listed(name)) {
            let (entry, known) = (E::of(name, stored), variants.entry(name).or_default());
            match known.iter_mut().find(|(other, _)| *other == entry) {
                Some((_, brokers)) => brokers.push(broker),
                None => known.push((entry, vec![broker])),
            }
        }
    }
    let write = |(entry, brokers): (E, Vec<&str>)| {
        let mut keys = entry.written();
        keys.extend((brokers.len() < all.len()).then(|| ("brokers".to_owned(), json!(brokers))));
        keys
    };
    variants.into_values().flatten().map(write).collect()
}
