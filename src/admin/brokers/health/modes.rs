//! Finds consumer groups whose consume mode for a topic is pull at one master and POP at another.

use std::collections::{BTreeMap, BTreeSet};

use futures::stream::{self, StreamExt};

use super::findings::State;
use super::phrases::named;
use super::{HealthCheck, PROBES_MAX};
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::{Value, sentence, words};
use crate::broker::admin::health::FENCED;
use crate::maps::CollectMap;
use crate::proto::body::{BrokerData, MessageRequestMode, SetMessageRequestModeRequestBody};

/// The most differing modes whose topics are looked up in the routes.
const SUSPECTS_MAX: usize = 256;
const ROWS_MAX: usize = 5;

/// The modes that are set at one master.
struct Modes<'a> {
    broker: &'a Broker,
    /// The modes, by topic and consumer group.
    set: BTreeMap<(String, String), SetMessageRequestModeRequestBody>,
}

/// One warning for each mode that not all masters of its topic have, with the command that sets it everywhere.
///
/// Health warns if the masters differ in a consumer group's consume mode.
pub async fn find(cluster: &Cluster, all: &[Broker]) -> Vec<HealthCheck> {
    // Compare only metaq's brokers, which alone report whether they are fenced. RocketMQ 4 has no modes.
    let masters = Vec::from_iter(all.iter().filter(|broker| broker.id == 0 && broker.text(FENCED).is_some()));
    if masters.len() < 2 {
        return Vec::new();
    }
    let asked = stream::iter(masters).map(|broker| Modes::ask(cluster, broker)).buffered(PROBES_MAX);
    let mut clusters = BTreeMap::<&str, Vec<Modes<'_>>>::new();
    for modes in asked.collect::<Vec<_>>().await.into_iter().flatten() {
        clusters.entry(&modes.broker.cluster).or_default().push(modes);
    }
    let mut rows = Vec::new();
    for masters in clusters.values() {
        let keys = BTreeSet::from_iter(masters.iter().flat_map(|master| master.set.keys()));
        let suspects =
            keys.into_iter().filter(|key| masters.iter().any(|it| it.set.get(*key) != masters[0].set.get(*key)));
        let found =
            stream::iter(suspects.take(SUSPECTS_MAX)).map(|key| row(cluster, masters, key)).buffered(PROBES_MAX);
        rows.extend(found.collect::<Vec<_>>().await.into_iter().flatten().take(ROWS_MAX));
    }
    rows
}

/// `None` if the masters that have the topic agree.
async fn row(cluster: &Cluster, masters: &[Modes<'_>], key: &(String, String)) -> Option<HealthCheck> {
    let (topic, group) = key;
    let route = cluster.admin.route(topic).await.ok()?;
    let has_topic = |master: &&Modes<'_>| route.broker_datas.iter().any(|it| it.broker_name == master.broker.name);
    let masters = Vec::from_iter(masters.iter().filter(has_topic));
    let (first, set) = masters.iter().find_map(|master| Some((&master.broker.name, master.set.get(key)?)))?;
    let others = named(masters.iter().filter(|it| it.set.get(key) != Some(set)).map(|it| &it.broker.name))?;
    let mode = match set.mode {
        MessageRequestMode::Pull => "pull".to_owned(),
        MessageRequestMode::Pop if set.pop_share_queue_num > 0 => format!("pop --share {}", set.pop_share_queue_num),
        MessageRequestMode::Pop => "pop".to_owned(),
    };
    let words = words!("metaq group mode {} {}", group, topic);
    let command = Value::Command(format!("{words} {mode}"));
    let what = sentence!(
        "consume modes differ between {0} and {1}; {2} sets the first one's everywhere",
        first,
        others,
        command
    );
    Some(HealthCheck::new("cluster", None, "-", (State::Warning, what)))
}

impl<'a> Modes<'a> {
    async fn ask(cluster: &Cluster, broker: &'a Broker) -> Option<Modes<'a>> {
        let master = BrokerData { broker_addrs: [(0, broker.address.clone())].into(), ..BrokerData::default() };
        let modes = cluster.admin.all_consume_modes(&master).await.ok()?;
        let set = modes.into_iter().map(|mode| ((mode.topic.clone(), mode.consumer_group.clone()), mode));
        Some(Modes { broker, set: set.collect_map() })
    }
}
