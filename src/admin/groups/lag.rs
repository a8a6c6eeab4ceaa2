//! How far a group is behind.

use anyhow::Result;
use clap::Args;

use super::settings;
use crate::admin::record::known_time;
use crate::admin::text::span;
use crate::admin::{record, Cluster};
use crate::client::GroupLag;
use crate::env::Millis;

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
    /// Messages that wait, those in flight included.
    lag: i64, "LAG";
    /// Received and not acknowledged, or pulled and not committed.
    in_flight: i64, "IN FLIGHT";
    /// When the last consumed message was stored.
    last_consumed: Option<Millis>, "";
    /// The age of that message, while others wait.
    behind_ms: Option<i64>, "";
    behind: Option<String>, "BEHIND";
    /// Messages that retention deleted before the group read them.
    expired: i64, "EXPIRED";
}

pub struct Lag {
    pub queues: Vec<QueueLag>,
    /// Messages that the group consumes in a second.
    pub per_second: f64,
}

impl LagArgs {
    /// Refuses a group or a topic that is not there.
    pub async fn check(&self, cluster: &Cluster) -> Result<()> {
        settings(cluster, &self.group).await?;
        if let Some(topic) = &self.topic {
            cluster.route(topic).await?;
        }
        Ok(())
    }
}

pub async fn lag(cluster: Cluster, args: LagArgs) -> Result<Lag> {
    args.check(&cluster).await?;
    lag_of(&cluster, &args.group, args.topic.as_deref()).await
}

pub(super) async fn lag_of(cluster: &Cluster, group: &str, topic: Option<&str>) -> Result<Lag> {
    let (lag, expired) = cluster.admin.lag_and_expired(group, topic).await?;
    let queues = lag.queues.iter().map(|(queue, offsets)| {
        let waits = (offsets.broker_offset - offsets.consumer_offset).max(0);
        let (expired, last_consumed) = (expired.get(queue).copied().unwrap_or(0), known_time(offsets.last_timestamp));
        let behind_ms = last_consumed.filter(|_| waits > 0).map(|stored| cluster.now().0 - stored.0);
        QueueLag {
            topic: queue.topic.clone(),
            broker: queue.broker_name.clone(),
            queue: queue.queue_id,
            end: offsets.broker_offset,
            committed: offsets.consumer_offset - expired,
            lag: waits,
            in_flight: GroupLag::in_flight_of(offsets),
            last_consumed,
            behind_ms,
            behind: behind_ms.map(span),
            expired,
        }
    });
    Ok(Lag { queues: queues.collect(), per_second: lag.consume_tps })
}
