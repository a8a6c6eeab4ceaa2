//! Turns the log writer's result for a batch into each send's response, and updates the statistics.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use super::batch::{PendingResponse, SendBatch};
use super::{ReplyToken, note_lost_one_way};
use crate::actors::log_writer::{Appended, Durability};
use crate::actors::state::{Node, Settings, store_failure};
use crate::broker::BrokerError;
use crate::broker::admin::statistics::BatchSizes;
use crate::broker::timer::DueSecond;
use crate::env::Canary;
use crate::proto::message::RecallHandle;
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::AppendResult;
use crate::store::deduplication::Repeated;

/// A send whose records are in the log.
pub(crate) struct Sent<'a> {
    /// Whether the send is as durable as configured, or which wait timed out. Never `SyncFailed`, which is an error.
    pub durability: Durability,
    pub queue_id: i64,
    /// The queue offset of the send's first message.
    pub queue_offset: QueueOffset,
    /// The message's UNIQ_KEY, which is also a transaction's id. Empty for a batch without one.
    pub unique_key: &'a str,
    /// The handle with which the producer can recall a timed message.
    pub recall_handle: Option<Cow<'a, str>>,
    /// Whether de-duplication has stored nothing, so that the other fields are those of the first send.
    pub is_duplicate: bool,
    /// Whether it is a half message with an order key.
    pub takes_turns: bool,
    results: &'a [AppendResult],
}

impl Sent<'_> {
    /// Iterates over the commit log positions of the send's messages.
    pub(crate) fn positions(&self) -> impl Iterator<Item = PhysicalOffset> + use<'_> {
        self.results.iter().flatten().map(|stored| stored.physical)
    }
}

/// A batch that was handed to the log writer.
pub(crate) struct Submitted<R> {
    pub(super) batch: SendBatch<R>,
    /// The settings with which the batch's sends were checked.
    pub(super) settings: Arc<Settings>,
    /// When the batch was submitted, in monotonic time.
    pub(super) at: Duration,
}

impl<R: ReplyToken> Submitted<R> {
    /// Updates the statistics, and calls `respond` for each send that expects a response. `appended` is `None` if the
    /// log writer has stopped, so that the sends' outcome is unknown.
    #[inline]
    pub(super) fn finish(
        &self,
        node: &Node,
        appended: Option<&Appended>,
        mut respond: impl FnMut(R, &Settings, Result<Sent<'_>, BrokerError>),
    ) {
        let SendBatch { responses, unique_keys, .. } = &self.batch;
        // All sends of a batch share one latency, so measuring costs two clock reads a batch.
        let took = node.env.clock.monotonic().saturating_sub(self.at);
        node.statistics.put_latency.record(took, responses.len());
        node.statistics.requests.sends(R::PROTOCOL).record(took, responses.len());
        let durability = appended.map_or(Durability::SyncFailed, |appended| appended.durability);
        let mut puts = 0;
        let mut failed = 0;
        let mut sizes = BatchSizes::default();
        for response in responses {
            let results =
                appended.and_then(|appended| appended.results.get(response.records.clone())).unwrap_or_default();
            let stored = results.iter().flatten().filter(|one| one.repeated.is_none());
            let lengths = stored.map(|one| one.end.0 - one.physical.0).inspect(|length| sizes.add(*length));
            let (count, bytes) = lengths.fold((0, 0), |(count, bytes), length| (count + 1, bytes + length));
            puts += count;
            failed += (response.records.len() - results.iter().flatten().count()) as u64;
            response.counters.puts.add(count);
            response.counters.put_bytes.add(bytes);
            if response.reply.wants_response() {
                let unique_key = &unique_keys[response.unique_key.clone()];
                respond(response.reply, &self.settings, sent(node, response, results, durability, unique_key));
            } else if let Some(error) = results.iter().find_map(|result| result.as_ref().err()) {
                note_lost_one_way(&node.losses, "", error, node.now());
            } else if appended.is_none() {
                note_lost_one_way(&node.losses, "", &"the log writer has stopped", node.now());
            }
        }
        node.statistics.sizes.add(&sizes);
        node.statistics.broker.puts.add(puts);
        node.statistics.broker.failed_puts.add(failed);
    }
}

#[inline]
fn sent<'a, R>(
    node: &Node,
    response: &'a PendingResponse<R>,
    results: &'a [AppendResult],
    durability: Durability,
    unique_key: &'a str,
) -> Result<Sent<'a>, BrokerError> {
    let unknown = |what| BrokerError::OutcomeUnknown { what: format!("{what}: the message may or may not be stored") };
    if durability == Durability::SyncFailed {
        return Err(unknown("the fsync of the commit log failed"));
    }
    // With automatic failover, report a flush or replication timeout as an error. The Java client returns those status
    // codes as results, and retries only after an error.
    if durability != Durability::AsPromised && node.member().is_some() {
        return Err(unknown("the in-sync set has not confirmed the message"));
    }
    let mut first = None;
    for result in results {
        let stored = result.as_ref().map_err(store_failure)?;
        first.get_or_insert((stored.queue_offset, stored.repeated));
    }
    let (queue_offset, repeated) = first.ok_or_else(|| unknown("the log writer has stopped"))?;
    let mut queue_id = repeated.map_or(i64::from(response.queue_id), |repeated| i64::from(repeated.queue_id));
    if node.env.canary(Canary::AnswerNamesFirstQueue) {
        queue_id = 0;
    }
    let recall_handle = response.recall_handle.as_deref().and_then(|handle| handle_of(handle, repeated));
    let is_duplicate = repeated.is_some();
    let takes_turns = response.takes_turns;
    Ok(Sent { durability, queue_id, queue_offset, unique_key, recall_handle, is_duplicate, takes_turns, results })
}

/// Returns the recall handle for a send's response. For a deduplicated send, the handle has the original's delivery
/// time, and is `None` if the original was not timed.
fn handle_of(own: &str, repeated: Option<Repeated>) -> Option<Cow<'_, str>> {
    let Some(repeated) = repeated else { return Some(Cow::Borrowed(own)) };
    let deliver_at = DueSecond::of_out_ms(repeated.out_ms?).deliver_at();
    let own = RecallHandle::decode(own)?;
    Some(Cow::Owned(RecallHandle { deliver_at, ..own }.encode()))
}
