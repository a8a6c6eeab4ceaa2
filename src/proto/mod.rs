//! Encodes and decodes RocketMQ's wire and record formats. Nothing here does I/O.

pub(crate) mod addresses;
pub(crate) mod allocation;
pub mod body;
#[doc(hidden)]
pub mod controller;
#[cfg_attr(
    not(all(feature = "client", feature = "operations")),
    allow(dead_code, reason = "some items serve only the command line")
)]
pub(crate) mod error_texts;
pub mod filter;
pub(crate) mod foreign;
#[doc(hidden)]
pub mod grpc;
pub mod ha;
#[cfg_attr(not(feature = "operations"), allow(dead_code, reason = "some items serve only the command line"))]
pub(crate) mod key_pause;
pub(crate) mod key_queues;
pub mod marks;
pub mod message;
pub mod pages;
pub(crate) mod proxy;
pub mod remoting;
pub(crate) mod roster;
#[cfg_attr(not(feature = "operations"), allow(dead_code, reason = "only that feature runs a standby"))]
pub(crate) mod standby;
pub(crate) mod tier;
mod units;
mod words;

pub use units::{PhysicalOffset, QueueOffset};
