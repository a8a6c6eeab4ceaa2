//! Deterministic simulation of metaq. A seed determines a whole run with its faults, so every run can be replayed.
//!
//! The modules are in layers. Each uses only its own layer and those before it, which `tests/tidy.rs` checks.
//!
//! 1. **World.** A [`world`] of machines consists of [`agenda`] (timers), [`clock`], [`net`], [`disk`] and a bucket,
//!    and draws from [`random`] streams. It records a [`trace`], the clients' [`history`] and coverage [`marks`].
//!    [`well_known`], [`payload`], [`commit_log`], [`security`] and [`thresholds`] say what is on its machines.
//! 2. **Faults.** [`faults`] strike at fixed times or on [`triggers`]. [`rot`] corrupts records.
//! 3. **Plans.** A [`plan`] describes a run as data, with its [`settings`] and [`interruptions`].
//! 4. **Clients.** A [`client`] speaks the wire format, and records what it did and saw.
//! 5. **Checkers.** A [`cluster`] runs the servers with their checkers attached, such as each disk's ledger. [`routes`]
//!    and [`replicas`] watch it, and [`bounds`] limit its recovery. At the end, [`judge`] applies the product's
//!    [`checkers`] to the history, and [`inspect`] examines the machines.
//! 6. **Runs.** [`draft`] builds a plan from a seed, for one of the [`scenarios`]. [`stage`] executes it, with each
//!    [`workload`]. Scenarios share the [`kit`], and those of the store alone use a [`store_process`].
//! 7. **Tools.** [`runner`] runs one plan. A [`campaign`] runs many, in child processes ([`children`]), and
//!    [`determinism`] runs each twice. [`report`], [`transcript`], [`shrink`], [`why`] and [`show`] explain a failure.
//!    [`canaries`] hunts the planted bugs, and [`selection`] picks the runs that the tests execute.

pub mod agenda;
pub mod bounds;
mod bucket;
pub mod campaign;
pub mod canaries;
pub mod checkers;
pub mod children;
pub mod client;
pub mod clock;
pub mod cluster;
pub mod commit_log;
pub mod determinism;
pub mod disk;
pub mod draft;
mod exemptions;
pub mod faults;
pub mod files;
pub mod history;
pub mod inspect;
pub mod interruptions;
pub mod judge;
pub mod kit;
mod ledger;
mod logs;
mod manual;
pub mod marks;
pub mod model;
pub mod net;
mod pairs;
pub mod payload;
pub mod plan;
pub mod random;
pub mod reach;
pub mod replicas;
pub mod report;
pub mod rot;
pub mod routes;
pub mod runner;
pub mod scenarios;
pub mod security;
pub mod selection;
pub mod settings;
pub mod show;
pub mod shrink;
mod small_store;
pub mod stage;
mod standby;
pub mod store_process;
#[cfg(test)]
mod contract;
#[cfg(test)]
mod crash_images;
#[cfg(test)]
mod large_writes;
#[cfg(test)]
mod testing;
pub mod thresholds;
pub mod trace;
pub mod transcript;
pub mod triggers;
pub mod well_known;
pub mod why;
pub mod workload;
pub mod world;
