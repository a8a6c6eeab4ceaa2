//! The decisions of a gRPC receive. Each rule takes an event and returns what to do next; none does I/O.
//!
//! | rule | decides |
//! | --- | --- |
//! | [`request`] | whether the request is valid, and how long it waits |
//! | [`plan`] | whether the receive goes to one master or to all |
//! | [`search`] | which of several masters to poll next, and when to wait |
//! | [`attempts`] | which lost attempts to repeat at a master before the client's own |
//! | [`forwarded`] | what the response of another master means |
//!
//! [`sources`] and [`lost_attempts`] are what a client remembers from one receive to the next.

pub(super) mod attempts;
pub(super) mod forwarded;
pub(super) mod lost_attempts;
pub(super) mod plan;
pub(super) mod request;
pub(super) mod search;
pub(super) mod sources;
#[cfg(test)]
mod tests;

use crate::proto::grpc::{Status, code};

/// Where a receive takes messages from: one group's position in a topic, at the master of one broker name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Source {
    pub group: String,
    pub topic: String,
    pub broker_name: String,
}

impl Source {
    pub(super) fn new(group: &str, topic: &str, broker_name: &str) -> Source {
        Source { group: group.to_owned(), topic: topic.to_owned(), broker_name: broker_name.to_owned() }
    }
}

/// The status of a receive without messages. The consumer then polls again at once; after an error it would pause.
pub(super) fn no_message() -> Status {
    Status::refusal(code::MESSAGE_NOT_FOUND, "no new message")
}

/// Whether a receive that ended with `status` has failed, as opposed to having found no message.
fn is_failure(status: &Status) -> bool {
    status.code != code::MESSAGE_NOT_FOUND
}
