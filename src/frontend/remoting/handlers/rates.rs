//! The handler by which brokers divide the rates of consumer groups among them.

use super::{json, Call, Refused};
use crate::proto::body::from_slice;
use crate::proto::remoting::Response;

/// 70051
pub fn share(call: &Call) -> Result<Response, Refused> {
    Ok(json(&call.backend.tables.throttles.on_demands(from_slice(&call.command.body)?)))
}
