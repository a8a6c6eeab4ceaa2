//! Byte search in short strings, eight bytes at a time (SWAR). Header fields and properties have a few dozen bytes, too
//! few to repay the overhead of a search that is made for long strings.
//!
//! The arithmetic is that of Warren, *Hacker's Delight*, section 6-1.

const ONES: u64 = 0x0101_0101_0101_0101;

/// The index of the first byte that is one of `needles`.
#[inline(always)]
pub(super) fn position<const N: usize>(bytes: &[u8], needles: [u8; N]) -> Option<usize> {
    position_or_below(bytes, needles, 0)
}

/// The index of the first byte that is one of `needles` or less than `limit`, which is at most 128.
#[inline(always)]
pub(super) fn position_or_below<const N: usize>(bytes: &[u8], needles: [u8; N], limit: u8) -> Option<usize> {
    let in_word = |word: &[u8; 8]| {
        // Put the first byte lowest, so that a borrow can only corrupt the results of bytes after a match.
        let word = u64::from_be_bytes(*word).swap_bytes();
        let found = needles.iter().fold(below(word, limit), |found, byte| found | below(word ^ splat(*byte), 1));
        (found != 0).then_some(found.trailing_zeros() as usize / 8)
    };
    let Some(last) = bytes.last_chunk() else {
        return bytes.iter().position(|byte| needles.iter().fold(*byte < limit, |found, one| found | (one == byte)));
    };
    let mut rest = bytes;
    while let Some((word, behind)) = rest.split_first_chunk() {
        if let Some(at) = in_word(word) {
            return Some(bytes.len() - rest.len() + at);
        }
        rest = behind;
    }
    in_word(last).map(|at| bytes.len() - 8 + at)
}

#[inline(always)]
fn splat(byte: u8) -> u64 {
    ONES * u64::from(byte)
}

/// Sets the top bit of the lowest byte that is less than `limit`, and no bit below it.
#[inline(always)]
fn below(word: u64, limit: u8) -> u64 {
    word.wrapping_sub(splat(limit)) & !word & splat(0x80)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn as_byte_by_byte(bytes in prop::collection::vec(any::<u8>(), 0..40), other: u8, limit in 0..=32u8) {
            for needles in (0..=u8::MAX).map(|byte| [byte, other]) {
                let first = |limit| bytes.iter().position(|byte| needles.contains(byte) || *byte < limit);
                prop_assert_eq!(position(&bytes, needles), first(0));
                prop_assert_eq!(position_or_below(&bytes, needles, limit), first(limit));
            }
        }
    }
}
