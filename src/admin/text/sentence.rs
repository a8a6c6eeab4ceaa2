//! A translatable sentence: an English pattern, and the values of its placeholders. The console translates the pattern,
//! and never has to parse a client's text out of a sentence.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

use super::{count, span};
use crate::admin::record::Cell;

/// Builds a sentence from a pattern and its values. Each pattern needs its translation in
/// `src/http/assets/zh-findings.js`.
macro_rules! sentence {
    ($pattern:literal $(, $value:expr)* $(,)?) => {
        $crate::admin::text::Sentence { pattern: $pattern, values: vec![$($value.into()),*] }
    };
}

pub(crate) use sentence;

#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct Sentence {
    /// The English pattern, in which `{0}` stands for the first value. The wording may change.
    pub pattern: &'static str,
    pub values: Vec<Value>,
}

/// Joins sentences into one line of English.
pub fn english(sentences: &[Sentence]) -> String {
    sentences.iter().map(Sentence::to_string).collect::<Vec<String>>().join("; ")
}

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "SentenceValue")]
pub enum Value {
    /// Text that a user or a client has chosen.
    Name(String),
    Command(String),
    Number(i64),
    /// A rate per second.
    Rate(f64),
    Millis(i64),
    Messages(i64),
    Queues(i64),
    Members(i64),
    /// A part that has a pattern of its own.
    Phrase(Sentence),
    /// English text of a server or of an error.
    Reported(String),
}

impl Value {
    /// Converts a command in backticks, as hints format it.
    pub fn command(quoted: &str) -> Value {
        Value::Command(quoted.strip_prefix('`').and_then(|rest| rest.strip_suffix('`')).unwrap_or(quoted).to_owned())
    }

    pub fn reported(text: impl fmt::Display) -> Value {
        Value::Reported(text.to_string())
    }
}

impl From<Sentence> for Value {
    fn from(phrase: Sentence) -> Value {
        Value::Phrase(phrase)
    }
}

impl From<String> for Value {
    fn from(name: String) -> Value {
        Value::Name(name)
    }
}

impl From<&String> for Value {
    fn from(name: &String) -> Value {
        Value::Name(name.clone())
    }
}

impl From<&str> for Value {
    fn from(name: &str) -> Value {
        Value::Name(name.to_owned())
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Value {
        Value::Number(number)
    }
}

impl From<Sentence> for Cell {
    fn from(sentence: Sentence) -> Cell {
        Cell::Text(sentence.to_string())
    }
}

impl fmt::Display for Value {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Name(text) | Value::Reported(text) => out.write_str(text),
            Value::Phrase(phrase) => write!(out, "{phrase}"),
            Value::Command(command) => write!(out, "`{command}`"),
            Value::Number(number) => write!(out, "{number}"),
            Value::Rate(rate) => write!(out, "{rate:.1}"),
            Value::Millis(millis) => out.write_str(&span(*millis)),
            Value::Messages(number) => out.write_str(&count(*number, "message")),
            Value::Queues(number) => out.write_str(&count(*number, "queue")),
            Value::Members(number) => out.write_str(&count(*number, "member")),
        }
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = self.pattern.split(['{', '}']);
        while let Some(text) = parts.next() {
            out.write_str(text)?;
            if let Some(value) = parts.next().and_then(|at| self.values.get(at.parse::<usize>().ok()?)) {
                write!(out, "{value}")?;
            }
        }
        Ok(())
    }
}
