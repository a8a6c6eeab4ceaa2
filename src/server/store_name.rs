//! The broker name of a store. Key queues, the NameServers' lists and the bucket all refer to that name.
//!
//! A broker creates a system topic with its name at each start, as RocketMQ 5 does, so the topic table tells the name. A
//! store that has had several names records the present one in `config/brokerName`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Result, ensure};

use super::membership::has_records;
use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::state::Saved;
use crate::broker::topics::TopicTable;
use crate::config::broker::BrokerConfig;
use crate::env::Env;
use crate::files::config_file::ConfigFile;
use crate::maps::CollectMap;
use crate::proto::body::TopicConfigSerializeWrapper;
use crate::proto::key_queues;
use crate::proto::message::system::MEMBER_PREFIX;
use crate::store::paths;

/// The name of a new store of `metaq up`, or of a machine without a host name.
pub(crate) const DEFAULT: &str = "broker-a";
const RECORD_BYTES_MAX: u64 = 256;

/// The names that a store may have, each with the number of topics that have key queues under it.
type Names = BTreeMap<String, usize>;

/// The name of the store at `root`, for a broker without `brokerName`. A new store gets `default`. Writes nothing.
pub(crate) fn kept_or(env: &Env, root: &Path, default: &str) -> Result<String> {
    Ok(choose(&names_of(env, root)?, default).to_owned())
}

/// Fails if `brokerName` is not the store's name, unless the store holds nothing yet. Writes nothing.
pub(super) fn check(env: &Env, config: &BrokerConfig) -> Result<()> {
    let root = Path::new(&config.store_path_root_dir);
    let names = names_of(env, root)?;
    let given = &config.broker_name;
    let own = choose(&names, given);
    if own == given {
        return Ok(());
    }
    let has_group = MemberFile::read(env, root)?.is_some_and(|file| file.record().group.is_some());
    ensure!(
        names[own] == 0 && !has_group && !has_records(env, config),
        "the store in {} belongs to the broker {own}, and brokerName is {given}: set brokerName={own}, or give {given} a \
         folder of its own. `metaq broker replace` moves a broker's traffic to another name",
        root.display()
    );
    Ok(())
}

/// Records the broker's name, unless its `topics` tell it. The store must be locked.
pub(super) async fn record(env: &Env, config: &BrokerConfig, topics: &TopicConfigSerializeWrapper) -> Result<()> {
    let name = &config.broker_name;
    let (mut file, recorded) = open_record(env, Path::new(&config.store_path_root_dir))?;
    let is_told = recorded.map_or_else(|| names_in(topics).keys().all(|it| it == name), |it| it == *name);
    // A broker starts on a full disk too, and its next start tries again.
    if !is_told && let Err(error) = file.save(format!("{name}\n").as_bytes()).await {
        tracing::warn!(%error, "cannot record the store's broker name");
    }
    Ok(())
}

/// `wanted`, if the store is new or may have that name. Otherwise the name that the most topics depend on.
fn choose<'a>(names: &'a Names, wanted: &'a str) -> &'a str {
    if names.contains_key(wanted) {
        return wanted;
    }
    names.iter().max_by_key(|(_, topics)| **topics).map_or(wanted, |(name, _)| name)
}

fn names_of(env: &Env, root: &Path) -> Result<Names> {
    if !env.disk.exists(&paths::config_dir(root)) {
        return Ok(Names::new());
    }
    let topics = Saved::read_journaled::<TopicTable>(env, root)?;
    Ok(match open_record(env, root)?.1 {
        Some(name) => Names::from([(name.clone(), topics_with_keys_at(&topics, &name))]),
        None => names_in(&topics),
    })
}

/// The names under which a broker has started with these topics.
fn names_in(topics: &TopicConfigSerializeWrapper) -> Names {
    let names = topics.topic_config_table.keys().filter_map(|topic| topic.strip_prefix(MEMBER_PREFIX));
    names.map(|name| (name.to_owned(), topics_with_keys_at(topics, name))).collect_map()
}

fn topics_with_keys_at(topics: &TopicConfigSerializeWrapper, name: &str) -> usize {
    topics.topic_config_table.values().filter_map(key_queues::of).filter(|list| list.contains_key(name)).count()
}

fn record_path(root: &Path) -> PathBuf {
    paths::config_dir(root).join("brokerName")
}

fn open_record(env: &Env, root: &Path) -> Result<(ConfigFile, Option<String>)> {
    let parse = |bytes: &[u8]| {
        let name = str::from_utf8(bytes).unwrap_or_default().trim();
        let is_name = !name.is_empty() && !name.contains(|it: char| it.is_whitespace() || it.is_control());
        is_name.then(|| name.to_owned()).ok_or("it is not a broker name")
    };
    let (file, loaded) = ConfigFile::open(Arc::clone(&env.disk), record_path(root), RECORD_BYTES_MAX, parse)?;
    Ok((file, loaded.into_value()))
}
