//! The fingerprint that each recorded message carries. It identifies the message, and has its body's checksum.

use super::history::Message;

/// The message property that holds the fingerprint. RocketMQ does not reserve the name, so every broker stores the
/// property and every client exposes it.
pub const PROPERTY: &str = "metaqAudit";

/// The number of any message from a client that does not record a history. Only queue and offset identify such a
/// message.
pub const FOREIGN: Message = 0;

/// The fingerprint of a message: the id of the sender's recorder, a sequence number, and the CRC-32 of the body.
///
/// ```text
/// recorder 8 | number 8 | CRC-32 8        hexadecimal digits
/// ```
/// RocketMQ's unique key would identify the message too, but not the history that must contain its send, nor its body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    /// The recorder's id in the high 32 bits and the sequence number in the low 32 bits, as built by [`number`].
    pub message: Message,
    /// The CRC-32 of the body as it was sent.
    pub checksum: u32,
}

/// The number of the `count`-th message of a recorder.
pub fn number(recorder: u32, count: u32) -> Message {
    u64::from(recorder) << 32 | u64::from(count)
}

/// Splits a message's number into the recorder's id and the sequence number. The inverse of [`number`].
pub fn parts(message: Message) -> (u32, u32) {
    ((message >> 32) as u32, message as u32)
}

impl Fingerprint {
    pub fn new(message: Message, body: &[u8]) -> Fingerprint {
        Fingerprint { message, checksum: crc32fast::hash(body) }
    }

    /// Formats the fingerprint as the value of the message property [`PROPERTY`].
    pub fn encode(&self) -> String {
        format!("{:016x}{:08x}", self.message, self.checksum)
    }

    /// Parses the value of the message property [`PROPERTY`]. Returns `None` if it is not a fingerprint.
    pub fn decode(value: &str) -> Option<Fingerprint> {
        // Check the digits first, because `from_str_radix` accepts a leading sign.
        if value.len() != 24 || !value.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return None;
        }
        let (message, checksum) = value.split_at_checked(16)?;
        let message = u64::from_str_radix(message, 16).ok()?;
        Some(Fingerprint { message, checksum: u32::from_str_radix(checksum, 16).ok()? })
    }

    /// Whether this is the body that was sent.
    pub fn fits(&self, body: &[u8]) -> bool {
        crc32fast::hash(body) == self.checksum
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_fingerprint_says_which_message_it_is_and_whether_it_is_whole() {
        let fingerprint = Fingerprint::new(number(0xabcd, 17), b"a book");
        assert_eq!(Fingerprint::decode(&fingerprint.encode()), Some(fingerprint));
        assert_eq!(parts(fingerprint.message), (0xabcd, 17));
        assert!(fingerprint.fits(b"a book") && !fingerprint.fits(b"a nook"));
    }

    proptest! {
        #[test]
        fn any_text_is_a_fingerprint_or_none(text: String) {
            if let Some(fingerprint) = Fingerprint::decode(&text) {
                prop_assert_eq!(fingerprint.encode(), text.to_ascii_lowercase());
            }
        }
    }
}
