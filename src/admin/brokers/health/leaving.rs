//! Health findings about a `broker retire` or a `cluster vacate` that has ended halfway. A master that a retirement has
//! closed to sends reports that state itself.

use std::collections::{BTreeMap, BTreeSet};

use super::HealthCheck;
use super::findings::State;
use super::phrases::named;
use crate::admin::Cluster;
use crate::admin::brokers::retire::key_lists;
use crate::admin::text::{Value, sentence, words};
use crate::client::{Controllers, KnownGroups};

/// Health fails if a retired replica group still has key queues.
///
/// Health warns if a `broker retire` or `cluster vacate` has ended halfway.
pub async fn rows(cluster: &Cluster, known: &KnownGroups) -> Vec<HealthCheck> {
    let mut rows = of_retired(cluster, &known.retired).await;
    rows.extend(known.controllers.iter().filter(|all| all.have_majority()).flat_map(of_vacated));
    rows
}

/// Findings about half-retired replica groups. Errors are ignored, since servers that do not respond have their own
/// rows.
async fn of_retired(cluster: &Cluster, retired: &BTreeSet<String>) -> Vec<HealthCheck> {
    if retired.is_empty() {
        return Vec::new();
    }
    let registered = cluster.admin.clusters().await.unwrap_or_default().broker_addr_table;
    let lists = key_lists(cluster, |_| true).await.unwrap_or_default();
    let row = |name: &String| {
        let retire = words!("`metaq broker retire {}`", name);
        let keyed =
            BTreeSet::from_iter(lists.iter().filter(|(_, list)| list.contains_key(name)).map(|(topic, _)| topic));
        let finding = if registered.contains_key(name) {
            (
                State::Warning,
                sentence!("is retired, but still registered: run {0}, and stop its brokers", Value::command(&retire)),
            )
        } else {
            let topics = named(keyed)?;
            (
                State::Failed,
                sentence!("is retired, but still has keys of {0}: run {1}", topics, Value::command(&retire)),
            )
        };
        Some(HealthCheck::new("replicas", Some(name), "-", finding))
    };
    retired.iter().filter_map(row).collect()
}

/// The hosts on which only some of the running members are vacated.
fn of_vacated(all: &Controllers) -> Vec<HealthCheck> {
    let mut states = BTreeMap::<&str, BTreeSet<bool>>::new();
    for (group, report) in all.overview.groups.keys().filter_map(|name| all.managed(name)) {
        for (id, member) in &group.members {
            let is_vacated = report.living.get(id).map(|report| group.is_vacated(*id, report));
            states.entry(member.host()).or_default().extend(is_vacated);
        }
    }
    states.retain(|_, states| states.len() > 1);
    let row = |host: &str| {
        let vacate = words!("`metaq cluster vacate {}`", host);
        let undo = words!("`metaq cluster vacate {} --undo`", host);
        let what = sentence!(
            "is vacated for only some of its members: run {0}, or {1}",
            Value::command(&vacate),
            Value::command(&undo)
        );
        HealthCheck::new("cluster", None, host, (State::Warning, what))
    };
    states.into_keys().map(row).collect()
}
