//! The HTTP port of real processes.

mod api;
mod guards;
mod openapi;
mod probes;
mod reading;
mod released;
mod safety;
