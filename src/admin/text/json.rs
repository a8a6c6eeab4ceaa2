//! Writes large JSON values without building them in memory first.

use std::io::{self, Write};

use serde::Serialize;
use serde_json::ser::{Formatter, Serializer};

use super::escape::{is_plain, is_unsafe};

/// Appends a value, escaped like [`super::data_line`]. It stops once `line` is longer than `room`.
pub fn append_json(line: &mut Vec<u8>, value: &impl Serialize, room: usize) {
    let _ = value.serialize(&mut Serializer::with_formatter(Bounded { line, room }, Escaping));
}

struct Bounded<'a> {
    line: &'a mut Vec<u8>,
    room: usize,
}

impl Write for Bounded<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    #[inline]
    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.line.len() > self.room {
            return Err(io::ErrorKind::WriteZero.into());
        }
        self.line.extend_from_slice(bytes);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Escaping;

impl Formatter for Escaping {
    fn write_string_fragment<W: ?Sized + Write>(&mut self, out: &mut W, text: &str) -> io::Result<()> {
        if is_plain(text) {
            return out.write_all(text.as_bytes());
        }
        for letter in text.chars() {
            if is_unsafe(letter) {
                write!(out, "\\u{:04x}", u32::from(letter))?;
            } else {
                out.write_all(letter.encode_utf8(&mut [0; 4]).as_bytes())?;
            }
        }
        Ok(())
    }
}
