//! Tracks forwarded receives whose master failed before it responded.
//!
//! That master may have leased messages. SDKs repeat an attempt id only after a timeout of their own, so the forwarding
//! broker repeats it for them, with their next receive.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Mutex;

use super::acks::Consuming;
use super::calls::Call;
use crate::actors::state::lock;
use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::Millis;

/// Maximum number of lost attempts of one client. The leases of further ones expire.
const ATTEMPTS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct LostAttempts {
    lost: Mutex<Vec<Lost>>,
    /// The oldest first.
    substitutes: Mutex<VecDeque<Substitute>>,
}

/// A group, a topic and a broker name.
type Source<'a> = [&'a str; 3];

/// A receive with the id `asked` got the batch of the attempt `lost`.
struct Substitute {
    source: [String; 3],
    asked: String,
    lost: String,
}

struct Lost {
    group: String,
    topic: String,
    broker_name: String,
    id: String,
    at: Millis,
    /// The peer address, which identifies the client's connection.
    peer: SocketAddr,
}

impl Lost {
    fn is(&self, broker_name: &str, id: &str) -> bool {
        self.broker_name == broker_name && self.id == id
    }
}

impl LostAttempts {
    pub(super) fn note(&self, call: &Call, of: Consuming<'_>, broker_name: &str, id: &str) {
        let mut all = lock(&self.lost);
        if all.len() < ATTEMPTS_MAX && !all.iter().any(|lost| lost.is(broker_name, id)) {
            let [group, topic, broker_name, id] = [of.group, of.topic, broker_name, id].map(str::to_owned);
            all.push(Lost { group, topic, broker_name, id, at: call.node().now(), peer: call.connection.peer });
        }
    }

    /// Forgets the attempts of the client's other connections. A client that has reconnected may have repeated them
    /// itself at other brokers.
    pub(super) fn forget_other_connections(&self, call: &Call) {
        lock(&self.lost).retain(|lost| lost.peer == call.connection.peer);
    }

    /// The attempt ids to repeat at this broker.
    pub(super) fn at(&self, of: Consuming<'_>, broker_name: &str, now: Millis) -> Vec<String> {
        let mut all = lock(&self.lost);
        all.retain(|lost| now.since(lost.at) < HELD_AFTER_LOSS_MS);
        let is_there = |it: &&Lost| it.group == of.group && it.topic == of.topic && it.broker_name == broker_name;
        all.iter().filter(is_there).map(|lost| lost.id.clone()).collect()
    }

    /// Forgets an attempt. `true` for the first caller, who repeats it.
    pub(super) fn take(&self, broker_name: &str, id: &str) -> bool {
        lock(&self.lost).extract_if(.., |lost| lost.is(broker_name, id)).next().is_some()
    }

    /// Records that a receive with the id `asked` is about to be served under the id `lost`.
    pub(super) fn substitute(&self, source: Source<'_>, asked: Option<&str>, lost: &str) {
        let Some(asked) = asked.filter(|id| !id.is_empty()) else { return };
        let mut all = lock(&self.substitutes);
        if all.len() == ATTEMPTS_MAX {
            all.pop_front();
        }
        all.push_back(Substitute { source: source.map(str::to_owned), asked: asked.to_owned(), lost: lost.to_owned() });
    }

    /// Undoes [`LostAttempts::substitute`] for a receive that got no batch.
    pub(super) fn cancel_substitute(&self, source: Source<'_>, asked: Option<&str>, lost: &str) {
        lock(&self.substitutes).retain(|it| it.source != source || Some(it.asked.as_str()) != asked || it.lost != lost);
    }

    /// The id under which the master knows the batch that the client got for `asked`, if it is another one.
    pub(super) fn substitute_of(&self, source: Source<'_>, asked: &str) -> Option<String> {
        let all = lock(&self.substitutes);
        let there = all.iter().filter(|it| it.source == source);
        let last = there.fold(asked, |id, it| if it.asked == id { it.lost.as_str() } else { id });
        (last != asked).then(|| last.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_id_leads_to_the_batch_that_was_served_for_it() {
        let attempts = LostAttempts::default();
        let source = ["group", "topic", "broker-a"];
        attempts.substitute(source, Some("own"), "first");
        attempts.substitute(source, Some("first"), "second");
        assert_eq!(attempts.substitute_of(source, "own").as_deref(), Some("second"));
        attempts.cancel_substitute(source, Some("first"), "second");
        assert_eq!(attempts.substitute_of(source, "own").as_deref(), Some("first"));
        assert_eq!(attempts.substitute_of(["group", "topic", "broker-b"], "own"), None);
        (0..ATTEMPTS_MAX).for_each(|_| attempts.substitute(source, Some("later"), "third"));
        assert_eq!(attempts.substitute_of(source, "own"), None);
    }
}
