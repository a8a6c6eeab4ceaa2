//! gRPC's framing: a byte that says "compressed", a big-endian length, and protobuf.

use bytes::{Buf, Bytes, BytesMut};

use super::Weigh;
use crate::proto::message::packed::{UnpackError, gunzip_within};

/// The longest message that a broker reads.
pub const MESSAGE_BYTES_MAX: usize = 16 << 20;
/// The most memory that a decoded request may take besides its bytes.
pub const WEIGHT_MAX: usize = 24 << 20;
const PREFIX_BYTES: usize = 5;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    #[error("a compressed gRPC message needs the header `grpc-encoding: gzip`")]
    Compressed,
    #[error("the request has {len} bytes or more, the limit is {max}")]
    TooLong { len: usize, max: usize },
    #[error("the request has too many fields")]
    TooHeavy,
    #[error("the protobuf message is malformed: {0}")]
    Malformed(String),
}

/// Appends one framed message.
pub fn append(out: &mut Vec<u8>, message: &impl prost::Message) {
    let len = message.encoded_len();
    out.reserve(PREFIX_BYTES + len);
    out.push(0);
    out.extend_from_slice(&(len as u32).to_be_bytes());
    message.encode(out).expect("a vector grows");
}

/// One framed message.
pub fn encode(message: &impl prost::Message) -> Vec<u8> {
    let mut out = Vec::new();
    append(&mut out, message);
    out
}

/// The memory that [`decode`] will take, if that is within [`WEIGHT_MAX`].
pub fn weigh<T: Weigh>(bytes: &[u8]) -> Result<usize, FrameError> {
    match T::weigh(bytes) {
        Some(weight @ ..=WEIGHT_MAX) => Ok(weight),
        Some(_) => Err(FrameError::TooHeavy),
        None => Err(FrameError::Malformed("a field is truncated or has an unknown wire type".to_owned())),
    }
}

/// Decodes a message without its prefix. Call [`weigh`] first for bytes from a client.
pub fn decode<T: prost::Message + Default>(bytes: Bytes) -> Result<T, FrameError> {
    T::decode(bytes).map_err(|error| FrameError::Malformed(error.to_string()))
}

/// Cuts a stream's bytes into messages. It allocates for bytes that have arrived, not for those that are announced.
#[derive(Debug)]
pub struct Frames {
    buffer: BytesMut,
    len_max: usize,
    is_gzip: bool,
}

impl Frames {
    pub fn new(len_max: usize) -> Frames {
        Frames { buffer: BytesMut::new(), len_max, is_gzip: false }
    }

    /// With `is_gzip`, compressed messages are accepted and decompressed, to at most `len_max` bytes.
    pub(crate) fn with_gzip(self, is_gzip: bool) -> Frames {
        Frames { is_gzip, ..self }
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Bytes that no message has taken yet.
    pub fn buffered(&self) -> usize {
        self.buffer.len()
    }

    /// The next message without its prefix, if it is complete.
    pub fn take(&mut self) -> Result<Option<Bytes>, FrameError> {
        let Some(&[flag, a, b, c, d]) = self.buffer.first_chunk() else { return Ok(None) };
        let len = u32::from_be_bytes([a, b, c, d]) as usize;
        if flag > self.is_gzip.into() {
            return Err(FrameError::Compressed);
        }
        if len > self.len_max {
            return Err(FrameError::TooLong { len, max: self.len_max });
        }
        if self.buffer.len() - PREFIX_BYTES < len {
            return Ok(None);
        }
        self.buffer.advance(PREFIX_BYTES);
        // A stream that stays open keeps no memory for the messages that it has passed on.
        let message =
            if self.buffer.len() == len { std::mem::take(&mut self.buffer) } else { self.buffer.split_to(len) };
        if flag == 0 {
            return Ok(Some(message.freeze()));
        }
        match gunzip_within(&message, self.len_max as u64) {
            Ok(message) => Ok(Some(message.into())),
            Err(UnpackError::TooLong) => Err(FrameError::TooLong { len: self.len_max + 1, max: self.len_max }),
            Err(error) => Err(FrameError::Malformed(error.to_string())),
        }
    }
}
