//! Finds out what a pause still waits for.

use anyhow::Result;

use crate::admin::Cluster;
use crate::admin::moving::owed::{Queues, lags};
use crate::admin::moving::remaining::digest;
use crate::admin::moving::rules::named;
use crate::admin::moving::side::Side;
use crate::admin::topics::routes::unrouted;
use crate::env::Canary;
use crate::proto::body::lite::LiteReport;
use crate::proto::body::permission::is_writable;

/// The progress of the paused topics.
pub enum Progress {
    /// A NameServer does not show the paused topics as read-only yet.
    Unrouted(String),
    Closed {
        /// A digest of the topics' queue ends.
        digest: u32,
        /// The consumer groups to wait for, as text, if any have unconsumed messages.
        behind: Option<String>,
    },
}

/// Warns of NameServers that are down or cut off, because a pause does not wait for them.
async fn warn_of_missing_nameservers(cluster: &Cluster, paused: &[&String]) -> Result<()> {
    let working = cluster.admin.working_nameservers().await?;
    for address in cluster.admin.nameservers().into_iter().filter(|it| !paused.is_empty() && !working.contains(it)) {
        cluster.closing_note(format!(
            "warning: the NameServer {address} is down or cut off, and has missed the pause: \
             a producer that reaches only that one keeps the old key queues, so restart it"
        ));
    }
    Ok(())
}

pub async fn progress(
    cluster: &Cluster,
    sides: &[Side],
    paused: &[&String],
    ignored_groups: &[String],
) -> Result<Progress> {
    warn_of_missing_nameservers(cluster, paused).await?;
    let mut all = Vec::new();
    let mut behind = Vec::new();
    for side in sides {
        let topics: Vec<_> = paused.iter().filter_map(|topic| side.has.topics.get(*topic)).cloned().collect();
        if let Some((nameserver, topic)) = unrouted(cluster, side.name(), &topics, |perm| !is_writable(perm)).await? {
            return Ok(Progress::Unrouted(format!(
                "the NameServer {nameserver} to show the change of {topic} at {}",
                side.name()
            )));
        }
        let queues = Queues::of(cluster, side, topics.iter().map(|topic| &topic.topic_name)).await?;
        for (topic, report) in side.lite_reports(cluster, topics.iter()).await? {
            behind.extend(lite_groups_behind(cluster, side, topic, &report, ignored_groups).await?);
        }
        let lags = lags(&queues, &side.offsets(cluster).await?).into_keys();
        let lags = lags.filter(|(group, _)| !ignored_groups.contains(group));
        behind.extend(lags.map(|(group, topic)| format!("{group} in {topic} at {}", side.name())));
        all.push(queues);
    }
    let is_behind = !behind.is_empty() && !cluster.env.canary(Canary::MovePausesWithLag);
    let behind = is_behind.then(|| format!("these groups to finish the paused topics: {}", named(behind)));
    Ok(Progress::Closed { digest: digest(&all), behind })
}

/// The lite groups that have unread messages, including those in lite topics whose subscribers are offline.
async fn lite_groups_behind(
    cluster: &Cluster,
    side: &Side,
    topic: &str,
    report: &LiteReport,
    ignored_groups: &[String],
) -> Result<Vec<String>> {
    let mut behind = Vec::new();
    for lite in report.groups.iter().filter(|it| !ignored_groups.contains(&it.group)) {
        let place = format!("{} in {topic} at {}", lite.group, side.name());
        let progress = cluster.admin.group_report(&side.broker, &lite.group, Some(topic)).await?.topics;
        if progress.iter().any(|it| it.without_subscriber > 0) {
            behind.push(format!("{place} (lite topics without a subscriber have unread messages)"));
        } else if lite.lag > 0 {
            behind.push(place);
        }
    }
    Ok(behind)
}
