//! The ext fields of requests and their answers, one type each. A type is named after its request code; requests that
//! are not here carry no fields.
//!
//! `decode` picks the fields out of [`Head::ext`](super::Head); where something required is missing or no number, its
//! error becomes the answer. An optional text that is empty counts as absent, because a binary header cannot tell them
//! apart and C++ clients do not try to.

mod access;
mod administration;
mod clients;
mod common;
mod fields;
mod groups;
mod messages;
mod nameserver;
mod offsets;
mod popping;
mod pulling;
mod reports;
mod sending;
mod slaves;
mod statistics;

pub(crate) use access::*;
pub use administration::*;
pub use clients::*;
pub use common::*;
pub use groups::*;
pub use messages::*;
pub use nameserver::*;
pub use offsets::*;
pub(crate) use popping::*;
pub use pulling::*;
pub(crate) use reports::*;
pub use sending::*;
pub use slaves::*;
pub use statistics::*;
