//! Reading the JSON header, in one pass and without a map: most requests of a broker begin here.

use super::ext::ExtFields;
use super::head::{Head, HeadError};
use super::language::Language;
use super::text::{Text, separator};
use crate::proto::words;

/// The nesting limit for objects and arrays. The protocol uses two levels, but unknown members may have more.
pub(super) const MAX_DEPTH: u32 = 64;

/// Reads a JSON header into `head`, which is empty. Members may come in any order, be absent or null; unknown ones are
/// skipped, of repeated ones the last counts, and blanks may follow.
pub(super) fn read<'a>(header: &'a [u8], head: &mut Head<'a>) -> Result<(), HeadError> {
    let text = std::str::from_utf8(header).map_err(|_| HeadError::NotUtf8)?;
    let mut scanner = Scanner { rest: text, len: text.len() };
    let mut code = Some(0);
    let mut opaque = Some(0);
    let mut flag = Some(0);
    let mut more = scanner.open(OBJECT)?;
    while more {
        let member = scanner.member()?;
        if member == Member::ExtFields {
            ext_fields(&mut scanner, &mut head.ext)?;
        } else {
            let value = scanner.value(0)?;
            match member {
                Member::Code => code = number(value),
                Member::Opaque => opaque = number(value),
                Member::Flag => flag = number(value),
                // Neither version nor language decides how to respond, so any value is accepted.
                Member::Version => head.version = number(value).unwrap_or_default(),
                Member::Language => head.language = value.map_or(Language::Java, |text| text.with(Language::from_text)),
                Member::Remark => head.remark = value,
                Member::ExtFields | Member::Other => {}
            }
        }
        more = scanner.has_next_item(OBJECT)?;
    }
    head.code = code.ok_or(HeadError::NotANumber("code"))?;
    head.opaque = opaque.ok_or(HeadError::NotANumber("opaque"))?;
    head.flag = flag.ok_or(HeadError::NotANumber("flag"))?;
    match scanner.peek() {
        None => Ok(()),
        Some(_) => Err(scanner.expected("the end")),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Member {
    Code,
    Opaque,
    Flag,
    Version,
    Language,
    Remark,
    ExtFields,
    Other,
}

/// The top-level member names that clients send in a JSON header.
const MEMBERS: [(&str, Member); 8] = [
    ("code", Member::Code),
    ("extFields", Member::ExtFields),
    ("flag", Member::Flag),
    ("language", Member::Language),
    ("opaque", Member::Opaque),
    ("remark", Member::Remark),
    ("serializeTypeCurrentRPC", Member::Other),
    ("version", Member::Version),
];

#[inline(always)]
fn ext_fields<'a>(scanner: &mut Scanner<'a>, fields: &mut ExtFields<'a>) -> Result<(), HeadError> {
    fields.clear();
    if scanner.peek() == Some(b'n') {
        return scanner.word("null");
    }
    let mut more = scanner.open(OBJECT)?;
    while more {
        fields.push(scanner.name()?, scanner.value(0)?)?;
        more = scanner.has_next_item(OBJECT)?;
    }
    Ok(())
}

/// Parses a member's value as a 32-bit integer; `None` if it is not one. A null is 0.
#[inline(always)]
fn number(value: Option<Text<'_>>) -> Option<i32> {
    value.map_or(Some(0), Text::integer)
}

/// The opening and closing bracket of an object or array.
type Brackets = (u8, u8);
const OBJECT: Brackets = (b'{', b'}');
const ARRAY: Brackets = (b'[', b']');

/// A position in JSON text. Methods that borrow it are inlined and the others take a copy, so that it stays in registers.
#[derive(Clone, Copy)]
struct Scanner<'a> {
    rest: &'a str,
    /// The length of the whole input, for the offsets in errors.
    len: usize,
}

impl<'a> Scanner<'a> {
    /// Reads the opening bracket. Returns `false` if the object or array is empty.
    #[inline(always)]
    fn open(&mut self, (open, close): Brackets) -> Result<bool, HeadError> {
        self.expect(open, "an object")?;
        Ok(!self.token(close))
    }

    /// Reads the comma or the closing bracket after an item. Returns `false` for the bracket.
    #[inline(always)]
    fn has_next_item(&mut self, (_, close): Brackets) -> Result<bool, HeadError> {
        if self.token(b',') {
            return Ok(true);
        }
        self.expect(close, "a comma or the end of the list").map(|()| false)
    }

