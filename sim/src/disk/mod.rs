//! The simulated disk: time, faults and traces around the files of `metaq::disk_model`.
//!
//! It behaves like a real disk in these ways, all of which a broker must survive:
//!
//! - Everything written is seen at once by all handles and mappings, and survives the death of the process.
//! - A power cut keeps what was fsynced, and a random part of the rest. Writes reach the device in any order, torn at
//!   512 bytes, with or without the file's length. A kernel crash tears no write.
//! - Directory entries are independent of data until their directory is fsynced, so a rename may survive without the
//!   file's data.
//! - A failed fsync leaves the device without some of the bytes, and the page cache in one of four states
//!   ([`FailedPages`]).
//! - Calls fail, and space, inodes and file descriptors run out.
//! - Fsyncs and allocations take time, now and then long. Pages leave the page cache, and then reads take time too.
//!
//! No broker can survive these faults without a second copy: a device that fakes fsyncs, loses or misdirects writes,
//! corrupts data, or is replaced. [`Atlas`] decides which data they may destroy.
//!
//! Handles of a dead process do nothing.

mod atlas;
mod cache;
mod crash;
mod door;
mod drive;
#[cfg(test)]
mod fault_tests;
mod faults;
mod observer;
mod peek;
#[cfg(test)]
mod tests;

pub use atlas::{Atlas, Content};
pub use cache::Blocked;
pub use crash::Odometer;
pub use door::{SimDisk, disk_of};
pub use drive::{Drive, DriveSettings};
pub use faults::FailedPages;
pub(crate) use faults::Snapshot;
pub use metaq::disk_model::Choose;
pub(crate) use observer::{Observer, Present};
