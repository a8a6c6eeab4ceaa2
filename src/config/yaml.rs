//! Reads and writes YAML. All YAML parsing goes through this module, so the same limits apply everywhere.

use std::borrow::Cow;

use serde::de::DeserializeOwned;
use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::granit_parser::{ErrorKind, Event, Parser};
use serde_saphyr::{Error, ExternalMessageSource, Location, MessageFormatter, Options, UserMessageFormatter};

/// The maximum nesting depth of lists and mappings.
const DEPTH_MAX: usize = 32;
/// The number of keys, values and brackets that aliases may expand to in any file. A file above 1 MB is allowed one for
/// every four of its bytes.
const ALIASED_ITEMS_MIN: usize = 250_000;
/// Bytes of text that aliases may add, beyond the file's own length.
const ALIASED_BYTES: usize = 4 << 20;

/// Why a text is not the YAML that was expected.
#[derive(Debug)]
pub(crate) struct YamlError {
    /// The position of the error; `None` if it concerns the whole file.
    pub place: Option<Place>,
    /// What is wrong, and what would be right.
    pub reason: String,
    /// Whether `reason` may quote the file's content.
    pub quotes_the_file: bool,
}

/// A place in a text. Both numbers begin at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub line: u64,
    pub column: u64,
}

impl From<Location> for Place {
    fn from(location: Location) -> Place {
        Place { line: location.line(), column: location.column() }
    }
}

impl std::fmt::Display for YamlError {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.place {
            Some(Place { line, column }) => write!(out, "line {line}, column {column}: {}", self.reason),
            None => out.write_str(&self.reason),
        }
    }
}

impl std::error::Error for YamlError {}

/// Parses a text with one YAML document; `None` if it has none. Empty documents are skipped. `values_max` limits the
/// total of keys, values, lists and mappings, since two bytes of text can take a hundred in memory.
pub(crate) fn read<T: DeserializeOwned>(text: &str, values_max: usize) -> Result<Option<T>, YamlError> {
    let too_many = "it has several YAML documents, separated by `---`; join them into one";
    read_up_to(text, values_max, 1, too_many).map(|mut documents| documents.pop())
}

/// Parses all documents of a text. They share one limit on alias expansion.
#[cfg(feature = "operations")]
pub(crate) fn read_all<T: DeserializeOwned>(text: &str, values_max: usize) -> Result<Vec<T>, YamlError> {
    let has_content = |part: &&str| {
        part.lines().any(|line| !line.trim_start_matches(['-', ' ']).is_empty() && !line.starts_with('#'))
    };
    let documents = text.split("\n---").filter(has_content).count().max(1);
    read_up_to(text, values_max, documents, "a `---` between YAML documents must begin its line")
}

fn read_up_to<T: DeserializeOwned>(
    text: &str,
    values_max: usize,
    documents_max: usize,
    too_many: &str,
) -> Result<Vec<T>, YamlError> {
    let text = &*with_spaces_before_comments(text);
    let documents = serde_saphyr::iter_from_str_with_options(text, options(text.len(), values_max, documents_max));
    let documents: Vec<T> =
        documents.take(documents_max + 1).collect::<Result<_, _>>().map_err(|error| explain(text, &error))?;
    if documents.len() > documents_max {
        return Err(YamlError { place: None, reason: too_many.to_owned(), quotes_the_file: false });
    }
    Ok(documents)
}

/// Serializes a value as YAML. Quotes each string that a YAML 1.1 or 1.2 parser would read as another type.
#[cfg(feature = "operations")]
pub(crate) fn write(value: &serde_json::Value) -> Result<String, serde_saphyr::SerializeError> {
    serde_saphyr::to_string_with_options(&Quoting(value), serde_saphyr::ser_options! { prefer_block_scalars: false })
}

/// Double-quotes strings with non-ASCII symbols, because an invisible character can be escaped only in double quotes.
#[cfg(feature = "operations")]
struct Quoting<'a>(&'a serde_json::Value);

