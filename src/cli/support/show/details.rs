//! Prints one record for a human reader: one field per line, then its lists, then a message body.

use super::{Screen, bold, escaped, table};
use crate::admin::record::{Cell, Listing};

/// Formats `record`, a listing with one row, as lines.
pub fn lines(record: &Listing, screen: Screen) -> Vec<String> {
    let fields =
        || record.columns.iter().map(|column| column.title).zip(&record.rows[0]).filter(|(title, _)| !title.is_empty());
    let facts = fields().filter(|(_, cell)| !matches!(cell, Cell::List(_) | Cell::Body(_)));
    let width = facts.map(|(title, _)| title.len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for (title, cell) in fields() {
        match cell {
            Cell::List(listing) => {
                lines.extend([String::new(), bold(title, screen.styled)]);
                lines.extend(table::lines(listing, screen));
            }
            Cell::Body(body) => {
                lines.push(String::new());
                lines.extend(body.0.split(|byte| *byte == b'\n').map(escaped));
            }
            fact => {
                let blanks = " ".repeat(width - title.len());
                lines.push(format!("{}{blanks}  {}", bold(title, screen.styled), fact.human(screen.zone)));
            }
        }
    }
    lines
}
