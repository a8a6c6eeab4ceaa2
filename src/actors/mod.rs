//! The actors: thin ractor shells that carry out what the rules decide. DESIGN.md lists them, and draws their messages.

pub(crate) mod address;
pub mod broker;
mod by_name;
pub mod controller;
pub mod failover;
pub mod ha;
mod locking;
pub(crate) mod log_maintenance;
pub mod log_writer;
pub mod nameserver;
pub(crate) mod offloaded;
pub(crate) mod overrides;
pub(crate) mod published;
pub(crate) mod security;
pub mod settings_file;
pub(crate) mod state;

pub use crate::compat::actors::*;
