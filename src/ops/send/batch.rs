//! A batch of sends for the log writer: their encoded records, and the data for their responses.

use std::cell::RefCell;
use std::ops::Range;
use std::sync::Arc;

use super::{Message, ReplyToken, Writer, tags_code};
use crate::actors::state::{Node, QueueCache, QueueHandles, Settings, store_failure};
use crate::broker::BrokerError;
use crate::broker::admin::statistics::TopicCounters;
use crate::broker::flow::Permit;
use crate::broker::send::{RetryFacts, SendPlan, SendRequest, Target, check_immunity};
use crate::broker::timer::DueSecond;
use crate::broker::topics::TopicView;
use crate::broker::transaction::sender::can_record;
use crate::env::Canary;
use crate::proto::message::properties::Edit;
use crate::proto::message::{NewRecord, RecallHandle, batch, encode_record, names, properties};
use crate::store::{AppendBatch, AppendResult, KeyHasher, KeyHashes, UniqueSend, key_hashes};

/// Sends that go to the log writer together, and get their responses together.
pub(super) struct SendBatch<R> {
    pub records: AppendBatch,
    pub responses: Vec<PendingResponse<R>>,
    /// The UNIQ_KEYs of all sends, concatenated.
    pub unique_keys: String,
    /// A reusable buffer for the log writer's result for each record.
    pub results: Vec<AppendResult>,
    pub permit: Option<Permit>,
}

/// A pool of finished batches, whose buffers are reused for new ones.
pub(crate) struct Spare<R> {
    batches: Vec<SendBatch<R>>,
    /// The total capacity of the pooled record buffers, in bytes.
    bytes: usize,
}

/// By how many bytes the encoded records of a client batch may exceed its body. RocketMQ allows 64 KiB over
/// `maxMessageSize`.
const BATCH_GROWTH_MAX: usize = 16 << 20;

/// The maximum number of finished batches kept for reuse.
const SPARE_BATCHES_MAX: usize = 256;
/// The maximum total capacity of the record buffers kept for reuse, in bytes.
const SPARE_BYTES_MAX: usize = 1024 * 1024;

impl<R> Spare<R> {
    pub(crate) const fn new() -> RefCell<Spare<R>> {
        RefCell::new(Spare { batches: Vec::new(), bytes: 0 })
    }
}

impl<R> Default for SendBatch<R> {
    fn default() -> Self {
        SendBatch {
            records: Default::default(),
            responses: Default::default(),
            unique_keys: Default::default(),
            results: Default::default(),
            permit: Default::default(),
        }
    }
}

/// The data for a send's response, apart from the offsets that the log writer assigns.
pub(super) struct PendingResponse<R> {
    pub reply: R,
    /// The indexes of the send's records in the batch: one, or several for a client batch.
    pub records: Range<usize>,
    pub queue_id: i32,
    /// The statistics counters of the send's topic.
    pub counters: Arc<TopicCounters>,
    /// The range of the send's UNIQ_KEY (also its transaction id) within `unique_keys`; empty if it has none.
    pub unique_key: Range<usize>,
    /// The handle with which the producer can recall the message, if it is a timed message.
    pub recall_handle: Option<Box<str>>,
    /// Whether it is a half message with an order key.
    pub takes_turns: bool,
}

/// A send whose records are in the batch.
struct Added {
    queue_id: i32,
    unique_key: Range<usize>,
    counters: Arc<TopicCounters>,
    recall_handle: Option<Box<str>>,
    takes_turns: bool,
}

impl<R: ReplyToken> SendBatch<R> {
    /// Returns an empty batch, which reuses the buffers of a finished batch if one is pooled.
    pub(super) fn reused() -> Self {
        R::spare().with_borrow_mut(|spare| {
            let batch = spare.batches.pop().unwrap_or_default();
            spare.bytes -= batch.records.bytes.capacity();
            batch
        })
    }

