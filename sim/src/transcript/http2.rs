//! Describes the frames of unencrypted HTTP/2. Frames of a gRPC call are named after its method.

use std::collections::BTreeMap;

use super::Phrase;
use super::grpc::{Call, MessageIds};
use super::hpack::Decoder;

pub(super) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEAD_LEN: usize = 9;
const TYPES: [&str; 10] = [
    "DATA",
    "HEADERS",
    "PRIORITY",
    "RST_STREAM",
    "SETTINGS",
    "PUSH_PROMISE",
    "PING",
    "GOAWAY",
    "WINDOW_UPDATE",
    "CONTINUATION",
];
const ERRORS: [&str; 9] = [
    "NO_ERROR",
    "PROTOCOL_ERROR",
    "INTERNAL_ERROR",
    "FLOW_CONTROL_ERROR",
    "SETTINGS_TIMEOUT",
    "STREAM_CLOSED",
    "FRAME_SIZE_ERROR",
    "REFUSED_STREAM",
    "CANCEL",
];
const ACK: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// The decoder state of one HTTP/2 connection. Direction (`way`) 0 is from the client to the server.
#[derive(Default)]
pub(super) struct Http2 {
    has_preface: bool,
    decoders: [Decoder; 2],
    /// Header blocks that wait for a CONTINUATION frame.
    blocks: [Vec<u8>; 2],
    /// The gRPC calls, by stream id.
    calls: BTreeMap<u32, Call>,
}

impl Http2 {
    /// Describes the first frame in `bytes`, and returns its length too. Returns `None` if the frame is incomplete.
    pub(super) fn cut(&mut self, way: usize, bytes: &[u8], ids: &mut MessageIds) -> Option<(Phrase, usize)> {
        if way == 0 && !self.has_preface {
            self.has_preface = bytes.len() >= PREFACE.len();
            return self.has_preface.then(|| (Phrase::of("HTTP/2 preface"), PREFACE.len()));
        }
        let len = HEAD_LEN + (number(bytes, 0)? >> 8) as usize;
        let stream = number(bytes, 5)?;
        let kind = TYPES.get(usize::from(bytes[3])).copied().unwrap_or("frame");
        let flags = bytes[4];
        let payload = bytes.get(HEAD_LEN..len)?;
        let phrase = self.describe(way, (kind, flags, stream), payload, ids);
        let mut phrase = phrase.unwrap_or_else(|| Phrase::of(format!("HTTP/2 {kind} bytes={}", payload.len())));
        if stream != 0 {
            phrase.tail.push_str(&format!(" stream={stream}"));
        }
        Some((phrase, len))
    }

    fn describe(
        &mut self,
        way: usize,
        (kind, flags, stream): (&str, u8, u32),
        payload: &[u8],
        ids: &mut MessageIds,
    ) -> Option<Phrase> {
        let error = |at| {
            number(payload, at).map(|code| ERRORS.get(code as usize).map_or(code.to_string(), ToString::to_string))
        };
        let details = match kind {
            "DATA" => return self.calls.get_mut(&stream)?.data(way, content(flags, payload)?, ids),
            "HEADERS" | "CONTINUATION" => {
                self.blocks[way].extend(content(flags, payload)?);
                let block = (flags & END_HEADERS != 0).then(|| std::mem::take(&mut self.blocks[way]))?;
                let headers = self.decoders[way].decode(&block)?;
                return Some(self.calls.entry(stream).or_insert_with(|| Call::new(&headers)).headers(way, &headers));
            }
            "RST_STREAM" => return Some(self.calls.get(&stream)?.phrase(" reset", &[error(0)?])),
            "GOAWAY" => format!("{} lastStream={}", error(4)?, number(payload, 0)?),
            "WINDOW_UPDATE" => format!("increment={}", number(payload, 0)?),
            "SETTINGS" | "PING" if flags & ACK != 0 => "ack".to_owned(),
            _ => return None,
        };
        Some(Phrase::of(format!("HTTP/2 {kind} {details}")))
    }
}

fn number(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(at..)?.first_chunk()?))
}

/// Strips the padding and the priority fields from a frame's payload.
fn content(flags: u8, mut payload: &[u8]) -> Option<&[u8]> {
    let padding = if flags & PADDED == 0 { 0 } else { usize::from(*payload.split_off_first()?) };
    let start = if flags & PRIORITY == 0 { 0 } else { 5 };
    payload.get(start..payload.len().checked_sub(padding)?)
}
