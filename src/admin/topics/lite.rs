//! `metaq topic lite`: the lite topics of a parent topic, and their consumer groups' progress.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;

use crate::admin::{Cluster, Failure, record};
use crate::broker::lite::is_lite_parent;
use crate::client::Error;
use crate::env::Millis;
use crate::proto::body::lite::{LiteRow, ROWS_MAX};
use crate::proto::remoting::requests::GetLiteTopics;

#[derive(Debug, Args)]
pub struct ShowLite {
    /// Parent topic
    pub topic: String,
    /// Only this lite topic
    pub name: Option<String>,
    /// Only this lite group
    #[arg(long)]
    pub group: Option<String>,
}

record! {
    LiteTopics, "";
    topic: String, "topic";
    /// The number of lite topics. One that exists at two brokers counts twice.
    names: u64, "lite topics";
    /// Messages that no group has finished, in lite topics that no group consumes now.
    unsubscribed: u64, "messages without a subscriber";
    groups: Vec<LiteGroup>, "lite groups";
    /// The 50 largest lags at most. Among equal lags, the newest are listed.
    lags: Vec<LiteLag>, "largest lags";
}

record! {
    /// One lite group's totals over the lite topics that it consumes.
    LiteGroup, "none";
    group: String, "GROUP";
    names: u64, "NAMES";
    lag: u64, "LAG";
    in_flight: u64, "IN FLIGHT";
}

record! {
    /// One group's progress in one lite topic, or a lite topic that no group consumes.
    LiteLag, "none";
    name: String, "NAME";
    broker: String, "BROKER";
    /// The offset of the lite topic's next message.
    end: u64, "END";
    last_message: Millis, "LAST MESSAGE";
    group: Option<String>, "GROUP";
    offset: Option<u64>, "OFFSET";
    lag: Option<u64>, "LAG";
    in_flight: Option<u64>, "IN FLIGHT";
    /// The client ids of up to 20 subscribers.
    subscribers: Vec<String>, "SUBSCRIBERS";
}

pub async fn show(cluster: Cluster, args: ShowLite) -> Result<LiteTopics> {
    let ShowLite { topic, name, group } = &args;
    let header = GetLiteTopics {
        topic: topic.into(),
        lite_topic: name.as_ref().map(Into::into),
        group: group.as_ref().map(Into::into),
    };
    let brokers = cluster.route(topic).await?.broker_datas;
    let reports =
        cluster.ask_masters(&brokers, async |master| cluster.admin.lite_report(master, &header).await).await?;
    cluster.hint_if_partial(reports.iter().any(|(_, report)| report.is_partial), "groups");

    let mut names = 0;
    let mut unsubscribed = 0;
    let mut groups = BTreeMap::new();
    let mut rows = Vec::new();
    for (broker, report) in reports {
        names += report.names;
        unsubscribed += report.unsubscribed;
        for own in report.groups {
            let group = own.group.clone();
            let sum = groups.entry(own.group).or_insert(LiteGroup { group, names: 0, lag: 0, in_flight: 0 });
            sum.names += own.names;
            sum.lag += own.lag;
            sum.in_flight += own.open;
        }
        rows.extend(report.rows.into_iter().map(|row| (broker.clone(), row)));
    }
    if groups.is_empty()
        && let Some(group) = group
    {
        return Err(Failure::not_found(format!("{topic} has no lite group {group} that you may see")).into());
    }
    if names == 0
        && let Some(name) = name
    {
        return Err(Failure::not_found(format!(
            "{topic} has no lite topic {name}: it has got no message, or has expired"
        ))
        .into());
    }
    rows.sort_by_key(|(_, row)| Reverse(row.weight()));
    let lags = rows.into_iter().take(ROWS_MAX).map(lag).collect();
    Ok(LiteTopics { topic: args.topic, names, unsubscribed, groups: groups.into_values().collect(), lags })
}

/// Whether a topic exists and has the type LITE; `None` if that cannot be determined, as for lack of a right.
pub(in crate::admin) async fn is_parent(cluster: &Cluster, topic: &str) -> Option<bool> {
    let route = match cluster.admin.route(topic).await {
        Err(Error::NoRoute { .. }) => return Some(false),
        route => route.ok()?,
    };
    let reports =
        cluster.admin.topic_reports(route.broker_datas.first()?, Some(topic), Default::default()).await.ok()?;
    Some(reports.rows.iter().any(|report| is_lite_parent(&report.config)))
}

fn lag((broker, row): (String, LiteRow)) -> LiteLag {
    let of_group = |count| row.group.is_some().then_some(count);
    LiteLag {
        offset: of_group(row.end.saturating_sub(row.lag)),
        lag: of_group(row.lag),
        in_flight: of_group(row.open),
        name: row.name,
        broker,
        end: row.end,
        last_message: Millis(row.last_stored),
        group: row.group,
        subscribers: row.subscribers,
    }
}
