//! The HTTP port of real processes.

mod api;
mod guards;
mod probes;
mod reading;
mod released;
mod safety;
