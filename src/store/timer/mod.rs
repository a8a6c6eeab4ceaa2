//! The timer log: the timer's state, as an append-only sequence of small entries called *units*.
//!
//! It derives from the commit log, which holds both the waiting records and their delivered copies. So any prefix that
//! survives a crash is enough. The timer resumes reading its topic where the units end, and scans the commit log for
//! deliveries that they lack.

mod files;
mod scan;
mod unit;

use std::io;

#[cfg(feature = "internals")]
pub use files::FILE_SIZE;
pub use files::TimerLog;
pub use scan::LogScan;
pub use unit::{Pending, PendingKind, TimerCheckpoint, UNIT_SIZE, Unit, UnitPosition};

/// An append-only sequence of timer entries (*units*). Old entries are deleted from its start, a whole file at a time.
pub trait UnitLog {
    /// The position of the oldest remaining entry.
    fn begin(&self) -> UnitPosition;

    /// The position after the last entry.
    fn end(&self) -> UnitPosition;

    /// The size of a file in bytes. Each file begins at a multiple of it.
    fn file_size(&self) -> u64;

    /// Reads the entry at `at`, or returns `None` if there is no valid one.
    fn read(&mut self, at: UnitPosition) -> io::Result<Option<Unit>>;

    /// Calls `visit` for each entry from the first on, until it returns `false`.
    ///
    /// # Errors
    /// I/O errors, and those of `visit`.
    fn walk(&mut self, visit: &mut dyn FnMut(UnitPosition, &Unit) -> io::Result<bool>) -> io::Result<()>;

    /// Appends an entry in memory, and returns its position. It is readable at once, and reaches the file with the next
    /// [`UnitLog::write`].
    fn append(&mut self, unit: &Unit) -> UnitPosition;

    /// Writes the appended entries to the files. After an error, the next call retries.
    fn write(&mut self) -> io::Result<()>;

    /// Deletes the first file, unless it is the only one.
    fn delete_first_file(&mut self) -> io::Result<()>;
}
