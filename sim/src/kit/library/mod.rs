//! Producers and group members that run the client library.

pub(crate) mod converge;
pub(crate) mod members;
pub(crate) mod producers;
