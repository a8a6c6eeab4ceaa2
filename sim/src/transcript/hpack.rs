//! As much of HPACK (RFC 7541) as a trace needs: paths, statuses and gRPC's own headers.

/// The symbols of HPACK's Huffman code, by code length from 1 bit on. The code is canonical, so this determines it. The
/// longer codes, for the backslash and unprintable bytes, are left out.
const SYMBOLS: [&str; 15] = [
    "",
    "",
    "",
    "",
    "012aceiost",
    " %-./3456789=A_bdfghlmnpru",
    ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
    "&*,;XZ",
    "",
    "!\"()?",
    "'+|",
    "#>",
    "\0$@[]~",
    "^}",
    "<`{",
];
const FIRST_DYNAMIC: usize = 62;

pub(super) type Header = (String, String);

/// Decodes HPACK in one direction, and holds its dynamic table. Indexes count from the newest entry, so nothing has to
/// be evicted.
#[derive(Default)]
pub(super) struct Decoder(Vec<Header>);

impl Decoder {
    /// Decodes a header block. Headers of the static table that no trace shows get an empty name.
    pub(super) fn decode(&mut self, mut block: &[u8]) -> Option<Vec<Header>> {
        let mut headers = Vec::new();
        while let Some(&first) = block.first() {
            match first {
                0x80.. => headers.push(self.entry(integer(&mut block, 7)?)?),
                // Skip a dynamic table size update.
                0x20..0x40 => _ = integer(&mut block, 5)?,
                _ => {
                    let is_indexed = first >= 0x40;
                    let name = match integer(&mut block, if is_indexed { 6 } else { 4 })? {
                        0 => string(&mut block)?,
                        index => self.entry(index)?.0,
                    };
                    let header = (name, string(&mut block)?);
                    self.0.extend(is_indexed.then(|| header.clone()));
                    headers.push(header);
                }
            }
        }
        Some(headers)
    }

    fn entry(&self, index: usize) -> Option<Header> {
        let (name, value) = match index {
            4..=5 => (":path", ["/", "/index.html"][index - 4]),
            8..=14 => (":status", ["200", "204", "206", "304", "400", "404", "500"][index - 8]),
            FIRST_DYNAMIC.. => return self.0.iter().rev().nth(index - FIRST_DYNAMIC).cloned(),
            _ => ("", ""),
        };
        Some((name.to_owned(), value.to_owned()))
    }
}

fn integer(bytes: &mut &[u8], prefix_bits: u32) -> Option<usize> {
    let mask = (1 << prefix_bits) - 1;
    let mut value = usize::from(*bytes.split_off_first()?) & mask;
    if value < mask {
        return Some(value);
    }
    for shift in [0, 7, 14, 21] {
        let byte = *bytes.split_off_first()?;
        value += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn string(bytes: &mut &[u8]) -> Option<String> {
    let is_huffman = *bytes.first()? >= 0x80;
    let len = integer(bytes, 7)?;
    let text = bytes.split_off(..len)?;
    Some(if is_huffman { huffman(text) } else { String::from_utf8_lossy(text).into_owned() })
}

fn huffman(bytes: &[u8]) -> String {
    // `rank` is the value of the bits read so far, minus the first code of that length.
    let mut text = String::new();
    let mut rank = 0;
    let mut bits = 0;
    for bit in bytes.iter().flat_map(|byte| (0..8).rev().map(move |at| usize::from((byte >> at) & 1))) {
        let Some(symbols) = SYMBOLS.get(bits) else { return text + "…" };
        rank = rank * 2 + bit;
        let symbol = symbols.chars().nth(rank);
        text.extend(symbol);
        (rank, bits) = if symbol.is_some() { (0, 0) } else { (rank - symbols.len(), bits + 1) };
    }
    text
}
