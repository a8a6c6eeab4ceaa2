//! Declares protobuf messages, and computes the memory that one takes before it is decoded.
//!
//! Two bytes on the wire can be an empty message that takes hundreds of bytes in memory.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::encoding::decode_varint;

/// Each field is `number name: type = (prost's attributes)`.
macro_rules! messages {
    ($($(#[$meta:meta])* $name:ident { $($tag:tt $field:ident: $type:ty = ($($kind:tt)+),)+ })+) => {$(
        $(#[$meta])*
        #[derive(Clone, PartialEq, prost::Message)]
        pub struct $name {
            $(#[prost($($kind)+, tag = $tag)] pub $field: $type,)+
        }

        impl super::Weigh for $name {
            fn weigh(bytes: &[u8]) -> Option<usize> {
                super::declare::weigh_fields(bytes, |tag, value| match tag {
                    $($tag => <$type as super::Weigh>::weigh(value),)+
                    _ => Some(0),
                })
            }
        }
    )+};
}
pub(super) use messages;

/// A type whose encoded values can be measured.
pub trait Weigh {
    /// About how many bytes decoding allocates, rounded up. `None` if the value is malformed.
    fn weigh(bytes: &[u8]) -> Option<usize>;
}

/// Sums `weigh(number, value)` over a message's fields. Only a length-delimited field has a value.
pub(super) fn weigh_fields(mut bytes: &[u8], weigh: impl Fn(u64, &[u8]) -> Option<usize>) -> Option<usize> {
    let mut sum = 0usize;
    while !bytes.is_empty() {
        let key = decode_varint(&mut bytes).ok()?;
        let (skipped, len) = match key & 7 {
            0 => decode_varint(&mut bytes).ok().map(|_| (0, 0))?,
            1 => (8, 0),
            2 => (0, usize::try_from(decode_varint(&mut bytes).ok()?).ok()?),
            5 => (4, 0),
            _ => return None,
        };
        let (value, rest) = bytes.get(skipped..)?.split_at_checked(len)?;
        sum = sum.saturating_add(weigh(key >> 3, value)?);
        bytes = rest;
    }
    Some(sum)
}

macro_rules! weightless {
    ($($type:ty),+) => {$(
        impl Weigh for $type {
            fn weigh(_: &[u8]) -> Option<usize> {
                Some(0)
            }
        }
    )+};
}
// `Bytes` share the request's buffer.
weightless!(bool, i64, f32, Bytes);

/// Each byte of a packed list can be a number.
impl Weigh for i32 {
    fn weigh(bytes: &[u8]) -> Option<usize> {
        Some(2 * size_of::<i32>() * bytes.len())
    }
}

impl Weigh for String {
    fn weigh(bytes: &[u8]) -> Option<usize> {
        Some(bytes.len())
    }
}

impl<T: Weigh> Weigh for Option<T> {
    fn weigh(bytes: &[u8]) -> Option<usize> {
        T::weigh(bytes)
    }
}

/// A vector begins with room for four items.
impl<T: Weigh> Weigh for Vec<T> {
    fn weigh(bytes: &[u8]) -> Option<usize> {
        T::weigh(bytes).map(|weight| weight.saturating_add(4 * size_of::<T>()))
    }
}

impl Weigh for BTreeMap<String, String> {
    fn weigh(bytes: &[u8]) -> Option<usize> {
        Some(bytes.len() + 6 * size_of::<String>())
    }
}
