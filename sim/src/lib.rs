//! Deterministic simulation of metaq. A seed determines a whole run with its faults, so every run can be replayed.
//!
//! The modules, in reading order:
//!
//! - A [`plan`] describes a run as data. [`draft`] builds a plan from a seed, for one of the [`scenarios`].
//! - [`stage`] executes a plan: a [`cluster`] and a [`workload`] in a simulated [`world`], which consists of [`agenda`]
//!   (timers), [`net`], [`disk`] and [`clock`]. [`faults`] strike at fixed times or on [`triggers`].
//! - [`history`] records what clients did and saw, and [`checkers`] verify it. [`inspect`] examines the machines.
//! - [`runner`] runs one plan. A [`campaign`] runs many, each in a child process ([`children`]). [`determinism`] runs each
//!   twice, to check determinism.
//! - [`shrink`], [`why`] and [`show`] help to explain a failure.
//! - [`selection`] picks the runs that the tests execute.

pub mod agenda;
pub mod bounds;
mod bucket;
pub mod campaign;
pub mod canaries;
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
mod settings;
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
#[path = "../../tests/forms.rs"]
mod forms;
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

pub use metaq::audit::{checkers, model};

// Released names of two modules.
#[doc(hidden)]
pub use crate::{children as sweep, determinism as audit};
