//! How long segments of the commit log stay, and when a full disk stops writes: rules only, no I/O.
//!
//! [`RetentionPolicy`] holds the settings after their limits were applied, [`DiskGuard`] decides once per pass (every
//! 10 s, `cleanResourceInterval`) from what its caller saw on the disk.

mod guard;
mod owed;
mod parked;
mod policy;

pub use guard::{DeleteReason, DiskGuard, DiskRefusal, Observation, RetentionEffect, Segment, used_percent};
pub(crate) use owed::{Hold, Waiter, blockers, first_kept};
pub(crate) use parked::Parked;
pub use policy::{RetentionPolicy, RetentionSettings, RetentionWarning, local_hour};