#[cfg(feature = "operations")]
impl serde::Serialize for Quoting<'_> {
    fn serialize<S: serde::Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        use serde_json::Value;

        let is_symbol = |letter: char| !letter.is_ascii() && !letter.is_alphanumeric();
        match self.0 {
            Value::String(text) if text.contains(is_symbol) => {
                serde::Serialize::serialize(&serde_saphyr::DoubleQuoted(text.as_str()), out)
            }
            Value::Array(items) => out.collect_seq(items.iter().map(Quoting)),
            Value::Object(fields) => out.collect_map(fields.iter().map(|(key, value)| (key, Quoting(value)))),
            other => serde::Serialize::serialize(other, out),
        }
    }
}

/// The line of `key` in the mapping that begins at `mapping`, or in one inside it. With `item`, the line of that item of the key's
/// list, if the list is written out there.
#[cfg(feature = "operations")]
pub(crate) fn line_of_key(text: &str, mapping: Place, key: &str, item: Option<usize>) -> Option<u64> {
    let mut steps = walk(text).skip_while(|step| step.place < mapping || !step.opens_mapping);
    let depth = steps.next()?.depth;
    let mut inside = steps.take_while(|step| step.depth >= depth);
    let found = inside.find(|step| step.key.as_deref() == Some(key))?;
    let in_list = inside.take_while(|step| step.depth > found.depth);
    let mut items = in_list.filter(|step| step.depth_of_parent == Some(found.depth + 1));
    Some(item.and_then(|item| items.nth(item)).unwrap_or(found).place.line)
}

/// Inserts the space that YAML needs in `'text'#comment`, which RocketMQ's parser does not require. Each insertion
/// costs a pass over the text, so the number of passes is limited. Further cases remain errors.
fn with_spaces_before_comments(text: &str) -> Cow<'_, str> {
    const PARSED_BYTES_MAX: usize = 4 << 20;
    let is_suspect = text.as_bytes().windows(2).any(|pair| b"'\"[]{},".contains(&pair[0]) && pair[1] == b'#');
    let passes = if is_suspect { PARSED_BYTES_MAX / text.len() } else { 0 };
    let mut text = Cow::Borrowed(text);
    for _ in 0..passes {
        let error = Parser::new_from_str(&text).find_map(Result::err);
        let comment = error.filter(|error| matches!(error.kind(), ErrorKind::CommentNotSeparated));
        let Some((at, _)) = comment.and_then(|error| text.char_indices().nth(error.marker().index())) else { break };
        text.to_mut().insert(at, ' ');
    }
    text
}

fn options(text_len: usize, values_max: usize, documents: usize) -> Options {
    let aliased_items = ALIASED_ITEMS_MIN.max(text_len / 4);
    serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_nodes: values_max,
            // The caller limits the text's length, and so everything that is spelled out in it. Only aliases can expand
            // beyond that.
            max_events: usize::MAX,
            max_aliases: usize::MAX,
            max_anchors: usize::MAX,
            max_merge_keys: usize::MAX,
            enforce_alias_anchor_ratio: false,
            max_depth: DEPTH_MAX,
            flow_nesting_limit: DEPTH_MAX,
            max_recorded_anchor_events: aliased_items,
            max_recorded_anchor_bytes: text_len + ALIASED_BYTES,
            max_total_scalar_bytes: 2 * text_len + ALIASED_BYTES,
        },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: aliased_items / documents },
        // `no`, `010` and `1_000` mean one thing in YAML 1.1 and another in 1.2, so they are only text here.
        strict_booleans: true,
        leading_zero_numbers_as_strings: true,
        allow_numeric_underscores: false,
        // Where text is expected, every value is taken as it is written.
        null_as_string: true,
        ignore_binary_tag_for_string: true,
        reject_tagged_field_names: false,
        with_snippet: false,
    }
}

