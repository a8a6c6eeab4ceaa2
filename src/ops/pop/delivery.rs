//! The leased messages of one POP receive. They become visible again if the response is not sent.

use std::sync::Arc;

use crate::actors::state::{Node, Tables};
use crate::broker::admin::statistics::Volume;
use crate::broker::flow::Permit;
use crate::broker::pop::{HELD_AFTER_LOSS_MS, Hide, Number, Pick, Terms, Token};
use crate::env::{Canary, Millis};
use crate::proto::message::encode::change_reconsume_times;
use crate::proto::message::receipt::{Origin, Receipt, revive_queue_of};
use crate::proto::message::{BodyCrc, RecordView, record};

/// The messages of one queue, in the order of their offsets.
pub(crate) struct QueueBatch {
    pub origin: Origin,
    pub queue_id: i32,
    /// For a lite group: the lite topic to which the offsets refer.
    pub lite_topic: Option<Arc<str>>,
    pub offsets: Vec<u64>,
    /// The records as they are stored, except that reconsumeTimes counts the group's earlier deliveries.
    pub records: Vec<u8>,
    /// The number and size of the messages that are redeliveries.
    retried: Volume,
    number: Number,
}

/// How the reconsumeTimes of a queue's delivered records is computed.
#[derive(Clone, Copy)]
pub(super) struct Counting {
    /// Whether a record's stored count is of this group's failures, so that deliveries add to it.
    pub continues: bool,
    pub shown_max: i32,
}

impl Counting {
    pub(super) const FROM_ZERO: Counting = Counting { continues: false, shown_max: i32::MAX };

    fn shown(self, stored: i32, attempts: u32) -> i32 {
        let earlier = if self.continues { stored } else { 0 };
        earlier.saturating_add(attempts.saturating_sub(1) as i32).min(self.shown_max)
    }
}

impl QueueBatch {
    /// Builds the batch, and sets reconsumeTimes in its records. `attempts` has each message's number of deliveries,
    /// including this one.
    pub(super) fn new(
        origin: Origin,
        queue_id: i32,
        pick: Pick,
        mut records: Vec<u8>,
        attempts: &[u32],
        counting: Counting,
    ) -> QueueBatch {
        let mut rest = &mut records[..];
        let mut new_bytes = 0;
        for index in 0..pick.due.len() + pick.new.len() {
            let Some(size) = rest.first_chunk().map(|size| u32::from_be_bytes(*size) as usize) else { break };
            let (record, behind) = rest.split_at_mut(size);
            let is_new = index >= pick.due.len();
            let attempts = if is_new { 1 } else { attempts.get(index).copied().unwrap_or(1) };
            change_reconsume_times(record, |stored| counting.shown(stored, attempts));
            if is_new {
                new_bytes += size;
            }
            rest = behind;
        }
        let (new, new_bytes) = if origin == Origin::Topic { (pick.new.len(), new_bytes) } else { (0, 0) };
        let retried = Volume {
            messages: (pick.due.len() + pick.new.len() - new) as u64,
            bytes: (records.len() - new_bytes) as u64,
        };
        let offsets = pick.due.into_iter().chain(pick.new).collect();
        QueueBatch { origin, queue_id, lite_topic: None, offsets, records, retried, number: pick.number }
    }
}

/// The state needed to release leased messages if their response is not sent.
pub(super) struct Lease {
    pub node: Arc<Node>,
    pub tables: Arc<Tables>,
    pub terms: Terms,
    /// Keeps the records charged to the broker's budget of bytes in flight.
    pub _permit: Permit,
}

/// The messages that a POP receive has leased; empty if it found none in time. Dropping it without [`Delivery::sent`]
/// makes the messages visible again at once.
#[derive(Default)]
pub(crate) struct Delivery {
    pub batches: Vec<QueueBatch>,
    pub token: Token,
    /// The invisible time, measured from the token's `pop_time`.
    pub invisible_ms: i64,
    /// The number of never-delivered messages left in the queues.
    pub rest: u64,
    lease: Option<Lease>,
}

impl Delivery {
    pub(super) fn leased(batches: Vec<QueueBatch>, token: Token, rest: u64, lease: Lease) -> Delivery {
        let hidden_ms = match lease.terms.hide {
            Hide::For(ms) => ms,
            Hide::WhileAlive(_) => HELD_AFTER_LOSS_MS,
        };
        let invisible_ms = (lease.node.wall().since(Millis(token.pop_time)) + hidden_ms) as i64;
        Delivery { batches, token, invisible_ms, rest, lease: Some(lease) }
    }

    /// Adds the delivered messages to the statistics of the broker and the group.
    pub(super) fn count(&self, node: &Node, topic: &Arc<str>, group: &Arc<str>) {
        let batches = &self.batches;
        let messages = u64::from(self.len());
        node.statistics.broker.found.add(1);
        node.statistics.broker.gets.add(messages);
        let retried = Volume {
            messages: batches.iter().map(|batch| batch.retried.messages).sum(),
            bytes: batches.iter().map(|batch| batch.retried.bytes).sum(),
        };
        let bytes = batches.iter().map(|batch| batch.records.len() as u64).sum();
        node.statistics.count_received(topic, group, Volume { messages, bytes }, retried);
    }

    pub(super) fn len(&self) -> u32 {
        self.batches.iter().map(|batch| batch.offsets.len() as u32).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Records that the response was written. The consumer may have the messages, so they stay leased.
    pub(crate) fn sent(mut self) {
        self.lease = None;
    }

    /// Keeps the messages leased even if this response is not sent, because the consumer may have them from an earlier
    /// one.
    pub(super) fn keep(&mut self) {
        self.lease = None;
    }

    /// Iterates over the messages, each with its receipt handle.
    pub(crate) fn messages<'a>(&'a self, broker_name: &'a str) -> impl Iterator<Item = (Receipt, RecordView<'a>)> {
        self.batches.iter().flat_map(move |batch| {
            record::iterate(&batch.records, BodyCrc::Trust).flatten().zip(&batch.offsets).map(move |(view, offset)| {
                let receipt = Receipt {
                    start: batch.offsets[0],
                    pop_time: self.token.pop_time,
                    invisible_ms: self.invisible_ms,
                    revive_queue: revive_queue_of(self.token.epoch),
                    origin: batch.origin,
                    broker_name: broker_name.to_owned(),
                    queue_id: batch.queue_id,
                    offset: *offset,
                    lite_topic: batch.lite_topic.clone(),
                };
                (receipt, view)
            })
        })
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        let Some(Lease { node, tables, terms, .. }) = self.lease.take() else { return };
        crate::sometimes!("a receive was cancelled after its lease");
        if node.env.canary(Canary::PopCancelKeepsLease) {
            return;
        }
        let _ = tables.ledgers.change(|book| {
            for batch in &self.batches {
                book.release(batch.number, (self.token, &batch.offsets), terms.attempt, node.now());
            }
        });
    }
}
