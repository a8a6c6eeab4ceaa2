//! Encodes and decodes RocketMQ's wire and record formats. Nothing here does I/O.

pub(crate) mod addresses;
pub(crate) mod allocation;
pub mod body;
pub mod controller;
pub(crate) mod error_texts;
pub mod filter;
pub(crate) mod foreign;
#[cfg(feature = "servers")]
pub mod grpc;
#[cfg(feature = "servers")]
pub mod ha;
pub(crate) mod key_pause;
pub(crate) mod key_queues;
pub mod marks;
pub mod message;
pub mod pages;
pub(crate) mod proxy;
pub mod remoting;
pub(crate) mod roster;
pub(crate) mod standby;
pub(crate) mod tier;
mod units;
mod words;

pub use units::{PhysicalOffset, QueueOffset};