/// Rewords a parser error for the person who edits the file.
fn explain(text: &str, error: &Error) -> YamlError {
    let cause = error.original_error();
    let mut place = error.location().map(Place::from);
    if matches!(syntax_error(cause), Some(ErrorKind::TabInPlainScalar)) {
        // The parser reports the position of the value before the tab, not of the tab.
        place = place.and_then(|value| tab_below(text, value.line)).or(place);
    }
    if let Some(reason) = explain_form(cause) {
        return YamlError { place, reason, quotes_the_file: false };
    }
    let one_of = |names: &[&str]| Vec::from_iter(names.iter().map(|name| format!("`{name}`"))).join(", ");
    let key = place.and_then(|place| walk(text).take_while(|step| step.place <= place).last()?.key);
    let subject = key.map_or_else(|| "the file".to_owned(), |key| format!("`{key}`"));
    let reason = match cause {
        Error::SerdeUnknownField { field, expected, .. } => {
            let follows_comma = place.and_then(|place| char_before(text, place)) == Some(',');
            let advice = if follows_comma { "; inside `{…}`, put a value with `,` in quotes" } else { "" };
            format!("unknown key `{field}`; the keys here are {}{advice}", one_of(expected))
        }
        Error::DuplicateMappingKey { key: Some(key), .. } => format!("`{key}` is there twice; remove one"),
        Error::SerdeUnknownVariant { variant, expected, .. } => {
            format!("{subject} is `{variant}`; the values are {}", one_of(expected))
        }
        Error::Message { msg, .. } => msg.clone(),
        Error::UnknownAnchor { .. } => {
            format!("{subject} begins with `*`, but no anchor has that name; put a text in quotes")
        }
        _ => match expectation(cause) {
            Some(expected) => format!("{subject} takes {expected}"),
            None => UserMessageFormatter.format_message(cause).into_owned(),
        },
    };
    YamlError { place, reason, quotes_the_file: true }
}

/// Explains the errors that need no quotation from the file; `None` for the others.
fn explain_form(cause: &Error) -> Option<String> {
    let too_deep = || format!("more than {DEPTH_MAX} lists and mappings are nested");
    let reason = match (cause, syntax_error(cause)) {
        (Error::Budget { breach: BudgetBreach::Depth { .. }, .. }, _)
        | (_, Some(ErrorKind::RecursionLimitExceeded)) => return Some(too_deep()),
        (Error::SerdeMissingField { field, .. }, _) => return Some(format!("`{field}` is missing")),
        (Error::Budget { breach: BudgetBreach::Documents { .. }, .. }, _) => "it has too many `---`",
        (Error::Budget { breach: BudgetBreach::Nodes { .. }, .. }, _) => "it has too many values; split the file",
        (Error::Budget { .. } | Error::AliasReplayLimitExceeded { .. }, _) => {
            "anchors and aliases (`&name`, `*name`) repeat too much; split the file"
        }
        (_, syntax) => advice_on_syntax(syntax?)?,
    };
    Some(reason.to_owned())
}

fn syntax_error(cause: &Error) -> Option<&ErrorKind> {
    let Error::ExternalMessage { source, .. } = cause else { return None };
    match &**source {
        ExternalMessageSource::Parser(error) => Some(error.kind()),
        _ => None,
    }
}

fn advice_on_syntax(error: &ErrorKind) -> Option<&'static str> {
    match error {
        ErrorKind::CommentNotSeparated => Some("put a space before the `#` of a comment"),
        ErrorKind::MissingAnchorOrAliasName => Some("put a text that begins with `*` or `&` in quotes"),
        ErrorKind::ExpectedBlockMappingKey | ErrorKind::ExpectedBlockSequenceEntry => {
            Some("check the indentation: the keys of an entry begin in one column, as do the `-` of a list")
        }
        ErrorKind::TabNotAllowed
        | ErrorKind::TabInBlockIndentation
        | ErrorKind::TabInIndentation
        | ErrorKind::TabInPlainScalar
        | ErrorKind::TabAtBlockScalarStart => Some("a tab is not allowed here; indent with spaces"),
        _ => None,
    }
}

