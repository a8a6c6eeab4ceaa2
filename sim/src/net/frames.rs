//! Faults of single remoting frames. A rule selects requests or responses by request code, and drops, delays,
//! duplicates or corrupts them.
//!
//! Frame boundaries are tracked all the time, so that a rule can be added in the middle of a frame. Whole frames are
//! buffered only while rules exist. TLS and HTTP/2 connections have no such frames, and are exempt from rules.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use metaq::proto::remoting::{Head, frame, own_request, request};

use crate::random::Stream;
use crate::world::NodeId;

/// How many requests without a response are remembered per connection. Older ones are forgotten.
const OPEN_REQUESTS_MAX: usize = 1024;
/// The size of a frame's length field, in bytes.
const LENGTH: usize = 4;

/// The fault that a rule applies to a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameFault {
    /// The frame is lost, and the connection stays open.
    Drop,
    /// The frame is delayed by this time, so later frames overtake it.
    Delay(Duration),
    /// The frame is delivered, and delivered again after this time.
    Duplicate(Duration),
    /// One bit is flipped in the frame's first eight bytes, which hold its length, serialization type and header
    /// length.
    Damage,
}

/// Whether a rule applies to requests or to responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Frames {
    Requests,
    Responses,
}

/// A rule that selects remoting frames and applies a fault to them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FrameRule {
    /// If set, the rule matches only frames from this node.
    pub from: Option<NodeId>,
    /// If set, the rule matches only frames to this node.
    pub to: Option<NodeId>,
    /// Whether the rule matches requests or responses.
    pub frames: Frames,
    /// The rule matches only requests with these codes, or their responses. If this is empty, it matches all codes.
    pub codes: Vec<i32>,
    pub fault: FrameFault,
    /// How many of 1,000 matching frames get the fault.
    pub per_mille: u64,
    /// How many more frames may get the fault.
    pub left: u32,
    /// The name of the kind of fault that added the rule. Each affected frame is counted as an effect of that kind.
    pub kind: &'static str,
}

impl fmt::Display for FrameRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.fault {
            FrameFault::Drop => write!(f, "drop")?,
            FrameFault::Delay(wait) => write!(f, "delay by {} ms", wait.as_millis())?,
            FrameFault::Duplicate(wait) => write!(f, "repeat after {} ms", wait.as_millis())?,
            FrameFault::Damage => write!(f, "damage")?,
        }
        let frames = if self.frames == Frames::Requests { "requests" } else { "responses" };
        write!(f, " {} in 1,000 {frames}", self.per_mille)?;
        self.codes.iter().try_for_each(|code| write!(f, " {}", request_name(*code)))
    }
}

/// The name of a request code, such as `SEND_MESSAGE_V2`.
pub(crate) fn request_name(code: i32) -> String {
    request::name(code).or(own_request::name(code)).map_or_else(|| format!("request {code}"), str::to_owned)
}

/// A piece that a [`Cutter`] has split off a byte stream.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Piece {
    /// Part of a frame that is passed on without buffering.
    Through(Vec<u8>),
    /// A whole frame.
    Frame(Vec<u8>),
}

/// Finds the boundaries of remoting frames in one direction of a connection.
#[derive(Default)]
pub(super) struct Cutter {
    /// The bytes so far of the length field of an unbuffered frame. `left` is the number of that frame's bytes still to
    /// come.
    length: Vec<u8>,
    left: u64,
    /// The bytes so far of a frame that is being buffered.
    kept: Vec<u8>,
    /// The codes of the requests that were sent in this direction, by `opaque`.
    pub(super) request_codes: BTreeMap<i32, i32>,
}

