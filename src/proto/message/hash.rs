//! Java's string hash, which is used for tag codes, index keys and the choice of a queue.

/// `String.hashCode` of Java: `h = 31 * h + unit` over UTF-16 units, wrapping at 32 bits.
pub fn java_hash(text: &str) -> i32 {
    extend(0, text)
}

/// Continues `hash` over `text`: `java_hash("ab") == extend(java_hash("a"), "b")`. Bytes that are not UTF-8 count as
/// U+FFFD.
#[inline]
pub fn extend(hash: i32, text: impl AsRef<[u8]>) -> i32 {
    const BYTES: u64 = 0x00FF_00FF_00FF_00FF;
    const PAIRS: u64 = 0x0000_FFFF_0000_FFFF;
    // Assume ASCII, and hash eight bytes at a time: combine adjacent bytes into pairs, then pairs into fours, within
    // one word.
    let (words, rest) = text.as_ref().as_chunks::<8>();
    let mut of_ascii = hash;
    let mut bits = 0;
    for word in words.iter().copied().map(u64::from_be_bytes) {
        let pairs = (word >> 8 & BYTES) * 31 + (word & BYTES);
        let fours = (pairs >> 16 & PAIRS) * 31_u64.pow(2) + (pairs & PAIRS);
        let eight = (fours >> 32) * 31_u64.pow(4) + (fours & 0xFFFF_FFFF);
        of_ascii = of_ascii.wrapping_mul(const { 31_i32.wrapping_pow(8) }).wrapping_add(eight as i32);
        bits |= word;
    }
    for byte in rest {
        of_ascii = step(of_ascii, u16::from(*byte));
        bits |= u64::from(*byte);
    }
    match bits & 0x8080_8080_8080_8080 {
        0 => of_ascii,
        _ => by_units(hash, &String::from_utf8_lossy(text.as_ref())),
    }
}

#[cold]
fn by_units(hash: i32, text: &str) -> i32 {
    text.encode_utf16().fold(hash, step)
}

fn step(hash: i32, unit: u16) -> i32 {
    hash.wrapping_mul(31).wrapping_add(i32::from(unit))
}

/// The code of a tag in a consume-queue entry: its hash, sign-extended; 0 for no tag.
pub fn tags_code(tag: impl AsRef<[u8]>) -> i64 {
    i64::from(extend(0, tag))
}

/// The hash of `topic#key` in an index file: never negative. The one hash without a positive counterpart, −2³¹, is 0.
#[cfg(feature = "internals")]
pub fn index_key_hash(topic: &str, key: &str) -> u32 {
    let hash = extend(extend(java_hash(topic), "#"), key);
    hash.checked_abs().unwrap_or(0) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_utf16_units() {
        assert_eq!(java_hash(""), 0);
        assert_eq!(java_hash("TagA"), 2_598_919);
        assert_eq!(java_hash("🚀tag"), 1_280_754_391, "a surrogate pair is two units");
        assert_eq!(tags_code("polygenelubricants"), -2_147_483_648);
    }

    proptest::proptest! {
        #[test]
        fn words_hash_as_units_do(hash: i32, text in "[\\x00-\\x7F]{0,40}.?[ -~]{0,9}") {
            assert_eq!(extend(hash, &text), by_units(hash, &text));
        }
    }

    /// A key whose hash is the smallest 32-bit number has no absolute value, and must not crash the indexer.
    #[test]
    fn the_smallest_hash_is_indexed_as_zero() {
        assert_eq!(java_hash("TopicTest#vlsoaerz"), i32::MIN);
        assert_eq!(index_key_hash("TopicTest", "vlsoaerz"), 0);
        assert_eq!(index_key_hash("TopicTest", "order-1001"), 1_043_804_929);
    }
}
