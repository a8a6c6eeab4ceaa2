//! Restores a delayed message's real topic and queue when it is due.

use std::borrow::Cow;

use crate::broker::timer::DueSecond;
use crate::broker::timer::record::TIMER_QUEUE;
use crate::env::Millis;
use crate::proto::QueueOffset;
use crate::proto::message::{DelayLevels, RecordView, encode, hash, properties, system};

/// The destination of a due message. Everything else is copied unchanged from the stored record: body, flags, born time
/// and host, reconsume times and all properties, including `DELAY`, `REAL_TOPIC` and `REAL_QID`. The copy bypasses the
/// checks of a send, so it is not delayed again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueMessage<'a> {
    /// The real topic.
    pub topic: Cow<'a, str>,
    pub queue_id: i32,
    /// The tag code for its consume-queue entry.
    pub tags_code: i64,
}

/// Why a record cannot be delivered, now or ever.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DueError {
    /// The queue entry points to a different record, because the log was truncated and rewritten.
    #[error("its queue entry points to another record")]
    OtherRecord,
    /// The record has no valid `REAL_TOPIC` and `REAL_QID`.
    #[error("its record has no destination topic and queue")]
    NoDestination,
    /// The destination is the half message topic. Only its transaction can release a half message.
    #[error("its destination does not accept delayed messages")]
    HalfMessage,
    /// The record has no delivery time.
    #[error("its record has no delivery time")]
    NoTime,
    /// Retention has deleted the record.
    #[error("its record was deleted by retention")]
    Gone,
    /// The record's checksum is wrong.
    #[error("its record is corrupt")]
    Damaged,
    /// The copy cannot be encoded as a valid record.
    #[error("its record cannot be copied")]
    NoCopy,
    /// The copy is too large for the store's current settings.
    #[error("its record is too large for this store")]
    TooLarge,
    /// The destination topic was deleted after the send.
    #[error("its topic was deleted")]
    TopicDeleted,
    /// The producer recalled the message.
    #[error("it was recalled")]
    Recalled,
}

impl DueError {
    /// The error's text, for a report.
    pub fn why(self) -> &'static str {
        match self {
            DueError::OtherRecord => "its queue entry points to another record",
            DueError::NoDestination => "its record has no destination topic and queue",
            DueError::HalfMessage => "its destination does not accept delayed messages",
            DueError::NoTime => "its record has no delivery time",
            DueError::Gone => "its record was deleted by retention",
            DueError::Damaged => "its record is corrupt",
            DueError::NoCopy => "its record cannot be copied",
            DueError::TooLarge => "its record is too large for this store",
            DueError::TopicDeleted => "its topic was deleted",
            DueError::Recalled => "it was recalled",
        }
    }
}

/// Returns the destination of a delayed record, after checking that it belongs to entry `offset` of `level`.
pub fn due_message<'a>(record: &RecordView<'a>, level: i32, offset: QueueOffset) -> Result<DueMessage<'a>, DueError> {
    let entry_of_level = record.topic_bytes() == system::SCHEDULE_TOPIC.as_bytes()
        && record.queue_id() == DelayLevels::queue_id(level)
        && record.queue_offset() == offset;
    if !entry_of_level {
        return Err(DueError::OtherRecord);
    }
    real_destination(&record.properties())
}

/// Properties that are removed or replaced when a delayed message moves to the timer topic. If `DELAY` stayed, an
/// Apache broker that took over the store would delay the message a second time.
pub(crate) const REPLACED_FOR_TIMER: [&str; 5] = [
    properties::DELAY,
    properties::TIMER_OUT_MS,
    properties::TIMER_ROLL_TIMES,
    properties::TIMER_QUEUE_OFFSET,
    properties::TIMER_DEL_UNIQKEY,
];

/// Sends a message to the timer topic, where it waits until `deliver_at`. Its new properties are appended to `added`.
pub(crate) fn to_timer<'a>(message: &DueMessage<'a>, deliver_at: Millis, added: &mut String) -> DueMessage<'a> {
    properties::append(added, properties::TIMER_OUT_MS, &DueSecond::at(deliver_at).out_ms().to_string());
    // Marks the record as the broker's copy, which de-duplication does not count as a send.
    properties::append(added, properties::TIMER_ROLL_TIMES, "1");
    DueMessage { topic: Cow::Borrowed(system::TIMER_TOPIC), queue_id: TIMER_QUEUE as i32, tags_code: message.tags_code }
}

/// Returns the destination of a delayed or timed record, from its properties `text`.
///
/// # Errors
/// The properties name no valid destination, or the half message topic.
pub fn real_destination<'a>(text: &Cow<'a, str>) -> Result<DueMessage<'a>, DueError> {
    let topic = find(text, properties::REAL_TOPIC).ok_or(DueError::NoDestination)?;
    let queue_id: i32 = properties::find_number(text, properties::REAL_QUEUE_ID).ok_or(DueError::NoDestination)?;
    if queue_id < 0 || topic.len() > encode::TOPIC_MAX {
        return Err(DueError::NoDestination);
    }
    if topic == system::TRANS_HALF_TOPIC {
        return Err(DueError::HalfMessage);
    }
    let tags_code = properties::find(text, properties::TAGS).map_or(0, hash::tags_code);
    Ok(DueMessage { topic, queue_id, tags_code })
}

/// A property's value, borrowed from the record if its text is.
fn find<'a>(text: &Cow<'a, str>, name: &str) -> Option<Cow<'a, str>> {
    match text {
        Cow::Borrowed(text) => properties::find(text, name).map(Cow::Borrowed),
        Cow::Owned(text) => properties::find(text, name).map(|value| Cow::Owned(value.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::message::{BodyCrc, Parsed, parse};

    const RECORDS: &[u8] = include_bytes!("../../../tests/vectors/store/captured/records.bin");

    /// Parses the record at byte offset `at` of `records.bin`, a test vector of records that an Apache broker stored.
    fn captured(at: usize) -> RecordView<'static> {
        match parse(&RECORDS[at..], BodyCrc::Verify) {
            Ok(Parsed::Record(view)) => view,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_due_record_goes_where_apache_delivered_it() {
        for (waiting, level, delivered) in [(2083, 1, 2363), (4539, 3, 4904)] {
            let waiting = captured(waiting);
            let delivered = captured(delivered);
            let due = due_message(&waiting, level, waiting.queue_offset()).unwrap();
            assert_eq!((&*due.topic, due.queue_id), (&*delivered.topic(), delivered.queue_id()));
            let tag = properties::find(&delivered.properties(), properties::TAGS).map(hash::tags_code);
            assert_eq!(Some(due.tags_code), tag);
        }
    }

    #[test]
    fn records_that_cannot_be_delivered_say_why() {
        let half = captured(4175);
        assert_eq!(due_message(&half, 1, half.queue_offset()), Err(DueError::HalfMessage));
        let waiting = captured(2083);
        assert_eq!(due_message(&waiting, 2, waiting.queue_offset()), Err(DueError::OtherRecord));
        assert_eq!(due_message(&waiting, 1, QueueOffset(7)), Err(DueError::OtherRecord));
        let other = captured(0);
        assert_eq!(due_message(&other, 3, other.queue_offset()), Err(DueError::OtherRecord));
    }
}
