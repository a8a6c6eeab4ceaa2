//! `metaq group lag`: a consumer group's lag in each queue.

use anyhow::Result;
use clap::Args;

use super::retries::Retries;
use super::{reports, total};
use crate::admin::record::known_time;
use crate::admin::text::span;
use crate::admin::{Cluster, record};
use crate::env::Millis;
use crate::proto::body::MessageModel;
use crate::proto::body::reports::TopicProgress;

#[derive(Debug, Args)]
pub struct LagArgs {
    /// Consumer group
    pub group: String,
    /// Only this topic
    #[arg(long)]
    pub topic: Option<String>,
}

record! {
    /// A group's progress in one queue.
    QueueLag, "the group has consumed nothing yet";
    topic: String, "TOPIC";
    broker: String, "BROKER";
    queue: i32, "QUEUE";
    end: i64, "END";
    committed: i64, "COMMITTED";
    /// Messages that wait, those in flight included. Those that the members' filter leaves out do not count.
    lag: i64, "LAG";
    /// Received and not acknowledged, or pulled and not committed.
    in_flight: i64, "IN FLIGHT";
    /// When the last consumed message was stored.
    last_consumed: Option<Millis>, "";
    /// The offset of the oldest waiting message.
    waits_at: Option<i64>, "";
    /// The age of that message.
    behind_ms: Option<i64>, "";
    behind: Option<String>, "BEHIND";
    /// Messages that retention deleted before the group read them.
    expired: i64, "EXPIRED";
    /// With POP: the part of the lag that has failed before.
    retrying: i64, "RETRYING";
    /// The member that reads the queue or, with POP, holds its oldest message.
    client: Option<String>, "CLIENT";
}

impl QueueLag {
    pub(super) fn all_of(broker: &str, topic: &TopicProgress) -> Vec<QueueLag> {
        topic
            .queues
            .iter()
            .map(|at| QueueLag {
                topic: topic.topic.clone(),
                broker: broker.to_owned(),
                queue: at.queue,
                end: at.end,
                committed: at.committed,
                lag: at.lag(),
                in_flight: at.in_flight(),
                last_consumed: known_time(at.last_consumed),
                waits_at: (at.lag() > 0).then_some(at.oldest),
                behind_ms: at.oldest_ms,
                behind: at.oldest_ms.map(span),
                expired: at.expired(),
                retrying: at.retrying,
                client: at.owner.clone(),
            })
            .collect()
    }
}

pub struct Lag {
    pub queues: Vec<QueueLag>,
    /// Messages that the group finishes in a second.
    pub per_second: f64,
    pub retries_waiting: i64,
    /// The waiting retries that no queue's lag includes.
    pub retries_delayed: i64,
    /// Whether the group broadcasts. Its members then keep their own offsets, so no queues are listed.
    pub is_broadcasting: bool,
}

pub async fn lag(cluster: Cluster, args: LagArgs) -> Result<Lag> {
    lag_of(&cluster, &args.group, args.topic.as_deref()).await
}

/// Fetches a group's lag. Fails if the group or the topic does not exist.
pub async fn lag_of(cluster: &Cluster, group: &str, topic: Option<&str>) -> Result<Lag> {
    let reports = reports(cluster, group, topic).await?;
    if let Some(topic) = topic {
        cluster.route(topic).await?;
    }
    let is_broadcasting =
        reports.iter().flat_map(|(_, report)| &report.members).any(|it| it.message_model == MessageModel::Broadcasting);
    let mut queues = Vec::new();
    let mut per_second = 0.0;
    for (broker, report) in &reports {
        for topic in report.topics.iter().filter(|topic| !topic.is_new && !is_broadcasting) {
            per_second += topic.consumed_per_second();
            queues.extend(QueueLag::all_of(broker, topic));
        }
    }
    queues.sort_by(|one, other| (&one.topic, &one.broker, one.queue).cmp(&(&other.topic, &other.broker, other.queue)));
    let retries_waiting = total(&reports, |report| report.retries_waiting).unwrap_or(0);
    let retries_delayed = Retries::in_reports(reports.iter().map(|(_, report)| report)).delayed;
    Ok(Lag { queues, per_second, retries_waiting, retries_delayed, is_broadcasting })
}
