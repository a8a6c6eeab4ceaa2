//! Budgets for files, memory and work.

mod memory;
mod open_files;
mod protocols;
mod support;
mod unpacking;
