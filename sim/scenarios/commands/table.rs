//! Reads `table.yaml`, and checks that it leaves no command out.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::Value;

use crate::interruptions::Case;
use crate::security::Security;

/// Cases that can follow each other on one cluster.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Family {
    #[serde(default)]
    pub security: Security,
    pub cases: Vec<Case>,
}

static TABLE: LazyLock<Value> =
    LazyLock::new(|| serde_saphyr::from_str(include_str!("table.yaml")).expect("table.yaml is YAML"));

pub(super) fn families() -> &'static [Family] {
    static FAMILIES: LazyLock<Vec<Family>> =
        LazyLock::new(|| serde_json::from_value(TABLE["families"].clone()).expect("table.yaml lists families"));
    &FAMILIES
}

pub(super) fn cases() -> Vec<(Security, &'static Case)> {
    families().iter().flat_map(|family| family.cases.iter().map(move |case| (family.security, case))).collect()
}

/// The command's name, and its arguments.
pub(super) fn split(line: &str) -> (String, Vec<&str>) {
    let mut words = Vec::from_iter(line.split_whitespace());
    let name_len = match words[..] {
        ["cluster", "kv", ..] | ["cluster", "config", "set", ..] => 3,
        ["tail", ..] => 1,
        _ => 2,
    };
    let arguments = words.split_off(words.len().min(name_len));
    (words.join(" "), arguments)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::MISHAPS;
    use super::*;

    fn names(list: &Value) -> Vec<String> {
        serde_json::from_value(list.clone()).unwrap()
    }

    #[test]
    fn every_command_is_interrupted_or_read_only_or_excused() {
        let mut listed = BTreeSet::from_iter(cases().iter().map(|(_, case)| split(&case.line).0));
        let mut others = names(&TABLE["read_only"]);
        for excuse in TABLE["excused"].as_array().unwrap() {
            assert!(excuse["reason"].is_string(), "{excuse} needs a reason");
            others.extend(names(&excuse["commands"]));
        }
        for name in others {
            assert!(listed.insert(name.clone()), "`{name}` is listed twice");
        }
        let commands = BTreeSet::from_iter(crate::manual::commands().into_iter().map(str::to_owned));
        let differing = Vec::from_iter(commands.symmetric_difference(&listed));
        assert!(differing.is_empty(), "table.yaml and the command line differ in {differing:?}");
    }

    #[test]
    fn the_full_stage_runs_every_case() {
        let sweep = format!("sweep every_point --seeds 0..{} ", cases().len() * MISHAPS.len());
        assert!(include_str!("../../../.ci/full").contains(&sweep), ".ci/full needs `{sweep}`");
    }
}
