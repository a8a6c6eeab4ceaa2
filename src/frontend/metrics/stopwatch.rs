//! Measures the latency of a POP request.

use std::sync::Arc;
use std::time::Duration;

use crate::actors::state::Node;
use crate::broker::admin::statistics::Protocol;

/// Times one POP request. An abandoned request records nothing.
pub(crate) struct Stopwatch {
    node: Arc<Node>,
    protocol: Protocol,
    code: i32,
    started: Duration,
}

impl Stopwatch {
    /// Starts timing; `None` if `code` is not a POP request.
    pub(crate) fn start(node: &Arc<Node>, protocol: Protocol, code: i32) -> Option<Stopwatch> {
        node.statistics.requests.of_pop(protocol, code)?;
        Some(Stopwatch { node: Arc::clone(node), protocol, code, started: node.env.clock.monotonic() })
    }

    pub(crate) fn stop(&self) {
        if let Some(latency) = self.node.statistics.requests.of_pop(self.protocol, self.code) {
            latency.record(self.node.env.clock.monotonic().saturating_sub(self.started), 1);
        }
    }
}
