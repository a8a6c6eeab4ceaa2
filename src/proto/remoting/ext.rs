//! The named values of a header (`extFields`).

use std::borrow::Cow;

use super::head::HeadError;
use super::text::Text;

/// Fields held without an allocation. The longest header that clients usually send is a signed send: 14 fields and the
/// two or three of the signature.
const INLINE: usize = 18;

/// The most fields of one header. Real ones stay below 30; without a limit, 16 MiB of `"":0,` would take 160 MiB here.
pub const MAX_EXT_FIELDS: usize = 1024;

/// One named value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExtField<'a> {
    /// The name.
    pub name: Text<'a>,
    /// The value as text; `None` for a JSON null and, in a binary header, for an empty value.
    pub value: Option<Text<'a>>,
}

/// The `extFields` of a request or response, in the order they came. On the wire every value is text; numbers and
/// booleans, which some clients send, count as their text. Of fields with one name the last counts.
#[derive(Clone, Debug)]
pub struct ExtFields<'a> {
    inline: [ExtField<'a>; INLINE],
    count: usize,
    /// All fields, once there are more than `inline` holds.
    spilled: Vec<ExtField<'a>>,
}

impl Default for ExtFields<'_> {
    fn default() -> Self {
        const NONE: ExtField<'static> = ExtField { name: Text::plain(""), value: None };
        Self { inline: [NONE; INLINE], count: 0, spilled: Vec::new() }
    }
}

impl<'a> ExtFields<'a> {
    /// Builds the fields from plain name-value pairs, without parsing a header.
    pub(super) fn from_pairs(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Result<Self, HeadError> {
        let mut fields = Self::default();
        for (name, value) in pairs {
            fields.push(Text::plain(name), Some(Text::plain(value)))?;
        }
        Ok(fields)
    }

    /// Adds a field.
    #[inline(always)]
    pub(super) fn push(&mut self, name: Text<'a>, value: Option<Text<'a>>) -> Result<(), HeadError> {
        let place = if self.count < INLINE { &mut self.inline[self.count] } else { self.spill()? };
        *place = ExtField { name, value };
        self.count += 1;
        Ok(())
    }

    /// Returns a slot on the heap for a new field, once `inline` is full.
    #[cold]
    fn spill(&mut self) -> Result<&mut ExtField<'a>, HeadError> {
        if self.count == MAX_EXT_FIELDS {
            return Err(HeadError::TooManyFields);
        }
        if self.spilled.is_empty() {
            self.spilled.extend_from_slice(&self.inline);
        }
        self.spilled.push(ExtField::default());
        Ok(&mut self.spilled[self.count])
    }

    /// Forgets all fields.
    pub(super) fn clear(&mut self) {
        self.count = 0;
        self.spilled.clear();
    }

    /// All fields as they came, repeated names and nulls included.
    pub fn as_slice(&self) -> &[ExtField<'a>] {
        if self.spilled.is_empty() { &self.inline[..self.count] } else { &self.spilled }
    }

    /// All fields as they came, repeated names and nulls included. A caller that collects them must keep the last of a
    /// repeated name.
    pub fn iter(&self) -> std::slice::Iter<'_, ExtField<'a>> {
        self.as_slice().iter()
    }

    /// Whether the header brought no fields.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The value of `name` as it came; `None` if absent or null.
    pub fn get(&self, name: &str) -> Option<Text<'a>> {
        self.iter().rev().find(|field| field.name.with(|own| own == name)).and_then(|field| field.value)
    }

    /// The text of `name`; `None` if absent or null, the empty text if empty.
    pub fn str(&self, name: &str) -> Option<Cow<'a, str>> {
        self.get(name).map(Text::str)
    }
}

impl<'s, 'a> IntoIterator for &'s ExtFields<'a> {
    type Item = &'s ExtField<'a>;
    type IntoIter = std::slice::Iter<'s, ExtField<'a>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// Where the lenient types of [`requests`](super::requests) read from: a parsed header, a [`Command`](super::Command), a
/// [`Response`](super::Response).
pub trait ExtSource<'a> {
    /// The value of the field `name`; `None` if absent or null.
    fn text(&self, name: &str) -> Option<Text<'a>>;
}

impl<'a> ExtSource<'a> for &ExtFields<'a> {
    #[inline]
    fn text(&self, name: &str) -> Option<Text<'a>> {
        self.get(name)
    }
}

