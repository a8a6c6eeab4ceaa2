//! What scenarios and workloads share. A subject's scenarios import from here, and never from another subject.

pub mod requests;
