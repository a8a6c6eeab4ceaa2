//! Messages received by POP, their receipt handles, and the requests that acknowledge them or change their invisible
//! time.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};

use super::sources::Source;
use super::{Core, STORE_LIMIT};
use crate::client::unpacking::unpack_list;
use crate::client::{Error, Received};
use crate::maps::CollectMap;
use crate::proto::body::acks::{BatchAck, BatchAckBody};
use crate::proto::body::to_vec;
use crate::proto::message::properties::POP_CHECK_POINT;
use crate::proto::message::receipt::{Origin, Receipt};
use crate::proto::remoting::requests::{AckMessage, ChangeInvisibleTimeResponse, PopResponse};
use crate::proto::remoting::{Command, request};

/// A batch ack is a bitmap of offsets from a start offset. A message this far from the start is acknowledged alone.
const SPAN_MAX: u64 = 4_096;
/// The most messages in one batch ack.
const BATCH_MAX: usize = 4_096;

/// A message that a [`SimpleConsumer`](super::SimpleConsumer) has received and has yet to acknowledge. It dereferences to
/// the [`Received`] message, whose `reconsume_times` counts the earlier deliveries.
#[derive(Clone, Debug)]
pub struct Leased {
    message: Received,
    /// The subscribed topic. A dead letter's own `topic` is the one that it was first sent to.
    topic: Arc<str>,
    receipt: Receipt,
}

impl Deref for Leased {
    type Target = Received;

    fn deref(&self) -> &Received {
        &self.message
    }
}

impl Leased {
    /// RocketMQ's receipt handle (`POP_CK`), which names this delivery of the message.
    pub fn receipt_handle(&self) -> String {
        self.receipt.to_string()
    }

    /// Returns the message without its receipt handle. It can then no longer be acknowledged.
    pub fn into_message(self) -> Received {
        self.message
    }

    /// Decodes the messages in a POP response, and builds their receipt handles.
    pub(super) fn all_in(
        group: &str,
        Source { topic, broker }: &Source,
        answer: &Command,
    ) -> Result<Vec<Leased>, Error> {
        let ext = answer.ext_fields().map_err(|error| malformed(broker, error))?;
        let fields = PopResponse::decode(&ext).map_err(|error| malformed(broker, error))?;
        let starts: BTreeMap<_, _> =
            fields.start_offset_info.iter().flat_map(|all| all.split(';')).filter_map(start).collect_map();
        let mut messages = Received::all_in(broker, &answer.body)?;
        let topic = Arc::<str>::from(topic.as_str());
        unpack_list(&mut messages);
        let lease = |mut message: Received| {
            let stored = &message.queue.topic;
            let queue_id = message.queue.queue_id;
            let offset = message.offset as u64;
            let is_retry = |origin: &Origin| **stored != *topic && origin.topic(group, &topic) == **stored;
            let origin = [Origin::RetryV1, Origin::RetryV2].into_iter().find(is_retry).unwrap_or(Origin::Topic);
            // Apache's broker writes the handle into a message that it delivers again.
            let receipt = message.property(POP_CHECK_POINT).and_then(Receipt::parse);
            let receipt = receipt.filter(|receipt| receipt.pop_time == fields.pop_time).unwrap_or_else(|| Receipt {
                start: starts.get(&(origin, queue_id)).copied().unwrap_or(offset),
                pop_time: fields.pop_time,
                invisible_ms: fields.invisible_time,
                revive_queue: fields.revive_qid,
                origin,
                broker_name: broker.clone(),
                queue_id,
                offset,
                lite_topic: None,
            });
            if origin != Origin::Topic {
                message.topic = Arc::clone(&topic);
            }
            Leased { message, topic: Arc::clone(&topic), receipt }
        };
        Ok(messages.into_iter().map(lease).collect())
    }

    fn fits_a_batch(&self) -> bool {
        self.receipt.offset.checked_sub(self.receipt.start).is_some_and(|bit| bit < SPAN_MAX)
    }
}

/// Parses one entry of a POP response's `startOffsetInfo`: the origin, the queue id and the start offset.
fn start(entry: &str) -> Option<((Origin, i32), u64)> {
    let mut words = entry.split(' ');
    Some(((Origin::of_flag(words.next()?)?, words.next()?.parse().ok()?), words.next()?.parse().ok()?))
}

