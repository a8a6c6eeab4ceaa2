//! Ends an audit run: waits for the consumer group to catch up, then reads back every stored message.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;

use super::load::Load;
use crate::admin::Cluster;
use crate::admin::Failure;
use crate::audit::file::{Entry, Recorded};
use crate::audit::history::Event;
use crate::client::{ConsumeFrom, MessageQueue, Received, Recorder};

/// How long one poll waits.
const POLL: Duration = Duration::from_millis(500);

/// After this time without lag, all failed messages count as redelivered. A redelivery takes under a second, but may go
/// to a member in another process, where this one cannot see it.
const QUIET: Duration = Duration::from_secs(10);

/// A deposed master that is cut off from its peers reports no lag while its successor accepts sends. The deposed master
/// redirects clients within this time.
const DEPOSED_MASTER_WINDOW: Duration = Duration::from_secs(10);

/// Whether a group that has shown no lag since `quiet_since` has consumed everything.
fn is_settled(now: Duration, quiet_since: Duration, came_again: bool, troubled_at: Option<Duration>) -> bool {
    let may_be_deposed = troubled_at.is_some_and(|at| now < at + DEPOSED_MASTER_WINDOW);
    !may_be_deposed && (came_again || now >= quiet_since + QUIET)
}

/// Waits until the group has consumed everything, at most for `limit`; true if it has.
pub async fn settle(cluster: &Cluster, load: &Load, limit: Duration) -> bool {
    let mut quiet_since = None;
    let done = async || {
        let Ok(lag) = cluster.admin.lag(&load.group, None).await else { return false };
        // A broker that is currently missing from the route reports no lag.
        let missing = load.queues.lock().iter().any(|queue| !lag.queues.contains_key(queue));
        if missing || lag.total() > 0 {
            quiet_since = None;
            return false;
        }
        let now = cluster.env.clock.monotonic();
        let troubled_at = *load.troubled_at.lock();
        is_settled(now, *quiet_since.get_or_insert(now), load.came_again(), troubled_at)
    };
    cluster.until(limit, done).await || (quiet_since.is_some() && load.came_again())
}

/// The queues of `topic` that acknowledged a send in these histories, as broker name and queue id.
pub fn queues_used(histories: &[Recorded], topic: &str) -> BTreeSet<(String, i32)> {
    let entries = histories.iter().flat_map(|history| &history.entries);
    let used = entries.filter_map(|entry| match entry {
        Entry::Event(_, Event::Acknowledged(_, (queue, _))) if *queue.topic == *topic => {
            Some((queue.broker.to_string(), queue.id as i32))
        }
        _ => None,
    });
    used.collect()
}

/// Reads every queue of a topic up to its current end into `recorder`, and returns the number of messages. Waits for
/// brokers that do not respond, and for queues in `used` that are not in the route yet.
///
/// # Errors
/// If not everything could be read within `limit`.
pub async fn read_topic(
    cluster: &Cluster,
    topic: &str,
    used: &BTreeSet<(String, i32)>,
    recorder: &Recorder,
    limit: Duration,
) -> Result<u64> {
    let mut queues = Vec::new();
    let mut missing = used.clone();
    let known = async || {
        queues = cluster.admin.queues(topic).await.unwrap_or_default();
        missing = used.clone();
        for queue in &queues {
            missing.remove(&(queue.broker_name.clone(), queue.queue_id));
        }
        !queues.is_empty() && missing.is_empty()
    };
    if !cluster.until(limit, known).await {
        return Err(match missing.first() {
            Some((broker, queue)) if !queues.is_empty() => Failure::unreachable(format!(
                "queue {queue} of {broker} accepted messages of topic `{topic}` but is missing from the route"
            )),
            _ => cluster.no_topic(topic).await,
        }
        .into());
    }
    let mut read = 0;
    for queue in queues {
        read += read_queue(cluster, &queue, recorder, limit).await?;
    }
    recorder.read(topic);
    Ok(read)
}

async fn read_queue(cluster: &Cluster, queue: &MessageQueue, recorder: &Recorder, limit: Duration) -> Result<u64> {
    let unread = || Failure::unreachable(format!("{}/{} cannot be read", queue.broker_name, queue.queue_id));
    let mut range = None;
    let ask = async || {
        let min = cluster.admin.min_offset(queue).await;
        let max = cluster.admin.max_offset(queue).await;
        range = min.ok().zip(max.ok());
        range.is_some()
    };
    cluster.until(limit, ask).await;
    let (min, max) = range.ok_or_else(unread)?;
    if min >= max {
        return Ok(0);
    }
    let reader = cluster.client.reader().assign(vec![queue.clone()]).consume_from(ConsumeFrom::First).poll_max(1024);
    let mut reader = reader.start().await?;
    let mut read = 0;
    let mut next = min;
    let mut last_message_at = cluster.env.clock.monotonic();
    while next < max {
        let messages: Vec<Arc<Received>> = reader.poll(POLL).await?;
        let now = cluster.env.clock.monotonic();
        if messages.is_empty() && now.saturating_sub(last_message_at) > limit {
            return Err(unread().into());
        }
        for message in messages.iter().filter(|message| message.offset < max) {
            recorder.found(message);
            read += 1;
            next = message.offset + 1;
            last_message_at = now;
        }
    }
    reader.close().await?;
    Ok(read)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_lag_right_after_a_failed_send_is_not_believed() {
        let at = Duration::from_secs;
        assert!(is_settled(at(45), at(45), true, None));
        assert!(!is_settled(at(45), at(45), true, Some(at(44))), "a deposed master may have answered");
        assert!(is_settled(at(54), at(50), true, Some(at(44))));
        assert!(!is_settled(at(54), at(50), false, Some(at(44))), "a failed message has not come again");
        assert!(is_settled(at(60), at(50), false, Some(at(44))));
    }
}
