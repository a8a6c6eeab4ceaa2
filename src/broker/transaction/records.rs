//! Reads and builds the contents of half messages and op records.
//!
//! An ordered transaction has its key in `TRAN_ORDER_KEY`, which the commit removes. Copies of its half message have
//! the offset of the first one in `TRAN_TURN`. Its producer asks for its turn with an END_TRANSACTION that has
//! `asksTurn=true` and no decision.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::ledger::TransactionId;
use crate::proto::QueueOffset;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::{RecordView, system};

/// The properties of an op record.
pub const OP_PROPERTIES: &str = "WAIT\u{1}true\u{2}TAGS\u{1}d\u{2}";
/// The tag of an op record.
pub const OP_TAG: &str = "d";

/// The transaction's state as stored in a half message's properties.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HalfFacts {
    /// The transaction that the message belongs to.
    pub id: TransactionId,
    /// The offset of the half message that the producer sent, if this one is a rewritten copy of it.
    pub first: Option<QueueOffset>,
    /// The number of back-checks so far.
    pub checks: u32,
    /// The time before the first back-check, if the producer has set `CHECK_IMMUNITY_TIME_IN_SECONDS`.
    pub immunity_ms: Option<u64>,
}

/// Why a record is not a valid half message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HalfError {
    /// The record has another topic or queue offset: the log was truncated, and the position reused.
    #[error("its queue entry points to another record")]
    OtherRecord,
    /// The record lacks the producer group or the UNIQ_KEY.
    #[error("its record does not identify a transaction")]
    NoTransaction,
}

impl HalfError {
    /// The error's text, for a report.
    pub fn why(self) -> &'static str {
        match self {
            HalfError::OtherRecord => "its queue entry points to another record",
            HalfError::NoTransaction => "its record does not identify a transaction",
        }
    }
}

/// Parses `record`, which has to be the half message at `offset` in the half queue.
pub fn half_of(record: &RecordView<'_>, offset: QueueOffset) -> Result<HalfFacts, HalfError> {
    if record.topic_bytes() != system::TRANS_HALF_TOPIC.as_bytes() || record.queue_offset() != offset {
        return Err(HalfError::OtherRecord);
    }
    let text = record.properties();
    let seconds = properties::find_number::<i64>(&text, properties::CHECK_IMMUNITY_TIME_IN_SECONDS);
    let seconds = seconds.and_then(|seconds| u64::try_from(seconds).ok());
    Ok(HalfFacts {
        id: transaction_of(&text).ok_or(HalfError::NoTransaction)?,
        first: properties::find_number(&text, properties::TRANSACTION_PREPARED_QUEUE_OFFSET).map(QueueOffset),
        checks: properties::find_number(&text, properties::TRANSACTION_CHECK_TIMES).unwrap_or(0),
        immunity_ms: seconds.map(|seconds| seconds.saturating_mul(1000)),
    })
}

/// The transaction of a half or committed message, by its property text.
pub fn transaction_of(text: &str) -> Option<TransactionId> {
    let group = properties::find(text, properties::PRODUCER_GROUP)?;
    let key = properties::find(text, properties::UNIQ_KEY)?;
    let topic = properties::find(text, properties::REAL_TOPIC).unwrap_or_default();
    Some(TransactionId { group: group.into(), key: key.into(), topic: topic.into() })
}

/// The body of an op record: the queue offsets of half messages, each followed by a comma.
pub fn op_body(halves: &[QueueOffset]) -> String {
    halves.iter().map(|half| format!("{},", half.0)).collect()
}

/// A hash of the producer group, the topic and the order key of a half message with this property text, if it has such a
/// key. Two keys with one hash only wait for each other.
pub fn order_key_of(text: &str) -> Option<u64> {
    let key = properties::find(text, properties::TRANSACTION_ORDER_KEY)?;
    let mut hasher = DefaultHasher::new();
    (properties::find(text, properties::PRODUCER_GROUP), properties::find(text, properties::REAL_TOPIC), key)
        .hash(&mut hasher);
    Some(hasher.finish())
}

/// The properties to set in a rewritten half message: the number of back-checks, and the original's offset.
pub fn put_again_edits<'e>(checks: &'e str, first: &'e str) -> [Edit<'e>; 2] {
    [
        Edit::Set(properties::TRANSACTION_CHECK_TIMES, checks),
        Edit::Set(properties::TRANSACTION_PREPARED_QUEUE_OFFSET, first),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::message::op::named_by_op;
    use crate::proto::message::{BodyCrc, Parsed, parse};

    const RECORDS: &[u8] = include_bytes!("../../../tests/vectors/store/captured/records.bin");

    /// Parses the record at byte offset `at` of `RECORDS`, a test file of commit log records that an Apache RocketMQ
    /// broker wrote.
    fn captured(at: usize) -> RecordView<'static> {
        match parse(&RECORDS[at..], BodyCrc::Verify) {
            Ok(Parsed::Record(view)) => view,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn half_messages_of_apache_are_understood() {
        let new = captured(3317);
        let asked = captured(6595);
        let immune = captured(6953);
        let facts = half_of(&new, QueueOffset(0)).unwrap();
        let id = TransactionId {
            group: "pgtx".into(),
            key: "7F000001123418B4AAC22B8F59D00013".into(),
            topic: captured(3683).topic().into(),
        };
        assert_eq!(facts, HalfFacts { id: id.clone(), first: None, checks: 0, immunity_ms: None });
        assert_eq!(transaction_of(&captured(3683).properties()), Some(id), "the committed message");
        assert_eq!(half_of(&asked, QueueOffset(10)).unwrap().checks, 2);
        let facts = half_of(&immune, QueueOffset(8)).unwrap();
        assert_eq!((facts.first, facts.checks, facts.immunity_ms), (Some(QueueOffset(5)), 1, Some(8_000)));
    }

    #[test]
    fn records_that_are_no_half_messages_say_why() {
        assert_eq!(half_of(&captured(3317), QueueOffset(1)), Err(HalfError::OtherRecord));
        assert_eq!(half_of(&captured(0), QueueOffset(0)), Err(HalfError::OtherRecord));
        assert_eq!(transaction_of("PGROUP\u{1}g\u{2}"), None);
    }

    #[test]
    fn ops_of_all_generations_are_read() {
        let op = captured(4034);
        assert_eq!(named_by_op(op.body()), [0, 1, 1].map(QueueOffset));
        assert_eq!(named_by_op(b"12"), [QueueOffset(12)]);
        assert_eq!(named_by_op(b"x,,7,\xFF"), [QueueOffset(7)]);
        assert_eq!(op_body(&[QueueOffset(12), QueueOffset(13)]), "12,13,");
        assert_eq!(op.properties(), OP_PROPERTIES);
    }
}
