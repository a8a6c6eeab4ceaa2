//! Finds the unread messages that lowering a topic's number of read queues would strand, since consumers read only the
//! queues in the route.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::Result;

use crate::admin::text::{count, words};
use crate::admin::{Cluster, Failure, note};
use crate::client::Error;
use crate::maps::CollectMap;
use crate::proto::body::TopicConfig;
use crate::proto::message::system::is_system_group;

/// Warns if producers would write queues that consumers do not read.
pub fn warn_of_unread_queues(cluster: &Cluster, broker: &str, config: &TopicConfig) {
    let TopicConfig { topic_name, read_queue_nums: read, write_queue_nums: written, .. } = config;
    if written > read {
        note!(
            cluster,
            "warning: {topic_name} on {broker} gets {written} write queues and {read} read queues, so consumers miss messages"
        );
    }
}

/// Warns if `config` removes some of the `readable` queues that the broker has now, and those still hold messages.
pub async fn warn_of_hidden_messages(cluster: &Cluster, broker: &str, readable: i32, config: &TopicConfig) {
    if config.read_queue_nums >= readable {
        return;
    }
    let topic = &config.topic_name;
    let held = match stored_offsets(cluster, topic, broker, config.read_queue_nums..readable).await {
        Ok(stored) if stored.is_empty() => return,
        Ok(stored) => format!("hold {}", count(stored.values().map(|it| it.end - it.start).sum(), "message")),
        Err(_) => "may hold messages".to_owned(),
    };
    let restore = cluster.command(&restore_queues_command(topic, readable, broker, cluster.is_one_broker()));
    note!(
        cluster,
        "warning: the removed queues of {topic} on {broker} {held}, which groups that pull cannot read or replay; {restore} brings the queues back"
    );
}

/// The command that brings a topic's removed queues back at one broker. Without `-b`, it could lower the read queues of
/// another broker. With `is_of_one_broker`, [`Cluster::command`] adds that flag, which must not be given twice.
pub(in crate::admin) fn restore_queues_command(
    topic: &str,
    read_queues: i32,
    broker: &str,
    is_of_one_broker: bool,
) -> String {
    let update = words!("topic update {} --read-queues {}", topic, read_queues);
    if is_of_one_broker { update } else { update + &words!(" -b {}", broker) }
}

/// The offsets of the stored messages, by queue id, in those of `queues` that are not empty.
async fn stored_offsets(
    cluster: &Cluster,
    topic: &str,
    broker: &str,
    queues: Range<i32>,
) -> Result<BTreeMap<i32, Range<i64>>> {
    let brokers = cluster.admin.all_clusters().await?.broker_addr_table;
    let broker = brokers.get(broker).ok_or_else(|| Error::NoBroker { broker: broker.to_owned() })?;
    let all = cluster.admin.topic_stats_on(broker, topic).await?.offset_table;
    let stored = all.into_iter().map(|(queue, ends)| (queue.queue_id, ends.min_offset..ends.max_offset));
    Ok(stored.filter(|(id, offsets)| queues.contains(id) && !offsets.is_empty()).collect_map())
}

/// The unconsumed messages in the queues that a change would remove.
#[derive(Debug, Default)]
pub struct Backlog {
    /// The lag of each consumer group that has one.
    lags: BTreeMap<String, i64>,
    /// The messages of queues in which no group has a position. A group that begins later may need them.
    unread: i64,
}

impl Backlog {
    /// The backlog in these queues of a topic on one broker.
    pub async fn of(cluster: &Cluster, topic: &str, broker: &str, queues: Range<i32>) -> Result<Backlog> {
        let mut lags = BTreeMap::new();
        let mut unread = stored_offsets(cluster, topic, broker, queues.clone()).await?;
        for group in cluster.admin.groups_of_topic(topic).await? {
            let lag = cluster.admin.lag(&group, Some(topic)).await?;
            let gone = lag.queues.iter().filter(|(queue, _)| {
                queue.topic == topic && queue.broker_name == broker && queues.contains(&queue.queue_id)
            });
            for (queue, at) in gone {
                let waits = at.broker_offset - at.consumer_offset;
                if waits > 0 {
                    *lags.entry(group.clone()).or_default() += waits;
                }
                // A tool that has looked at a message has not consumed it for any application.
                if waits > 0 || !is_system_group(&group) {
                    unread.remove(&queue.queue_id);
                }
            }
        }
        Ok(Backlog { lags, unread: unread.values().map(|offsets| offsets.end - offsets.start).sum() })
    }

    /// Lets `config` keep the `readable` queues that the broker has now, if messages wait in those that it would remove.
    pub async fn keep(cluster: &Cluster, broker: &str, readable: i32, config: &mut TopicConfig) -> Result<Backlog> {
        if config.read_queue_nums >= readable {
            return Ok(Backlog::default());
        }
        let backlog = Backlog::of(cluster, &config.topic_name, broker, config.read_queue_nums..readable).await?;
        if !backlog.is_empty() {
            config.read_queue_nums = readable;
        }
        Ok(backlog)
    }

    /// Adds the backlog of another broker.
    pub fn extend(&mut self, other: Backlog) {
        for (group, waits) in other.lags {
            *self.lags.entry(group).or_default() += waits;
        }
        self.unread += other.unread;
    }

    /// Whether there are no unconsumed messages.
    pub fn is_empty(&self) -> bool {
        self.lags.is_empty() && self.unread == 0
    }

    /// The error that refuses to remove the queues.
    pub fn refusal(&self) -> Failure {
        let failure = Failure::refused(format!("the queues to be removed are not drained: {self}"));
        failure.hint(
            "consume them first; `--queues N` alone makes those queues read-only; `--force` abandons the messages",
        )
    }
}

impl std::fmt::Display for Backlog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let lags =
            self.lags.iter().map(|(group, lag)| format!("group {group} has {}", count(*lag, "unconsumed message")));
        let unread =
            (self.unread > 0).then(|| format!("they hold {} that no group has read", count(self.unread, "message")));
        f.write_str(&Vec::from_iter(lags.chain(unread)).join(", "))
    }
}