/// Where ext fields are written to: a header going out, a [`Response`](super::Response), a
/// [`Command`](super::Command).
pub trait ExtSink {
    /// Adds a field.
    fn put_str(&mut self, name: &'static str, value: &str);

    /// Adds a field whose value holds nothing that JSON would have to escape.
    #[inline(always)]
    fn put_plain(&mut self, name: &'static str, value: &str) {
        self.put_str(name, value);
    }

    /// Adds a field that holds a number.
    #[inline(always)]
    fn put_i64(&mut self, name: &'static str, value: i64) {
        self.put_plain(name, itoa::Buffer::new().format(value));
    }

    /// Adds a field that holds a boolean.
    #[inline(always)]
    fn put_bool(&mut self, name: &'static str, value: bool) {
        self.put_plain(name, if value { "true" } else { "false" });
    }
}

impl ExtSink for Vec<(Cow<'static, str>, String)> {
    fn put_str(&mut self, name: &'static str, value: &str) {
        self.push((name.into(), value.to_owned()));
    }
}

/// A value that can be written as ext fields, such as any type of [`requests`](super::requests).
pub trait ToExt {
    /// Writes the fields that are present to `sink`.
    fn encode(&self, sink: &mut impl ExtSink);
}

/// Reads an integer. The empty text, which a binary header cannot tell from an absent field, is absent.
#[inline(always)]
pub(super) fn integer<T: TryFrom<i64>>(
    name: &'static str,
    text: Option<Text<'_>>,
    wanted: &'static str,
) -> Result<Option<T>, FieldError> {
    let Some(text) = text.filter(|text| !text.is_empty()) else { return Ok(None) };
    match text.integer() {
        Some(number) => Ok(Some(number)),
        None => Err(FieldError::NotANumber { name, wanted, value: text.with(beginning) }),
    }
}

#[cold]
pub(crate) fn beginning(text: &str) -> String {
    text.chars().take(SHOWN_CHARS).collect()
}

/// Reads a boolean the way Java does. C++ clients send `0` and `1`, and Java takes both for false.
#[inline]
pub(super) fn boolean(text: Text<'_>) -> bool {
    text.with(|text| text.eq_ignore_ascii_case("true"))
}

/// How many characters of a non-numeric value an error quotes.
const SHOWN_CHARS: usize = 64;

/// A required field is missing, or a field cannot be parsed. The response has the code `SYSTEM_ERROR`, and this error
/// as its remark.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FieldError {
    /// Absent, null or, where a number belongs, empty.
    #[error("the field `{0}` is missing")]
    Missing(&'static str),
    /// The field is present, but is not a valid number.
    #[error("the field `{name}` is not {wanted}: `{value}`")]
    NotANumber {
        /// The field's name.
        name: &'static str,
        /// The expected type, such as "a 32-bit integer".
        wanted: &'static str,
        /// The first characters of the actual value.
        value: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fields<'a>(pairs: &[(&'a str, Option<&'a str>)]) -> ExtFields<'a> {
        let mut fields = ExtFields::default();
        for (name, value) in pairs {
            fields.push(Text::plain(name), value.map(Text::plain)).unwrap();
        }
        fields
    }

    fn int(ext: &ExtFields<'_>, name: &'static str) -> Result<Option<i32>, FieldError> {
        integer(name, ext.get(name), "a 32-bit integer")
    }

    #[test]
    fn the_last_of_a_name_counts_even_if_null() {
        let ext = fields(&[("a", Some("1")), ("b", Some("2")), ("a", Some("3")), ("b", None)]);
        assert_eq!(int(&ext, "a"), Ok(Some(3)));
        assert_eq!(ext.str("b"), None);
        assert_eq!(ext.iter().count(), 4);
    }

    #[test]
    fn typed_reading_follows_java() {
        let ext = fields(&[
            ("plus", Some("+7")),
            ("big", Some("2147483648")),
            ("empty", Some("")),
            ("word", Some("seven")),
            ("TRUE", Some("True")),
            ("one", Some("1")),
        ]);
        assert_eq!(int(&ext, "plus"), Ok(Some(7)));
        assert_eq!(integer::<i64>("big", ext.get("big"), "a 64-bit integer"), Ok(Some(2_147_483_648)));
        assert_eq!(int(&ext, "big").unwrap_err().to_string(), "the field `big` is not a 32-bit integer: `2147483648`");
        assert_eq!(int(&ext, "empty"), Ok(None));
        assert_eq!(ext.str("empty").as_deref(), Some(""));
        assert!(integer::<i64>("word", ext.get("word"), "a 64-bit integer").is_err());
        assert_eq!(ext.get("TRUE").map(boolean), Some(true));
        assert_eq!(ext.get("one").map(boolean), Some(false));
        assert_eq!(ext.get("absent").map(boolean), None);
    }

    #[test]
    fn fields_spill_and_end() {
        let names: Vec<String> = (0..MAX_EXT_FIELDS).map(|number| format!("field{number}")).collect();
        let mut ext = ExtFields::default();
        for (count, name) in names.iter().enumerate() {
            ext.push(Text::plain(name), Some(Text::plain("x"))).unwrap();
            assert_eq!(ext.as_slice().len(), count + 1);
        }
        assert!(names.iter().zip(&ext).all(|(name, field)| field.name.str() == *name));
        assert_eq!(ext.push(Text::plain("more"), None), Err(HeadError::TooManyFields));
        ext.clear();
        assert!(ext.is_empty() && ext.as_slice().is_empty());
    }
}
