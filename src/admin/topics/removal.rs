//! Removes read queues without stranding a message that arrives during the command (INV-OP-3).
//!
//! As in RocketMQ, a broker accepts sends to a queue for as long as the queue is readable. So only the removal closes a
//! queue, and the final check must come after it.

use std::collections::BTreeMap;

use anyhow::Result;

use super::shrink::Backlog;
use crate::admin::persist::ask_again;
use crate::admin::{Cluster, note};
use crate::client::MessageQueue;
use crate::proto::body::TopicConfig;

/// The read queues that a change removes at one broker.
pub struct Removal {
    broker: String,
    topics: Vec<Shrunk>,
}

struct Shrunk {
    /// The topic's new config, but with its former number of read queues.
    reopened: TopicConfig,
    /// The end offset of each removed queue, read before its lag.
    ends: BTreeMap<MessageQueue, i64>,
}

impl Removal {
    /// Records the ends of the queues to be removed. Call it just before the broker gets `topics`. Topics that have a
    /// backlog by now keep their `readable` queues.
    pub async fn check<'a>(
        cluster: &Cluster,
        broker: &str,
        topics: impl IntoIterator<Item = &'a mut TopicConfig>,
        readable: impl Fn(&str) -> Option<i32>,
    ) -> Result<Removal> {
        let mut removal = Removal { broker: broker.to_owned(), topics: Vec::new() };
        for topic in topics {
            let name = topic.topic_name.clone();
            let Some(readable) = readable(&name).filter(|readable| *readable > topic.read_queue_nums) else { continue };
            let mut ends = BTreeMap::new();
            for queue_id in topic.read_queue_nums..readable {
                let queue = MessageQueue { topic: name.clone(), broker_name: broker.to_owned(), queue_id };
                let end = cluster.admin.max_offset(&queue).await?;
                ends.insert(queue, end);
            }
            if Backlog::keep(cluster, broker, readable, topic).await?.is_empty() {
                let reopened = TopicConfig { read_queue_nums: readable, attributes: BTreeMap::new(), ..topic.clone() };
                removal.topics.push(Shrunk { reopened, ends });
            } else {
                removal.note_kept(cluster, &name);
            }
        }
        Ok(removal)
    }

    /// Makes a topic's removed queues readable again if one of them has grown. Call it after the change.
    pub async fn confirm(&self, cluster: &Cluster) -> Result<()> {
        for shrunk in &self.topics {
            ask_again(cluster, async || self.reopen_if_grown(cluster, shrunk).await).await?;
        }
        Ok(())
    }

    async fn reopen_if_grown(&self, cluster: &Cluster, Shrunk { reopened, ends }: &Shrunk) -> Result<()> {
        for (queue, end) in ends {
            if cluster.admin.max_offset(queue).await? != *end {
                for master in cluster.admin.all_masters_of(&queue.topic, Some(&self.broker)).await? {
                    cluster.admin.put_topic_on(&master, reopened).await?;
                }
                self.note_kept(cluster, &queue.topic);
                break;
            }
        }
        Ok(())
    }

    fn note_kept(&self, cluster: &Cluster, topic: &str) {
        let broker = &self.broker;
        note!(
            cluster,
            "note: the removed queues of {topic} on {broker} stay readable: messages have just arrived; repeat this once they are drained"
        );
    }
}

/// Writes `topics` to the master of a broker that currently has `present`, with the checks of a [`Removal`].
pub async fn put_checked(
    cluster: &Cluster,
    (broker, master): (&str, &str),
    present: &BTreeMap<String, TopicConfig>,
    mut topics: Vec<TopicConfig>,
) -> Result<()> {
    let removal =
        Removal::check(cluster, broker, &mut topics, |topic| Some(present.get(topic)?.read_queue_nums)).await?;
    cluster.admin.put_topics_on(master, &topics).await?;
    removal.confirm(cluster).await
}
