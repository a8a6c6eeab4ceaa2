//! Small files that servers and clients both keep: how one is saved, and the format of those that are not RocketMQ's.

pub(crate) mod ballast;
pub mod config_file;
pub mod snapshot;
