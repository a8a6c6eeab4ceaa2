//! A session's output buffer, and the responses that are not ready yet.

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;

/// A deferred response: appends one or more encoded frames to the connection's buffer.
pub type Answer = Box<dyn FnOnce(&mut Vec<u8>) + Send>;

/// A session's bytes to write, and its pending responses.
///
/// Responses are written in the order in which they become ready, so a long poll delays no other response.
#[derive(Default)]
pub struct Output {
    /// Encoded frames, written to the connection in this order.
    pub bytes: Vec<u8>,
    /// Responses that are being computed.
    pub(super) pending: FuturesUnordered<BoxFuture<'static, Option<Answer>>>,
    /// Responses that wait for an event that may never happen, such as those of long polls.
    pub(super) held: FuturesUnordered<BoxFuture<'static, Option<Answer>>>,
    /// The number of responses that the service will deliver through [`Service::answer`](super::Service::answer).
    pub outstanding: usize,
}

impl Output {
    /// Adds a response that is not ready yet. If the future yields `None`, as for a one-way request, nothing is
    /// written.
    pub fn later(&mut self, answer: BoxFuture<'static, Option<Answer>>) {
        self.pending.push(answer);
    }

    /// Adds a response that waits for an event that may never happen. A stopping broker does not wait for it.
    pub fn hold(&mut self, answer: BoxFuture<'static, Option<Answer>>) {
        self.held.push(answer);
    }

    /// The number of requests whose responses are pending.
    pub fn waiting(&self) -> usize {
        self.pending.len() + self.held.len() + self.outstanding
    }
}
