//! What scenarios and workloads share. A subject's scenarios import from here, and never from another subject.

pub(crate) mod calls;
pub mod requests;
pub(crate) mod users;
