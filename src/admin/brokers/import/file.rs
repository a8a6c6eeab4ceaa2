//! Reads an import file of topics or consumer groups. It rejects unknown fields, which the same types ignore on the
//! wire.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result};
use serde::Deserialize;
use serde_json::{Value, json};

use super::entry::Entry;
use crate::admin::definition::inventory::{is_application_topic, is_proxy_internal};
use crate::admin::{Cluster, Failure};
use crate::maps::CollectMap;
use crate::proto::body::permission::INHERIT;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig, from_slice, to_vec};
use crate::proto::message::system::{is_system_group, is_system_topic};

/// The size limit of an import file. It is half a frame, because the request spells out the defaults that a file may
/// omit.
const FILE_BYTES_MAX: usize = 8 << 20;
/// Getters of Apache's classes that only repeat other fields. Some JSON libraries export them.
const DERIVED: [&str; 2] = ["topicMessageType", "retryPolicy"];

/// Reads the file's entries, and puts `+` before each attribute key that has no sign, as brokers require.
pub fn read<T: Entry>(cluster: &Cluster, file: &Path) -> Result<Vec<T>> {
    let bytes = cluster.env.disk.read_to_end(file, FILE_BYTES_MAX + 1);
    let bytes = bytes.with_context(|| format!("cannot read {}", file.display()))?;
    if bytes.len() > FILE_BYTES_MAX {
        return Err(Failure::usage(format!("{} has more than {FILE_BYTES_MAX} bytes; split it", file.display())).into());
    }
    parse(&bytes).map_err(|error| Failure::usage(format!("{}: {error:#}", file.display())).into())
}

fn parse<T: Entry>(bytes: &[u8]) -> Result<Vec<T>> {
    let noun = T::NOUN;
    let is_table = bytes.trim_ascii_start().starts_with(b"{");
    let mut entries: Vec<T> = if is_table { of_table(bytes)? } else { from_slice(bytes)? };
    // Do not check Apache's own files for unknown fields: they have every field that their release knows.
    let written: Vec<Value> =
        if is_table { entries.iter().map(|entry| json!(entry)).collect() } else { from_slice(bytes)? };
    let mut names = BTreeSet::new();
    let has_names = !entries.is_empty() && entries.iter().all(|entry| !entry.name().is_empty());
    anyhow::ensure!(has_names, "it needs at least one object, each with a `{noun}Name`");
    for (entry, written) in entries.iter_mut().zip(&written) {
        anyhow::ensure!(names.insert(entry.name().to_owned()), "{noun} `{}` is listed twice", entry.name());
        compare(noun, written, &json!(entry)).with_context(|| format!("{noun} `{}`", entry.name()))?;
        let signed =
            |(key, value): (String, _)| (if key.starts_with(['+', '-']) { key } else { format!("+{key}") }, value);
        *entry.attributes() = std::mem::take(entry.attributes()).into_iter().map(signed).collect_map();
    }
    Ok(entries)
}

/// The applications' entries in `topics.json`, `subscriptionGroup.json`, or the file of `mqadmin exportMetadata`.
fn of_table<T: Entry>(bytes: &[u8]) -> Result<Vec<T>> {
    #[derive(Default, Deserialize)]
    #[serde(default, rename_all = "camelCase")]
    struct Tables {
        topic_config_table: BTreeMap<String, TopicConfig>,
        subscription_group_table: BTreeMap<String, SubscriptionGroupConfig>,
    }
    let Tables { topic_config_table: mut topics, subscription_group_table: mut groups } = from_slice(bytes)?;
    // Skip system topics. A broker's topics of its own name and of its cluster's name are the only ones with the
    // inherit bit.
    topics.retain(|name, it| {
        is_application_topic(name)
            && !is_system_topic(name)
            && !is_proxy_internal(name)
            && it.perm & INHERIT == 0
            && !name.ends_with("_REPLY_TOPIC")
    });
    groups.retain(|name, _| !is_system_group(name) && !is_proxy_internal(name));
    let entries = if T::NOUN == TopicConfig::NOUN {
        to_vec(&Vec::from_iter(topics.values()))
    } else {
        to_vec(&Vec::from_iter(groups.values()))
    };
    Ok(from_slice(&entries)?)
}

/// Rejects any field or value under `key` that the file has but that parsing did not keep.
fn compare(key: &str, written: &Value, understood: &Value) -> Result<()> {
    match (written, understood) {
        (Value::Object(written), Value::Object(known)) => {
            for (key, value) in written {
                match known.get(key) {
                    Some(understood) => compare(key, value, understood)?,
                    None if DERIVED.contains(&key.as_str()) => {}
                    None => {
                        let known: Vec<_> = known.keys().map(String::as_str).collect();
                        anyhow::bail!("unknown key `{key}`; the keys are {}", known.join(", "))
                    }
                }
            }
            Ok(())
        }
        (Value::Array(written), Value::Array(understood)) => {
            for (written, understood) in written.iter().zip(understood) {
                compare(key, written, understood)?;
            }
            Ok(())
        }
        (Value::String(written), Value::String(understood)) if !written.eq_ignore_ascii_case(understood) => {
            anyhow::bail!("unknown value `{written}` of `{key}`")
        }
        _ => Ok(()),
    }
}
