//! Deterministic simulation of metaq: one number fixes a whole run with its faults, and gives the same run again.
//!
//! Reading order: [`plan`] is a run as data, [`draft`] makes one of a seed for one of the [`scenarios`], [`stage`] plays
//! it: a [`cluster`] and a [`workload`] in a [`world`] of [`agenda`] (time), [`net`], [`disk`] and [`clock`], with
//! [`faults`] at their times or [`triggers`]. [`history`] records what clients did and saw, [`checkers`] judge it, [`inspect`] looks at
//! the machines. [`runner`] runs one plan, a [`campaign`] many, each in a process of its own ([`sweep`]), [`audit`] each one twice;
//! [`shrink`], [`why`] and [`show`] explain a failure. [`selection`] picks the runs that the tests make.

pub mod agenda;
pub mod audit;
mod bucket;
pub mod campaign;
pub mod canaries;
pub mod client;
pub mod clock;
pub mod cluster;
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
pub mod store_process;
pub mod sweep;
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
pub mod triggers;
pub mod why;
pub mod workload;
pub mod world;

pub use metaq::audit::{checkers, model};
