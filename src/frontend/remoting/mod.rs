//! RocketMQ's remoting protocol.

mod connections;
pub(crate) mod errors;
pub(crate) mod handlers;
mod health;
mod pull;
mod send;
pub(crate) mod service;

pub(super) use connections::Connections;
