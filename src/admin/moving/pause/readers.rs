//! Finds the topics that connected consumers read in order or by broadcast, which a topic's flags and type do not show.

use std::collections::BTreeSet;

use anyhow::Result;
use futures::stream::{self, StreamExt};

use crate::admin::Cluster;
use crate::admin::each_broker::only_master;
use crate::admin::moving::named;
use crate::client::{Error, IN_FLIGHT};
use crate::proto::body::BrokerData;
use crate::proto::body::reports::GroupSummary;

#[derive(Default)]
pub struct Readers {
    /// The topics whose queues a group locks, or receives in order.
    pub ordered_topics: BTreeSet<String>,
    /// Each broadcasting group with a topic that it subscribes to.
    broadcasts: BTreeSet<(String, String)>,
}

impl Readers {
    /// Queries the brokers for the consumers of these topics. Groups that the caller may not see are left out.
    pub async fn of(cluster: &Cluster, brokers: &[BrokerData], topics: &[&String]) -> Result<Readers> {
        let topics = BTreeSet::from_iter(topics.iter().copied());
        let may_read = |it: &&GroupSummary| {
            it.is_broadcasting || it.topics.is_empty() || it.topics.iter().any(|topic| topics.contains(topic))
        };
        let mut readers = Readers::default();
        if topics.is_empty() {
            return Ok(readers);
        }
        for broker in brokers.iter().map(only_master) {
            let groups = match cluster.admin.group_summaries(&broker).await {
                Err(Error::Refused { .. }) => continue,
                groups => groups?.rows,
            };
            let connected = Vec::from_iter(groups.iter().filter(|it| !it.members.is_empty()).filter(may_read));
            let asked = connected.iter().map(|it| cluster.admin.group_report(&broker, &it.group, None));
            let reports: Vec<_> = stream::iter(asked).buffered(IN_FLIGHT).collect().await;
            for (summary, report) in connected.into_iter().zip(reports) {
                let report = match report {
                    Err(Error::Refused { .. }) => continue,
                    report => report?,
                };
                let ordered = report.topics.iter().filter(|it| it.queues.iter().any(|queue| queue.is_ordered));
                readers.ordered_topics.extend(ordered.map(|it| it.topic.clone()));
                if summary.is_broadcasting
                    && let Some(members) = report.members
                {
                    let subscribed = members.subscription_table.into_keys();
                    readers.broadcasts.extend(subscribed.map(|topic| (summary.group.clone(), topic)));
                }
            }
        }
        readers.ordered_topics.retain(|topic| topics.contains(topic));
        Ok(readers)
    }

    /// Why a pause of these topics would not keep the order. Broadcasting members keep their offsets themselves.
    pub fn objection(&self, paused: &[&String], ignored_groups: &[String]) -> Option<String> {
        let unknown =
            self.broadcasts.iter().filter(|(group, topic)| paused.contains(&topic) && !ignored_groups.contains(group));
        let unknown = named(unknown.map(|(group, topic)| format!("{group} in {topic}")));
        (!unknown.is_empty()).then(|| {
            format!(
                "a pause cannot see the lag of broadcasting groups: {unknown}; name them with `--ignore-group`, and give \
                 them time with `--settle`"
            )
        })
    }
}