impl Cutter {
    /// Splits written bytes into pieces. If `hold` is set, frames that begin in these bytes are buffered until they are
    /// complete.
    pub(super) fn cut(&mut self, mut bytes: &[u8], hold: bool) -> Vec<Piece> {
        let mut pieces = Vec::new();
        while !bytes.is_empty() {
            let at_boundary = self.left == 0 && self.length.is_empty();
            if !self.kept.is_empty() || (hold && at_boundary) {
                let needed = match self.kept.first_chunk::<LENGTH>() {
                    Some(length) => LENGTH + u32::from_be_bytes(*length) as usize,
                    None => LENGTH,
                };
                let (now, rest) = bytes.split_at(bytes.len().min(needed.saturating_sub(self.kept.len())));
                self.kept.extend_from_slice(now);
                bytes = rest;
                if self.is_whole() {
                    pieces.push(Piece::Frame(std::mem::take(&mut self.kept)));
                }
            } else {
                let len = self.pass(bytes);
                pieces.push(Piece::Through(bytes[..len].to_vec()));
                bytes = &bytes[len..];
            }
        }
        pieces
    }

    /// Tracks the frame boundaries in bytes that are passed on without buffering. Returns false, and consumes nothing,
    /// if a frame is being buffered.
    pub(super) fn passes(&mut self, mut bytes: &[u8]) -> bool {
        while self.kept.is_empty() && !bytes.is_empty() {
            bytes = &bytes[self.pass(bytes)..];
        }
        self.kept.is_empty()
    }

    /// Takes the buffered bytes of an incomplete frame.
    pub(super) fn rest(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.kept)
    }

    fn is_whole(&self) -> bool {
        self.kept.first_chunk::<LENGTH>().is_some_and(|length| {
            let length = u32::from_be_bytes(*length) as usize;
            // An oversized length means that this is no real frame. Waiting for its end would stall the stream for
            // ever.
            length > frame::MAX_FRAME_LEN || self.kept.len() >= LENGTH + length
        })
    }

    /// Skips unbuffered bytes up to the end of a length field or of a frame, and returns their number.
    fn pass(&mut self, bytes: &[u8]) -> usize {
        if self.left > 0 {
            let len = self.left.min(bytes.len() as u64);
            self.left -= len;
            return len as usize;
        }
        let len = bytes.len().min(LENGTH - self.length.len());
        self.length.extend_from_slice(&bytes[..len]);
        if let Some(length) = self.length.first_chunk::<LENGTH>() {
            self.left = u64::from(u32::from_be_bytes(*length));
            self.length.clear();
        }
        len
    }

    fn remember(&mut self, opaque: i32, code: i32) {
        if self.request_codes.len() >= OPEN_REQUESTS_MAX {
            self.request_codes.pop_first();
        }
        self.request_codes.insert(opaque, code);
    }
}

/// The active frame rules.
pub(super) struct Rules {
    list: Vec<FrameRule>,
    random: Stream,
}

impl Rules {
    pub(super) fn new(random: Stream) -> Rules {
        Rules { list: Vec::new(), random }
    }

    pub(super) fn add(&mut self, rule: FrameRule) {
        self.list.push(rule);
    }

    pub(super) fn clear(&mut self) {
        self.list.clear();
    }

