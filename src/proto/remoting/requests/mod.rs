//! The ext fields of requests and their responses, one type each. A type is named after its request code; requests that
//! are not here carry no fields.
//!
//! `decode` reads the fields from [`Head::ext`](super::Head). If a required field is missing or a number is malformed,
//! its error becomes the response. An empty optional string counts as absent, because neither a binary header nor C++
//! clients distinguish the two.

mod access;
mod administration;
mod clients;
mod common;
mod controller;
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
pub(crate) use controller::*;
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
