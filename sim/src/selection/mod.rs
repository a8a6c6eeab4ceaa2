//! Selects the runs that the tests make, by what each finds for its CPU time.
//!
//! [`measure`] makes the candidate runs, [`select`] picks among them, and the [`List`] is kept in `runs.txt`.

mod list;
mod measure;
mod select;
mod summary;

pub use list::{List, Run, Tier};
pub use measure::{measure, Measured};
pub use select::select;
pub use summary::summary;
