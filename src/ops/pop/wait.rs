//! Long polling of receives.

use std::sync::Arc;
use std::time::Duration;

use super::candidates::{Candidates, RESCAN_MS};
use super::sources::Sources;
use super::{PopContext, ReceiveRequest};
use crate::actors::state::receive_lines::{LineKey, Turn, Watch};
use crate::broker::groups::GroupView;
use crate::broker::{BrokerError, QueueKey};
use crate::env::Millis;
use crate::ops::throttle::{Available, Gate};

/// Long-polls until the messages available to a POP receive may differ from `candidates`. Receives that wait for the
/// same queues are woken one at a time: the woken one holds `turn`, and dropping that wakes the next. Returns `false`
/// if `deadline` had already passed.
pub(super) async fn for_change(
    pop_context: PopContext<'_>,
    (request, sources, candidates): (&ReceiveRequest<'_>, Sources, Candidates),
    turn: &mut Option<Turn>,
    deadline: Millis,
) -> Result<bool, BrokerError> {
    let Sources { group, topic, queues, wakes, pulled_retries } = sources;
    let watched = candidates.watched.into_iter().map(move |(index, next)| (Arc::clone(&queues[index].queue), next));
    let watch = Watch { wakes, queues: watched.chain(pulled_retries).collect(), changes_at: candidates.changes_at };
    let line_key = (QueueKey::new(Arc::clone(topic.name()), request.queue_id.unwrap_or(-1)), request.is_ordered);
    in_line(pop_context, (group.name(), line_key), watch, turn, deadline).await
}

/// Adds a request to the FIFO wait list (`line`) of those that want the same queues, and long-polls until it is woken
/// or times out. A woken request holds `turn`, and dropping that wakes the next. Returns `false` if `deadline` had
/// already passed.
pub(super) async fn in_line(
    pop_context: PopContext<'_>,
    line: (&Arc<str>, LineKey),
    watch: Watch,
    turn: &mut Option<Turn>,
    deadline: Millis,
) -> Result<bool, BrokerError> {
    let PopContext { node, tables, long_polls, .. } = pop_context;
    if !may_wait(pop_context, deadline)? {
        return Ok(false);
    }
    let _parked = long_polls.park();

    let mut waiting = tables.ledgers.lines.join(node, line, watch, turn.take());
    let left = Duration::from_millis(deadline.since(node.now()).max(1));
    if let Some(woken) = node.env.clock.timeout(left, &mut waiting.woken).await {
        *turn = woken.ok();
    }
    Ok(true)
}

/// Long-polls while the group's pause or rate keeps messages from a request. Returns `false` if `deadline` had already
/// passed.
pub(super) async fn at_gate(
    pop_context: PopContext<'_>,
    gate: &mut Gate,
    group: &GroupView,
    available: &Available,
    deadline: Millis,
) -> Result<bool, BrokerError> {
    if !may_wait(pop_context, deadline)? {
        return Ok(false);
    }
    Box::pin(gate.wait(pop_context.tables, pop_context.long_polls, group, available, deadline)).await;
    Ok(true)
}

/// Waits briefly, outside the line, for other members to take their messages. Returns `false` if `deadline` had already
/// passed.
pub(super) async fn for_others(pop_context: PopContext<'_>, deadline: Millis) -> Result<bool, BrokerError> {
    let PopContext { node, long_polls, .. } = pop_context;
    if !may_wait(pop_context, deadline)? {
        return Ok(false);
    }
    let _parked = long_polls.park();
    node.env.clock.sleep(Duration::from_millis(deadline.since(node.now()).clamp(1, RESCAN_MS as u64))).await;
    Ok(true)
}

fn may_wait(PopContext { node, long_polls, .. }: PopContext<'_>, deadline: Millis) -> Result<bool, BrokerError> {
    if node.now() >= deadline {
        return Ok(false);
    }
    let limit = node.settings().config.parked_pulls_max;
    if long_polls.waiting() >= limit {
        return Err(BrokerError::PollingFull { limit });
    }
    Ok(true)
}
