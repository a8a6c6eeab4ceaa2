//! All integration tests in one binary: it links once.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "tests look at the real world to check what the product did to it"
)]

mod admin;
mod any_bytes;
#[cfg(feature = "tokio")]
mod audit;
mod bodies;
#[cfg(feature = "tokio")]
mod cli;
#[cfg(feature = "tokio")]
mod client;
#[cfg(feature = "tokio")]
mod cluster;
mod config_files;
#[cfg(feature = "tokio")]
mod disk_space;
#[cfg(feature = "tokio")]
mod failover;
#[cfg(feature = "tokio")]
mod grpc;
mod ha_frames;
#[cfg(feature = "tokio")]
mod http;
mod index;
mod index_bytes;
mod manual;
mod mem_disk;
mod message;
mod nameserver;
#[cfg(feature = "tokio")]
mod pop;
mod rehearsal;
#[cfg(feature = "tokio")]
mod released;
#[cfg(feature = "tokio")]
mod released_unfinished;
mod rules;
#[cfg(feature = "tokio")]
mod security;
#[cfg(feature = "tokio")]
mod server;
mod store;
mod store_check;
#[cfg(feature = "tokio")]
mod support;
#[path = "../tidy.rs"]
mod tidy;
#[cfg(feature = "tokio")]
mod tier;
mod translation;
mod vectors;
mod wire;
