//! Finds the unread messages that lowering a topic's number of read queues would strand (REB-8).

use std::collections::BTreeMap;

use anyhow::Result;

use crate::admin::text::count;
use crate::admin::{note, Cluster, Failure};
use crate::proto::body::TopicConfig;

/// Warns if producers would write queues that consumers do not read.
pub fn warn_of_unread_queues(cluster: &Cluster, broker: &str, config: &TopicConfig) {
    let TopicConfig { topic_name, read_queue_nums: read, write_queue_nums: written, .. } = config;
    if written > read {
        note!(cluster, "warning: {topic_name} on {broker} gets {written} write queues and {read} read queues, so consumers miss messages");
    }
}

/// Messages that wait for groups in queues that would go, by group.
#[derive(Debug, Default)]
pub struct Backlog(BTreeMap<String, i64>);

impl Backlog {
    /// What waits in the queues of a topic on one broker, from number `queues` on.
    pub async fn of(cluster: &Cluster, topic: &str, broker: &str, queues: i32) -> Result<Backlog> {
        let mut backlog = Backlog::default();
        for group in cluster.admin.groups_of_topic(topic).await? {
            let lag = cluster.admin.lag(&group, Some(topic)).await?;
            let gone = lag
                .queues
                .iter()
                .filter(|(queue, _)| queue.topic == topic && queue.broker_name == broker && queue.queue_id >= queues);
            let waits: i64 = gone.map(|(_, at)| (at.broker_offset - at.consumer_offset).max(0)).sum();
            if waits > 0 {
                backlog.0.insert(group, waits);
            }
        }
        Ok(backlog)
    }

    /// Lets `config` keep the `readable` queues that the broker has now, if messages wait in those that it would remove.
    pub async fn keep(cluster: &Cluster, broker: &str, readable: i32, config: &mut TopicConfig) -> Result<Backlog> {
        if config.read_queue_nums >= readable {
            return Ok(Backlog::default());
        }
        let backlog = Backlog::of(cluster, &config.topic_name, broker, config.read_queue_nums).await?;
        if !backlog.is_empty() {
            config.read_queue_nums = readable;
        }
        Ok(backlog)
    }

    /// Adds what waits on another broker.
    pub fn extend(&mut self, other: Backlog) {
        other.0.into_iter().for_each(|(group, waits)| *self.0.entry(group).or_default() += waits);
    }

    /// Whether nothing waits.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Why the queues cannot go.
    pub fn refusal(&self) -> Failure {
        let failure = Failure::refused(format!("the queues to be removed are not drained: {self}"));
        failure.hint(
            "consume them first; `--queues N` alone makes those queues read-only; `--force` abandons the messages",
        )
    }
}

impl std::fmt::Display for Backlog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (number, (group, messages)) in self.0.iter().enumerate() {
            let comma = if number > 0 { ", " } else { "" };
            write!(f, "{comma}group {group} has {}", count(*messages, "unconsumed message"))?;
        }
        Ok(())
    }
}
