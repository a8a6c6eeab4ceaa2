//! The gRPC port, for the SDKs of RocketMQ 5.
//!
//! A connection is one task that polls `h2` and all of its calls. A call is decoded, checked and passed to an operation if
//! this broker is the master of its queues. Otherwise it is forwarded to that master as a remoting request, signed with the
//! caller's own credentials.

mod acks;
mod avoided;
mod calls;
mod client;
mod connection;
mod detours;
mod exchange;
mod group_start;
mod keys;
mod links;
mod listener;
mod lite;
mod members;
mod places;
mod receive;
mod relays;
mod renewal;
mod routes;
mod send;
mod status;
mod strangers;
mod targets;
mod telemetry;
mod transactions;

pub(crate) use client::Clients;
pub(crate) use listener::GrpcPort;
