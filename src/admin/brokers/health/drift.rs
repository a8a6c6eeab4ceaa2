//! Groups the settings in which two servers differ by the step that makes them equal.

use super::compare::{self, Settings};
use crate::admin::text::{Sentence, Value, sentence};
use crate::config::broker::{BrokerConfig, SEGMENT_SIZE_KEY};
use crate::config::nameserver::NameServerSettings;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Remedy {
    Request,
    /// No request may change the key, so the server must be restarted with a new value.
    Restart,
    /// The value is fixed by the store's files, so the server needs a new store.
    NewStore,
}

/// Lists the shared keys that differ, grouped by remedy, each list with its advice. `set` is the command that changes
/// both servers.
pub fn find(both: [&Settings; 2], is_shared: fn(&str) -> bool, set: &str) -> Vec<(Value, Sentence)> {
    let listed = Vec::from_iter(both.iter().filter_map(|settings| settings.get("configBlackList")).cloned());
    let broker = BrokerConfig { config_black_list: listed.join(";"), ..BrokerConfig::default() };
    let is_nameserver = both[0].contains_key("maxRouteEntries");
    let remedy = |key: &str| match key {
        SEGMENT_SIZE_KEY | "mappedFileSizeConsumeQueue" => Remedy::NewStore,
        _ if broker.is_protected(key) || (is_nameserver && NameServerSettings::is_fixed(key)) => Remedy::Restart,
        _ => Remedy::Request,
    };
    let steps = [
        (Remedy::Request, sentence!("run {0}, or edit their settings files", Value::command(set))),
        (Remedy::Restart, sentence!("no request can change that: start both with the same value")),
        (
            Remedy::NewStore,
            sentence!(
                "a store keeps its file sizes: give this slave a new folder and the master's value, and keep the old folder until it has caught up"
            ),
        ),
    ];
    let differing = |kind: Remedy| compare::settings(both, |key| is_shared(key) && remedy(key) == kind);
    steps.into_iter().filter_map(|(kind, step)| Some((differing(kind)?, step))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_works_for_the_key() {
        for (key, advice) in [
            ("fileReservedTime", "run "),
            ("tieredStoreUrl", "no request can change that"),
            ("traceOn", "no request can change that"),
            ("mappedFileSizeCommitLog", "a store keeps its file sizes"),
        ] {
            let [one, other] = ["1", "2"].map(|value| {
                let pairs = [(key, value), ("configBlackList", "traceOn")];
                Settings::from(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())))
            });
            let found = find([&one, &other], compare::is_group_key, "`set`");
            let [(keys, step)] = &found[..] else { panic!("{key}: {found:?}") };
            assert!(keys.to_string().starts_with(key) && step.to_string().starts_with(advice), "{key}: {found:?}");
        }
    }
}
