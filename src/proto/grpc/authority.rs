//! Replaces the value of `:authority` in the HTTP/2 frames of a client.
//!
//! SDKs that are given several addresses send the whole list there, and `h2` refuses such a call. The broker does not read
//! the header. A shorter value keeps HPACK's indexes valid: the decoder's table only evicts its oldest entries later.

const PREFACE_BYTES: usize = 24;
const HEAD_BYTES: usize = 9;
/// HTTP/2's default. `h2` closes the connection at a longer frame.
const FRAME_BYTES_MAX: usize = 16_384;
const HEADERS: u8 = 1;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;
/// The index of `:authority` in HPACK's static table.
const AUTHORITY_INDEX: usize = 1;
/// The name as a string literal, plain and in Huffman's code.
const AUTHORITY_NAMES: [&[u8]; 2] = [b"\x0a:authority", b"\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f"];

/// The state of one connection.
pub(crate) struct AuthorityFilter {
    /// Bytes that pass unchanged before the next frame begins.
    passing: usize,
    /// The beginning of a frame's head, or of a HEADERS frame.
    frame: Vec<u8>,
}

impl Default for AuthorityFilter {
    fn default() -> Self {
        AuthorityFilter { passing: PREFACE_BYTES, frame: Vec::new() }
    }
}

impl AuthorityFilter {
    /// Appends what `h2` is to read in place of `input`. It holds back an incomplete HEADERS frame.
    pub(crate) fn filter(&mut self, mut input: &[u8], out: &mut Vec<u8>) {
        while !input.is_empty() {
            let passed;
            (passed, input) = input.split_at(self.passing.min(input.len()));
            self.passing -= passed.len();
            out.extend_from_slice(passed);

            self.gather(&mut input, HEAD_BYTES);
            let Some(&[a, b, c, kind, ..]) = self.frame.first_chunk::<HEAD_BYTES>() else { return };
            let len = u32::from_be_bytes([0, a, b, c]) as usize;
            if kind == HEADERS && len <= FRAME_BYTES_MAX {
                self.gather(&mut input, HEAD_BYTES + len);
                if self.frame.len() < HEAD_BYTES + len {
                    return;
                }
                replace_authority(&mut self.frame);
            } else {
                self.passing = len;
            }
            out.append(&mut self.frame);
        }
    }

    fn gather(&mut self, input: &mut &[u8], len: usize) {
        let (taken, rest) = input.split_at(len.saturating_sub(self.frame.len()).min(input.len()));
        self.frame.extend_from_slice(taken);
        *input = rest;
    }
}

/// Replaces `:authority` in a HEADERS frame. A frame that cannot be read stays as it is, for `h2` to accept or reject.
fn replace_authority(frame: &mut Vec<u8>) -> Option<()> {
    let flags = frame[4];
    let padding = if flags & PADDED != 0 { Some(usize::from(*frame.get(HEAD_BYTES)?)) } else { None };
    let start = HEAD_BYTES + usize::from(padding.is_some()) + if flags & PRIORITY != 0 { 5 } else { 0 };
    let end = frame.len().checked_sub(padding.unwrap_or(0))?;
    let (value, behind) = find_authority(frame.get(start..end)?)?;
    let from = end - behind - value;
    let to = end - behind;
    frame.splice(from..to, *b"\x01x");
    let len = (frame.len() - HEAD_BYTES) as u32;
    frame[..3].copy_from_slice(&len.to_be_bytes()[1..]);
    Some(())
}

/// Finds a non-empty literal value of `:authority`. Returns its encoded size, including the length prefix, and the
/// number of bytes after it in the block.
fn find_authority(mut block: &[u8]) -> Option<(usize, usize)> {
    loop {
        let index = match block.first()? {
            0x80.. => integer(&mut block, 7).map(|_| None)?,
            0x40.. => Some(integer(&mut block, 6)?),
            0x20.. => integer(&mut block, 5).map(|_| None)?,
            _ => Some(integer(&mut block, 4)?),
        };
        let Some(index) = index else { continue };
        let is_authority = match index {
            0 => AUTHORITY_NAMES.contains(&string(&mut block)?),
            index => index == AUTHORITY_INDEX,
        };
        let value = string(&mut block)?;
        if is_authority {
            return (value.len() > 1).then_some((value.len(), block.len()));
        }
    }
}

/// Reads an HPACK integer with a prefix of `bits` bits (RFC 7541, 5.1).
fn integer(block: &mut &[u8], bits: u32) -> Option<usize> {
    let mask = (1 << bits) - 1;
    let mut value = usize::from(*block.split_off_first()?) & mask;
    if value < mask {
        return Some(value);
    }
    for shift in [0, 7, 14] {
        let byte = *block.split_off_first()?;
        value += usize::from(byte & 0x7F) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

/// Reads a string literal, and returns it including its length prefix.
fn string<'a>(block: &mut &'a [u8]) -> Option<&'a [u8]> {
    let whole = *block;
    let len = integer(block, 7)?;
    *block = block.get(len..)?;
    Some(&whole[..whole.len() - block.len()])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    #[test]
    fn only_the_authority_changes_however_the_bytes_arrive() {
        let stream = |value: &[u8]| {
            let indexed = [b"\x83\x41", value, b"\x44\x02/a"].concat();
            let named = [b"\x02\0\0\0\0\x10\x20\x40\x0a:authority", value, b"\x86\0\0"].concat();
            let data = frame(0, 0, b"\x41\x07a:1,b:2");
            [vec![b'P'; 24], frame(1, 4, &indexed), data, frame(4, 0, b""), frame(1, 0x2C, &named)].concat()
        };
        let input = stream(b"\x07a:1,b:2");
        for size in 1..=input.len() {
            let mut filter = AuthorityFilter::default();
            let mut out = Vec::new();
            input.chunks(size).for_each(|chunk| filter.filter(chunk, &mut out));
            assert_eq!(out, stream(b"\x01x"), "{size}");
        }
    }
}
