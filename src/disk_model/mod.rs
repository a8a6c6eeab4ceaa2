//! Files and directories in memory, both as a process sees them and as the device has them, and what a power cut leaves
//! of the difference. The disks of the simulator in `sim/` and of `metaq::simulation` are built on it.
#![cfg_attr(not(feature = "sim"), allow(dead_code, unused_imports, reason = "only `sim/` has disks that fail"))]

mod crash;
mod inode;
mod pages;
mod tree;

pub use crash::{Choose, Style};
pub use inode::{Inode, Landing};
pub use pages::{PAGE, Pages, SECTOR, pages};
pub use tree::{Entry, FileRef, Tree};
