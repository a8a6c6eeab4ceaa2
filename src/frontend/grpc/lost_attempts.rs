//! Forwarded receives whose master failed before it responded.
//!
//! It may have leased messages. SDKs repeat an attempt id only after a time-out of their own, so the forwarding broker repeats it
//! for them, with their next receive.

use std::net::SocketAddr;
use std::sync::Mutex;

use super::acks::Consuming;
use super::calls::Call;
use crate::actors::state::lock;
use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::Millis;

/// Of one client. The leases of further ones run out.
const ATTEMPTS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct LostAttempts(Mutex<Vec<Lost>>);

struct Lost {
    group: String,
    topic: String,
    broker_name: String,
    id: String,
    at: Millis,
    /// Names the client's connection.
    peer: SocketAddr,
}

impl Lost {
    fn is(&self, broker_name: &str, id: &str) -> bool {
        self.broker_name == broker_name && self.id == id
    }
}

impl LostAttempts {
    pub(super) fn note(&self, call: &Call, of: Consuming<'_>, broker_name: &str, id: &str) {
        let mut all = lock(&self.0);
        if all.len() < ATTEMPTS_MAX && !all.iter().any(|lost| lost.is(broker_name, id)) {
            let [group, topic, broker_name, id] = [of.group, of.topic, broker_name, id].map(str::to_owned);
            all.push(Lost { group, topic, broker_name, id, at: call.node().now(), peer: call.connection.peer });
        }
    }

    /// A client on another connection may have been to other brokers, and have repeated its attempts there itself.
    pub(super) fn forget_other_connections(&self, call: &Call) {
        lock(&self.0).retain(|lost| lost.peer == call.connection.peer);
    }

    /// The attempt ids to repeat at this broker.
    pub(super) fn at(&self, of: Consuming<'_>, broker_name: &str, now: Millis) -> Vec<String> {
        let mut all = lock(&self.0);
        all.retain(|lost| now.since(lost.at) < HELD_AFTER_LOSS_MS);
        let is_there = |it: &&Lost| it.group == of.group && it.topic == of.topic && it.broker_name == broker_name;
        all.iter().filter(is_there).map(|lost| lost.id.clone()).collect()
    }

    /// Forgets an attempt. `true` for the first caller, who repeats it.
    pub(super) fn take(&self, broker_name: &str, id: &str) -> bool {
        lock(&self.0).extract_if(.., |lost| lost.is(broker_name, id)).next().is_some()
    }
}
