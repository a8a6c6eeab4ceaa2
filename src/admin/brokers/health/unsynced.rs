//! Finds the replica groups that can lose acknowledged messages in a power cut. Each member goes by its own
//! `flushDiskType`, so a group is safe only once all of them fsync.

use std::collections::BTreeMap;

use futures::stream::{self, StreamExt};

use super::findings::State;
use super::phrases::listed;
use super::{HealthCheck, PROBES_MAX};
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::sentence;
use crate::broker::admin::health::{FENCED, FLUSH_DISK_TYPE};
use crate::config::properties;
use crate::proto::remoting::request;

pub const ASYNC_FLUSH: &str = "ASYNC_FLUSH";

/// One row for each replica group that has a member with `ASYNC_FLUSH`. Learners do not count, since no send waits for
/// them, and none becomes a master.
pub async fn find(cluster: &Cluster, all: &[Broker]) -> Vec<HealthCheck> {
    // Only metaq's brokers report whether they are fenced.
    let members = Vec::from_iter(all.iter().filter(|broker| broker.text(FENCED).is_some() && !is_learner(broker)));
    let asked = stream::iter(members).map(|broker| if_unsynced(cluster, broker));
    let unsynced: Vec<Option<&Broker>> = asked.buffered(PROBES_MAX).collect().await;
    rows(unsynced.into_iter().flatten(), all)
}

/// Whether the broker's release defaults to `ASYNC_FLUSH`, while a broker of its cluster has a later one and fsyncs.
pub fn awaits_upgrade(broker: &Broker, all: &[Broker]) -> bool {
    let syncs = |other: &Broker| other.text(FLUSH_DISK_TYPE).is_some_and(|flush| flush != ASYNC_FLUSH);
    broker.text(FLUSH_DISK_TYPE).is_none() && all.iter().any(|other| other.cluster == broker.cluster && syncs(other))
}

fn is_learner(broker: &Broker) -> bool {
    broker.membership.as_ref().is_some_and(|membership| membership.is_learner)
}

async fn if_unsynced<'a>(cluster: &Cluster, broker: &'a Broker) -> Option<&'a Broker> {
    if let Some(flush) = broker.text(FLUSH_DISK_TYPE) {
        return (flush == ASYNC_FLUSH).then_some(broker);
    }
    let shown = cluster.admin.shown_settings(&broker.address, request::GET_BROKER_CONFIG).await.ok()?;
    // `in_effect` has only the keys whose saved value waits for a restart.
    let mut settings = [shown.in_effect, shown.saved].into_iter().flat_map(|text| properties::parse(&text));
    let (_, flush) = settings.find(|(key, _)| key == FLUSH_DISK_TYPE)?;
    (flush == ASYNC_FLUSH).then_some(broker)
}

/// Health warns if a member runs with `ASYNC_FLUSH` during an upgrade that makes `SYNC_FLUSH` the default. Otherwise
/// `ASYNC_FLUSH` is the operator's choice, and an `ok` row says that a power cut can lose acknowledged messages.
pub(super) fn rows<'a>(unsynced: impl Iterator<Item = &'a Broker>, all: &[Broker]) -> Vec<HealthCheck> {
    let mut groups = BTreeMap::<&str, Vec<&Broker>>::new();
    for broker in unsynced {
        groups.entry(&broker.name).or_default().push(broker);
    }
    let row = |(name, members): (&str, Vec<&Broker>)| {
        let addresses = listed(members.iter().map(|member| &member.address));
        let what = sentence!("a power cut can lose acknowledged messages, because of ASYNC_FLUSH at {0}", addresses);
        let finding = if members.iter().any(|member| awaits_upgrade(member, all)) {
            (State::Warning, sentence!("{0}: finish the upgrade, which makes SYNC_FLUSH the default", what))
        } else {
            (State::Ok, what)
        };
        HealthCheck::new("replicas", Some(name), "-", finding)
    };
    groups.into_iter().map(row).collect()
}
