//! What a start makes of a store's folder, on a disk in memory.

mod disk;
mod faults;
mod folder;
mod index;
mod log;
mod old_ends;
mod queue_table;
mod refusals;

use super::support;