    /// Reads a member's name and the colon.
    #[inline(always)]
    fn name(&mut self) -> Result<Text<'a>, HeadError> {
        self.expect(b'"', "a string")?;
        let name = self.string()?;
        self.expect(b':', "a colon")?;
        Ok(name)
    }

    /// Reads a top-level member's name and the colon. Comparing with each known name is faster than searching for the
    /// closing quote.
    #[inline(always)]
    fn member(&mut self) -> Result<Member, HeadError> {
        for (name, member) in &MEMBERS {
            if let Some(rest) = self.after_name(name) {
                self.rest = rest;
                return Ok(*member);
            }
        }
        let name = self.name()?.str();
        Ok(MEMBERS.iter().find(|(known, _)| *known == name).map_or(Member::Other, |(_, member)| *member))
    }

    #[inline(always)]
    fn after_name(self, name: &str) -> Option<&'a str> {
        match self.rest.as_bytes().get(..name.len() + 3)? {
            [b'"', inside @ .., b'"', b':'] if inside == name.as_bytes() => self.rest.get(name.len() + 3..),
            _ => None,
        }
    }

    /// Reads any value: `None` for null, a string's inside, and the source text of everything else.
    #[inline(always)]
    fn value(&mut self, depth: u32) -> Result<Option<Text<'a>>, HeadError> {
        if self.token(b'"') {
            return self.string().map(Some);
        }
        let from = self.rest;
        match from.as_bytes() {
            [b'-' | b'0'..=b'9', ..] => self.number()?,
            _ => *self = self.skip_rare_value(depth)?,
        }
        Ok(Some(&from[..from.len() - self.rest.len()]).filter(|text| *text != "null").map(Text::plain))
    }

    /// Reads a string after its opening quote, checks its escapes and leaves them as they are.
    #[inline(always)]
    fn string(&mut self) -> Result<Text<'a>, HeadError> {
        let bytes = self.rest.as_bytes();
        // Half of all strings of a send have one character.
        if matches!(bytes, [one, b'"', ..] if !matches!(one, b'"' | b'\\')) {
            return Ok(Text::plain(self.up_to_quote(1)));
        }
        let mut end = 0;
        let mut escapes = 0;
        loop {
            let unclosed = HeadError::NotJson { at: self.len, expected: "a closing quote" };
            end += words::position(&bytes[end..], *b"\"\\").ok_or(unclosed)?;
            if bytes[end] == b'"' {
                return Ok(Text::json(self.up_to_quote(end), escapes));
            }
            let at = self.len - bytes.len() + end;
            end += escape_len(&bytes[end..]).ok_or(HeadError::NotJson { at, expected: "an escape" })?;
            escapes += 1;
        }
    }

    #[inline(always)]
    fn up_to_quote(&mut self, quote: usize) -> &'a str {
        let inside;
        (inside, self.rest) = self.rest.split_at(quote);
        self.byte(b'"');
        inside
    }

    #[inline(always)]
    fn number(&mut self) -> Result<(), HeadError> {
        self.byte(b'-');
        // JSON has no leading zeros.
        if !self.byte(b'0') {
            self.digits()?;
        }
        if self.byte(b'.') {
            self.digits()?;
        }
        if self.byte(b'e') || self.byte(b'E') {
            let _ = self.byte(b'+') || self.byte(b'-');
            self.digits()?;
        }
        Ok(())
    }

    #[inline(always)]
    fn digits(&mut self) -> Result<(), HeadError> {
        match self.rest.bytes().take_while(u8::is_ascii_digit).count() {
            0 => return Err(self.expected("a digit")),
            digits => self.rest = &self.rest[digits..],
        }
        Ok(())
    }

    #[cold]
    fn skip_rare_value(mut self, depth: u32) -> Result<Self, HeadError> {
        let brackets = match self.peek() {
            Some(b'n') => return self.word("null").map(|()| self),
            Some(b't') => return self.word("true").map(|()| self),
            Some(b'f') => return self.word("false").map(|()| self),
            Some(b'{' | b'[') if depth == MAX_DEPTH => return Err(HeadError::TooDeep),
            Some(b'{') => OBJECT,
            Some(b'[') => ARRAY,
            _ => return Err(self.expected("a value")),
        };
        let mut more = self.open(brackets)?;
        while more {
            if brackets == OBJECT {
                self.name()?;
            }
            self.value(depth + 1)?;
            more = self.has_next_item(brackets)?;
        }
        Ok(self)
    }

    #[inline(always)]
    fn word(&mut self, word: &'static str) -> Result<(), HeadError> {
        self.rest = self.rest.strip_prefix(word).ok_or(self.expected(word))?;
        Ok(())
    }

    #[inline(always)]
    fn expect(&mut self, token: u8, what: &'static str) -> Result<(), HeadError> {
        if self.token(token) { Ok(()) } else { Err(self.expected(what)) }
    }

    /// Consumes `token` if it comes next, after any whitespace. No client sends whitespace, so the direct match is
    /// tried first.
    #[inline(always)]
    fn token(&mut self, token: u8) -> bool {
        self.byte(token) || self.peek() == Some(token) && self.byte(token)
    }

    /// Consumes the ASCII character `byte` if it comes next.
    #[inline(always)]
    fn byte(&mut self, byte: u8) -> bool {
        let is_here = matches!(self.rest.as_bytes(), [first, ..] if *first == byte);
        if is_here {
            self.rest = &self.rest[1..];
        }
        is_here
    }

    /// Skips whitespace, and returns the next byte without consuming it.
    #[inline(always)]
    fn peek(&mut self) -> Option<u8> {
        if let [..=b' ', ..] = self.rest.as_bytes() {
            self.rest = skip_whitespace(self.rest);
        }
        self.rest.bytes().next()
    }

    #[inline(always)]
    fn expected(self, expected: &'static str) -> HeadError {
        HeadError::NotJson { at: self.len - self.rest.len(), expected }
    }
}

