//! The settings and tables of the old or the new broker, as its master reports them.

use std::collections::BTreeMap;

use anyhow::Result;

use crate::admin::Cluster;
use crate::admin::definition::inventory::Inventory;
use crate::admin::each_broker::of_broker;
use crate::admin::text::duration_of;
use crate::broker::lite::is_lite_parent;
use crate::config::properties;
use crate::maps::CollectMap;
use crate::proto::body::TopicConfig;
use crate::proto::body::lite::LiteReport;
use crate::proto::body::{BrokerData, permission};
use crate::proto::remoting::requests::GetLiteTopics;

const BUCKET: &str = "tieredStoreUrl";

/// Consumer offsets, by topic and group, then by queue id.
pub type Offsets = BTreeMap<(String, String), BTreeMap<i32, i64>>;

#[derive(Clone, Default)]
pub struct Side {
    /// The broker with only its master's address, so that no request falls back to a slave.
    pub broker: BrokerData,
    pub master: String,
    pub settings: BTreeMap<String, String>,
    pub has: Inventory,
}

impl Side {
    pub async fn of(cluster: &Cluster, name: &str) -> Result<Side> {
        let read = async |broker: &BrokerData, master: &str| {
            let side = Side::at(cluster, broker, master).await?;
            anyhow::Ok(Side { has: Inventory::of(cluster, broker).await?, ..side })
        };
        cluster.read_master(&registered(cluster, name).await?, read).await
    }

    pub async fn without_tables(cluster: &Cluster, name: &str) -> Result<Side> {
        let read = async |broker: &BrokerData, master: &str| Side::at(cluster, broker, master).await;
        cluster.read_master(&registered(cluster, name).await?, read).await
    }

    async fn at(cluster: &Cluster, broker: &BrokerData, master: &str) -> Result<Side> {
        let text = of_broker(&broker.broker_name, cluster.admin.broker_settings(master).await)?;
        let settings = properties::parse(&text).collect_map();
        Ok(Side { has: Inventory::default(), broker: broker.clone(), master: master.to_owned(), settings })
    }

    pub fn name(&self) -> &str {
        &self.broker.broker_name
    }

    pub fn setting(&self, key: &str) -> &str {
        self.settings.get(key).map_or("", String::as_str)
    }

    pub fn is_on(&self, key: &str) -> bool {
        self.setting(key) == "true"
    }

    pub fn is_writable(&self) -> bool {
        self.setting("brokerPermission").parse().map_or(true, permission::is_writable)
    }

    pub fn has_bucket(&self) -> bool {
        !self.setting(BUCKET).trim().is_empty()
    }

    pub fn delay_levels_ms(&self) -> Vec<i64> {
        self.setting("messageDelayLevel").split_whitespace().filter_map(duration_of).collect()
    }

    /// Fetches the lite report of each lite parent among `topics`. Lite groups have no offsets in the offset table.
    pub(super) async fn lite_reports<'a>(
        &self,
        cluster: &Cluster,
        topics: impl Iterator<Item = &'a TopicConfig>,
    ) -> Result<Vec<(&'a str, LiteReport)>> {
        let mut reports = Vec::new();
        for topic in topics.filter(|topic| is_lite_parent(topic)) {
            let header = GetLiteTopics { topic: topic.topic_name.as_str().into(), lite_topic: None, group: None };
            reports.push((
                &*topic.topic_name,
                of_broker(self.name(), cluster.admin.lite_report(&self.broker, &header).await)?,
            ));
        }
        Ok(reports)
    }

    pub async fn offsets(&self, cluster: &Cluster) -> Result<Offsets> {
        let table = cluster.admin.offset_table(&self.master).await?.offset_table;
        let keyed = table.into_iter().filter_map(|(key, queues)| {
            // A third part marks the offsets that a proxy keeps for broadcasting.
            let (topic, group) = key.split_once('@').filter(|(_, group)| !group.contains('@'))?;
            Some(((topic.to_owned(), group.to_owned()), queues))
        });
        Ok(keyed.collect_map())
    }
}

async fn registered(cluster: &Cluster, name: &str) -> Result<BrokerData> {
    let mut all = cluster.admin.clusters().await?.broker_addr_table;
    all.remove(name).ok_or_else(|| cluster.no_broker(name, all.keys()).into())
}
