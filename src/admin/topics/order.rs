//! The pinned queues of a topic, which stay in its route whatever becomes of their brokers.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use crate::admin::text::words;
use crate::admin::{note, record, Cluster, Failure};
use crate::broker::topics::QUEUES_MAX;
use crate::proto::body::TopicConfig;

/// How long NameServers may take to show a change.
const ROUTE_LIMIT: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
pub struct OrderTopic {
    /// Topic name
    pub topic: String,
    /// Pin N queues on a broker; repeat for each broker
    #[arg(long, value_name = "BROKER:N", value_delimiter = ';', value_parser = broker_queues, conflicts_with = "free")]
    pub fix: Vec<(String, i32)>,
    /// Unpin the queue list, so that clients use the queues of the live brokers
    #[arg(long)]
    pub free: bool,
}

fn broker_queues(text: &str) -> Result<(String, i32), String> {
    let (broker, queues) = text.rsplit_once(':').ok_or("expected BROKER:N")?;
    let queues = queues.parse().ok().filter(|queues| (1..=QUEUES_MAX).contains(queues));
    Ok((broker.to_owned(), queues.ok_or_else(|| format!("N has to be 1 to {QUEUES_MAX}"))?))
}

record! {
    PinnedQueues, "none";
    broker: String, "BROKER";
    queues: i32, "QUEUES";
}

/// `None` after a change.
pub async fn order(cluster: Cluster, args: OrderTopic) -> Result<Option<Vec<PinnedQueues>>> {
    if args.free {
        cluster.admin.unfix_queues(&args.topic).await?;
        note!(cluster, "unpinned the queues of topic {}; clients use the queues of the live brokers", args.topic);
        return Ok(None);
    }
    if !args.fix.is_empty() {
        fix(&cluster, &args.topic, &args.fix.into_iter().collect()).await?;
        return Ok(None);
    }
    let Some(queues) = cluster.admin.fixed_queues(&args.topic).await? else {
        let failure = Failure::refused(format!("topic `{}` has no pinned queues", args.topic));
        let fix = cluster.command(&words!("topic order {} --fix BROKER:N", args.topic));
        return Err(failure.hint(format!("{fix} pins them")).into());
    };
    Ok(Some(queues.into_iter().map(|(broker, queues)| PinnedQueues { broker, queues }).collect()))
}

pub fn is_ordered(topic: &TopicConfig) -> bool {
    topic.order || super::message_type(topic).as_deref() == Some("fifo")
}

/// `false` also if the topic does not exist yet, or this user may not look at it.
pub async fn is_ordered_anywhere(cluster: &Cluster, topic: &str) -> bool {
    let Ok(route) = cluster.admin.route(topic).await else { return false };
    for broker in &route.broker_datas {
        if let Ok(reports) = cluster.admin.topic_reports(broker, Some(topic), None).await {
            return reports.rows.iter().any(|report| is_ordered(&report.config));
        }
    }
    false
}

/// Fixes a topic's queues, and says if the NameServers keep that to themselves.
pub async fn fix(cluster: &Cluster, topic: &str, queues: &BTreeMap<String, i32>) -> Result<()> {
    cluster.admin.fix_queues(topic, queues).await?;
    let seen = cluster.until(ROUTE_LIMIT, async || {
        cluster.admin.route(topic).await.is_ok_and(|route| route.order_topic_conf.is_some())
    });
    let total: i64 = queues.values().map(|queues| i64::from(*queues)).sum();
    note!(cluster, "pinned {total} queues of topic {topic}");
    if !seen.await {
        note!(cluster, "warning: clients do not see the pinned queues: the NameServers need orderMessageEnable=true");
    }
    Ok(())
}

/// Has a topic's pinned queues, if it has any, follow new numbers of write queues on some brokers.
pub async fn repin(cluster: &Cluster, topic: &str, changed: &BTreeMap<String, i32>) -> Result<()> {
    let Some(pinned) = cluster.admin.fixed_queues(topic).await? else { return Ok(()) };
    let now = pinned.iter().map(|(broker, queues)| (broker.clone(), *changed.get(broker).unwrap_or(queues))).collect();
    if now != pinned {
        fix(cluster, topic, &now).await?;
    }
    Ok(())
}
