//! Turns the log writer's result for a batch into each send's response, and updates the statistics.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use super::batch::{SendAnswer, SendBatch};
use super::ReplyToken;
use crate::actors::log_writer::{Appended, Durability};
use crate::actors::state::{store_failure, Node, Settings};
use crate::broker::admin::statistics::BatchSizes;
use crate::broker::timer::DueSecond;
use crate::broker::BrokerError;
use crate::env::Canary;
use crate::proto::message::RecallHandle;
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::deduplication::Repeated;
use crate::store::AppendResult;

/// A send whose records are in the log.
pub(crate) struct Sent<'a> {
    /// Whether it is as durable as promised, or what it timed out on. Never `SyncFailed`, which is an error.
    pub durability: Durability,
    pub queue_id: i64,
    /// Of its first message.
    pub queue_offset: QueueOffset,
    /// Its UNIQ_KEY, which is also a transaction's id. Empty for a batch without one.
    pub unique_key: &'a str,
    /// What recalls a message that has a delivery time.
    pub recall_handle: Option<Cow<'a, str>>,
    results: &'a [AppendResult],
}

impl Sent<'_> {
    /// Where each of its messages is in the commit log.
    pub(crate) fn positions(&self) -> impl Iterator<Item = PhysicalOffset> + use<'_> {
        self.results.iter().flatten().map(|stored| stored.physical)
    }
}

/// A batch that was handed to the log writer.
pub(crate) struct Submitted<R> {
    pub(super) batch: SendBatch<R>,
    /// Those by which its sends were checked.
    pub(super) settings: Arc<Settings>,
    /// Monotonic.
    pub(super) at: Duration,
}

impl<R: ReplyToken> Submitted<R> {
    /// Counts the sends and calls `respond` for each that wants a response. Without `appended` the log writer is gone and
    /// nothing is known about them.
    #[inline]
    pub(super) fn finish(
        &self,
        node: &Node,
        appended: Option<&Appended>,
        mut respond: impl FnMut(R, &Settings, Result<Sent<'_>, BrokerError>),
    ) {
        let SendBatch { answers, unique_keys, .. } = &self.batch;
        // All sends of a batch share one latency, so measuring costs two clock reads a batch.
        let took = node.env.clock.monotonic().saturating_sub(self.at);
        node.statistics.put_latency.record(took, answers.len());
        node.statistics.requests.sends(R::PROTOCOL).record(took, answers.len());
        let durability = appended.map_or(Durability::SyncFailed, |appended| appended.durability);
        let mut puts = 0;
        let mut failed = 0;
        let mut sizes = BatchSizes::default();
        for answer in answers {
            let results =
                appended.and_then(|appended| appended.results.get(answer.records.clone())).unwrap_or_default();
            let stored = results.iter().flatten().filter(|one| one.repeated.is_none());
            let lengths = stored.map(|one| one.end.0 - one.physical.0).inspect(|length| sizes.add(*length));
            let (count, bytes) = lengths.fold((0, 0), |(count, bytes), length| (count + 1, bytes + length));
            puts += count;
            failed += (answer.records.len() - results.iter().flatten().count()) as u64;
            answer.counters.puts.add(count);
            answer.counters.put_bytes.add(bytes);
            if answer.reply.wants_response() {
                let unique_key = &unique_keys[answer.unique_key.clone()];
                respond(answer.reply, &self.settings, sent(node, answer, results, durability, unique_key));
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
    answer: &'a SendAnswer<R>,
    results: &'a [AppendResult],
    durability: Durability,
    unique_key: &'a str,
) -> Result<Sent<'a>, BrokerError> {
    let unknown = |what| BrokerError::StoreFailed { what: format!("{what}: the message may or may not be stored") };
    if durability == Durability::SyncFailed {
        return Err(unknown("the fsync of the commit log failed"));
    }
    // Java returns the other codes as results, and sends again only after an error.
    if durability != Durability::AsPromised && node.member().is_some() {
        return Err(unknown("the in-sync set has not confirmed the message"));
    }
    let mut first = None;
    for result in results {
        let stored = result.as_ref().map_err(store_failure)?;
        first.get_or_insert((stored.queue_offset, stored.repeated));
    }
    let (queue_offset, repeated) = first.ok_or_else(|| unknown("the log writer has stopped"))?;
    let mut queue_id = repeated.map_or(i64::from(answer.queue_id), |repeated| i64::from(repeated.queue_id));
    if node.env.canary(Canary::AnswerNamesFirstQueue) {
        queue_id = 0;
    }
    let recall_handle = answer.recall_handle.as_deref().and_then(|handle| handle_of(handle, repeated));
    Ok(Sent { durability, queue_id, queue_offset, unique_key, recall_handle, results })
}

/// What takes the message back: one that repeats another waits for the other's time, or for none.
fn handle_of(own: &str, repeated: Option<Repeated>) -> Option<Cow<'_, str>> {
    let Some(repeated) = repeated else { return Some(Cow::Borrowed(own)) };
    let deliver_at = DueSecond::of_out_ms(repeated.out_ms?).deliver_at();
    let own = RecallHandle::decode(own)?;
    Some(Cow::Owned(RecallHandle { deliver_at, ..own }.encode()))
}
