//! A whole broker over real TCP. Names with RTY, DLY, IDX, OFF, WIR and RES are cases of field faults.

mod apache_masters;
mod assignment;
mod bad_input;
mod deduplication;
mod delay_progress;
mod delivery;
mod filters;
mod inventory;
mod locks;
mod lookups;
mod refusals;
mod relays;
mod replication;
pub mod replies;
mod resets;
mod retries;
mod routes;
mod saves;
mod settings;
mod slaves;
mod split_batches;
mod threads;
mod timers;
pub mod transactions;
mod wire;
