//! Reads and writes the configs of paused topics at their masters.
//!
//! A *pause* refuses sends to an ordered topic while its *key queues* change: the list of queues over which producers
//! hash the message keys. Each master stores the pause and the key queues as attributes of the topic.

use std::collections::BTreeMap;

use anyhow::Result;
use futures::future::join_all;

use crate::admin::Cluster;
use crate::admin::each_broker::only_master;
use crate::admin::moving::copy::with_perm;
use crate::admin::topics::order::configs_at;
use crate::client::Error;
use crate::maps::CollectMap;
use crate::proto::body::permission::is_writable;
use crate::proto::body::{BrokerData, TopicConfig};
use crate::proto::error_texts;
use crate::proto::key_pause::Pause;
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::remoting::response;

/// One topic's config at each master that has the topic.
#[derive(Clone, Debug, Default)]
pub struct StoredTopic(Vec<TopicConfig>);

impl StoredTopic {
    /// Reads these topics from the masters of `brokers`. Topics that none of them has are left out.
    pub async fn read(
        cluster: &Cluster,
        brokers: &[BrokerData],
        topics: &[&String],
    ) -> Result<BTreeMap<String, StoredTopic>> {
        let mut configs = Vec::new();
        for broker in brokers {
            let read = async |master: &BrokerData, _: &str| configs_at(cluster, master, topics).await;
            configs.extend(cluster.read_master(broker, read).await?);
        }
        Ok(StoredTopic::by_name(configs))
    }

    /// Like [`StoredTopic::read`], but skips brokers that fail. The other masters store the topic's pause and key
    /// queues too.
    pub async fn read_available(
        cluster: &Cluster,
        brokers: &[BrokerData],
        topics: &[&String],
    ) -> BTreeMap<String, StoredTopic> {
        let masters = Vec::from_iter(brokers.iter().map(only_master));
        let answers = join_all(masters.iter().map(|master| configs_at(cluster, master, topics))).await;
        StoredTopic::by_name(answers.into_iter().flatten().flatten().collect())
    }

    fn by_name(configs: Vec<TopicConfig>) -> BTreeMap<String, StoredTopic> {
        let mut all = BTreeMap::<String, StoredTopic>::new();
        for config in configs {
            all.entry(config.topic_name.clone()).or_default().0.push(config);
        }
        all
    }

    /// The topic's pause, if any master has recorded one. Masters can differ, because a command begins or ends a pause
    /// at one master after the other.
    pub fn pause(&self) -> Option<Pause> {
        self.0.iter().find_map(Pause::of)
    }

    /// Whether any master takes sends with these key queues. If `list` is the new key queues of a pause, that pause can
    /// then no longer be cancelled.
    pub fn is_open_with(&self, list: &KeyQueues) -> bool {
        self.0.iter().any(|topic| is_writable(topic.perm) && key_queues::of(topic).as_ref() == Some(list))
    }

    /// The key queues of each master that stores them.
    pub fn lists(&self) -> impl Iterator<Item = KeyQueues> + '_ {
        self.0.iter().filter_map(key_queues::of)
    }
}

/// Replaces the topics at every master with the result of `edit`, whose attribute keys need a `+` or `-` sign. The edit
/// is never deferred for a replica group that is down, because a group that missed a step of a pause could take sends.
pub async fn edit_at_masters(
    cluster: &Cluster,
    topics: &[&String],
    edit: impl Fn(&str, &TopicConfig) -> TopicConfig,
) -> Result<()> {
    for (broker, master) in cluster.every_master().await? {
        let present = configs_at(cluster, &only_master(&broker), topics).await?;
        let edited = Vec::from_iter(present.iter().map(|topic| edit(&broker.broker_name, topic)));
        put_topics(cluster, &master, &edited).await?;
    }
    Ok(())
}

/// Writes topics to a master. Apache's brokers refuse the attribute that records a pause, so
/// the topics are then written again without attributes.
pub async fn put_topics(cluster: &Cluster, master: &str, topics: &[TopicConfig]) -> Result<()> {
    match cluster.admin.put_topics_on(master, topics).await {
        Err(Error::Refused { code, remark, .. })
            if code == response::REQUEST_CODE_NOT_SUPPORTED || error_texts::refuses_key_pause(&remark) => {}
        outcome => return Ok(outcome?),
    }
    for topic in topics {
        cluster.admin.put_topic_on(master, &with_perm(topic, topic.perm)).await?;
    }
    Ok(())
}

/// The topic config to send to a master to set this permission, and to remove the attribute that records the pause.
pub fn unpaused(topic: &TopicConfig, perm: i32) -> TopicConfig {
    let attributes = Pause::of(topic).map(|_| Pause::removal()).collect_map();
    TopicConfig { perm, attributes, ..topic.clone() }
}
