//! The body of a client's batch: messages of one topic back to back.
//!
//! ```text
//! totalSize i32 | magic i32 0 | bodyCRC i32 0 | flag i32 | bodyLength i32 | body | propertiesLength i16 | properties
//! ```
//!
//! Each item becomes a record of its own; queue, time and sysFlag come from the request's header. `totalSize` is
//! not read: RocketMQ goes by the inner lengths, and some clients write a wrong total.

use super::record::PROPERTIES_MAX;
use super::view::i32_at;

/// Bytes of an item apart from body and properties.
pub const ITEM_OVERHEAD: usize = 22;

/// One message of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Item<'a> {
    /// The application's own flag.
    pub flag: i32,
    /// The body.
    pub body: &'a [u8],
    /// The item's own properties.
    pub properties: &'a str,
}

/// Why a batch cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BatchError {
    /// An item extends past the end of the batch, or its body length is negative.
    #[error("the batch item at byte {at} has inconsistent lengths")]
    Malformed {
        /// Where the item begins.
        at: usize,
    },
    /// The properties' length is negative: more than 32,767 bytes were written.
    #[error("the batch's item at byte {at} has more than 32767 bytes of properties")]
    PropertiesTooLong {
        /// Where the item begins.
        at: usize,
    },
    /// The item's properties are not UTF-8.
    #[error("the properties of the batch's item at byte {at} are not UTF-8")]
    PropertiesNotText {
        /// Where the item begins.
        at: usize,
    },
}

/// The items of a batch in order; after an error there are no more.
pub fn items(batch: &[u8]) -> Items<'_> {
    Items { batch, at: 0 }
}

/// See [`items`].
#[derive(Clone, Debug)]
pub struct Items<'a> {
    batch: &'a [u8],
    at: usize,
}

impl<'a> Iterator for Items<'a> {
    type Item = Result<Item<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.at >= self.batch.len() {
            return None;
        }
        let at = std::mem::replace(&mut self.at, self.batch.len());
        match item(self.batch, at) {
            Ok((item, size)) => {
                self.at = at + size;
                Some(Ok(item))
            }
            Err(error) => Some(Err(error)),
        }
    }
}

/// The item at byte `at`, and its size.
fn item(batch: &[u8], at: usize) -> Result<(Item<'_>, usize), BatchError> {
    let malformed = BatchError::Malformed { at };
    let rest = &batch[at..];
    if rest.len() < ITEM_OVERHEAD {
        return Err(malformed);
    }
    let body_length = usize::try_from(i32_at(rest, 16)).map_err(|_| malformed)?;
    let body = rest.get(20..).and_then(|rest| rest.get(..body_length)).ok_or(malformed)?;
    let rest_length = rest.get(20 + body_length..20 + body_length + 2).ok_or(malformed)?;
    let properties_length = i16::from_be_bytes([rest_length[0], rest_length[1]]);
    let properties_length = usize::try_from(properties_length).map_err(|_| BatchError::PropertiesTooLong { at })?;
    let size = ITEM_OVERHEAD + body_length + properties_length;
    if size > rest.len() {
        return Err(malformed);
    }
    let properties = std::str::from_utf8(&rest[size - properties_length..size]);
    let properties = properties.map_err(|_| BatchError::PropertiesNotText { at })?;
    Ok((Item { flag: i32_at(rest, 12), body, properties }, size))
}

/// Appends an item to `batch`, as clients do.
pub fn push_item(batch: &mut Vec<u8>, item: &Item<'_>) -> Result<(), BatchError> {
    let at = batch.len();
    if item.properties.len() > PROPERTIES_MAX {
        return Err(BatchError::PropertiesTooLong { at });
    }
    let size = ITEM_OVERHEAD + item.body.len() + item.properties.len();
    let size = i32::try_from(size).map_err(|_| BatchError::Malformed { at })?;
    for word in [size, 0, 0, item.flag, item.body.len() as i32] {
        batch.extend_from_slice(&word.to_be_bytes());
    }
    batch.extend_from_slice(item.body);
    batch.extend_from_slice(&(item.properties.len() as i16).to_be_bytes());
    batch.extend_from_slice(item.properties.as_bytes());
    Ok(())
}
