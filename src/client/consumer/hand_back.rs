//! Send-back: returns a message that the listener failed on to the broker, for the group's retry topic or dead-letter
//! queue.

use super::core::Core;
use crate::client::compression::{CompressionType, pack};
use crate::client::error::Error;
use crate::client::instance::refusal;
use crate::client::message::Received;
use crate::client::remote::ANSWER_LIMIT;
use crate::client::rules::route::TEMPLATE_TOPIC;
use crate::env::Millis;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::sys_flag;
use crate::proto::remoting::requests::{ConsumerSendMsgBack, SendHeader, SendNames};
use crate::proto::remoting::{Command, Text, request, response};

/// The delay level that sends a message straight to the dead-letter queue.
pub(super) const TO_DEAD_LETTERS: i32 = -1;
/// The most messages of a failed batch that are sent back at once, and so share an fsync.
pub(super) const IN_FLIGHT: usize = 32;
/// The producer group that consumers use to send to a retry topic.
const INNER_PRODUCER: &str = "CLIENT_INNER_PRODUCER";
/// The delay level of the first retry. Each further retry is one level higher.
const FIRST_LEVEL: i32 = 3;
/// Bodies of at least this many bytes are sent compressed.
const COMPRESS_ABOVE: usize = 4096;

/// Asks the message's broker to retry its stored copy (CONSUMER_SEND_MSG_BACK). If that fails, sends a copy to the
/// retry topic. Only after `Ok` may the offset pass the message.
pub(super) async fn hand_back(core: &Core, message: &Received, level: i32) -> Result<(), Error> {
    let Some(recorder) = core.recorder() else { return send_back(core, message, level).await };
    recorder.handing_back(&core.group, message);
    send_back(core, message, level).await?;
    let is_exhausted = level < 0 || message.reconsume_times >= core.max_reconsume_times();
    recorder.handed_back(&core.group, message, is_exhausted);
    Ok(())
}

async fn send_back(core: &Core, message: &Received, level: i32) -> Result<(), Error> {
    let header = ConsumerSendMsgBack {
        offset: message.physical_offset,
        group: core.group.as_str().into(),
        delay_level: level,
        origin_msg_id: Some(message.message_id().into()),
        origin_topic: Some((&*message.topic).into()),
        unit_mode: false,
        max_reconsume_times: Some(core.max_reconsume_times()),
    };
    let command = Command::request(request::CONSUMER_SEND_MSG_BACK).with_ext(&header);
    let Err(error) = core.client.ask_master(&message.queue, command).await else { return Ok(()) };
    tracing::debug!(message = message.message_id(), %error, "send-back failed; sending to the retry topic instead");
    let is_exhausted = level < 0;
    send_to_retry(core, message, is_exhausted, (level > 0).then_some(level)).await
}

/// Sends a copy of a message to its group's retry topic. The broker dead-letters it if `is_exhausted` is set, or if it
/// has used up its retries.
pub(super) async fn send_to_retry(
    core: &Core,
    message: &Received,
    is_exhausted: bool,
    level: Option<i32>,
) -> Result<(), Error> {
    let topic = core.retry_topic();
    let route = core.client.route(&topic).await;
    let queue = route.ok().and_then(|route| {
        // Prefer the broker that delivered the message, which was reachable a moment ago.
        let own = route.writable.iter().find(|queue| queue.broker_name == message.queue.broker_name);
        own.or(route.writable.first()).cloned()
    });
    let (broker, queue_id) =
        queue.map_or((message.queue.broker_name.clone(), 0), |queue| (queue.broker_name, queue.queue_id));
    let address = core.client.master(&broker)?;

    let times = message.reconsume_times.saturating_add(1);
    let most = if is_exhausted { times - 1 } else { core.max_reconsume_times() };
    let level = level.unwrap_or(FIRST_LEVEL.saturating_add(message.reconsume_times)).to_string();
    let origin = message.offset_message_id();
    let times_text = times.to_string();
    let most_text = most.to_string();
    let text = properties::edited(
        &message.properties,
        &[
            Edit::Set(properties::RETRY_TOPIC, message.topic_for(&core.group)),
            Edit::SetIfAbsent(properties::ORIGIN_MESSAGE_ID, &origin),
            Edit::Set(properties::RECONSUME_TIME, &times_text),
            Edit::Set(properties::MAX_RECONSUME_TIMES, &most_text),
            Edit::Set(properties::DELAY, &level),
            Edit::Remove(properties::TRANSACTION_PREPARED),
        ],
    );
    // A body that could not be decompressed is sent unchanged, with its compression flags.
    let kept_compression = if message.body_error.is_some() {
        message.sys_flag & (sys_flag::COMPRESSED | sys_flag::COMPRESSION_MASK)
    } else {
        0
    };
    // Keep the original compression type, which the group's consumers can read.
    let kind = CompressionType::of(message.sys_flag);
    let packs = kept_compression == 0 && message.body.len() >= COMPRESS_ABOVE;
    let packed = if packs { pack(kind, &message.body) } else { None };
    let (body, flags) = packed.unwrap_or_else(|| (message.body.to_vec(), kept_compression));
    let header = SendHeader {
        producer_group: INNER_PRODUCER.into(),
        topic: topic.as_str().into(),
        default_topic: TEMPLATE_TOPIC.into(),
        default_topic_queue_nums: 1,
        queue_id,
        sys_flag: flags,
        born_timestamp: Millis::from(message.born_at).0,
        flag: message.flag,
        properties: Text::plain(&text),
        reconsume_times: times,
        max_reconsume_times: Some(most),
        broker_name: Some(broker.as_str().into()),
        ..SendHeader::default()
    };
    let command = Command::request(request::SEND_MESSAGE_V2).with_ext(&(SendNames::V2, &header)).with_body(body);
    let answer = core.client.connections.call(&address, command, ANSWER_LIMIT).await?;
    match answer.code {
        // A flush or slave timeout counts as a failure: the copy may be lost, so the offset must not pass the message.
        response::SUCCESS => Ok(()),
        _ => Err(refusal(&address, answer)),
    }
}
