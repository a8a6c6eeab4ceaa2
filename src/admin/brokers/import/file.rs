//! Reads a file of topics or groups strictly. On the wire, the same types pass over what they do not know.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::{json, Value};

use super::entry::Entry;
use crate::admin::{Cluster, Failure};
use crate::proto::body::from_slice;

/// Half a frame, because the request spells out the defaults that a file may omit.
const FILE_BYTES_MAX: usize = 8 << 20;
/// Getters of Apache's classes that only repeat other fields. Some JSON libraries export them.
const DERIVED: [&str; 2] = ["topicMessageType", "retryPolicy"];

/// The entries, with a sign before each attribute's key, as brokers want it.
pub fn read<T: Entry>(cluster: &Cluster, file: &Path) -> Result<Vec<T>> {
    let bytes = cluster.env.disk.read_to_end(file, FILE_BYTES_MAX + 1);
    let bytes = bytes.with_context(|| format!("cannot read {}", file.display()))?;
    if bytes.len() > FILE_BYTES_MAX {
        return Err(Failure::usage(format!("{} has more than {FILE_BYTES_MAX} bytes; split it", file.display())).into());
    }
    parse(&bytes).map_err(|error| Failure::usage(format!("{}: {error:#}", file.display())).into())
}

fn parse<T: Entry>(bytes: &[u8]) -> Result<Vec<T>> {
    let mut entries: Vec<T> = from_slice(bytes)?;
    let written: Vec<Value> = from_slice(bytes)?;
    let noun = T::NOUN;
    let mut names = BTreeSet::new();
    let has_names = !entries.is_empty() && entries.iter().all(|entry| !entry.name().is_empty());
    anyhow::ensure!(has_names, "it needs at least one object, each with a `{noun}Name`");
    for (entry, written) in entries.iter_mut().zip(&written) {
        anyhow::ensure!(names.insert(entry.name().to_owned()), "{noun} `{}` is listed twice", entry.name());
        compare(noun, written, &json!(entry)).with_context(|| format!("{noun} `{}`", entry.name()))?;
        let signed =
            |(key, value): (String, _)| (if key.starts_with(['+', '-']) { key } else { format!("+{key}") }, value);
        *entry.attributes() = std::mem::take(entry.attributes()).into_iter().map(signed).collect();
    }
    Ok(entries)
}

/// Refuses what was written under `key` but not understood.
fn compare(key: &str, written: &Value, understood: &Value) -> Result<()> {
    match (written, understood) {
        (Value::Object(written), Value::Object(known)) => {
            written.iter().try_for_each(|(key, value)| match known.get(key) {
                Some(understood) => compare(key, value, understood),
                None if DERIVED.contains(&key.as_str()) => Ok(()),
                None => {
                    let known: Vec<_> = known.keys().map(String::as_str).collect();
                    anyhow::bail!("unknown key `{key}`; the keys are {}", known.join(", "))
                }
            })
        }
        (Value::Array(written), Value::Array(understood)) => {
            written.iter().zip(understood).try_for_each(|(written, understood)| compare(key, written, understood))
        }
        (Value::String(written), Value::String(understood)) if !written.eq_ignore_ascii_case(understood) => {
            anyhow::bail!("unknown value `{written}` of `{key}`")
        }
        _ => Ok(()),
    }
}
