//! Records the topic or consumer group of a call that fails authentication, so that `group explain` can name the
//! refused consumer.

use std::time::Duration;

use h2::RecvStream;
use prost::Message;

use super::connection::Connection;
use crate::access::{Actions, Denied, Need};
use crate::proto::grpc::{HeartbeatRequest, Method, QueryRouteRequest};

/// Only the body's first frame is read, and only if it arrives within this time and has at most [`BODY_BYTES_MAX`]
/// bytes.
const READ_LIMIT: Duration = Duration::from_millis(200);
const BODY_BYTES_MAX: usize = 2048;
/// The size of a gRPC message's prefix: the compression flag and the length.
const PREFIX_BYTES: usize = 5;

pub(super) async fn note(connection: &Connection, method: Method, body: &mut RecvStream, denied: &Denied) {
    if !matches!(method, Method::QueryRoute | Method::Heartbeat) {
        return;
    }
    let node = &connection.backend.node;
    let bytes = match node.env.clock.timeout(READ_LIMIT, body.data()).await {
        Some(Some(Ok(bytes))) => bytes,
        _ => return,
    };
    let _ = body.flow_control().release_capacity(bytes.len());
    if let Some(need) =
        bytes.get(PREFIX_BYTES..).filter(|it| it.len() <= BODY_BYTES_MAX).and_then(|it| need(method, it))
    {
        node.access.audit.refused_consumer(connection.peer, &[need], denied);
    }
}

fn need(method: Method, message: &[u8]) -> Option<Need<'static>> {
    Some(match method {
        Method::Heartbeat => Need::group(HeartbeatRequest::decode(message).ok()?.group?.name, Actions::SUB),
        _ => Need::topic(
            QueryRouteRequest::decode(message).ok()?.topic?.name,
            Actions::PUB | Actions::SUB | Actions::GET,
        ),
    })
}
