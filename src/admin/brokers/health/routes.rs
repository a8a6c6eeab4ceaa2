//! Finds read-only routes: of a replica group that takes sends, and of all replica groups of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use futures::stream::{self, StreamExt};

use super::findings::State;
use super::phrases::named;
use super::{HealthCheck, PROBES_MAX};
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::{Value, sentence, words};
use crate::config::properties;
use crate::proto::body::TopicRouteData;
use crate::proto::body::permission::{is_readable, is_writable};

/// Reports read-only routes. `nameservers` are the NameServers that respond.
///
/// Health fails if the routes of all replica groups of a cluster are read-only, as after a drain of each.
///
/// Health warns if a NameServer has read-only routes to a writable broker.
pub async fn find(cluster: &Cluster, nameservers: &[&str], all: &[Broker]) -> Vec<HealthCheck> {
    let masters = all.iter().filter(|broker| broker.id == 0 && broker.state.is_ok());
    let ask = async |master| (master, closed_at(cluster, nameservers, master).await);
    let mut closed: Vec<(&Broker, Vec<&str>)> = stream::iter(masters).map(ask).buffered(PROBES_MAX).collect().await;
    closed.retain(|(_, at)| !at.is_empty());

    let rows = stream::iter(&closed).map(|(master, at)| row(cluster, master, at)).buffered(PROBES_MAX);
    let mut rows = Vec::from_iter(rows.collect::<Vec<_>>().await.into_iter().flatten());
    let everywhere = closed.iter().filter(|(_, at)| at.len() == nameservers.len());
    rows.extend(closed_clusters(cluster, everywhere.map(|(master, _)| master.name.as_str()).collect()).await);
    rows
}

/// The NameServers whose routes to this master are read-only. It checks the topic that has the replica group's name,
/// because that topic has the broker's permission.
async fn closed_at<'a>(cluster: &Cluster, nameservers: &[&'a str], master: &Broker) -> Vec<&'a str> {
    let name = &master.name;
    let routes = join_all(nameservers.iter().map(|address| cluster.admin.route_at(address, name))).await;
    let is_closed = |route: &Option<TopicRouteData>| route.as_ref().is_some_and(|route| is_read_only(route, name));
    let closed = nameservers.iter().zip(routes).filter(|(_, route)| route.as_ref().is_ok_and(is_closed));
    closed.map(|(address, _)| *address).collect()
}

/// One row for each cluster whose replica groups are all in `closed`.
async fn closed_clusters(cluster: &Cluster, closed: BTreeSet<&str>) -> Vec<HealthCheck> {
    if closed.is_empty() {
        return Vec::new();
    }
    // List all brokers: `--broker` may exclude some that accept sends.
    let registered = cluster.admin.all_clusters().await.unwrap_or_default().broker_addr_table;
    let mut is_closed = BTreeMap::<&str, bool>::new();
    for group in registered.values() {
        *is_closed.entry(&group.cluster).or_insert(true) &= closed.contains(group.broker_name.as_str());
    }
    let row = |name: &str| {
        let what = sentence!(
            "no client can send: the routes of all replica groups of {0} are read-only; see `metaq broker undrain`",
            name
        );
        HealthCheck::new("cluster", None, "-", (State::Failed, what))
    };
    is_closed.into_iter().filter(|(_, is_closed)| *is_closed).map(|(name, _)| row(name)).collect()
}

async fn row(cluster: &Cluster, master: &Broker, closed_at: &[&str]) -> Option<HealthCheck> {
    let name = &master.name;
    let closed = named(closed_at.iter().copied())?;
    // A drained broker gets no row here, because it reports that state itself.
    let settings = properties::parse(&cluster.admin.broker_settings(&master.address).await.ok()?);
    let (_, permission) = settings.iter().find(|(key, _)| key == "brokerPermission")?;
    let undrain = words!("`metaq broker undrain {} --routes-only`", name);
    let what = sentence!(
        "producers send nothing to it, because its routes are read-only at {0}: open them with {1}",
        closed,
        Value::command(&undrain)
    );
    is_writable(permission.parse().ok()?).then(|| HealthCheck::new("replicas", Some(name), "-", (State::Warning, what)))
}

/// Whether the route has a master of this name, and read-only queues there. With `brokerTopicEnable=false` the queues
/// are neither readable nor writable.
fn is_read_only(route: &TopicRouteData, name: &str) -> bool {
    route.broker_datas.iter().any(|it| it.broker_name == name && it.broker_addrs.contains_key(&0))
        && route.queue_datas.iter().any(|it| it.broker_name == name && is_readable(it.perm) && !is_writable(it.perm))
}
