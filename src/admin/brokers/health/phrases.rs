//! Parts that the sentences of several checks share.

use std::fmt::Display;

use crate::admin::text::{Sentence, Value, sentence};

/// The most items that [`named`] shows.
const NAMED_MAX: usize = 10;

/// The text of a server or of an error, as a whole finding.
pub fn reported(text: impl Display) -> Sentence {
    sentence!("{0}", Value::reported(text))
}

/// Joins the items as `a, b, c`.
pub fn listed(all: impl IntoIterator<Item = impl Into<Value>>) -> Value {
    joined(all, |left, right| sentence!("{0}, {1}", left, right))
}

/// Joins the items as `a or b or c`.
pub fn any_of(all: impl IntoIterator<Item = impl Into<Value>>) -> Value {
    joined(all, |left, right| sentence!("{0} or {1}", left, right))
}

/// Joins the items as `a and b and c`.
pub fn all_of(all: impl IntoIterator<Item = impl Into<Value>>) -> Value {
    joined(all, |left, right| sentence!("{0} and {1}", left, right))
}

/// Lists the first few items, and counts the rest. `None` if there are none.
pub fn named(all: impl IntoIterator<Item = impl Into<Value>>) -> Option<Value> {
    let mut all: Vec<Value> = all.into_iter().map(Into::into).collect();
    let more = all.len().saturating_sub(NAMED_MAX) as i64;
    all.truncate(NAMED_MAX);
    match more {
        0 if all.is_empty() => None,
        0 => Some(listed(all)),
        _ => Some(Value::Phrase(sentence!("{0} and {1} more", listed(all), more))),
    }
}

fn joined(all: impl IntoIterator<Item = impl Into<Value>>, join: fn(Value, Value) -> Sentence) -> Value {
    let values = all.into_iter().map(Into::<Value>::into);
    values.reduce(|left, right| Value::Phrase(join(left, right))).unwrap_or(Value::Name(String::new()))
}
