//! The *seal* of a stored record: a CRC over all of its bytes, and whether its batch goes on after it.
//!
//! ```text
//! | position 8 | link 1 | 0x02 | `__CRC32#` 0x01 | 10 digits, least significant first | 0x02 |
//! ```
//!
//! The last 20 bytes are the property of RocketMQ's `enabledAppendPropCRC`, and cover the rest of the record. The ten
//! before them have no U+0001, so they are no property and no reader shows them.
//!
//! Brokers that write no seal copy it with the other properties, into retries and delayed deliveries. The position
//! tells such a leftover from corruption: a seal counts only in the record at that log position.
//!
//! The seal ends the properties. In a record of a [lite topic](super::lite), which is known by its last property, the
//! seal begins them instead.

use std::borrow::Cow;

use super::properties::{NAME_END, VALUE_END};
use super::record::{BodyCrc, PROPERTIES_MAX, Parsed, parse};
use super::{RecordView, lite};

/// The bytes that a seal adds to a record.
pub const SIZE: usize = BLANK.len();

/// A seal before the log writer fills it in. Its position matches no record.
const BLANK: &[u8; 30] = b"........|\x02__CRC32#\x010000000000\x02";
const LINK_AT: usize = 8;
const PROPERTY_AT: usize = 10;
const NAME: &[u8] = b"__CRC32#\x01";
const PROPERTY_SIZE: usize = SIZE - PROPERTY_AT;
/// The link of a single record, and of the last one of a batch.
const LAST: u8 = b'|';
/// The link of a record that the log must not end with.
const CONTINUED: u8 = b'~';
/// The same two links in the first record of a queue that continues a deleted one.
const LAST_AT_ORIGIN: u8 = b'{';
const CONTINUED_AT_ORIGIN: u8 = b'}';

/// What a record's seal says about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Seal {
    /// Every byte of the record is as it was written.
    Intact,
    /// The record is corrupt.
    Broken,
    /// The record has no seal, or only that of the record that it was copied from.
    Absent,
}

/// Adds a blank seal to the record from `start` to the end of `out`.
///
/// A record whose properties leave no room gets none. Sends are limited so that it fits, but a copy of a stored message
/// must not fail for it.
#[inline]
pub(crate) fn reserve(out: &mut Vec<u8>, start: usize) {
    let Some((properties, growth)) = out.get(start..).and_then(room) else { return };
    let properties_at = out.len() - properties;
    if lite::is_marked(&out[properties_at..]) {
        out.extend_from_slice(BLANK);
        out[properties_at..].rotate_right(SIZE);
    } else {
        if growth > SIZE {
            out.push(VALUE_END as u8);
        }
        out.extend_from_slice(BLANK);
    }
    let total_size = (out.len() - start) as u32;
    out[start..start + 4].copy_from_slice(&total_size.to_be_bytes());
    out[properties_at - 2..properties_at].copy_from_slice(&((properties + growth) as u16).to_be_bytes());
}

/// The size of an encoded record once it has its seal.
pub(crate) fn stored_size(record: &[u8]) -> usize {
    record.len() + room(record).map_or(0, |(_, growth)| growth)
}

/// The length of a record's properties, and how much a seal adds to them. `None` if it does not fit.
#[inline]
fn room(record: &[u8]) -> Option<(usize, usize)> {
    let Ok(Parsed::Record(view)) = parse(record, BodyCrc::Trust) else { return None };
    let is_open = view.properties.last().is_some_and(|last| *last != VALUE_END as u8);
    let growth = SIZE + usize::from(is_open && !lite::is_marked(view.properties));
    let fits = view.bytes.len() == record.len() && view.properties.len() + growth <= PROPERTIES_MAX;
    fits.then_some((view.properties.len(), growth))
}

/// Notes in the seal from [`reserve`] that the next record belongs to the same batch.
#[inline]
pub(crate) fn link_to_next(record: &mut [u8]) {
    if let Some(at) = reserved_at(record) {
        record[at + LINK_AT] = CONTINUED;
    }
}

/// Notes in the seal of a copied record that it stands alone, and is not the first of its queue.
pub(crate) fn unlink(record: &mut [u8]) {
    if let Some(at) = reserved_at(record) {
        record[at + LINK_AT] = LAST;
    }
}

/// Notes in the seal from [`reserve`] that the earlier offsets of the record's queue are those of a deleted topic.
#[cold]
pub(crate) fn mark_origin(record: &mut [u8]) {
    if let Some(at) = reserved_at(record) {
        let link = &mut record[at + LINK_AT];
        *link = if is_continued_link(*link) { CONTINUED_AT_ORIGIN } else { LAST_AT_ORIGIN };
    }
}

/// Fills in the blank seal of a record. No byte of the record may change afterwards.
#[inline]
pub fn fill(record: &mut [u8]) {
    let Some(at) = reserved_at(record) else { return };
    let position = position_of(record);
    record[at..at + LINK_AT].copy_from_slice(&position);
    let property = property_for(&[&record[..at + PROPERTY_AT], &record[at + SIZE..]]);
    record[at + PROPERTY_AT..at + SIZE].copy_from_slice(&property);
}

#[inline]
fn reserved_at(record: &[u8]) -> Option<usize> {
    let at = if lite::is_marked(record) {
        let Ok(Parsed::Record(view)) = parse(record, BodyCrc::Trust) else { return None };
        place_in(&view)?
    } else {
        record.len().checked_sub(SIZE)?
    };
    (has_link(&record[at..]) && has_name(&record[at..])).then_some(at)
}

