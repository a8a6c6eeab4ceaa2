//! Finds replica groups that take sends, while the NameServers tell producers otherwise.

use futures::future::join_all;
use futures::stream::{self, StreamExt};

use super::findings::State;
use super::phrases::named;
use super::{HealthCheck, PROBES_MAX};
use crate::admin::brokers::Broker;
use crate::admin::text::{sentence, words, Value};
use crate::admin::Cluster;
use crate::config::properties;
use crate::proto::body::permission::{is_readable, is_writable};
use crate::proto::body::TopicRouteData;

/// `nameservers` are those that respond.
pub async fn find(cluster: &Cluster, nameservers: &[&str], all: &[Broker]) -> Vec<HealthCheck> {
    let masters = all.iter().filter(|broker| broker.id == 0 && broker.state.is_ok());
    let rows = stream::iter(masters).map(|master| row(cluster, nameservers, master)).buffered(PROBES_MAX);
    rows.collect::<Vec<_>>().await.into_iter().flatten().collect()
}

/// Goes by the topic that has the replica group's name, whose permission is the broker's.
async fn row(cluster: &Cluster, nameservers: &[&str], master: &Broker) -> Option<HealthCheck> {
    let name = &master.name;
    let routes = join_all(nameservers.iter().map(|address| cluster.admin.route_at(address, name))).await;
    let is_closed = |route: &Option<TopicRouteData>| route.as_ref().is_some_and(|route| is_read_only(route, name));
    let closed = nameservers.iter().zip(routes).filter(|(_, route)| route.as_ref().is_ok_and(is_closed));
    let closed = named(closed.map(|(address, _)| *address))?;
    // A drained broker reports itself.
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

/// Whether the route has a master of this name, and read-only queues there. With `brokerTopicEnable=false` they are neither.
pub fn is_read_only(route: &TopicRouteData, name: &str) -> bool {
    route.broker_datas.iter().any(|it| it.broker_name == name && it.broker_addrs.contains_key(&0))
        && route.queue_datas.iter().any(|it| it.broker_name == name && is_readable(it.perm) && !is_writable(it.perm))
}
