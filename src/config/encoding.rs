//! The text of files that people edit: UTF-8, or UTF-16 with a byte order mark.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE};

/// The text of a file, without its byte order mark. Bytes that are not UTF-8 become U+FFFD, so that a comment in GBK
/// does no harm; the caller refuses a value that has one. The error is the reason why the file is not text.
pub(crate) fn decode_lossy(bytes: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    if is_malformed && encoding != UTF_8 {
        return Err("it begins as UTF-16 but is not valid UTF-16; save it as UTF-8");
    }
    if text.contains('\0') {
        return Err("it contains zero bytes, as UTF-16 without a byte order mark does; save it as UTF-8");
    }
    Ok(text)
}

/// Like [`decode_lossy`], but all of the file has to be text.
pub(crate) fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, String> {
    let text = decode_lossy(bytes)?;
    match text.lines().position(|line| line.contains(char::REPLACEMENT_CHARACTER)) {
        Some(at) => Err(not_text(at + 1)),
        None => Ok(text),
    }
}

/// The reason to refuse a file that has U+FFFD in this line.
pub(crate) fn not_text(line: usize) -> String {
    format!("line {line} is in another encoding, such as GBK; save it as UTF-8")
}

/// Encodes `edited`, a new text for the file `original`, in that file's encoding. Unchanged lines keep their bytes,
/// even those that are not UTF-8.
pub(crate) fn encode_like(original: &[u8], edited: &str) -> Vec<u8> {
    let (encoding, mark_len) = Encoding::for_bom(original).unwrap_or((UTF_8, 0));
    let (mark, original) = original.split_at(mark_len);
    let mut bytes = mark.to_vec();
    if encoding != UTF_8 {
        // encoding_rs does not write UTF-16.
        let units = edited.encode_utf16().map(|unit| if encoding == UTF_16BE { unit } else { unit.swap_bytes() });
        bytes.extend(units.flat_map(u16::to_be_bytes));
        return bytes;
    }
    let old_lines = original.split(|byte| matches!(byte, b'\r' | b'\n'));
    let mut unreadable = old_lines.filter(|line| str::from_utf8(line).is_err()).peekable();
    for line in edited.split_inclusive(['\r', '\n']) {
        let (content, end) = line.split_at(line.trim_end_matches(['\r', '\n']).len());
        bytes.extend(unreadable.next_if(|old| String::from_utf8_lossy(old) == content).unwrap_or(content.as_bytes()));
        bytes.extend(end.as_bytes());
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_keeps_the_bytes_of_each_comment_in_gbk() {
        let original = b"# \xd6\xf7\r\na=1\r\n# \xb6\xa9\r\n# \xd6\xf7";
        let edited = decode_lossy(original).unwrap().replace("a=1", "a=é");
        assert_eq!(encode_like(original, &edited), b"# \xd6\xf7\r\na=\xc3\xa9\r\n# \xb6\xa9\r\n# \xd6\xf7");
        assert_eq!(decode(b"a=1\nb=\xd6\xf7\n"), Err(not_text(2)));
    }
}
