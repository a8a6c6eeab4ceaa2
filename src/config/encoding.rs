//! The text encodings of settings files. A file is written back in the encoding it was read in.

/// How a settings file is encoded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Encoding {
    /// The byte order mark that the file begins with, if any.
    mark: &'static [u8],
    charset: Charset,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Charset {
    #[default]
    Utf8,
    /// Java reads every file this way. It keeps the bytes of comments in GBK and other legacy encodings.
    Latin1,
    Utf16 {
        big_endian: bool,
    },
}

const MARKS: [(&[u8], Charset); 3] = [
    (b"\xef\xbb\xbf", Charset::Utf8),
    (b"\xfe\xff", Charset::Utf16 { big_endian: true }),
    (b"\xff\xfe", Charset::Utf16 { big_endian: false }),
];

impl Encoding {
    /// The text of a file without its byte order mark. The error is the reason why it is not text.
    pub(crate) fn decode(bytes: &[u8]) -> Result<(String, Encoding), String> {
        let (mark, mut charset) = MARKS.into_iter().find(|(mark, _)| bytes.starts_with(mark)).unwrap_or_default();
        let bytes = &bytes[mark.len()..];
        let text = if let Charset::Utf16 { big_endian } = charset {
            let unit = |pair: &[u8; 2]| u16::from_be_bytes(ordered(*pair, big_endian));
            let units: Vec<u16> = bytes.as_chunks::<2>().0.iter().map(unit).collect();
            match String::from_utf16(&units) {
                Ok(text) if bytes.len().is_multiple_of(2) => text,
                _ => return Err("it begins as UTF-16 but is not valid UTF-16; save it as UTF-8".to_owned()),
            }
        } else if let Ok(text) = std::str::from_utf8(bytes) {
            text.to_owned()
        } else {
            charset = Charset::Latin1;
            bytes.iter().copied().map(char::from).collect()
        };
        if text.contains('\0') {
            return Err("it contains zero bytes, as UTF-16 without a byte order mark does; save it as UTF-8".to_owned());
        }
        Ok((text, Encoding { mark, charset }))
    }

    /// Decodes a file that is never written back. In a legacy encoding, each byte above 127 becomes U+FFFD.
    #[cfg(feature = "operations")]
    pub(crate) fn decode_lossy(bytes: &[u8]) -> Result<String, String> {
        let (text, Encoding { charset, .. }) = Encoding::decode(bytes)?;
        Ok(if charset == Charset::Latin1 { text.replace(|letter: char| !letter.is_ascii(), "\u{fffd}") } else { text })
    }

    /// The bytes of a file with this text. The error names a character that the encoding lacks.
    pub(crate) fn encode(self, text: &str) -> Result<Vec<u8>, String> {
        let mut bytes = self.mark.to_vec();
        match self.charset {
            Charset::Utf8 => bytes.extend(text.bytes()),
            Charset::Latin1 => {
                for c in text.chars() {
                    bytes.push(u8::try_from(c).map_err(|_| format!("it is not UTF-8 and cannot hold `{c}`"))?);
                }
            }
            Charset::Utf16 { big_endian } => {
                bytes.extend(text.encode_utf16().flat_map(|unit| ordered(unit.to_be_bytes(), big_endian)));
            }
        }
        Ok(bytes)
    }
}

/// Converts between big-endian and the file's byte order.
fn ordered([first, second]: [u8; 2], big_endian: bool) -> [u8; 2] {
    if big_endian { [first, second] } else { [second, first] }
}
