//! Frames between a master and its slaves, on the HA port. All numbers are big-endian.
//!
//! [`plain`] is what RocketMQ speaks outside controller mode (DefaultHA), [`switch`] what it speaks in it
//! (AutoSwitchHA), with epochs and the confirmed position. metaq's brokers speak the second among themselves.

pub(crate) mod member;
pub mod plain;
pub mod switch;

/// What a decoder found at the start of a buffer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decoded<T> {
    /// A frame's head and its length; what follows is its body, if it has one.
    Frame(T, usize),
    /// The buffer does not hold a complete frame head yet.
    Incomplete,
}

/// Why a frame cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    /// The frame's first number, which gives its type or the peer's state, is not the expected one.
    #[error("a frame begins with {found}, expected {expected}")]
    State {
        /// The value in the frame.
        found: i32,
        /// The required value.
        expected: i32,
    },
    /// A field has an invalid value.
    #[error("a frame has an invalid {field}: {found}")]
    Field {
        /// The field's name.
        field: &'static str,
        /// The value in the frame.
        found: i64,
    },
}

/// The `N` bytes at `at`, or `None` if they have not arrived yet.
fn bytes<const N: usize>(from: &[u8], at: usize) -> Option<[u8; N]> {
    from.get(at..)?.first_chunk().copied()
}

fn int(from: &[u8], at: usize) -> i32 {
    bytes(from, at).map_or(0, i32::from_be_bytes)
}

fn long(from: &[u8], at: usize) -> i64 {
    bytes(from, at).map_or(0, i64::from_be_bytes)
}

/// A number that is a position or a length: never negative.
fn unsigned(field: &'static str, found: i64) -> Result<u64, FrameError> {
    u64::try_from(found).map_err(|_| FrameError::Field { field, found })
}
