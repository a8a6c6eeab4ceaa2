//! Thin ractor shells around the rules.

pub(crate) mod address;
pub mod broker;
pub mod ha;
pub(crate) mod log_maintenance;
pub mod log_writer;
pub mod nameserver;
pub(crate) mod overrides;
pub mod settings_file;
pub(crate) mod state;

pub use crate::compat::actors::*;
