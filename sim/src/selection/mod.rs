//! Selects the runs that the tests make, by what each finds for its CPU time.
//!
//! [`measure`] makes the candidate runs, [`select`] picks among them, and the [`List`] is kept in `runs.txt`.
//! [`Reach`] says what reaches each mark, and is kept in `marks.txt`.

mod list;
mod measure;
mod reach;
mod select;
mod summary;

pub use list::{List, Run, Tier};
pub use measure::{measure, measure_for_marks, Measured};
pub use reach::{Reach, SEEDS_FOR_A_MARK};
pub use select::select;
pub use summary::summary;
