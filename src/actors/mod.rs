//! The actors: thin ractor shells that carry out what the rules decide. DESIGN.md draws their messages.
//!
//! | actor | where | job |
//! | --- | --- | --- |
//! | `NameServerActor` | `nameserver` | keeps the routes |
//! | `ControllerActor` | `controller` | hears the brokers' heartbeats, and proposes elections to Raft |
//! | `Broker` | `broker::role` | owns the role, and supervises every other actor of a broker |
//! | `FailoverAgent` | `broker::failover_agent` | makes a broker what the controllers have decided |
//! | `Replica` | `ha` | copies the master's log at a slave |
//! | `TransactionChecker` | `broker::transaction_checker` | stores commits and rollbacks, sends back-checks |
//! | `RebalanceActor` | `client::consumer` | gives a consumer its share of the queues |
//! | `LogWriterActor` | `log_writer` | assigns offsets, writes the commit log, runs group commit |
//! | `HaMaster` | `ha` | serves the log to slaves |
//! | `LogMaintenance` | `log_maintenance` | builds the index, deletes expired segments |
//! | `MetadataFlusher` | `broker::metadata_flusher` | applies the tables' effects, saves config files |
//! | `Registrar` | `broker::registration` | registers with the NameServers |
//! | `DelayActor` | `broker::delayed` | delivers the delay levels |
//! | `TimerActor` | `broker::timed` | delivers messages that have a delivery time |
//! | `MetadataSync` | `broker::slave_sync` | copies the master's tables at a slave |
//! | `PromotionActor` | `broker::role::promotion` | runs the slow steps of a promotion |
//! | `LogRepair` | `broker::log_repair` | repairs corrupt records from other brokers |
//! | `ListenerActor` | `crate::net` | accepts connections; each session is a plain task |

pub(crate) mod address;
pub mod broker;
mod by_name;
pub mod controller;
pub mod failover;
pub mod ha;
mod locking;
pub(crate) mod log_maintenance;
pub mod log_writer;
pub mod nameserver;
pub(crate) mod offloaded;
pub(crate) mod overrides;
pub(crate) mod published;
pub(crate) mod security;
pub mod settings_file;
pub(crate) mod state;

pub use crate::compat::actors::*;
