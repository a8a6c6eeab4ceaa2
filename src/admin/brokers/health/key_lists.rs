//! Compares the key queues in the NameServers' routes with each other, with their entries in `ORDER_TOPIC_CONFIG`, and
//! with the brokers that exist.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join_all, try_join_all};

use super::{HealthCheck, State};
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::broker::admin::health::KEY_BROKERS;
use crate::client::KnownGroups;
use crate::maps::CollectMap;
use crate::proto::key_queues::{KeyQueues, parse};
use crate::proto::message::system::ORDER_TOPIC_CONFIG;

/// How many topics' routes are looked up. Topics whose entries differ between NameServers come first.
const TOPICS_MAX: usize = 100;

/// One NameServer's entries, by topic.
type Entries = BTreeMap<String, String>;

/// Warns of topics whose key queues differ. Errors are ignored, since a NameServer that does not respond has its own
/// row.
///
/// Health warns if the NameServers differ in a topic's key queues.
pub async fn find(cluster: &Cluster) -> Vec<HealthCheck> {
    let nameservers = cluster.admin.working_nameservers().await.unwrap_or_default();
    let asked = nameservers.iter().map(|address| cluster.admin.kv_pairs_at(address, ORDER_TOPIC_CONFIG));
    let tables = try_join_all(asked).await.unwrap_or_default();
    let mut topics = Vec::from_iter(tables.iter().flat_map(BTreeMap::keys).collect::<BTreeSet<_>>());
    topics.sort_by_cached_key(|topic| agreed_entry(&tables, topic).is_some());

    let check = async |topic: &String| {
        let asked = nameservers.iter().map(|address| cluster.admin.route_at(address, topic));
        let routes = try_join_all(asked).await.ok()?.into_iter().flatten();
        let shown = routes.map(|route| route.order_topic_conf).collect();
        let what = finding(cluster, topic, &shown, agreed_entry(&tables, topic))?;
        Some(HealthCheck::new("cluster", None, "-", (State::Warning, what)))
    };
    join_all(topics.into_iter().take(TOPICS_MAX).map(check)).await.into_iter().flatten().collect()
}

/// Health fails if a topic has key queues at a broker that no NameServer knows. A known broker that is down has its own
/// row.
pub async fn at_unknown_brokers(cluster: &Cluster, known: &KnownGroups, all: &[Broker]) -> Vec<HealthCheck> {
    let lists = all.iter().filter(|broker| broker.id == 0).filter_map(|master| master.text(KEY_BROKERS));
    let named = lists.flat_map(|list| list.split(';')).filter_map(|pair| pair.split_once(':'));
    let mut unknown = named.filter(|(broker, _)| !known.roster.contains_key(*broker)).collect_map();
    if unknown.is_empty() {
        return Vec::new();
    }
    // The roster lacks the brokers outside this command's scope.
    let registered = cluster.admin.all_clusters().await.unwrap_or_default().broker_addr_table;
    unknown.retain(|broker, _| !registered.contains_key(*broker));
    let row = |(broker, topic): (&str, &str)| {
        let fix = cluster.command(&words!("topic order {} --fix BROKER:N --ordered ignore", topic));
        let what = sentence!(
            "topic {0} has key queues at {1}, which no NameServer knows, so sends to them fail: start that broker, or \
             move the keys with {2}",
            topic,
            broker,
            Value::command(&fix)
        );
        HealthCheck::new("cluster", None, "-", (State::Failed, what))
    };
    unknown.into_iter().map(row).collect()
}

/// The topic's entry, if all NameServers have the same.
fn agreed_entry(tables: &[Entries], topic: &str) -> Option<KeyQueues> {
    let first = tables.first()?.get(topic)?;
    tables.iter().all(|table| table.get(topic) == Some(first)).then(|| parse(first))
}

fn finding(
    cluster: &Cluster,
    topic: &str,
    shown: &BTreeSet<Option<String>>,
    entry: Option<KeyQueues>,
) -> Option<Sentence> {
    let fix = cluster.command(&words!("topic order {} --fix BROKER:N", topic));
    if shown.len() > 1 {
        let free = cluster.command(&words!("topic order {} --free", topic));
        return Some(sentence!(
            "the NameServers differ in the key queues of {0}: set them with {1}, or clear them with {2}",
            topic,
            Value::command(&fix),
            Value::command(&free)
        ));
    }
    let in_force = parse(shown.first()?.as_deref()?);
    (entry? != in_force).then(|| {
        sentence!(
            "the key queues of {0} override its entry in ORDER_TOPIC_CONFIG: set both with {1}",
            topic,
            Value::command(&fix)
        )
    })
}
