//! Selects the runs that the tests execute, by how much each detects per CPU time.
//!
//! [`measure`] executes the candidate runs, and [`select`] picks among them by the mutants that they kill ([`Kills`]).
//! The resulting [`List`] is stored in `runs.txt`. [`Reach`] lists which scenario or test reaches each coverage mark,
//! and is stored in `marks.txt`.

mod kills;
mod list;
mod measure;
mod reach;
mod select;
mod summary;

use anyhow::Context;

pub use kills::Kills;
pub use list::{List, Run, Tier};
pub use measure::{Measured, measure, measure_for_kills, measure_for_marks};
pub use reach::{Reach, SEEDS_FOR_A_MARK};
pub use select::select;
pub use summary::summary;

/// Parses each line of a list that is neither empty nor a comment. An error names its line.
fn rows<T, C: FromIterator<T>>(text: &str, parse: fn(&str) -> anyhow::Result<T>) -> anyhow::Result<C> {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
    let rows = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    rows.map(|(line, number)| parse(line).with_context(|| format!("line {number}"))).collect()
}