/// The first tab that indents a line after this one.
fn tab_below(text: &str, line: u64) -> Option<Place> {
    let mut below = (1..).zip(text.lines()).skip(line as usize);
    let is_indented_by_tab = |text: &str| text.trim_start_matches(' ').starts_with('\t') && !text.trim().is_empty();
    let (line, text) = below.find(|(_, text)| is_indented_by_tab(text))?;
    Some(Place { line, column: text.find('\t')? as u64 + 1 })
}

fn char_before(text: &str, place: Place) -> Option<char> {
    let line = text.lines().nth(place.line.checked_sub(1)? as usize)?;
    line.chars().nth(place.column.checked_sub(2)? as usize)
}

/// The expected kind of value, for a type error.
fn expectation(cause: &Error) -> Option<&str> {
    match cause {
        Error::InvalidBooleanStrict { .. } | Error::InvalidScalar { ty: "boolean", .. } => {
            Some("true or false, without quotes")
        }
        Error::InvalidScalar { ty: "i32", .. } => {
            Some("a whole number of up to 9 digits, without quotes or leading zeros")
        }
        Error::InvalidScalar { ty: "i64", .. } => {
            Some("a whole number of up to 18 digits, without quotes or leading zeros")
        }
        Error::NumericUnderscoresDisabled { .. } => Some("a whole number without `_`"),
        Error::Unexpected { expected, .. } => crate::proto::error_texts::expected_yaml(expected),
        Error::ExternallyTaggedEnumExpectedScalarOrMapping { .. } => Some("a single value"),
        Error::SerdeInvalidType { expected, .. } | Error::SerdeInvalidValue { expected, .. } => Some(expected),
        _ => None,
    }
}

/// One parser event: a value, or the start or end of a list or mapping.
struct Step {
    place: Place,
    /// The number of open lists and mappings after this event.
    depth: usize,
    /// The number of open lists and mappings before this event; `None` for an end event.
    depth_of_parent: Option<usize>,
    opens_mapping: bool,
    /// The innermost key that this event belongs to. A key belongs to itself.
    key: Option<String>,
}

/// A list or mapping that has not ended yet.
struct Open {
    is_mapping: bool,
    expects_key: bool,
    key: Option<String>,
}

/// Yields the parser events of a text up to its first syntax error, without following aliases.
fn walk(text: &str) -> impl Iterator<Item = Step> + '_ {
    let mut open: Vec<Open> = Vec::new();
    Parser::new_from_str(text).map_while(Result::ok).filter_map(move |(event, span)| {
        let opens_mapping = matches!(event, Event::MappingStart { .. });
        let opens = opens_mapping || matches!(event, Event::SequenceStart { .. });
        let ends = matches!(event, Event::MappingEnd { .. } | Event::SequenceEnd { .. });
        let depth_of_parent = (!ends).then_some(open.len());
        match &event {
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => drop(open.pop()),
            Event::Scalar { value, .. } => {
                if let Some(parent) = open.last_mut() {
                    parent.on_item(Some(value));
                }
            }
            Event::Alias { .. } | Event::MappingStart { .. } | Event::SequenceStart { .. } => {
                if let Some(parent) = open.last_mut() {
                    parent.on_item(None);
                }
            }
            _ => return None,
        }
        let key = open.iter().rev().find_map(|parent| parent.key.clone());
        if opens {
            open.push(Open { is_mapping: opens_mapping, expects_key: opens_mapping, key: None });
        }
        let place = Place { line: span.start.line() as u64, column: span.start.col() as u64 + 1 };
        Some(Step { place, depth: open.len(), depth_of_parent, opens_mapping, key })
    })
}

impl Open {
    /// Records the next item of this list or mapping. In a mapping, keys and values alternate.
    fn on_item(&mut self, text: Option<&str>) {
        /// Keys are truncated to this length, because each event copies its key. No valid key is longer.
        const KEY_CHARS_MAX: usize = 64;
        if self.expects_key {
            self.key = text.map(|text| text.chars().take(KEY_CHARS_MAX).collect());
        }
        self.expects_key = self.is_mapping && !self.expects_key;
    }
}
