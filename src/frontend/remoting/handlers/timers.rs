//! Handlers that report the timer's checkpoint and metrics to Apache's slaves.

use super::Call;
use crate::broker::admin::timers::{TimerMetrics, checkpoint_body};
use crate::proto::body::to_vec;
use crate::proto::remoting::Response;

/// GET_TIMER_CHECK_POINT (60): returns the timer's progress in RocketMQ's checkpoint format.
pub fn checkpoint(call: &Call) -> Response {
    let timer = &call.backend.timer;
    let version = call.backend.tables.topics().version();
    Response::success().with_body(checkpoint_body(timer.read_ms(), timer.next(), &version))
}

/// GET_TIMER_METRICS (61): returns the counts of messages that wait in the timer.
pub fn metrics(call: &Call) -> Response {
    let backend = &call.backend;
    Response::success().with_body(to_vec(&TimerMetrics::new(backend.timer.pending(), backend.node.wall())))
}
