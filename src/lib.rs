//! metaq is a message broker that speaks RocketMQ's protocols. This crate has its client library, which also works with
//! Apache RocketMQ, and a cluster that you can embed in tests.
//!
//! - [`client`] has producers, push and pull consumers, transactions and administration. Start at [`client::Client`].
//! - [`Embedded`] runs a NameServer and a broker inside your process.
//! - `simulation` runs your service and a cluster under seeded faults, in a test. It needs the feature `simulation`.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use metaq::client::{Client, Message};
//!
//! let data = tempfile::tempdir()?;
//! // The last argument holds broker.conf settings. This one allows sends on a nearly full disk.
//! let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
//! let client = Client::new(cluster.nameserver())?;
//! client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
//! client.close().await;
//! cluster.stop().await?;
//! # Ok(())
//! # }
//! ```
//!
//! With `default-features = false, features = ["client"]` the crate is the client alone. The feature `embedded` adds
//! [`Embedded`], still without the command line.
//!
//! Everything else is private. To read the servers, start with DESIGN.md in the repository, then `src/actors/mod.rs`.

// Only the product's own build can tell that an item is unused: every other one lacks some of its callers.
#![cfg_attr(not(feature = "tokio"), allow(dead_code, unused_imports, unused_macros))]

// The modules are in layers: each uses only those above it. tests/tidy.rs checks that. The feature `internals` opens
// some of them to the simulator, the tests, the benchmarks and the fuzz targets.
mod maps;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod env;
#[cfg(not(feature = "internals"))]
mod env;
#[cfg(feature = "sim")]
#[doc(hidden)]
pub mod disk_model;
#[cfg(all(feature = "simulation", not(feature = "sim")))]
mod disk_model;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod proto;
#[cfg(not(feature = "internals"))]
mod proto;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod files;
#[cfg(not(feature = "internals"))]
mod files;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod config;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod config;
#[cfg(feature = "servers")]
mod access;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod store;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod store;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod nameserver;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod nameserver;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod controller;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod controller;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod broker;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod broker;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod ha;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod ha;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod net;
#[cfg(not(feature = "internals"))]
mod net;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod actors;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod actors;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod ops;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod ops;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod frontend;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod frontend;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
pub mod server;
#[cfg(all(feature = "servers", not(feature = "internals")))]
mod server;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod audit;
#[cfg(not(feature = "internals"))]
mod audit;
#[warn(missing_docs, missing_debug_implementations)]
pub mod client;
#[cfg(feature = "simulation")]
#[warn(missing_docs, missing_debug_implementations)]
pub mod simulation;
#[cfg(feature = "operations")]
mod admin;
#[cfg(feature = "tokio")]
mod http;
#[cfg(feature = "tokio")]
mod cli;
#[cfg(any(test, fuzzing))]
#[cfg(feature = "tokio")]
pub mod fuzzing;
mod sync;

#[cfg(feature = "sim")]
#[doc(hidden)]
pub use admin::simulated;
#[cfg(feature = "tokio")]
#[doc(hidden)]
pub use cli::main;
#[cfg(feature = "embedded")]
pub use server::Embedded;