    /// Removes the rules that equal `rule`, ignoring their remaining counts.
    pub(super) fn remove(&mut self, rule: &FrameRule) {
        self.list.retain(|other| FrameRule { left: rule.left, ..other.clone() } != *rule);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Applies the rules to a frame. If one matches, returns its fault, the request code and the name of the kind of
    /// fault. `there` tracks the frame's own direction, and `back` the opposite one, which has the request of a
    /// response.
    pub(super) fn judge(
        &mut self,
        (from, to): (NodeId, NodeId),
        bytes: &[u8],
        there: &mut Cutter,
        back: &mut Cutter,
    ) -> Option<(FrameFault, i32, &'static str)> {
        let frame = frame::next(bytes).ok()??;
        let head = Head::parse(frame.serialization, frame.header).ok()?;
        let (frames, code) = if head.is_response() {
            (Frames::Responses, back.request_codes.remove(&head.opaque)?)
        } else {
            there.remember(head.opaque, head.code);
            (Frames::Requests, head.code)
        };
        let random = &mut self.random;
        let rule = self.list.iter_mut().find(|rule| {
            rule.left > 0
                && rule.frames == frames
                && rule.from.is_none_or(|node| node == from)
                && rule.to.is_none_or(|node| node == to)
                && (rule.codes.is_empty() || rule.codes.contains(&code))
                && random.chance(rule.per_mille)
        })?;
        rule.left -= 1;
        Some((rule.fault, code, rule.kind))
    }

    /// Flips one bit in a frame's first eight bytes.
    ///
    /// A frame has no checksum, so a wrong length can yield a valid send with a shorter body. Checkers identify a
    /// message by the first eight bytes of its body. If the flip would truncate those, the length is made invalid
    /// instead.
    pub(super) fn corrupt(&mut self, frame: &mut [u8]) {
        let is_short = |bytes: &[u8]| matches!(frame::next(bytes), Ok(Some(cut)) if (1..8).contains(&cut.body.len()));
        let was_short = is_short(frame);
        let bits = frame.len().min(8) as u64 * 8;
        let bit = self.random.below(bits) as usize;
        let Some(byte) = frame.get_mut(bit / 8) else { return };
        *byte ^= 1 << (bit % 8);
        if is_short(frame) && !was_short {
            frame[bit / 8] ^= 1 << (bit % 8);
            frame[0] ^= 0x80;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(body: &[u8]) -> Vec<u8> {
        [&(body.len() as u32).to_be_bytes()[..], body].concat()
    }

    fn all(pieces: &[Piece]) -> Vec<u8> {
        let bytes = |piece: &Piece| match piece {
            Piece::Through(bytes) | Piece::Frame(bytes) => bytes.clone(),
        };
        pieces.iter().flat_map(bytes).collect()
    }

    #[test]
    fn frames_are_held_together_from_the_next_boundary_on() {
        let stream = [frame(b"first"), frame(b"second"), frame(b""), frame(b"last")].concat();
        for step in 1..stream.len() {
            for begin in 0..stream.len() {
                let mut cutter = Cutter::default();
                let mut pieces = cutter.cut(&stream[..begin], false);
                for chunk in stream[begin..].chunks(step) {
                    pieces.extend(cutter.cut(chunk, true));
                }
                assert_eq!(all(&pieces), stream, "nothing is lost or turned round");
                assert!(cutter.rest().is_empty());
                let frames = pieces.iter().filter(|piece| matches!(piece, Piece::Frame(_))).count();
                let ends = [0, 9, 19, 23];
                assert_eq!(frames, ends.iter().filter(|end| **end >= begin).count(), "from byte {begin}");
            }
        }
    }

    #[test]
    fn bytes_that_pass_at_once_end_where_frames_end() {
        let stream = [frame(b"first"), frame(b""), frame(b"last")].concat();
        for end in 0..stream.len() {
            let mut cutter = Cutter::default();
            assert!(cutter.passes(&stream[..end]));
            let frames = cutter.cut(&stream[end..], true).into_iter().filter(|piece| matches!(piece, Piece::Frame(_)));
            assert_eq!(frames.count(), [0, 9, 13].iter().filter(|begin| **begin >= end).count(), "from byte {end}");
        }
        let mut cutter = Cutter::default();
        assert_eq!(cutter.cut(&stream[..6], true), []);
        assert!(!cutter.passes(&stream[6..]), "the rest of a frame that is held");
    }

    #[test]
    fn what_is_no_frame_is_let_through() {
        let mut cutter = Cutter::default();
        assert_eq!(cutter.cut(&[0xff; 100], true).len(), 25, "a length beyond every limit is not waited for");
        assert_eq!(cutter.cut(b"ab", true), []);
        assert_eq!(cutter.rest().len(), 2);
    }
}
