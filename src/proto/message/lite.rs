//! What a record says about its lite topic: a named queue within its topic, the *parent*.
//!
//! A lite record's properties end with three of the broker's: the name, the message's offset within the name, and the name's
//! *incarnation*. The two numbers have 19 digits, so that the log writer can fill them in place. No client can forge that ending,
//! because the broker appends to the properties of every send.

use super::RecordView;
use super::names::LMQ_PREFIX;
use super::properties::{INNER_MULTI_DISPATCH, INNER_MULTI_QUEUE_OFFSET};

/// The group attribute that names the parent topic whose lite topics the group consumes.
pub(crate) const BIND_TOPIC: &str = "lite.bind.topic";
pub(crate) const NAME_BYTES_MAX: usize = 64;
/// The error message for an invalid name.
pub(crate) const NAME_RULE: &str = "the name of a lite topic has 1 to 64 letters, digits, `_` or `-`";
/// The property with the log position of the name's first message. A name that is reused after it expired gets a new
/// value.
pub(crate) const INCARNATION: &str = "LITE_LIFE";
/// The properties that only the broker sets.
pub(crate) const OWN_PROPERTIES: [&str; 3] = [INNER_MULTI_DISPATCH, INNER_MULTI_QUEUE_OFFSET, INCARNATION];
/// The last property of a lite record, before the log writer fills in the incarnation. A record that ends incarnations
/// has only this property.
pub(crate) const MARK: &str = "LITE_LIFE\u{1}0000000000000000000\u{2}";
const ZEROS: &str = "0000000000000000000";
const DIGITS: usize = ZEROS.len();

/// A message's place in its lite topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LitePlace<'a> {
    pub name: &'a str,
    pub incarnation: u64,
    pub offset: u64,
}

pub(crate) fn is_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_allowed)
}

/// The last properties of a message for `name`, with zeros for the numbers.
pub(crate) fn ending(parent: &str, name: &str) -> String {
    [
        INNER_MULTI_DISPATCH,
        "\u{1}",
        LMQ_PREFIX,
        "$",
        parent,
        "$",
        name,
        "\u{2}",
        INNER_MULTI_QUEUE_OFFSET,
        "\u{1}",
        ZEROS,
        "\u{2}",
        MARK,
    ]
    .concat()
}

/// A cheap check of a record's last bytes: `false` for nearly every record that is unrelated to lite topics.
#[inline]
pub(crate) fn is_marked(record: &[u8]) -> bool {
    record.last_chunk::<{ MARK.len() }>().is_some_and(|end| end.starts_with(&MARK.as_bytes()[..=INCARNATION.len()]))
}

/// Like [`is_marked`], but one byte of the mark may be corrupt.
#[inline]
pub(super) fn is_nearly_marked(record: &[u8]) -> bool {
    let name = &MARK.as_bytes()[..=INCARNATION.len()];
    let differences = |end: &[u8; MARK.len()]| end.iter().zip(name).filter(|(found, own)| found != own).count();
    record.last_chunk().is_some_and(|end| differences(end) <= 1)
}

/// The record's place in its lite topic. `None` if it has none, or is a copy in another topic, such as a dead letter.
pub(crate) fn place_of<'a>(record: &RecordView<'a>) -> Option<LitePlace<'a>> {
    let (rest, incarnation) = last_number(record.properties_bytes(), INCARNATION)?;
    let (rest, offset) = last_number(rest, INNER_MULTI_QUEUE_OFFSET)?;
    let rest = rest.strip_suffix(b"\x02")?;
    let (rest, name) = rest.split_at(rest.iter().rposition(|byte| *byte == b'$')? + 1);
    let before = [b"$", record.topic_bytes(), b"$", LMQ_PREFIX.as_bytes(), b"\x01", INNER_MULTI_DISPATCH.as_bytes()];
    before.into_iter().try_fold(rest, |rest, part: &[u8]| rest.strip_suffix(part))?;
    Some(LitePlace { name: std::str::from_utf8(name).ok()?, incarnation, offset })
}

/// The value of the last property, if that is `name` with [`DIGITS`] digits, and the properties before it.
fn last_number<'a>(properties: &'a [u8], name: &str) -> Option<(&'a [u8], u64)> {
    let (rest, digits) = properties.strip_suffix(b"\x02")?.split_last_chunk::<DIGITS>()?;
    let rest = rest.strip_suffix(b"\x01")?.strip_suffix(name.as_bytes())?;
    let add = |sum: u64, digit: &u8| digit.is_ascii_digit().then(|| sum * 10 + u64::from(digit - b'0'));
    Some((rest, digits.iter().try_fold(0, add)?))
}

/// Fills the numbers of a record that has an [`ending`].
pub(crate) fn fill(record: &mut [u8], incarnation: u64, offset: u64) {
    let incarnation_end = record.len() - 1;
    let offset_end = incarnation_end - MARK.len();
    for (end, number) in [(incarnation_end, incarnation), (offset_end, offset)] {
        let mut buffer = itoa::Buffer::new();
        let digits = buffer.format(number).as_bytes();
        record[end - DIGITS..end].fill(b'0');
        record[end - digits.len()..end].copy_from_slice(digits);
    }
}

#[cfg(test)]
mod tests {
    use super::super::{BodyCrc, Edit, NewRecord, Parsed, encode_record, parse};
    use super::*;
    use crate::env::Millis;

    fn record(topic: &str, edits: &[Edit<'_>]) -> Vec<u8> {
        let host = "127.0.0.1:1".parse().unwrap();
        let record = NewRecord { edits, ..NewRecord::plain(topic, b"x", "__LITE_TOPIC\u{1}room", host, Millis(0)) };
        let mut bytes = Vec::new();
        encode_record(&mut bytes, &record).unwrap();
        bytes
    }

    fn place(bytes: &[u8]) -> Option<LitePlace<'_>> {
        let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::Verify) else { panic!("no record") };
        place_of(&record)
    }

    #[test]
    fn the_numbers_are_filled_in_place() {
        let mut bytes = record("Chat", &[Edit::Append(&ending("Chat", "room"))]);
        for (incarnation, offset) in [(i64::MAX as u64, 12_345), (7, 0)] {
            fill(&mut bytes, incarnation, offset);
            assert_eq!(place(&bytes), Some(LitePlace { name: "room", incarnation, offset }));
        }
    }

    #[test]
    fn a_copy_or_a_forgery_has_no_place() {
        let own = ending("Chat", "room");
        assert_eq!(place(&record("%DLQ%g", &[Edit::Append(&own)])), None);
        assert_eq!(place(&record("Chat", &[Edit::Append(&own), Edit::Set("CLUSTER", "c")])), None);
        assert_eq!(place(&record("hat", &[Edit::Append(&own)])), None);
        assert_eq!(place(&record("Chat", &[Edit::Append(&own.replace('0', "x"))])), None);
    }
}
