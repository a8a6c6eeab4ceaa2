//! The front end for RocketMQ's remoting protocol: decodes a request, calls an operation of `ops`, and encodes the
//! response.

mod connections;
mod gate;
pub(crate) mod handlers;
mod link_probes;
mod owed;
mod paced;
mod pull;
pub(crate) mod relay;
mod reply_links;
pub(crate) mod responses;
mod send;
pub(crate) mod service;
mod stop_notice;
mod store_host;

pub(super) use connections::Connections;
pub(super) use reply_links::ReplyLinks;
