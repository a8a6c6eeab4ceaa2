//! SQL92 over the properties of messages: RocketMQ's grammar, types and rules for what is absent.
//!
//! Logic is three-valued, and a message matches only if the expression is true. Properties are strings. Compared with a
//! number, a property is parsed as one. Compared with TRUE or FALSE, it is true if it equals `true`, ignoring case.
//! Every message that RocketMQ matches also matches here. The differences:
//!
//! | here | RocketMQ |
//! | --- | --- |
//! | a string that is not a number leaves its comparison unknown: the other side of an OR may still hold | the whole expression fails, no match |
//! | texts are compared with numbers by value: `a > 5` matches `5.5` and `3000000000` | the text must be a number of the literal's own type, else no match |
//! | `TRUE = a` means `a = TRUE` | fails, no match |
//! | `0.0` is a number, a comment may end with the expression | refused |
//! | text after the expression is refused (`a = 1 b = 2`, `a = 007`) | ignored |
//! | BETWEEN with a lower limit above the upper one is refused | only if neither has a sign |
//!
//! As in RocketMQ, NOT binds tighter than comparisons (`NOT a = 1` is `(NOT a) = 1`), and a property alone as a
//! condition is false whatever its text.

mod error;
mod eval;
mod lexer;
mod node;
mod parser;
#[cfg(test)]
mod tests;

pub use error::SqlError;

use eval::Message;
use node::Node;
use parser::Parser;

/// The longest expression, in bytes.
pub const EXPRESSION_BYTES_MAX: usize = 64 << 10;

/// The deepest nesting of an expression. Both parsing and evaluation are recursive.
pub const DEPTH_MAX: usize = 64;

/// The most distinct properties that an expression may name. Each name is compared with all others.
pub const PROPERTIES_MAX: usize = 128;

/// A compiled expression.
#[derive(Clone, Debug, PartialEq)]
pub struct Sql {
    root: Node,
    /// The names of the properties that the expression uses.
    names: Vec<Box<str>>,
    /// The length of the expression's text, in bytes.
    len: usize,
}

impl Sql {
    /// Compiles an expression.
    ///
    /// # Errors
    /// If the expression is invalid. The error gives the position.
    pub fn compile(expression: &str) -> Result<Sql, SqlError> {
        let (root, names) = Parser::parse(expression)?;
        Ok(Sql { root, names, len: expression.len() })
    }

    /// An upper bound on the work of [`Sql::matches`] for `properties_len` bytes of properties, in steps of a few
    /// nanoseconds. Every few bytes of the expression may be a condition that scans all properties.
    pub fn cost(&self, properties_len: usize) -> u64 {
        (self.len as u64 / 8 + 1) * (properties_len as u64 / 16 + 1)
    }

    /// Whether a message matches, given its properties in the record's encoding. Allocates nothing.
    pub fn matches(&self, properties: &str) -> bool {
        Message::new(properties, &self.names).truth(&self.root) == Some(true)
    }
}
