//! Output templates for `--format`, such as `{topic} {offset} {body}`.

use anyhow::Result;

use super::Screen;
use crate::admin::Failure;
use crate::admin::record::{Cell, Listing};

/// A parsed `--format` template: text with `{name}` placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    pieces: Vec<Piece>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece {
    Text(String),
    /// The index of a column.
    Field(usize),
}

impl Template {
    /// Parses a template for the rows of `listing`. `{{` is a literal brace; `\t`, `\n`, `\0` and `\\` are the usual
    /// escapes.
    ///
    /// # Errors
    /// A usage error for a brace that is not closed, and for a name that is no column.
    pub fn parse(text: &str, listing: &Listing) -> Result<Template> {
        let mut pieces = Vec::new();
        let mut plain = String::new();
        let mut rest = text.chars();
        while let Some(next) = rest.next() {
            match next {
                '\\' => match rest.next() {
                    Some('t') => plain.push('\t'),
                    Some('n') => plain.push('\n'),
                    Some('0') => plain.push('\0'),
                    Some('\\') | None => plain.push('\\'),
                    Some(other) => plain.extend(['\\', other]),
                },
                '{' if rest.as_str().starts_with('{') => plain.extend(rest.next()),
                '}' if rest.as_str().starts_with('}') => plain.extend(rest.next()),
                '{' => {
                    let Some((name, behind)) = rest.as_str().split_once('}') else {
                        return Err(Failure::usage(format!("the template `{text}` has a `{{` without `}}`")).into());
                    };
                    pieces.push(Piece::Text(std::mem::take(&mut plain)));
                    pieces.push(Piece::Field(column(name, listing)?));
                    rest = behind.chars();
                }
                other => plain.push(other),
            }
        }
        pieces.push(Piece::Text(plain));
        Ok(Template { pieces })
    }

    /// Renders one row as a line.
    pub fn fill(&self, row: &[Cell], screen: &Screen) -> Vec<u8> {
        let mut line = Vec::new();
        for piece in &self.pieces {
            match piece {
                Piece::Text(text) => line.extend_from_slice(text.as_bytes()),
                Piece::Field(at) => line.extend(row[*at].plain(screen.zone, screen.terminal)),
            }
        }
        line
    }
}

fn column(name: &str, listing: &Listing) -> Result<usize, Failure> {
    listing.columns.iter().position(|column| column.key == name).ok_or_else(|| {
        let known: Vec<_> = listing.columns.iter().map(|column| format!("{{{}}}", column.key)).collect();
        Failure::usage(format!("`{{{name}}}` is not a known field"))
            .hint(format!("available fields: {}", known.join(" ")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::record;

    record! {
        Two, "";
        a: &'static str, "";
        b: &'static str, "";
    }

    #[test]
    fn names_are_replaced_and_braces_doubled() {
        let listing = Listing::from(vec![Two { a: "A", b: "B" }]);
        let line = Template::parse(r"{a}\t{{{b}}} \\", &listing).unwrap().fill(&listing.rows[0], &Screen::new());
        assert_eq!(String::from_utf8(line).unwrap(), "A\t{B} \\");
        assert!(Template::parse("{a", &listing).is_err());
        assert_eq!(Template::parse("{c}", &listing).unwrap_err().to_string(), "`{c}` is not a known field");
    }
}
