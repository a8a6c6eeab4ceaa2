//! Makes text from clients and servers safe for a terminal, a log file and a shell.

use std::fmt::Write;

/// The most bytes of a line of the log or of standard error, before the note that it was truncated.
const LINE_BYTES_MAX: usize = 4096;

/// Whether a character can move the cursor, start a line, or reorder the text around it. A tab does none of these.
pub(super) fn is_unsafe(letter: char) -> bool {
    let bidi =
        matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    letter.is_control() && letter != '\t' || bidi || matches!(letter, '\u{2028}' | '\u{2029}')
}

/// Whether a text is printable ASCII, as most are.
pub(super) fn is_plain(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b' '..=b'~'))
}

fn push_escaped(out: &mut String, letter: char) {
    if is_unsafe(letter) {
        out.extend(letter.escape_default());
    } else {
        out.push(letter);
    }
}

/// The text with unsafe characters written as `\n` or `\u{1b}`.
pub fn escaped(text: &str) -> String {
    if is_plain(text) {
        return text.to_owned();
    }
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        push_escaped(&mut shown, letter);
    }
    shown
}

/// As [`escaped`], and truncated to [`LINE_BYTES_MAX`].
pub fn bounded_line(text: &str) -> String {
    let mut line = String::new();
    for (at, letter) in text.char_indices() {
        if line.len() >= LINE_BYTES_MAX {
            let _ = write!(line, "… ({} more bytes)", text.len() - at);
            break;
        }
        push_escaped(&mut line, letter);
    }
    line
}

/// The text with unsafe characters written as `\u001b`. JSON and Java properties read that as the same character, so a
/// line in either format keeps its value.
pub fn data_line(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for letter in text.chars() {
        if is_unsafe(letter) {
            let _ = write!(line, "\\u{:04x}", u32::from(letter));
        } else {
            line.push(letter);
        }
    }
    line
}

/// One word of a command that is meant to be pasted into a shell. A word with unsafe characters gets the `$'…'` form of
/// bash, zsh and POSIX.1-2024, which is the only one that can hold them escaped.
pub fn quoted(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:=@".contains(letter);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    if !word.chars().any(is_unsafe) {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    let mut text = String::from("$'");
    for letter in word.chars() {
        if is_unsafe(letter) || matches!(letter, '\'' | '\\') {
            for byte in letter.encode_utf8(&mut [0; 4]).bytes() {
                let _ = write!(text, "\\{byte:03o}");
            }
        } else {
            text.push(letter);
        }
    }
    text + "'"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_hold_no_control_characters() {
        assert_eq!(escaped("a\x1b[31m\u{9b}\r\n\u{202e}ß\t"), "a\\u{1b}[31m\\u{9b}\\r\\n\\u{202e}ß\t");
        let long = bounded_line(&"é".repeat(10_000));
        assert_eq!(long, format!("{}… (15904 more bytes)", "é".repeat(2048)));
        let value = serde_json::json!({ "id": "\\\u{202e}\x7f\n" });
        let line = data_line(&value.to_string());
        assert!(line.is_ascii(), "{line}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&line).unwrap(), value);
    }

    #[test]
    fn words_are_quoted_for_the_shell() {
        let words = ["Orders", "", "a|b", "it's $(x)", "a\n'\u{202e}"].map(quoted);
        assert_eq!(words, ["Orders", "''", "'a|b'", r"'it'\''s $(x)'", r"$'a\012\047\342\200\256'"]);
    }
}
