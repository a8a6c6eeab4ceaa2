//! Lays out rows as a text table.

use unicode_width::UnicodeWidthStr;

use super::{Screen, bold};
use crate::admin::record::{Cell, Listing};

/// Blanks between columns.
const GAP: &str = "  ";
/// The maximum width that a column is padded to. A longer value overflows its column.
const WIDTH_MAX: usize = 60;

pub fn lines(listing: &Listing, Screen { zone, styled, .. }: Screen) -> Vec<String> {
    if listing.rows.is_empty() {
        return if listing.empty.is_empty() { Vec::new() } else { vec![listing.empty.to_owned()] };
    }
    let shown: Vec<usize> = (0..listing.columns.len()).filter(|at| !listing.columns[*at].title.is_empty()).collect();
    let texts: Vec<Vec<String>> =
        listing.rows.iter().map(|row| shown.iter().map(|at| row[*at].human(zone)).collect()).collect();
    let right: Vec<bool> = shown
        .iter()
        .map(|at| {
            listing.rows.iter().all(|row| row[*at].is_number() || row[*at] == Cell::None)
                && listing.rows.iter().any(|row| row[*at].is_number())
        })
        .collect();
    let widths: Vec<usize> = (0..shown.len())
        .map(|at| {
            let widest = texts.iter().map(|row| row[at].width()).max().unwrap_or(0);
            widest.min(WIDTH_MAX).max(listing.columns[shown[at]].title.width())
        })
        .collect();
    let line = |cells: &mut dyn Iterator<Item = &str>| {
        let mut line = String::new();
        for (at, cell) in cells.enumerate() {
            let blanks = " ".repeat(widths[at].saturating_sub(cell.width()));
            let (before, behind) = if right[at] { (blanks.as_str(), "") } else { ("", blanks.as_str()) };
            line.extend([before, cell, behind, GAP]);
        }
        line.trim_end().to_owned()
    };
    let head = line(&mut shown.iter().map(|at| listing.columns[*at].title));
    let body = texts.iter().map(|row| line(&mut row.iter().map(String::as_str)));
    std::iter::once(bold(&head, styled)).chain(body).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::record;

    record! {
        Lag, "nothing";
        topic: &'static str, "TOPIC";
        lag: i64, "LAG";
        hidden: Option<bool>, "";
    }

    #[test]
    fn numbers_stand_at_the_right_and_texts_at_the_left() {
        let table = |rows: Vec<Lag>| lines(&rows.into(), Screen { styled: false, ..Screen::new() });
        assert_eq!(table(Vec::new()), ["nothing"]);
        let rows =
            vec![Lag { topic: "Orders", lag: 7, hidden: None }, Lag { topic: "a", lag: 1234, hidden: Some(true) }];
        assert_eq!(table(rows), ["TOPIC    LAG", "Orders     7", "a       1234"]);
    }

    #[test]
    fn a_chinese_character_takes_two_columns() {
        let rows = vec![Lag { topic: "订单表", lag: 7, hidden: None }, Lag { topic: "a", lag: 12, hidden: None }];
        let table = lines(&rows.into(), Screen { styled: false, ..Screen::new() });
        assert_eq!(table, ["TOPIC   LAG", "订单表    7", "a        12"]);
    }
}
