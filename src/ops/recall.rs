//! Recalls (cancels) a timed message that is not due yet, at its producer's request.

use std::net::SocketAddr;

use super::send::tags_code;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::state::{Log, Node, Tables, store_failure};
use crate::broker::BrokerError;
use crate::broker::send::EntryCode;
use crate::broker::timer::DueSecond;
use crate::broker::timer::record::{RECALL_BODY, RECALL_TAG, TIMER_QUEUE, recall_text};
use crate::env::{Millis, Point, pause_point};
use crate::proto::message::{NewRecord, RecallHandle, encode_record, hash, properties, system};
use crate::store::AppendBatch;

/// A producer's request to recall a timed message.
pub(crate) struct Recall<'a> {
    pub topic: &'a str,
    /// The recall handle from the response to the message's send.
    pub handle: &'a str,
    pub producer_group: &'a str,
    pub peer: SocketAddr,
}

/// Stores a marker in the timer topic that is due in the same second as the message, and returns the message's UNIQ_KEY.
/// It succeeds only if the marker is stored before that second begins: then the message is not delivered.
pub(crate) async fn recall(
    node: &Node,
    log: &Log,
    tables: &Tables,
    timer: &TimerStatus,
    request: &Recall<'_>,
) -> Result<String, BrokerError> {
    let settings = node.settings();
    if !settings.config.recall_message_enable {
        return Err(BrokerError::RecallDisabled);
    }
    if node.role.is_slave() {
        return Err(BrokerError::RecallOnSlave);
    }
    let wall = node.wall();
    let accept_from = settings.send.accept_from;
    if wall < accept_from {
        return Err(BrokerError::RecallTooEarly { until_ms: accept_from.0 });
    }
    let topic = request.topic;
    if tables.topic_directory.get(topic).is_none() {
        return Err(BrokerError::RecallTopicNotExist { topic: topic.to_owned() });
    }
    let illegal = |what: &'static str| BrokerError::RecallIllegal { what };
    let handle = RecallHandle::decode(request.handle).ok_or_else(|| illegal("recall handle is invalid"))?;
    // The producer group and the unique key become properties of the recall marker. A separator in them would inject
    // other properties, and recovery would mistake zero bytes for a torn write.
    let is_unstorable = |text: &&str| text.contains('\0') || !text.is_empty() && !properties::is_writable(text);
    if [request.producer_group, &handle.unique_key].iter().any(is_unstorable) {
        return Err(illegal("recall failed, the producer group or the handle contains a control character"));
    }
    if handle.topic != topic {
        return Err(illegal("recall failed, topic not match"));
    }
    if handle.broker != settings.config.broker_name {
        return Err(illegal("recall failed, broker service not match"));
    }
    let left = handle.deliver_at.0.saturating_sub(wall.0);
    let due = DueSecond::at(handle.deliver_at);
    if left <= 0 || left >= settings.send.timer.delay_ms_max || timer.has_begun(due) {
        return Err(illegal("recall failed, timestamp invalid"));
    }
    timer.reserve_recall(due)?;
    pause_point!(node.env, Recall);
    log.append_one(Point::Recall, marker(node, log, request, &handle, due, wall)?).await?;
    if timer.has_begun(due) {
        crate::sometimes!("a message became due while its recall was stored");
        return Err(illegal("recall failed, the message is already due"));
    }
    Ok(handle.unique_key)
}

/// Builds the recall marker: the timer record that cancels the message of `handle`, as RocketMQ 5.3.2 writes it.
fn marker(
    node: &Node,
    log: &Log,
    request: &Recall<'_>,
    handle: &RecallHandle,
    due: DueSecond,
    wall: Millis,
) -> Result<AppendBatch, BrokerError> {
    let queue = log.store.queue_or_create(system::TIMER_TOPIC, TIMER_QUEUE).map_err(|error| store_failure(&error))?;
    let record = NewRecord {
        topic: system::TIMER_TOPIC,
        queue_id: TIMER_QUEUE as i32,
        flag: 0,
        sys_flag: 0,
        born_timestamp: wall,
        born_host: request.peer,
        store_host: node.advertised,
        reconsume_times: 0,
        prepared_transaction_offset: 0,
        body: RECALL_BODY,
        properties: &recall_text(handle, request.producer_group, due, wall),
        edits: &[],
    };
    let mut batch = AppendBatch::default();
    encode_record(&mut batch.bytes, &record).map_err(|_| node.settings().send.illegal())?;
    batch.push(0, queue, tags_code(EntryCode::Tag(hash::tags_code(RECALL_TAG))));
    Ok(batch)
}
