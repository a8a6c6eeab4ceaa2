//! The NameServer's rules: brokers register their topics, and clients ask for routes.
//!
//! NameServers do not share routes. Each starts empty, learns from the registrations that every broker sends to all of
//! them, and expires brokers whose heartbeats stop. Only the KV config is saved.
//!
//! [`NameServer`] handles requests, with [`RouteTable`] (brokers and topics) and [`KvConfig`]. None of them does I/O:
//! time comes in as an argument, and work goes out as [`Effect`]s, which `NameServerActor` applies.

mod brokers;
mod client_sides;
mod departed;
mod failover;
mod key_lists;
mod kv;
mod names;
mod outside;
mod registration;
mod requests;
mod routes;
mod server;
mod service_addresses;
mod shedding;
mod template;
mod topics;
mod unrouted;
mod views;

use crate::env::ConnectionId;

pub use brokers::{MASTER_ID, MinBrokerChange};
pub(crate) use client_sides::{ClientSides, Sighting};
pub use kv::KvConfig;
pub(crate) use outside::Side;
pub use registration::{Master, Registration};
pub use routes::RouteTable;
pub use server::NameServer;
pub(crate) use shedding::{Freshness, Shedding};
pub(crate) use template::ManagedGroup;
#[cfg(feature = "internals")]
pub use {
    kv::{KvTable, ORDER_TOPIC_CONFIG},
    registration::Registered,
    requests::body_checksum,
    topics::Queues,
};

/// I/O that the caller must perform, before it sends the response to the request that caused it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Write this config to `kvConfigPath`, atomically. It takes effect when [`NameServer::kv_saved`] is called.
    SaveKvConfig(KvConfig),
    /// Write these keys with their values to `configStorePath`, atomically.
    SaveSettings(Vec<(String, String)>),
    /// Close a connection whose broker was silent for too long.
    Close(ConnectionId),
    /// Send NOTIFY_MIN_BROKER_ID_CHANGE, one-way, to the broker on this connection.
    NotifyMinBroker {
        /// The broker's connection.
        connection: ConnectionId,
        /// The change to announce.
        change: MinBrokerChange,
    },
}
