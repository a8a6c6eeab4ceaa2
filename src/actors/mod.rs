//! The ractor actors. They carry out the decisions of the I/O-free modules (the rules), and decide the order of their
//! own I/O. DESIGN.md draws their messages.
//!
//! Five actors do the system's main jobs. Paths are relative to `src/`.
//!
//! | actor | path | job |
//! | --- | --- | --- |
//! | `NameServerActor` | `actors/nameserver/` | keeps the registered brokers, the routes and the KV config |
//! | `Broker` | `actors/broker/role/` | owns the role (master, slave or fenced), and supervises a broker's actors |
//! | `Replica` | `actors/ha/replica.rs` | at a slave, replicates the master's commit log |
//! | `TransactionChecker` | `actors/broker/transaction_checker/` | stores commits and rollbacks, sends back-checks |
//! | `RebalanceActor` | `client/consumer/rebalance.rs` | in the client library, assigns a consumer its queues |
//!
//! The others support them:
//!
//! | actor | path | job |
//! | --- | --- | --- |
//! | `ListenerActor` | `net/listener.rs` | accepts connections, and starts their sessions |
//! | `LogWriterActor` | `actors/log_writer/` | assigns offsets, appends to the commit log, runs group commit |
//! | `LogMaintenance` | `actors/log_maintenance.rs` | builds the key index, and deletes expired segments |
//! | `LogRepair` | `actors/broker/log_repair.rs` | repairs corrupt records from other replicas |
//! | `HaMaster` | `actors/ha/master.rs` | at a master, streams the commit log to the slaves |
//! | `MetadataSync` | `actors/broker/slave_sync/` | at a slave, copies the master's topics, groups and offsets |
//! | `MetadataFlusher` | `actors/broker/metadata_flusher/` | saves topics, groups and offsets, and notifies consumers |
//! | `Registrar` | `actors/broker/registration/` | registers the broker with every NameServer |
//! | `ControllerActor` | `actors/controller/actor.rs` | with failover, elects masters; runs in a NameServer |
//! | `FailoverAgent` | `actors/broker/failover_agent/` | with failover, acts on the controllers' decisions |
//! | `PromotionActor` | `actors/broker/role/promotion.rs` | runs the slow steps of a slave's promotion |
//! | `DelayActor` | `actors/broker/delayed/` | delivers the messages of the delay levels |
//! | `TimerActor` | `actors/broker/timed/` | delivers timed messages |
//! | `PopJournal` | `actors/broker/pop_journal/` | stores and replays the state of POP consumers |
//! | `NeighboursActor` | `frontend/neighbours/` | at a master, catches up with the other replica groups |
//! | `TierActor` | `actors/broker/tier/` | uploads the log to object storage, and keeps the catalog |

pub(crate) mod address;
pub mod broker;
mod by_name;
pub mod controller;
pub mod failover;
pub mod ha;
pub(crate) mod log_maintenance;
pub mod log_writer;
pub mod nameserver;
pub(crate) mod offloaded;
pub(crate) mod overrides;
pub mod saved;
pub(crate) mod security;
pub mod settings_file;
pub(crate) mod state;
