//! The gRPC protocol of RocketMQ 5's SDKs (`apache.rocketmq.v2.MessagingService`): its messages, their framing, and how they
//! map to stored records.
//!
//! A `oneof` is declared as optional fields, which is the same on the wire. Enums are `i32`, with constants in [`kinds`].

pub(crate) mod authority;
pub mod code;
mod declare;
pub mod frame;
#[cfg(feature = "internals")]
pub mod fuzzing;
pub(crate) mod handles;
pub(crate) mod headers;
pub(crate) mod inbound;
pub mod kinds;
mod messages;
pub(crate) mod outbound;
mod service;

pub use bytes::Bytes;
pub use declare::Weigh;
pub use messages::*;
pub use service::*;
