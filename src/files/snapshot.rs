//! The versioned, checksummed format for state that RocketMQ has no format for.
//!
//! ```text
//! magic 8 | version 4 | length 4 | content | CRC-32 of everything before 4        big-endian
//! ```
//! The content is bincode with integers of fixed size, so an entry's size does not depend on its values. bincode's 2.0 line
//! is the last one that works (3.0 is an empty crate) and gets no more changes, which is what a file format wants; it
//! stands behind these two functions, so that another library or version is a change in one place.

use bincode::de::read::{Reader, SliceReader};
use bincode::de::{BorrowDecode, Decoder, DecoderImpl};
use bincode::serde::BorrowCompat;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The largest content that is read, in bytes: a table of a million queues with long names.
pub const CONTENT_LEN_MAX: usize = 256 << 20;

const HEAD_LEN: usize = 16;
const CRC_LEN: usize = 4;

/// Identifies the type of a snapshot's content. A change of the content's layout raises `version`, and old versions
/// count as absent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kind {
    /// Identifies the type of the content.
    pub magic: [u8; 8],
    /// The version of the content's layout.
    pub version: u32,
}

/// Why a snapshot cannot be encoded or decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// The snapshot is shorter or longer than its header says.
    #[error("its length does not match its header")]
    Length,
    /// The magic or the version is not the expected one.
    #[error("it has an unknown type or version")]
    Kind,
    #[error("its checksum is wrong")]
    Checksum,
    /// The content cannot be encoded, or cannot be decoded although its checksum is right.
    #[error("its content cannot be decoded")]
    Content,
}

/// Encodes a value as a versioned, checksummed snapshot.
///
/// # Errors
/// [`SnapshotError::Content`] if the value does not go into [`CONTENT_LEN_MAX`] bytes.
pub fn encode<T: Serialize>(kind: Kind, value: &T) -> Result<Vec<u8>, SnapshotError> {
    let content = bincode::serde::encode_to_vec(value, config()).map_err(|_| SnapshotError::Content)?;
    if content.len() > CONTENT_LEN_MAX {
        return Err(SnapshotError::Content);
    }
    let mut out = Vec::with_capacity(HEAD_LEN + content.len() + CRC_LEN);
    out.extend_from_slice(&kind.magic);
    out.extend_from_slice(&kind.version.to_be_bytes());
    out.extend_from_slice(&(content.len() as u32).to_be_bytes());
    out.extend_from_slice(&content);
    let checksum = crc32fast::hash(&out);
    out.extend_from_slice(&checksum.to_be_bytes());
    Ok(out)
}

/// Verifies a snapshot and decodes its value.
///
/// # Errors
/// Any [`SnapshotError`]. Corrupt bytes never yield a value.
pub fn decode<T: DeserializeOwned>(kind: Kind, bytes: &[u8]) -> Result<T, SnapshotError> {
    let (covered, checksum) = bytes.split_last_chunk::<CRC_LEN>().ok_or(SnapshotError::Length)?;
    let (magic, rest) = covered.split_first_chunk::<8>().ok_or(SnapshotError::Length)?;
    let (version, rest) = rest.split_first_chunk::<4>().ok_or(SnapshotError::Length)?;
    let (length, content) = rest.split_first_chunk::<4>().ok_or(SnapshotError::Length)?;
    if *magic != kind.magic || *version != kind.version.to_be_bytes() {
        return Err(SnapshotError::Kind);
    }
    if content.len() != u32::from_be_bytes(*length) as usize {
        return Err(SnapshotError::Length);
    }
    if crc32fast::hash(covered).to_be_bytes() != *checksum {
        return Err(SnapshotError::Checksum);
    }
    decode_content(content).ok_or(SnapshotError::Content)
}

/// The total length of the snapshot at the start of `bytes`, according to its header. `None` if the header is
/// incomplete or the length too large. For files that hold several snapshots.
pub fn length(bytes: &[u8]) -> Option<usize> {
    let content = bytes.get(HEAD_LEN - 4..HEAD_LEN)?.first_chunk().map(|length| u32::from_be_bytes(*length))? as usize;
    (content <= CONTENT_LEN_MAX).then_some(HEAD_LEN + content + CRC_LEN)
}

/// Decodes `content`. Returns `None` unless it is exactly one value.
fn decode_content<T: DeserializeOwned>(content: &[u8]) -> Option<T> {
    let mut decoder = DecoderImpl::new(SliceReader::new(content), config(), ());
    // bincode allocates a string by its stated length, as long as that fits into the decoder's remaining byte limit.
    // That limit is a compile-time constant. So first use up all but `content.len()` bytes of it, so that a bogus
    // length cannot cause a huge allocation.
    decoder.claim_bytes_read(CONTENT_LEN_MAX.checked_sub(content.len())?).ok()?;
    let BorrowCompat(value) = BorrowCompat::<T>::borrow_decode(&mut decoder).ok()?;
    decoder.reader().peek_read(1).is_none().then_some(value)
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_big_endian().with_fixed_int_encoding().with_limit::<CONTENT_LEN_MAX>()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const KIND: Kind = Kind { magic: *b"metaqTST", version: 1 };

    #[test]
    fn a_corrupt_or_foreign_snapshot_is_refused() {
        let bytes = encode(KIND, &vec![("topic".to_owned(), 7_u64)]).unwrap();
        for at in 0..bytes.len() {
            let mut corrupt = bytes.clone();
            corrupt[at] ^= 1;
            assert!(decode::<Vec<(String, u64)>>(KIND, &corrupt).is_err(), "byte {at}");
            assert!(decode::<Vec<(String, u64)>>(KIND, &bytes[..at]).is_err(), "cut at {at}");
        }
        let newer = Kind { version: 2, ..KIND };
        assert_eq!(decode::<Vec<(String, u64)>>(newer, &bytes), Err(SnapshotError::Kind));
        assert_eq!(decode::<u8>(KIND, &bytes), Err(SnapshotError::Content));
    }

    proptest! {
        #[test]
        fn values_come_back(value: Vec<(String, u32, i64)>) {
            prop_assert_eq!(decode::<Vec<(String, u32, i64)>>(KIND, &encode(KIND, &value).unwrap()), Ok(value));
        }

        #[test]
        fn any_bytes_are_a_value_or_an_error(bytes: Vec<u8>) {
            let _ = decode::<Vec<(String, u32, i64)>>(KIND, &bytes);
        }
    }
}
