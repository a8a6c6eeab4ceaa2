//! The state that a broker's sessions and actors share, in five parts. Code takes only the parts that it needs.
//!
//! | part | holds |
//! | --- | --- |
//! | [`Node`] | `Env`, addresses, settings, the role (read only), users, statistics, byte budgets, connections to the NameServers |
//! | [`Log`] | the store, its writer, and the threads for reads from the device |
//! | [`Tables`] | topics, groups, clients, locks, offsets, POP ledgers and delay progress, and the actor that applies their effects |
//! | [`Peers`] | the connected clients, for requests that the broker sends to them |
//! | [`Replication`] | the state of replication, and the replica group |
//!
//! Each part is shared through an `Arc`. No lock is held across an await.
//!
//! Sessions and the log writer share a thread, so no periodic job there may walk a table. Registrations and saves carry
//! only changes. Another thread encodes a large table, and takes its lock for a few rows at a time.

mod accounts;
mod unread;
mod unread_lite;
mod change_record;
mod cold_reads;
mod flusher;
mod last_hour;
mod ledgers;
pub(crate) mod lite;
mod lite_losses;
mod log;
mod long_polls;
mod nameservers;
mod neighbours;
mod node;
pub(crate) mod options;
mod peers;
mod queue_cache;
pub(crate) mod receive_lines;
mod replica_group;
mod replication;
mod settings;
mod shared_offsets;
mod tables;
mod throttles;
pub(crate) mod tier;

pub use super::saved::Saved;
pub(crate) use cold_reads::Lane;
pub(crate) use flusher::{Done, FlusherHandle, NotApplied};
pub use flusher::{FlusherMessage, SettingsError};
pub(crate) use ledgers::{DeadLetter, Gathered, JournalMessage, Ledgers};
pub use log::store_failure;
pub(crate) use log::{Log, sent_lately};
pub(crate) use long_polls::LongPolls;
pub(crate) use nameservers::NameServers;
pub(crate) use neighbours::{Elsewhere, Neighbours, NeighboursMessage, RoundWaiter};
pub(crate) use node::{Node, NodeArguments, Protection, as_written};
pub(crate) use peers::{BackCheck, Displacement, FrontEnd, Peers};
pub use queue_cache::{QueueCache, QueueHandles};
pub use replica_group::KnownGroup;
pub(crate) use replication::Replication;
pub(crate) use settings::Settings;
pub(crate) use shared_offsets::SharedOffsets;
pub(crate) use tables::{LoadedTables, Tables};
pub(crate) use throttles::{Place, Portion, Throttles};
pub(crate) use unread_lite::UnreadLite;

#[cfg(test)]
mod tests;
