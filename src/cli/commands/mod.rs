//! One module for each command. A module parses the arguments, calls an operation of `admin`, and prints the result.

pub mod acl;
pub mod audit;
pub mod broker;
pub mod cluster;
pub mod context;
pub mod dlq;
pub mod generate;
pub mod group;
pub mod message;
pub mod offset;
pub mod ready;
pub mod send;
pub mod standby;
pub mod store;
pub mod tail;
pub mod tier;
pub mod topic;
pub mod txn;
pub mod user;
