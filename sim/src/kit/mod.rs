//! Code that scenarios and workloads share. Each folder of scenarios (a *subject*) imports from here, and never from
//! another folder.

pub(crate) mod calls;
pub mod changes;
pub(crate) mod draws;
pub(crate) mod exact;
pub(crate) mod hosts;
pub(crate) mod library;
pub(crate) mod lone_broker;
pub(crate) mod operator;
pub(crate) mod pipe;
pub(crate) mod presets;
pub(crate) mod promises;
pub(crate) mod replication;
pub(crate) mod lite;
pub(crate) mod script;
pub(crate) mod tables;
pub(crate) mod transactions;
pub(crate) mod users;

#[cfg(test)]
mod tests;
