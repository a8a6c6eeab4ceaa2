//! Adds to a consumer group's lag the queues of its topics at brokers where it has no offset yet.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use crate::admin::Cluster;
use crate::client::Error;
use crate::proto::body::reports::{GroupReport, GroupSummary};
use crate::proto::body::BrokerData;
use crate::proto::message::names::is_retry_topic;

/// Adds such queues to the reports on one group.
pub(super) async fn add_parts(
    cluster: &Cluster,
    brokers: &[BrokerData],
    group: &str,
    reports: &mut [(String, GroupReport)],
) -> Result<()> {
    let topics =
        reports.iter().flat_map(|(_, report)| &report.topics).filter(|it| !it.is_new && !is_retry_topic(&it.topic));
    let begun: BTreeSet<String> = topics.map(|it| it.topic.clone()).collect();
    for (broker, (_, report)) in
        reports.iter_mut().filter_map(|it| Some((brokers.iter().find(|of| of.broker_name == it.0)?, it)))
    {
        for topic in &begun {
            if report.topics.iter().all(|it| it.topic != *topic) {
                match cluster.admin.group_report(broker, group, Some(topic)).await {
                    Err(Error::Refused { .. }) => {}
                    more => report.topics.extend(more?.topics),
                }
            }
        }
        report.topics.iter_mut().for_each(|it| it.is_new &= !begun.contains(&it.topic));
    }
    Ok(())
}

/// The messages in such queues, by group. A broker that does not tell adds nothing.
pub(super) async fn lags(
    cluster: &Cluster,
    brokers: &[BrokerData],
    summaries: &[(String, Vec<GroupSummary>)],
) -> BTreeMap<String, i64> {
    let everywhere: BTreeSet<_> = summaries.iter().flat_map(|(_, rows)| begun(rows)).collect();
    let mut lags = BTreeMap::new();
    for (name, rows) in summaries {
        let here: BTreeSet<_> = begun(rows).collect();
        let Some(broker) = brokers.iter().find(|it| it.broker_name == *name && here != everywhere) else { continue };
        let topics = cluster.admin.topics_on(broker).await.unwrap_or_default();
        for (group, topic) in everywhere.difference(&here).filter(|(_, topic)| topics.contains_key(*topic)) {
            let report = cluster.admin.group_report(broker, group, Some(topic)).await.unwrap_or_default();
            let queues = report.topics.iter().flat_map(|it| &it.queues);
            *lags.entry((*group).clone()).or_default() += queues.map(|queue| queue.lag()).sum::<i64>();
        }
    }
    lags
}

/// Each group with each topic in which it has an offset.
fn begun(rows: &[GroupSummary]) -> impl Iterator<Item = (&String, &String)> {
    let pairs = rows.iter().flat_map(|row| row.topics.iter().map(move |topic| (&row.group, topic)));
    pairs.filter(|(_, topic)| !is_retry_topic(topic))
}
