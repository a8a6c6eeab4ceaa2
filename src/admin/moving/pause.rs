//! Pauses sends to ordered topics while their keys move to other queues. The topics stay read-only until clients have
//! the new key queues and the old queues are consumed.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};

use super::owed::{lags, Queues};
use super::remaining::{digest, Since};
use super::rules::named;
use super::side::Side;
use crate::admin::failure::{self, story, Kind};
use crate::admin::text::{span, words};
use crate::admin::topics::keys::{Move, OrderedArgs};
use crate::admin::topics::order::{edit_topics, store_lists};
use crate::admin::topics::routes::unrouted;
use crate::admin::{note, Cluster};
use crate::env::{Canary, Retry};
use crate::proto::body::permission::{is_writable, WRITE};
use crate::proto::body::TopicConfig;

const SETTLE: Duration = Duration::from_secs(60);
/// Steps may fail for so long, which outlasts an election.
pub(crate) const FAILING_LIMIT: Duration = Duration::from_secs(60);

/// How far the paused topics are.
pub(super) enum Progress {
    /// A NameServer does not show them as closed yet.
    Unrouted(String),
    Closed {
        /// Of their queue ends.
        digest: u32,
        /// What is awaited, if groups have not finished them.
        behind: Option<String>,
    },
}

pub(super) async fn progress(
    cluster: &Cluster,
    sides: &[Side],
    paused: &[&String],
    ignored_groups: &[String],
) -> Result<Progress> {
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
        let mut lags = Vec::from_iter(lags(&queues, &side.offsets(cluster).await?).into_keys());
        for (topic, report) in side.lite_reports(cluster, topics.iter()).await? {
            lags.extend(report.groups.into_iter().filter(|it| it.lag > 0).map(|it| (it.group, topic.to_owned())));
        }
        let lags = lags.into_iter().filter(|(group, _)| !ignored_groups.contains(group));
        behind.extend(lags.map(|(group, topic)| format!("{group} in {topic} at {}", side.name())));
        all.push(queues);
    }
    let is_behind = !behind.is_empty() && !cluster.env.canary(Canary::MovePausesWithLag);
    let behind = is_behind.then(|| format!("these groups to finish the paused topics: {}", named(behind)));
    Ok(Progress::Closed { digest: digest(&all), behind })
}

/// Returns once the keys can move, with each topic and broker that [`end`] has to open.
pub async fn begin(cluster: &Cluster, moves: &[&Move], args: &OrderedArgs) -> Result<BTreeSet<(String, String)>> {
    let Some(first) = moves.first() else { return Ok(BTreeSet::new()) };
    let topics: Vec<&String> = moves.iter().map(|it| &it.topic).collect();
    let settle = args.settle.unwrap_or(SETTLE);
    let mut reopened = BTreeSet::new();
    for side in sides(cluster).await? {
        let opens = |it: &&&Move| {
            let was_open = side.has.topics.get(&it.topic).is_some_and(|topic| is_writable(topic.perm));
            !it.wanted.closed.contains(side.name()) && (was_open || it.to.contains_key(side.name()))
        };
        reopened.extend(moves.iter().filter(opens).map(|it| (it.topic.clone(), side.name().to_owned())));
    }
    let resume = cluster.command(&words!("topic update {} --perm rw --ordered pause", first.topic));
    note!(
        cluster,
        "refusing sends to {} for {} or more, until they are consumed",
        named(&topics),
        span(settle.as_millis() as i64)
    );
    note!(cluster, "note: after an interruption they stay closed; {resume} finishes one of them");
    let paused = async {
        persist(cluster, async || close(cluster, moves, &topics).await.map(|()| None)).await?;
        let mut since = None;
        persist(cluster, async || {
            match progress(cluster, &sides(cluster).await?, &topics, &args.ignore_group).await? {
                Progress::Unrouted(awaited) => Ok(Some(awaited)).inspect(|_| since = None),
                Progress::Closed { digest, behind } => {
                    let is_calm =
                        since.insert(Since::after(since, digest, cluster.now())).has_lasted(settle, cluster.now());
                    Ok((!is_calm).then(|| "clients to learn of the new queues".to_owned()).or(behind))
                }
            }
        })
        .await
    };
    paused.await.with_context(|| format!("the pause of {} is unfinished", named(&topics)))?;
    Ok(reopened)
}

pub async fn end(cluster: &Cluster, reopened: &BTreeSet<(String, String)>) -> Result<()> {
    let topics = Vec::from_iter(BTreeSet::from_iter(reopened.iter().map(|(topic, _)| topic)));
    let open = |broker: &str, topic: &TopicConfig| {
        let is_due = !is_writable(topic.perm) && reopened.contains(&(topic.topic_name.clone(), broker.to_owned()));
        is_due.then(|| super::copy::with_perm(topic, topic.perm | WRITE))
    };
    let opened = persist(cluster, async || edit_topics(cluster, &topics, open).await.map(|()| None)).await;
    opened.with_context(|| format!("{} may still be closed", named(&topics)))
}

/// All brokers refuse sends before any route has a new list. The queues that it adds exist by then.
async fn close(cluster: &Cluster, moves: &[&Move], topics: &[&String]) -> Result<()> {
    cluster.every_master().await?;
    let close = |broker: &str, topic: &TopicConfig| {
        let listed = moves.iter().find(|it| it.topic == topic.topic_name)?.to.get(broker).copied().unwrap_or(0);
        Some(TopicConfig {
            read_queue_nums: topic.read_queue_nums.max(listed),
            write_queue_nums: topic.write_queue_nums.max(listed),
            ..super::copy::with_perm(topic, topic.perm & !WRITE)
        })
    };
    edit_topics(cluster, topics, close).await?;
    // A group whose change is only pending may still take sends.
    cluster.every_master().await?;
    store_lists(
        cluster,
        moves.iter().filter(|it| it.is_stored).map(|it| (it.topic.clone(), Some(it.to.clone()))).collect(),
    )
    .await?;
    for it in moves.iter().filter(|it| it.is_at_nameservers) {
        cluster.admin.fix_queues(&it.topic, &it.to).await?;
    }
    Ok(())
}

async fn sides(cluster: &Cluster) -> Result<Vec<Side>> {
    let mut sides = Vec::new();
    for (broker, _) in cluster.every_master().await? {
        sides.push(Side::of(cluster, &broker.broker_name).await?);
    }
    Ok(sides)
}

/// Repeats a step until it awaits nothing, and says what it awaits.
async fn persist(cluster: &Cluster, mut step: impl AsyncFnMut() -> Result<Option<String>>) -> Result<()> {
    let mut retry = Retry::every(&cluster.env.clock, Duration::from_millis(500)).within(FAILING_LIMIT);
    loop {
        let line = match step().await {
            Ok(None) => return Ok(()),
            Ok(Some(awaited)) => {
                retry.reset();
                format!("  waiting for {awaited}")
            }
            Err(error) if failure::kind(&error) == Kind::Usage || retry.is_over() => return Err(error),
            Err(error) => format!("warning: {}; trying again", story(&error)),
        };
        if retry.is_new_reason(&line) {
            note!(cluster, "{line}");
        }
        retry.pause().await;
    }
}
