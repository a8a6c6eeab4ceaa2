//! The answers to sends.

use std::borrow::Cow;

use super::batch::SendAnswer;
use crate::actors::log_writer::{Appended, Durability};
use crate::actors::state::{store_failure, Settings};
use crate::broker::timer::DueSecond;
use crate::broker::BrokerError;
use crate::env::Canary;
use crate::frontend::remoting::errors::send_refusal;
use crate::frontend::Backend;
use crate::proto::message::{ids, RecallHandle};
use crate::proto::remoting::{response, ExtSink, ResponseFrame};
use crate::store::deduplication::Repeated;
use crate::store::AppendResult;

/// Answers the sends of one batch; `scratch` is room for their message ids. Without `appended` the log writer is gone and nothing is known about them.
pub(super) fn write_answers(
    out: &mut Vec<u8>,
    backend: &Backend,
    settings: &Settings,
    appended: Option<&Appended>,
    (answers, unique_keys): (&[SendAnswer], &str),
    scratch: &mut Vec<u8>,
) {
    let (mut puts, mut failed) = (0, 0);
    for answer in answers {
        let results = appended.and_then(|appended| appended.results.get(answer.records.clone())).unwrap_or_default();
        let stored = results.iter().flatten().filter(|one| one.repeated.is_none());
        let (count, bytes) =
            stored.fold((0, 0), |(count, bytes), one| (count + 1, bytes + (one.end.0 - one.physical.0)));
        puts += count;
        failed += (answer.records.len() - results.iter().flatten().count()) as u64;
        answer.counters.puts.add(count);
        answer.counters.put_bytes.add(bytes);
        if answer.reply.oneway {
            continue;
        }
        let durability = appended.map_or(Durability::SyncFailed, |appended| appended.durability);
        let unique_key = &unique_keys[answer.unique_key.clone()];
        let stored = (results, durability, unique_key);
        if let Err(error) = write_stored(out, backend, settings, answer, stored, scratch) {
            answer.reply.write(out, &send_refusal(&settings.send, &error));
        }
    }
    backend.node.statistics.broker.puts.add(puts);
    backend.node.statistics.broker.failed_puts.add(failed);
}

fn write_stored(
    out: &mut Vec<u8>,
    backend: &Backend,
    settings: &Settings,
    answer: &SendAnswer,
    (results, durability, unique_key): (&[AppendResult], Durability, &str),
    scratch: &mut Vec<u8>,
) -> Result<(), BrokerError> {
    let code = match durability {
        Durability::AsPromised => response::SUCCESS,
        Durability::SyncTimedOut => response::FLUSH_DISK_TIMEOUT,
        Durability::ReplicationTimedOut => response::FLUSH_SLAVE_TIMEOUT,
        Durability::NotReplicated => response::SLAVE_NOT_AVAILABLE,
        Durability::SyncFailed => {
            let what = "the log could not be synced: the message may or may not be stored".to_owned();
            return Err(BrokerError::StoreFailed { what });
        }
    };
    let mut first = None;
    for result in results {
        let stored = result.as_ref().map_err(store_failure)?;
        first.get_or_insert((stored.queue_offset, stored.repeated));
    }
    let Some((first, repeated)) = first else {
        let what = "the log writer has stopped: the message may or may not be stored".to_owned();
        return Err(BrokerError::StoreFailed { what });
    };
    let queue_id = repeated.map_or(i64::from(answer.queue_id), |repeated| i64::from(repeated.queue_id));
    let queue_id = if backend.node.env.canary(Canary::AnswerNamesFirstQueue) { 0 } else { queue_id };
    let recall_handle = answer.recall_handle.as_deref().and_then(|handle| handle_of(handle, repeated));
    let records = results.iter().flatten().map(|stored| stored.physical);
    let message_ids = ids::offset_message_ids(scratch, backend.node.advertised, records);
    let reply = answer.reply;
    let frame = ResponseFrame::begin(out, reply.serialization, reply.opaque, code, None, |ext| {
        ext.put_plain("msgId", message_ids);
        ext.put_i64("queueId", queue_id);
        ext.put_i64("queueOffset", first.0 as i64);
        if !unique_key.is_empty() {
            ext.put_str("transactionId", unique_key);
        }
        if let Some(handle) = &recall_handle {
            ext.put_str("recallHandle", handle);
        }
        ext.put_str("MSG_REGION", &settings.send.region);
        ext.put_bool("TRACE_ON", settings.send.trace_on);
    });
    frame.finish(out);
    Ok(())
}

/// What takes the message back: one that repeats another waits for the other's time, or for none.
fn handle_of(own: &str, repeated: Option<Repeated>) -> Option<Cow<'_, str>> {
    let Some(repeated) = repeated else { return Some(Cow::Borrowed(own)) };
    let deliver_at = DueSecond::of_out_ms(repeated.out_ms?).deliver_at();
    let own = RecallHandle::decode(own)?;
    Some(Cow::Owned(RecallHandle { deliver_at, ..own }.encode()))
}
