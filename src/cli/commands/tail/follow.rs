//! Prints new messages as they arrive, with or without a consumer group.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;

use super::{Printed, TailArgs};
use crate::admin::messages::range::Range;
use crate::admin::{Cluster, Failure};
use crate::cli::support::output::tell;
use crate::client::{ConsumeFrom, Error, MessageQueue, Position, PullConsumer, Received};

/// How long one poll waits for messages.
const POLL: Duration = Duration::from_secs(1);
/// The interval between checks of the topic for new queues.
const NEW_QUEUES: Duration = Duration::from_secs(5);
/// After this time without a message, the consumer checks whether it has reached the end of its queues.
const IDLE: Duration = Duration::from_secs(2);
/// How long the consumer waits for the rebalance to assign its queues. A message or a new queue restarts the wait.
const ASSIGNMENT_LIMIT: Duration = Duration::from_secs(60);

/// Prints the messages after the ends of `ranges`, until `print` says to stop. New queues are read from their
/// beginning.
pub async fn follow(
    cluster: &Cluster,
    args: &TailArgs,
    ranges: &[Range],
    mut print: impl FnMut(&Received) -> Result<Printed>,
) -> Result<()> {
    let mut queues: BTreeSet<_> = ranges.iter().map(|range| range.queue.clone()).collect();
    let reader = args.subscribe(cluster.client.reader()).consume_from(ConsumeFrom::First);
    let mut reader = reader.assign(queues.iter().cloned().collect()).flow_control(256, 16 << 20).start().await?;
    for Range { queue, from, to } in ranges {
        match reader.seek(queue, Position::Offset(*from.max(to))).await {
            // That offset has expired while the ranges were printed.
            Err(Error::Invalid(_)) if cluster.admin.min_offset(queue).await? > *to => {}
            sought => sought?,
        }
    }
    let mut queues_checked_at = cluster.env.clock.monotonic();
    loop {
        if args.read.queue.is_none() && cluster.env.clock.monotonic() > queues_checked_at + NEW_QUEUES {
            let known = queues.len();
            queues.extend(cluster.admin.queues(&args.read.topic).await.unwrap_or_default());
            if queues.len() > known {
                reader.assign(queues.iter().cloned().collect()).await?;
            }
            queues_checked_at = cluster.env.clock.monotonic();
        }
        for message in reader.poll(POLL).await? {
            if print(&message)? != Printed::Fine {
                return Ok(());
            }
        }
    }
}

/// Consumes until `print` says to stop or, without `--follow`, until the assigned queues have no more messages.
pub async fn consume(
    cluster: &Cluster,
    args: &TailArgs,
    consumer: &mut PullConsumer,
    mut print: impl FnMut(&Received) -> Result<Printed>,
) -> Result<Printed> {
    let mut idle_since = cluster.env.clock.monotonic();
    let mut queues = 0;
    loop {
        let messages = consumer.poll(POLL.min(IDLE)).await?;
        if !messages.is_empty() {
            idle_since = cluster.env.clock.monotonic();
        }
        for message in messages {
            let printed = print(&message)?;
            if printed != Printed::Fine {
                return Ok(printed);
            }
        }
        let idle = cluster.env.clock.monotonic().saturating_sub(idle_since);
        if args.follow || idle < IDLE {
            continue;
        }
        let has_share = consumer.has_share().await;
        let positions = consumer.positions();
        if has_share && is_caught_up(cluster, &args.read.topic, &positions).await? && consumer.positions() == positions
        {
            if positions.is_empty() {
                tell!("note: nothing was read, because all queues are assigned to other members of the group");
            }
            return Ok(Printed::Fine);
        }
        if positions.len() > queues {
            queues = positions.len();
            idle_since = cluster.env.clock.monotonic();
        } else if !has_share && idle >= ASSIGNMENT_LIMIT {
            let failure = Failure::unreachable(format!(
                "the rebalance did not assign this consumer its queues of `{}`",
                args.read.topic
            ));
            return Err(failure
                .hint(format!("{} shows which brokers respond", cluster.command("cluster health")))
                .into());
        }
    }
}

/// Whether each position is at the end of its queue.
async fn is_caught_up(cluster: &Cluster, topic: &str, positions: &[(MessageQueue, i64)]) -> Result<bool> {
    let ends = cluster.admin.topic_stats(topic).await?.offset_table;
    for (queue, position) in positions {
        let is_at_end = ends.get(queue).is_some_and(|ends| *position >= ends.max_offset);
        if !is_at_end && *position < cluster.admin.max_offset(queue).await? {
            return Ok(false);
        }
    }
    Ok(true)
}