/// Verifies a record against its seal, in one pass over its bytes.
#[inline]
pub(crate) fn check(view: &RecordView<'_>) -> Seal {
    let Some(at) = place_in(view) else { return Seal::Absent };
    let (before, seal) = view.bytes.split_at(at);
    let (seal, after) = seal.split_at(SIZE);
    if is_own(view, seal) {
        let expected = property_for(&[&view.bytes[..at + PROPERTY_AT], after]);
        return if seal[PROPERTY_AT..] == expected { Seal::Intact } else { Seal::Broken };
    }
    if !has_link(seal) {
        return Seal::Absent;
    }
    // The seal names another position. If the CRC fits the record's own position, then only that name is corrupt.
    let expected = property_for(&[before, &position_of(view.bytes), &seal[LINK_AT..PROPERTY_AT], after]);
    if seal[PROPERTY_AT..] == expected { Seal::Broken } else { Seal::Absent }
}

/// Whether the next record belongs to the same batch, so that a log which ends with this one has half a batch.
#[inline]
pub fn is_continued(view: &RecordView<'_>) -> bool {
    own_at(view).is_some_and(|at| is_continued_link(view.bytes[at + LINK_AT]))
}

#[inline]
fn is_continued_link(link: u8) -> bool {
    matches!(link, CONTINUED | CONTINUED_AT_ORIGIN)
}

/// Whether the record has the mark of [`mark_origin`].
#[inline]
pub(crate) fn is_origin(view: &RecordView<'_>) -> bool {
    own_at(view).is_some_and(|at| matches!(view.bytes[at + LINK_AT], LAST_AT_ORIGIN | CONTINUED_AT_ORIGIN))
}

/// A record's properties without its own seal, and without any that a copy has carried along.
#[inline]
pub(super) fn strip<'a>(view: &RecordView<'a>) -> Cow<'a, [u8]> {
    let all = view.properties;
    match own_at(view) {
        Some(at) if at + SIZE == view.bytes.len() => Cow::Borrowed(&all[..all.len() - SIZE]),
        Some(_) => Cow::Borrowed(&all[SIZE..]),
        None if memchr::memchr(b'#', all).is_none() => Cow::Borrowed(all),
        None => Cow::Owned(without_leftovers(all)),
    }
}

#[cold]
fn without_leftovers(properties: &[u8]) -> Vec<u8> {
    let is_of_seal = |segment: &[u8]| {
        let is_position = segment.len() == PROPERTY_AT && has_link(segment) && !segment.contains(&(NAME_END as u8));
        is_position || segment.starts_with(NAME)
    };
    let segments = properties.split_inclusive(|byte| *byte == VALUE_END as u8);
    segments.filter(|segment| !is_of_seal(segment)).flatten().copied().collect()
}

/// Where in the record its seal would begin.
#[inline]
fn place_in(view: &RecordView<'_>) -> Option<usize> {
    let spare = view.properties.len().checked_sub(SIZE)?;
    let last = view.bytes.len() - SIZE;
    Some(if lite::is_nearly_marked(view.properties) { last - spare } else { last })
}

#[inline]
fn own_at(view: &RecordView<'_>) -> Option<usize> {
    place_in(view).filter(|at| is_own(view, &view.bytes[*at..]))
}

/// Whether `seal` was made for this record. Either the link or the name may be corrupt.
#[inline]
fn is_own(view: &RecordView<'_>, seal: &[u8]) -> bool {
    seal[..LINK_AT] == position_of(view.bytes) && (has_link(seal) || has_name(seal))
}

#[inline]
fn has_link(seal: &[u8]) -> bool {
    matches!(seal[LINK_AT], LAST | CONTINUED | LAST_AT_ORIGIN | CONTINUED_AT_ORIGIN)
        && seal[LINK_AT + 1] == VALUE_END as u8
}

#[inline]
fn has_name(seal: &[u8]) -> bool {
    seal[PROPERTY_AT..].starts_with(NAME)
}

/// The low 48 bits of a record's physicalOffset as text: six bits to a character, from `0` on.
#[inline]
fn position_of(record: &[u8]) -> [u8; LINK_AT] {
    let position = super::view::i64_at(record, super::record::PHYSICAL_OFFSET_AT) as u64;
    std::array::from_fn(|index| b'0' + (position >> (6 * index) & 63) as u8)
}

/// The property `__CRC32#` for a record whose other bytes are `parts`.
#[inline]
fn property_for(parts: &[&[u8]]) -> [u8; PROPERTY_SIZE] {
    let mut hasher = crc32fast::Hasher::new();
    parts.iter().filter(|part| !part.is_empty()).for_each(|part| hasher.update(part));
    let crc = hasher.finalize() & 0x7FFF_FFFF;
    let mut property = [VALUE_END as u8; PROPERTY_SIZE];
    let (name, digits) = property.split_at_mut(NAME.len());
    name.copy_from_slice(NAME);
    // The two halves do not depend on each other, so the processor divides them side by side.
    for (digits, mut half) in digits.as_chunks_mut::<5>().0.iter_mut().zip([crc % 100_000, crc / 100_000]) {
        for digit in digits {
            *digit = b'0' + (half % 10) as u8;
            half /= 10;
        }
    }
    property
}
