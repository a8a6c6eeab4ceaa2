//! Finds keys of the KV config in which the NameServers differ, as after a `cluster kv put` that missed one.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join_all, try_join_all};

use super::HealthCheck;
use super::findings::State;
use crate::admin::Cluster;
use crate::admin::text::{Value, sentence, words};
use crate::proto::message::system::{ORDER_TOPIC_CONFIG, OWN_KV_PREFIX};

/// How many namespaces are read, and how many keys are reported.
const REPORTED_MAX: usize = 5;

/// Health warns if the NameServers differ in a key of their KV config.
pub async fn find(cluster: &Cluster, responding: &[&str]) -> Vec<HealthCheck> {
    if responding.len() < 2 {
        return Vec::new();
    }
    let answers = join_all(responding.iter().map(|address| cluster.admin.kv_digests_at(address))).await;
    let known = responding.iter().zip(answers).filter_map(|(address, digests)| Some((*address, digests.ok()??)));
    let (nameservers, digests): (Vec<&str>, Vec<_>) = known.unzip();
    // Key queues have their own check. Code that reads metaq's own namespaces tolerates a NameServer that lacks a
    // change.
    let is_compared = |namespace: &&String| *namespace != ORDER_TOPIC_CONFIG && !namespace.starts_with(OWN_KV_PREFIX);

    let mut rows = Vec::new();
    for namespace in differing_keys(&digests).filter(is_compared).take(REPORTED_MAX) {
        let asked = nameservers.iter().map(|address| cluster.admin.kv_pairs_at(address, namespace));
        let tables = try_join_all(asked).await.unwrap_or_default();
        rows.extend(differing_keys(&tables).take(REPORTED_MAX - rows.len()).map(|key| row(namespace, key)));
    }
    rows
}

fn differing_keys(tables: &[BTreeMap<String, String>]) -> impl Iterator<Item = &String> {
    let keys = BTreeSet::from_iter(tables.iter().flat_map(BTreeMap::keys));
    keys.into_iter().filter(|key| tables.iter().any(|table| table.get(*key) != tables[0].get(*key)))
}

fn row(namespace: &str, key: &str) -> HealthCheck {
    let put = words!("`metaq cluster kv put {} {} VALUE`", namespace, key);
    let delete = words!("`metaq cluster kv delete {} {}`", namespace, key);
    let what = sentence!(
        "the NameServers differ in a key of their KV config: set it with {0}, or remove it with {1}",
        Value::command(&put),
        Value::command(&delete)
    );
    HealthCheck::new("cluster", None, "-", (State::Warning, what))
}
