//! One settings struct per role, with RocketMQ's keys.

mod apache;
pub mod broker;
pub(crate) mod encoding;
pub mod keys;
pub mod nameserver;
pub mod properties;
pub(crate) mod values;
