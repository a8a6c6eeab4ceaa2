//! Judges a user's requests by what the administrator had been told when they were sent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use metaq::proto::remoting::response;

use crate::checkers::Violation;
use crate::workload::rights::{GRANTED, RIGHTS};
use crate::world::{NodeId, Verdict, World};

/// From the acknowledgement of a change to the start of the next one. In between, either outcome is right.
pub(super) struct Window {
    pub during: Range<Duration>,
    pub is_granted: bool,
    /// The brokers that the acknowledgement vouched for.
    pub brokers: Vec<NodeId>,
}

/// A request of the user that got a response.
pub(super) struct Attempt {
    pub broker: NodeId,
    pub during: Range<Duration>,
    pub request: i32,
    pub response: i32,
    /// The body that it sent, and those that it received.
    pub sent: String,
    pub received: Vec<String>,
}

#[derive(Default)]
pub(super) struct Journal {
    pub windows: Vec<Window>,
    pub attempts: Vec<Attempt>,
    /// When the administrator began to send each of its messages to the user's topic.
    pub published: BTreeMap<String, Duration>,
}

/// The body of every message in the topic that the user never has a right to.
pub(super) const CONFIDENTIAL: &str = "confidential";

impl Journal {
    /// `stored`: the bodies in the user's topic in the end.
    pub(super) fn judge(&self, world: &World, stored: &BTreeSet<String>) -> Verdict {
        for attempt in &self.attempts {
            let Attempt { broker, during, request, response, sent, received } = attempt;
            let broken = |promise, what: &str| {
                let finding = format!(
                    "request {request} at {} during {during:?} got code {response}: {what}",
                    world.name(*broker)
                );
                Err(Violation::new(promise, finding))
            };
            let is_refused = *response == response::NO_PERMISSION;
            if received.iter().any(|body| body == CONFIDENTIAL) {
                return broken(RIGHTS, "it read a message of another topic");
            }
            if is_refused && (stored.contains(sent) || !received.is_empty()) {
                return broken(RIGHTS, "it was refused, but took effect");
            }
            for window in self
                .windows
                .iter()
                .filter(|window| window.brokers.contains(broker) && window.during.contains(&during.end))
            {
                let began_within = window.during.contains(&during.start);
                let is_new = |body: &String| self.published.get(body).is_some_and(|at| window.during.contains(at));
                match window.is_granted {
                    false if began_within && !is_refused => return broken(RIGHTS, "the right was revoked before"),
                    false if received.iter().any(is_new) => {
                        return broken(RIGHTS, "it read a message sent after the revocation");
                    }
                    true if began_within && is_refused && *request != VIEW => {
                        return broken(GRANTED, "the right was granted before");
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }
}

/// The user views only the confidential message.
const VIEW: i32 = metaq::proto::remoting::request::VIEW_MESSAGE_BY_ID;
