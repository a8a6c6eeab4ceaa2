//! The handler by which brokers divide the rates of consumer groups among them.

use super::{Call, Refused, json};
use crate::proto::body::from_slice;
use crate::proto::remoting::Response;

/// SHARE_RATES (70051): takes another broker's demand for each consumer group's rate, and responds with this broker's.
pub fn share(call: &Call) -> Result<Response, Refused> {
    Ok(json(&call.backend.tables.throttles.on_demands(from_slice(&call.command.body)?)))
}
