//! Assignment of queues by the broker, and whether a group pulls a topic or receives it by POP.

use super::exports::{keep_page, page};
use super::{Call, Refused, json};
use crate::broker::modes::Mode;
use crate::frontend::Backend;
use crate::ops::assignment;
use crate::proto::body::{QueryAssignmentResponseBody, SetMessageRequestModeRequestBody, from_slice};
use crate::proto::remoting::Response;

/// QUERY_ASSIGNMENT (400): returns the queues that the broker assigns to a consumer. Without a list, the client keeps
/// its queues; with an empty one, it drops them.
pub async fn assign(call: &Call) -> Result<Response, Refused> {
    let Backend { node, tables, routes, .. } = &*call.backend;
    Ok(match assignment::assign(node, tables, routes, &from_slice(&call.command.body)?).await? {
        Some(message_queue_assignments) => json(&QueryAssignmentResponseBody { message_queue_assignments }),
        None => Response::success().with_body("{}"),
    })
}

/// SET_MESSAGE_REQUEST_MODE (401): sets whether a consumer group pulls a topic or receives it by POP.
pub async fn set(call: &Call) -> Result<Response, Refused> {
    let set: SetMessageRequestModeRequestBody = from_slice(&call.command.body)?;
    let mode = Mode { request: set.mode, shared_with: set.pop_share_queue_num };
    assignment::set_mode(&call.backend.node, &call.backend.tables, (&set.topic, &set.consumer_group), mode).await?;
    Ok(Response::success())
}

/// GET_ALL_MESSAGE_REQUEST_MODE (402): exports the pull or POP mode of each topic and consumer group.
pub fn all(call: &Call) -> Result<Response, Refused> {
    let mut modes = call.backend.tables.modes().snapshot();
    let next = keep_page(call, &mut modes.by_topic)?;
    Ok(page((modes, next)))
}
