//! Selects the runs that the tests execute.
//!
//! [`measure`] executes the candidate runs. [`select`] keeps the fixed ones, and adds those that the long tier needs.
//! The resulting [`List`] is stored in `runs.txt`. [`Reach`] lists which scenario or test reaches each coverage mark,
//! and is stored in `marks.txt`.

mod list;
mod measure;
mod reach;
mod select;
mod summary;

pub use list::{List, Run, Tier};
pub use measure::{Measured, measure, measure_fixed, measure_for_marks};
pub use reach::{Reach, SEEDS_FOR_A_MARK};
pub use select::select;
pub use summary::summary;
