//! A string borrowed from a header. Its JSON escapes are decoded only on access.

use std::borrow::Cow;
use std::fmt;

use crate::proto::words;

/// A string borrowed from a header in its wire form. Parsing copies nothing; JSON escapes are decoded on access.
#[derive(Clone, Copy, Default)]
pub struct Text<'a> {
    raw: &'a str,
    /// How many escapes `raw` holds.
    escapes: usize,
}

impl<'a> Text<'a> {
    /// Wraps a string that needs no unescaping.
    pub const fn plain(raw: &'a str) -> Self {
        Self { raw, escapes: 0 }
    }

    /// The inside of a JSON string with this many escapes, which have been checked.
    pub(super) const fn json(raw: &'a str, escapes: usize) -> Self {
        Self { raw, escapes }
    }

    /// The text, borrowed from the header unless it holds escapes.
    #[inline(always)]
    pub fn str(self) -> Cow<'a, str> {
        if self.escapes == 0 { Cow::Borrowed(self.raw) } else { Cow::Owned(unescaped(self.raw)) }
    }

    /// Calls `inspect` with the unescaped text. Faster than [`Text::str`], whose result goes through memory.
    #[inline(always)]
    pub(super) fn with<T>(self, inspect: impl FnOnce(&str) -> T) -> T {
        let owned;
        inspect(if self.escapes == 0 {
            self.raw
        } else {
            owned = unescaped(self.raw);
            &owned
        })
    }

    /// Parses the text as an integer that fits `T`. As in Java, a leading `+` is allowed and whitespace is not.
    #[inline(always)]
    pub(super) fn integer<T: TryFrom<i64>>(self) -> Option<T> {
        let number = match self.raw.as_bytes() {
            [digit @ b'0'..=b'9'] => i64::from(digit - b'0'),
            _ => self.with(|text| text.parse().ok())?,
        };
        number.try_into().ok()
    }

    /// The text, borrowed from the header or, if it holds escapes, from `buffer`, whose content it replaces. For paths
    /// that may not allocate.
    pub fn str_in<'b>(self, buffer: &'b mut String) -> &'b str
    where
        'a: 'b,
    {
        if self.escapes == 0 {
            return self.raw;
        }
        buffer.clear();
        push_unescaped(buffer, self.raw);
        buffer
    }

    /// `false` only if the text lacks this word of ASCII letters. It allocates nothing.
    pub(crate) fn may_contain(self, word: &str) -> bool {
        // Clients escape only control characters, but a `\u` escape can spell any letter.
        let bytes = self.raw.as_bytes();
        let spells_letter = |at: usize| !bytes[at..].starts_with(b"\\u000");
        self.raw.contains(word) || self.escapes > 0 && memchr::memchr_iter(b'\\', bytes).any(spells_letter)
    }

    /// Whether the text is empty.
    pub const fn is_empty(self) -> bool {
        self.raw.is_empty()
    }
}

#[cold]
fn unescaped(raw: &str) -> String {
    let mut out = String::with_capacity(raw.len());
    push_unescaped(&mut out, raw);
    out
}

fn push_unescaped(out: &mut String, mut raw: &str) {
    while let Some(at) = words::position(raw.as_bytes(), *b"\\") {
        let (before, escape) = raw.split_at(at);
        out.push_str(before);
        let (character, used) = separator(escape.as_bytes()).map_or_else(|| unescape(escape), |found| (found, 6));
        out.push(character);
        raw = &escape[used..];
    }
    out.push_str(raw);
}

/// The separator of message properties that the escape at the start of `bytes` stands for. Nearly all escapes are such.
#[inline(always)]
pub(super) fn separator(bytes: &[u8]) -> Option<char> {
    let [_, zeros @ .., digit] = bytes.first_chunk::<6>()?;
    (zeros == b"u000" && matches!(digit, b'1' | b'2')).then(|| char::from(digit - b'0'))
}

/// The character that the escape at the start of `text` stands for, and how many bytes the escape takes. Half of a
/// surrogate pair, which no UTF-8 can hold, becomes U+FFFD.
#[cold]
fn unescape(text: &str) -> (char, usize) {
    match text.as_bytes() {
        [_, b'u', ..] => unescape_unicode(text),
        [_, b'b', ..] => ('\u{8}', 2),
        [_, b'f', ..] => ('\u{c}', 2),
        [_, b'n', ..] => ('\n', 2),
        [_, b'r', ..] => ('\r', 2),
        [_, b't', ..] => ('\t', 2),
        [_, other, ..] => (char::from(*other), 2),
        _ => (char::REPLACEMENT_CHARACTER, text.len()),
    }
}

fn unescape_unicode(text: &str) -> (char, usize) {
    const LEN: usize = 6;
    let Some(unit) = code_unit(text) else { return (char::REPLACEMENT_CHARACTER, text.len()) };
    if let Some(character) = char::from_u32(u32::from(unit)) {
        return (character, LEN);
    }
    // Half of a pair: the other half is the next escape, or missing.
    let units = [Some(unit), text.get(LEN..).and_then(code_unit)];
    match char::decode_utf16(units.into_iter().flatten()).next() {
        Some(Ok(character)) => (character, 2 * LEN),
        _ => (char::REPLACEMENT_CHARACTER, LEN),
    }
}

/// The number in a `\u` escape at the start of `text`.
fn code_unit(text: &str) -> Option<u16> {
    let digits = text.strip_prefix("\\u")?.as_bytes().first_chunk::<4>()?;
    digits.iter().try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
}

impl fmt::Display for Text<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.str())
    }
}

impl fmt::Debug for Text<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.str(), out)
    }
}

impl PartialEq for Text<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.str() == other.str()
    }
}

impl Eq for Text<'_> {}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(raw: &str, escapes: usize, expected: &str) {
        let text = Text::json(raw, escapes);
        assert_eq!(text.str(), expected);
        assert_eq!(text.str_in(&mut "before".to_owned()), expected);
    }

    #[test]
    fn escapes_are_undone() {
        check("", 0, "");
        check("TopicTest", 0, "TopicTest");
        check(r"KEYS\u0001order-1\u0002", 2, "KEYS\u{1}order-1\u{2}");
        check(r#"\"\\\/\b\f\n\r\t"#, 8, "\"\\/\u{8}\u{c}\n\r\t");
        check(r"\u00e9\u4E2D", 2, "é中");
        check(r"\ud83d\ude00!", 2, "😀!");
    }

    #[test]
    fn half_a_surrogate_pair_is_replaced() {
        check(r"\ud83d", 1, "\u{FFFD}");
        check(r"\ude00\ud83d", 2, "\u{FFFD}\u{FFFD}");
        check(r"\ud83dA", 1, "\u{FFFD}A");
        check(r"\ud83d\u0041", 2, "\u{FFFD}A");
        check(r"\ud83d\ud83d\ude00", 3, "\u{FFFD}😀");
        check(r"\ud83d\n", 2, "\u{FFFD}\n");
    }

    #[test]
    fn plain_text_may_hold_backslashes() {
        assert_eq!(Text::plain(r"a\nb").str(), r"a\nb");
    }
}
