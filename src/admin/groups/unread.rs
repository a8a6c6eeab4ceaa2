//! Adds to a consumer group's lag the queues of its topics at brokers where it has no offset yet.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use futures::future::join_all;

use crate::admin::{Cluster, note};
use crate::client::Error;
use crate::proto::body::BrokerData;
use crate::proto::body::reports::{GroupReport, GroupSummary};
use crate::proto::message::names::is_retry_topic;
use crate::proto::remoting::response;

/// Adds to a group's `reports` its topics' queues at brokers where it has no offset yet.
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
        reports.iter_mut().filter_map(|it| Some((brokers.iter().find(|broker| broker.broker_name == it.0)?, it)))
    {
        for topic in &begun {
            if report.topics.iter().all(|it| it.topic != *topic) {
                match cluster.admin.group_report(broker, group, Some(topic)).await {
                    more if is_withheld(&more) => warn_of_hidden(cluster, &broker.broker_name, group, topic),
                    Err(Error::Refused { .. }) => {}
                    more => report.topics.extend(more?.topics),
                }
            }
        }
        for progress in &mut report.topics {
            progress.is_new &= !begun.contains(&progress.topic);
        }
    }
    Ok(())
}

/// The messages in queues where a group has no offset yet, by group. A broker that fails causes a warning, and gets no
/// further request.
pub(super) async fn lags(
    cluster: &Cluster,
    brokers: &[BrokerData],
    summaries: &[(String, Vec<GroupSummary>)],
) -> BTreeMap<String, i64> {
    let everywhere: BTreeSet<_> = summaries.iter().flat_map(|(_, rows)| begun(rows)).collect();
    let asked = summaries.iter().filter_map(|(name, rows)| {
        let broker = brokers.iter().find(|it| it.broker_name == *name)?;
        let elsewhere = &everywhere - &begun(rows).collect();
        (!elsewhere.is_empty()).then_some(async move { (name, lags_at(cluster, broker, elsewhere).await) })
    });
    let mut lags = BTreeMap::new();
    for (name, outcome) in join_all(asked).await {
        match outcome {
            Ok(parts) => {
                for (group, lag) in parts {
                    *lags.entry(group).or_default() += lag;
                }
            }
            Err(error) => note!(cluster, "warning: the lag at {name} may be incomplete: {error}"),
        }
    }
    lags
}

/// The lag at one broker for each pair of a group and a topic. Pairs that the broker does not have are left out.
async fn lags_at(
    cluster: &Cluster,
    broker: &BrokerData,
    pairs: BTreeSet<(&String, &String)>,
) -> Result<Vec<(String, i64)>, Error> {
    let listed = cluster.admin.topic_reports(broker, None, Default::default()).await?;
    let topics: BTreeSet<_> = listed.rows.iter().map(|report| &report.config.topic_name).collect();
    let mut lags = Vec::new();
    for (group, topic) in pairs.into_iter().filter(|(_, topic)| listed.is_partial || topics.contains(topic)) {
        let report = match cluster.admin.group_report(broker, group, Some(topic)).await {
            report if is_withheld(&report) => {
                warn_of_hidden(cluster, &broker.broker_name, group, topic);
                continue;
            }
            Err(Error::Refused { .. }) => continue,
            report => report?,
        };
        let queues = report.topics.iter().flat_map(|it| &it.queues);
        lags.push((group.clone(), queues.map(|queue| queue.lag()).sum()));
    }
    Ok(lags)
}

/// Whether the user lacks a right for the report on one topic.
fn is_withheld(report: &Result<GroupReport, Error>) -> bool {
    report.as_ref().map_or_else(|error| error.code() == Some(response::NO_PERMISSION), |report| report.is_partial)
}

fn warn_of_hidden(cluster: &Cluster, broker: &str, group: &str, topic: &str) {
    let lack = format!("this user may not watch topic `{topic}`");
    cluster.closing_note(format!("warning: the lag of group `{group}` lacks its part at {broker}: {lack}"));
}

/// The pairs of a consumer group and a topic in which it has an offset.
fn begun(rows: &[GroupSummary]) -> impl Iterator<Item = (&String, &String)> {
    let pairs = rows.iter().flat_map(|row| row.topics.iter().map(move |topic| (&row.group, topic)));
    pairs.filter(|(_, topic)| !is_retry_topic(topic))
}
