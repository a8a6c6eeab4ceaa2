//! A parsed remoting header, which borrows from the frame's bytes.

use super::ext::ExtFields;
use super::frame::Serialization;
use super::language::Language;
use super::text::Text;
use super::{binary, json};

/// Bit of `flag`: this is a response.
pub const FLAG_RESPONSE: i32 = 1;
/// Bit of `flag`: a one-way request, which gets no response. The Go client never sets it; the C++ client sets it on
/// responses.
pub const FLAG_ONEWAY: i32 = 2;

/// A request's or response's header. Its texts are slices of the header's bytes.
#[derive(Clone, Debug, Default)]
pub struct Head<'a> {
    /// A request code or, in a response, a response code; 0 if absent.
    pub code: i32,
    /// The sender's programming language.
    pub language: Language,
    /// The sender's release, see [`version`](super::version); 0 if absent.
    pub version: i32,
    /// The correlation id that matches a response to its request. Each end of a connection numbers its own requests.
    pub opaque: i32,
    /// [`FLAG_RESPONSE`] and [`FLAG_ONEWAY`].
    pub flag: i32,
    /// The error message. Go and C++ clients send it empty.
    pub remark: Option<Text<'a>>,
    /// The header's `extFields`.
    pub ext: ExtFields<'a>,
}

impl<'a> Head<'a> {
    /// Reads a header in one pass. Nothing is copied, and nothing allocated unless there are more fields than clients
    /// send.
    pub fn parse(serialization: Serialization, header: &'a [u8]) -> Result<Self, HeadError> {
        let mut head = Self::default();
        head.read(serialization, header)?;
        Ok(head)
    }

    /// Parses a header into `self`, replacing its content. A `Head` is large, so reusing one for all frames of a socket
    /// read is faster. After an error, its content is unspecified.
    pub fn read(&mut self, serialization: Serialization, header: &'a [u8]) -> Result<(), HeadError> {
        self.clear();
        match serialization {
            Serialization::Json => json::read(header, self),
            Serialization::RocketMq => binary::read(header, self),
        }
    }

    fn clear(&mut self) {
        let Self { code, language, version, opaque, flag, remark, ext } = self;
        *code = 0;
        *language = Language::Java;
        *version = 0;
        *opaque = 0;
        *flag = 0;
        *remark = None;
        ext.clear();
    }

    /// Whether the response flag is set.
    pub fn is_response(&self) -> bool {
        self.flag & FLAG_RESPONSE != 0
    }

    /// Whether this is a one-way request, which must get no response.
    pub fn is_oneway(&self) -> bool {
        self.flag & FLAG_ONEWAY != 0
    }
}

/// A header that cannot be read. Without its `opaque` no response is possible, so the connection closes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeadError {
    /// A string in the header is not UTF-8.
    #[error("the header is not UTF-8")]
    NotUtf8,
    /// A JSON header that is not JSON.
    #[error("the JSON header is malformed at byte {at}: expected {expected}")]
    NotJson {
        /// The byte offset in the header.
        at: usize,
        /// What the parser expected at that offset.
        expected: &'static str,
    },
    /// A JSON header that is nested too deeply.
    #[error("the JSON header is nested deeper than {max} levels", max = json::MAX_DEPTH)]
    TooDeep,
    /// The named JSON member must be a 32-bit integer, and is not.
    #[error("the header's `{0}` is not a 32-bit integer")]
    NotANumber(&'static str),
    /// A binary header that ends too early, or a length in it that is negative or too large.
    #[error("the binary header ends inside {0}")]
    Truncated(&'static str),
    /// More ext fields than [`MAX_EXT_FIELDS`](super::MAX_EXT_FIELDS).
    #[error("the header has more than {max} ext fields", max = super::MAX_EXT_FIELDS)]
    TooManyFields,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_head_read_again_keeps_nothing() {
        let first = br#"{"code":1,"language":"GO","version":2,"opaque":3,"flag":1,"remark":"r","extFields":{"a":"b"}}"#;
        let binary = [0; 21];
        for (serialization, header) in [(Serialization::Json, &b"{}"[..]), (Serialization::RocketMq, &binary)] {
            let mut head = Head::parse(Serialization::Json, first).unwrap();
            assert_eq!(head.ext.str("a").as_deref(), Some("b"));
            head.read(serialization, header).unwrap();
            assert_eq!((head.code, head.version, head.opaque, head.flag), (0, 0, 0, 0));
            assert_eq!((head.language, head.remark), (Language::Java, None));
            assert!(head.ext.is_empty());
        }
    }
}
