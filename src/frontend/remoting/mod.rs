//! RocketMQ's remoting protocol.

mod connections;
mod gate;
pub(crate) mod handlers;
mod link_probes;
mod owed;
mod paced;
mod pull;
pub(crate) mod relay;
pub(crate) mod responses;
mod send;
pub(crate) mod service;

pub(super) use connections::Connections;
