//! Decompresses message bodies.

use std::io::{self, Read};

use flate2::read::{MultiGzDecoder, ZlibDecoder};
use flate2::write::GzEncoder;
use lz4_flex::frame::FrameDecoder as Lz4Decoder;
use ruzstd::decoding::{FrameDecoder as ZstdDecoder, StreamingDecoder};

use super::sys_flag::Compression;

/// The size limit of a decompressed body, since a small body can expand to any size. It also limits the window of a
/// Zstandard frame.
pub(crate) const UNPACKED_MAX: u64 = 64 * 1024 * 1024;

/// Why a body was not decompressed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UnpackError {
    /// The compressed data is corrupt.
    #[error("the compressed body is corrupt: {0}")]
    Damaged(String),
    /// The decompressed body would exceed 64 MiB.
    #[error("the body decompresses to more than {UNPACKED_MAX} bytes")]
    TooLong,
    /// The compression type is unknown.
    #[error("the body has the unknown compression type {0}")]
    UnknownType(u8),
    /// The other results of the same query have used up its 256 MiB of unpacked bodies.
    /// [`Received::unpacked`](crate::client::Received::unpacked) unpacks this one. Consumers never get it.
    #[error("the body is still compressed, because other results used up the memory limit for decompression")]
    Deferred,
}

/// Decompresses a body according to its sysFlag `flags`. Fails if decompression yields more than `max` bytes.
pub(crate) fn unpack_within(flags: i32, body: &[u8], max: u64) -> Result<Vec<u8>, UnpackError> {
    match Compression::of(flags) {
        Compression::None => Ok(body.to_vec()),
        _ => read_all(decoder(flags, body)?, max),
    }
}

/// Returns a reader that decompresses the body according to its sysFlag `flags`.
pub(crate) fn decoder(flags: i32, body: &[u8]) -> Result<Box<dyn Read + '_>, UnpackError> {
    Ok(match Compression::of(flags) {
        Compression::None => Box::new(body),
        Compression::Zlib => Box::new(ZlibDecoder::new(body)),
        Compression::Lz4 => Box::new(Lz4Decoder::new(body.chain(CutShort))),
        Compression::Zstd => {
            let mut decoder = ZstdDecoder::new();
            decoder.set_max_window_size(UNPACKED_MAX);
            let damaged = |error: ruzstd::decoding::errors::FrameDecoderError| UnpackError::Damaged(error.to_string());
            Box::new(StreamingDecoder::new_with_decoder(body, decoder).map_err(damaged)?)
        }
        Compression::Unknown(number) => return Err(UnpackError::UnknownType(number)),
    })
}

/// The body as a gzip stream, if it unpacks to at most [`UNPACKED_MAX`] bytes. It is converted piece by piece.
pub(crate) fn to_gzip(flags: i32, body: &[u8]) -> Result<Vec<u8>, UnpackError> {
    let damaged = |error: io::Error| UnpackError::Damaged(error.to_string());
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    if io::copy(&mut decoder(flags, body)?.take(UNPACKED_MAX + 1), &mut gzip).map_err(damaged)? > UNPACKED_MAX {
        return Err(UnpackError::TooLong);
    }
    gzip.finish().map_err(damaged)
}

/// Whether a body begins like a gzip stream. Only gRPC clients send those.
pub(crate) fn is_gzip(body: &[u8]) -> bool {
    body.starts_with(&[0x1F, 0x8B])
}

/// The content of a gzip stream, if that has at most `max` bytes.
pub(crate) fn gunzip_within(body: &[u8], max: u64) -> Result<Vec<u8>, UnpackError> {
    read_all(MultiGzDecoder::new(body), max)
}

pub(crate) fn read_all(decoder: impl Read, max: u64) -> Result<Vec<u8>, UnpackError> {
    let mut unpacked = Vec::new();
    let read = decoder.take(max + 1).read_to_end(&mut unpacked);
    read.map_err(|error| UnpackError::Damaged(error.to_string()))?;
    if unpacked.len() as u64 > max {
        return Err(UnpackError::TooLong);
    }
    Ok(unpacked)
}

/// A reader that always fails, chained after an LZ4 frame. The LZ4 decoder treats an end of input between two blocks as
/// the end of the frame, so a truncated body would pass as complete.
struct CutShort;

impl Read for CutShort {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::other("it is truncated before its last block"))
    }
}