    /// Returns a finished batch's buffers to the pool, because growing new ones costs more than filling them.
    pub(super) fn retire(mut self) {
        self.records.clear();
        self.responses.clear();
        self.unique_keys.clear();
        self.results.clear();
        self.permit = None;
        R::spare().with_borrow_mut(|spare| {
            let bytes = spare.bytes + self.records.bytes.capacity();
            if bytes <= SPARE_BYTES_MAX && spare.batches.len() < SPARE_BATCHES_MAX {
                spare.bytes = bytes;
                spare.batches.push(self);
            }
        });
    }

    /// Encodes a send's records into the batch. On an error, the batch's records are unchanged.
    pub(super) fn add(
        &mut self,
        writer: &Writer<'_>,
        settings: &Settings,
        queues: &mut QueueCache,
        message: &Message<'_>,
        (topic, retry): (&TopicView, Option<RetryFacts<'_>>),
        reply: R,
    ) -> Result<(), BrokerError> {
        let bytes = self.records.bytes.len();
        let items = self.records.items.len();
        let added = if message.batch {
            self.add_batch(writer, settings, queues, message, topic)
        } else {
            self.add_single(writer, settings, queues, message, topic, retry)
        };
        match added {
            Ok(Added { queue_id, unique_key, counters, recall_handle, takes_turns }) => {
                let records = items..self.records.items.len();
                self.responses.push(PendingResponse {
                    reply,
                    records,
                    queue_id,
                    counters,
                    unique_key,
                    recall_handle,
                    takes_turns,
                });
                Ok(())
            }
            Err(error) => {
                self.records.bytes.truncate(bytes);
                self.records.items.truncate(items);
                Err(error)
            }
        }
    }

    fn add_single(
        &mut self,
        writer: &Writer<'_>,
        settings: &Settings,
        queues: &mut QueueCache,
        message: &Message<'_>,
        topic: &TopicView,
        retry: Option<RetryFacts<'_>>,
    ) -> Result<Added, BrokerError> {
        let node = writer.node;
        let request = &message.request;
        let random = if request.queue_id < 0 { node.env.rng.next_u64() } else { 0 };
        let plan = settings.send.plan_for(message.producer_group, request, topic, retry, random, || node.wall())?;
        if let Target::Timed { due, recalls: true } = &plan.target {
            writer.timer.reserve_recall(*due)?;
        }
        if let Some(name) = plan.lite_topic() {
            check_lite_room(writer, settings, request.topic, name)?;
        }
        let unique_key = self.unique_key(node, plan.unique_key);
        let made = &self.unique_keys[unique_key.clone()];
        let (target, queue_id) = plan.target.place();
        let QueueHandles { queue, counters } =
            queues.handles(writer.log, target, queue_id as u32).map_err(|error| store_failure(&error))?;
        let mut sender = None;
        if plan.target == Target::Half {
            check_immunity(request.properties, settings.config.file_reserved_time)?;
            writer.half_messages.check_room(queue.max(), settings.config.half_messages_max)?;
            sender = sender_of_half(writer, message);
        }
        if let Some(client) = plan.requester {
            writer.tables.clients().producers.on_request(message.connection, client, node.now());
        }
        let mut edits = plan.edits(&settings.send, made);
        if let Some(sender) = &sender {
            edits.push(Edit::Set(properties::TRANSACTION_SENDER, sender));
        }
        let record = NewRecord {
            topic: target,
            queue_id,
            flag: message.flag,
            sys_flag: plan.sys_flag,
            born_timestamp: message.born_timestamp,
            born_host: request.peer,
            store_host: node.advertised,
            reconsume_times: request.reconsume_times,
            prepared_transaction_offset: 0,
            body: request.body,
            properties: request.properties,
            edits: &edits,
        };
        let start = self.records.bytes.len();
        encode(&mut self.records.bytes, settings, &record, plan.target.properties_max())?;
        let item = self.records.push(start, queue, tags_code(plan.entry_code));
        item.keys = Some(key_hashes(target, Some(made), plan.keys));
        let window_ms = topic.deduplication_ms(settings.config.deduplication_window_ms as i64);
        if window_ms > 0 && request.reconsume_times == 0 {
            item.unique = unique_send(&plan, request, window_ms);
        }
        let recall_handle = match plan.target {
            Target::Timed { due, recalls: false } => recall_handle(settings, request.topic, due, made),
            _ => None,
        };
        if let Some(group) = names::group_of_dlq_topic(target) {
            let origin = properties::find(request.properties, properties::RETRY_TOPIC);
            let origin = origin.filter(|origin| writer.tables.topic_directory.get(origin).is_some());
            node.count_dead_letter(origin.unwrap_or(request.topic), group);
        }
        let takes_turns = plan.target == Target::Half
            && properties::find(request.properties, properties::TRANSACTION_ORDER_KEY).is_some();
        Ok(Added { queue_id: plan.reply_queue_id, unique_key, counters, recall_handle, takes_turns })
    }

    /// Encodes a client's batch message. Its records are stored contiguously, all or none.
    fn add_batch(
        &mut self,
        writer: &Writer<'_>,
        settings: &Settings,
        queues: &mut QueueCache,
        message: &Message<'_>,
        topic: &TopicView,
    ) -> Result<Added, BrokerError> {
        let node = writer.node;
        let request = &message.request;
        let plan = settings.send.plan_batch(request, topic, node.env.rng.next_u64())?;
        let QueueHandles { queue, counters } =
            queues.handles(writer.log, plan.topic, plan.queue_id as u32).map_err(|error| store_failure(&error))?;
        let group = self.records.next_group();
        let as_sent = self.records.bytes.len() + request.body.len();
        let window_ms = topic.deduplication_ms(settings.config.deduplication_window_ms as i64);
        let hasher = KeyHasher::new(plan.topic);
        let properties_max = Target::Asked { topic: plan.topic, queue_id: plan.queue_id }.properties_max();
        for item in batch::items(request.body) {
            let item = item.map_err(|error| BrokerError::BatchBody { what: error.to_string() })?;
            settings.send.check_body(item.body)?;
            settings.send.check_properties(item.properties)?;
            let mut made = String::new();
            let made = &mut made;
            let planned = plan.checked_item(&settings.send, item.properties, move || {
                *made = node.unique_keys.next(node.wall());
                made
            })?;
            let record = NewRecord {
                topic: plan.topic,
                queue_id: plan.queue_id,
                flag: item.flag,
                sys_flag: plan.sys_flag,
                born_timestamp: message.born_timestamp,
                born_host: request.peer,
                store_host: node.advertised,
                reconsume_times: 0,
                prepared_transaction_offset: 0,
                body: item.body,
                properties: item.properties,
                edits: &planned.edits,
            };
            let unique = match window_ms > 0 && planned.has_own_key {
                true => UniqueSend::new(plan.topic, planned.unique_key, window_ms, plan.queue_id),
                false => None,
            };
            let start = self.records.bytes.len();
            encode(&mut self.records.bytes, settings, &record, properties_max)?;
            if self.records.bytes.len() > as_sent + BATCH_GROWTH_MAX {
                let what = "with the header's properties in each item the batch grows by more than 16 MiB";
                return Err(BrokerError::Unstorable { what });
            }
            let item = self.records.push_to_group(start, Arc::clone(&queue), tags_code(planned.entry_code), group);
            item.unique = unique;
            item.keys = Some(hasher.hashes(Some(planned.unique_key), planned.keys));
            if node.env.canary(Canary::BatchItemsUnindexed) {
                item.keys = Some(KeyHashes::new());
            }
        }
        if !node.env.canary(Canary::BatchesUnlinked) {
            self.records.link(group);
        }
        if let Some(permit) = &mut self.permit {
            permit.overdraw(self.records.bytes.len().saturating_sub(as_sent));
        }
        let start = self.unique_keys.len();
        self.unique_keys.push_str(plan.unique_key.unwrap_or_default());
        let unique_key = start..self.unique_keys.len();
        Ok(Added { queue_id: plan.queue_id, unique_key, counters, recall_handle: None, takes_turns: false })
    }

    /// Appends the message's UNIQ_KEY to `unique_keys`, generating one if it has none. Returns the key's range.
    fn unique_key(&mut self, node: &Node, own: Option<&str>) -> Range<usize> {
        let start = self.unique_keys.len();
        match own {
            Some(own) => self.unique_keys.push_str(own),
            None => self.unique_keys.push_str(&node.unique_keys.next(node.wall())),
        }
        start..self.unique_keys.len()
    }
}

/// Appends a record to `out`, unless its properties would have more than `most` bytes.
#[inline]
fn encode(out: &mut Vec<u8>, settings: &Settings, record: &NewRecord<'_>, most: usize) -> Result<(), BrokerError> {
    let size = encode_record(out, record).map_err(|_| settings.send.illegal())?;
    // Check a cheap upper bound of the properties' length first. Few records exceed it and need the exact length.
    if size - record.body.len() > most && properties::edited(record.properties, record.edits).len() > most {
        return Err(settings.send.illegal());
    }
    Ok(())
}

/// Refuses a send to a lite topic if it would exceed the limit on the number of lite topics, or if too many entries of
/// the lite topic index still wait to be written. Sends that are already queued for the log writer can exceed both
/// limits.
#[cold]
fn check_lite_room(writer: &Writer<'_>, settings: &Settings, parent: &str, name: &str) -> Result<(), BrokerError> {
    let lite = &writer.log.store.lite;
    let limit = settings.config.max_lmq_consume_queue_num;
    if !lite.has_room_for(parent, name, limit) {
        return Err(BrokerError::LiteTopicsFull { limit });
    }
    if lite.is_behind() {
        return Err(BrokerError::Overload);
    }
    Ok(())
}

/// Returns the identity by which a producer's retry of this send is deduplicated, or `None` if such sends are not
/// deduplicated.
fn unique_send(plan: &SendPlan<'_>, request: &SendRequest<'_>, window_ms: i64) -> Option<UniqueSend> {
    let topic = request.topic;
    let key = plan.unique_key?;
    let queue_id = plan.reply_queue_id;
    let send = || UniqueSend::new(topic, key, window_ms, queue_id);
    match &plan.target {
        Target::Asked { .. } | Target::Delayed { .. } => send(),
        Target::Timed { due, recalls: false } => Some(send()?.due(due.out_ms())),
        Target::Half => {
            let group = properties::find(request.properties, properties::PRODUCER_GROUP)?;
            UniqueSend::half(group, topic, key, window_ms, queue_id)
        }
        Target::Timed { recalls: true, .. } | Target::DeadLetters { .. } => None,
    }
}

/// Returns the handle with which a producer can recall a message timed for `due`; `None` for a consumer's retry.
fn recall_handle(settings: &Settings, topic: &str, due: DueSecond, unique_key: &str) -> Option<Box<str>> {
    let handle = RecallHandle {
        topic: topic.to_owned(),
        broker: settings.config.broker_name.clone(),
        deliver_at: due.deliver_at(),
        unique_key: unique_key.to_owned(),
    };
    (!names::is_retry_topic(topic)).then(|| handle.encode().into())
}

/// The client id that a half message records, so that its sender gets the back-checks also after it has reconnected.
fn sender_of_half(writer: &Writer<'_>, message: &Message<'_>) -> Option<Arc<str>> {
    let request = &message.request;
    let client = writer.tables.clients().producers.on_half(message.connection, request.peer, writer.node.now());
    client.filter(|client| can_record(client, request.properties))
}
