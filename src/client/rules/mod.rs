//! The client's decisions, without I/O: queue allocation, routes, retries, batching and start offsets. Callers pass the
//! time in.

pub mod accumulator;
pub mod allocation;
pub mod backoff;
pub mod choice;
pub mod latency;
pub mod md5;
pub mod process_queue;
pub mod ranges;
pub mod retry;
pub mod route;
pub mod memberships;
pub mod start;
