//! Health findings about unfinished moves: paused topics, queues that got no keys, and replacements of brokers.

use std::collections::BTreeSet;

use super::HealthCheck;
use super::findings::State;
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::{Value, sentence, words};
use crate::broker::admin::health::{PAUSED_TOPICS, TOPICS_WITH_UNREAD_QUEUES, TOPICS_WITH_UNUSED_QUEUES};
use crate::client::REPLACEMENTS;
use crate::env::Canary;

/// The most paused topics that get a row of their own.
const PAUSES_MAX: usize = 5;

/// Reports the unfinished moves. `nameservers` are the NameServers that respond.
///
/// Health fails if a topic is paused for a change of its key queues.
///
/// Health warns if a `broker replace` is unfinished.
///
/// Health warns if a topic has write queues that get no keys, or that no consumer can read.
pub async fn find(cluster: &Cluster, nameservers: &[&str], all: &[Broker]) -> Vec<HealthCheck> {
    let mut rows = Vec::new();
    for (broker, line) in cluster.admin.unfinished_replacements(nameservers).await {
        if all.iter().any(|it| it.name == broker) {
            crate::sometimes!("health named an unfinished replacement");
            let drop = words!("`metaq cluster kv delete {} {}`", REPLACEMENTS, broker);
            let what = sentence!(
                "its replacement is unfinished: unless it is running, finish it with {0}, or leave it so with {1}",
                Value::Command(format!("metaq {line}")),
                Value::command(&drop)
            );
            rows.push(HealthCheck::new("replicas", Some(&broker), "-", (State::Warning, what)));
        }
    }
    let update = |topic: &str| words!("`metaq topic update {} --ordered pause`", topic);
    let paused = topics_under(PAUSED_TOPICS, all);
    let mut reported = paused.iter().filter(|_| !cluster.env.canary(Canary::HealthIgnoresPause));
    for topic in reported.by_ref().take(PAUSES_MAX) {
        crate::sometimes!("health failed for a paused topic");
        let what = sentence!(
            "topic {0} is paused, and refuses sends: unless its command is running, repeat that, finish \
             with {1}, or go back with `--ordered cancel`",
            *topic,
            Value::command(&update(topic))
        );
        rows.push(HealthCheck::new("cluster", None, "-", (State::Failed, what)));
    }
    if let more @ 1.. = reported.count() {
        let what = sentence!(
            "at least {0} more topics are paused: the command that has paused them finishes them all",
            more as i64
        );
        rows.push(HealthCheck::new("cluster", None, "-", (State::Failed, what)));
    }
    for topic in topics_under(TOPICS_WITH_UNUSED_QUEUES, all).difference(&paused) {
        let lower = words!("`metaq topic update {} --queues N`", topic);
        let what = sentence!(
            "topic {0} has write queues that get no keys: spread the keys with {1}, or remove \
             those queues with {2}",
            *topic,
            Value::command(&update(topic)),
            Value::command(&lower)
        );
        rows.push(HealthCheck::new("cluster", None, "-", (State::Warning, what)));
    }
    for topic in topics_under(TOPICS_WITH_UNREAD_QUEUES, all) {
        let raise = words!("`metaq topic update {} --read-queues N`", topic);
        let what = sentence!(
            "topic {0} has write queues that no consumer can read: raise its read queues with {1}",
            topic,
            Value::command(&raise)
        );
        rows.push(HealthCheck::new("cluster", None, "-", (State::Warning, what)));
    }
    rows
}

/// The topics that any master names under this key of its runtime information.
fn topics_under<'a>(key: &str, all: &'a [Broker]) -> BTreeSet<&'a str> {
    let masters = all.iter().filter(|broker| broker.id == 0);
    masters.filter_map(|master| master.text(key)).flat_map(|topics| topics.split(',')).collect()
}
