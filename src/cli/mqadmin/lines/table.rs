//! The tables and values of RocketMQ's tool, as Java's `printf` lays them out.

use std::fmt::Display;

use crate::admin::text::{Zone, time_text};
use crate::cli::support::output::say;
use crate::env::Millis;

/// Stands for a missing value, so that a line keeps its number of columns.
pub(super) const UNKNOWN: &str = "N/A";

/// A fixed-width table whose header has been printed.
pub(super) struct Table<const N: usize> {
    gap: &'static str,
    widths: [isize; N],
}

impl<const N: usize> Table<N> {
    /// Prints the header. Each column has its title and its width; a negative width aligns left, as in `printf`.
    pub(super) fn begin(gap: &'static str, columns: [(&str, isize); N]) -> Table<N> {
        let table = Table { gap, widths: columns.map(|(_, width)| width) };
        table.row(columns.each_ref().map(|(title, _)| title as &dyn Display));
        table
    }

    pub(super) fn row(&self, cells: [&dyn Display; N]) {
        let padded = cells.iter().zip(self.widths).map(|(cell, signed)| {
            let width = signed.unsigned_abs();
            if signed < 0 { format!("{cell:<width$}") } else { format!("{cell:>width$}") }
        });
        say!("{}", Vec::from_iter(padded).join(self.gap).trim_end());
    }
}

/// Formats a local time such as `2026-11-30 12:30:05,123`.
pub(super) fn time_with_millis(time: Millis) -> String {
    time_text(time, Zone::LOCAL).replace('.', ",")
}

/// Formats a local time such as `2026-11-30 12:30:05`.
pub(super) fn time_in_seconds(time: Option<Millis>) -> String {
    let text = time.map(|time| time_text(time, Zone::LOCAL));
    text.as_deref().and_then(|text| text.split('.').next()).unwrap_or(UNKNOWN).to_owned()
}

/// Formats pairs as Java prints a map: `{a=1, b=2}`.
pub(super) fn map_text(pairs: impl IntoIterator<Item = (impl Display, impl Display)>) -> String {
    format!("{{{}}}", Vec::from_iter(pairs.into_iter().map(|(key, value)| format!("{key}={value}"))).join(", "))
}

/// Formats items as Java prints a list: `[a, b]`.
pub(super) fn list_text(items: &[String]) -> String {
    format!("[{}]", items.join(", "))
}

pub(super) fn or_null(text: Option<String>) -> String {
    text.unwrap_or_else(|| "null".to_owned())
}
