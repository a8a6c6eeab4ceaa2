//! Checks delivery guarantees, in the style of Jepsen. A *history* records the operations of clients and their results,
//! and *checkers* search it for violations.
//!
//! ```text
//! metaq::client, Recorder ── file ──┐
//! metaq::client, Recorder ── file ──┼─> merge ─> history ─> judge ─> checkers ─> verdict
//! the fault injector      ── file ──┘                ^
//!                                    the simulator ──┘
//! ```
//!
//! The simulator records a history in every run and judges it with these checkers. They need nothing but the history,
//! so they work on real clusters as well. To check a new guarantee, add its events to [`history`] and a checker to
//! [`checkers`], or to the simulator's if no client can record them, with histories that it must reject and histories that it must accept.

pub mod checkers;
pub mod file;
pub mod history;
pub mod judge;
pub mod mark;
pub mod merge;
pub mod report;
