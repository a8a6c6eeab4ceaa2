//! Small clients for scenarios: they speak the wire format over the simulated network and record what they did and saw.
//!
//! They are written from the protocol's description and share only the header codec with the product.

mod asker;
mod consumer;
mod member;
pub(crate) mod peer;
mod producer;
mod remote;
pub mod requests;
mod routes;
pub(crate) mod sdk;
pub(crate) mod stubborn;

pub use asker::Asker;
pub use consumer::Consumer;
pub(crate) use consumer::{SUBSCRIPTION, pull};
pub use member::{LOCK_TRUST, Member};
pub use producer::Producer;
pub use remote::Remote;
pub(crate) use routes::CALL_LIMIT;
pub use routes::{ClientError, Routes};
