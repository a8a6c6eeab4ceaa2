//! The tests of the simulator itself, in one binary. `../scenarios.rs` runs the scenarios and kept plans.

mod debugging;
mod promises;
