//! Formats one value for a table or a template.

use crate::admin::record::{Body, Cell, Listing, Pairs};
use crate::admin::text::{self, Zone, time_text};

/// The maximum number of characters of a body that a table shows.
const SHORT_BODY_CHARS: usize = 60;
/// The bytes needed to tell whether a body exceeds [`SHORT_BODY_CHARS`]. A character has at most four bytes.
pub(super) const SHORT_BODY_BYTES: usize = 4 * (SHORT_BODY_CHARS + 1);

impl Cell {
    /// Formats the value for a human reader, with times in `zone`.
    pub fn human(&self, zone: Zone) -> String {
        match self {
            Cell::None => "-".to_owned(),
            Cell::Text(text) => escaped(text.as_bytes()),
            Cell::Number(number) => number.to_string(),
            Cell::Rate(rate) if *rate == 0.0 => "0".to_owned(),
            Cell::Rate(rate) => format!("{rate:.1}"),
            Cell::Time(time) => time_text(*time, zone),
            Cell::Flag(flag) => if *flag { "yes" } else { "no" }.to_owned(),
            Cell::Texts(texts) if texts.is_empty() => "-".to_owned(),
            Cell::Texts(texts) => escaped(texts.join(" ").as_bytes()),
            Cell::Sentences(sentences) => escaped(text::english(sentences).as_bytes()),
            Cell::Body(Body(body)) => escaped(body),
            Cell::List(listing) => listing.rows.len().to_string(),
            Cell::Pairs(Pairs(pairs)) => {
                let pairs: Vec<_> = pairs.iter().map(|(name, value)| format!("{name}={value}")).collect();
                escaped(pairs.join(" ").as_bytes())
            }
        }
    }

    /// Formats the value for a template. Unlike in a table, a missing value is empty, and texts and bodies are escaped
    /// only on a terminal.
    pub fn plain(&self, zone: Zone, terminal: bool) -> Vec<u8> {
        match self {
            Cell::None => Vec::new(),
            Cell::Texts(texts) if texts.is_empty() => Vec::new(),
            Cell::Text(text) if !terminal => text.clone().into_bytes(),
            Cell::Body(Body(body)) if !terminal => body.clone(),
            _ => self.human(zone).into_bytes(),
        }
    }

    /// Whether the value is a number, which a table aligns right.
    pub fn is_number(&self) -> bool {
        matches!(self, Cell::Number(_) | Cell::Rate(_))
    }
}

/// Converts bytes to text that is safe on a terminal, with control characters escaped.
pub fn escaped(bytes: &[u8]) -> String {
    text::escaped(&String::from_utf8_lossy(bytes))
}

/// Cuts long bodies, for a table.
pub(super) fn shorten_bodies(listing: &mut Listing) {
    for cell in listing.rows.iter_mut().flatten() {
        let Cell::Body(Body(body)) = cell else { continue };
        let text = escaped(&body[..body.len().min(SHORT_BODY_BYTES)]);
        if text.chars().count() > SHORT_BODY_CHARS {
            *cell = Cell::Text(text.chars().take(SHORT_BODY_CHARS - 1).chain(['…']).collect());
        }
    }
}
