//! metaq is a message broker that speaks RocketMQ's protocols. This crate has its client library, which also works with
//! Apache RocketMQ, and a cluster that you can embed in tests.
//!
//! - [`client`] has producers, push and pull consumers, transactions and administration. Start at [`client::Client`].
//! - [`Embedded`] runs a NameServer and a broker inside your process.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use metaq::client::{Client, Message};
//!
//! let (env, data) = (metaq::env::real::env(), tempfile::tempdir()?);
//! // The last argument holds broker.conf settings. This one allows sends on a nearly full disk.
//! let cluster = metaq::Embedded::start(&env, data.path(), "diskSpaceEnoughBytes=1").await?;
//! let client = Client::new(&env, cluster.nameserver())?;
//! client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
//! client.close().await;
//! cluster.stop().await?;
//! # Ok(())
//! # }
//! ```
//!
//! With `default-features = false, features = ["client"]` the crate leaves out the command line.
//!
//! The supporting modules are:
//!
//! - [`mod@env`]: the clock, network, disk and randomness that clients and servers run on, real or simulated.
//! - [`config`]: the settings of brokers and NameServers, under RocketMQ's keys.
//! - [`proto`]: RocketMQ's wire and record formats.
//! - [`audit`]: checks recorded client histories against the delivery guarantees.
//!
//! The servers' internals are hidden from this documentation. To read them, start with DESIGN.md in the repository,
//! then `src/actors/mod.rs`.

// The modules are in layers: each uses only those above it. tests/tidy.rs checks that.
mod maps;
#[warn(missing_docs)]
pub mod env;
pub mod proto;
#[cfg_attr(not(feature = "tokio"), allow(dead_code, reason = "some private items serve only the command line"))]
#[warn(missing_docs)]
pub mod config;
#[cfg_attr(not(feature = "tokio"), allow(dead_code, unused_imports, reason = "some items serve only the command line"))]
mod access;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod nameserver;
#[doc(hidden)]
pub mod controller;
#[doc(hidden)]
pub mod broker;
#[doc(hidden)]
pub mod ha;
mod net;
#[doc(hidden)]
pub mod actors;
mod ops;
mod frontend;
mod server;
pub mod audit;
#[cfg_attr(
    not(feature = "tokio"),
    allow(dead_code, unused_imports, reason = "some private items serve only the command line")
)]
#[warn(missing_docs)]
pub mod client;
#[cfg(feature = "operations")]
#[cfg_attr(
    not(feature = "tokio"),
    allow(dead_code, unused_imports, reason = "the simulator runs only some operations")
)]
mod admin;
#[cfg(feature = "tokio")]
mod http;
#[cfg(feature = "tokio")]
#[doc(hidden)]
pub mod cli;
mod compat;
#[cfg(any(test, fuzzing))]
#[cfg(feature = "tokio")]
pub mod fuzzing;
mod sync;

#[cfg(feature = "sim")]
#[doc(hidden)]
pub use admin::simulated;
pub use server::Embedded;
#[cfg(feature = "sim")]
#[doc(hidden)]
pub use server::HealthProbe;
#[doc(hidden)]
pub use server::PopProbe;
#[cfg(feature = "sim")]
#[doc(hidden)]
pub use server::restore::{Backups, FoundBackup};
#[cfg(feature = "sim")]
#[doc(hidden)]
pub use server::{
    node::{StoresOpening, start_nameserver},
    recovery::{FoundStore, Recovery},
    standby::{SettingsOf, Standby, StandbyFailure, StandbySetup},
};
