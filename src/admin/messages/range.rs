//! The offset range to read in each queue of a topic.

use std::collections::BTreeSet;

use anyhow::Result;
use futures::future::try_join;

use crate::admin::each_broker::of_broker;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure, Needs};
use crate::client::{MessageQueue, Received};

/// A range of offsets in one queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    pub queue: MessageQueue,
    /// The first offset to read.
    pub from: i64,
    /// The end offset, exclusive.
    pub to: i64,
}

impl Range {
    /// The range that holds only this message.
    pub fn of(message: &Received) -> Range {
        Range { queue: MessageQueue::clone(&message.queue), from: message.offset, to: message.offset + 1 }
    }

    /// The number of messages in the range, before any filter.
    pub fn len(&self) -> i64 {
        (self.to - self.from).max(0)
    }
}

/// Fails if a replica group that may have queues of the topic is down, unless `--partial` was given.
pub async fn require_all_queues(cluster: &Cluster, topic: &str) -> Result<()> {
    let down = BTreeSet::from_iter(cluster.admin.known_groups().await?.down().cloned());
    if down.is_empty() || cluster.admin.left_without(&down, topic).await {
        cluster.has_warned_of_lost_brokers.set(true);
        return Ok(());
    }
    cluster.every_group(Needs::Messages).await.map(drop)
}

/// The queues of a topic that can be read; at least one.
pub async fn readable(cluster: &Cluster, topic: &str) -> Result<Vec<MessageQueue>> {
    let queues = cluster.admin.queues(topic).await?;
    if queues.is_empty() {
        let failure = Failure::refused(format!("topic `{topic}` cannot be read"));
        let update = cluster.command(&words!("topic update {} --perm rw", topic));
        return Err(failure.hint(format!("{update} changes the permission")).into());
    }
    Ok(queues)
}

/// Fetches each queue's full offset range, from its first message to its end.
pub async fn ends(cluster: &Cluster, queues: Vec<MessageQueue>) -> Result<Vec<Range>> {
    let mut full_ranges = Vec::with_capacity(queues.len());
    for queue in queues {
        let ends = try_join(cluster.admin.min_offset(&queue), cluster.admin.max_offset(&queue)).await;
        let (from, to) = of_broker(&queue.broker_name, ends)?;
        full_ranges.push(Range { queue, from: from.min(to), to });
    }
    Ok(full_ranges)
}

/// The topic's queues that `name` selects. Fails if there are none.
pub fn named(cluster: &Cluster, topic: &str, mut queues: Vec<MessageQueue>, name: &str) -> Result<Vec<MessageQueue>> {
    queues.retain(|queue| is_queue(queue, name));
    if queues.is_empty() {
        let failure = Failure::refused(format!("topic `{topic}` has no queue `{name}`"));
        return Err(failure.hint(cluster.command(&words!("topic show {}", topic)) + " lists them").into());
    }
    Ok(queues)
}

/// Whether `name`, which is `BROKER/NUMBER` or `NUMBER`, selects this queue.
pub(crate) fn is_queue(queue: &MessageQueue, name: &str) -> bool {
    let number = queue.queue_id.to_string();
    match name.rsplit_once('/') {
        Some((broker, id)) => broker == queue.broker_name && id == number,
        None => name == number,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::messages::place::From;
    use crate::admin::text::When;
    use crate::env::Millis;

    #[test]
    fn places_are_told_apart() {
        assert_eq!("begin".parse(), Ok(From::Begin));
        assert_eq!("17".parse(), Ok(From::Offset(17)));
        assert_eq!("17m".parse(), Ok(From::Time(When::Ago(17 * 60_000))));
        assert_eq!("1764000000000".parse(), Ok(From::Time(When::At(Millis(1_764_000_000_000)))));
        assert_eq!("offset:17640000000".parse(), Ok(From::Offset(17_640_000_000)));
        assert!("beginning".parse::<From>().unwrap_err().contains("is not a time"));
        let queue = MessageQueue { topic: "t".into(), broker_name: "a/b".into(), queue_id: 3 };
        assert!(is_queue(&queue, "3") && is_queue(&queue, "a/b/3") && !is_queue(&queue, "b/3"));
    }
}
