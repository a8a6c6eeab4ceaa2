//! `metaq cluster health --probe`: sends a message to each replica group and reads it, at the address that clients use.

use std::collections::BTreeMap;

use futures::future::join_all;

use super::findings::{Finding, State};
use super::routes::is_read_only;
use super::HealthCheck;
use crate::admin::text::{sentence, Sentence, Value};
use crate::admin::Cluster;
use crate::client::Error;
use crate::proto::body::BrokerData;

/// One row for each replica group that is registered, and one for each cluster that takes no sends.
pub async fn probe(cluster: &Cluster) -> Vec<HealthCheck> {
    let brokers = cluster.admin.brokers().await.unwrap_or_default();
    let mut rows = join_all(brokers.iter().map(|broker| row(cluster, &broker.broker_name))).await;
    rows.extend(closed_clusters(cluster, &brokers).await);
    rows
}

/// A drained broker takes the probe's message, but no application's.
async fn closed_clusters(cluster: &Cluster, brokers: &[BrokerData]) -> Vec<HealthCheck> {
    let routes = join_all(brokers.iter().map(|broker| cluster.admin.route(&broker.broker_name))).await;
    let mut is_closed = BTreeMap::<&str, bool>::new();
    for (broker, route) in brokers.iter().zip(routes) {
        *is_closed.entry(&broker.cluster).or_insert(true) &=
            route.is_ok_and(|it| is_read_only(&it, &broker.broker_name));
    }
    // `--broker` leaves some out, which may take sends.
    let registered = cluster.admin.all_clusters().await.unwrap_or_default().broker_addr_table;
    for other in registered.values().filter(|other| brokers.iter().all(|it| it.broker_name != other.broker_name)) {
        is_closed.remove(other.cluster.as_str());
    }
    let row = |name: &str| {
        let what = sentence!(
            "no client can send: the routes of all replica groups of {0} are read-only; see `metaq broker undrain`",
            name
        );
        HealthCheck::new("probe", None, "-", (State::Failed, what))
    };
    is_closed.into_iter().filter(|(_, is_closed)| *is_closed).map(|(name, _)| row(name)).collect()
}

async fn row(cluster: &Cluster, broker: &str) -> HealthCheck {
    match cluster.admin.address_for_clients(broker).await {
        Ok(address) => HealthCheck::new("probe", Some(broker), &address, round_trip(cluster, broker, &address).await),
        Err(error) => HealthCheck::new("probe", Some(broker), "-", failure(sentence!("clients get no route"), &error)),
    }
}

/// Every broker has a system topic of its own name, so no other replica group takes this message.
async fn round_trip(cluster: &Cluster, topic: &str, address: &str) -> Finding {
    let clock = &cluster.env.clock;
    let body = format!("metaq cluster health --probe {:016x}", cluster.env.rng.next_u64());
    let began = clock.monotonic();
    let offset = match cluster.admin.send_at(address, topic, body.as_bytes()).await {
        Ok(offset) => offset,
        Err(error) => return failure(sentence!("a send fails"), &error),
    };
    let sent = clock.monotonic();
    match cluster.admin.pull_at(address, topic, offset).await {
        Ok(read) if read == body.as_bytes() => {
            let [send_ms, read_ms] = [sent - began, clock.monotonic() - sent].map(|time| time.as_secs_f64() * 1e3);
            (State::Ok, sentence!("sent in {0} ms, read in {1} ms", Value::Rate(send_ms), Value::Rate(read_ms)))
        }
        Ok(_) => (State::Failed, sentence!("another message is at offset {0} than the one that was sent", offset)),
        Err(error) => failure(sentence!("the message was sent, but cannot be read"), &error),
    }
}

fn failure(what: Sentence, error: &Error) -> Finding {
    (State::Failed, sentence!("{0}: {1}", what, Value::reported(error)))
}
