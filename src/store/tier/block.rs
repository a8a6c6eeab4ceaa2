//! The block format. Every object in the bucket is a sequence of blocks:
//!
//! ```text
//! | length of the LZ4 data 4 | length of the content 4 | LZ4 data | CRC-32 of all before 4 |    big-endian
//! ```
//!
//! The content is records of one queue, a [`snapshot`], or *pieces* of the log: `| position 8 | length 4 | bytes |`.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::files::snapshot::{self, Kind, SnapshotError};

const HEAD_LEN: usize = 8;
const CRC_LEN: usize = 4;
/// LZ4 cannot compress by more than this factor.
const RATIO_MAX: usize = 256;

/// Why bytes of an object cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Flaw {
    #[error("it is corrupt: {0}")]
    Corrupt(&'static str),
    #[error("a newer release of metaq has written it")]
    Newer,
}

impl From<SnapshotError> for Flaw {
    fn from(error: SnapshotError) -> Flaw {
        match error {
            SnapshotError::Kind => Flaw::Newer,
            _ => Flaw::Corrupt("its content cannot be decoded"),
        }
    }
}

/// Compresses and checksums `content`, and appends the block to `out`.
pub(super) fn seal(content: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    let data = lz4_flex::block::compress(content);
    out.extend_from_slice(&(data.len() as u32).to_be_bytes());
    out.extend_from_slice(&(content.len() as u32).to_be_bytes());
    out.extend_from_slice(&data);
    out.extend_from_slice(&crc32fast::hash(&out[start..]).to_be_bytes());
}

/// Verifies and decompresses the block at the start of `bytes`, and advances `bytes` past it.
pub(super) fn unseal(bytes: &mut &[u8]) -> Result<Vec<u8>, Flaw> {
    const SHORT: Flaw = Flaw::Corrupt("a block is cut off");
    let [a, b, c, d, e, f, g, h] = *bytes.first_chunk::<HEAD_LEN>().ok_or(SHORT)?;
    let stored = u32::from_be_bytes([a, b, c, d]) as usize;
    let len = u32::from_be_bytes([e, f, g, h]) as usize;
    let (covered, rest) = bytes.split_at_checked(HEAD_LEN + stored).ok_or(SHORT)?;
    let (checksum, rest) = rest.split_first_chunk::<CRC_LEN>().ok_or(SHORT)?;
    if crc32fast::hash(covered).to_be_bytes() != *checksum {
        return Err(Flaw::Corrupt("a checksum is wrong"));
    }
    let is_possible = len <= stored * RATIO_MAX && len <= 2 * snapshot::CONTENT_LEN_MAX;
    let content = is_possible.then(|| lz4_flex::block::decompress(&covered[HEAD_LEN..], len).ok()).flatten();
    *bytes = rest;
    content.filter(|content| content.len() == len).ok_or(Flaw::Corrupt("a block cannot be decompressed"))
}

/// Checks all blocks of an object.
pub(crate) fn verify(mut bytes: &[u8]) -> Result<(), Flaw> {
    while !bytes.is_empty() {
        unseal(&mut bytes)?;
    }
    Ok(())
}

pub(super) fn seal_value(kind: Kind, value: &impl Serialize, out: &mut Vec<u8>) -> Result<(), SnapshotError> {
    snapshot::encode(kind, value).map(|content| seal(&content, out))
}

pub(super) fn unseal_value<T: DeserializeOwned>(kind: Kind, mut bytes: &[u8]) -> Result<T, Flaw> {
    Ok(snapshot::decode(kind, &unseal(&mut bytes)?)?)
}

/// Appends the header for a piece of raw log bytes: its position and length.
pub(super) fn begin_piece(position: u64, len: usize, out: &mut Vec<u8>) {
    out.extend_from_slice(&position.to_be_bytes());
    out.extend_from_slice(&(len as u32).to_be_bytes());
}

/// Decodes the position and the raw log bytes of the first piece in `content`, and advances `content` past it.
#[cfg(feature = "operations")]
pub(super) fn take_piece<'a>(content: &mut &'a [u8]) -> Option<(u64, &'a [u8])> {
    let (position, rest) = content.split_first_chunk()?;
    let (len, rest) = rest.split_first_chunk()?;
    let (bytes, rest) = rest.split_at_checked(u32::from_be_bytes(*len) as usize)?;
    *content = rest;
    Some((u64::from_be_bytes(*position), bytes))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_block_gives_its_content_back_or_an_error(content: Vec<u8>, at: usize, flip in 1..=255u8) {
            let mut bytes = Vec::new();
            seal(&content, &mut bytes);
            prop_assert_eq!(unseal(&mut &bytes[..]), Ok(content));
            let at = at % bytes.len();
            prop_assert!(unseal(&mut &bytes[..at]).is_err());
            bytes[at] ^= flip;
            prop_assert!(verify(&bytes).is_err());
        }
    }

    #[test]
    fn a_length_that_the_data_cannot_give_is_not_allocated() {
        let mut bytes = [0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff, 0].to_vec();
        bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
        assert_eq!(verify(&bytes), Err(Flaw::Corrupt("a block cannot be decompressed")));
        let mut zeros = Vec::new();
        seal(&vec![0; 4 << 20], &mut zeros);
        assert_eq!(verify(&zeros), Ok(()));
    }
}