fn malformed(broker: &str, error: impl ToString) -> Error {
    Error::Malformed { address: broker.to_owned(), what: error.to_string() }
}

/// Builds the entries of a batch ack: one for each queue of each POP response.
fn batch_of(group: &str, messages: &[&Leased]) -> Vec<BatchAck> {
    let mut entries = BTreeMap::<_, (i64, Vec<u64>)>::new();
    for Leased { topic, receipt, .. } in messages {
        let key = (topic, receipt.origin, receipt.queue_id, receipt.pop_time, receipt.revive_queue, receipt.start);
        entries.entry(key).or_insert((receipt.invisible_ms, Vec::new())).1.push(receipt.offset);
    }
    let mut acks = Vec::new();
    for ((topic, origin, queue_id, pop_time, revive_queue, start), (invisible_ms, offsets)) in entries {
        let group = group.to_owned();
        let topic = topic.to_string();
        let retry = (origin as u8).to_string();
        let bits = BatchAck::bits_of(start, &offsets);
        acks.push(BatchAck { bits, group, invisible_ms, pop_time, queue_id, retry, revive_queue, start, topic });
    }
    acks
}

impl Core {
    pub(super) async fn ack(&self, message: &Leased) -> Result<(), Error> {
        self.ask_about(message, self.ack_request(request::ACK_MESSAGE, message, None)).await.map(drop)
    }

    pub(super) async fn ack_all(&self, messages: &[Leased]) -> Result<(), Error> {
        let mut by_broker = BTreeMap::<&str, Vec<&Leased>>::new();
        let mut alone = Vec::new();
        for message in messages {
            if message.fits_a_batch() {
                by_broker.entry(&message.receipt.broker_name).or_default().push(message);
            } else {
                alone.push(self.ack(message));
            }
        }
        let mut batches = Vec::new();
        for batch in by_broker.values().flat_map(|messages| messages.chunks(BATCH_MAX)) {
            let body =
                BatchAckBody { acks: batch_of(&self.group, batch), broker_name: batch[0].receipt.broker_name.clone() };
            batches
                .push(self.ask_about(batch[0], Command::request(request::BATCH_ACK_MESSAGE).with_body(to_vec(&body))));
        }
        let (batches, alone) = join(join_all(batches), join_all(alone)).await;
        batches.into_iter().map(|result| result.map(drop)).chain(alone).collect()
    }

    pub(super) async fn change_invisible(&self, message: &mut Leased, time: Duration) -> Result<(), Error> {
        let command = self.ack_request(request::CHANGE_MESSAGE_INVISIBLETIME, message, Some(time.as_millis() as i64));
        let answer = self.ask_about(message, command).await?;
        let receipt = &mut message.receipt;
        let ext = answer.ext_fields().map_err(|error| malformed(&receipt.broker_name, error))?;
        let new = ChangeInvisibleTimeResponse::decode(&ext).map_err(|error| malformed(&receipt.broker_name, error))?;
        receipt.start = receipt.offset;
        receipt.pop_time = new.pop_time;
        receipt.invisible_ms = new.invisible_time;
        receipt.revive_queue = new.revive_qid;
        Ok(())
    }

    fn ack_request(&self, code: i32, Leased { topic, receipt, .. }: &Leased, invisible_time: Option<i64>) -> Command {
        Command::request(code).with_ext(&AckMessage {
            consumer_group: self.group.as_str().into(),
            topic: receipt.origin.topic(&self.group, topic),
            queue_id: receipt.queue_id,
            extra_info: receipt.to_string().into(),
            offset: receipt.offset as i64,
            invisible_time,
        })
    }

    /// Sends a request to the master that has `message`. A failure refreshes the route, so that a retry finds a new
    /// master.
    async fn ask_about(&self, message: &Leased, command: Command) -> Result<Command, Error> {
        let answer = match self.client.master(&message.receipt.broker_name) {
            Ok(address) => self.client.ask(&address, command, STORE_LIMIT).await,
            Err(error) => Err(error),
        };
        answer.inspect_err(|_| self.client.refresh_soon(&message.topic))
    }
}