#[cold]
fn skip_whitespace(text: &str) -> &str {
    text.trim_start_matches([' ', '\n', '\r', '\t'])
}

/// How many bytes the escape at the start of `bytes` takes.
#[inline(always)]
fn escape_len(bytes: &[u8]) -> Option<usize> {
    match bytes {
        _ if separator(bytes).is_some() => Some(6),
        [_, b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => Some(2),
        [_, b'u', digits @ ..] if digits.len() >= 4 && digits[..4].iter().all(u8::is_ascii_hexdigit) => Some(6),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Serialization, version};
    use super::*;

    fn parse(header: &[u8]) -> Result<Head<'_>, HeadError> {
        Head::parse(Serialization::Json, header)
    }

    #[track_caller]
    fn refused(header: &str) -> HeadError {
        parse(header.as_bytes()).expect_err(header)
    }

    #[test]
    fn a_header_as_java_sends_it() {
        let header = concat!(
            r#"{"code":105,"extFields":{"topic":"TopicTest"},"flag":2,"language":"GO","opaque":-1,"#,
            r#""remark":"why","serializeTypeCurrentRPC":"JSON","version":479}"#
        );
        let head = parse(header.as_bytes()).unwrap();
        assert_eq!((head.code, head.opaque, head.version), (105, -1, version::CURRENT));
        assert_eq!(head.language, Language::Go);
        assert!(head.is_oneway() && !head.is_response());
        assert_eq!(head.remark.unwrap().str(), "why");
        assert_eq!(head.ext.str("topic").as_deref(), Some("TopicTest"));
    }

    #[test]
    fn members_may_be_missing_null_or_unknown() {
        for header in [
            "{}",
            " \n{ } \t\r\n",
            r#"{"code":null,"flag":null,"opaque":null,"version":null,"language":null,"remark":null,"extFields":null}"#,
            r#"{"extFields":{}}"#,
            r#"{"x":1.5e-7,"y":[{"code":5},[],[[1]],"]"],"z":{"opaque":{"a":null}},"w":true,"v":"\"}"}"#,
        ] {
            let head = parse(header.as_bytes()).unwrap();
            assert_eq!((head.code, head.opaque, head.flag, head.version), (0, 0, 0, 0), "{header}");
            assert_eq!((head.language, head.remark), (Language::Java, None), "{header}");
            assert!(head.ext.is_empty(), "{header}");
        }
    }

    #[test]
    fn whatever_is_said_of_language_and_version_is_fine() {
        for (value, language) in [
            (r#""RUST""#, Language::Rust),
            (r#""ZIG""#, Language::Other),
            ("9", Language::Go),
            ("99", Language::Other),
            ("1.5", Language::Other),
            ("{}", Language::Other),
            (r#""\u0043PP""#, Language::Cpp),
        ] {
            let header = format!(r#"{{"language":{value},"version":{value},"opaque":7}}"#);
            let head = parse(header.as_bytes()).unwrap();
            assert_eq!((head.language, head.opaque), (language, 7), "{value}");
        }
    }

    #[test]
    fn ext_values_of_any_kind_are_text() {
        let header = concat!(
            r#"{"extFields":{"number":2,"text":"2","real":-1.50e+3,"yes":true,"no":false,"none":null,"#,
            r#""empty":"","object":{"a": [1]},"array":[ ]}}"#
        );
        let ext = parse(header.as_bytes()).unwrap().ext;
        for (name, text) in [
            ("number", Some("2")),
            ("text", Some("2")),
            ("real", Some("-1.50e+3")),
            ("yes", Some("true")),
            ("no", Some("false")),
            ("none", None),
            ("empty", Some("")),
            ("object", Some(r#"{"a": [1]}"#)),
            ("array", Some("[ ]")),
        ] {
            assert_eq!(ext.str(name).as_deref(), text, "{name}");
        }
    }

    #[test]
    fn the_last_of_a_name_counts() {
        let header = r#"{"code":1,"extFields":{"a":"1"},"code":2,"extFields":{"b":"2","\u0062":"3"},"code":3}"#;
        let head = parse(header.as_bytes()).unwrap();
        assert_eq!(head.code, 3);
        assert_eq!(head.ext.str("a"), None);
        assert_eq!(head.ext.str("b").as_deref(), Some("3"));
        let head = parse(br#"{"extFields":{"a":"1"},"extFields":null,"code":3,"code":null}"#).unwrap();
        assert_eq!(head.code, 0);
        assert!(head.ext.is_empty());
    }

    #[test]
    fn what_is_not_json_is_refused_where_it_breaks() {
        for (header, at, expected) in [
            ("", 0, "an object"),
            ("[]", 0, "an object"),
            ("null", 0, "an object"),
            ("{", 1, "a string"),
            ("{'code':1}", 1, "a string"),
            ("{code:1}", 1, "a string"),
            (r#"{"code" 1}"#, 8, "a colon"),
            (r#"{"code":}"#, 8, "a value"),
            (r#"{"code":1,}"#, 10, "a string"),
            (r#"{"code":1 "flag":2}"#, 10, "a comma or the end of the list"),
            (r#"{"code":01}"#, 9, "a comma or the end of the list"),
            (r#"{"x":-}"#, 6, "a digit"),
            (r#"{"x":1.}"#, 7, "a digit"),
            (r#"{"x":1e+}"#, 8, "a digit"),
            (r#"{"x":nul}"#, 5, "null"),
            (r#"{"x":True}"#, 5, "a value"),
            (r#"{"x":"\x"}"#, 6, "an escape"),
            (r#"{"x":"\u12g4"}"#, 6, "an escape"),
            (r#"{"x":"\u12"#, 6, "an escape"),
            (r#"{"x":"\"#, 6, "an escape"),
            (r#"{"x":"open}"#, 11, "a closing quote"),
            (r#"{"x":[1,2}"#, 9, "a comma or the end of the list"),
            (r#"{"extFields":"text"}"#, 13, "an object"),
            ("{}{}", 2, "the end"),
            ("{}\0", 2, "the end"),
        ] {
            assert_eq!(refused(header), HeadError::NotJson { at, expected }, "{header}");
        }
    }

    #[test]
    fn numbers_that_decide_must_be_whole_and_fit() {
        for value in ["1.0", "2147483648", "true", "\"\"", "\"x\"", "[1]"] {
            assert_eq!(refused(&format!(r#"{{"opaque":{value}}}"#)), HeadError::NotANumber("opaque"));
        }
        assert_eq!(parse(br#"{"code":"105"}"#).unwrap().code, 105);
        assert_eq!(parse(br#"{"code":1e0,"code":7}"#).unwrap().code, 7, "the last one counts");
    }

    #[test]
    fn bytes_that_are_no_text_are_refused() {
        assert_eq!(parse(b"{\"remark\":\"\xC3\x28\"}").unwrap_err(), HeadError::NotUtf8);
        assert_eq!(parse(b"{\"remark\":\"\xED\xA0\x80\"}").unwrap_err(), HeadError::NotUtf8);
    }

    #[test]
    fn depth_has_an_end() {
        let nested = |depth: usize| format!(r#"{{"x":{}{}}}"#, "[".repeat(depth), "]".repeat(depth));
        assert!(parse(nested(MAX_DEPTH as usize).as_bytes()).is_ok());
        assert_eq!(refused(&nested(MAX_DEPTH as usize + 1)), HeadError::TooDeep);
        assert_eq!(refused(&"{\"x\":[".repeat(1_000_000)), HeadError::TooDeep);
    }

    #[test]
    fn the_number_of_fields_has_an_end() {
        let fields = vec![r#""":0"#; super::super::MAX_EXT_FIELDS + 1].join(",");
        assert_eq!(refused(&format!(r#"{{"extFields":{{{fields}}}}}"#)), HeadError::TooManyFields);
    }
}
